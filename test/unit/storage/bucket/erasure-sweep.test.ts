// Erasure after a restore, when the older records are in the folder of another log.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { choicesIn, findBackup, seedOf } from '../../../../src/storage/bucket/index.ts';
import { unavailable } from '../../../../src/storage/bucket/store.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { create } from '../../../support/erasure.ts';
import { erasedLog } from './erased-log.ts';

const LARGE = 300_000;
const folderOf = ({ log }) => log.tables.committed.bucket.folder;
const lost = (log) => ({ lost: [folderOf(log)] });
const keysOf = (log) =>
  [...log.memory.objects.keys()].filter((key) => key.startsWith(`${URL}/${folderOf(log)}/`));

/** The secret is in an object of the default topic, in a shared one, and in an index. */
async function original() {
  const log = await erasedLog();
  await log.command(create('orders', 'orders', 1));
  for (const sizeBytes of [1, LARGE]) {
    log.append('hunter2');
    if (sizeBytes === LARGE) log.append('living'.padEnd(LARGE));
    log.append('order'.padEnd(sizeBytes), 1);
    await log.save();
  }
  for (const [name, text] of [
    ['default.0', 'hunter2'],
    ['orders.0', 'order'],
  ])
    log.memory.objects.set(`${URL}/${folderOf(log)}/index/1.1/${name}/0_2`, Buffer.from(text));
  assert.equal((await log.copies()).length, 3);
  return log;
}

async function restored(from, { url = URL, cluster = 'c' } = {}) {
  const log = await erasedLog(
    { url, restoreFrom: `${URL}/${folderOf(from)}`, nowMs: from.clock.ms + 1 },
    from.memory,
  );
  log.parts.settings.cluster = cluster;
  await log.save();
  await log.trim(2);
  return log;
}

async function assertErased(log, scope = {}) {
  assert.deepEqual(await log.erase('default', scope), []);
  assert.deepEqual(await log.copies(), []);
  assert.deepEqual([await log.living(0), await log.living(1)], [['living'], ['order', 'order']]);
}

test('after a restore, an erasure of lines names the original folder, and cleans it once that is lost', async () => {
  const first = await original();
  const log = await erasedLog(
    { restoreFrom: `${URL}/${folderOf(first)}`, nowMs: first.clock.ms + 1 },
    first.memory,
  );
  await log.save();
  await log.configure({ 'otlp.format': 'line' });
  await log.eraser.beginLines({
    lines: [{ topic: 'default', topicId: 'default', partition: 0, offsets: [0, 1] }],
  });
  assert.match((await log.finish()).join(), /--lost log-/);
  await log.eraser.beginLines({ lines: [], ...lost(first) });
  assert.deepEqual([await log.finish(), await log.copies()], [[], []]);
  assert.deepEqual(await log.living(0), ['[erased]', '[erased]', 'living']);
});

test('a folder that is named as lost while an erasure of lines runs is cleaned, and naming it again changes nothing', async () => {
  const first = await original();
  const log = await erasedLog(
    { restoreFrom: `${URL}/${folderOf(first)}`, nowMs: first.clock.ms + 1 },
    first.memory,
  );
  await log.save();
  await log.configure({ 'otlp.format': 'line' });
  const lines = [{ topic: 'default', topicId: 'default', partition: 0, offsets: [0, 1] }];
  await log.eraser.beginLines({ lines });
  await log.eraser.beginLines({ lines, ...lost(first) });
  assert.equal((await log.eraser.planLines({ lines, ...lost(first) })).isRepeat, true);
  assert.deepEqual([await log.finish(), await log.copies()], [[], []]);
});

for (const restores of [1, 2])
  test(`after ${restores} restores, a log erases in the lost folders, and other records stay readable`, async () => {
    const first = await original();
    const last = restores === 1 ? first : await restored(first);
    const log = await restored(last);
    const scope = { lost: [...new Set([first, last].map(folderOf))] };
    const { backups } = await log.eraser.plan('default', scope);
    assert.deepEqual(
      [backups.length, backups.at(-1)],
      [restores + 1, { url: `${URL}/${folderOf(first)}`, count: 2 }],
    );
    await assertErased(log, scope);
    assert.ok(keysOf(first).some((key) => key.includes('/index/1.1/orders.0/')));
    const { stores } = log.memory;
    await assert.rejects(seedOf(stores, await findBackup(stores, `${URL}/${folderOf(first)}`)), /is missing/);
    const [choice, ...others] = await choicesIn(stores, URL, 'c');
    assert.ok(choice.backup.key.startsWith(folderOf(log)) && others.length === 0);
    await log.command({ delete: 'orders' });
    assert.deepEqual(await log.erase('orders', scope), []);
    assert.deepEqual(
      keysOf(first).filter((key) => key.includes('orders')),
      [],
    );
  });

test('an erasure keeps the objects of its topic that have only living records, and those that only the lost log had', async () => {
  const first = await original();
  first.append('later'.padEnd(LARGE));
  await first.save();
  const log = await restored(first);
  await log.command({ delete: 'orders' });
  assert.deepEqual(await log.erase('default', lost(first)), []);
  assert.deepEqual(await log.living(), ['living', 'later']);
  assert.ok(keysOf(first).some((key) => key.includes('/partitions/orders-0/')));
});

test('records from after a restore are erased without the other log, in both logs', async () => {
  const first = await original();
  const trial = await restored(first);
  for (const [log, other] of [
    [trial, first],
    [first, trial],
  ]) {
    const before = keysOf(other);
    await log.command(create('later', 'later', 2), { delete: 'later' });
    assert.deepEqual(await log.erase('later'), []);
    assert.deepEqual(keysOf(other), before);
  }
});

for (const other of [{}, { url: 's3://logs/b' }, { cluster: 'trial' }])
  test(`a log restored with ${JSON.stringify(other)} erases in its origin only if that is named as lost`, async () => {
    const first = await original();
    const log = await restored(first, other);
    const before = keysOf(first);
    assert.match((await log.eraser.plan('default')).remaining.join(), /may still run/);
    assert.match((await log.erase()).join(), new RegExp(`may still run.*--lost ${folderOf(first)}`));
    assert.deepEqual(keysOf(first), before);
    assert.deepEqual(await first.living(), ['hunter2', 'hunter2', 'living']);
    await assert.rejects(log.erase('default', { lost: [folderOf(log)] }), /was not restored from/);
    await assertErased(log, { lost: [folderOf(first)] });
  });

test('an origin that saves after the request is left alone', async () => {
  const first = await original();
  const log = await restored(first);
  await log.eraser.begin('default', lost(first));
  first.append('alive');
  await first.save();
  const before = keysOf(first);
  assert.match((await log.finish()).join(), /may still run/);
  assert.deepEqual(keysOf(first), before);
});

for (const source of ['the origin', 'this log'])
  test(`a log that is restored from ${source} after the request is named, and keeps its records`, async () => {
    const first = await original();
    const log = await restored(first);
    await log.eraser.begin('default', lost(first));
    const trial = await restored(source === 'this log' ? log : first, { cluster: 'trial' });
    assert.match((await log.finish()).join(), new RegExp(`pins/${folderOf(trial)}.json.gz keeps`));
    assert.deepEqual(await trial.living(), ['hunter2', 'hunter2', 'living']);
    for (const key of log.memory.objects.keys())
      if (key.includes(folderOf(trial))) log.memory.objects.delete(key);
    await assertErased(log, lost(first));
  });

test('a folder that the log may only read is named, and one that is gone is not', async (t) => {
  const first = await original();
  const log = await restored(first);
  const { objects } = log.memory;
  const remove = objects.delete.bind(objects);
  t.mock.method(objects, 'delete', (key) => {
    if (key.includes(folderOf(first))) throw unavailable('AccessDenied');
    return remove(key);
  });
  await log.command({ delete: 'orders' });
  assert.deepEqual(await log.erase('default', lost(first)), ['AccessDenied']);
  keysOf(first).forEach(remove);
  assert.deepEqual(await log.erase(), []);
});
