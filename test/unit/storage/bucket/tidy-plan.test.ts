// Backups of many partitions: the length of their list, and their requests.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gunzipSync, gzipSync } from 'node:zlib';
import { BACKUP_ROOTS_MAX, PARTITIONS_MAX } from '../../../../src/common/limits.ts';
import {
  type Backup,
  encodeBackup,
  encodeChecked,
  readBackup,
} from '../../../../src/storage/bucket/backup.ts';
import { folderOf, newStamp } from '../../../../src/storage/bucket/keys.ts';
import { Objects } from '../../../../src/storage/bucket/objects.ts';
import { savePartitions } from '../../../../src/storage/bucket/save.ts';
import { sweep } from '../../../../src/storage/bucket/sweep.ts';
import { SMALL_BYTES } from '../../../../src/storage/bucket/tidy.ts';
import { Uploads } from '../../../../src/storage/bucket/uploads.ts';
import { leaderIn, URL, valuesIn } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';
import { Random, SEED } from '../../../support/random.ts';

const RELEASED_TEXT_MAX_BYTES = 64 * 2 ** 20;
const texts = (length: number) => Array.from({ length }, (_, at) => String(at));

async function logOf(partitions: number) {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  const numbers = Array.from({ length: partitions }, (_, at) => at + 1);
  await leader.command({ create: { name: 'wide', id: 'id', numbers } });
  const round = (value: string, writers = numbers): Promise<Backup> => {
    for (const number of writers) leader.append(value, number);
    return leader.save();
  };
  return { bucket, leader, numbers, round };
}

test('the longest list of a full log is one that the releases read', async () => {
  const { round } = await logOf(1);
  const { key, partitions } = await round('line');
  const most = Number.MAX_SAFE_INTEGER;
  const id = `${crypto.randomUUID()}-509`;
  const widest = (fields: object) => Object.fromEntries(Object.keys(fields).map((name) => [name, most]));
  const extent = { ...widest(partitions[1].extents[0]), isPartial: true, key: `${key}/partitions/${id}` };
  const partition = { ...widest(partitions[1]), id, topic: 't'.repeat(249) };
  const bytesOf = (value: object) => JSON.stringify(value).length + 1;
  const sizeBytes = BACKUP_ROOTS_MAX * bytesOf(extent) + (PARTITIONS_MAX + 1) * bytesOf(partition);
  assert.ok(sizeBytes < 0.8 * RELEASED_TEXT_MAX_BYTES, String(sizeBytes));
});

test('a list that is too long is not called damaged', async () => {
  const backup = await (await logOf(1)).round('line');
  const long = { ...backup, cluster: ' '.repeat(RELEASED_TEXT_MAX_BYTES) };
  await assert.rejects(encodeChecked(long), /read again: its text has more than 67108864 bytes$/);
});

test('a backup is read wherever its pieces of gzip end', async () => {
  const backup = await (await logOf(3)).round('line');
  const text = gunzipSync(await encodeBackup(backup));
  for (let cut = 0; cut <= text.length; cut += 37) {
    const bytes = Buffer.concat([gzipSync(text.subarray(0, cut)), gzipSync(text.subarray(cut, -1))]);
    const read = await readBackup({ url: URL, get: async () => bytes }, backup.key);
    assert.deepEqual(read.partitions, backup.partitions);
  }
});

test('busy partitions stay within their share of the roots, with shallow indexes and all records', async () => {
  const { bucket, leader, numbers } = await logOf(4);
  const backupRootsMax = (numbers.length * BACKUP_ROOTS_MAX) / PARTITIONS_MAX;
  const random = new Random(SEED);
  const store = bucket.stores(URL);
  const values = texts(80);
  let head = await leader.save();
  for (const [at, value] of values.entries()) {
    for (const number of numbers)
      leader.append(value.padEnd(random.chance(1 / number ** 2) ? SMALL_BYTES : 0), number);
    const stamp = newStamp(9, at, 'abcdef');
    const uploads = new Uploads(store, folderOf(head.key), stamp);
    const step = await savePartitions({
      log: leader.log,
      cut: leader.log.cut('default', leader.clock.ms),
      parent: head,
      objects: new Objects(bucket.stores, URL, head),
      uploads,
      backupRootsMax,
      stepBytes: Infinity,
      assertWanted() {},
      onDamage: assert.fail,
    });
    await uploads.finished();
    head = { ...head, ...step, key: `${folderOf(head.key)}/backups/${stamp}.json.gz` };
    const depths = head.partitions.flatMap(({ extents }) => extents.map(({ depth }) => depth));
    assert.ok(depths.length <= backupRootsMax && Math.max(...depths) <= 3, `SEED=${SEED}: ${depths}`);
  }
  await store.put(head.key, await encodeChecked(head));
  await sweep(bucket.stores, URL, head, head.key);
  for (const number of numbers) assert.deepEqual(await valuesIn(bucket, head, number), values);
});

test('quiet partitions that began at different times are joined together, in few requests', async () => {
  const { bucket, numbers, round } = await logOf(60);
  let head: Backup;
  for (const [at, value] of texts(60).entries()) head = await round(value, numbers.slice(0, 4 * (at + 1)));
  assert.ok(bucket.objects.size < 60 * 4 + 8, `${bucket.objects.size} uploads`);
  assert.ok(bucket.reads < 60 * 4, `${bucket.reads} downloads`);
  assert.deepEqual(await valuesIn(bucket, head, 60), texts(60).slice(14));
});

test('a damaged block among its neighbours is reported and kept, and the others are joined', async () => {
  const { bucket, leader, round } = await logOf(3);
  let head = await round('0');
  const [{ key, at, size }] = head.partitions[2].extents;
  const bytes = bucket.objects.get(`${URL}/${key}`);
  bytes[at + size - 2] ^= 1;
  for (const value of texts(16).slice(1)) head = await round(value);
  assert.equal(leader.damages.at(-1).key, key);
  assert.deepEqual(
    head.partitions.map(({ extents }) => extents.length),
    [0, 1, 2, 1],
  );
  bytes[at + size - 2] ^= 1;
  assert.deepEqual(await valuesIn(bucket, head, 2), texts(16));
});

for (const isSorted of [true, false])
  test(`a sweep finds what is needless or missing in ${isSorted ? 'one sorted' : 'an unsorted'} listing`, async () => {
    const { bucket, leader, round } = await logOf(10);
    for (const value of texts(2)) await round(value.padEnd(SMALL_BYTES));
    const head = await leader.save();
    const lost = head.partitions[3].extents.map(({ key }) => key);
    for (const key of lost) bucket.objects.delete(`${URL}/${key}`);
    const needless = `${URL}/${head.partitions[5].extents[0].key.replace('.log', '0.log')}`;
    bucket.objects.set(needless, Buffer.alloc(1));
    const listed: string[] = [];
    const stores = (url: string) => ({
      ...bucket.stores(url),
      async *list(folder: string, recursive: boolean) {
        if (folder.includes('/partitions/')) listed.push(folder);
        const names = await Array.fromAsync(bucket.stores(url).list(folder, recursive));
        yield* isSorted ? names.sort() : names;
      },
    });
    assert.deepEqual((await sweep(stores, URL, head, head.key)).missing, lost);
    assert.ok(!bucket.objects.has(needless));
    assert.deepEqual(await valuesIn(bucket, head, 5), texts(2));
    if (isSorted) assert.equal(listed.length, 2, 'all partitions, and the one that lacks objects');
  });
