// The limits that docs/reference/limits.md names, against the code.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { PRODUCER_EPOCH_MAX, SEQUENCE_MODULUS } from '../../../src/common/batch/batch.ts';
import { LINE_ERASURE_LIMITS } from '../../../src/common/contract/index.ts';
import {
  ARCHIVED_BLOCKS_MAX,
  BATCHES_PER_PRODUCER,
  EXPANDED_MAX_BYTES,
  HEADERS_PER_RECORD_MAX,
  KAFKA_ELEMENTS_MAX,
  KAFKA_RECORDS_PER_BATCH_MAX,
  MEMBERS_MAX,
  MESSAGE_MAX_BYTES,
  PARTITIONS_MAX,
  RECORDS_PER_APPEND_MAX,
} from '../../../src/common/limits.ts';
import { STALL_MS } from '../../../src/common/memory/arbiter.ts';
import {
  LONG_SEARCHES,
  PAUSED_SEARCHES,
  RESOURCES,
  WIDE_SEARCHES,
} from '../../../src/common/memory/queues.ts';
import { EPOCHS_MAX } from '../../../src/consensus/peers/limits.ts';
import { BOUNDS } from '../../../src/interfaces/http/bounds.ts';
import { LOKI_MAX } from '../../../src/interfaces/http/loki/parameters.ts';
import { PUSH_MAX } from '../../../src/interfaces/http/loki/push.ts';
import { TOPICS_MAX } from '../../../src/interfaces/http/request/rule.ts';
import { LOGIN_REQUEST_MAX_BYTES } from '../../../src/interfaces/kafka/request-sizes.ts';
import { BOUNDS as KAFKA_BOUNDS } from '../../../src/interfaces/kafka/server.ts';
import { FIELDS_MAX, NAME_CHARS_MAX } from '../../../src/pod-logs/search/fields/json.ts';
import { INSTRUCTIONS_MAX } from '../../../src/pod-logs/search/filter/values.ts';
import { TEMPLATE_MAX } from '../../../src/pod-logs/search/logql/template/parse.ts';
import { LOGQL_MAX } from '../../../src/pod-logs/search/logql/tokens.ts';
import { SERIES_MAX } from '../../../src/pod-logs/search/protocol/logql.ts';
import { QUERY_MAX } from '../../../src/pod-logs/search/query/syntax.ts';
import { SEARCHED_BYTES_MAX } from '../../../src/pod-logs/search/records/page.ts';
import { GROUP_ABANDONED_MS } from '../../../src/storage/groups/eviction.ts';
import {
  GROUP_ASSIGNMENTS_MAX_BYTES,
  GROUP_MAX_BYTES,
  GROUP_MEMBERS_MAX,
  GROUPS_MAX_BYTES,
  WIDE_GROUPS_MAX_BYTES,
} from '../../../src/storage/groups/room.ts';
import { GROUP_PATTERNS_MAX } from '../../../src/storage/groups/subscriptions.ts';
import { PARTITIONED_PRODUCERS_MAX, PRODUCER_EXPIRY_MS } from '../../../src/storage/log/tables/producers.ts';
import { LEADER_WAIT_MS } from '../../../src/storage/operations/waiters.ts';

const page = readFileSync(new URL('../../../docs/reference/limits.md', import.meta.url), 'utf8');
const UNITS = { KiB: 2 ** 10, MiB: 2 ** 20, s: 1000, minutes: 60_000, days: 86_400_000 };

function amountOf(text: string): number {
  const [value, unit] = text.split(' ');
  return Number(value.replaceAll(',', '')) * (unit === undefined ? 1 : UNITS[unit]);
}

/** The limits in the table below a heading, by the text of their first cell. */
function limitsUnder(heading: string): Record<string, number> {
  const section = page.split(/^#+ /m).find((part) => part.startsWith(`${heading}\n`)) ?? '';
  const [, , ...rows] = section.replace(/\[(.+?)\]\(.+?\)/g, '$1').match(/^\|.*/gm) ?? [];
  return Object.fromEntries(
    rows.map((row) => {
      const [, what, limit] = row.split('|').map((cell) => cell.trim());
      return [what, amountOf(limit)];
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
    'leader epochs in a log': EPOCHS_MAX,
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

/** The other limits stand within sentences. Each `#` is a number, with its unit if it has one. */
const PHRASES: [string, ...number[]][] = [
  ['A log can have # partitions', PARTITIONS_MAX],
  ['neither sends nor reads for #', STALL_MS],
  ['They can be in # topics', LINE_ERASURE_LIMITS.topics],
  ['# array elements', KAFKA_ELEMENTS_MAX],
  ['# elements; # before authentication', KAFKA_ELEMENTS_MAX, LOGIN_REQUEST_MAX_BYTES],
  ['connections to one logger | #', KAFKA_BOUNDS.maxConnections],
  ['idle time of a connection | #', KAFKA_BOUNDS.timeouts.idle],
  ['# characters, # terms and # nested', QUERY_MAX.chars, QUERY_MAX.terms, QUERY_MAX.depth],
  ['# instructions', INSTRUCTIONS_MAX],
  ['searches on one logger | #, and # more', RESOURCES.searches.places, RESOURCES.searches.spare],
  [
    'have another # | `too-many-requests` after up to #',
    RESOURCES.liveSearches.places,
    RESOURCES.searches.waitMs,
  ],
  ['#, or # for one caller', LONG_SEARCHES.places, LONG_SEARCHES.ofCaller],
  ['between requests | #, for # each', PAUSED_SEARCHES.max, PAUSED_SEARCHES.keptMs],
  ['more than # partitions each', WIDE_SEARCHES.partitions],
  ['after up to #, also for a running', WIDE_SEARCHES.waitMs],
  ['# names or prefixes', TOPICS_MAX],
  ['# of its value', SEARCHED_BYTES_MAX],
  ['a JSON line | # fields', FIELDS_MAX],
  ['field names of # characters', NAME_CHARS_MAX],
  ['# objects', ARCHIVED_BLOCKS_MAX],
  ['# labels in a stream, and # metadata', PUSH_MAX.pairs, PUSH_MAX.pairs],
  ['# characters, # tokens and # nested', LOGQL_MAX.chars, LOGQL_MAX.tokens, LOGQL_MAX.depth],
  ['a LogQL template | # levels', TEMPLATE_MAX.depth],
  ['queries on one logger | #', RESOURCES.lokiQueries.places],
  [
    'others get # more | `too-many-requests` after up to #',
    RESOURCES.lokiQueries.spare,
    RESOURCES.lokiQueries.waitMs,
  ],
  ['#, including waiting time. # if', BOUNDS.lokiQueryMs, BOUNDS.searchMs],
  ['lines in a response | # lines', LOKI_MAX.entries],
  ['`series` | #', LOKI_MAX.streams],
  ['# series in a response, and # steps', SERIES_MAX, LOKI_MAX.points],
];
const NUMBER = String.raw`(\d+(?:,\d{3})*(?: (?:${Object.keys(UNITS).join('|')})\b)?)`;

test('the limits within sentences have the values of the code', () => {
  for (const [phrase, ...values] of PHRASES) {
    const pattern = phrase.replace(/[|.]/g, '\\$&').replaceAll('#', NUMBER);
    assert.deepEqual(page.replace(/ +/g, ' ').match(pattern)?.slice(1).map(amountOf), values, phrase);
  }
});
