// Runs topics of every kind with a bucket that fails, under random faults.
import assert from 'node:assert/strict';
import { testsInThread } from '../support/thread-tests.ts';
import { simulate } from './simulation.ts';

const test = testsInThread(import.meta.url);

const SEEDS = 8;
const STEPS = 12_000;

test('every logger serves what is kept, and every backup is one state of the log', async () => {
  for (let seed = 1; seed <= SEEDS; seed += 1)
    await simulate({ seed, steps: STEPS, service: true, packs: true, bucket: true });
});

test('a seed with a bucket replays exactly', async () => {
  const run = () => simulate({ seed: 3, steps: STEPS / 3, service: true, packs: true, bucket: true });
  assert.deepEqual(await run(), await run());
});
