// Rule 9 of the protocol: which batch a producer may append next. The table must depend only on the batches.

import assert from 'node:assert/strict';
import test from 'node:test';
import { getHeapSpaceStatistics, setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import * as fc from 'fast-check';
import type { BatchHeader } from '../../../../../src/common/batch/index.ts';
import { BATCHES_PER_PRODUCER } from '../../../../../src/common/limits.ts';
import { withCrc } from '../../../../../src/storage/log/disk/files.ts';
import {
  PRODUCER_EXPIRY_MS,
  PRODUCERS_MAX,
  ProducerTable,
} from '../../../../../src/storage/log/tables/producers.ts';
import { decodeSnapshot } from '../../../../../src/storage/log/tables/snapshot.ts';
import { encodeSnapshot } from '../../../../support/snapshot.ts';

interface Given {
  readonly id?: bigint;
  readonly epoch?: number;
  readonly sequence?: number;
  readonly count?: number;
  readonly offset?: number;
  readonly timestampMs?: number;
}

const header = (given: Given): BatchHeader => ({
  baseOffset: given.offset ?? 0,
  sizeBytes: 100,
  epoch: 4,
  crc: 0,
  lastOffsetDelta: (given.count ?? 1) - 1,
  baseTimestampMs: given.timestampMs ?? 0,
  maxTimestampMs: given.timestampMs ?? 0,
  producer: { id: given.id ?? 1n, epoch: given.epoch ?? 0, sequence: given.sequence ?? 0 },
  count: given.count ?? 1,
  topic: 0,
});

const CRC = 77;

/** A table after three batches from producer 1, epoch 3: sequences 0-1, 2-4 and 5 at offsets 10, 20 and 30. */
function tableOfThree(): ProducerTable {
  const table = new ProducerTable();
  table.apply(header({ epoch: 3, sequence: 0, count: 2, offset: 10 }), CRC);
  table.apply(header({ epoch: 3, sequence: 2, count: 3, offset: 20 }), CRC + 1);
  table.apply(header({ epoch: 3, sequence: 5, count: 1, offset: 30 }), CRC + 2);
  return table;
}

test('a new producer and a new epoch start at sequence 0', () => {
  const table = tableOfThree();
  assert.deepEqual(table.judge({ id: 2n, epoch: 9, sequence: 0 }, 1, CRC), { kind: 'next' });
  assert.deepEqual(table.judge({ id: 2n, epoch: 9, sequence: 1 }, 1, CRC), {
    kind: 'refused',
    code: 'sequence-gap',
  });
  assert.deepEqual(table.judge({ id: 1n, epoch: 4, sequence: 0 }, 1, CRC), { kind: 'next' });
  assert.deepEqual(table.judge({ id: 1n, epoch: 4, sequence: 6 }, 1, CRC), {
    kind: 'refused',
    code: 'sequence-gap',
  });
});

test('a sequence must be the next one', () => {
  const judge = (sequence: number) => tableOfThree().judge({ id: 1n, epoch: 3, sequence }, 1, CRC);
  assert.deepEqual(judge(6), { kind: 'next' });
  assert.deepEqual(judge(7), { kind: 'refused', code: 'sequence-gap' });
});

test('a repeat is recognized by sequence, count and content, and answered with its offset', () => {
  const judge = (sequence: number, count: number, crc: number) =>
    tableOfThree().judge({ id: 1n, epoch: 3, sequence }, count, crc);
  assert.deepEqual(judge(2, 3, CRC + 1), { kind: 'repeat', offset: 20, topicOffset: 20, count: 3, epoch: 4 });
  assert.deepEqual(judge(0, 2, CRC), { kind: 'repeat', offset: 10, topicOffset: 10, count: 2, epoch: 4 });
  const conflict = { kind: 'refused', code: 'sequence-conflict' };
  assert.deepEqual(judge(2, 3, CRC), { ...conflict, storedOffset: 20 }, 'other content');
  assert.deepEqual(judge(2, 2, CRC + 1), conflict, 'other count');
  assert.deepEqual(judge(3, 3, CRC + 1), conflict, 'from the middle of a batch');
});

test('an older epoch is fenced', () => {
  for (const sequence of [0, 6])
    assert.deepEqual(tableOfThree().judge({ id: 1n, epoch: 2, sequence }, 1, CRC), {
      kind: 'refused',
      code: 'producer-fenced',
    });
});

test('a new epoch forgets the batches of the previous one', () => {
  const table = tableOfThree();
  table.apply(header({ epoch: 4, sequence: 0, offset: 40 }), CRC + 9);
  assert.deepEqual(table.judge({ id: 1n, epoch: 4, sequence: 2 }, 3, CRC + 1), {
    kind: 'refused',
    code: 'sequence-gap',
  });
  assert.deepEqual(table.state(1n), { id: 1n, epoch: 4, lastSequence: 0, lastOffset: 40 });
});

test('only the last few batches are recognized as repeats', () => {
  const table = new ProducerTable();
  for (let sequence = 0; sequence <= BATCHES_PER_PRODUCER; sequence += 1)
    table.apply(header({ sequence, offset: sequence }), CRC);
  assert.deepEqual(table.judge({ id: 1n, epoch: 0, sequence: 0 }, 1, CRC), {
    kind: 'refused',
    code: 'sequence-conflict',
  });
  assert.equal(table.judge({ id: 1n, epoch: 0, sequence: 1 }, 1, CRC).kind, 'repeat');
});

test('sequences wrap to 0 after 2^31 - 1', () => {
  const table = new ProducerTable();
  table.apply(header({ sequence: 2 ** 31 - 2, count: 3, offset: 5 }), CRC);
  assert.deepEqual(table.state(1n), { id: 1n, epoch: 0, lastSequence: 0, lastOffset: 7 });
  const judge = (sequence: number) => table.judge({ id: 1n, epoch: 0, sequence }, 3, CRC);
  assert.deepEqual(judge(1), { kind: 'next' });
  assert.equal(judge(2 ** 31 - 2).kind, 'repeat');
  assert.deepEqual(judge(2), { kind: 'refused', code: 'sequence-gap' });
  assert.deepEqual(judge(2 ** 31 - 1), { kind: 'refused', code: 'sequence-conflict' });
});

test('a producer that never sent is unknown', () => {
  assert.equal(tableOfThree().state(2n), null);
});

test('above the limit, the producer with the oldest last batch is removed', () => {
  const table = new ProducerTable();
  for (let id = 0; id < PRODUCERS_MAX; id += 1) table.apply(header({ id: BigInt(id), offset: id }), CRC);
  table.apply(header({ id: 0n, sequence: 1, offset: PRODUCERS_MAX }), CRC);
  table.apply(header({ id: -1n + 2n ** 62n, offset: PRODUCERS_MAX + 1 }), CRC);
  assert.equal(table.size, PRODUCERS_MAX);
  assert.notEqual(table.state(0n), null, 'it has just sent');
  assert.equal(table.state(1n), null);
  assert.notEqual(table.state(2n), null);
});

test('producers expire by record timestamps, and only when another producer writes', () => {
  const table = new ProducerTable();
  table.apply(header({ id: 1n, timestampMs: 1000 }), CRC);
  table.apply(header({ id: 2n, timestampMs: 1000 + PRODUCER_EXPIRY_MS }), CRC);
  assert.notEqual(table.state(1n), null);
  table.apply(header({ id: 2n, sequence: 1, timestampMs: 1001 + PRODUCER_EXPIRY_MS }), CRC);
  assert.equal(table.state(1n), null);
});

test('after a long idle time, a repeat is recognized until another producer writes', () => {
  const table = new ProducerTable();
  const stored = header({ id: 1n, timestampMs: 1000 });
  table.apply(stored, CRC);
  const repeat = () => table.judge({ id: 1n, epoch: 0, sequence: 0 }, stored.count, CRC).kind;
  assert.equal(repeat(), 'repeat');
  table.apply(header({ id: 2n, timestampMs: 1000 + 2 * PRODUCER_EXPIRY_MS }), CRC);
  assert.equal(repeat(), 'next', 'as docs/reference/guarantees.md says of first batches');
});

test('batches without a producer do not change the table', () => {
  const table = tableOfThree();
  table.apply({ ...header({ offset: 50, timestampMs: 10 * PRODUCER_EXPIRY_MS }), producer: null }, CRC);
  assert.equal(table.touchedFrom(31), false);
  assert.equal(table.touchedFrom(30), true);
  assert.notEqual(table.state(1n), null);
});

const given = fc.record({
  id: fc.bigInt({ min: 0n, max: 5n }),
  epoch: fc.nat(2),
  sequence: fc.nat(2 ** 31 - 1),
  count: fc.integer({ min: 1, max: 9 }),
  timestampMs: fc.constantFrom(0, 5, PRODUCER_EXPIRY_MS, 3 * PRODUCER_EXPIRY_MS),
});

/** Timestamps never fall in a log. */
function tableOf(batches: readonly Given[], table = new ProducerTable(), from = 0): ProducerTable {
  let timestampMs = 0;
  for (const [index, batch] of batches.entries()) {
    timestampMs = Math.max(timestampMs, batch.timestampMs ?? 0);
    if (index >= from) table.apply(header({ ...batch, timestampMs, offset: 10 * index }), index);
  }
  return table;
}

test('any snapshot plus the later batches gives the same table as all batches', async () => {
  await fc.assert(
    fc.property(fc.array(given, { maxLength: 40 }), fc.nat(), (batches, at) => {
      const cut = batches.length === 0 ? 0 : at % batches.length;
      const snapshot = decodeSnapshot(encodeSnapshot(tableOf(batches.slice(0, cut)), 10 * cut));
      assert.equal(snapshot?.offset, 10 * cut);
      const replayed = tableOf(batches, snapshot?.table, cut);
      assert.deepEqual([...replayed.entries()], [...tableOf(batches).entries()]);
    }),
  );
});

/** Bytes in V8's old space after the young generation was emptied. */
function oldBytes(collect: (options: { type: 'minor' }) => void): number {
  // Objects that survive two collections move to the old space.
  for (let times = 0; times < 2; times += 1) collect({ type: 'minor' });
  return getHeapSpaceStatistics().find(({ space_name }) => space_name === 'old_space')!.space_used_size;
}

test('alternating producers leave no garbage that needs a full collection', () => {
  setFlagsFromString('--expose-gc');
  const collect = runInNewContext('gc') as (options: { type: 'minor' }) => void;
  for (const producers of [1, 3]) {
    const table = new ProducerTable();
    const send = (batches: number): void => {
      for (let at = 0; at < batches; at += 1)
        table.apply(header({ id: BigInt(at % producers), sequence: at, offset: at }), CRC);
    };
    send(1000);
    const before = oldBytes(collect);
    send(20_000);
    const grown = oldBytes(collect) - before;
    assert.equal(table.size, producers);
    assert.ok(grown < 1024 * 1024, `${producers}: ${grown} bytes more`);
  }
});

test('a damaged snapshot is rejected', async () => {
  const bytes = encodeSnapshot(tableOfThree(), 40);
  await fc.assert(
    fc.property(fc.nat(bytes.length * 8 - 1), (bit) => {
      const damaged = Buffer.from(bytes);
      damaged[bit >> 3] = (damaged[bit >> 3] as number) ^ (1 << (bit & 7));
      return decodeSnapshot(damaged) === null;
    }),
  );
  for (let length = 0; length < bytes.length; length += 1)
    assert.equal(decodeSnapshot(bytes.subarray(0, length)), null);
});

test('a snapshot whose topics cannot be read is rejected, also with the right CRC', () => {
  const header = Buffer.alloc(16);
  header.writeUInt32BE(2);
  for (const topics of ['', '{', 'null', '{}', '{"others":1,"topics":1}'])
    assert.equal(decodeSnapshot(withCrc(Buffer.concat([header, Buffer.from(topics)]))), null, topics);
});

test('a batch that names its predecessor is stored only directly after it', () => {
  const after = (named: { epoch: number; lastSequence: number } | null, id = 1n) =>
    tableOfThree().judge({ id, epoch: 4, sequence: 0, after: named }, 1, CRC);
  const moved = { kind: 'refused', code: 'producer-moved' };
  assert.deepEqual(after({ epoch: 3, lastSequence: 5 }), { kind: 'next' });
  assert.deepEqual(after({ epoch: 3, lastSequence: 4 }), moved, 'a later batch was stored');
  assert.deepEqual(after({ epoch: 2, lastSequence: 5 }), moved, 'a later epoch began');
  assert.deepEqual(after(null), moved, 'it was stored after all');
  assert.deepEqual(after(null, 2n), { kind: 'next' });
  assert.deepEqual(after({ epoch: 3, lastSequence: 5 }, 2n), moved, 'it was forgotten');
});

test('a batch that names its predecessor can be repeated; other content in its epoch is refused', () => {
  const table = tableOfThree();
  const stamp = { id: 1n, epoch: 4, sequence: 0, after: { epoch: 3, lastSequence: 5 } };
  table.apply(header({ epoch: 4, sequence: 0, count: 2, offset: 40 }), CRC);
  assert.deepEqual(table.judge(stamp, 2, CRC), {
    kind: 'repeat',
    offset: 40,
    topicOffset: 40,
    count: 2,
    epoch: 4,
  });
  assert.deepEqual(table.judge(stamp, 2, CRC + 1), {
    kind: 'refused',
    code: 'producer-moved',
    storedOffset: 40,
  });
  assert.deepEqual(table.judge({ id: 1n, epoch: 3, sequence: 6 }, 1, CRC), {
    kind: 'refused',
    code: 'producer-fenced',
  });
});

test('the producers of all topics are found in one pass, and again after a change', (t) => {
  const table = new ProducerTable();
  const add = (id: bigint, number: number) => table.apply(header({ id }), 0, 0, { number, createdAt: -1 });
  for (let id = 1; id <= 300; id += 1) add(BigInt(id), id % 100);
  const passes = t.mock.method(table, 'entries');
  for (let topic = 0; topic < 100; topic += 1) assert.equal(table.entriesOf(topic).length, 3);
  assert.equal(passes.mock.callCount(), 1);
  add(1000n, 7);
  assert.equal(table.entriesOf(7).length, 4);
});
