// Several logs in one URL: which one a cluster continues, which folders are still needed, and when a log must leave its folder.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { Runner } from '../../../../src/common/lib/runner.ts';
import { encodeBackup } from '../../../../src/storage/bucket/backup.ts';
import {
  Bucket,
  choicesIn,
  dependentsOf,
  findBackup,
  folderOf,
  heirsIn,
  listBackups,
  newestBackups,
} from '../../../../src/storage/bucket/index.ts';
import { copyKeyOf } from '../../../../src/storage/bucket/keys.ts';
import { hasRival } from '../../../../src/storage/bucket/rivals.ts';
import { leaderIn, URL } from '../../../support/bucket-leader.ts';
import { eventually } from '../../../support/eventually.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const DAY_MS = 24 * 3600 * 1000;

/** A log that saves one more record at each of these times. */
async function logIn(bucket: MemoryBucket, times: number[], { from = '', cluster = 'c', url = URL } = {}) {
  const leader = await leaderIn(bucket, { url, restoreFrom: from && `${URL}/${from}` });
  leader.parts.settings.cluster = cluster;
  const keys: string[] = [];
  const saveAt = async (timeMs: number) => {
    leader.clock.ms = timeMs;
    leader.append(`at ${timeMs}`);
    keys.push((await leader.save()).key);
  };
  for (const timeMs of times) await saveAt(timeMs);
  return { ...leader, keys, saveAt, folder: folderOf(keys[0]) };
}

const keysOf = (all) => all.map(({ backup }) => backup.key).sort();
/** The backups among which a restore must choose. */
const choices = async ({ stores }: MemoryBucket, cluster = 'c') =>
  keysOf(await choicesIn(stores, URL, cluster));
/** Those of the logs that appear to be in use. */
const heirs = async ({ stores }: MemoryBucket) => keysOf(await heirsIn(stores, URL, 'c'));
const newest = (...logs) => logs.map(({ keys }) => keys.at(-1)).sort();

test('a cluster continues the last of a line of restores, and no log of another name', async () => {
  const bucket = new MemoryBucket();
  assert.deepEqual(await choices(bucket), []);
  let last = await logIn(bucket, [2000]);
  for (const timeMs of [3000, 4000]) {
    assert.deepEqual(await choices(bucket), newest(last));
    last = await logIn(bucket, [timeMs], { from: last.folder });
  }
  const trial = await logIn(bucket, [5000], { from: last.folder, cluster: 'trial' });
  assert.deepEqual(await choices(bucket), newest(last));
  assert.deepEqual(await choices(bucket, 'trial'), newest(trial));
  assert.deepEqual(await choices(bucket, 'new'), []);
});

test('a deleted folder in the line of restores needs no choice, unless the first log has saved since', async () => {
  const bucket = new MemoryBucket();
  const first = await logIn(bucket, [2000]);
  const second = await logIn(bucket, [3000], { from: first.folder });
  const third = await logIn(bucket, [4000], { from: second.folder });
  for (const key of bucket.objects.keys())
    if (key.startsWith(`${URL}/${second.folder}`)) bucket.objects.delete(key);
  assert.deepEqual(await choices(bucket), newest(third));
  await first.saveAt(5000);
  assert.deepEqual(await choices(bucket), newest(first, third));
});

test('a restored log replaces its origin also if its clock is behind', async () => {
  const bucket = new MemoryBucket();
  const first = await logIn(bucket, [5000]);
  const second = await logIn(bucket, [2000], { from: first.folder });
  assert.deepEqual(await choices(bucket), newest(second));
  assert.deepEqual(await heirs(bucket), newest(second));
});

test('a log that was restored from an earlier backup is in use, but a restore still offers its silent original', async () => {
  const bucket = new MemoryBucket();
  const original = await logIn(bucket, [2000, 3000]);
  const restored = await logIn(bucket, [4000, 5000], { from: original.keys[0] });
  assert.deepEqual(await heirs(bucket), newest(restored));
  assert.deepEqual(await choices(bucket), newest(original, restored));
});

test('if a log and its copy both go on, neither is preferred, whichever has saved last', async () => {
  const bucket = new MemoryBucket();
  const original = await logIn(bucket, [2000]);
  const copy = await logIn(bucket, [3000], { from: original.folder });
  for (const [at, log] of [original, copy, original].entries()) {
    await log.saveAt(4000 + at);
    assert.deepEqual(await choices(bucket), newest(original, copy));
    assert.deepEqual(await heirs(bucket), newest(original, copy));
  }
});

test('a restore offers both logs that were restored from one backup', async () => {
  const bucket = new MemoryBucket();
  const original = await logIn(bucket, [2000]);
  const first = await logIn(bucket, [3000], { from: original.folder });
  const second = await logIn(bucket, [4000], { from: original.folder });
  assert.deepEqual(await choices(bucket), newest(first, second));
});

test('a log that began empty by mistake counts once it has records', async () => {
  const bucket = new MemoryBucket();
  const real = await logIn(bucket, [2000]);
  const mistaken = await leaderIn(bucket, { nowMs: DAY_MS });
  await mistaken.save();
  assert.deepEqual(await choices(bucket), newest(real));
  mistaken.append('new');
  const keys = [(await mistaken.save()).key];
  assert.deepEqual(await heirs(bucket), newest(real, { keys }));
  const chosen = await logIn(bucket, [DAY_MS + 1000], { from: real.folder });
  assert.deepEqual(await heirs(bucket), newest(chosen));
  assert.deepEqual(await choices(bucket), newest(chosen, { keys }));
});

test('a backup of 0.3.0 replaces the logs that stopped before the day of its folder', async () => {
  const bucket = new MemoryBucket();
  const original = await logIn(bucket, [2000, 3000]);
  const restored = await leaderIn(bucket, { restoreFrom: `${URL}/${original.keys[0]}`, takesFolder: false });
  restored.clock.ms = DAY_MS + 1000;
  await restored.saver.takeFolder();
  const backup = await restored.save();
  bucket.objects.set(`${URL}/${backup.key}`, await encodeBackup({ ...backup, beganMs: undefined }));
  assert.deepEqual(await heirs(bucket), [backup.key]);
});

test('a damaged backup gives way to the one before it, and never to an empty log', async () => {
  const bucket = new MemoryBucket();
  const { keys } = await logIn(bucket, [2000, 3000]);
  const spoil = (key) => {
    for (const copy of [key, copyKeyOf(key)]) bucket.objects.get(`${URL}/${copy}`)[30] ^= 1;
  };
  spoil(keys[1]);
  const [{ backup, damage }] = await choicesIn(bucket.stores, URL, 'c');
  await assert.rejects(findBackup(bucket.stores, URL), {
    message: new RegExp(`intact backup is .*${keys[0]}`),
  });
  assert.equal(backup.key, keys[0]);
  assert.ok(damage.message.includes(keys[1]));
  spoil(keys[0]);
  await assert.rejects(choices(bucket), { code: 'bucket-damaged' });
});

test('the last backup before a time is found among all', async () => {
  const bucket = new MemoryBucket();
  const { keys } = await logIn(bucket, [2000, 3000, 4000, 5000, 6000]);
  for (const [at, timeMs] of [2000, 2001, 3500, 5000, 5001, 9000].entries()) {
    const { all } = await listBackups(bucket.stores, URL, timeMs);
    assert.equal(all[0]?.backup.key, keys[at - 1]);
  }
});

test('an old folder is needed until no kept backup names it, and while a log elsewhere has a pin', async () => {
  const bucket = new MemoryBucket();
  const old = await logIn(bucket, [2000]);
  const restored = await logIn(bucket, [3000], { from: old.folder });
  const dependents = async () => [
    ...(await dependentsOf(bucket.stores, await newestBackups(bucket.stores, URL))).get(old.folder),
  ];
  assert.deepEqual(await dependents(), [restored.folder]);
  const elsewhere = await logIn(bucket, [3500], { from: restored.folder, url: 's3://other/a' });

  const [{ number, createdAt }] = restored.log.partitions();
  await restored.command({ startAt: { number, createdAt, offset: 1 } });
  await restored.saveAt(4000);
  assert.deepEqual((await dependents()).sort(), [restored.folder, elsewhere.folder]);
  bucket.objects.delete(`${URL}/${restored.keys[0]}`);
  assert.deepEqual(await dependents(), [elsewhere.folder]);
  bucket.objects.delete(`${URL}/${restored.folder}/pins/${elsewhere.folder}.json.gz`);
  assert.deepEqual(await dependents(), []);
});

test('a newer backup in the folder is a rival unless the log has its records and its parent', async () => {
  const bucket = new MemoryBucket();
  const { parts, log, append, save } = await logIn(bucket, [2000]);
  const last = await save();
  append('unsaved');
  assert.equal(await hasRival(parts), false);
  const key = `${folderOf(last.key)}/backups/000000000001-0000000099-abcdef.json.gz`;
  const isRival = async (change: object) => {
    const backup = { ...last, key, parent: last.key, offset: log.end, ...change };
    bucket.objects.set(`${URL}/${key}`, await encodeBackup(backup));
    return await hasRival(parts);
  };
  assert.equal(await isRival({}), false, 'that of a deposed leader');
  assert.equal(await isRival({ parent: null }), true);
  assert.equal(await isRival({ offset: log.end + 1 }), true);
  assert.equal(await isRival({ epoch: { epoch: 2, start: 1 } }), true);
  // After a rebuild, new records take the offsets of the lost ones.
  await log.addEpoch({ epoch: 1002, start: log.end });
  parts.replicated.role.epoch = 1002;
  const fork = log.end;
  assert.equal(await isRival({ offset: fork }), false);
  assert.equal(
    await hasRival({ ...parts, log: { tables: log.tables, epochs: log.epochs, end: fork + 9 } }),
    false,
  );
  await isRival({ offset: fork + 1 });
  assert.equal(
    await hasRival({ ...parts, log: { tables: log.tables, epochs: log.epochs, end: fork + 9 } }),
    true,
  );
  bucket.objects.set(`${URL}/${key}`, Buffer.from('damaged'));
  assert.equal(await hasRival(parts), true);
});

test('a leader that finds newer records in its folder saves into a new one', async (t) => {
  const memory = new MemoryBucket();
  const { parts, log, append, save, folder } = await logIn(memory, [2000]);
  const last = await save();
  const key = `${folder}/backups/000000000001-0000000099-abcdef.json.gz`;
  memory.objects.set(
    `${URL}/${key}`,
    await encodeBackup({ ...last, key, parent: last.key, offset: log.end + 9 }),
  );
  append('after the rebuild');
  const { end } = log;
  const bucket = new Bucket({ ...parts, historyMs: () => DAY_MS, wantedBelow: () => end }, t.signal);
  bucket.start(new Runner(realClock, t.signal, () => {}));
  await eventually('a backup', () => log.tables.committed.bucket.savedBelow >= end);
  assert.notEqual(folderOf(log.tables.committed.bucket.backup), folder);
});

test('a restored log keeps the groups of an old backup', async () => {
  const bucket = new MemoryBucket();
  const commit = (group: string) => ({
    commitOffsets: { group, offsets: [{ topic: 'default', offset: 0, leaderEpoch: 1, metadata: '' }] },
  });
  const original = await leaderIn(bucket);
  await original.command(commit('billing'));
  await original.save();
  const { log, clock, command } = await leaderIn(bucket, { restoreFrom: URL, nowMs: 40 * DAY_MS });
  clock.ms = 50 * DAY_MS;
  await command(commit('other'));
  assert.ok(log.tables.atEnd.groups.has('billing'));
});
