// The requests and bytes that a log costs while it is idle, or is compacted.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { Bucket } from '../../../../src/storage/bucket/index.ts';
import { unavailable } from '../../../../src/storage/bucket/store.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { DEFAULT_PLACE, encodePack } from '../../../../src/storage/log/index.ts';
import { leaderIn } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const MINUTE_MS = 60_000;
const DAY_MS = 1440 * MINUTE_MS;
const RETENTION = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0 };

async function meteredLog() {
  const memory = new MemoryBucket();
  const leader = await leaderIn(memory);
  const meter = { requests: 0, bytes: 0, packedBytes: 0, failAt: Infinity };
  const stores = (url) => ({
    ...memory.stores(url),
    async get(key, range) {
      if (++meter.requests === meter.failAt) throw unavailable('SlowDown');
      const bytes = await memory.stores(url).get(key, range);
      meter.bytes += bytes?.length ?? 0;
      return bytes;
    },
    list(folder, recursive) {
      meter.requests += 1;
      return memory.stores(url).list(folder, recursive);
    },
  });
  leader.clock.ms = 100 * DAY_MS;
  const appends = {
    command: leader.command,
    async pack(pack, batches) {
      meter.packedBytes += batches.length;
      leader.appendBatch(encodePack(pack, batches, leader.clock.ms));
    },
  };
  /** A logger that has just become the leader. */
  const start = () => {
    const clock = { ...leader.parts.clock, now: () => leader.clock.ms };
    const bucket = new Bucket(
      { ...leader.parts, stores, clock, historyMs: () => DAY_MS },
      new AbortController().signal,
    );
    const jobs = [];
    leader.log.useBucket(bucket);
    bucket.start({ start: (job) => jobs.push(job) });
    return { jobs, cleaner: new Cleaner({ ...leader.parts, appends, sizes: DEFAULT_SIZES }) };
  };
  return { leader, meter, start };
}

test('an idle log of 500 partitions downloads no records, and asks less than once a minute', async () => {
  const { leader, meter, start } = await meteredLog();
  const numbers = Array.from({ length: 500 }, (_, at) => at + 1);
  const settings = Object.entries({ 'retention.ms': String(30 * DAY_MS), 'retention.bytes': '1000000000' });
  await leader.command({ create: { name: 'wide', id: 'id', numbers, settings } });
  for (const number of numbers) leader.append('.'.repeat(2000), number);
  await leader.save();
  const { jobs, cleaner } = start();
  const idle = async (minutes: number) => {
    Object.assign(meter, { requests: 0, bytes: 0 });
    for (let half = 0; half < 2 * minutes; half += 1) {
      leader.clock.ms += MINUTE_MS / 2;
      for (const { work } of jobs) await work();
      await cleaner.expireSaved(RETENTION);
    }
    return [meter.requests, meter.bytes];
  };
  const [, firstBytes] = await idle(1);
  assert.ok(firstBytes < 30_000, `${firstBytes} bytes, more than the backup`);
  assert.deepEqual(await idle(20), [10, 10]);
});

test('a block that has expired in part is downloaded again only when more of it has', async (t) => {
  const { leader, start } = await meteredLog();
  await leader.command({
    configure: { id: null, settings: [['retention.ms', String(DAY_MS)]], replace: true },
  });
  for (const hours of [12, 12, 1]) {
    leader.append('record');
    leader.clock.ms += hours * 60 * MINUTE_MS;
  }
  await leader.save();
  const { cleaner } = start();
  // The cache does not hold the blocks of many partitions, so each use of one counts.
  const uses = t.mock.method(Buffer.prototype, 'readInt32BE');
  const startAfter = async (ms: number) => {
    leader.clock.ms += ms;
    uses.mock.resetCalls();
    await cleaner.expireSaved(RETENTION);
    return [leader.log.partition(DEFAULT_PLACE).first, uses.mock.callCount() > 0];
  };
  assert.deepEqual(await startAfter(0), [1, true]);
  assert.deepEqual(await startAfter(60 * MINUTE_MS), [1, false]);
  assert.deepEqual(await startAfter(DAY_MS / 2), [2, true]);
});

/** Twelve records of 200 KB that only the bucket has, and then these keys again. */
async function compactedLog(...again: number[]) {
  const metered = await meteredLog();
  const { leader } = metered;
  const settings = Object.entries({ 'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0' });
  await leader.command({ configure: { id: null, settings, replace: true } });
  const put = (key, size) =>
    leader.appendBatch(
      encodeBatch([{ key: Buffer.from(`${key}`), value: Buffer.alloc(size) }], {
        timestampMs: leader.clock.ms,
        producer: null,
      }),
    );
  for (let key = 0; key < 12; key += 1) put(key, 200_000);
  await leader.command({ deleteBelow: { offset: (await leader.save()).offset, ends: [12] } });
  for (const key of again) put(key, 10);
  leader.clock.ms += MINUTE_MS;
  return metered;
}

test('compaction does not write again what stays as it is', async () => {
  const { meter, start } = await compactedLog(5);
  const { cleaner } = start();
  await cleaner.compact();
  assert.deepEqual([cleaner.figures.compactions, cleaner.figures.compactedRecords], [1, 1]);
  assert.ok(meter.packedBytes < 3 * 200_000, `${meter.packedBytes} bytes`);
});

test('a pass continues after a failure, and a new leader writes nothing twice', async () => {
  const { leader, meter, start } = await compactedLog(0, 2, 4, 6, 8, 10);
  const { cleaner } = start();
  const pack = leader.appendBatch;
  let packs = 0;
  leader.appendBatch = (batch) => {
    if (++packs === 3 || packs === 5) throw unavailable('SlowDown');
    pack(batch);
  };
  await assert.rejects(cleaner.compact(), /SlowDown/);
  const partition = leader.log.partition.bind(leader.log);
  const offsets = [];
  leader.log.partition = (place) =>
    Object.assign(partition(place), {
      readStored(offset, limits) {
        offsets.push(offset);
        return partition(place).readStored(offset, limits);
      },
    });
  await assert.rejects(cleaner.compact(), /SlowDown/);
  assert.ok(offsets.length > 0 && offsets.every((offset) => offset >= 4), String(offsets));
  const { packs: written } = partition(DEFAULT_PLACE).committed;
  const successor = start().cleaner;
  await successor.compact();
  assert.deepEqual([successor.figures.compactions, successor.figures.compactedRecords], [1, 3]);
  assert.deepEqual(partition(DEFAULT_PLACE).committed.packs.slice(0, 2), written.slice(0, 2));
  assert.ok(meter.packedBytes < 9 * 200_000);
});

test('a pass waits for the uploads, and while space is short', async () => {
  const { leader, start } = await compactedLog(0, 2, 4, 6, 8, 10);
  const { cleaner } = start();
  const removedAfter = async () => {
    await cleaner.compact({ maxBytes: 600_000 });
    return cleaner.figures.compactedRecords;
  };
  assert.deepEqual([await removedAfter(), await removedAfter()], [2, 2]);
  await leader.save();
  Object.defineProperty(leader.log, 'isTight', { value: true, configurable: true });
  assert.equal(await removedAfter(), 2);
  delete leader.log.isTight;
  assert.equal(await removedAfter(), 4);
});
