import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { crc32c } from 'node:zlib';
import {
  batchesProblem,
  compressedBatch,
  countRecords,
  encodeBatch,
  endOffsetOf,
  isCompressed,
  plainBatches,
  recordsOf,
  stampBatch,
  thinned,
} from '../../../../src/common/batch/index.ts';
import { compressed } from '../../../support/kafka-batches.ts';
import { Random } from '../../../support/random.ts';

const BASE = 1000;
const CRC_AT = 17;

function batchOf(count: number): Buffer {
  const records = Array.from({ length: count }, (_, at) => ({
    key: Buffer.from(`key ${at}`),
    value: at % 7 === 0 ? null : Buffer.alloc(200, at),
    headers: [{ key: 'at', value: Buffer.from(String(at)) }],
    createTimeMs: 5000 - at,
  }));
  const batch = encodeBatch(records, { timestampMs: 9000, producer: null });
  stampBatch(batch, BASE, 3);
  return batch;
}

const decoded = async (batch: Buffer, from?: number, below?: number) => [
  ...recordsOf(await plainBatches([batch], Infinity), from, below),
];

test('the records that stay are unchanged, from any offset on, however often a batch is thinned', async () => {
  for (let seed = 1; seed <= 40; seed += 1) {
    const random = new Random(seed);
    const whole = batchOf(random.whole(1, 200));
    let expected = await decoded(whole);
    let batch: Buffer | null = seed % 2 === 0 ? await compressedBatch(whole, 1) : whole;
    while (batch !== null) {
      const from = random.whole(BASE - 1, expected.at(-1)!.offset);
      const below = from + random.whole(1, 100);
      const later = expected.filter(({ offset }) => offset >= from);
      assert.deepEqual(
        await decoded(batch, from, below),
        later.filter(({ offset }) => offset < below),
      );
      const counted = later.slice(0, 5);
      const plain = await plainBatches([batch], Infinity);
      assert.deepEqual(countRecords(plain, from, 5), {
        count: counted.length,
        next: counted.at(-1)!.offset + 1,
      });
      assert.equal(endOffsetOf(batch), expected.at(-1)!.offset + 1);
      assert.equal(batch.readUInt32BE(CRC_AT), crc32c(batch.subarray(CRC_AT + 4)));
      expected = expected.filter(() => random.chance(0.5));
      const kept = new Set(expected.map(({ offset }) => offset));
      batch = await thinned(batch, ({ offset }) => kept.has(offset));
    }
    assert.deepEqual(expected, []);
  }
});

test('a compressed batch stays compressed', async () => {
  const values = (await decoded(batchOf(100))).filter(({ value }) => value !== null).length;
  for (const codec of ['gzip', 'snappy', 'lz4', 'zstd'] as const) {
    const batch = await thinned(compressed(batchOf(100), codec), ({ isTombstone }) => !isTombstone);
    assert.ok(batch && isCompressed(batch));
    assert.equal((await decoded(batch)).length, values);
  }
});

test('a batch with gaps is not valid outside a pack', async () => {
  const batch = await thinned(batchOf(3), ({ offset }) => offset !== BASE + 1);
  assert.match(String(batchesProblem(batch!)), /2 records, last offset delta 2/);
});

test('a zstd batch does not grow when its repeats are too far apart for gzip', async () => {
  const value = hash('shake256', 'value', { outputEncoding: 'buffer', outputLength: 40_000 });
  const records = Array.from({ length: 10 }, (_, at) => ({ key: Buffer.from(`key ${at}`), value }));
  const whole = await compressedBatch(encodeBatch(records, { timestampMs: 1, producer: null }), 1);
  const batch = await thinned(whole, ({ offset }) => offset > 0);
  assert.ok(batch!.length < 1.1 * whole.length, `${whole.length} bytes became ${batch!.length}`);
});
