import assert from 'node:assert/strict';
import { test } from 'node:test';
import { fileAt } from '../../../../src/pod-logs/export/files.ts';
import { surveyTable } from '../../../../src/pod-logs/export/index.ts';
import { StoredFile } from '../../../../src/pod-logs/export/stored-file.ts';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { create, eraserFor, keyedBatch } from '../../../support/erasure.ts';
import { exportedLog, TABLE } from './table.ts';

const GENERATED = { 'managed.by': 'pattern' };

test('the table loses what a topic had lost at the request, and keeps what expires later or elsewhere', async () => {
  const log = await exportedLog();
  await log.command(create('other', 'other', 1));
  const other = { number: 1, createdAt: log.log.tables.atEnd.named('other').createdAt };
  for (const value of ['hunter2', 'kept-1', 'kept-2']) log.append(value);
  log.append('expired', 1);
  await log.saveAndRun();
  await log.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } }, { startAt: { ...other, offset: 1 } });
  await log.saveAndRun();
  assert.ok((await log.messages()).includes('hunter2'), 'a trim alone leaves it');
  await eraserFor(log).begin('default');
  assert.partialDeepStrictEqual(await log.saveAndRun(), { removed: 1, records: 2, problems: [] });
  await log.command({ startAt: { ...DEFAULT_PLACE, offset: 2 } });
  assert.equal((await log.saveAndRun()).removed, 0);
  assert.deepEqual(await log.messages(), ['expired', 'kept-1', 'kept-2']);
});

test("a namespace's deleted topic is erased without the bucket's history, but not a later one with its name", async () => {
  const log = await exportedLog();
  const forgetHistory = () => {
    for (const key of log.backups().sort().slice(0, -1)) log.memory.objects.delete(key);
  };
  await log.command(create('pods.a', 'first', 1, GENERATED));
  log.append('hunter2', 1);
  await log.saveAndRun();
  await log.command({ delete: 'first' });
  await eraserFor(log).begin('pods.a', { deleted: true });
  // An export may run only after the next request.
  await eraserFor(log).begin('other', { deleted: true });
  await log.save();
  forgetHistory();
  for (const removed of [1, 0])
    assert.partialDeepStrictEqual(await log.run({ topics: ['pods.a'] }), { removed, problems: [] });
  await log.command(create('pods.a', 'second', 2, GENERATED));
  log.append('later', 2);
  await log.saveAndRun();
  await log.command({ delete: 'second' });
  await log.save();
  forgetHistory();
  await log.run();
  assert.deepEqual(await log.messages(), ['later']);
});

test('a restored log reports the erased files that it may not remove', async () => {
  const original = await exportedLog();
  original.append('hunter2');
  await original.saveAndRun();
  const log = await exportedLog({ restoreFrom: URL, nowMs: original.clock.ms + 1 }, original.memory);
  await log.save();
  await log.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
  await eraserFor(log).begin('default');
  assert.match(
    (await log.saveAndRun()).problems.join(),
    /erasing from the files of log-\S+ needs an export with --take-over/,
  );
  assert.match((await surveyOf(log)).obstacle, /--take-over first/);
  await log.takeOver();
  await log.run();
  assert.deepEqual(await log.messages(), []);
});

const expire = (log, offset: number) =>
  log.command({ startAt: { ...DEFAULT_PLACE, offset, asOf: log.log.end } });
const trim = (log, offset: number) => log.command({ startAt: { ...DEFAULT_PLACE, offset } });

function surveyOf({ memory, log, place }) {
  const source = `${URL}/${log.tables.committed.bucket.folder}`;
  return surveyTable({ stores: memory.stores, source, place }, 'default');
}

test('rows that only expired stay as they were, on both sides of an erased one in their file, until they are named', async () => {
  const log = await exportedLog();
  const odd = '{"msg":"\ufeffmark","__proto__":"p","7":"x","time":"2026-01-31T12:00:00.123456Z","pod":"a"}';
  for (const value of [odd, '', 'hunter2', 'level=warn msg=later', 'living']) log.append(value);
  await log.saveAndRun();
  const before = await log.rows();
  const [key] = log.keys();
  const stored = await StoredFile.open(log.place, fileAt(key.slice(TABLE.length + 1)));
  assert.deepEqual((await stored.filtered(() => true)).bytes, log.memory.objects.get(key));
  await expire(log, 2);
  await trim(log, 3);
  await expire(log, 4);
  await eraserFor(log).begin('default');
  await log.save();
  assert.equal((await surveyOf(log)).partly.length, 1);
  for (const removed of [1, 0]) {
    const result = await log.run();
    assert.deepEqual([result.removed, result.problems], [removed, []]);
  }
  assert.deepEqual(await log.rows(), before.toSpliced(2, 1));
  assert.deepEqual((await surveyOf(log)).partly, []);
  await eraserFor(log).begin('default', { through: 1 });
  await log.saveAndRun();
  assert.deepEqual(await log.rows(), before.toSpliced(1, 2));
  await eraserFor(log).begin('default', { from: 0, through: 3 });
  await log.saveAndRun();
  assert.deepEqual(await log.messages(), ['living']);
});

test('a run that is killed at any write of an erasure loses no row', async () => {
  for (let writes = 0; writes < 3; writes += 1) {
    const log = await exportedLog();
    for (const value of ['a', 'hunter2', 'b']) log.append(value);
    await log.saveAndRun();
    await expire(log, 3);
    await eraserFor(log).begin('default', { through: 1 });
    let left = writes;
    const dying =
      (write) =>
      async (...given) =>
        left-- > 0 ? write(...given) : assert.fail('killed');
    const place = { ...log.place, put: dying(log.place.put), remove: dying(log.place.remove) };
    await assert.rejects(log.saveAndRun({ place }), /killed/);
    await log.run();
    assert.deepEqual(await log.messages(), ['a', 'b']);
  }
});

test("a simultaneous run leaves the parts that replace a file, which are its expired rows' only copy", async () => {
  const log = await exportedLog();
  for (const value of ['a', 'hunter2', 'b']) log.append(value);
  await log.saveAndRun();
  await expire(log, 3);
  await eraserFor(log).begin('default', { through: 1 });
  async function remove(key) {
    const dying = { ...log.place, put: () => assert.fail('killed') };
    await assert.rejects(log.run({ place: dying }), /killed/);
    await log.place.remove(key);
  }
  await log.saveAndRun({ place: { ...log.place, remove } });
  assert.deepEqual(await log.messages(), ['a', 'b']);
});

test('erasing pods.shop takes neither pods.shop-2 nor an earlier pods.shop that had expired, unless that is named', async () => {
  const log = await exportedLog();
  await log.command(create('pods.shop', 'old', 1, GENERATED), create('pods.shop-2', 'two', 2, GENERATED));
  log.append('old', 1);
  log.append('two', 2);
  await log.saveAndRun();
  for (const { number, createdAt } of log.log.tables.atEnd.list())
    await log.command({ startAt: { number, createdAt, offset: 1, asOf: log.log.end } });
  await log.save();
  await log.command(
    { format: 9 },
    { delete: 'old', keepsOffsets: true },
    { delete: 'two', keepsOffsets: true },
  );
  await log.command(create('pods.shop', 'new', 3, GENERATED));
  log.append('hunter2', 3);
  await log.saveAndRun();
  await log.command({ delete: 'new' });
  await eraserFor(log).begin('pods.shop');
  await log.saveAndRun();
  assert.deepEqual(await log.messages(), ['old', 'two']);
  await eraserFor(log).begin('pods.shop', { deleted: true });
  await log.saveAndRun();
  assert.deepEqual(await log.messages(), ['two']);
});

async function compactedLog(settings = {}) {
  const log = await exportedLog();
  await log.configure({ 'cleanup.policy': 'compact,delete', 'min.cleanable.dirty.ratio': '0', ...settings });
  // The bucket in memory refuses to overwrite.
  const put = (key, bytes) => log.place.remove(key).then(() => log.place.put(key, bytes));
  const pairOf = ({ key, value }) =>
    value ? `${Buffer.from(key)}=${Buffer.from(value)}` : `${Buffer.from(key)}`;
  return {
    ...log,
    write: (...pairs: string[]) => log.appendBatch(keyedBatch(log.clock.ms, ...pairs)),
    pairs: async () => (await log.rows()).map(pairOf),
    async erase(more = {}) {
      await eraserFor(log).begin('default');
      await log.cleaner.erase();
      assert.deepEqual((await log.saveAndRun({ place: { ...log.place, put }, ...more })).problems, []);
    },
  };
}

for (const keysMax of [1, 1000])
  test(`with room for ${keysMax} keys, the table loses the rows that tombstones have deleted, and no other version`, async () => {
    const log = await compactedLog();
    log.write('cy=hunter2');
    await log.saveAndRun();
    log.write('dan=expired', 'cy');
    log.write('ann=hunter2', 'bob=old', 'bob=new', 'eve=');
    await log.saveAndRun();
    await expire(log, 3);
    log.write('ann', 'ann=back');
    await log.erase({ keysMax });
    assert.deepEqual(await log.pairs(), [
      'dan=expired',
      'cy',
      'bob=old',
      'bob=new',
      'eve=',
      'ann',
      'ann=back',
    ]);
    const get = (key) => (key.endsWith('.parquet') ? assert.fail('read again') : log.place.get(key));
    assert.deepEqual((await log.run({ place: { ...log.place, get } })).problems, []);
    await assert.rejects(log.run({ place: { ...log.place, get }, looksAgain: true }), /read again/);
  });

test('the table loses a key whose tombstone compaction has removed before any run saw it', async () => {
  const log = await compactedLog({ 'delete.retention.ms': '0' });
  log.write('ann=hunter2', 'bob=old');
  await log.saveAndRun();
  log.write('ann', 'bob=new');
  for (let pass = 0; pass < 2; pass += 1) {
    log.clock.ms += 60_000;
    await log.cleaner.compact();
  }
  await log.erase();
  assert.deepEqual(await log.pairs(), ['bob=old', 'bob=new']);
});

test('a file that cannot be read is reported, and stays', async () => {
  const log = await exportedLog();
  for (const value of ['hunter2', 'living']) log.append(value);
  await log.saveAndRun();
  await trim(log, 1);
  await eraserFor(log).begin('default');
  log.memory.objects.set(log.keys()[0], Buffer.from('no Parquet'));
  assert.match((await log.saveAndRun()).problems.join(), /has erased records, but cannot be read/);
  assert.equal((await surveyOf(log)).partly.length, 1);
});

test('a survey names a table of another log, and one that keeps versions', async () => {
  const log = await exportedLog();
  log.append('a');
  await log.save();
  assert.match((await surveyOf(log)).obstacle, /has no file of this log/);
  await log.run();
  const place = { ...log.place, remove: async () => Object.assign(place, { isVersioned: async () => true }) };
  assert.match((await surveyOf({ ...log, place })).remaining.join(), /keeps versions/);
});
