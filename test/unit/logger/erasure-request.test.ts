import assert from 'node:assert/strict';
import { test } from 'node:test';
import { DEFAULT_PLACE, erasureIn, noteErasure, topicsIn } from '../../../src/storage/log/index.ts';
import { cleanedLog } from '../../support/cleaned-log.ts';
import { create, eraserFor, keyedBatch } from '../../support/erasure.ts';
import { nextBatch } from '../../support/log-fixture.ts';

/** The default topic has the offsets 0 to 9, of which those below 4 have expired. */
async function expiredLog() {
  const parts = await cleanedLog();
  const { log, appends } = parts;
  await parts.write(10);
  await appends.command({ startAt: { ...DEFAULT_PLACE, offset: 4, asOf: log.end } });
  const eraser = eraserFor(parts);
  async function assertRefused(code: string, name: string, scope = {}) {
    const { end } = log;
    await assert.rejects(eraser.plan(name, scope), { code });
    await assert.rejects(eraser.begin(name, scope), { code });
    assert.equal(log.end, end);
  }
  return { ...parts, eraser, assertRefused, command: appends.command };
}

test('a mistyped name, records that only expired, and the audit are refused', async () => {
  const { assertRefused, command } = await expiredLog();
  await assertRefused('unknown-topic', 'defualt');
  await assertRefused('unknown-topic', 'defualt', { through: 1 });
  await assertRefused('nothing-to-erase', 'default');
  await command(create('__audit', 'audit', 1, { 'managed.by': 'logger' }));
  for (const scope of [{}, { deleted: true }, { through: 0 }])
    await assertRefused('forbidden', '__audit', scope);
});

test('an offset is refused if it is ambiguous, or if no trim can delete just what was named', async () => {
  const { assertRefused, command, eraser, configure } = await expiredLog();
  await command({ create: { name: 'wide', id: 'wide', numbers: [1, 2] } });
  await assertRefused('invalid-request', 'wide', { through: 0 });
  await assertRefused('unknown-partition', 'wide', { through: 0, partition: 2 });
  await assertRefused('offset-out-of-range', 'default', { through: 10 });
  await assertRefused('invalid-request', 'default', { from: 5, through: 6 });
  await assertRefused('invalid-request', 'default', { from: 0 });
  await assert.rejects(eraser.begin('default', { through: 4 }), /can still be read/);
  await configure({ 'cleanup.policy': 'compact' });
  await assertRefused('invalid-request', 'default', { through: 6 });
});

test('a plan tells named offsets from expired ones, and changes nothing', async () => {
  const { eraser, log } = await expiredLog();
  const { end } = log;
  const [{ first, erased, expired }] = (await eraser.plan('default', { through: 6 })).partitions;
  assert.deepEqual([first, erased, expired], [4, [{ from: 4, to: 7 }], [{ from: 0, to: 4 }]]);
  assert.equal(log.end, end);
});

test('an offset counts only in its partition', async () => {
  const { command, eraser, add, log } = await expiredLog();
  await command({ create: { name: 'wide', id: 'wide', numbers: [1, 2] } });
  for (const topic of [1, 2]) await add(nextBatch(log, { values: ['a'], topic }));
  const { partitions } = await eraser.plan('wide', { through: 0, partition: 1 });
  assert.deepEqual(
    partitions.map(({ erased }) => erased),
    [[], [{ from: 0, to: 1 }]],
  );
});

test('what was deleted in pods.shop-2 is no part of an erasure of pods.shop', async () => {
  const { assertRefused, command, add, log, eraser } = await expiredLog();
  await command(create('pods.shop', 'one', 1), create('pods.shop-2', 'two', 2));
  await add(nextBatch(log, { values: ['a'], topic: 2, timestampMs: 1_000_000 }));
  await command({ startAt: { number: 2, createdAt: log.tables.atEnd.withId('two').createdAt, offset: 1 } });
  await assertRefused('nothing-to-erase', 'pods.shop');
  await command({ delete: 'two' });
  await eraser.begin('pods.shop-2');
  await assertRefused('nothing-to-erase', 'pods.shop');
  await command({ delete: 'one' });
  await eraser.begin('pods.shop');
  assert.deepEqual(
    erasureIn(log.tables.committed).topics.map(({ deleted }) => deleted.map(({ id }) => id)),
    [['two'], ['one']],
  );
});

test('a topic that the leader has deleted by itself is erased only if that is asked for', async () => {
  const { assertRefused, command, eraser } = await expiredLog();
  await command(create('pods.a', 'a', 1), create('pods.b', 'b', 2, { 'budget.topic': 'pods' }));
  await command({ delete: 'a', keepsOffsets: true }, { delete: 'b' });
  for (const name of ['pods.a', 'pods.b']) {
    await assertRefused('unknown-topic', name);
    await eraser.begin(name, { deleted: true });
  }
});

test('a snapshot remembers trims and deleted topics', async () => {
  const { command, deleteBelow, log } = await expiredLog();
  await command(create('gone', 'id', 1), { delete: 'id' });
  for (const offset of [5, 7]) await deleteBelow(offset);
  const tables = topicsIn(await log.cut('default', 0).tables()).copy();
  assert.deepEqual(tables.packs.of(DEFAULT_PLACE).trimmed, [{ from: 4, to: 7 }]);
  assert.partialDeepStrictEqual(tables.deletedTopics, [{ name: 'gone', id: 'id' }]);
});

test('a second request begins an erasure only if more was deleted, or if the first left a copy', async () => {
  const { eraser, deleteBelow, cleaner, command, log } = await expiredLog();
  const begins = async (name = 'default', scope = {}) => {
    const { end } = log;
    await eraser.begin(name, scope);
    const hasBegun = log.end > end;
    await cleaner.erase();
    return hasBegun;
  };
  await deleteBelow(6);
  assert.deepEqual(
    [await begins(), await begins(), await begins('default', { through: 5 })],
    [true, false, false],
  );
  assert.deepEqual(
    [await begins('gone', { deleted: true }), await begins('gone'), await begins()],
    [true, false, false],
  );
  assert.equal((await eraser.state('default')).topic, 'default');
  await deleteBelow(7);
  assert.ok(await begins());
  const { id, below } = erasureIn(log.tables.committed);
  await command(noteErasure('progress', { id, below, remaining: ['a pin'] }));
  await begins('other', { deleted: true });
  assert.ok(await begins());
});

test('a compacted topic needs a tombstone, and a new one for each further erasure', async () => {
  const { assertRefused, configure, add, eraser, cleaner, clock } = await expiredLog();
  await configure({ 'cleanup.policy': 'compact' });
  await add(keyedBatch(clock.nowMs, 'ann=1', 'bob=1', 'bob=2'));
  await assertRefused('nothing-to-erase', 'default');
  for (const key of ['ann', 'bob']) {
    await add(keyedBatch(clock.nowMs, key));
    assert.equal((await eraser.plan('default')).isRepeat, false);
    await eraser.begin('default');
    await cleaner.erase();
    await add(keyedBatch(clock.nowMs, 'cy=1'));
    assert.equal((await eraser.plan('default')).isRepeat, true);
  }
});

test('the key of a tombstone is erased once compaction has removed it', async () => {
  const { configure, add, eraser, cleaner, clock, command, log } = await expiredLog();
  await configure({ 'cleanup.policy': 'compact' });
  await add(keyedBatch(clock.nowMs, 'ann=1', 'ann'));
  const pass = (more) => command({ compacted: { ...DEFAULT_PLACE, asOf: log.end, below: 12, ...more } });
  await eraser.begin('default');
  await cleaner.erase();
  assert.equal((await eraser.plan('default')).isRepeat, true);
  await pass({ tombstones: { below: 12, sinceMs: clock.nowMs } });
  await pass({});
  assert.equal((await eraser.plan('default')).isRepeat, false);
});

test('an erasure that 0.6.0 has requested can be requested again', async () => {
  const { eraser, command, log } = await expiredLog();
  const topics = [
    { name: 'gone', at: 5, starts: {} },
    { name: 'default', at: 5, starts: { 'default-0': 3 } },
  ];
  await command(noteErasure('request', { id: log.end, topics }));
  assert.equal((await eraser.plan('gone')).deletedBelow, 5);
  assert.partialDeepStrictEqual(await eraser.plan('default'), {
    deletedBelow: 0,
    partitions: [{ erased: [{ from: 0, to: 3 }] }],
  });
});
