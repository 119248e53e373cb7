// Backups and restores that meet a failure, damage, a missing permission or a doubt.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { LoggerError } from '../../../../src/common/errors.ts';
import { Runner } from '../../../../src/common/lib/runner.ts';
import type { Backup } from '../../../../src/storage/bucket/backup.ts';
import { Bucket, findBackup, folderOf, listBackups, Reader } from '../../../../src/storage/bucket/index.ts';
import { copyKeyOf, pinKey } from '../../../../src/storage/bucket/keys.ts';
import { Saver } from '../../../../src/storage/bucket/saver.ts';
import { unavailable } from '../../../../src/storage/bucket/store.ts';
import { sweep } from '../../../../src/storage/bucket/sweep.ts';
import { leaderIn, URL, valuesIn } from '../../../support/bucket-leader.ts';
import { eventually } from '../../../support/eventually.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const LARGE_BYTES = 300_000;
const numbers = (length: number) => Array.from({ length }, (_, at) => String(at));

/** `onPut` may refuse an upload, or return other bytes to store. */
function watched(onPut: (url: string, bytes: Buffer) => Buffer | undefined) {
  const memory = new MemoryBucket();
  const stores = (url: string) => ({
    ...memory.stores(url),
    put: async (key, bytes) => await memory.stores(url).put(key, onPut(`${url}/${key}`, bytes) ?? bytes),
  });
  return { objects: memory.objects, stores };
}

for (const values of [['real'], []])
  test(`a restore does not choose between a trial and its idle original with ${values.length} records`, async () => {
    const bucket = new MemoryBucket();
    const original = await leaderIn(bucket);
    for (const value of values) original.append(value);
    const { key } = await original.save();
    const trial = await leaderIn(bucket, { restoreFrom: URL });
    trial.append('tried');
    const [first, second] = [folderOf(key), folderOf((await trial.save()).key)];
    await assert.rejects(
      findBackup(bucket.stores, URL),
      new RegExp(`name one of them: ${URL}/${first} .*${URL}/${second} .*restored from ${first}`),
    );
  });

test('a restore of a named backup lists nothing', async () => {
  const bucket = new MemoryBucket();
  const { key } = await (await leaderIn(bucket)).save();
  const stores = (url) => ({ ...bucket.stores(url), list: assert.fail });
  assert.equal((await findBackup(stores, `${URL}/${key}`)).backup.key, key);
});

test('a large backup keeps its steps through failed uploads and changes of the leader', async () => {
  let uploads = 0;
  const bucket = watched((url) => {
    if (url.endsWith('.log') && ++uploads % 3 === 0) throw unavailable('SlowDown');
  });
  const { parts, log, append } = await leaderIn(bucket);
  parts.settings.backupBytes = LARGE_BYTES / 4;
  for (const value of numbers(6)) append(value.padEnd(LARGE_BYTES));
  const saveAsNewLeader = () => {
    parts.replicated.role.epoch += 1;
    return new Saver(parts, new Reader(bucket.stores), new AbortController().signal).save();
  };
  for (const value of ['6', '7']) {
    await assert.rejects(saveAsNewLeader(), /SlowDown/);
    assert.equal(log.tables.atEnd.bucket.savedBelow, 0, 'the volumes keep everything');
    await assert.rejects(findBackup(bucket.stores, URL), /there is no backup/);
    append(value);
  }
  await assert.rejects(saveAsNewLeader(), /SlowDown/);
  await saveAsNewLeader();
  const { backup } = await findBackup(bucket.stores, URL);
  await sweep(bucket.stores, URL, backup, backup.key);
  assert.deepEqual(await valuesIn(bucket, backup), numbers(8));
  assert.equal(uploads, 6 + 1 + 3, 'each large record, the small ones, and the failures');
  assert.ok(![...bucket.objects.keys()].some((key) => key.endsWith('.progress')));
});

for (const [ending, left] of [
  ['.progress', 0],
  ['.backup', 0],
  ['.json.gz', 3],
] as const)
  test(`attempts that fail at the ${ending} do not fill the bucket`, async () => {
    let isFailing = true;
    const bucket = watched((url) => {
      if (isFailing && url.endsWith(ending)) throw unavailable('AccessDenied');
    });
    const leader = await leaderIn(bucket);
    if (ending === '.progress') leader.parts.settings.backupBytes = LARGE_BYTES / 4;
    for (const value of numbers(2)) leader.append(value.padEnd(LARGE_BYTES));
    for (let attempt = 0; attempt < 3; attempt += 1) await assert.rejects(leader.save(), /AccessDenied/);
    await turn();
    assert.equal(bucket.objects.size, left, 'only a backup that may still appear keeps its objects');
    isFailing = false;
    leader.append('2');
    assert.deepEqual(await valuesIn(bucket, await leader.save()), numbers(3));
  });

test('a failed backup is not published later if the bucket has lost its objects', async () => {
  let isFailing = true;
  const bucket = watched((url) => {
    if (isFailing && url.endsWith('.json.gz')) throw unavailable('NoSuchBucket');
  });
  const leader = await leaderIn(bucket);
  leader.append('0');
  await assert.rejects(leader.save(), /NoSuchBucket/);
  bucket.objects.clear();
  isFailing = false;
  const backup = await leader.save();
  assert.deepEqual(await valuesIn(bucket, backup), ['0']);
  const published = [...bucket.objects.keys()].filter((key) => key.endsWith('.json.gz'));
  assert.deepEqual(published, [`${URL}/${backup.key}`]);
});

test('the pause after a failed backup doubles, up to half a minute', async (t) => {
  const waits: number[] = [];
  let hasFailed = false;
  const bucket = watched(() => {
    hasFailed = true;
    throw unavailable('QuotaExceeded');
  });
  const { parts } = await leaderIn(bucket);
  const after = (ms, due) => {
    if (hasFailed && waits.push(ms) < 7) setImmediate(due);
    hasFailed = false;
    return () => {};
  };
  // The other jobs have ended their first round by then.
  const stores = (url) => ({
    ...bucket.stores(url),
    put: (key, bytes) => turn().then(() => bucket.stores(url).put(key, bytes)),
  });
  new Bucket({ ...parts, stores, clock: { now: () => 0, after } }, t.signal).start(
    new Runner({ after }, t.signal, () => {}),
  );
  await eventually('it has tried seven times', () => waits.length === 7);
  assert.deepEqual(waits, [1000, 2000, 4000, 8000, 16_000, 30_000, 30_000]);
});

test('backups go on beside a damaged shared block, which is named and kept for its repair', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  const [{ key }] = (await leader.save()).partitions[0].extents;
  const bytes = bucket.objects.get(`${URL}/${key}`);
  bucket.objects.set(`${URL}/${key}`, Buffer.alloc(bytes.length));
  let head: Backup;
  for (const value of numbers(60).slice(1)) {
    leader.append(value.padEnd(Number(value) < 20 ? 0 : LARGE_BYTES));
    head = await leader.save();
  }
  assert.equal(leader.damages.at(-1).key, key);
  assert.ok(head.partitions[0].extents[0].depth > 1, 'an index names the block');
  await sweep(bucket.stores, URL, head, head.key);
  assert.ok(bucket.objects.has(`${URL}/${key}`));
  bucket.objects.set(`${URL}/${key}`, bytes);
  assert.deepEqual(await valuesIn(bucket, head), numbers(60));
});

test('a damaged block that no backup names yet is uploaded again', async () => {
  let uploads = 0;
  const bucket = watched((url, bytes) =>
    url.endsWith('.log') && ++uploads === 1 ? Buffer.alloc(bytes.length) : undefined,
  );
  const leader = await leaderIn(bucket);
  leader.parts.settings.backupBytes = 250;
  for (const value of numbers(20)) leader.append(value.padEnd(1000));
  await assert.rejects(leader.save(), { code: 'bucket-damaged' });
  assert.deepEqual(await valuesIn(bucket, await leader.save()), numbers(20));
});

test('a log that may only read its source says which pin it needs, and takes one that is copied by hand', async () => {
  let isReadOnly = false;
  const bucket = watched((url) => {
    if (isReadOnly && url.startsWith(URL)) throw unavailable('AccessDenied');
  });
  const original = await leaderIn(bucket);
  original.append('0');
  const { key } = await original.save();
  isReadOnly = true;
  const url = 's3://other';
  const restored = await leaderIn(bucket, { url, restoreFrom: URL });
  restored.append('1');
  const pin = `${URL}/${pinKey(folderOf(key), restored.log.tables.atEnd.bucket.folder)}`;
  const advice = new RegExp(`allow s3:PutObject on ${pin}, or copy ${URL}/${key} there.*AccessDenied`);
  await assert.rejects(restored.save(), advice);
  bucket.objects.set(pin, Buffer.from('something else'));
  await assert.rejects(restored.save(), advice);
  bucket.objects.set(pin, bucket.objects.get(`${URL}/${key}`));
  assert.deepEqual(await valuesIn(bucket, await restored.save(), 0, url), ['0', '1']);
});

test('a backup whose parent has lost all its objects uploads the volume again, and reports that', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  bucket.objects.delete(`${URL}/${(await leader.save()).key}`);
  leader.append('1');
  const head = await leader.save();
  assert.deepEqual(await valuesIn(bucket, head), ['0', '1'], 'a lost backup alone is replaced');
  bucket.objects.clear();
  leader.append('2');
  assert.deepEqual(await valuesIn(bucket, await leader.save()), ['0', '1', '2']);
  assert.equal(leader.damages.at(-1).message, `${URL}/${head.key} is missing`);
});

test('a first backup begins anew if the bucket is emptied between its steps', async () => {
  let uploads = 0;
  const bucket = watched((url) => {
    if (url.endsWith('.log') && ++uploads === 2) bucket.objects.clear();
  });
  const leader = await leaderIn(bucket);
  leader.parts.settings.backupBytes = LARGE_BYTES / 4;
  for (const value of numbers(3)) leader.append(value.padEnd(LARGE_BYTES));
  await assert.rejects(leader.save(), /disappeared during the backup/);
  assert.deepEqual(await valuesIn(bucket, await leader.save()), numbers(3));
});

test('a deposed leader does not blame the bucket for uploads that its successor has swept', async () => {
  const bucket = watched((url) => {
    if (url.endsWith('.log')) bucket.objects.clear();
  });
  const leader = await leaderIn(bucket);
  leader.parts.replicated.confirmLeadership = () => Promise.reject(new LoggerError('not-leader'));
  leader.append('0'.padEnd(LARGE_BYTES));
  await assert.rejects(leader.save(), { code: 'not-leader' });
});

test('the sweep goes on beside a lost list of extents, and keeps all that it may name', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  await leader.command({ create: { name: 'gone', id: 'id', numbers: [1] } });
  leader.append('deleted'.padEnd(LARGE_BYTES), 1);
  let head: Backup;
  for (const value of numbers(36)) {
    leader.append(value.padEnd(LARGE_BYTES));
    head = await leader.save();
  }
  const { tables } = head;
  await leader.command({ delete: 'id' });
  head = await leader.save();
  const list = `${URL}/${head.partitions[0].extents[0].key}`;
  assert.match(list, /json$/);
  const bytes = bucket.objects.get(list);
  bucket.objects.delete(list);
  assert.equal((await sweep(bucket.stores, URL, head, head.key)).damage.message, `${list} is missing`);
  assert.ok(![...bucket.objects.keys()].some((key) => key.includes('/id-0/') || key.endsWith(tables.key)));
  bucket.objects.set(list, bytes);
  assert.deepEqual(await valuesIn(bucket, head), numbers(36));
});

test('the sweep of a restored log notices that the old folder is deleted, as long as it needs that', async () => {
  const bucket = new MemoryBucket();
  const original = await leaderIn(bucket);
  original.append('0');
  const [{ key }] = (await original.save()).partitions[0].extents;
  const url = 's3://other';
  const restored = await leaderIn(bucket, { url, restoreFrom: URL });
  const found = async () => {
    const head = await restored.save();
    return (await sweep(bucket.stores, url, head, head.key)).damage?.message;
  };
  assert.equal(await found(), undefined);
  for (const old of bucket.objects.keys()) if (old.startsWith(URL)) bucket.objects.delete(old);
  assert.equal(await found(), `${URL}/${key} is missing`);
  await restored.command({ startAt: { number: 0, createdAt: -1, offset: 1 } });
  assert.equal(await found(), undefined);
});

test('a damaged backup is named, and hides no other from a listing, but a restore does not pass over it', async () => {
  const bucket = new MemoryBucket();
  const [leader, other] = [await leaderIn(bucket), await leaderIn(bucket)];
  const [earlier, last, others] = [await leader.save(), await leader.save(), await other.save()];
  for (const key of [last.key, copyKeyOf(last.key)])
    bucket.objects.set(`${URL}/${key}`, Buffer.from('broken'));
  for (const [from, keys] of [
    [`${URL}/${folderOf(last.key)}`, [earlier.key]],
    [URL, [earlier.key, others.key]],
  ] as const) {
    const { all, damage } = await listBackups(bucket.stores, from);
    assert.deepEqual(
      all.map(({ backup }) => backup.key),
      keys,
    );
    assert.ok(damage.message.includes(last.key));
    await assert.rejects(findBackup(bucket.stores, from), { code: 'bucket-damaged' });
  }
});
