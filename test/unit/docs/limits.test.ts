// The limits that docs/reference/limits.md and guarantees.md name, against the code.

import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { BOUNDS } from '../../../src/api/bounds.ts';
import { PRODUCER_EPOCH_MAX, SEQUENCE_MODULUS } from '../../../src/batch/batch.ts';
import { LINE_ERASURE_LIMITS } from '../../../src/contract/index.ts';
import { GROUP_RENEWAL_MS } from '../../../src/groups/coordinator.ts';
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
  BATCH_MAX_SIZE_BYTES,
  BATCHES_PER_PRODUCER,
  EXPANDED_MAX_BYTES,
  HEADERS_PER_RECORD_MAX,
  KAFKA_RECORDS_PER_BATCH_MAX,
  MEMBERS_MAX,
  MESSAGE_MAX_BYTES,
  RECORDS_PER_APPEND_MAX,
  RESERVE_BYTES,
  UNWRITTEN_MAX_BYTES,
} from '../../../src/limits.ts';
import { PARTITIONED_PRODUCERS_MAX, PRODUCER_EXPIRY_MS } from '../../../src/log/tables/producers.ts';
import { CATCH_UP_RATE } from '../../../src/logger/driver/log-time.ts';
import { EPOCHS_MAX } from '../../../src/peers/limits.ts';
import { DEFAULT_TIMINGS } from '../../../src/replica/index.ts';
import { LEADER_WAIT_MS } from '../../../src/service/waiters.ts';

const page = ['limits', 'guarantees']
  .map((name) => readFileSync(new URL(`../../../docs/reference/${name}.md`, import.meta.url), 'utf8'))
  .join('');
const UNITS = { KiB: 2 ** 10, MiB: 2 ** 20, s: 1000, h: 3_600_000, days: 86_400_000 };
const rows = new Map(
  [...page.matchAll(/^\| `(\w+)` \| ([\d,.]+)(?: (\w+))? \|/gm)].map(([, name, value, unit]) => [
    name,
    [Number(value.replaceAll(',', '')), UNITS[unit] ?? 1],
  ]),
);

const LIMITS = {
  ERASED_LINES_MAX: LINE_ERASURE_LIMITS.lines,
  KAFKA_RECORDS_PER_BATCH_MAX,
  MESSAGE_MAX_BYTES,
  EXPANDED_MAX_BYTES,
  GROUP_ASSIGNMENTS_MAX_BYTES,
  RECORDS_PER_APPEND_MAX,
  HEADERS_PER_RECORD_MAX,
  BATCH_MAX_SIZE_BYTES,
  PARTITIONED_PRODUCERS_MAX,
  PRODUCER_EXPIRY_MS,
  BATCHES_PER_PRODUCER,
  PRODUCER_EPOCH_MAX,
  SEQUENCE_MODULUS,
  RESERVE_BYTES,
  UNWRITTEN_MAX_BYTES,
  LEADER_WAIT_MS,
  CATCH_UP_RATE,
  GROUP_ABANDONED_MS,
  GROUP_RENEWAL_MS,
  WIDE_GROUPS_MAX_BYTES,
  GROUPS_MAX_BYTES,
  GROUP_MAX_BYTES,
  GROUP_MEMBERS_MAX,
  GROUP_PATTERNS_MAX,
  MEMBERS_MAX,
  EPOCHS_MAX,
};

test('every limit on the page has the value of the code, and no other name is on it', () => {
  const known: Readonly<Record<string, number>> = { ...LIMITS, ...DEFAULT_TIMINGS, ...BOUNDS };
  for (const name of [...Object.keys(LIMITS), 'maxConnections', 'requestTimeoutMs'])
    assert.ok(rows.has(name), `${name} is on the page`);
  for (const [name, [value, unit]] of rows)
    assert.equal(value, Number((known[name] / unit).toFixed(1)), name);
});
