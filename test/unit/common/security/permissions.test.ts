import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { selects } from '../../../../src/common/security/permissions.ts';

test('a long list of patterns selects what any one of them does', async () => {
  const text = fc.string({ unit: fc.constantFrom(...'abc.*'), maxLength: 4 });
  await fc.assert(
    fc.property(fc.array(text, { minLength: 9 }), text, (patterns, name) => {
      assert.equal(
        selects(patterns, name),
        patterns.some((one) => selects([one], name)),
      );
    }),
  );
});
