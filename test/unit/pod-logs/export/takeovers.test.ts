import assert from 'node:assert/strict';
import { test } from 'node:test';
import { folderOf } from '../../../../src/storage/bucket/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { DAY_MS, exportedLog } from './table.ts';

/** An original whose table has `before` and `order` from the restored backup, and `after`. The copy has deleted the orders. */
async function originalAndCopy() {
  const original = await exportedLog();
  await original.command({ create: { name: 'orders', id: 'orders', numbers: [1], settings: [] } });
  original.append('before');
  original.append('order', 1);
  await original.saveAndRun();
  const { key } = await original.save();
  const restore = async (url: string, from = `${URL}/${key}`) => {
    const log = await exportedLog({ url, restoreFrom: from, nowMs: original.clock.ms + 1 }, original.memory);
    return { ...log, backup: await log.save() };
  };
  const copy = await restore('s3://logs/copy');
  original.append('after');
  await original.saveAndRun();
  await copy.command({ delete: 'orders' });
  copy.append('copy');
  return { original, copy, restore, folder: folderOf(key), copyKey: (await copy.save()).key };
}

const EXPIRING = (log) => ({ retentionMs: DAY_MS, now: () => log.clock.ms + 3 * DAY_MS });

test('a trial neither removes nor adds a file, and says what to do', async () => {
  const { original, copy } = await originalAndCopy();
  const keys = original.keys();
  for (const more of [{}, EXPIRING(copy)])
    assert.match((await copy.run(more)).problems.join(), /was restored from log-.* --take-over/);
  assert.deepEqual(original.keys(), keys);
  assert.deepEqual((await original.run()).problems, []);
});

test('a trial fills a table of its own', async () => {
  const { copy } = await originalAndCopy();
  const place = copy.memory.stores('s3://logs/other-table');
  assert.partialDeepStrictEqual(await copy.run({ place }), { records: 2, problems: [] });
});

test('after a takeover, only the new log changes the table, until the original takes it back', async () => {
  const { original, copy, folder } = await originalAndCopy();
  assert.deepEqual((await copy.takeOver()).from, [folder]);
  assert.deepEqual(await copy.messages(), ['after', 'before', 'order']);
  assert.deepEqual((await copy.run()).problems, []);
  assert.match((await original.run()).problems.join(), /has taken over/);
  assert.deepEqual(await copy.messages(), ['before', 'copy']);

  await original.takeOver();
  assert.partialDeepStrictEqual(await original.run(), { records: 2, problems: [] });
  await copy.run(EXPIRING(copy));
  assert.deepEqual(await copy.messages(), ['after', 'before', 'order']);
});

test('a takeover passes on neither to a trial of the new log, nor to a second restore', async () => {
  const { copy, restore, copyKey } = await originalAndCopy();
  await copy.takeOver();
  await copy.run();
  const [trial, second] = [
    await restore('s3://logs/trial', `s3://logs/copy/${copyKey}`),
    await restore('s3://logs/2'),
  ];
  for (const log of [trial, second]) assert.equal((await log.run(EXPIRING(log))).removed, 0);

  await second.takeOver();
  await copy.run(EXPIRING(copy));
  assert.deepEqual(await copy.messages(), ['before']);
});

test("a restored log that has exported without a takeover, as in 0.5.0, goes on but keeps the original's files", async () => {
  const { copy } = await originalAndCopy();
  await copy.takeOver();
  await copy.run();
  for (const key of copy.memory.objects.keys())
    if (key.includes('_takeovers')) copy.memory.objects.delete(key);
  const notes = [];
  copy.append('new');
  assert.deepEqual((await copy.saveAndRun({ note: (text) => notes.push(text) })).problems, []);
  assert.deepEqual(await copy.messages(), ['before', 'copy', 'new']);
  assert.match(notes.join(), /--take-over/);
  await copy.run(EXPIRING(copy));
  assert.deepEqual(await copy.messages(), ['before']);
});

test('a trial under another name takes nothing over', async () => {
  const { original, copy } = await originalAndCopy();
  copy.parts.settings.cluster = 'trial';
  copy.append('more');
  await copy.save();
  assert.partialDeepStrictEqual(await copy.takeOver(), { release: 'trial', from: [] });
  assert.deepEqual((await original.run()).problems, []);
});
