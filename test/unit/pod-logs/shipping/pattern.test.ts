import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { Pattern, TooCostly } from '../../../../src/pod-logs/shipping/pattern.ts';
import { checkPattern, searches } from '../../../support/masking.ts';
import { SEED } from '../../../support/random.ts';

const stars = (source: string, text: string, steps: number) =>
  new Pattern(source).replaceAll(text, () => '*', { steps });

test('it finds the same matches and groups as re2js', async () => {
  await fc.assert(fc.property(searches, checkPattern), { seed: SEED, numRuns: 1000 });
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

test('a search skips to the punctuation that each match has', () => {
  const word = 'f'.repeat(100_000);
  assert.equal(stars('\\w{1,64}@\\w', `${word} a@b ${word}`, 50_000), `${word} * ${word}`);
});

test('it skips no match, wherever the punctuation is', async () => {
  for (const source of ['.{1,3}@', '(?:a|.{3})@', '(?:a@|.b)', '(?:ab?)*@', '.{2}@?a', '.?@.?-', '(?:.-)?.@'])
    await fc.assert(
      fc.property(
        fc.string({ unit: fc.constantFrom(...'aaab😀😀😀@-'), minLength: 8, maxLength: 30 }),
        (text) => checkPattern([source, text]),
      ),
      { seed: SEED, numRuns: 100 },
    );
  const pattern = new Pattern('\\w{1,3}@');
  for (const text of [`${' '.repeat(50)}a@`, 'a@'])
    assert.equal(pattern.replaceAll(text, () => '*', { steps: 100 }).trim(), '*');
});

test('an expression with thousands of characters compiles', () => {
  const text = `${'ab'.repeat(10_000)}@`;
  assert.equal(stars(text, text, 1e5), '*');
});

test('overlapping attempts in a long word do not use up the memory', () => {
  // Each position takes a bit for each of the 1,000 branches.
  const text = 'a'.repeat(100_000);
  assert.equal(stars('a{1,3}bc{0,1000}', `${text}b`, 1e7), `${text.slice(3)}*`);
});
