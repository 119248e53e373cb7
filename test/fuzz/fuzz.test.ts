// The short form: runs each target with a fixed seed. `npm run fuzz` draws new ones.
import { test } from 'node:test';
import { SEED } from '../support/random.ts';
import { fuzz } from './runner.ts';
import { TARGETS } from './targets.ts';

for (const target of TARGETS)
  test(`${target.name}, seed ${SEED}: ${target.about}`, async () => {
    await fuzz(target, { seed: SEED, cases: target.shortCases });
  });
