import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ConfigError } from '../../../../src/common/lib/settings.ts';
import { matchesAny, readSettings } from '../../../../src/pod-logs/shipping/settings.ts';
import { SEED } from '../../../support/random.ts';

test('a pattern matches the same names as its regular expression', async () => {
  const textOf = (letters: string) => fc.string({ unit: fc.constantFrom(...letters), maxLength: 5 });
  await fc.assert(
    fc.property(
      textOf('ab**'),
      textOf('ab'),
      (pattern, name) =>
        matchesAny([pattern], name) === new RegExp(`^${pattern.replaceAll('*', '.*')}$`).test(name),
    ),
    { seed: SEED, numRuns: 3000 },
  );
});

test('a missing or damaged file of settings is a mistake in the settings', () => {
  for (const argument of [
    undefined,
    `--config=${import.meta.filename}.gone`,
    `--config=${import.meta.filename}`,
  ])
    assert.throws(() => readSettings(argument), ConfigError);
});
