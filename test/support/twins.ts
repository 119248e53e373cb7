// For caches and tables that keep the data of several owners. Two unrelated owners differ in every part of a key, so only twins, which
// differ in one part, show that a key lacks it. test/mutants/owners.ts lists those caches and tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';

/** Tests a twin for each entry of `others`. `shares` tells whether the second gets what was kept for the first, as an equal one must. */
export function testTwins<Owner extends object>(
  what: string,
  one: Owner,
  others: Partial<Owner>,
  shares: (first: Owner, second: Owner) => boolean | Promise<boolean>,
): void {
  test(`${what}: twins that differ in one part stay apart`, async () => {
    assert.equal(await shares(one, { ...one }), true, 'equal owners');
    for (const [part, value] of Object.entries(others)) {
      const twin = { ...one, [part]: value };
      assert.equal(await shares(one, twin), false, part);
      assert.equal(await shares(twin, one), false, part);
    }
  });
}
