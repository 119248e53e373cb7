import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { create, holds, keyedBatch } from '../../../support/erasure.ts';
import { readAll } from '../../../support/log-fixture.ts';
import { erasedLog } from './erased-log.ts';

const LARGE = 600_000;

test('a deleted topic leaves the objects that it shares with living ones, all backups and the volume', async () => {
  const log = await erasedLog();
  await log.command({ create: { name: 'leak', id: 'leak', number: 1 } });
  for (const value of ['a', 'b']) {
    log.append(value);
    log.append('hunter2', 1);
    await log.save();
  }
  await log.command({ delete: 'leak' });
  assert.equal((await log.copies()).length, 2);
  assert.deepEqual(await log.erase('leak'), []);
  assert.deepEqual(await log.copies(), []);
  assert.ok(!(await holds(await readAll(log.log), 'hunter2')));
  assert.deepEqual(await log.living(), ['a', 'b']);
});

for (const [where, sizeBytes, backups] of [
  ['a shared block', 1, 1],
  ['an object with several blocks', LARGE, 1],
  ['an object below an index', 70_000, 34],
] as const)
  test(`a trim inside ${where} is erased, and the rest stays`, async () => {
    const log = await erasedLog();
    const values = ['hunter2', ...Array.from({ length: 4 * backups - 1 }, (_, at) => `living-${at}`)];
    for (const [at, value] of values.entries()) {
      log.append(value.padEnd(sizeBytes));
      if (at % 4 === 3) await log.save();
    }
    await log.trim(1);
    const { partitions } = await log.save();
    assert.equal(Math.min(partitions[0].extents[0].depth, 2), backups > 1 ? 2 : Number(sizeBytes > 1));
    assert.equal((await log.copies()).length, 1);
    await log.erase();
    assert.deepEqual(await log.copies(), []);
    assert.deepEqual(await log.living(), values.slice(1));
  });

test('a trim inside a batch that only the bucket has is erased', async () => {
  const log = await erasedLog();
  const records = ['hunter2', 'living'].map((value) => ({ value: Buffer.from(value) }));
  log.appendBatch(encodeBatch(records, { timestampMs: log.clock.ms, producer: null, topic: 0 }));
  await log.erase('other', { deleted: true });
  assert.ok(!(await holds(await readAll(log.log), 'hunter2')));
  assert.equal((await log.copies()).length, 1, 'a living record is never erased');
  await log.trim(1);
  await log.erase();
  assert.deepEqual(await log.copies(), []);
  assert.deepEqual(await log.living(), ['living']);
});

test('an upload of all that the volume holds leaves out the erased batches of a pack', async () => {
  const log = await erasedLog();
  for (const value of ['hunter2', 'living']) log.append(value);
  const batches = Buffer.concat(await log.log.partition(DEFAULT_PLACE).read(0, { maxBytes: 1e6, below: 9 }));
  const pack = { from: 0, to: 2, sizeBytes: batches.length, maxTimestampMs: log.clock.ms };
  await log.appends.pack({ ...DEFAULT_PLACE, asOf: log.log.end, ...pack }, batches);
  await log.trim(1);
  await log.save();
  assert.deepEqual(await log.copies(), []);
});

test('a damaged object is named until it is repaired, and backups go on', async () => {
  const log = await erasedLog();
  for (const value of ['hunter2', 'a', 'b']) log.append(value.padEnd(LARGE));
  await log.save();
  await log.trim(1);
  const [key] = await log.copies();
  log.memory.objects.get(key)[2.5 * LARGE] ^= 1;
  assert.match((await log.erase()).join(), new RegExp(`${key} is damaged`));
  log.memory.objects.get(key)[2.5 * LARGE] ^= 1;
  assert.deepEqual(await log.erase(), []);
  assert.deepEqual(await log.copies(), []);
});

test('an original and its restored log each name the copy that the other needs', async () => {
  const original = await erasedLog();
  for (const value of ['hunter2', 'living']) original.append(value);
  await original.save();
  const { folder } = original.log.tables.committed.bucket;
  const restored = await erasedLog({ restoreFrom: URL }, original.memory);
  await restored.save();
  await original.trim(1);
  assert.match((await original.erase()).join(), /pins\/log-.* keeps an earlier backup for a restored log/);
  assert.deepEqual(await restored.living(), ['hunter2', 'living']);
  await restored.trim(1);
  assert.match((await restored.erase()).join(), new RegExp(`${folder} belongs to a log that this one`));
  assert.ok((await restored.copies()).every((key) => key.startsWith(`${URL}/${folder}/`)));
});

test('a shared object that damage has left below an index is erased after its repair', async () => {
  const log = await erasedLog();
  await log.command(create('leak', 'leak', 1));
  log.append('first');
  log.append('hunter2', 1);
  await log.save();
  await log.command({ delete: 'leak' }, { newSegment: true });
  await log.save();
  const [key] = await log.copies();
  await log.command({ deleteBelow: { offset: log.log.tables.committed.bucket.savedBelow, ends: [1] } });
  log.memory.objects.get(key)[70] ^= 1;
  for (let at = 0; at < 34; at += 1) {
    log.append('living'.padEnd(LARGE / 2));
    await log.save();
  }
  assert.match((await log.erase('leak')).join(), /is damaged/);
  log.memory.objects.get(key)[70] ^= 1;
  assert.deepEqual(await log.erase('leak'), []);
  assert.deepEqual(await log.copies(), []);
  assert.equal((await log.living())[0], 'first');
});

test('a record that a tombstone has deleted leaves an object that later records keep', async () => {
  const log = await erasedLog();
  await log.configure({ 'cleanup.policy': 'compact' });
  for (const pair of ['ann=hunter2', 'ann', 'bob=a'.padEnd(LARGE)])
    log.appendBatch(keyedBatch(log.clock.ms, pair));
  await log.save();
  assert.equal((await log.copies()).length, 1);
  assert.deepEqual(await log.erase(), []);
  assert.deepEqual(await log.copies(), []);
});

test('a store that confirms deletions but keeps the objects is named', async (t) => {
  const log = await erasedLog();
  log.append('hunter2');
  await log.save();
  await log.trim(1);
  t.mock.method(log.memory.objects, 'delete', () => true);
  assert.deepEqual(await log.erase(), [`${URL} still lists objects after their deletion`]);
});

test('the old segments go although another append comes between the first step and its new segment', async () => {
  const log = await erasedLog();
  for (const value of ['hunter2', 'living']) log.append(value);
  await log.trim(1);
  const { command } = log.appends;
  log.appends.command = (...commands) => {
    if (commands[0].newSegment) log.append('waiting');
    return command(...commands);
  };
  await log.erase();
  assert.ok(!(await holds(await readAll(log.log), 'hunter2')));
  assert.deepEqual(await log.living(), ['living', 'waiting']);
});
