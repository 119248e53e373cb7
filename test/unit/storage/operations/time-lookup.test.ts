// Lookups by time in topics that keep producers' timestamps, on a real log with a bucket.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, recordsOf, stampBatch } from '../../../../src/common/batch/index.ts';
import { encodeCommands } from '../../../../src/storage/log/index.ts';
import { TopicTable } from '../../../../src/storage/log/tables/topic-table.ts';
import { PartitionAccess } from '../../../../src/storage/operations/partition-access.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { count, openOn, PROMISE } from '../../../support/log-fixture.ts';
import { MemoryDisk } from '../../../support/memory-disk.ts';
import { Random } from '../../../support/random.ts';
import { savedLog } from '../../../support/saved-log.ts';

const SIZES = { segmentSizeBytes: 256 * 1024, recentBytes: 1024, reserveBytes: 0 };
const CREATE = { name: 'orders', id: 'orders', numbers: [1], settings: [], createTime: true };

/** A log whose epoch is above that of its promise would count as damaged after a restart. */
async function diskWithPromise() {
  const disk = new MemoryDisk();
  const { log, state } = await openOn(disk, { directory: 'data' });
  await state.save(PROMISE);
  await log.close();
  return disk;
}

/** Opens a log. Its partition with this number keeps producers' timestamps, and `scanned` counts the records that lookups go through. */
async function open(number: number, options = {}, memory = undefined) {
  const disk = options.disk ?? (await diskWithPromise());
  const leader = await savedLog({ sizes: SIZES, ...options, disk }, memory);
  const { log, clock, parts } = leader;
  log.noteCommit(log.end);
  if (log.tables.atEnd.settingsOf(number).timestampType !== 'CreateTime') {
    await leader.command({ format: 9 });
    if (number === 0) await leader.configure({ 'message.timestamp.type': 'CreateTime' });
    else await leader.command({ create: CREATE });
  }
  const work = { scanned: 0 };
  const onRead = (records: number) => {
    work.scanned += records;
  };
  const owner = { settings: log.tables.atEnd.settingsOf(number) };
  const place = { number, createdAt: log.tables.placeOf(number).createdAt };
  const partition = new PartitionAccess({ log, replicated: parts.replicated, onRead }, owner, {
    ...place,
    topicId: CREATE.id,
  });
  /** A batch with a record for each producer's timestamp. For undefined, the record has none. */
  const batchOf = (times: (number | undefined)[], sizeBytes = 1) =>
    encodeBatch(
      times.map((createTimeMs) => ({ value: Buffer.alloc(sizeBytes), createTimeMs })),
      { timestampMs: clock.ms, producer: null, topic: number },
    );
  return {
    ...leader,
    disk,
    place,
    partition,
    work,
    batchOf,
    /** Appends records without producers' timestamps, each a millisecond after the one before. */
    fill(records: number) {
      for (let left = records; left > 0; left -= 1) {
        clock.ms += 1;
        leader.appendBatch(batchOf([undefined], 10_000));
      }
    },
    async restart() {
      await log.sync();
      await log.close();
      return await open(number, { disk, nowMs: clock.ms, takesFolder: false }, leader.memory);
    },
  };
}

/** For a partition that `fill` has given 1,000 records from the time 1001 on. */
async function assertCheap({ partition, work, disk, memory }) {
  const [diskReads, bucketReads] = [count(disk, 'read'), memory.reads];
  assert.partialDeepStrictEqual(await partition.firstAtOrAfter(1901), { offset: 900, timestampMs: 1901 });
  assert.equal(await partition.firstAtOrAfter(2001), null);
  assert.partialDeepStrictEqual(await partition.latestByTime(), { offset: 999, timestampMs: 2000 });
  assert.equal(work.scanned, 0);
  assert.ok(diskReads() <= 30, `${diskReads()} reads of the disk`);
  assert.ok(memory.reads - bucketReads <= 4, `${memory.reads - bucketReads} reads of the bucket`);
}

for (const [name, number] of Object.entries({ 'a new topic': 1, 'the default topic': 0 })) {
  test(`without producers' timestamps, a lookup does not read ${name}, also after a restart or a restore`, async () => {
    const first = await open(number);
    first.fill(1000);
    await assertCheap(first);
    await first.save();
    await assertCheap(await first.restart());
    const restored = await open(number, { url: 's3://logs/b', restoreFrom: URL, nowMs: 2000 }, first.memory);
    assert.equal(restored.partition.localFirst, 1000);
    await assertCheap(restored);
  });

  test(`in ${name}, a producer's timestamp is found after a restart, and in the bucket`, async () => {
    const first = await open(number);
    first.fill(50);
    first.appendBatch(first.batchOf([7, 9000, 8]));
    first.fill(50);
    await first.save();
    const restored = await open(number, { url: 's3://logs/b', restoreFrom: URL, nowMs: 2000 }, first.memory);
    for (const { partition } of [await first.restart(), restored]) {
      assert.partialDeepStrictEqual(await partition.firstAtOrAfter(1051), { offset: 51, timestampMs: 9000 });
      assert.equal((await partition.latestByTime())?.offset, 51);
    }
  });

  test(`in ${name}, a producer's timestamp that a truncation has removed causes no reading`, async () => {
    const leader = await open(number);
    const { log } = leader;
    leader.fill(1000);
    const { end } = log;
    const batch = leader.batchOf([9000]);
    stampBatch(batch, end, log.position.epoch);
    log.append([batch]);
    assert.deepEqual(log.tables.atEnd.createTimeSpanOf(number), { from: 1000, to: 1001 });
    await log.truncate(end);
    assert.equal(log.tables.atEnd.createTimeSpanOf(number), null);
    await assertCheap(leader);
  });
}

test("a lookup reads only from the first to the last record with a producer's timestamp", async () => {
  const leader = await open(1);
  const { partition, work } = leader;
  leader.fill(500);
  leader.appendBatch(leader.batchOf([7, 1600, 8]));
  leader.fill(500);
  assert.equal((await partition.firstAtOrAfter(1400))?.offset, 399);
  assert.equal(work.scanned, 0);
  assert.equal((await partition.firstAtOrAfter(1901))?.offset, 903);
  assert.equal((await partition.latestByTime())?.offset, 1002);
  assert.equal((await partition.firstAtOrAfter(1550))?.offset, 501);
  assert.ok(work.scanned <= 9, `${work.scanned} records`);
});

test('a follower that is reset keeps finding the records before its former span', async () => {
  const leader = await open(1);
  const { partition, log } = leader;
  leader.fill(5);
  leader.appendBatch(leader.batchOf([7]));
  assert.equal(await partition.firstAtOrAfter(9000), null);
  // A table from a snapshot has this span.
  log.tables.committed.createTimeSpanOf = () => ({ from: 0, to: 6 });
  assert.equal((await partition.firstAtOrAfter(1003))?.offset, 2);
});

test('lookups agree with a look at every record, with both kinds of records, gaps, trims and restarts', async () => {
  for (let seed = 1; seed <= 16; seed += 1) {
    const random = new Random(seed);
    let leader = await open(1);
    for (let round = 0; round < 25; round += 1) {
      const { clock, partition, place, log } = leader;
      clock.ms += random.below(3) * 10;
      const isTimed = random.below(seed % 8) === 1;
      const times = Array.from({ length: 1 + random.below(3) }, () =>
        isTimed ? clock.ms - 100 + random.below(150) : undefined,
      );
      leader.appendBatch(leader.batchOf(times));
      const { first, commit } = partition.offsets;
      const event = random.below(10);
      if (event === 0)
        await leader.command({ startAt: { ...place, offset: first + random.below(commit - first) } });
      if (event === 1) await thin(leader, random);
      if (event === 2) {
        leader.appendBatch(encodeCommands([{ newSegment: true }], clock.ms));
        leader = await leader.restart();
      }
      await assertExact(
        leader.partition,
        clock.ms - 120 + random.below(200),
        `seed ${seed}, position ${log.end}`,
      );
    }
  }
});

/** Removes some of the batches that are not in packs yet, as compaction would. */
async function thin({ log, place, partition, appends }, random: Random) {
  const stored = log.partition(place);
  const from = stored.committed.packedBelow;
  const to = partition.offsets.commit;
  const left: Buffer[] = [];
  let maxTimestampMs = 0;
  for (let offset = from; offset < to;) {
    const [batch] = await stored.read(offset, { maxBytes: 1, below: log.end });
    const last = [...recordsOf([batch])].at(-1);
    offset = last.offset + 1;
    if (offset < to && random.below(2) === 0) continue;
    left.push(batch);
    maxTimestampMs = last.timestampMs;
  }
  const batches = Buffer.concat(left);
  const sizes = { sizeBytes: batches.length, maxTimestampMs };
  await appends.pack({ ...place, asOf: log.end, from, to, ...sizes, isThinned: true }, batches);
}

async function assertExact(partition: PartitionAccess, wantedMs: number, message: string) {
  const all = [];
  for (let offset = partition.offsets.first; offset < partition.offsets.commit;) {
    const { batches, next } = await partition.read(offset, { maxRecords: 1000, maxBytes: 1e6 });
    for (const { createTimeMs, timestampMs, epoch, ...record } of recordsOf(batches, offset, next))
      all.push({ offset: record.offset, timestampMs: createTimeMs ?? timestampMs, epoch });
    offset = next;
  }
  const firstSince = (timeMs: number) => all.find(({ timestampMs }) => timestampMs >= timeMs) ?? null;
  assert.deepEqual(await partition.firstAtOrAfter(wantedMs), firstSince(wantedMs), message);
  const maxMs = Math.max(...all.map(({ timestampMs }) => timestampMs));
  assert.deepEqual(await partition.latestByTime(), firstSince(maxMs), message);
}

test("the flag in a snapshot says whether any record may have a producer's timestamp", () => {
  const table = new TopicTable();
  const change = { topic: 1, timestampMs: 1, commands: [] };
  table.apply({ ...change, topic: 511, base: 0, end: 1, commands: [{ format: 9 }, { create: CREATE }] });
  table.apply({ ...change, base: 1, end: 6 });
  const json = JSON.stringify(table);
  assert.equal(TopicTable.fromJSON(json).createTimeSpanOf(1), null);
  const ofOlderVersion = json.replace('"createTime":true', '"createTime":true,"hasHadCreateTime":true');
  assert.deepEqual(TopicTable.fromJSON(ofOlderVersion).createTimeSpanOf(1), { from: 0, to: 5 });
  table.apply({ ...change, base: 6, end: 7, hasCreateTime: true });
  assert.equal(JSON.parse(JSON.stringify(table)).topics[0].hasHadCreateTime, true);
  table.apply({
    ...change,
    topic: 511,
    base: 7,
    end: 8,
    commands: [{ delete: 'orders' }, { create: CREATE }],
  });
  assert.equal(table.createTimeSpanOf(1), null);
});
