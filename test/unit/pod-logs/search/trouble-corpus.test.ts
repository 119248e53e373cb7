// The recorded output of real programs, failing and healthy: test/fixtures/trouble.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { storiesOf } from '../../../fixtures/trouble/program.ts';
import { END_MS, loggerWith, troubleOf } from '../../../support/trouble.ts';

for (const set of ['first', 'second', 'third', 'fourth', 'fifth', 'sixth'])
  test(`of the ${set} set of the real programs, exactly the failing ones are listed, with their causes`, async () => {
    const { PROGRAMS } = await import(`../../../fixtures/trouble/${set}.ts`);
    const recorded = await import(`../../../fixtures/trouble/${set}.json`, { with: { type: 'json' } });
    using logger = loggerWith(storiesOf(PROGRAMS, recorded.default, END_MS));
    await logger.index();
    const { trouble } = await troubleOf(logger);
    const wrong = Object.entries(PROGRAMS).flatMap(([name, { cause }]) => {
      const row = trouble.find(({ workload }) => workload === name);
      const isRight = cause ? row && row.ended === undefined && cause.test(row.cause) : row === undefined;
      return isRight ? [] : `${name}: ${row?.cause ?? 'not listed'}`;
    });
    assert.deepEqual(wrong, []);
  });
