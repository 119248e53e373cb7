// The conditions of docs/internals/proofs.md for a backup and for the sweep, one at a time.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { encodeBatch, recordsOf } from '../../../../src/common/batch/index.ts';
import { MemoryBudget } from '../../../../src/common/memory/memory-budget.ts';
import { encodeBackup, readBackup } from '../../../../src/storage/bucket/backup.ts';
import { folderOf, Reader } from '../../../../src/storage/bucket/index.ts';
import { newStamp, pinKey, stampOf } from '../../../../src/storage/bucket/keys.ts';
import { horizonOf, sweep } from '../../../../src/storage/bucket/sweep.ts';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { leaderIn, URL, valuesIn } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const LARGE_BYTES = 300_000;
const DAY_MS = 86_400_000;

/** `before` may delay or refuse each request. */
function hookedBucket() {
  const memory = new MemoryBucket();
  const hooks = { before: async (_request: string, _key: string) => {} };
  const stores = (url) => {
    const store = memory.stores(url);
    const hooked = (name) => (key, more) => hooks.before(name, key).then(() => store[name](key, more));
    return { ...store, put: hooked('put'), get: hooked('get'), remove: hooked('remove') };
  };
  const keys = (part: string) => [...memory.objects.keys()].filter((key) => key.includes(part));
  return Object.assign(hooks, { memory, stores, keys });
}

const isBackupPut = (request: string, key: string) => request === 'put' && key.includes('/backups/');
const turns = async (count: number) => {
  for (let left = count; left > 0; left -= 1) await turn();
};

test('nothing is uploaded until the cut is committed', async () => {
  const bucket = hookedBucket();
  const { parts, log, append, save } = await leaderIn(bucket);
  let commit = log.end;
  append('0');
  Object.defineProperty(parts.replicated, 'commit', { get: () => commit });
  parts.clock = { ...parts.clock, after: (_, due) => void setImmediate(due) };
  const saved = save();
  await turns(20);
  const early = bucket.keys('');
  commit = log.end;
  assert.deepEqual([early, await valuesIn(bucket, await saved)], [[], ['0']]);
});

test('a backup is written only after every object is confirmed', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  let arrived: string[] = [];
  bucket.before = async (request, key) => {
    if (key.endsWith('.log')) await turns(20);
    if (isBackupPut(request, key)) arrived = bucket.keys('.log');
  };
  await leader.save();
  assert.equal(arrived.length, 1);
});

for (const [what, change] of [
  ['stepped down', ({ parts }) => Object.assign(parts.replicated.role, { kind: 'follower' })],
  ['been elected again', ({ parts }) => (parts.replicated.role.epoch += 1)],
  ['taken another folder', ({ saver }) => saver.takeFolder()],
])
  test(`a leader that has ${what} during the upload does not name the backup`, async () => {
    const bucket = hookedBucket();
    const leader = await leaderIn(bucket);
    leader.append('0');
    bucket.before = async (request, key) => void (isBackupPut(request, key) && (await change(leader)));
    await assert.rejects(leader.save(), { code: 'not-leader' });
    assert.equal(leader.log.tables.atEnd.bucket.backup, null);
  });

test('a backup covers its cut, not what was appended during its upload', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  const { end } = leader.log;
  bucket.before = async () => leader.append('later');
  const head = await leader.save();
  bucket.before = async () => {};
  assert.deepEqual([leader.log.tables.atEnd.bucket.savedBelow, await valuesIn(bucket, head)], [end, ['0']]);
});

test('the command of a backup drops the progress of its steps', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.parts.settings.backupBytes = 1;
  for (const value of ['0', '1']) leader.append(value);
  bucket.before = async (request, key) => assert.ok(!isBackupPut(request, key), 'away');
  await assert.rejects(leader.save(), /away/);
  assert.ok(leader.log.tables.committed.bucket.progress);
  bucket.before = async () => {};
  await leader.save();
  assert.equal(leader.log.tables.committed.bucket.progress, undefined);
});

test('a backup whose command is not committed has failed', async () => {
  const leader = await leaderIn(new MemoryBucket());
  leader.parts.command = () => Promise.reject(new Error('lost'));
  await assert.rejects(leader.save(), /lost/);
});

test('a backup that would have a hole is not written', async () => {
  for (const spoil of [
    (saved) => ({ ...saved, extents: saved.extents.slice(1) }),
    (saved) => ({ ...saved, end: saved.end + 1, extents: [{ ...saved.extents[0], to: 5 }] }),
  ]) {
    const bucket = hookedBucket();
    const leader = await leaderIn(bucket);
    leader.append('0');
    const { partitions } = await leader.save();
    partitions[0] = spoil(partitions[0]);
    leader.append('1');
    await leader.save().catch(() => null);
    for (const url of bucket.keys('/backups/').slice(1))
      assert.deepEqual(
        await valuesIn(bucket, await readBackup(bucket.stores(URL), url.slice(URL.length + 1))),
        ['0', '1'],
      );
  }
});

test('later attempts and later epochs have later stamps, whatever the random digits are', async () => {
  const leader = await leaderIn(new MemoryBucket());
  let digit = 9;
  leader.parts.random = () => String(digit--).repeat(12);
  const stamps = [];
  for (const step of [0, 0, 8, 1]) {
    leader.parts.replicated.role.epoch += step;
    stamps.push(stampOf((await leader.save()).key));
  }
  assert.deepEqual(stamps.toSorted(), stamps);
  assert.ok(newStamp(9, 10, 'ffffff') < newStamp(10, 1, '000000'));
  assert.ok(newStamp(1, 9, 'ffffff') < newStamp(1, 10, '000000'));
});

test('partitions of one topic, and of a later topic with its name and numbers, have their own objects', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  const heads = [];
  for (const id of ['first', 'second']) {
    await leader.command({ create: { name: 'orders', id, numbers: [1, 2] } });
    for (const topic of [1, 2]) leader.append(`${id} ${topic}`.padEnd(LARGE_BYTES), topic);
    heads.push(await leader.save());
    await leader.command({ delete: id });
  }
  const values = await Promise.all(heads.flatMap((head) => [1, 2].map((at) => valuesIn(bucket, head, at))));
  assert.deepEqual(values.flat(), ['first 1', 'first 2', 'second 1', 'second 2']);
});

test('batches of several records get their offsets in the partition, and are read and found by time one by one', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  await leader.command({ create: { name: 'other', id: 'id', numbers: [1] } });
  const records = [{ value: Buffer.from('a') }, { value: Buffer.from('b') }];
  for (const timestampMs of [1000, 2000, 3000, 4000]) {
    leader.clock.ms = timestampMs;
    leader.appendBatch(encodeBatch(records, { timestampMs, producer: null }));
    if (timestampMs === 2000) leader.append('between', 1);
  }
  await leader.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
  const pointer = { url: URL, backup: (await leader.save()).key };
  const reader = new Reader(bucket.stores);
  const offsetsOf = async (from: number, to: number, maxBytes = Infinity) =>
    Array.from(
      recordsOf([await reader.read(pointer, 'default-0', { from, to }, maxBytes)]),
      ({ offset }) => offset,
    );
  assert.deepEqual(await offsetsOf(2, 6), [2, 3, 4, 5]);
  assert.deepEqual(await offsetsOf(3, 8, 1), [2, 3]);
  for (const [from, to] of [
    [0, 8],
    [6, 9],
  ])
    await assert.rejects(offsetsOf(from, to), { code: 'bucket-unavailable' }, 'not empty, as if compacted');
  await assert.rejects(reader.read(pointer, 'unknown-0', { from: 0, to: 1 }, 1), {
    code: 'bucket-unavailable',
  });
  const found = await Promise.all(
    [0, 1001, 3000, 4000, 4001].map((ms) => reader.offsetAt(pointer, 'default-0', ms)),
  );
  assert.deepEqual(found, [1, 2, 4, 6, null]);
});

test('a reader asks again after a failure, and not for what it has', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  const pointer = { url: URL, backup: (await leader.save()).key };
  const reader = new Reader(bucket.stores);
  const read = () => reader.read(pointer, 'default-0', { from: 0, to: 1 }, 1);
  for (const ending of ['.json.gz', '.log']) {
    bucket.before = async (_, key) => assert.ok(!key.endsWith(ending), 'away');
    await assert.rejects(read(), /away/);
  }
  bucket.before = async () => {};
  await read();
  bucket.before = assert.fail;
  await read();
});

test('the cache of a reader gives way to appends', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.append('x'.repeat(10_000));
  const pointer = { url: URL, backup: (await leader.save()).key };
  const memory = new MemoryBudget(60_000);
  await new Reader(bucket.stores, undefined, memory).read(pointer, 'default-0', { from: 0, to: 1 }, 1);
  const isCached = [40_000, 20_000].map((sizeBytes) => {
    memory.of('appends').add(sizeBytes);
    return memory.of('blocks').heldBytes > 0;
  });
  assert.deepEqual(isCached, [true, false]);
});

test('after a day, a small block leaves its shared object, and keeps its time', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  await leader.save();
  leader.clock.ms += DAY_MS + 1;
  const head = await leader.save();
  await sweep(bucket.stores, URL, head, head.key);
  assert.deepEqual(bucket.keys('.log'), bucket.keys('/partitions/'));
  assert.deepEqual([await valuesIn(bucket, head), head.partitions[0].extents[0].timeMs], [['0'], 1000]);
});

test('a backup with many partitions is read as it was written', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  const head = await leader.save();
  const large = {
    ...head,
    key: `${folderOf(head.key)}/large`,
    partitions: Array(511).fill(head.partitions[0]),
  };
  await bucket.stores(URL).put(large.key, await encodeBackup(large));
  assert.deepEqual(await readBackup(bucket.stores(URL), large.key), large);
});

test('every backup of the history stays complete, and none outlives it by much more than half', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  const historyMs = leader.parts.historyMs();
  const all = [];
  for (let round = 0; round < 30; round += 1) {
    leader.clock.ms += historyMs / 10;
    leader.append(String(round));
    await leader.command({ startAt: { ...DEFAULT_PLACE, offset: round } });
    const head = await leader.save();
    all.push(head);
    assert.ok(head.milestones.length <= 4, `${head.milestones.length} milestones`);
    const horizon = horizonOf(head, leader.clock.ms, historyMs);
    if (horizon) await sweep(bucket.stores, URL, head, horizon.key);
    assert.equal(bucket.keys(horizon?.key ?? head.key).length, 1);
    const oldest = Math.max(0, round - 10);
    assert.deepEqual(await valuesIn(bucket, all[oldest]), [String(oldest)]);
    assert.ok(bucket.keys('/backups/').length <= 16, `round ${round}`);
  }
});

test('the sweep of a deposed leader deletes nothing of later backups, and nothing once its horizon is gone', async () => {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  const old = await leader.save();
  leader.append('1'.padEnd(LARGE_BYTES));
  const head = await leader.save();
  await sweep(bucket.stores, URL, old, old.key);
  assert.deepEqual(await valuesIn(bucket, head), ['0', '1']);
  await sweep(bucket.stores, URL, head, head.key);
  const left = bucket.keys('');
  const { remaining } = await sweep(bucket.stores, URL, old, old.key);
  assert.deepEqual(bucket.keys(''), left);
  assert.deepEqual(remaining, [`${URL} does not list ${old.key}`], 'an erasure must not count as done');
});

/** Two backups, of which only the first has the record. */
async function withExpiredRecord() {
  const bucket = hookedBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  const old = await leader.save();
  await leader.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
  return { bucket, old, head: await leader.save() };
}

test('the sweep sees a pin that is written until it has deleted the backup', async () => {
  const { bucket, old, head } = await withExpiredRecord();
  const pin = { ...old, key: pinKey(folderOf(old.key), 'log-19700101-000000000000') };
  bucket.before = async (request, key) => {
    if (request === 'remove' && key === old.key)
      await bucket.memory.stores(URL).put(pin.key, await encodeBackup(old));
  };
  await sweep(bucket.stores, URL, head, head.key);
  assert.deepEqual(await valuesIn(bucket, pin), ['0']);
});

test('the sweep deletes no object while it cannot delete the backup that names it, or read a pin', async () => {
  for (const part of ['/backups/', '/pins/']) {
    const { bucket, old, head } = await withExpiredRecord();
    await bucket.stores(URL).put(pinKey(folderOf(old.key), 'other'), await encodeBackup(head));
    bucket.before = async (_, key) => assert.ok(!key.includes(part) || key === head.key, 'denied');
    await assert.rejects(sweep(bucket.stores, URL, head, head.key), /denied/);
    assert.equal(bucket.keys('.log').length, 1);
  }
});

test('a restored log whose backup is swept before its pin arrives says so', async () => {
  const { bucket, old, head } = await withExpiredRecord();
  const restored = await leaderIn(bucket, { restoreFrom: `${URL}/${old.key}` });
  bucket.before = async (request, key) => {
    if (request === 'put' && key.includes('/pins/')) await sweep(bucket.memory.stores, URL, head, head.key);
  };
  await assert.rejects(restored.save(), { code: 'bucket-damaged' });
});
