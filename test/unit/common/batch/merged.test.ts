// A merged batch gives back exactly the batches that went in.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { crc32c } from 'node:zlib';
import * as fc from 'fast-check';
import {
  batchesOf,
  batchesProblem,
  encodeBatch,
  endOffsetOf,
  isMergeable,
  isMerged,
  mergedBatch,
  readHeader,
  recordsOf,
  stampBatch,
  thinned,
  unmerged,
} from '../../../../src/common/batch/index.ts';
import { offsetSince } from '../../../../src/common/batch/merged.ts';
import { SEED } from '../../../support/random.ts';

const blob = fc.option(fc.uint8Array({ maxLength: 40 }));
const record = fc.record({
  key: blob,
  value: blob,
  headers: fc.array(fc.record({ key: fc.string(), value: blob }), { maxLength: 2 }),
});
const described = fc.record({
  records: fc.array(record, { minLength: 1, maxLength: 5 }),
  createTimeMs: fc.option(fc.integer({ min: -1, max: 2 ** 50 }), { nil: undefined }),
  laterMs: fc.constantFrom(0, 0, 1, 86_400_000),
  gap: fc.constantFrom(0, 0, 7),
  epoch: fc.nat(2),
  topic: fc.nat(510),
  isThinned: fc.boolean(),
  producer: fc.option(
    fc.record({
      id: fc.constantFrom(0n, 7n, 2n ** 63n - 1n),
      epoch: fc.nat(1),
      sequence: fc.constantFrom(0, 1, 2, 2 ** 31 - 1),
    }),
  ),
});
const runs = fc.array(described, { minLength: 1, maxLength: 30 });

async function batchesFrom(run): Promise<Buffer[]> {
  const batches: Buffer[] = [];
  let offset = 2 ** 40;
  let timestampMs = 1_700_000_000_000;
  for (const { records, createTimeMs, laterMs, gap, epoch, topic, producer, isThinned } of run) {
    timestampMs += laterMs;
    const timed = records.map((one) => ({ ...one, createTimeMs }));
    const batch = encodeBatch(timed, { timestampMs, producer, topic });
    stampBatch(batch, offset + gap, epoch);
    offset = endOffsetOf(batch);
    batches.push((await thinned(batch, (one) => !isThinned || (offset - one.offset) % 2 === 1)) as Buffer);
  }
  return batches;
}

const check = (...property): Promise<void> => fc.assert(fc.property(...property), { seed: SEED });
const withCrc = (batch: Buffer): Buffer => {
  batch.writeUInt32BE(crc32c(batch.subarray(21)), 17);
  return batch;
};
const plain = (): Buffer => encodeBatch([{ value: Buffer.from('a') }], { timestampMs: 5, producer: null });

test('every byte comes back: times, epochs, producers and gaps', () =>
  check(runs, async (run) => {
    const batches = await batchesFrom(run);
    assert.ok(batches.every(isMergeable));
    const merged = await mergedBatch(batches);
    const all = Buffer.concat(batches);
    assert.deepEqual(await unmerged(merged), all);
    const [{ header }] = batchesOf(merged);
    assert.deepEqual(
      [header.baseOffset, endOffsetOf(merged), header.maxTimestampMs],
      [readHeader(all, 0).baseOffset, endOffsetOf(all), readHeader(batches.at(-1), 0).maxTimestampMs],
    );
  }));

test('a read begins with the batch of its offset, and keeps its limit', () =>
  check(runs, fc.nat(), fc.nat(), fc.integer({ min: 1, max: 1000 }), async (run, cut, at, maxBytes) => {
    const batches = await batchesFrom(run);
    const [head, tail] = [batches.slice(0, 1 + (cut % 5)), batches.slice(1 + (cut % 5))];
    const rest = tail.length > 1 ? [tail[0], await mergedBatch(tail.slice(1))] : tail;
    const stored = Buffer.concat([await mergedBatch(head), ...rest]);
    const wanted = batches.slice(at % batches.length);
    while (wanted.length > 1 && Buffer.concat(wanted).length > maxBytes) wanted.pop();
    assert.deepEqual(await unmerged(stored, endOffsetOf(wanted[0]) - 1, maxBytes), Buffer.concat(wanted));
  }));

test('a time leads to the first batch that has it', () =>
  check(runs, fc.nat(), async (run, at) => {
    const batches = await batchesFrom(run);
    const headers = batches.map((batch) => readHeader(batch, 0));
    const { maxTimestampMs: timeMs } = headers[at % headers.length];
    const first = headers.find(({ maxTimestampMs }) => maxTimestampMs === timeMs);
    assert.equal(await offsetSince(await mergedBatch(batches), timeMs), first.baseOffset);
  }));

test('compaction leaves one merged batch with the records that it keeps', () =>
  check(runs, fc.integer({ min: 1, max: 9 }), async (run, step) => {
    const batches = await batchesFrom(run);
    const keeps = ({ offset }) => offset % step === 0;
    const merged = await mergedBatch(batches);
    const left = await thinned(merged, keeps);
    const all = [...recordsOf(batches)];
    assert.deepEqual(left ? [...recordsOf([await unmerged(left)])] : [], all.filter(keeps));
    assert.equal(left === merged, all.every(keeps));
    if (left) assert.ok(isMerged(left) && readHeader(left, 0).sizeBytes === left.length);
  }));

test('damage is found, although the batches get new CRCs', () =>
  check(runs, fc.nat(), fc.nat(7), async (run, at, bit) => {
    const merged = await mergedBatch(await batchesFrom(run));
    merged[23 + (at % (merged.length - 23))] ^= 1 << bit;
    await assert.rejects(unmerged(merged, -Infinity), RangeError);
  }));

test('a batch that would not come back exactly is not mergeable', () => {
  const trailing = Buffer.concat([plain(), Buffer.of(0)]);
  const short = plain();
  short.writeInt32BE(2, 57);
  const farTime = plain();
  farTime.writeBigInt64BE(2n ** 62n + 1n, 27);
  assert.deepEqual([plain(), trailing, short, withCrc(farTime)].map(isMergeable), [
    true,
    false,
    false,
    false,
  ]);
});

test('a merged batch is not accepted outside a pack', async () => {
  assert.match(batchesProblem(await mergedBatch([plain()])), /attributes are 7/);
});
