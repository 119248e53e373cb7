// Backups of a real log in a bucket in memory, with the sizes of the product.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { batchesProblem, encodeBatch, stampBatch, topicOf } from '../../../../src/common/batch/index.ts';
import { type Backup, encodeBackup, readBackup } from '../../../../src/storage/bucket/backup.ts';
import { collectKeys, type Extent, offsetKeeping, within } from '../../../../src/storage/bucket/extents.ts';
import { findBackup } from '../../../../src/storage/bucket/find.ts';
import { copyKeyOf, sourceOf } from '../../../../src/storage/bucket/keys.ts';
import { Objects } from '../../../../src/storage/bucket/objects.ts';
import { Reader } from '../../../../src/storage/bucket/reader.ts';
import { sweep } from '../../../../src/storage/bucket/sweep.ts';
import { isUntidy, SMALL_BYTES, tidy } from '../../../../src/storage/bucket/tidy.ts';
import { Uploads } from '../../../../src/storage/bucket/uploads.ts';
import { encodePack } from '../../../../src/storage/log/index.ts';
import { leaderIn, URL, valuesIn } from '../../../support/bucket-leader.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';

const numbers = (length: number) => Array.from({ length }, (_, at) => String(at));

test('510 quiet partitions share one object in each backup, and get one each after a silent day', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  const all = numbers(510).map((at) => Number(at) + 1);
  await leader.command({ create: { name: 'wide', id: 'id', numbers: all } });
  let head: Backup;
  for (const round of numbers(16)) {
    for (const number of all) leader.append(round, number);
    head = await leader.save();
    if (round === '14')
      assert.equal(bucket.objects.size, 15 * 4, 'a backup, its copy, its tables and its records');
  }
  await sweep(bucket.stores, URL, head, head.key);
  assert.equal(bucket.objects.size, 3 + 3, 'their joined blocks share a few objects');
  leader.clock.ms += 86_400_001;
  head = await leader.save();
  await sweep(bucket.stores, URL, head, head.key);
  assert.equal(bucket.objects.size, 510 + 3);
  assert.deepEqual(await valuesIn(bucket, head, 510), numbers(16));
  assert.ok(
    JSON.stringify(leader.log.tables.committed.packs).length < 500,
    'the table names one backup, and no object',
  );
});

test('a number above 511 stays out of the bucket, and a silent partition has few roots', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  await leader.command({ format: 9, create: { name: 'wide', id: 'id', numbers: [1023] } });
  const values = numbers(6).map((at) => at.padEnd(SMALL_BYTES));
  let head: Backup;
  for (const value of values) {
    leader.append(value, 1023);
    head = await leader.save();
  }
  const { id, extents } = head.partitions[1];
  const objects = new Objects(bucket.stores, URL, head);
  const block = await new Reader(bucket.stores).read(
    { url: URL, backup: head.key },
    id,
    { from: 0, to: 1 },
    1,
  );
  assert.deepEqual([batchesProblem(block), topicOf(block), extents.length], [null, 0, 6]);
  const laterMs = head.timeMs + 2 * 86_400_000;
  assert.deepEqual([isUntidy(extents, head.timeMs), isUntidy(extents, laterMs)], [false, true]);
  const uploads = new Uploads(bucket.stores(URL), head.key.split('/')[0], '999999999999-0000000001-abcdef');
  const roots = await tidy(id, extents, { objects, uploads, onDamage: assert.fail }, laterMs);
  await uploads.finished();
  assert.deepEqual([roots.length, await objects.list(roots[0])], [1, JSON.parse(JSON.stringify(extents))]);
});

test('large partitions are read across blocks, objects and indexes, also after a sweep, and found by time', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  let head: Backup;
  for (let round = 0; round < 40; round += 1) {
    for (let at = 0; at < 2; at += 1) {
      leader.clock.ms += 10;
      leader.append(String(2 * round + at).padEnd(round % 8 === 0 ? 600_000 : 140_000));
    }
    head = await leader.save();
  }
  assert.deepEqual([...new Set(head.partitions[0].extents.map(({ depth }) => depth))].sort(), [0, 1, 2]);
  await sweep(bucket.stores, URL, head, head.key);
  assert.deepEqual(await valuesIn(bucket, head), numbers(80));
  bucket.reads = 0;
  assert.equal(
    await new Reader(bucket.stores).offsetAt({ url: URL, backup: head.key }, 'default-0', 1175),
    17,
  );
  assert.equal(bucket.reads, 4, 'the backup, an index, the list of an object, and one block');
});

test('400 GB of one partition have at most 32 roots, few levels, and every object', async () => {
  const { stores } = new MemoryBucket();
  const OBJECTS = 50_000;
  const parts = {
    uploads: new Uploads(stores(URL), 'f', 's'),
    objects: new Objects(stores, URL, { sources: {} }),
  };
  let roots: Extent[] = [];
  for (let from = 0; from < OBJECTS; from += 1) {
    roots.push({
      from,
      to: from + 1,
      depth: 1,
      batchBytes: 8e6,
      timeMs: 0,
      key: `f/${from}`,
      at: 0,
      size: 1,
      crc: 0,
    });
    if (isUntidy(roots, 0)) roots = await tidy('p', roots, parts);
  }
  await parts.uploads.finished();
  assert.ok(
    roots.length <= 32 && roots.every(({ depth }) => depth <= 6),
    String(roots.map(({ depth }) => depth)),
  );
  const keys = new Set<string>();
  await collectKeys(roots, parts.objects.list, keys);
  assert.equal([...keys].filter((key) => !key.endsWith('.json')).length, OBJECTS);
});

test('a backlog of old records gets a shallow index too', async () => {
  const { stores } = new MemoryBucket();
  const parts = {
    uploads: new Uploads(stores(URL), 'f', 's'),
    objects: new Objects(stores, URL, { sources: {} }),
  };
  const nowMs = 2 * 86_400_000;
  const object = { depth: 1, batchBytes: 8e6, timeMs: 0, at: 0, size: 1, crc: 0 };
  let roots: Extent[] = [];
  for (let from = 0; from < 1000; from += 1) {
    roots.push({ ...object, from, to: from + 1, key: `f/${from}` });
    if (isUntidy(roots, nowMs)) roots = await tidy('p', roots, parts, nowMs);
    assert.ok(!isUntidy(roots, nowMs));
  }
  await parts.uploads.finished();
  assert.equal(Math.max(...roots.map(({ depth }) => depth)), 4);
  const keys = new Set<string>();
  await collectKeys(roots, parts.objects.list, keys);
  assert.equal([...keys].filter((key) => !key.endsWith('.json')).length, 1000);
});

test('bytes that compaction has replaced do not count towards retention.bytes', async () => {
  const block = (from: number) => ({ from, to: from + 10, depth: 0, batchBytes: 100 }) as Extent;
  const extents = [block(0), ...within([block(10)], 19, 20), block(20)];
  assert.equal(await offsetKeeping(extents, 200, assert.fail), 0);
  assert.equal(await offsetKeeping(extents, 100, assert.fail), 20);
});

test('the sweep deletes expired records and deleted topics, and leaves what a logger did not write', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  await leader.command({ create: { name: 'gone', id: 'id', numbers: [1] } });
  for (const topic of [0, 1]) leader.append('old'.padEnd(300_000), topic);
  const { key } = await leader.save();
  const note = key.replace(/backups.*/, 'shared/README');
  await bucket.stores(URL).put(note, Buffer.from('mine'));
  await leader.command({ delete: 'id' }, { startAt: { number: 0, createdAt: -1, offset: 1 } });
  const head = await leader.save();
  const held = [...bucket.objects.keys()];
  await sweep(bucket.stores, URL, head, key);
  assert.deepEqual([...bucket.objects.keys()], held, 'the history needs them');
  await sweep(bucket.stores, URL, head, head.key);
  assert.deepEqual(
    [...bucket.objects.keys()],
    [note, head.tables.key, copyKeyOf(head.key), head.key].map((one) => `${URL}/${one}`),
  );
});

test('the sweep names an object that is missing', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  leader.append('large'.padEnd(300_000));
  const head = await leader.save();
  const [{ key }] = head.partitions[0].extents;
  await bucket.stores(URL).remove(key);
  assert.deepEqual((await sweep(bucket.stores, URL, head, head.key)).missing, [key]);
});

test('a log that is restored elsewhere keeps its records, whatever the original deletes', async () => {
  const bucket = new MemoryBucket();
  const original = await leaderIn(bucket);
  original.append('0');
  await original.save();
  const url = 's3://other';
  const restored = await leaderIn(bucket, { url, restoreFrom: URL });
  restored.append('1');
  const own = await restored.save();
  await original.command({ startAt: { number: 0, createdAt: -1, offset: 1 } });
  const head = await original.save();
  await sweep(bucket.stores, URL, head, head.key);
  await sweep(bucket.stores, url, own, own.key);
  assert.deepEqual(await valuesIn(bucket, own, 0, url), ['0', '1']);
});

test('a copy of a log, which has none of its members, does not own its folder', async () => {
  const { saver, members, log } = await leaderIn(new MemoryBucket());
  members.push({ uid: 'added' });
  assert.equal(saver.owns(log.tables.atEnd.bucket), true);
  members.shift();
  assert.equal(saver.owns(log.tables.atEnd.bucket), false);
});

test('a restore does not choose between two logs with records, but takes the one that is named', async () => {
  const bucket = new MemoryBucket();
  await assert.rejects(findBackup(bucket.stores, URL), /there is no backup in s3:\/\/logs\/a/);
  const keys: string[] = [];
  for (const value of ['real', 'mistaken']) {
    const leader = await leaderIn(bucket);
    leader.append(value);
    keys.push((await leader.save()).key);
  }
  await assert.rejects(findBackup(bucket.stores, URL), /holds several logs.*1 records.*1 records/);
  for (const from of [`${URL}/${keys[0]}`, `${URL}/${keys[0].split('/')[0]}/`])
    assert.equal((await findBackup(bucket.stores, from)).backup.key, keys[0]);
  assert.deepEqual(sourceOf('s3://logs/'), { url: 's3://logs', folder: null, backup: null });
});

test('a backup that is changed or cut off anywhere is named as damaged, or still reads the same', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  leader.append('0');
  const backup = await leader.save();
  const bytes = await encodeBackup(backup);
  const changes = fc.tuple(fc.nat(bytes.length - 1), fc.nat(255), fc.boolean());
  const property = fc.property(changes, async ([at, mask, isCut]) => {
    const changed = Buffer.from(bytes.subarray(0, isCut ? at : undefined));
    changed[at] ^= mask;
    bucket.objects.set(`${URL}/${backup.key}`, changed);
    await readBackup(bucket.stores(URL), backup.key).then(
      (read) => assert.deepEqual(read, backup),
      (error) => assert.ok(error.code === 'bucket-damaged' && error.message.includes(backup.key), error),
    );
  });
  await fc.assert(property, { seed: 1, numRuns: 300 });
});

test('whatever a leader appends, the log may be deleted only as far as it is saved', async () => {
  const leader = await leaderIn(new MemoryBucket());
  leader.append('0');
  const { offset } = await leader.save();
  leader.append('1');
  await leader.command({ deleteBelow: { offset: leader.log.end, ends: [2] } });
  assert.equal(leader.log.tables.committed.packs.floor.offset, 0);
  await leader.command({ deleteBelow: { offset, ends: [1] } });
  assert.equal(leader.log.tables.committed.packs.floor.offset, offset);
});

test('a logger without a bucket does not call saved records gone, until the log leaves the bucket', async () => {
  const { log, append, save, command } = await leaderIn(new MemoryBucket());
  append('0');
  await command({ deleteBelow: { offset: (await save()).offset, ends: [1] } });
  append('1');
  const read = () => log.partition({ number: 0, createdAt: -1 }).read(0, { maxBytes: 1, below: log.end });
  await assert.rejects(read(), { code: 'bucket-unavailable' });
  await command({ leaveBucket: true });
  await assert.rejects(read(), { code: 'offset-gone', extra: { first: 1 } });
});

test('one failed upload leaves no backup, and the next attempt saves everything', async () => {
  const bucket = new MemoryBucket();
  let isFailing = true;
  const stores = (url: string) => ({
    ...bucket.stores(url),
    put: (key: string, bytes: Buffer) =>
      isFailing && key.endsWith('.log')
        ? Promise.reject(new Error('full'))
        : bucket.stores(url).put(key, bytes),
  });
  const leader = await leaderIn({ stores });
  leader.append('0');
  await assert.rejects(leader.save(), /full/);
  assert.equal(leader.log.tables.atEnd.bucket.backup, null);
  await assert.rejects(findBackup(bucket.stores, URL), /there is no backup/);
  isFailing = false;
  assert.deepEqual(await valuesIn(bucket, await leader.save()), ['0']);
});

test('what compaction has removed before the cut is not uploaded', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  for (const value of ['replaced', 'kept']) leader.append(value);
  const timestampMs = leader.clock.ms;
  const kept = encodeBatch([{ value: Buffer.from('kept') }], { timestampMs, producer: null });
  stampBatch(kept, 1, 1);
  const pack = {
    number: 0,
    createdAt: -1,
    asOf: leader.log.end,
    from: 0,
    to: 2,
    maxTimestampMs: timestampMs,
  };
  leader.appendBatch(encodePack({ ...pack, sizeBytes: kept.length }, kept, timestampMs));
  await leader.save();
  const has = (text: string) => [...bucket.objects.values()].some((bytes) => bytes.includes(text));
  assert.deepEqual([has('replaced'), has('kept')], [false, true]);
});

test('a partition gets no records of an earlier one with its number', async () => {
  const bucket = new MemoryBucket();
  const leader = await leaderIn(bucket);
  await leader.command({ create: { name: 'a', id: 'first', numbers: [1] } });
  leader.append('of the first', 1);
  await leader.command({ delete: 'first' }, { create: { name: 'a', id: 'second', numbers: [1] } });
  leader.append('of the second', 1);
  assert.deepEqual(await valuesIn(bucket, await leader.save(), 1), ['of the second']);
});
