// The leader's loops, on a clock whose every wait ends at once.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { recordsOf } from '../../../../src/common/batch/index.ts';
import { Runner } from '../../../../src/common/lib/runner.ts';
import { encodeBackup } from '../../../../src/storage/bucket/backup.ts';
import { Bucket, findBackup, Reader } from '../../../../src/storage/bucket/index.ts';
import { Saver } from '../../../../src/storage/bucket/saver.ts';
import { unavailable } from '../../../../src/storage/bucket/store.ts';
import { Cleaner, DEFAULT_SIZES } from '../../../../src/storage/cleaner/index.ts';
import { Packer } from '../../../../src/storage/cleaner/packer.ts';
import { DEFAULT_PLACE, encodePack } from '../../../../src/storage/log/index.ts';
import { leaderIn, URL, valuesIn } from '../../../support/bucket-leader.ts';
import { eventually } from '../../../support/eventually.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';
import { MemoryDisk } from '../../../support/memory-disk.ts';

const MINUTE_MS = 60_000;

async function savedLog() {
  const memory = new MemoryBucket();
  const leader = await leaderIn(memory);
  leader.append('0');
  await leader.save();
  leader.append('1');
  const head = await leader.save();
  return { memory, leader, head };
}

function run(t, { parts }, { url = URL, stores = parts.stores, time = { ms: 0 } } = {}) {
  const after = (_, due) => {
    const timer = setTimeout(due, 1);
    return () => clearTimeout(timer);
  };
  const clock = { now: () => (time.ms += 1), after };
  const bucket = new Bucket({ ...parts, stores, clock, settings: { ...parts.settings, url } }, t.signal);
  parts.log.useBucket(bucket);
  bucket.start(new Runner(clock, t.signal, () => {}));
  return bucket;
}

test('a bucket that refuses deletions stays a problem between the attempts', async (t) => {
  const { memory, leader } = await savedLog();
  leader.clock.ms += 5000;
  let attempts = 0;
  const remove = async () => {
    attempts += 1;
    throw unavailable('AccessDenied');
  };
  const bucket = run(t, leader, { stores: (url) => ({ ...memory.stores(url), remove }) });
  await eventually('it has failed', () => bucket.problem);
  for (const before = attempts; attempts < before + 2; await turn())
    assert.equal(bucket.problem, 'AccessDenied');
});

test('a long sweep that fails is soon tried again, so its problem ends with the outage', async (t) => {
  const { memory, leader } = await savedLog();
  leader.clock.ms += 5000;
  const time = { ms: 0 };
  let isAway = true;
  const stores = (url) => ({
    ...memory.stores(url),
    async remove(key) {
      if (!isAway) return await memory.stores(url).remove(key);
      time.ms += 10 * MINUTE_MS;
      throw unavailable('no answer');
    },
  });
  const bucket = run(t, leader, { stores, time });
  await eventually('it has failed', () => bucket.problem);
  isAway = false;
  time.ms += MINUTE_MS;
  await eventually('the problem has ended', () => bucket.problem === null);
});

test('attempts that fail halfway leave nothing in the bucket', async () => {
  const { memory, leader } = await savedLog();
  const before = [...memory.objects.keys()];
  leader.append('large'.padEnd(300_000));
  const stores = (url) => ({
    ...memory.stores(url),
    async put(key, bytes) {
      if (key.includes('/partitions/')) throw unavailable('QuotaExceeded');
      await memory.stores(url).put(key, bytes);
    },
  });
  const saver = new Saver({ ...leader.parts, stores }, new Reader(stores), new AbortController().signal);
  for (let attempt = 0; attempt < 3; attempt += 1) await assert.rejects(saver.save(), /QuotaExceeded/);
  await turn();
  assert.deepEqual([...memory.objects.keys()], before);
});

test('a backup whose own upload has an unknown outcome keeps its objects, because a restore may take it', async () => {
  const { memory, leader } = await savedLog();
  leader.append('2');
  const stores = (url) => ({
    ...memory.stores(url),
    async put(key, bytes) {
      await memory.stores(url).put(key, bytes);
      if (key.includes('/backups/')) throw unavailable('no answer');
    },
  });
  const saver = new Saver({ ...leader.parts, stores }, new Reader(stores), new AbortController().signal);
  leader.parts.replicated.role.epoch += 1;
  await assert.rejects(saver.save(), /no answer/);
  await turn();
  assert.deepEqual(await valuesIn(memory, (await findBackup(stores, URL)).backup), ['0', '1', '2']);
});

test('a read of a silent bucket has a deadline, and further ones do not wait', async () => {
  const { memory, leader } = await savedLog();
  const back = Promise.withResolvers<void>();
  const stores = (url) => ({
    ...memory.stores(url),
    get: (key, range) => back.promise.then(() => memory.stores(url).get(key, range)),
  });
  const timers = new Set<{ ms: number; due: () => void }>();
  const after = (ms, due) => {
    const timer = { ms, due };
    timers.add(timer);
    return () => timers.delete(timer);
  };
  const pass = (ms: number) => {
    for (const timer of timers) if (timer.ms <= ms && timers.delete(timer)) timer.due();
  };
  const bucket = new Bucket({ ...leader.parts, stores, clock: { now: () => 0, after } }, AbortSignal.abort());
  const outcomeAfter = async (ms: number) => {
    const read = bucket.read('default-0', { from: 0, to: 2 }, 1);
    pass(ms);
    return await Promise.race([
      read.then(
        () => 'read',
        ({ code }) => code,
      ),
      turn('waits'),
    ]);
  };
  assert.equal(await outcomeAfter(1000), 'waits');
  assert.equal(await outcomeAfter(10_000), 'bucket-unavailable');
  assert.equal(await outcomeAfter(1000), 'bucket-unavailable');
  back.resolve();
  await eventually('it is read again', async () => (await outcomeAfter(1000)) === 'read');
  await eventually('no timer is left', () => timers.size === 0);
});

test('a URL that lacks the last backup is not used, until the objects are copied there', async (t) => {
  const { memory, leader } = await savedLog();
  const url = 's3://moved';
  const bucket = run(t, leader, { url });
  assert.match(
    await eventually('it is noticed', () => bucket.problem),
    /no backup of this log.*s3:\/\/logs\/a/,
  );
  assert.ok([...memory.objects.keys()].every((key) => key.startsWith(URL)));
  for (const [key, bytes] of [...memory.objects]) memory.objects.set(key.replace(URL, url), bytes);
  await eventually(
    'it has moved',
    () => leader.log.tables.atEnd.bucket.url === url && bucket.problem === null,
  );
});

test('a log that finds backups of a twin in its folder takes another, and deletes nothing there', async (t) => {
  const { memory, leader, head } = await savedLog();
  const { folder } = leader.log.tables.atEnd.bucket;
  const key = head.key.replace('/000000000001-', '/000000000002-');
  await memory.stores(URL).put(key, await encodeBackup({ ...head, key, parent: 'one of the twin' }));
  const objects = [...memory.objects.keys()];
  leader.clock.ms += 5000;
  run(t, leader);
  await eventually('it is saved elsewhere', () => !leader.log.tables.atEnd.bucket.backup.startsWith(folder));
  assert.ok(objects.every((one) => memory.objects.has(one)));
});

test('an idle log notes a new member as an owner of its folder', async (t) => {
  const { leader } = await savedLog();
  leader.members.push({ uid: 'new' });
  run(t, leader);
  await eventually('it is an owner', () => leader.log.tables.atEnd.bucket.owners.includes('new'));
});

test('the age of the backup counts from the last moment at which everything was saved', async () => {
  const { leader } = await savedLog();
  const bucket = new Bucket(leader.parts, AbortSignal.abort());
  leader.clock.ms += 60_000;
  assert.equal(bucket.backupAgeMs, 0);
  leader.append('2');
  leader.clock.ms += 500;
  assert.equal(bucket.backupAgeMs, 500);
});

/** Each topic has one saved record, in an object of its own. */
async function savedTopics(retentionsMs: number[], laterMs = 0) {
  const memory = new MemoryBucket();
  const leader = await leaderIn(memory);
  leader.clock.ms = 1000 * MINUTE_MS;
  leader.parts.historyMs = () => Infinity;
  for (const [at, ms] of retentionsMs.entries()) {
    const settings = [['retention.ms', String(ms)]];
    await leader.command({ create: { name: `t${at}`, id: `t${at}`, numbers: [at + 1], settings } });
    leader.append('large'.padEnd(300_000), at + 1);
  }
  leader.clock.ms += laterMs;
  if (laterMs > 0) leader.append('later', 1);
  const { partitions } = await leader.save();
  const startOf = (id: string) => leader.log.partitions().find((one) => one.id === id).start;
  const cleaner = new Cleaner({ ...leader.parts, appends: leader, sizes: DEFAULT_SIZES });
  const bucket = new Bucket(leader.parts, AbortSignal.abort());
  leader.log.useBucket(bucket);
  return {
    memory,
    leader,
    partitions,
    startOf,
    bucket,
    expire: () => cleaner.expireSaved({ bucketAgeMs: 0 }),
  };
}

test('a damaged object does not stop the retention of other partitions', async () => {
  const { memory, partitions, startOf, bucket, expire } = await savedTopics([1000, 1000], 5000);
  const [{ key }] = partitions[1].extents;
  memory.objects.delete(`${URL}/${key}`);
  await expire();
  assert.equal(startOf('t1-0'), 1);
  assert.ok(bucket.damage.includes(key));
  assert.equal(startOf('t0-0'), 0);
});

test('a short retention does not make the leader look at partitions with a long one as often', async (t) => {
  const { leader, startOf, expire } = await savedTopics([100 * MINUTE_MS, 1000]);
  const looks = t.mock.method(Reader.prototype, 'startWithin');
  const looksAt = (id: string) => looks.mock.calls.filter((call) => call.arguments[1] === id).length;
  await expire();
  leader.clock.ms += 5000;
  await expire();
  assert.deepEqual([startOf('t1-0'), looksAt('t0-0')], [1, 1]);
  leader.clock.ms += 5 * MINUTE_MS;
  await expire();
  assert.equal(looksAt('t0-0'), 2);
});

test('a pack that begins in the bucket, before another pack, loses nothing in between', async () => {
  const { log, parts, clock, append, appendBatch, command, save } = await leaderIn(new MemoryBucket());
  log.useBucket(new Bucket(parts, AbortSignal.abort()));
  for (const value of ['0', '1', '2']) append(value);
  await command({ deleteBelow: { offset: (await save()).offset, ends: [3] } });
  const appends = { pack: async (pack, batches) => appendBatch(encodePack(pack, batches, clock.ms)) };
  const packer = new Packer({ ...parts, appends, sizes: { packBytes: 10_000 } });
  for (const from of [2, 0]) await packer.pack({ place: DEFAULT_PLACE, asOf: log.end }, { from, until: 3 });
  const batches = await log.partition(DEFAULT_PLACE).read(0, { maxBytes: 10_000, below: log.end });
  assert.deepEqual(
    Array.from(recordsOf(batches), ({ value }) => String(value)),
    ['0', '1'],
  );
});

test('a bucket frees a volume that was full before there was one', async (t) => {
  const memory = new MemoryBucket();
  const disk = new MemoryDisk();
  disk.capacityBytes = 600_000;
  const sizes = { segmentSizeBytes: 50_000, reserveBytes: 100_000 };
  const leader = await leaderIn(memory, { disk, sizes, takesFolder: false });
  const { log, parts, command } = leader;
  t.after(() => log.close());
  const value = '.'.repeat(10_000);
  const fill = async () => {
    for (; ; await log.sync()) leader.append(value);
  };
  await assert.rejects(fill(), { code: 'disk-full' });
  const count = log.end;
  await leader.saver.takeFolder();
  const backup = await leader.save();
  const cleaner = new Cleaner({ ...parts, appends: { command, pack: assert.fail }, sizes: DEFAULT_SIZES });
  await eventually('there is room', async () => {
    await cleaner.reclaim({ maxBytes: 0, maxAgeMs: 0 });
    await log.sync();
    await log.deleteBelow(log.tables.committed.packs.floor.offset);
    return !log.full;
  });
  leader.append(value);
  assert.equal((await valuesIn(memory, backup)).length, count);
});
