// Beyond the recovery mark, a log must never claim less than it had synced: it either has the records, or is uncertain with
// an upper bound that covers them. A write that merely stopped must leave it certain.

import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { FIELD } from '../../../../../src/common/batch/batch.ts';
import { CODEC } from '../../../../../src/common/batch/compression.ts';
import { examineTail } from '../../../../../src/storage/log/recovery/tail.ts';
import { ChunkReader } from '../../../../../src/storage/log/segments/scan.ts';
import { appendMany, freshLog, hold, nextBatch, openOn, PROMISE } from '../../../../support/log-fixture.ts';
import type { MemoryDisk } from '../../../../support/memory-disk.ts';

const SEGMENT = '/data/log/00000000000000000000.log';
const MARK = '/data/log/recovery-mark';
const LOSE_ALL = { random: () => 0, keeps: 'none' } as const;
const ZERO_FILL = Buffer.alloc(2000);
const TEXT = 'the acknowledged record';
const LONG = 'x'.repeat(1500);

/** A log of one marked record, then one synced batch for each list of values. `starts` ends with the end of the last one. */
async function crashed(...batches: string[][]) {
  const { log, disk, state } = await freshLog();
  await state.save({ ...PROMISE, promisedEpoch: 1 });
  const starts = [appendMany(log, 1)[0]!.length];
  const offsets = [log.end];
  await log.sync();
  await log.saveMark();
  for (const values of batches) {
    const batch = nextBatch(log, { values });
    log.append([batch]);
    starts.push(starts.at(-1)! + batch.length);
    offsets.push(log.end);
  }
  await log.sync();
  disk.crash(LOSE_ALL);
  return { disk, starts, offsets, content: Buffer.concat([disk.content(SEGMENT), ZERO_FILL]) };
}

/** The `maxEnd` of the tail that begins with batch `index`. */
async function maxEndOf(content: Buffer, log: { starts: number[]; offsets: number[] }, index: number) {
  const file = { read: async (target, at) => content.copy(target, 0, at) };
  const start = { position: log.starts[index]!, offset: log.offsets[index]! };
  const reader = new ChunkReader(file, content.length, 4096);
  return (await examineTail(reader, start, [{ epoch: 1, start: 0 }])).maxEnd;
}

function flipped(content: Buffer, at: number, mask: number): Buffer {
  const copy = Buffer.from(content);
  copy[at] = copy[at]! ^ mask;
  return copy;
}

async function restart(disk: MemoryDisk) {
  disk.crash(LOSE_ALL);
  const { log, state } = await openOn(disk);
  return { end: log.end, uncertain: state.value.uncertain, upperBound: state.value.upperBound };
}

test('after any flipped bit of the last batch, the bound is exactly the end that was synced', async () => {
  // The second ends with so many zeros that it looks torn. In the third, one bit is all of the record that is not zero.
  for (const values of [[TEXT, TEXT], ['a'.padEnd(12, '\0')], ['']]) {
    const log = await crashed(values);
    const [from, to] = log.starts as [number, number];
    for (let at = from; at < to; at += 1)
      for (let bit = 0; bit < 8; bit += 1) {
        // Without zero fill, a length that grew points beyond the file.
        const content = flipped(bit % 2 ? log.content : log.content.subarray(0, to), at, 1 << bit);
        assert.equal(await maxEndOf(content, log, 0), log.offsets[1], `byte ${at - from}, bit ${bit}`);
      }
  }
});

test('any wrong bytes in the last batches leave a bound that covers them, also before a torn write', async () => {
  const log = await crashed([TEXT], [LONG, TEXT], [TEXT, TEXT, TEXT], [LONG]);
  const [from, , , to] = log.starts as [number, number, number, number];
  const damage = fc.record({
    at: fc.oneof(fc.integer({ min: from, max: to - 1 }), fc.integer({ min: log.starts[2]!, max: to - 1 })),
    masks: fc.array(fc.integer({ min: 1, max: 255 }), { minLength: 1, maxLength: 200, size: 'medium' }),
    tornBytes: fc.oneof(fc.constant(0), fc.nat(1000)),
  });
  await fc.assert(
    fc.property(damage, async ({ at, masks, tornBytes }) => {
      let content: Buffer = Buffer.from(log.content).fill(0, to + tornBytes);
      for (const [index, mask] of masks.entries()) content = flipped(content, at + index, mask);
      const first = log.starts.findLastIndex((start) => start <= at);
      const maxEnd = await maxEndOf(content, log, first);
      if (masks.length === 1) assert.equal(maxEnd, log.offsets[3]);
      else assert.ok(maxEnd >= log.offsets[3]!, `${maxEnd}`);
    }),
    { numRuns: 300 },
  );
});

test('two flipped bits, or a sector of zeros in the middle, are no torn write', async () => {
  const log = await crashed([LONG], [LONG]);
  assert.equal(await maxEndOf(flipped(flipped(log.content, 2000, 1), 2100, 1), log, 1), 3);
  assert.equal(await maxEndOf(Buffer.from(log.content).fill(0, 2048, 2560), log, 1), 3);
  // This one has the header of the last batch.
  assert.equal(
    await maxEndOf(Buffer.from(log.content).fill(0, 1536, 2048), log, 0),
    Number.POSITIVE_INFINITY,
  );
});

test('a whole batch after a destroyed header gives the bound', async () => {
  const log = await crashed([TEXT], [TEXT, TEXT]);
  assert.equal(await maxEndOf(Buffer.from(log.content).fill(0xa5, log.starts[0], log.starts[1]), log, 0), 4);
});

test('a write that stopped at any byte is torn, unless almost nothing is missing', async () => {
  const log = await crashed([TEXT, TEXT]);
  const [from, to] = log.starts as [number, number];
  for (let at = from; at < to; at += 1) {
    assert.equal(await maxEndOf(log.content.subarray(0, at), log, 0), 1, `the file ends at ${at}`);
    if (at <= to - 8)
      assert.equal(await maxEndOf(Buffer.from(log.content).fill(0, at), log, 0), 1, `zeros from ${at}`);
  }
});

/** A log whose last batch has one value that ends with `ending`, and reaches `overBytes` into its last sector. */
async function overSector(overBytes: number, ending = '') {
  const [, end] = (await crashed([LONG + ending])).starts as [number, number];
  const log = await crashed(['x'.repeat(2048 + overBytes - end) + LONG + ending]);
  assert.equal(log.starts[1], 2048 + overBytes);
  return log;
}

test('a write that lacks only its last sector is torn, unless one wrong byte explains it too', async () => {
  for (let overBytes = 2; overBytes < 10; overBytes += 1) {
    const log = await overSector(overBytes);
    // The batch ends with a zero anyway.
    const expected = overBytes === 2 ? 2 : 1;
    assert.equal(await maxEndOf(Buffer.from(log.content).fill(0, 2048), log, 0), expected, `${overBytes}`);
  }
});

test('a few zeros that begin inside a sector are no torn write', async () => {
  const log = await overSector(7);
  assert.equal(await maxEndOf(Buffer.from(log.content).fill(0, 2050), log, 0), 2);
});

test('flipped bits are no torn write, although the last sector of the batch has only zeros', async () => {
  for (let overBytes = 1; overBytes < 8; overBytes += 1) {
    const log = await overSector(overBytes, '\0'.repeat(overBytes - 1));
    const once = flipped(log.content, 1000, 4);
    assert.equal(await maxEndOf(once, log, 0), 2, `one bit, ${overBytes}`);
    if (overBytes < 4) assert.equal(await maxEndOf(flipped(once, 1100, 1), log, 0), 2, `two, ${overBytes}`);
  }
});

test('the zeros with which lz4 and gzip end are no torn write', async () => {
  const log = await overSector(5);
  for (const codec of [CODEC.gzip, CODEC.lz4]) {
    const content = flipped(log.content, log.starts[0]! + FIELD.attributes + 1, codec).fill(0, 2048);
    assert.equal(await maxEndOf(content, log, 0), 2);
  }
});

test('a write whose first sector never arrived is torn', async () => {
  const log = await crashed([LONG]);
  assert.equal(await maxEndOf(Buffer.from(log.content).fill(0, log.starts[0], 512), log, 0), 1);
});

test('a flipped bit in the zero fill is no batch', async () => {
  const log = await crashed([TEXT]);
  for (let at = log.starts[1]!; at < 700; at += 1)
    assert.equal(await maxEndOf(flipped(log.content, at, 2), log, 1), 2, `byte ${at}`);
});

test('after too many bad batches the bound is unknown', async () => {
  const log = await crashed(...Array.from({ length: 20 }, () => [TEXT]));
  const content = log.starts.slice(1).reduce((bytes, end) => flipped(bytes, end - 3, 1), log.content);
  assert.equal(await maxEndOf(content, log, 0), Number.POSITIVE_INFINITY);
});

test('the bound is stored on a full disk, survives restarts, and never falls', async () => {
  const { disk, starts } = await crashed([TEXT], [TEXT], [TEXT]);
  disk.flipBit(SEGMENT, starts[1]! - 3);
  disk.capacityBytes = disk.usedBytes;
  const expected = { end: 1, uncertain: true, upperBound: { epoch: 1, end: 4 } };
  assert.deepEqual(await restart(disk), expected);
  disk.capacityBytes = Number.POSITIVE_INFINITY;
  assert.deepEqual(await restart(disk), expected);
  await spoilOneMore(disk);
  assert.deepEqual(await restart(disk), expected);
});

test('an unknown bound stays unknown', async () => {
  const { disk, starts, content } = await crashed([TEXT]);
  disk.overwrite(SEGMENT, content.fill(0xa5, starts[0], starts[1]));
  const expected = { end: 1, uncertain: true, upperBound: undefined };
  assert.deepEqual(await restart(disk), expected);
  await spoilOneMore(disk);
  assert.deepEqual(await restart(disk), expected);
});

async function spoilOneMore(disk: MemoryDisk): Promise<void> {
  disk.crash(LOSE_ALL);
  const { log } = await openOn(disk);
  appendMany(log, 1);
  await log.sync();
  disk.flipBit(SEGMENT, disk.content(SEGMENT).length - 3);
}

test('an epoch entry that is in one slot of the mark only is kept, or covered by the bound', async () => {
  const found = [];
  for (const slot of [0, 4096]) {
    const { disk } = await crashed([TEXT]);
    const { log, state } = await openOn(disk);
    await state.save({ ...PROMISE, promisedEpoch: 5 });
    const first = hold(disk, 'datasync', MARK);
    const added = log.addEpoch({ epoch: 5, start: 2 });
    await first.arrived;
    hold(disk, 'write', MARK);
    first.release();
    await added;
    disk.crash(LOSE_ALL);
    disk.flipBit(MARK, slot + 10);
    const again = await openOn(disk);
    found.push([again.log.position.epoch, again.state.value.upperBound]);
  }
  assert.deepEqual(found.toSorted(), [
    [1, { epoch: 5, end: 2 }],
    [5, undefined],
  ]);
});

test('a flipped bit in the last timestamp of a sealed segment does not change its age', async () => {
  const { log, disk } = await freshLog();
  const timestampMs = 2 ** 40;
  for (let count = 0; count < 3; count += 1)
    log.append([nextBatch(log, { values: ['x'.repeat(40_000)], timestampMs })]);
  await log.sync();
  log.noteCommit(3);
  await log.close();
  // The only bit that is set in the max timestamp.
  disk.flipBit(SEGMENT, 37, 0);
  const { log: again } = await openOn(disk);
  await again.retain({ maxBytes: Number.POSITIVE_INFINITY, maxAgeMs: 1000, nowMs: timestampMs, commit: 3 });
  assert.deepEqual([again.first, again.end], [0, 3]);
});
