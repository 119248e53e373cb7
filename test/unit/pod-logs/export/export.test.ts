import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { dateOf, fileAt, STRIPE_OFFSETS } from '../../../../src/pod-logs/export/files.ts';
import { DEFAULT_PLACE, FORMAT } from '../../../../src/storage/log/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { Random } from '../../../support/random.ts';
import { DAY_MS, exportedLog, TABLE } from './table.ts';

const create = (name: string, id: string, number: number, settings = {}) => ({
  create: { name, id, numbers: [number], settings: Object.entries(settings) },
});
const workers = (count: number) =>
  Array.from({ length: count }, (_, index) => ({ worker: { index, count } }));

describe('each record is in the table once', () => {
  test('a run writes only what is new, into the folder of its topic and day', async () => {
    const log = await exportedLog({ nowMs: Date.parse('2026-01-31T23:59:59.999Z') });
    log.append('a');
    log.clock.ms += 1;
    log.append('b');
    assert.partialDeepStrictEqual(await log.saveAndRun(), { records: 2, files: 2 });
    assert.deepEqual(
      log.keys().map((key) => key.slice(TABLE.length, key.lastIndexOf('/'))),
      ['/topic=default/date=2026-01-31', '/topic=default/date=2026-02-01'],
    );
    log.clock.ms += 5000;
    assert.partialDeepStrictEqual(await log.run(), { files: 0, removed: 0, backupAgeMs: 5000 });
    log.append('c');
    assert.equal((await log.saveAndRun()).records, 1);
    assert.deepEqual(await log.messages(), ['a', 'b', 'c']);
  });

  test('two workers divide one partition, also within a batch', async () => {
    const log = await exportedLog();
    while (log.log.end < STRIPE_OFFSETS + 10) log.appendRecords(Array(5000).fill({ value: null }));
    await log.command({ startAt: { ...DEFAULT_PLACE, offset: STRIPE_OFFSETS - 100 } });
    const [{ start, end }] = (await log.save()).partitions;
    const results = await Promise.all(workers(2).map(log.run));
    assert.deepEqual(new Set(results.map(({ records }) => records)), new Set([100, end - STRIPE_OFFSETS]));
    assert.deepEqual(
      (await log.rows(['offset'])).map(({ offset }) => Number(offset)),
      Array.from({ length: end - start }, (_, at) => start + at),
    );
  });

  for (const areLate of [false, true])
    test(`after killed runs of any number of workers${areLate ? ', whose last uploads arrive much later' : ''}`, async () => {
      for (let seed = 1; seed <= 2; seed += 1) {
        const [random, log] = [new Random(seed), await exportedLog()];
        await log.command(create('one', 'one', 1), create('two', 'two', 2));
        const [sent, underWay] = [[], []];
        const isMerged = (file) =>
          file !== null &&
          file.date < dateOf(log.clock.ms) &&
          log
            .keys()
            .map((key) => fileAt(key.slice(`${TABLE}/`.length)))
            .some(({ id, from }) => id === file.id && from === file.from);
        for (let round = 0; round < 8; round += 1) {
          // A run that is killed between the upload of a merged file and the removal of its parts leaves duplicates until the next run.
          let hasKilledMerge = false;
          // Each worker has its own generator, because the order of their uploads depends on timing.
          const putWith = (own) => async (key, bytes) => {
            if (own.chance(0.6)) return await log.place.put(key, bytes);
            if (areLate) underWay.push([key, bytes]);
            else if (own.chance(0.5)) {
              hasKilledMerge ||= isMerged(fileAt(key));
              await log.place.put(key, bytes);
            }
            throw new Error('killed');
          };
          for (let left = 6; left > 0; left -= 1) {
            sent.push(`line ${sent.length}`);
            log.append(sent.at(-1), random.below(3));
            if (random.chance(0.1)) log.clock.ms += DAY_MS;
          }
          await log.save();
          const runs = workers(1 + random.below(3)).map((one) =>
            log.run({ ...one, place: { ...log.place, put: putWith(new Random(random.below(2 ** 31))) } }),
          );
          await Promise.all(runs.map((run) => run.catch(({ message }) => assert.equal(message, 'killed'))));
          const seen = await log.messages();
          assert.equal(new Set(seen).size < seen.length, hasKilledMerge, `seed ${seed}`);
        }
        for (const [key, bytes] of underWay) await log.place.put(key, bytes);
        await Promise.all(workers(2).map(log.run));
        assert.deepEqual(await log.messages(), sent.sort(), `seed ${seed}`);
      }
    });

  test('after a run that another one has overtaken', async () => {
    const log = await exportedLog();
    log.append('a');
    const put = async (key, bytes) => {
      log.append('b');
      await log.saveAndRun();
      await log.place.put(key, bytes);
    };
    await log.saveAndRun({ place: { ...log.place, put } });
    assert.deepEqual(await log.messages(), ['a', 'b']);
  });

  test('after a restore and its takeover, which takes back what came after its backup', async () => {
    const log = await exportedLog();
    log.append('a');
    await log.saveAndRun();
    log.append('b');
    const { key } = await log.save();
    log.append('undone');
    await log.command(create('later', 'later', 1));
    log.append('undone too', 1);
    await log.saveAndRun();
    const restored = await exportedLog({ restoreFrom: `${URL}/${key}`, nowMs: log.clock.ms + 1 }, log.memory);
    restored.append('c');
    await restored.save();
    await restored.takeOver();
    assert.equal((await restored.run()).records, 2);
    assert.deepEqual(await log.messages(), ['a', 'b', 'c']);
  });

  test('after the default topic got another name', async () => {
    const log = await exportedLog();
    log.append('a');
    await log.saveAndRun();
    log.parts.defaultTopic = () => 'renamed';
    log.append('b');
    await log.saveAndRun();
    assert.match(log.keys()[1], /topic=renamed/);
    assert.deepEqual(await log.messages(), ['a', 'b']);
  });

  test('with two releases of the same name, of which one deletes a topic', async () => {
    const one = await exportedLog();
    const other = await exportedLog({ url: 's3://logs/b' }, one.memory);
    for (const [name, log] of Object.entries({ one, other })) {
      await log.command(create('orders', name, 1));
      log.append(name);
      log.append(`order of ${name}`, 1);
      await log.saveAndRun();
    }
    await one.command({ delete: 'one' });
    await one.saveAndRun();
    assert.deepEqual(await one.messages(), ['one', 'order of other', 'other']);
  });

  test('of a compacted topic, with the versions that a run has seen', async () => {
    const log = await exportedLog();
    await log.configure({ 'cleanup.policy': 'compact', 'max.compaction.lag.ms': '1' });
    const set = (value: string) => log.appendRecords([{ key: Buffer.from('k'), value: Buffer.from(value) }]);
    set('v1');
    await log.saveAndRun();
    set('v2');
    set('v3');
    log.clock.ms += DAY_MS;
    await log.cleaner.compact();
    assert.deepEqual((await log.saveAndRun()).problems, []);
    assert.deepEqual(await log.messages(), ['v1', 'v3']);
    assert.equal((await log.run()).files, 0);
  });
});

describe('files go', () => {
  test("by the table's retention, not by the log's, and only those of the release", async () => {
    const log = await exportedLog();
    log.append('old');
    log.clock.ms += 3 * DAY_MS;
    log.append('new');
    await log.saveAndRun();
    const [old] = log.keys();
    const foreign = [old.replace('/c.', '/other.'), old.replace('.log-2026', '.log-2025'), `${old}.copy`];
    for (const key of foreign) log.memory.objects.set(key, Buffer.alloc(0));
    assert.deepEqual(await log.expired({ retentionMs: 3 * DAY_MS }), []);
    assert.deepEqual(await log.expired({ retentionMs: 2 * DAY_MS, topics: ['other*'] }), []);
    const expired = await log.expired({ retentionMs: 2 * DAY_MS });
    assert.deepEqual(
      expired.map(({ from, to }) => [from, to]),
      [[0, 1]],
    );
    assert.equal((await log.run({ retentionMs: 3 * DAY_MS })).removed, 0);
    assert.partialDeepStrictEqual(await log.run({ retentionMs: 2 * DAY_MS }), { removed: 1, files: 0 });
    assert.ok(foreign.every((key) => log.memory.objects.delete(key)));
    await log.command({ startAt: { ...DEFAULT_PLACE, offset: 2 } });
    assert.deepEqual((await log.saveAndRun()).problems, []);
    assert.deepEqual(await log.messages(), ['new']);
  });

  test('with their topic, also if its name is used again, but not because a backup is older than the topic', async () => {
    const log = await exportedLog();
    await log.command(create('orders', 'first', 1));
    log.append('first', 1);
    await log.saveAndRun();
    await log.command({ delete: 'first' });
    const { key } = await log.save();
    await log.command(create('orders', 'second', 1));
    log.append('second', 1);
    await log.saveAndRun();
    await log.run({ source: `${URL}/${key}` });
    assert.deepEqual(await log.messages(), ['second']);
  });

  for (const generated of [{ 'budget.topic': 'pods' }, { 'managed.by': 'pattern' }])
    test(`with a namespace's topic (${Object.keys(generated)}) only if that still had records`, async () => {
      const log = await exportedLog();
      await log.command({ format: FORMAT.pods }, create('pods', 'pods', 1, { 'budget.bytes': '-1' }));
      await log.save();
      await log.command(create('pods.a', 'expired', 2, generated), create('pods.b', 'deleted', 3, generated));
      log.append('expired', 2);
      log.append('deleted', 3);
      await log.saveAndRun();
      const { number, createdAt } = log.log.tables.atEnd.named('pods.a');
      await log.command({ startAt: { number, createdAt, offset: 1 } });
      await log.save();
      await log.command({ delete: 'expired' }, { delete: 'deleted' });
      await log.save();
      await log.command(create('pods.a', 'again', 2, generated));
      log.append('again', 2);
      await log.saveAndRun();
      assert.deepEqual(await log.messages(), ['again', 'expired']);
      for (const key of log.backups().slice(0, -1)) log.memory.objects.delete(key);
      assert.equal((await log.run()).removed, 0);
    });
});

describe('a table is never silently short', () => {
  for (const [problem, spoil] of Object.entries({
    'is missing': (objects, key) => objects.delete(key),
    'is damaged': (objects, key) => objects.set(key, Buffer.from(objects.get(key)).reverse()),
  }))
    test(`if an object ${problem}; other topics go on, and a repair fills the gap`, async () => {
      const log = await exportedLog();
      log.append('spoiled');
      const key = `${URL}/${(await log.save()).partitions[0].extents[0].key}`;
      await log.command(create('orders', 'orders', 1));
      log.append('intact', 1);
      await log.save();
      const bytes = log.memory.objects.get(key);
      spoil(log.memory.objects, key);
      for (let run = 0; run < 2; run += 1)
        assert.match((await log.run()).problems[0], RegExp(`${key} ${problem}`));
      assert.deepEqual(await log.messages(), ['intact']);
      log.memory.objects.set(key, bytes);
      assert.deepEqual((await log.run()).problems, []);
      assert.deepEqual(await log.messages(), ['intact', 'spoiled']);
    });

  test('if records expire between two runs; that is reported once', async () => {
    const log = await exportedLog();
    log.append('a');
    await log.saveAndRun();
    for (const value of 'bcd') log.append(value);
    await log.command({ startAt: { ...DEFAULT_PLACE, offset: 3 } });
    assert.match(
      (await log.saveAndRun()).problems[0],
      /^offsets 1 to 2 of topic default, partition 0 were deleted from the bucket/,
    );
    assert.deepEqual((await log.run()).problems, []);
    assert.deepEqual(await log.messages(), ['a', 'd']);
  });

  test('if records expired before the first run, which is no error', async () => {
    const [log, notes] = [await exportedLog(), []];
    for (const value of 'ab') log.append(value);
    await log.command({ startAt: { ...DEFAULT_PLACE, offset: 1 } });
    assert.deepEqual((await log.saveAndRun({ note: (text) => notes.push(text) })).problems, []);
    assert.match(notes[0], /begins at offset 1/);
  });

  test('if the release or the topic is not in the bucket, or the newest backup is damaged', async () => {
    const log = await exportedLog();
    await log.save();
    await assert.rejects(log.run({ cluster: 'other' }), /no backup of other/);
    assert.match((await log.run({ topics: ['*', 'other'] })).problems[0], /no topic other/);
    log.append('a');
    const stamp = /backups\/([^.]+)/.exec((await log.save()).key)[1];
    for (const key of log.memory.objects.keys())
      if (key.includes(stamp)) log.memory.objects.set(key, Buffer.from('?'));
    await assert.rejects(log.run(), { code: 'bucket-damaged' });
  });
});
