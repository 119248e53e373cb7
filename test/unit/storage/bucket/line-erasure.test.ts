// What an erasure of lines changes in the bucket when it meets another erasure, a restore or a lost backup.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { standInExtents } from '../../../../src/storage/bucket/stand-in.ts';
import { erasureIn, requestedIn } from '../../../../src/storage/log/index.ts';
import { URL } from '../../../support/bucket-leader.ts';
import { erasedLog } from './erased-log.ts';

const lineAt = (offset: number) => ({
  lines: [{ topic: 'default', topicId: 'default', partition: 0, offsets: [offset] }],
});

async function savedLine(...given: Parameters<typeof erasedLog>) {
  const log = await erasedLog(...given);
  await log.configure({ 'otlp.format': 'line' });
  log.append('hunter2');
  await log.save();
  return log;
}

test('a later erasure takes over lines that are overwritten on the volume, but not yet in the bucket', async () => {
  const { eraser, cleaner, log } = await savedLine();
  await eraser.beginLines(lineAt(0));
  await cleaner.erase();
  await eraser.begin('deleted', { deleted: true });
  const names = requestedIn(erasureIn(log.tables.committed)).map(({ name }) => name);
  assert.deepEqual(names, ['default', 'deleted']);
});

test('after a restore, the original folder is reported only for lines that it has', async () => {
  const first = await savedLine();
  const restoreFrom = `${URL}/${first.log.tables.committed.bucket.folder}`;
  const { eraser } = await savedLine({ restoreFrom, nowMs: first.clock.ms + 1 }, first.memory);
  assert.match((await eraser.planLines(lineAt(0))).remaining.join(), /--lost log-/);
  assert.deepEqual((await eraser.planLines(lineAt(1))).remaining, []);
});

for (const [when, standsIn, erasure, topic] of [
  ['before the sweep', false, { id: 1 }],
  ['after a sweep that left a copy', false, { id: 1, remaining: ['a copy'] }],
  ['after a complete sweep', true, { id: 1, remaining: [] }],
  ['after an earlier erasure that left a copy', false, { id: 2, remaining: [] }],
  ['after an earlier erasure that was complete', true, { id: 2 }, { isDone: true }],
])
  test(`${when}, an earlier backup ${standsIn ? 'stands' : 'does not stand'} in for a lost one`, async () => {
    const earlier = await (await savedLine()).save();
    const cut = {
      partitions: [{ id: 'default-0', start: 0, gapsBelow: 0, packs: [], packedBelow: 1, end: 1 }],
    };
    const topics = [{ name: 'default', lines: { 'default-0': '' }, request: 1, ...topic }];
    const [{ extents }] = await standInExtents(
      cut,
      earlier,
      { key: 'lost', timeMs: 0 },
      { ...erasure, topics },
    );
    assert.deepEqual(
      extents.map(({ key }) => key),
      [standsIn ? earlier.partitions[0].extents[0].key : 'lost'],
    );
  });
