// The built-in collector's reading, joining and queueing, through kills, failing disks, torn writes and lost responses.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SEED } from '../support/random.ts';
import { playStory } from './collector/story.ts';

const STORIES = Number(process.env.STORIES ?? 80);

function play(options, stories = STORIES) {
  const sums = { kills: 0, notices: 0, records: 0 };
  for (let seed = (SEED - 1) * STORIES; seed < (SEED - 1) * STORIES + stories; seed += 1)
    try {
      for (const [name, count] of Object.entries(playStory(seed, options))) sums[name] += count;
    } catch (cause) {
      throw new Error(
        `replay with: SEED=${seed + 1} STORIES=1 node --test test/simulation/collector.test.ts`,
        { cause },
      );
    }
  return sums;
}

test('each line is stored once and in order while its file exists', () => {
  const { kills, records } = play({});
  assert.ok(kills >= STORIES && records >= 100 * STORIES, `${kills} kills, ${records} records`);
});

test('under a limit that changes, each line is stored once or reported once, and the last ones are stored', () => {
  const stories = Math.ceil(STORIES / 4);
  assert.ok(play({ isLimited: true, steps: 200 }, stories).notices >= stories / 2);
});

test('where files are deleted early, no line is repeated, and each loss has a notice', () => {
  assert.ok(play({ losesFiles: true }).notices >= STORIES / 2);
});
