// One seed of each mode of the simulation. test/simulation has all the others.
import assert from 'node:assert/strict';
import { simulate } from '../simulation/simulation.ts';
import { testsInThread } from '../support/thread-tests.ts';

const test = testsInThread(import.meta.url);

const MODES = {
  'the protocol on a disk': {},
  'the protocol on a model of the log': { log: 'model' },
  'the service': { service: true },
  'retention and compaction': { service: true, packs: true },
  'a bucket': { service: true, packs: true, bucket: true },
} as const;

for (const [name, mode] of Object.entries(MODES))
  test(`${name}: every invariant holds under random faults`, async () => {
    const { committed } = await simulate({ seed: 101, steps: 8000, ...mode });
    assert.ok(committed > 10, `only ${committed} records were committed`);
  });
