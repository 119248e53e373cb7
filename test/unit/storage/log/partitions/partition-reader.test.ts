// A partition whose records are in the bucket, in packs with gaps, and where they were appended.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordsOf } from '../../../../../src/common/batch/index.ts';
import { Reader } from '../../../../../src/storage/bucket/index.ts';
import { DEFAULT_PLACE, encodePack } from '../../../../../src/storage/log/index.ts';
import { leaderIn } from '../../../../support/bucket-leader.ts';
import { keptLog } from '../../../../support/kept-log.ts';
import { MemoryBucket } from '../../../../support/memory-bucket.ts';

const timeOf = (offset: number): number => 2000 + 10 * offset;

/** Offsets 0 to 3 are only in the bucket, 4 to 9 in three packs that hold 4, nothing and 9, and 10 and 11 are not packed. */
async function spreadLog() {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  const { log, clock, command } = leader;
  const reader = new Reader(bucket.stores);
  const asking =
    (name) =>
    (...asked) =>
      reader[name](log.tables.committed.bucket, ...asked);
  log.useBucket({ read: asking('read'), offsetAt: asking('offsetAt'), sizeOf: asking('sizeOf') });
  const partition = log.partition(DEFAULT_PLACE);
  const read = (offset: number, maxBytes = 1) => partition.read(offset, { maxBytes, below: log.end });
  let floor = 0;
  for (let offset = 0; offset < 12; offset += 1) {
    if (offset === 4) {
      floor = log.end;
      await command({ newSegment: true });
    }
    clock.ms = timeOf(offset);
    leader.append(String(offset));
  }
  await leader.save();
  await command({ deleteBelow: { offset: floor, ends: [4] } });
  for (const [from, left] of [[4, 4], [6], [8, 9]]) {
    const batches = Buffer.concat(left ? await read(left) : []);
    const sizes = { sizeBytes: batches.length, maxTimestampMs: left ? timeOf(left) : 0 };
    const pack = { ...DEFAULT_PLACE, asOf: log.end, from, to: from + 2, ...sizes, isThinned: true };
    leader.appendBatch(encodePack(pack, batches, clock.ms));
  }
  await log.sync();
  await log.deleteBelow(floor);
  assert.equal(log.first, floor);
  return { bucket, command, partition, read };
}

const NEXT_RECORD = [0, 1, 2, 3, 4, 9, 9, 9, 9, 9, 10, 11];

test('a read from any offset begins with the next record that is left', async () => {
  const { read } = await spreadLog();
  for (const [offset, next] of NEXT_RECORD.entries())
    assert.deepEqual(
      Array.from(recordsOf(await read(offset)), ({ offset, value }) => [offset, String(value)]),
      [[next, String(next)]],
    );
});

test('a read of the bucket ends before the packs, although the backup has the records that they have replaced', async () => {
  const { read } = await spreadLog();
  assert.deepEqual(
    Array.from(recordsOf(await read(1, 1e6)), ({ offset }) => offset),
    [1, 2, 3],
  );
});

test('a caller may change what it has read', async () => {
  const { read } = await spreadLog();
  for (const offset of [0, 4]) {
    const [first] = await read(offset);
    const copy = Buffer.from(first);
    first.fill(0);
    assert.deepEqual(await read(offset), [copy]);
  }
});

test('a time leads to the next record that is left, and never below the start', async () => {
  const { command, partition, read } = await spreadLog();
  const found = () => Promise.all(NEXT_RECORD.map((_, offset) => partition.offsetAtTime(timeOf(offset))));
  for (const start of [0, 2, 11]) {
    await command({ startAt: { ...DEFAULT_PLACE, offset: start } });
    assert.deepEqual(
      await found(),
      NEXT_RECORD.map((next) => Math.max(next, start)),
    );
  }
  await assert.rejects(read(10), { code: 'offset-gone' });
});

test('a recent time is found while the bucket is away', async () => {
  const { bucket, partition } = await spreadLog();
  bucket.objects.clear();
  assert.equal(await partition.offsetAtTime(timeOf(11)), 11);
});

test('a start that is not committed hides nothing', async () => {
  const kept = await keptLog();
  await kept.put(['a', 'b']);
  kept.runUncommitted({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
  assert.deepEqual(await kept.found(), ['0 a', '1 b']);
});

test('the size from an offset on is right for each offset, also after the number has passed on', async () => {
  const kept = await keptLog({}, { segmentSizeBytes: 3000 });
  for (const [id, valueBytes] of [
    ['first', 20],
    ['second', 200],
  ]) {
    await kept.create(1, {}, id);
    const batchBytes = await kept.put([...'abcdef'], { topic: 1, valueBytes });
    await kept.write(2);
    await kept.put([...'ghijkl'], { topic: 1, valueBytes });
    for (const from of [1, 0, 5, 7, 11, 12, 1])
      assert.equal(await kept.partition(1).bytesFrom(from), (12 - from) * batchBytes, `${id} from ${from}`);
    await kept.appends.command({ delete: id });
  }
});

test('a setting that arrives while retention waits for the disk keeps the segment', async () => {
  const kept = await keptLog();
  await kept.put(['a']);
  const { log, disk } = kept;
  const hook = async () => {
    disk.hooks.delete(hook);
    kept.runUncommitted({ configure: { id: null, settings: [['retention.ms', '-1']], replace: true } });
  };
  disk.hooks.add(hook);
  assert.equal(await log.retain({ maxBytes: 0, maxAgeMs: 1, nowMs: Infinity, commit: log.end }), 0);
});

test('a deletion that is on the disk but not committed deletes nothing', async () => {
  const kept = await keptLog({ 'retention.ms': '-1' });
  await kept.put(['a']);
  await kept.deleteBelow(1);
  const { log } = kept;
  const { end } = log;
  await kept.appends.command({ newSegment: true });
  kept.runUncommitted({ deleteBelow: { offset: end, ends: [1] } });
  await log.sync();
  await log.deleteBelow(end);
  assert.equal(log.first, 0);
  log.noteCommit(log.end);
  await log.deleteBelow(end);
  assert.equal(log.first, end);
});
