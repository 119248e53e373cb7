// What a pass of compaction may leave out, and when a pass is due.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch } from '../../../../src/common/batch/index.ts';
import { gzipped } from '../../../support/kafka-batches.ts';
import { keptLog, MINUTE_MS, overtake } from '../../../support/kept-log.ts';

const HOUR_MS = 60 * MINUTE_MS;
const COMPACT = { 'cleanup.policy': 'compact' };
const EAGER = { ...COMPACT, 'min.cleanable.dirty.ratio': '0' };
const TOMBSTONES = { ...EAGER, 'delete.retention.ms': String(HOUR_MS) };

const press = (log) => Object.defineProperty(log, 'isTight', { value: true });

test('each key keeps its last record, also within a batch, and records without a key stay', async () => {
  const kept = await keptLog();
  await kept.put([null, ['a', 'b', 'a'], 'ab', 'b', null, 'c']);
  await kept.configure(COMPACT);
  await kept.compactAfter(MINUTE_MS);
  assert.deepEqual(await kept.found(), ['0 null', '3 a', '4 ab', '5 b', '6 null', '7 c']);
  assert.ok(kept.partition().committed.gapsBelow > 2);
});

test('the keys of a compressed batch replace earlier ones', async () => {
  const kept = await keptLog(COMPACT);
  await kept.put(['a', 'b']);
  const records = ['a', 'c'].map((key) => ({ key: Buffer.from(key), value: Buffer.alloc(200) }));
  await kept.add(gzipped(encodeBatch(records, { timestampMs: kept.clock.nowMs, producer: null })));
  await kept.compactAfter(MINUTE_MS);
  assert.equal(kept.cleaner.figures.compactedRecords, 1);
});

test('a topic that is not compacted loses nothing beside one that is', async () => {
  const kept = await keptLog(COMPACT);
  await kept.create(1);
  for (const topic of [0, 1]) await kept.put(['a', 'a'], { topic });
  await kept.compactAfter(MINUTE_MS);
  assert.deepEqual([await kept.found(0), await kept.found(1)], [['1 a'], ['0 a', '1 a']]);
});

for (const isPressed of [false, true])
  test(`records younger than min.compaction.lag.ms stay and replace nothing${isPressed ? ', even if space is short' : ''}`, async () => {
    const kept = await keptLog({ ...EAGER, 'min.compaction.lag.ms': String(HOUR_MS) });
    if (isPressed) press(kept.log);
    await kept.put(['a', 'a', 'b']);
    kept.clock.nowMs += 30 * MINUTE_MS;
    await kept.put(['a', 'a', 'c']);
    await kept.compactAfter(29 * MINUTE_MS);
    assert.equal((await kept.found()).length, 6);
    await kept.compactAfter(2 * MINUTE_MS);
    assert.deepEqual(await kept.found(), ['1 a', '2 b', '3 a', '4 a', '5 c']);
    await kept.compactAfter(30 * MINUTE_MS);
    assert.deepEqual(await kept.found(), ['2 b', '4 a', '5 c']);
  });

test('readers get ten seconds to see every record, unless space is short', async () => {
  const kept = await keptLog(COMPACT);
  await kept.put(['a', 'a']);
  await kept.compactAfter(9000);
  assert.deepEqual(await kept.found(), ['0 a', '1 a']);
  press(kept.log);
  await kept.compactAfter(1);
  assert.deepEqual(await kept.found(), ['1 a']);
});

test('the age of a record is measured by the time that has certainly come', async () => {
  const kept = await keptLog(COMPACT);
  await kept.put(['a', 'a']);
  kept.lag.certainMs = MINUTE_MS;
  await kept.compactAfter(MINUTE_MS);
  assert.deepEqual(await kept.found(), ['0 a', '1 a']);
});

test('a record that is not committed replaces none', async () => {
  const kept = await keptLog(COMPACT);
  await kept.put(['a', 'b', 'b']);
  kept.putUncommitted('a');
  await kept.compactAfter(MINUTE_MS);
  assert.deepEqual(await kept.found(), ['0 a', '2 b', '3 a']);
});

test('a pass waits until min.cleanable.dirty.ratio of the partition is new, or an eighth if space is short', async () => {
  const kept = await keptLog({ ...COMPACT, 'min.cleanable.dirty.ratio': '0.3' });
  const passesAfter = async (count: number): Promise<number> => {
    await kept.put(Array(count).fill('0'));
    await kept.compactAfter(MINUTE_MS);
    return kept.cleaner.figures.compactions;
  };
  await kept.put([...'123456789']);
  assert.deepEqual([await passesAfter(1), await passesAfter(4), await passesAfter(1)], [1, 1, 2]);
  press(kept.log);
  assert.deepEqual([await passesAfter(1), await passesAfter(1)], [2, 3]);
});

test('a record waits no longer than max.compaction.lag.ms, however little is new', async () => {
  const settings = { 'min.cleanable.dirty.ratio': '1', 'max.compaction.lag.ms': String(HOUR_MS) };
  const kept = await keptLog({ ...COMPACT, ...settings });
  await kept.put(['a', 'b']);
  await kept.compactAfter(MINUTE_MS);
  await kept.put(['a']);
  await kept.compactAfter(HOUR_MS - MINUTE_MS);
  assert.deepEqual(await kept.found(), ['0 a', '1 b', '2 a']);
  await kept.compactAfter(2 * MINUTE_MS);
  assert.deepEqual(await kept.found(), ['1 b', '2 a']);
});

test('an idle partition is not written again, also by a new leader', async () => {
  const kept = await keptLog(EAGER);
  await kept.put(['a', 'a', 'b']);
  await kept.compactAfter(MINUTE_MS);
  const { end } = kept.log;
  await kept.compactAfter(HOUR_MS);
  kept.forget();
  await kept.compactAfter(HOUR_MS);
  assert.equal(kept.log.end, end);
});

test('more keys than a pass can hold take several passes, and none is lost', async () => {
  const kept = await keptLog(EAGER, { sizes: { keysMax: 2 } });
  await kept.put(['a', ['b', 'c', 'a'], 'd', 'b', 'e']);
  await kept.compactAfter(MINUTE_MS);
  assert.equal(kept.partition().committed.compactedBelow, 2);
  for (let pass = 0; pass < 3; pass += 1) await kept.compactAfter(MINUTE_MS);
  assert.deepEqual(await kept.found(), ['2 c', '3 a', '4 d', '5 b', '6 e']);
});

test('a tombstone stays for delete.retention.ms from the pass that left it alone, however old it is', async () => {
  const kept = await keptLog(TOMBSTONES);
  await kept.put(['a', '-a', 'b']);
  await kept.compactAfter(10 * HOUR_MS);
  await kept.compactAfter(HOUR_MS - MINUTE_MS);
  assert.deepEqual(await kept.found(), ['1 -a', '2 b']);
  await kept.compactAfter(2 * MINUTE_MS);
  assert.deepEqual(await kept.found(), ['2 b']);
  assert.equal(kept.partition().committed.tombstones, null);
});

test('later passes do not postpone the end of a tombstone, and a later tombstone gets its own time', async () => {
  const kept = await keptLog(TOMBSTONES);
  await kept.put(['a', '-a', 'b', 'c']);
  await kept.compactAfter(MINUTE_MS);
  await kept.put(['-b', 'd']);
  await kept.compactAfter(30 * MINUTE_MS);
  await kept.put(['-c', 'e']);
  await kept.compactAfter(31 * MINUTE_MS);
  assert.deepEqual(await kept.found(), ['4 -b', '5 d', '6 -c', '7 e']);
  await kept.compactAfter(HOUR_MS - MINUTE_MS);
  assert.equal((await kept.found()).length, 4);
  await kept.compactAfter(2 * MINUTE_MS);
  assert.deepEqual(await kept.found(), ['5 d', '7 e']);
});

test('tombstones go although too little is new for a pass', async () => {
  const kept = await keptLog({ ...TOMBSTONES, 'min.cleanable.dirty.ratio': '1' });
  await kept.put(['-a', 'b']);
  await kept.compactAfter(MINUTE_MS);
  await kept.put(['c']);
  await kept.compactAfter(2 * HOUR_MS);
  assert.deepEqual(await kept.found(), ['1 b', '2 c']);
});

test('the last record stays, even if it is a tombstone whose time is over', async () => {
  const kept = await keptLog(TOMBSTONES);
  await kept.put(['a', '-a', '-b']);
  for (let pass = 0; pass < 3; pass += 1) await kept.compactAfter(2 * HOUR_MS);
  assert.deepEqual(await kept.found(), ['2 -b']);
});

test('a longer delete.retention.ms also holds for tombstones that are waiting', async () => {
  const kept = await keptLog(TOMBSTONES);
  await kept.put(['-a', 'b']);
  await kept.compactAfter(MINUTE_MS);
  await kept.configure({ ...TOMBSTONES, 'delete.retention.ms': String(5 * HOUR_MS) });
  await kept.compactAfter(2 * HOUR_MS);
  assert.deepEqual(await kept.found(), ['0 -a', '1 b']);
});

for (const [when, ownerOf, name] of [
  ['while it notes the keys', ({ log }) => log.layout, 'bytesFrom'],
  ['before its pack is appended', ({ appends }) => appends, 'pack'],
])
  test(`a pass removes nothing if compaction is switched off ${when}`, async () => {
    const kept = await keptLog(COMPACT);
    await kept.put(['a', 'a', 'b']);
    overtake(ownerOf(kept), name, () => kept.configure({ 'retention.ms': '-1' }));
    await kept.compactAfter(MINUTE_MS);
    assert.deepEqual(await kept.found(), ['0 a', '1 a', '2 b']);
    assert.equal(kept.partition().committed.compactedBelow, 0);
  });

test('a pass does not reach the next partition with its number', async () => {
  const kept = await keptLog();
  await kept.create(1, COMPACT);
  await kept.put(['a', 'a', 'b'], { topic: 1 });
  overtake(kept.appends, 'pack', async () => {
    await kept.appends.command({ delete: '1' });
    await kept.create(1, {}, 'next');
    await kept.put(['x', 'y', 'z'], { topic: 1 });
  });
  await kept.compactAfter(MINUTE_MS);
  assert.deepEqual(await kept.found(1), ['0 x', '1 y', '2 z']);
});

test('a pass stops at a pack that the table has ignored, or a deleted key would come back', async () => {
  const kept = await keptLog(TOMBSTONES, { sizes: { packBytes: 1 } });
  await kept.put(['a', '-a', 'b']);
  const { pack } = kept.appends;
  kept.appends.pack = async (command, batches) => {
    kept.appends.pack = pack;
    await pack({ ...command, asOf: 0 }, batches);
  };
  for (let pass = 0; pass < 4; pass += 1) {
    await kept.compactAfter(2 * HOUR_MS);
    const found = await kept.found();
    assert.ok(!found.includes('0 a') || found.includes('1 -a'), String(found));
  }
  assert.deepEqual(await kept.found(), ['2 b']);
});

test('a pass over several packs, of which it empties some, begins where the partition starts', async () => {
  const kept = await keptLog(EAGER, { sizes: { packBytes: 800 } });
  await kept.put([...'abcdefgh']);
  await kept.compactAfter(MINUTE_MS);
  assert.ok(kept.partition().committed.packs.length > 2);
  await kept.deleteBelow(1);
  await kept.put([...'cdef']);
  await kept.compactAfter(MINUTE_MS);
  await kept.put([...'g']);
  await kept.compactAfter(MINUTE_MS);
  assert.deepEqual(await kept.found(), ['1 b', '7 h', '8 c', '9 d', '10 e', '11 f', '12 g']);
});
