// The limits that docs/reference/limits.md names, against the code.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { BOUNDS } from '../../../src/api/bounds.ts';
import { PRODUCER_EPOCH_MAX, SEQUENCE_MODULUS } from '../../../src/batch/batch.ts';
import { LINE_ERASURE_LIMITS } from '../../../src/contract/index.ts';
import { GROUP_ABANDONED_MS } from '../../../src/groups/eviction.ts';
import {
  GROUP_ASSIGNMENTS_MAX_BYTES,
  GROUP_MAX_BYTES,
  GROUP_MEMBERS_MAX,
  GROUPS_MAX_BYTES,
  WIDE_GROUPS_MAX_BYTES,
} from '../../../src/groups/room.ts';
import { GROUP_PATTERNS_MAX } from '../../../src/groups/subscriptions.ts';
import {
  BATCHES_PER_PRODUCER,
  EXPANDED_MAX_BYTES,
  HEADERS_PER_RECORD_MAX,
  KAFKA_RECORDS_PER_BATCH_MAX,
  MEMBERS_MAX,
  MESSAGE_MAX_BYTES,
  RECORDS_PER_APPEND_MAX,
} from '../../../src/limits.ts';
import { PARTITIONED_PRODUCERS_MAX, PRODUCER_EXPIRY_MS } from '../../../src/log/tables/producers.ts';
import { LEADER_WAIT_MS } from '../../../src/service/waiters.ts';

const page = readFileSync(new URL('../../../docs/reference/limits.md', import.meta.url), 'utf8');
const UNITS = { KiB: 2 ** 10, MiB: 2 ** 20, s: 1000, days: 86_400_000 };

/** The limits in the table below a heading, by the text of their first cell. */
function limitsUnder(heading: string): Record<string, number> {
  const section = page.split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`)) ?? '';
  const [, , ...rows] = section.replace(/\[(.+?)\]\(.+?\)/g, '$1').match(/^\|.*/gm) ?? [];
  return Object.fromEntries(
    rows.map((row) => {
      const [, what, limit] = row.split('|').map((cell) => cell.trim());
      const [value, unit] = limit.split(' ');
      return [what, Number(value.replaceAll(',', '')) * (unit === undefined ? 1 : UNITS[unit])];
    }),
  );
}

const TABLES = {
  Records: {
    'records in a batch over HTTP': RECORDS_PER_APPEND_MAX,
    'records in a Kafka batch': KAFKA_RECORDS_PER_BATCH_MAX,
    "a topic's effective `max.message.bytes`": MESSAGE_MAX_BYTES,
    'a Kafka batch after decompression': EXPANDED_MAX_BYTES,
    'headers in a record': HEADERS_PER_RECORD_MAX,
  },
  'Log and producers': {
    'remembered producers': PARTITIONED_PRODUCERS_MAX,
    'idle time of a producer': PRODUCER_EXPIRY_MS,
    'remembered batches of a producer': BATCHES_PER_PRODUCER,
    'epoch of a producer': PRODUCER_EPOCH_MAX,
    'sequence numbers': SEQUENCE_MODULUS,
    "an append's wait for a new leader": LEADER_WAIT_MS,
    'members and offsets of all groups': GROUPS_MAX_BYTES,
    'idle time of a group': GROUP_ABANDONED_MS,
    'extra space for wide groups': WIDE_GROUPS_MAX_BYTES,
    "subscriptions of a group's members": GROUP_MAX_BYTES,
    'assignments of a classic Kafka group': GROUP_ASSIGNMENTS_MAX_BYTES,
    'members of a group': GROUP_MEMBERS_MAX,
    'patterns of a group': GROUP_PATTERNS_MAX,
    'lines in an erasure': LINE_ERASURE_LIMITS.lines,
    'loggers in a cluster': MEMBERS_MAX,
  },
  HTTP: {
    connections: BOUNDS.maxConnections,
    'connections from one address': BOUNDS.maxConnectionsPerAddress,
    'request line and headers': BOUNDS.maxHeaderBytes,
    'time to send a request': BOUNDS.requestTimeoutMs,
    'idle time between requests': BOUNDS.keepAliveTimeoutMs,
    'time without progress, unless the client awaits a response': BOUNDS.stallTimeoutMs,
    'time to accept one chunk of a response': BOUNDS.drainTimeoutMs,
    'concurrent reads of each source: memory, volume and bucket': BOUNDS.maxReads,
    'concurrent appends on a connection': BOUNDS.maxPipelinedAppends,
    'waiting requests on a connection': BOUNDS.maxWaitingRequests,
  },
};

for (const [heading, limits] of Object.entries(TABLES))
  test(`the table "${heading}" has the values of the code, and no other rows`, () => {
    assert.deepEqual(limitsUnder(heading), limits);
  });
