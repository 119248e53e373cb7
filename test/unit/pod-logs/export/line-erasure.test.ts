import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LINE_ERASURE_LIMITS } from '../../../../src/common/contract/index.ts';
import { owns } from '../../../../src/pod-logs/export/files.ts';
import { copiesOfLines, findLines, foldersOfLines } from '../../../../src/pod-logs/export/index.ts';
import { DEFAULT_PLACE, encodeOffsets, noteErasure } from '../../../../src/storage/log/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { create, holders } from '../../../support/erasure.ts';
import { MemoryBucket } from '../../../support/memory-bucket.ts';
import { DAY_MS, TABLE, targetOf, exportedLog as usualLog } from './table.ts';

function exportedLog(options = {}, memory = new MemoryBucket()) {
  const { stores, objects } = memory;
  // The bucket in memory refuses to overwrite.
  const put = async (key, bytes) => objects.set(`${TABLE}/${key}`, Buffer.from(bytes));
  memory.stores = (url) => (url === TABLE ? { ...stores(url), put } : stores(url));
  return usualLog(options, memory);
}

/** Only notes the erasure. The bucket keeps the text, so a test sees any row that is written from there again. */
async function erase(log, offsets, { name = 'default', id = 'default-0', isOverwritten = true } = {}) {
  const request = log.log.end;
  const topic = { name, at: 0, starts: {}, spans: {}, lines: { [id]: encodeOffsets(offsets) }, request };
  await log.command(noteErasure('request', { id: request, topics: [topic] }));
  if (isOverwritten) await log.command(noteErasure('progress', { id: request, hasOverwrittenLines: true }));
}

const inTable = (log) => [...log.memory.objects].filter(([key]) => key.startsWith(TABLE));
const copiesOf = (log, text = 'hunter2') => holders(inTable(log), text);
const expire = (log, offset: number) =>
  log.command({ startAt: { ...DEFAULT_PLACE, offset, asOf: log.log.end } });

async function tableWith(...files: string[][]) {
  const log = await exportedLog();
  for (const values of files) {
    for (const value of values) log.append(value);
    await log.saveAndRun();
  }
  return log;
}

function readsOf(log) {
  const keys = [];
  const get = (key, range) => {
    if (key.endsWith('.parquet')) keys.push(key);
    return log.place.get(key, range);
  };
  return { keys, place: Object.create(log.place, { get: { value: get } }) };
}

test('an erased line leaves its file once the log has overwritten it, and only that file is read, once', async () => {
  const log = await tableWith(['a'], ['b', '[pod/hunter2/hunter2] user=hunter2', 'c'], ['d']);
  const before = await log.rows();
  await erase(log, [2], { isOverwritten: false });
  await log.saveAndRun();
  assert.equal((await copiesOf(log)).length, 1);
  assert.match((await copiesOfLines(targetOf(log), new Map())).join(), /1-4\.parquet still has erased lines/);
  assert.match((await search(log, { query: 'absent' })).survey.partly.join(), /1-4\.parquet$/);
  await erase(log, [2]);
  const { keys, place } = readsOf(log);
  assert.partialDeepStrictEqual(await log.saveAndRun({ place }), { files: 1, problems: [] });
  assert.deepEqual(await log.rows(), before.toSpliced(2, 1));
  assert.deepEqual(await copiesOf(log), []);
  await log.run({ place });
  assert.equal(keys.length, 1);
  assert.deepEqual(await copiesOfLines(targetOf(log), new Map()), []);
  await erase(log, [2, 3]);
  await log.saveAndRun();
  assert.deepEqual(await log.messages(), ['a', 'b', 'd']);
});

test('a query on a name finds no row of a longer name', async () => {
  const log = await tableWith(['[pod/web-1/cart] a', '[pod/web-1/cart-worker] b']);
  const found = async (query: string) => (await search(log, { query })).lines[0].offsets;
  assert.deepEqual([await found('container:cart'), await found('container:cart*')], [[0], [0, 1]]);
});

test('a file that loses all its rows is neither a gap nor a loss, and no later file has an erased line', async () => {
  const log = await tableWith(['a'], ['hunter2'], ['b', 'hunter2']);
  log.append('hunter2');
  log.append('c');
  await erase(log, [1, 3, 4]);
  await log.saveAndRun();
  assert.partialDeepStrictEqual(await log.run(), { files: 0, removed: 0, problems: [] });
  assert.deepEqual(await copiesOf(log), []);
  log.clock.ms += DAY_MS;
  await log.saveAndRun();
  assert.equal(log.keys().length, 2, 'the files after the empty one are merged');
  await expire(log, 6);
  assert.partialDeepStrictEqual(await log.saveAndRun(), { files: 0, problems: [] });
  assert.deepEqual(await log.messages(), ['a', 'b', 'c']);
});

test('the next run cleans a file that a run with an earlier backup has added', async () => {
  const log = await tableWith(['a', 'hunter2'], ['b']);
  const other = await tableWith(['a', 'hunter2', 'b']);
  await erase(log, [1]);
  await log.saveAndRun();
  const late = log.keys()[0].replace(/\d+-\d+\.parquet$/, '0-3.parquet');
  log.memory.objects.set(late, other.memory.objects.get(other.keys()[0]));
  await log.run();
  assert.deepEqual(await log.messages(), ['a', 'b']);
});

test('a run that an erasure has overtaken cleans the file that it has written over a clean one', async () => {
  const log = await exportedLog();
  for (const value of ['a', 'hunter2']) log.append(value);
  await log.save();
  let isOvertaken = false;
  async function put(key, bytes) {
    if (!isOvertaken) {
      isOvertaken = true;
      await erase(log, [1]);
      await log.saveAndRun();
      await log.run();
    }
    await log.place.put(key, bytes);
  }
  await log.run({ place: Object.create(log.place, { put: { value: put } }) });
  assert.deepEqual(await log.messages(), ['a']);
});

test('of several workers, only the owner of a file cleans it', async () => {
  const log = await tableWith(['a', 'hunter2']);
  await erase(log, [1]);
  await log.save();
  const workers = [0, 1, 2].map((index) => ({ index, count: 3 }));
  const isOwner = (worker): boolean => owns(worker, 'default-0', 0);
  // The owner comes last, because the others would find nothing to do after it.
  for (const worker of workers.filter((one) => !isOwner(one)))
    assert.equal((await log.run({ worker })).files, 0);
  assert.equal((await log.run({ worker: workers.find(isOwner) })).files, 1);
  assert.deepEqual(await log.messages(), ['a']);
});

const search = (log, more = {}, living = { topic: 'default', topicId: 'real', first: Infinity }) =>
  findLines(targetOf(log), { query: 'hunter2', topics: ['*'], ...more }, async (id) =>
    id === 'default-0' ? living : undefined,
  );

test('the lines of a deleted namespace are found and removed, by a run that exports nothing', async () => {
  const log = await exportedLog();
  await log.command(
    create('pods.a', 'gone', 1, { 'managed.by': 'pattern', 'search.pattern': '^(?<user>\\w+)!' }),
  );
  for (const value of ['kept!', 'hunter2!']) log.append(value, 1);
  await log.saveAndRun();
  await log.command({ delete: 'gone' });
  await log.save();
  for (const key of log.backups().sort().slice(0, -1)) log.memory.objects.delete(key);
  const { lines, survey } = await search(log, { query: 'user:=hunter2' });
  assert.deepEqual(lines, [{ topic: 'pods.a', topicId: 'gone', partition: 0, offsets: [1] }]);
  assert.equal(survey.partly.length, 1);
  assert.deepEqual((await search(log, { topics: ['pods.b*', 'pods'] })).lines, []);
  await erase(log, [1], { name: 'pods.a', id: 'gone-0' });
  log.append('not exported');
  await log.save();
  assert.deepEqual(await foldersOfLines(targetOf(log), new Map()), ['pods.a']);
  assert.deepEqual((await log.run({ onlyErases: true })).problems, []);
  assert.deepEqual(await copiesOf(log), []);
  assert.equal((await log.rows()).length, 1);
});

test('only rows below the start of the log, in the period and with the secret are reported', async () => {
  const log = await tableWith(['hunter2 x', '{"a":"hunter2 \\u0079"}', 'hunter2']);
  const firstMs = log.clock.ms;
  log.clock.ms += 3 * DAY_MS;
  log.append('hunter2');
  await log.saveAndRun();
  const offsetsOf = async (...given) => (await search(log, ...given)).lines.flatMap(({ offsets }) => offsets);
  assert.deepEqual(await offsetsOf({}, { topic: 'default', topicId: 'real', first: 2 }), [0, 1]);
  assert.deepEqual(await offsetsOf({ contains: (text) => text.includes('2 y') }), [1]);
  assert.deepEqual(await offsetsOf({ sinceMs: firstMs, untilMs: log.clock.ms }), [0, 1, 2]);
  assert.deepEqual(await offsetsOf({ sinceMs: firstMs + 1 }), [3]);
  log.memory.objects.set(log.keys()[0], Buffer.from('no Parquet'));
  await assert.rejects(offsetsOf(), /0-3\.parquet.*cannot be read/);
  assert.deepEqual(await offsetsOf({ sinceMs: log.clock.ms }), [3], 'an earlier day is not read');
});

test('a restored log needs an export with --take-over, and takes no offsets from a file that the restore has undone', async () => {
  const original = await tableWith(['a']);
  const restoreFrom = original.backups().sort().at(-1);
  original.append('hunter2');
  await original.saveAndRun();
  const log = await exportedLog({ restoreFrom, url: URL, nowMs: original.clock.ms + 1 }, original.memory);
  log.append('innocent');
  await erase(log, [0]);
  const source = `${URL}/${log.log.tables.committed.bucket.folder}`;
  assert.match((await log.saveAndRun({ source })).problems.join(), /needs an export with --take-over/);
  assert.match((await search(log)).survey.obstacle, /--take-over first/);
  await log.takeOver({ source });
  const { lines, survey } = await search(log);
  assert.deepEqual(lines, []);
  assert.match(survey.obstacle, /restored to a state older than .*1-2\.parquet/);
  await log.run({ source });
  assert.deepEqual(await log.messages(), ['innocent']);
});

test('a damaged file does not keep the others from being cleaned, and is cleaned once it can be read', async () => {
  const log = await tableWith(['a', 'hunter2'], ['b', 'hunter2']);
  const { objects } = log.memory;
  const [key] = log.keys();
  const intact = objects.get(key);
  objects.set(key, Buffer.from('no Parquet'));
  await erase(log, [1, 3]);
  assert.match((await log.saveAndRun()).problems.join(), /0-2\.parquet.*cannot be read/);
  assert.deepEqual(await copiesOf(log), []);
  objects.set(key, intact);
  await log.run();
  assert.deepEqual(await log.messages(), ['a', 'b']);
});

test('a run that only erases cleans its file again after each erasure that overtakes it', async () => {
  const log = await tableWith(['a', 'first', 'second', 'third']);
  await erase(log, [1]);
  await log.save();
  const later = [
    [1, 2],
    [1, 2, 3],
  ];
  async function put(key, bytes) {
    if (key.endsWith('.parquet') && later.length > 0) {
      await erase(log, later.shift());
      await log.saveAndRun();
    }
    await log.place.put(key, bytes);
  }
  await log.run({ onlyErases: true, place: Object.create(log.place, { put: { value: put } }) });
  assert.deepEqual([later, await log.messages()], [[], ['a']]);
});

test('a survey finds the lines of files that an export merges meanwhile', async () => {
  const log = await tableWith(['a'], ['hunter2']);
  log.clock.ms += DAY_MS;
  await log.save();
  async function get(key, range) {
    if (key.endsWith('.parquet')) await log.run();
    return await log.place.get(key, range);
  }
  const { lines } = await search({ ...log, place: Object.create(log.place, { get: { value: get } }) });
  assert.equal(log.keys().length, 1);
  assert.partialDeepStrictEqual(lines, [{ offsets: [1] }]);
});

test('a survey takes no offsets from the files of another log in the same table', async () => {
  const log = await tableWith(['innocent']);
  const other = await tableWith(['hunter2']);
  const [key] = other.keys();
  log.memory.objects.set(key, other.memory.objects.get(key));
  assert.deepEqual((await search(log)).lines, []);
});

test('a survey reads the audit log only if it is named', async () => {
  const log = await exportedLog();
  await log.command(create('__audit', 'audit', 1, { 'managed.by': 'logger' }));
  log.append('hunter2', 1);
  await log.saveAndRun({ topics: ['__audit'] });
  assert.deepEqual((await search(log)).lines, []);
  assert.equal((await search(log, { topics: ['__audit'] })).lines.length, 1);
});

test('a survey finds a line whose time is on the day after it was stored', async () => {
  const log = await exportedLog();
  const timeMs = log.clock.ms + 0.75 * DAY_MS;
  log.append(JSON.stringify({ time: timeMs, msg: 'hunter2' }));
  await log.saveAndRun();
  assert.partialDeepStrictEqual((await search(log, { sinceMs: timeMs })).lines, [{ offsets: [0] }]);
});

test('a survey that finds more lines than one erasure can take returns none', async (t) => {
  const log = await tableWith(['hunter2'], ['hunter2', 'hunter2']);
  t.mock.property(LINE_ERASURE_LIMITS, 'lines', 2);
  const { lines, survey } = await search(log);
  assert.deepEqual(lines, []);
  assert.match(survey.obstacle, /^more than 2 lines match/);
});

test('a file that a restore has undone does not count as a copy of the lines that now have its offsets', async () => {
  const original = await tableWith(['a']);
  const restoreFrom = original.backups().sort().at(-1);
  original.append('undone');
  await original.saveAndRun();
  const log = await exportedLog({ restoreFrom, url: URL, nowMs: original.clock.ms + 1 }, original.memory);
  log.append('hunter2');
  await log.save();
  const foldersAt = (offset: number) => foldersOfLines(targetOf(log), new Map([['default-0', [offset]]]));
  assert.deepEqual([await foldersAt(0), await foldersAt(1)], [['default'], []]);
});
