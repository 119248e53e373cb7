// test/shippers/mask.test.ts has more cases, for both collectors.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { ConfigError } from '../../../../src/common/lib/settings.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { levelOfLine } from '../../../../src/pod-logs/search/line-level.ts';
import { createMask, UNSEARCHED } from '../../../../src/pod-logs/shipping/mask.ts';
import { Pattern } from '../../../../src/pod-logs/shipping/pattern.ts';
import { FORMAT_LINES } from '../../../support/format-lines.ts';
import { checkMasking, plain, splicedText, TUNING } from '../../../support/masking.ts';
import { SEED } from '../../../support/random.ts';

const { raw } = String;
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

test('a secret is masked after any text', async () => {
  await fc.assert(fc.property(splicedText, checkMasking), { seed: SEED, numRuns: 500 });
});

test('a long record with thousands of secrets keeps its other text', () => {
  const users = (password: string) =>
    JSON.stringify(Array(4000).fill({ name: 'ann', url: `/a?token=${password}`, password }));
  assert.equal(mask(users('hunter2')), users('***'));
});

/** Without underscores, because the presets would find a prefix such as hf_ in so much random text. */
const randomText = (bytes: number, encoding: 'hex' | 'base64url') =>
  createHash('shake256', { outputLength: bytes }).digest(encoding).replaceAll('_', 'x');

test('common expressions mask only their matches in a record with a long word', () => {
  for (const [expression, secret, bytes] of [
    [raw`[a-zA-Z0-9._%+-]{1,64}@[a-zA-Z0-9.-]{1,253}\.[a-zA-Z]{2,63}`, 'ann@example.com', 150_000],
    [raw`[\w.+-]+@[\w.-]+\.[a-z]{2,}`, 'ann@example.com', 150_000],
    // These have no punctuation that the search could skip to.
    [raw`[\w.+-]{1,64}(?:@|%40|\x{ff20})example\.com`, 'ann%40example.com', 5000],
    [raw`\w{1,200}SECRET`, 'annSECRET', 2000],
  ] as const) {
    const masked = createMask({ ...NONE, presets: ['passwords', 'tokens'], expressions: [expression] });
    for (const record of [
      (user: string) => `ERROR rejected 0x${randomText(bytes, 'hex')} for ${user}`,
      (user: string) => JSON.stringify({ user, payload: randomText(bytes, 'base64url') }),
    ])
      assert.ok(masked(record(secret)) === record('***'), `${expression}: ${record('').slice(0, 20)}`);
  }
});

test('a record that is too costly to search is masked as a whole, keeps its level, and is a loss', (t) => {
  const [countLosses, warn] = [t.mock.fn(), t.mock.fn()];
  const settings = { ...NONE, expressions: ['(?:a|bc)*d', 'hunter2'] };
  const costly = createMask(settings, { metrics: { countLosses }, warnings: { warn } });
  // The search runs out of memory.
  const word = 'a'.repeat(1_100_000);
  assert.equal(costly('ERROR aad hunter2'), 'ERROR *** ***');
  assert.equal(countLosses.mock.callCount(), 0);
  assert.equal(costly(`${word} hunter2`), UNSEARCHED);
  const masked = costly(JSON.stringify({ level: 50, msg: 'hunter2', word }), { pod: 'web' });
  assert.deepEqual(JSON.parse(masked), { level: 'error', msg: UNSEARCHED });
  assert.equal(entryOf(masked, 0).level, 'error');
  assert.equal(costly(JSON.stringify({ level: 'hunter2', word })), UNSEARCHED);
  assert.deepEqual(
    countLosses.mock.calls.map((call) => call.arguments),
    Array(3).fill(['masked']),
  );
  const [, fields, text] = warn.mock.calls[1].arguments;
  assert.deepEqual(fields, { pod: 'web', bytes: 1_100_038 });
  assert.match(text, /^log lines were lost: .* collector\.mask\.expressions/);
});

test('the level of such a record is the one that searches would give it', () => {
  for (const name of ['journald', "Istio's own log", 'MongoDB', 'logrus', '.NET'])
    assert.equal(levelOfLine(FORMAT_LINES[name][0]), 'error', name);
  assert.equal(levelOfLine('{"level":"warn"}\n\tat Cart.pay(Cart.java:7)'), 'warn');
  assert.equal(levelOfLine('{"user":{"level":"error"},"level":"info"}'), 'info');
});

test('however large the expressions are, the steps for one record are limited', (t) => {
  const { mock } = t.mock.method(Pattern.prototype, 'replaceAll', (text: string) => text);
  const large = createMask({ ...NONE, expressions: ['(?:a?){1000}b'] });
  for (const chars of [1000, 256 * 1024]) large('a'.repeat(chars));
  const [short, long] = mock.calls.map((call) => call.arguments[2].steps);
  assert.ok(short < 2.5e6 && long < 80e6, `${short} and ${long} steps`);
});

test('bad settings are refused at the start', () => {
  assert.throws(() => createMask({ ...NONE, expressions: ['(?=a)'] }), ConfigError);
  assert.throws(() => createMask({ ...NONE, presets: ['cards'] }), ConfigError);
});
