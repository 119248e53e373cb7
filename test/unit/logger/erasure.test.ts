import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import {
  DEFAULT_PLACE,
  ERASURE_SETTINGS,
  erasedBelow,
  erasureIn,
  noteErasure,
  settingsOf,
} from '../../../src/storage/log/index.ts';
import { withOwner } from '../../../src/storage/operations/ownership.ts';
import { infoOf } from '../../../src/storage/operations/topics.ts';
import { cleanedLog } from '../../support/cleaned-log.ts';
import { eraserFor, keyedBatch } from '../../support/erasure.ts';

async function requested(more = {}) {
  const parts = await cleanedLog();
  await parts.write(3);
  await parts.deleteBelow(2);
  const eraser = eraserFor(parts, more);
  await eraser.begin('default');
  await parts.cleaner.erase();
  return { ...parts, eraser };
}

test('a refused request changes nothing, and a log that has never had packs can be erased', async () => {
  const parts = await cleanedLog();
  const eraser = eraserFor(parts);
  await parts.write(1);
  await assert.rejects(eraser.begin('gone'), { code: 'unknown-topic' });
  assert.deepEqual([parts.log.end, (await eraser.state()).topic], [1, null]);
  await eraser.begin('gone', { deleted: true });
  assert.equal((await eraser.state()).topic, 'gone');
});

test('the state names each logger that is not done, and why it cannot be reached', async () => {
  const call = async (id: string) => (id === 'down' || id === 'mute' ? assert.fail() : id === 'done');
  const members = ['self', 'done', 'down', 'mute'];
  const { eraser } = await requested({ members, connected: ['done', 'mute', 'leaving'], call });
  const { remaining, ...state } = await eraser.state();
  assert.deepEqual(state, { topic: 'default', below: [2], pending: ['leaving', 'self'], erasesLines: false });
  assert.match(remaining.join('\n'), /^down is down, .*\nmute does not answer$/);
});

test('while the bucket is unusable, nothing is pending, and the state names what waits for it', async () => {
  const warnings = [{ code: 'backup-old', message: 'old' }];
  const { eraser } = await requested({ members: ['self', 'other'], call: async () => false, warnings });
  assert.deepEqual((await eraser.state()).pending, ['other', 'self']);
  warnings.push({ code: 'bucket-unusable', message: 'self cannot use the bucket' });
  const { pending, remaining } = await eraser.state();
  assert.deepEqual([pending, remaining], [[], ['other, self must wait: self cannot use the bucket']]);
});

test('a volume is done only without old segments, index and quarantine, and a later quarantine stays', async (t) => {
  const dataDir = mkdtempSync(`${tmpdir()}/dlog-erasure-`);
  t.after(() => rmSync(dataDir, { recursive: true }));
  for (const name of ['log', 'quarantine-1', 'replaced-2']) mkdirSync(`${dataDir}/${name}`);
  const world = { dataDir, catchUp: 'current', isIndexErased: true };
  const parts = await requested(world);
  const segment = `${dataDir}/log/00000000000000000000.log`;
  const after = async (eraser = parts.eraser) => {
    await eraser.cleanVolume();
    return [(await eraser.state()).pending.length === 0, readdirSync(dataDir).sort()];
  };
  const untouched = [false, ['log', 'quarantine-1', 'replaced-2']];
  writeFileSync(segment, '');
  assert.deepEqual(await after(), untouched);
  rmSync(segment);
  for (const change of [{ catchUp: 'behind' }, { catchUp: 'current', isIndexErased: false }]) {
    Object.assign(world, change);
    assert.deepEqual(await after(), untouched);
  }
  world.isIndexErased = true;
  assert.deepEqual(await after(), [true, ['erased', 'log']]);
  world.isIndexErased = false;
  assert.deepEqual(
    (await parts.eraser.state()).pending,
    ['self'],
    "a new leader waits for the bucket's index",
  );
  world.isIndexErased = true;
  mkdirSync(`${dataDir}/quarantine-3`);
  assert.deepEqual(await after(eraserFor(parts, world)), [true, ['erased', 'log', 'quarantine-3']]);
});

test('the log remembers the last thousand topics', async () => {
  const { eraser, log } = await requested();
  for (let at = 0; at < 1001; at += 200) {
    const names = Array.from({ length: Math.min(200, 1001 - at) }, (_, one) => `topic-${at + one}`);
    await eraser.beginLines({
      lines: names.map((topic) => ({ topic, topicId: topic, partition: 0, offsets: [0] })),
    });
  }
  const { topics } = erasureIn(log.tables.committed);
  assert.deepEqual([topics.length, topics[0].name], [1000, 'topic-1']);
});

test('clients neither see the settings of an erasure, nor replace them', () => {
  const hidden = Object.fromEntries(ERASURE_SETTINGS.map((name) => [name, '{}']));
  const settings = settingsOf({ ...hidden, 'retention.ms': '1' }, 'LogAppendTime');
  assert.deepEqual(withOwner(settings, {}, true), hidden);
  const partitions = [{ index: 0, offsets: { first: 0, commit: 0 } }];
  assert.deepEqual(infoOf({ partitions, settings }).settings, { 'retention.ms': '1' });
});

test('a stored erasure whose tombstones a leader of 0.6.0 has skipped is reported, and can be repeated', async () => {
  const parts = await cleanedLog();
  await parts.configure({ 'cleanup.policy': 'compact' });
  await parts.add(keyedBatch(parts.clock.nowMs, 'ann=hunter2', 'ann'));
  const eraser = eraserFor(parts);
  await eraser.begin('default');
  const { id } = erasureIn(parts.log.tables.committed);
  await parts.appends.command(noteErasure('progress', { id, below: parts.log.end }));
  assert.match((await eraser.state()).remaining.join('\n'), /^a leader before 0.7.0 .*erase again$/);
  assert.equal((await eraser.plan('default')).isRepeat, false);
  await eraser.begin('default');
  await parts.cleaner.erase();
  assert.deepEqual((await eraser.state()).remaining, []);
});

test('a start that a leader of 0.11.0 has retired still counts', async () => {
  const parts = await cleanedLog();
  const { log, appends } = parts;
  await parts.write(10);
  await appends.command({ startAt: { ...DEFAULT_PLACE, offset: 4, asOf: log.end } });
  await parts.deleteBelow(6);
  const eraser = eraserFor(parts);
  await eraser.begin('default');
  const erasure = () => erasureIn(log.tables.committed);
  const [topic] = erasure().topics;
  const [partition] = Object.keys(topic.starts);
  const topics = [{ ...topic, starts: { [`retired:${partition}`]: 6 } }];
  const progress = { ...erasure(), below: log.end, remaining: [], topics, retiredBelow: log.end };
  await appends.command(noteErasure('progress', progress));
  assert.deepEqual([erasedBelow(erasure(), partition), (await eraser.state()).below], [6, [6]]);

  const { end } = log;
  await eraser.begin('default');
  assert.equal(log.end, end, 'it is not repeated');
  await eraser.begin('other', { deleted: true });
  assert.equal(erasedBelow(erasure(), partition), 6);
  await parts.deleteBelow(7);
  await eraser.begin('default');
  assert.deepEqual(erasure().topics.at(-1).starts, { [partition]: 7 });
});
