// Who writes the search index in the bucket, and up to which time a log trusts the index in each folder.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Bucket, folderOf } from '../../../../src/storage/bucket/index.ts';
import { leaderIn, URL } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const BLOCK = Buffer.from('a block');
const REFUSAL = { code: 'bucket-unavailable', message: /no longer writes/ };

const indexOf = (parts) => new Bucket(parts, AbortSignal.abort()).index;
const objectsIn = ({ objects }) => [...objects.keys()].filter((key) => key.includes('/index/'));

/** Saves one more record at this time, and stores a block that is named after it. */
async function saveAt(leader, timeMs) {
  leader.clock.ms = timeMs;
  leader.append('a line');
  const backup = await leader.save();
  const folder = folderOf(backup.key);
  await indexOf(leader.parts).writeArchive(folder, String(timeMs), BLOCK);
  return { folder, url: `${leader.parts.settings.url}/${backup.key}` };
}

test('a restored log trusts the index of each earlier log only up to the backup that was restored', async () => {
  const memory = new MemoryBucket();
  const original = await leaderIn(memory);
  const first = await saveAt(original, 2000);
  const restored = await leaderIn(memory, { restoreFrom: first.url, nowMs: 3000 });
  await saveAt(original, 4000);
  const second = await saveAt(restored, 5000);
  const elsewhere = await leaderIn(memory, { url: 's3://logs/b', restoreFrom: second.url, nowMs: 6000 });
  await saveAt(restored, 7000);
  const third = await saveAt(elsewhere, 8000);
  const index = indexOf(elsewhere.parts);
  assert.deepEqual(await index.listArchive(), [
    { folder: third.folder, untilMs: 8000, keys: ['8000'], isComplete: true },
    { folder: second.folder, untilMs: 5000, keys: ['5000', '7000'], isComplete: true },
    { folder: first.folder, untilMs: 2000, keys: ['2000', '4000'], isComplete: true },
  ]);
  assert.deepEqual(index.place(), { folder: third.folder, untilMs: 8000, isWriter: true });
  assert.equal(Buffer.from(await index.readArchive(first.folder, '2000', 2, 5)).toString(), 'block');
});

const OTHERS = {
  'a follower': ({ replicated }) => Object.assign(replicated, { role: { kind: 'follower', leader: null } }),
  'a leader that does not know the commit yet': ({ replicated }) =>
    Object.assign(replicated, { catchUp: 'behind' }),
  'a leader that is set to another bucket': ({ settings }) => Object.assign(settings, { url: 's3://logs/b' }),
};
for (const [name, change] of Object.entries(OTHERS))
  test(`${name} lists the index, but neither writes nor deletes it`, async () => {
    const memory = new MemoryBucket();
    const leader = await leaderIn(memory);
    const { folder } = await saveAt(leader, 2000);
    const index = indexOf(leader.parts);
    assert.equal(index.place().isWriter, true);
    change(leader.parts);
    assert.equal(index.place().isWriter, false);
    await assert.rejects(index.writeArchive(folder, 'late', BLOCK), REFUSAL);
    await assert.rejects(index.writeArchive(folder, '2000', null), REFUSAL);
    assert.deepEqual(objectsIn(memory), [`${URL}/${folder}/index/2000`]);
    assert.deepEqual((await index.listArchive())[0].keys, ['2000']);
  });

test("a restored log changes nothing in its original's index, before or after its first backup", async () => {
  const memory = new MemoryBucket();
  const { folder, url } = await saveAt(await leaderIn(memory), 2000);
  const restored = await leaderIn(memory, { restoreFrom: url, nowMs: 3000 });
  const index = indexOf(restored.parts);
  assert.equal((await index.listArchive())[0].untilMs, 2000);
  await assert.rejects(index.writeArchive(folder, '2000', null), REFUSAL);
  await saveAt(restored, 4000);
  await assert.rejects(index.writeArchive(folder, '2000', null), REFUSAL);
  assert.equal(objectsIn(memory).length, 2);
});

test('a very long listing is cut, and says so', async () => {
  const leader = await leaderIn(new MemoryBucket());
  await saveAt(leader, 2000);
  const store = leader.parts.stores(URL);
  let objects = 200_000;
  const list = () => Array(objects).fill('key');
  const stores = () => ({ get: store.get.bind(store), list });
  const index = indexOf({ ...leader.parts, stores });
  const [{ keys, isComplete }] = await index.listArchive();
  assert.deepEqual([keys.length, isComplete], [100_000, false]);
  assert.match(index.overflow, /limit of 99000 objects/);
  objects = 1;
  await index.listArchive();
  assert.equal(index.overflow, null);
});
