// What the leader does about objects that go missing or are damaged: no record loses its last copy, and backups go on.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { encodeBatch, recordsOf } from '../../../../src/common/batch/index.ts';
import { LoggerError } from '../../../../src/common/errors.ts';
import { BODY_MAX_BYTES } from '../../../../src/common/limits.ts';
import { readBackup } from '../../../../src/storage/bucket/backup.ts';
import { Bucket, findBackup, seedOf } from '../../../../src/storage/bucket/index.ts';
import { copyKeyOf, folderOf } from '../../../../src/storage/bucket/keys.ts';
import { unavailable } from '../../../../src/storage/bucket/store.ts';
import { sweep } from '../../../../src/storage/bucket/sweep.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { DEFAULT_PLACE, encodePack, noteErasure } from '../../../../src/storage/log/index.ts';
import { leaderIn, URL, valuesIn } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const LARGE_BYTES = 300_000;
const DUE = { maxBytes: 1, maxAgeMs: 0 };
const numbers = (length: number) => Array.from({ length }, (_, at) => String(at));

/** Each record has a segment, an object and a backup of its own. */
async function savedLog(count = 4) {
  const memory = new MemoryBucket();
  const leader = await leaderIn(memory, { sizes: { segmentSizeBytes: LARGE_BYTES + 10_000 } });
  const { log, parts } = leader;
  const backups = [];
  for (const value of numbers(count)) {
    leader.append(value.padEnd(LARGE_BYTES));
    backups.push(await leader.save());
  }
  const appends = {
    command: leader.command,
    pack: async (pack, batches) => leader.appendBatch(encodePack(pack, batches, leader.clock.ms)),
  };
  const cleaner = new Cleaner({ ...parts, appends, sizes: DEFAULT_SIZES });
  const at = (key: string) => `${URL}/${key}`;
  return {
    memory,
    leader,
    backups,
    cleaner,
    floor: () => log.tables.committed.packs.floor.offset,
    objectOf: (offset: number) => at(backups.at(-1).partitions[0].extents[offset].key),
    newest: async () => (await findBackup(memory.stores, URL)).backup,
    /** Returns the function that undoes it. */
    spoil(...keys: string[]) {
      const before = keys.map((key) => [at(key), memory.objects.get(at(key))]);
      for (const [url, bytes] of before) memory.objects.set(url, bytes.subarray(0, -1));
      return () => before.map(([url, bytes]) => memory.objects.set(url, bytes));
    },
    /** A logger that has just become the leader. `round` runs each of its jobs once. */
    start(overrides = {}) {
      parts.replicated.role.epoch += 1;
      const bucket = new Bucket({ ...parts, ...overrides }, new AbortController().signal);
      const jobs = [];
      log.useBucket(bucket);
      bucket.start({ start: (job) => jobs.push(job) });
      const round = async () => {
        for (const { work } of jobs)
          await work().catch((error) => assert.ok(error instanceof LoggerError, error));
      };
      return { bucket, round };
    },
    async drop(): Promise<void> {
      await cleaner.reclaim(DUE);
      await log.sync();
      await log.deleteBelow(log.tables.committed.packs.floor.offset);
    },
  };
}

for (const [what, harm] of [
  ['an object is missing', ({ memory, objectOf }) => memory.objects.delete(objectOf(1))],
  ['an object is cut off', ({ spoil, backups }) => spoil(backups[1].partitions[0].extents[1].key)],
  ['the bucket is emptied', ({ memory }) => memory.objects.clear()],
])
  for (const hasLooked of [true, false])
    test(`if ${what}, the volume keeps its copy until ${hasLooked ? 'the' : 'a new'} leader has uploaded it again`, async () => {
      const saved = await savedLog();
      const { round } = saved.start();
      if (hasLooked) await round();
      harm(saved);
      await assert.rejects(saved.drop(), { code: 'bucket-damaged' });
      assert.equal(saved.floor(), 0);
      await round();
      assert.deepEqual(await valuesIn(saved.memory, await saved.newest()), numbers(4));
      await saved.drop();
      assert.ok(saved.floor() > 0);
    });

test('a block with wrong bytes is uploaded again once a read has found it', async () => {
  const saved = await savedLog();
  const { bucket, round } = saved.start();
  saved.memory.objects.get(saved.objectOf(1))[100] ^= 1;
  await assert.rejects(bucket.read('default-0', { from: 1, to: 2 }, 1), { code: 'bucket-damaged' });
  await assert.rejects(saved.drop(), { code: 'bucket-damaged' });
  await round();
  assert.deepEqual(await valuesIn(saved.memory, await saved.newest()), numbers(4));
});

test('damage that no volume can repair costs one backup and no upload of records', async () => {
  const saved = await savedLog();
  const { bucket, round } = saved.start();
  await saved.drop();
  saved.memory.objects.delete(saved.objectOf(0));
  const count = saved.memory.objects.size;
  for (let reads = 0; reads < 3; reads += 1) {
    await assert.rejects(bucket.read('default-0', { from: 0, to: 1 }, 1), { code: 'bucket-damaged' });
    await round();
  }
  assert.equal(saved.memory.objects.size, count + 3, 'a backup, its copy and its tables');
});

test('in an outage saved segments wait, and go only when space is short, but never if the bucket is deleted', async () => {
  const saved = await savedLog();
  let cause = { name: 'TimeoutError' };
  saved.start({ stores: (url) => ({ url, get: () => Promise.reject(unavailable('away', cause)) }) });
  await assert.rejects(saved.drop(), { code: 'bucket-unavailable' });
  Object.defineProperty(saved.leader.log, 'isTight', { value: true });
  cause = { name: 'NoSuchBucket' };
  await assert.rejects(saved.drop(), { code: 'bucket-damaged' });
  assert.equal(saved.floor(), 0);
  cause = { name: 'TimeoutError' };
  saved.start({ stores: (url) => ({ url, get: () => Promise.reject(unavailable('away', cause)) }) });
  await saved.drop();
  assert.ok(saved.floor() > 0);
});

test('a damaged backup is read from its second copy, and followed by a new one', async () => {
  const saved = await savedLog();
  const { key } = saved.backups.at(-1);
  saved.spoil(key);
  const { bucket, round } = saved.start();
  assert.ok((await bucket.read('default-0', { from: 3, to: 4 }, 1)).length > LARGE_BYTES);
  assert.ok(bucket.damage.includes(key));
  assert.equal((await saved.newest()).key, key);
  await round();
  assert.equal((await saved.newest()).parent, key);
});

test('if both copies are damaged, the next backup continues an earlier one', async () => {
  const saved = await savedLog();
  const [before, last] = saved.backups.slice(-2);
  saved.spoil(last.key, copyKeyOf(last.key));
  const { round } = saved.start({ isSharedStore: () => false });
  await round();
  await round();
  const head = await saved.newest();
  assert.equal(head.lost, undefined);
  assert.deepEqual(head.partitions[0].extents.slice(0, 3), before.partitions[0].extents);
  assert.deepEqual(await valuesIn(saved.memory, head), numbers(4));
});

test('a repair that is not committed is no rival to the next leader', async () => {
  const saved = await savedLog();
  const { key } = saved.backups.at(-1);
  saved.spoil(key, copyKeyOf(key));
  const deposed = saved.start({ command: () => Promise.reject(new LoggerError('not-leader')) });
  for (const round of [deposed.round, deposed.round]) await round();
  assert.ok((await saved.newest()).key > key);
  const { round } = saved.start();
  await round();
  await round();
  const { backup } = saved.leader.log.tables.committed.bucket;
  assert.ok(backup > key && folderOf(backup) === folderOf(key), backup);
});

test('records that only a lost backup names are back once it is, also after a sweep', async () => {
  const saved = await savedLog(5);
  saved.start();
  await saved.drop();
  const lost = saved.backups.slice(1).flatMap(({ key }) => [key, copyKeyOf(key)]);
  const putBack = saved.spoil(...lost);
  const { bucket, round } = saved.start();
  await round();
  await round();
  const head = await saved.newest();
  const read = (from: number) => bucket.read('default-0', { from, to: from + 1 }, 1);
  for (const offset of [0, 4]) assert.ok((await read(offset)).includes(`${offset}  `));
  await assert.rejects(read(1), { code: 'bucket-damaged' });
  await sweep(saved.memory.stores, URL, head, head.key);
  const kept = lost.slice(-2).map((key) => saved.memory.objects.has(`${URL}/${key}`));
  assert.deepEqual(kept, [true, true]);
  putBack();
  await sweep(saved.memory.stores, URL, head, head.key);
  assert.deepEqual(await valuesIn(saved.memory, head), numbers(5));
});

test('an earlier backup does not stand in for a compacted partition, whose deleted keys it could bring back', async () => {
  const saved = await savedLog();
  const { leader } = saved;
  const pack = { ...DEFAULT_PLACE, asOf: leader.log.end, from: 0, to: 1, sizeBytes: 0, maxTimestampMs: 0 };
  leader.appendBatch(encodePack({ ...pack, isThinned: true }, Buffer.alloc(0), leader.clock.ms));
  for (const value of ['4', '5']) leader.append(value.padEnd(LARGE_BYTES));
  const { key } = await leader.save();
  saved.start();
  await saved.drop();
  saved.spoil(key, copyKeyOf(key));
  const { bucket, round } = saved.start();
  await round();
  await round();
  assert.deepEqual((await saved.newest()).lost, [key]);
  await assert.rejects(bucket.read('default-0', { from: 0, to: 1 }, 1), { code: 'bucket-damaged' });
});

for (const remaining of [undefined, []])
  test(`an earlier backup stands in for erased lines only after the sweep: ${remaining ? 'after' : 'before'}`, async () => {
    const saved = await savedLog();
    const { leader } = saved;
    const topics = [{ name: 'default', at: 0, starts: {}, lines: { 'default-0': '' }, request: 1 }];
    await leader.command(noteErasure('request', { id: 1, topics }));
    if (remaining) await leader.command(noteErasure('progress', { id: 1, below: 1, remaining }));
    for (const value of ['4', '5']) leader.append(value.padEnd(LARGE_BYTES));
    const { key } = await leader.save();
    saved.start();
    await saved.drop();
    saved.spoil(key, copyKeyOf(key));
    const { bucket, round } = saved.start();
    await round();
    await round();
    const read = bucket.read('default-0', { from: 0, to: 1 }, 1);
    if (remaining) assert.ok((await read).length > 0);
    else await assert.rejects(read, { code: 'bucket-damaged' });
  });

test('compaction repeats no record if the backup that stands in ends inside a merged batch', async () => {
  const saved = await savedLog(0);
  const { leader, cleaner } = saved;
  const { log, clock } = leader;
  const put = (keys: string): void => {
    for (const key of keys) {
      const record = { key: Buffer.from(key), value: Buffer.alloc(50_000) };
      leader.appendBatch(encodeBatch([record], { timestampMs: clock.ms, producer: null }));
    }
    clock.ms += 60_000;
  };
  put('abc');
  await leader.save();
  put('defghia');
  await cleaner.merge({ afterMs: 0, getsLines: () => true });
  await leader.command({ newSegment: true });
  const { key } = await leader.save();
  saved.start();
  await saved.drop();
  const putBack = saved.spoil(key, copyKeyOf(key));
  const { round } = saved.start();
  await round();
  await round();
  assert.deepEqual((await saved.newest()).lost, [key]);
  putBack();
  await leader.command({ configure: { id: null, settings: [['cleanup.policy', 'compact']], replace: true } });
  await cleaner.compact();
  const batches = await log.partition(DEFAULT_PLACE).read(0, { maxBytes: 2 ** 20, below: log.end });
  assert.equal(Array.from(recordsOf(batches), (record) => record.key).join(''), 'bcdefghia');
});

test('a logger whose bucket may be another one than that of the others does not begin anew there', async () => {
  const saved = await savedLog();
  saved.memory.objects.clear();
  const { round } = saved.start({ isSharedStore: () => false });
  await round();
  await round();
  await assert.rejects(saved.drop(), { code: 'bucket-damaged' });
  assert.deepEqual([saved.memory.objects.size, saved.floor()], [0, 0]);
});

test('a logger that alone has a bucket does not give it to the log', async () => {
  const memory = new MemoryBucket();
  const { log, parts } = await leaderIn(memory, { takesFolder: false });
  const jobs = [];
  new Bucket({ ...parts, isWanted: () => false }, AbortSignal.abort()).start({
    start: (job) => jobs.push(job),
  });
  await assert.rejects(Promise.all(jobs.map(({ work }) => work())), /a majority of the members/);
  assert.equal(log.tables.atEnd.bucket, null);
});

test('whatever the settings and sizes, a reader accepts what the saver has written', async () => {
  const sizes = fc.array(fc.constantFrom(1, 260_000, 1_100_000), { minLength: 1, maxLength: 6 });
  const settings = fc.record({
    backupBytes: fc.constantFrom(1, 300_000, Infinity),
    historyMs: fc.constantFrom(1000, Number.MAX_SAFE_INTEGER, Infinity),
    cluster: fc.constantFrom('c', 'c'.repeat(63)),
    stepMs: fc.constantFrom(0, 600, 40 * 86_400_000),
  });
  const property = fc.property(
    fc.array(sizes, { minLength: 1, maxLength: 3 }),
    settings,
    async (rounds, given) => {
      const memory = new MemoryBucket();
      const leader = await leaderIn(memory);
      Object.assign(
        leader.parts,
        { historyMs: () => given.historyMs },
        { settings: { ...leader.parts.settings, ...given } },
      );
      let count = 0;
      for (const round of rounds) {
        for (const size of round) leader.append(String(count++).padEnd(size));
        leader.clock.ms += given.stepMs;
        const backup = await readBackup(memory.stores(URL), (await leader.save()).key);
        assert.deepEqual(await valuesIn(memory, backup), numbers(count));
        await seedOf(memory.stores, { url: URL, backup });
      }
    },
  );
  const usual = { backupBytes: Infinity, historyMs: 1000, cluster: 'c', stepMs: 0 };
  await fc.assert(property, { seed: 1, numRuns: 20, examples: [[[[1, BODY_MAX_BYTES, 1]], usual]] });
});

test('a backup that a reader would refuse is not written, and frees nothing', async () => {
  const memory = new MemoryBucket();
  const leader = await leaderIn(memory);
  leader.parts.settings.cluster = '';
  await assert.rejects(leader.save(), /could not be read again.*cluster/);
  assert.equal(leader.log.tables.atEnd.bucket.backup, null);
  assert.ok(![...memory.objects.keys()].some((key) => key.includes('backup')));
  await new Promise(setImmediate);
  assert.equal(memory.objects.size, 0, 'its uploads are deleted');
});
