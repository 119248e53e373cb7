// For caches and tables that keep the data of several owners. Two unrelated owners differ in every part of a key, so only twins, which
// differ in one part, show that a key lacks it. test/mutants/owners.ts lists those caches and tables.
import assert from 'node:assert/strict';
import { test } from 'node:test';

interface Inputs<Owner> {
  /** The inputs as the source declares them. A new one fails the test until it has a twin, or is listed in `ignored`. */
  readonly declared?: readonly string[];
  /** Other values for the inputs that the key leaves out on purpose. These twins must share. */
  readonly ignored?: Partial<Owner>;
}

/** The names of a route's query parameters. */
export const parametersOf = ({ parameters }): string[] =>
  parameters.filter((one) => one.in === 'query').map(({ name }) => name);

/** Tests a twin for each entry of `others`. `shares` tells whether the second gets what was kept for the first, as an equal one must. */
export function testTwins<Owner extends object>(
  what: string,
  one: Owner,
  others: Partial<Owner>,
  shares: (first: Owner, second: Owner) => boolean | Promise<boolean>,
  { declared = [], ignored = {} }: Inputs<Owner> = {},
): void {
  test(`${what}: twins that differ in one part stay apart`, async () => {
    const untested = declared.filter((name) => !(name in others || name in ignored));
    assert.deepEqual(untested, [], 'each input needs a twin');
    assert.equal(await shares(one, { ...one }), true, 'equal owners');
    for (const [part, value] of Object.entries({ ...others, ...ignored })) {
      const twin = { ...one, [part]: value };
      assert.equal(await shares(one, twin), part in ignored, part);
      assert.equal(await shares(twin, one), part in ignored, part);
    }
  });
}
