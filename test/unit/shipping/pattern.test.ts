import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Pattern, TooCostly } from '../../../src/shipping/pattern.ts';
import { checkPattern, searches } from '../../support/masking.ts';
import { SEED } from '../../support/random.ts';

const stars = (source: string, text: string, steps: number) =>
  new Pattern(source).replaceAll(text, () => '*', { steps });

test('it finds the same matches and groups as re2js', () => {
  fc.assert(fc.property(searches, checkPattern), { seed: SEED, numRuns: 1000 });
});

test('the steps are linear, also if each match reads ahead to the end', () => {
  const text = 'a'.repeat(50_000);
  assert.equal(stars('(a+)+b', text, 20 * text.length), text);
  assert.equal(stars('a.*b|a', text, 20 * text.length), '*'.repeat(text.length));
});

test('a search that runs out of steps or memory throws, and leaves nothing behind', () => {
  const pattern = new Pattern('(a)?(?:a|bc)*d');
  const groups = (text: string, steps: number) =>
    pattern.replaceAll(text, (group) => `<${group(1)}>`, { steps });
  assert.throws(() => groups('a'.repeat(100), 50), TooCostly);
  assert.equal(groups('bcd', 50), '<>');
  assert.throws(() => groups('a'.repeat(3e6), Infinity), TooCostly);
  assert.equal(groups('aad', 50), '<a>');
});
