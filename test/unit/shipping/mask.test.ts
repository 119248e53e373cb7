// test/shippers/mask.test.ts has more cases, for both collectors.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ConfigError } from '../../../src/lib/settings.ts';
import { createMask, UNSEARCHED } from '../../../src/shipping/mask.ts';
import { checkMasking, plain, splicedText, TUNING } from '../../support/masking.ts';
import { SEED } from '../../support/random.ts';

const NONE = { presets: [], fields: [], expressions: [] };
const mask = createMask({ ...NONE, presets: ['passwords', 'tokens'] });

test('the presets mask the secrets of the fixture and nothing else, in text and in JSON', () => {
  for (const line of TUNING.flatMap((msg) => [msg, JSON.stringify({ msg, a: 'b c' })]))
    assert.equal(mask(plain(line)), plain(line.replaceAll(/«.*?»/g, '***')));
});

test('only what the settings name is masked', () => {
  const line = 'password=hunter2 token=hunter2 Card-No=true pin 1234';
  const masked = (settings) => createMask({ ...NONE, ...settings })(line);
  assert.equal(masked({}), line);
  assert.equal(masked({ presets: ['tokens', 'tokens'] }), 'password=hunter2 token=*** Card-No=true pin 1234');
  assert.equal(masked({ fields: ['card_no'] }), 'password=hunter2 token=hunter2 Card-No=*** pin 1234');
  assert.equal(masked({ expressions: ['pin \\d+'] }), 'password=hunter2 token=hunter2 Card-No=true ***');
});

test('a JSON line stays JSON', () => {
  const masked = createMask({ ...NONE, expressions: ['4\\d{3}', 'cvc .*', '"ssn":"\\d+"'] });
  assert.equal(masked('{"a":"cvc 1","card":4111}'), '{"a":"***","card":"***"}');
  assert.equal(masked('{"ssn":"123","n":1}'), '{"message":"{***,\\"n\\":1}"}');
});

test('a secret is masked after any text', () => {
  fc.assert(fc.property(splicedText, checkMasking), { seed: SEED, numRuns: 500 });
});

test('a long record with thousands of secrets keeps its other text', () => {
  const users = (password: string) =>
    JSON.stringify(Array(4000).fill({ name: 'ann', url: `/a?token=${password}`, password }));
  assert.equal(mask(users('hunter2')), users('***'));
});

test('a record that is too costly to search is masked as a whole', () => {
  const costly = createMask({ ...NONE, expressions: ['(?:a?){500}b', 'hunter2'] });
  assert.equal(costly(`${'a'.repeat(10_000)} hunter2`), UNSEARCHED);
  assert.equal(costly('aab hunter2'), '*** ***');
});

test('bad settings are refused at the start', () => {
  assert.throws(() => createMask({ ...NONE, expressions: ['(?=a)'] }), ConfigError);
  assert.throws(() => createMask({ ...NONE, presets: ['cards'] }), ConfigError);
});
