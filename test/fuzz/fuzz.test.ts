// The short form: runs each target with two fixed seeds. `npm run fuzz` draws new ones.
import { test } from 'node:test';
import { SEED } from '../support/random.ts';
import { fuzz } from './runner.ts';
import { TARGETS } from './targets.ts';

for (const target of TARGETS)
  for (const seed of [SEED, SEED + 1])
    test(`${target.name}, seed ${seed}: ${target.about}`, async () => {
      await fuzz(target, { seed, cases: target.shortCases });
    });
