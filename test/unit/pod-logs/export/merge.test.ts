import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_PLACE } from '../../../../src/storage/log/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { DAY_MS, exportedLog } from './table.ts';

const HOURS = ['a', 'b', 'c', 'd'];

/** A file for each of four hours, and a backup of the next day. */
async function afterADay(lineOf = (name: string) => name) {
  const log = await exportedLog();
  for (const name of HOURS) {
    log.append(lineOf(name));
    await log.saveAndRun();
    log.clock.ms += 3_600_000;
  }
  assert.equal(log.keys().length, 4);
  log.clock.ms += DAY_MS;
  log.append('e');
  await log.save();
  return log;
}

test('a finished day becomes one file with the same rows, and is not read again', async () => {
  const log = await afterADay();
  const before = await log.rows();
  assert.partialDeepStrictEqual(await log.run(), { records: 1, files: 2, removed: 4, problems: [] });
  assert.equal(log.keys().length, 2);
  assert.deepEqual((await log.rows()).slice(0, 4), before);
  log.append('f');
  assert.partialDeepStrictEqual(await log.saveAndRun(), { files: 1, removed: 0 });
});

test('wherever a run is killed, no record is missing, and the next run leaves each once', async () => {
  for (let calls = 1; calls <= 7; calls += 1) {
    const log = await afterADay();
    let left = calls;
    const killing =
      (name) =>
      async (...given) => {
        await log.place[name](...given);
        if (--left === 0) throw new Error('killed');
      };
    const place = { list: log.place.list.bind(log.place), put: killing('put'), remove: killing('remove') };
    await assert.rejects(log.run({ place }), /killed/);
    assert.deepEqual([...new Set(await log.messages())], [...HOURS, 'e']);
    await log.run();
    assert.deepEqual([await log.messages(), log.keys().length], [[...HOURS, 'e'], 2], `call ${calls}`);
  }
});

test('files whose records have left the bucket stay as they are', async () => {
  const log = await afterADay();
  await log.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
  assert.equal((await log.saveAndRun()).removed, 3);
  assert.deepEqual(await log.messages(), [...HOURS, 'e']);
});

test('a damaged object keeps only its own day from being merged, until it is repaired', async () => {
  const log = await exportedLog();
  await log.command({ create: { name: 'orders', id: 'orders', numbers: [1] } });
  for (const name of HOURS) {
    log.append(name);
    log.append(name, 1);
    await log.saveAndRun();
    log.clock.ms += 3_600_000;
  }
  log.clock.ms += DAY_MS;
  log.append('e', 1);
  const key = `${URL}/${(await log.save()).partitions[0].extents[0].key}`;
  const files = () =>
    ['default', 'orders'].map((name) => log.keys().filter((one) => one.includes(`topic=${name}/`)).length);
  const bytes = log.memory.objects.get(key);
  log.memory.objects.delete(key);
  assert.match((await log.run()).problems.join(), /is missing/);
  assert.deepEqual(files(), [4, 2]);
  log.memory.objects.set(key, bytes);
  assert.deepEqual([(await log.run()).problems, files()], [[], [1, 2]]);
});

test('a field that equals the message stays in the table', async () => {
  const log = await afterADay((name) => JSON.stringify({ error: name, level: 'error', msg: name }));
  assert.deepEqual((await log.rows(['offset', 'fields']))[0].fields, { error: 'a', level: 'error' });
});

test('the table keeps the versions of a key that compaction has removed from the bucket', async () => {
  const log = await exportedLog();
  await log.configure({ 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' });
  for (const name of HOURS) {
    log.appendRecords([{ key: Buffer.from(name === 'a' ? 'once' : 'again'), value: Buffer.from(name) }]);
    await log.saveAndRun();
  }
  log.clock.ms += DAY_MS;
  await log.cleaner.compact();
  assert.equal(log.cleaner.figures.compactedRecords, 2);
  await log.saveAndRun();
  assert.deepEqual(await log.messages(), HOURS);
});

test('a day that is too large for one file loses no row', async () => {
  const log = await exportedLog();
  const value = Buffer.alloc(512 * 1024, ' ');
  for (const _ of HOURS) {
    for (let count = 0; count < 17; count += 1) log.appendRecords([{ value }]);
    await log.saveAndRun();
  }
  log.clock.ms += DAY_MS;
  log.append('e');
  assert.partialDeepStrictEqual(await log.saveAndRun(), { files: 3, removed: 4 });
  assert.deepEqual(
    (await log.rows(['offset'])).map(({ offset }) => Number(offset)),
    [...Array(4 * 17 + 1).keys()],
  );
});

test('the files of the present day stay as they are', async () => {
  const log = await exportedLog();
  for (const name of HOURS) {
    log.append(name);
    await log.saveAndRun();
  }
  // An export of other topics has not merged anything yet.
  assert.equal((await log.run({ topics: ['default'] })).removed, 0);
});
