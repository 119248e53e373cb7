// A backup says which release it needs. No program takes a newer one for damage, or an older one in its place.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { currentLogs } from '../../src/pod-logs/export/saved-log.ts';
import { versionAt } from '../../src/storage/bucket/backup.ts';
import { choicesIn, findBackup, listBackups, readBackup } from '../../src/storage/bucket/index.ts';
import { copyKeyOf } from '../../src/storage/bucket/keys.ts';
import { sweep } from '../../src/storage/bucket/sweep.ts';
import { FORMAT, FORMAT_MAX } from '../../src/storage/log/index.ts';
import { leaderIn, URL, valuesIn } from '../support/bucket-leader.ts';
import { MemoryBucket } from '../support/memory-bucket.ts';
import { lastRelease } from '../support/releases.ts';

/** A bucket with two backups of the highest level. */
async function saved() {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  await leader.command({ format: FORMAT_MAX });
  leader.append('0');
  await leader.save();
  leader.append('1');
  return { bucket, backup: await leader.save() };
}

test('the last release reads a backup that is made today', async () => {
  const { bucket, backup } = await saved();
  const released = await (await lastRelease()).import('bucket/index.ts');
  const found = await released.findBackup(bucket.stores, URL);
  assert.partialDeepStrictEqual(found.backup, { version: 9, needs: '0.6.0' });
  assert.equal((await released.seedOf(bucket.stores, found)).first, backup.offset);
});

test("the last release and today's code continue and sweep each other's backups of quiet partitions", async () => {
  const released = await lastRelease();
  const [{ Saver }, { Reader }, old] = await Promise.all(
    ['saver', 'reader', 'sweep'].map((name) => released.import(`bucket/${name}.ts`)),
  );
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  const numbers = [1, 2, 3];
  await leader.command({ create: { name: 'quiet', id: 'id', numbers } });
  const before = {
    saver: new Saver(leader.parts, new Reader(bucket.stores), new AbortController().signal),
    sweep: old.sweep,
  };
  const today = { saver: leader.saver, sweep };
  const values: string[] = [];
  for (const version of [before, today, before, today]) {
    leader.parts.replicated.role.epoch += 1;
    for (let round = 0; round < 20; round += 1) {
      values.push(String(values.length));
      for (const number of numbers) leader.append(values.at(-1), number);
      await version.saver.save();
      const { backup } = await findBackup(bucket.stores, URL);
      await version.sweep(bucket.stores, URL, backup, backup.key);
      for (const number of numbers) assert.deepEqual(await valuesIn(bucket, backup, number), values);
    }
  }
});

test('each level from 9 on names its release', () => {
  for (let level = FORMAT.namespaces; level <= FORMAT_MAX; level += 1)
    assert.match(versionAt(level).needs, /^\d+\.\d+\.\d+$/);
});

test('a backup of a later release is refused with that release, whatever else it holds', async () => {
  const { bucket, backup } = await saved();
  const { stores } = bucket;
  const write = (key, needs) =>
    bucket.objects.set(
      `${URL}/${key}`,
      gzipSync(`${JSON.stringify({ version: FORMAT_MAX + 1, needs })}\n\0no JSON`),
    );
  const refusal = { code: 'bucket-unavailable', message: /needs 7\.1\.0 or later, but this is \d/ };
  write(backup.key, '7.1.0');
  await assert.rejects(findBackup(stores, URL), refusal, 'a restore');
  await assert.rejects(choicesIn(stores, URL, 'c'), refusal, 'a logger that restores itself');
  await assert.rejects(currentLogs(stores, URL), refusal, 'the export');
  await assert.rejects(listBackups(stores, URL), refusal, 'the list');
  write(backup.key, '\u001b[2J');
  await assert.rejects(readBackup(stores(URL), backup.key), /needs a later release/);
  bucket.objects.set(`${URL}/${backup.key}`, Buffer.from('damaged'));
  write(copyKeyOf(backup.key), '7.1.0');
  await assert.rejects(choicesIn(stores, URL, 'c'), refusal, 'its copy');
});
