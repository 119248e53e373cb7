// Runs the service and Kafka's handlers under random faults, with fixed seeds. The mutants of test/mutants/service.ts show what they find.
import assert from 'node:assert/strict';
import { testsInThread } from '../support/thread-tests.ts';
import { SERVICE_SEEDS } from './service/seeds.ts';
import { simulate, WIDE_SEEDS_FROM } from './simulation.ts';

const test = testsInThread(import.meta.url);

const STEPS = 20_000;
const PACK_SEEDS = [1, 2, 3, 8];
/** A run that makes no progress in this many records checks nothing. */
const RECORDS_MIN = 100;

test('every answer of the service agrees with the model of the committed log', async () => {
  let committed = 0;
  for (let seed = 1; seed <= SERVICE_SEEDS; seed += 1)
    committed += (await simulate({ seed, steps: STEPS, service: true })).committed;
  assert.ok(committed > SERVICE_SEEDS * RECORDS_MIN, `only ${committed} records were committed`);
});

test('topics keep what their settings say, on every logger', async () => {
  for (const seed of PACK_SEEDS) {
    const { committed } = await simulate({ seed, steps: STEPS, service: true, packs: true });
    assert.ok(committed > RECORDS_MIN, `only ${committed} records were committed`);
  }
});

test('partitions with numbers above 511 are served, packed, merged, saved and restored like others', async () => {
  const modes = [
    [0, {}],
    [5, { packs: true }],
    [5, { packs: true, bucket: true }],
  ] as const;
  for (const [after, mode] of modes) {
    const seed = WIDE_SEEDS_FROM + after;
    const { committed } = await simulate({ seed, steps: STEPS / 5, service: true, ...mode });
    assert.ok(committed > RECORDS_MIN / 5, `only ${committed} records were committed`);
  }
});

test('a seed with the service replays exactly', async () => {
  const run = () => simulate({ seed: 11, steps: STEPS / 4, service: true });
  assert.deepEqual(await run(), await run());
});
