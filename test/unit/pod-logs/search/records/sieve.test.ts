import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeBatch, readHeader } from '../../../../../src/common/batch/index.ts';
import { Expression } from '../../../../../src/common/regexp/expression.ts';
import { withoutColours } from '../../../../../src/pod-logs/search/fields/colours.ts';
import { entryOf } from '../../../../../src/pod-logs/search/fields/parse.ts';
import { readingOf, USUAL_READING } from '../../../../../src/pod-logs/search/fields/reading.ts';
import { NO, YES } from '../../../../../src/pod-logs/search/filter/match-mask.ts';
import { queryOf } from '../../../../../src/pod-logs/search/filter/query.ts';
import { valueTestOf } from '../../../../../src/pod-logs/search/filter/values.ts';
import { LineFilters } from '../../../../../src/pod-logs/search/logql/line-filters.ts';
import { mayBeInStored } from '../../../../../src/pod-logs/search/records/page.ts';
import { Records } from '../../../../../src/pod-logs/search/records/records.ts';
import { FORMAT_LINES, NOON_MS } from '../../../../support/format-lines.ts';
import { Random, SEED } from '../../../../support/random.ts';
import { RUNS } from '../../../../support/search-engine.ts';
import { checkRandomSieves, inAllForms, literalOf } from '../../../../support/sieve.ts';

const { raw } = String;

async function assertSieved(query: string, line: string, isMatch: boolean, reading = USUAL_READING) {
  const { matches, prefilter } = queryOf(query);
  for (const records of await inAllForms([line], reading))
    assert.deepEqual(
      [records.mayMatch(0, prefilter), matches(records.entryAt(0))],
      [isMatch, isMatch],
      query,
    );
}

test(`random expressions match as in re2js, and the sieve loses no match (SEED=${SEED})`, async () => {
  const random = new Random(SEED);
  const rounds = [];
  for (let round = 0; round < RUNS; round += 1) rounds.push(await checkRandomSieves(random, 10));
  assert.ok(rounds.some(({ matched, ruledOut }) => matched > 0 && ruledOut > 0));
});

test('lines are ruled out without a literal', async () => {
  await assertSieved(raw`/\d+\.\d+:\d{5}/`, 'from 10.0.3.17:8080', false);
  await assertSieved(raw`/\b\d{5}\b/`, 'order 123456 of a12345', false);
  await assertSieved('/(?i)kiss|ask/', raw`{"msg":"é \"kind\"\n"}`, false);
});

test('a match passes, however the line writes it', async () => {
  await assertSieved(raw`/^pa\wd$/`, '{"msg":"paid","n":1}', true);
  await assertSieved(raw`/q\s\bz"w/`, JSON.stringify({ msg: 'q\nz"w' }), true);
  await assertSieved('/q[<>]z/', raw`{"msg":"q\u003cz"}`, true);
  await assertSieved(raw`/q\dz/`, 'q\u001b[31m7z', true);
  await assertSieved('/q.z/', 'q😀z', true);
  await assertSieved('/(?i)qks/', 'q\u212a\u017f', true);
  await assertSieved(raw`/of-\w$/`, 'only a label has it', true);
  await assertSieved(raw`/^7\d$/`, 'in 72ms', true, readingOf({ pattern: raw`(?<ms>\d+)ms`, zone: null }));
});

test('a match passes wherever it lies between the sampled pairs', async () => {
  for (let shift = 0; shift < 6; shift += 1) {
    const before = '_'.repeat(shift);
    await assertSieved(raw`/\b[78]{5}\b/`, JSON.stringify({ msg: `${before}\n78787` }), true);
    await assertSieved(raw`/[78]{2}\t[78]{2}/`, JSON.stringify({ msg: `${before}78\t87` }), true);
    await assertSieved('/[78]{2}é[78]{2}/', `${before}78é87`, true);
    await assertSieved('/[78]{4}z/', `${before}${'7'.repeat(200)}z`, true);
    await assertSieved(raw`/\b[78]{5}\b/`, `${before} x78787 78787x 7878`, false);
    await assertSieved('*qzqzqy*', `${before}QzqzqzqY`, true);
    await assertSieved('*qzqzqy*', `${before}qzqzqz qy`, false);
  }
});

test('a needle is found in a page that stores its clock with other digits', async () => {
  const line = 'at x59:58.123y done';
  for (let from = 0; from < 14; from += 1)
    for (const length of [3, 7])
      await assertSieved(`/${literalOf(line.slice(from, from + length))}/`, line, true);
  await assertSieved('/qA/', raw`{"msg":"q\u0041:58.123"}`, true);
  await assertSieved('/qz/', 'q\u001b[31mz', true);
});

test('a needle is found across the pieces of a stored page', () => {
  for (const text of ['qzy', 'qzqzqy'])
    for (let at = 96 * 1024 - 8; at <= 96 * 1024; at += 1) {
      const stored = Buffer.alloc(100 * 1024, '_');
      stored.write(text, at);
      assert.ok(mayBeInStored(stored, { kind: 'needle', text, endsWord: false }), `${text} at ${at}`);
    }
});

test('digits at the ends of a needle may be stored as others, but its remaining characters must all be there', () => {
  for (const [text, written, isFound] of [
    ['639b776c3d36', '000B776C3D99', true],
    ['639b776c3d36', '00xb776c3d99', false],
    ['639b776c3d36', '000b776c3d9x', false],
    ['639b776c3d36', '000b777c3d99', false],
    ['639b776c3d36', '00b776c3d99', false],
    ['639b776c3d36', '000b776c3d9', false],
    ['ab12:34.567abab', 'ab00:00.000abab', true],
    ['ab12:34.567abab', 'ax00:00.000abab', false],
    ['639abc36', '000abc99', true],
    ['639abc36', '000abd99', false],
  ] as const)
    for (let shift = 0; shift < text.length; shift += 1)
      for (const end of ['', '_abab']) {
        const stored = Buffer.from('_'.repeat(shift) + written + end);
        assert.equal(mayBeInStored(stored, { kind: 'needle', text, endsWord: false }), isFound, `${stored}`);
      }
});

test('the first match decides a line only if it ends outside of the names', () => {
  const { testLine } = valueTestOf({ kind: 'expression', field: null, position: 0, source: 'er+o' });
  assert.equal(testLine('n=1 the.errors=2'), false);
  assert.equal(testLine(raw`{"log":"{\"an error count\" : 2}"}`), false);
  assert.equal(testLine('errors=2 msg="an error"'), true);
  assert.equal(testLine('an error, n=1'), true);
});

test('a match in the key passes', async () => {
  const record = { key: Buffer.from('user-7'), value: Buffer.from('paid') };
  const batch = encodeBatch([record], { timestampMs: NOON_MS, producer: null });
  using records = await Records.of(batch, readHeader(batch, 0), USUAL_READING);
  assert.ok(records.mayMatch(0, queryOf(raw`/^\w+-\d$/`).prefilter));
});

test('no field of a known format begins or ends within a word', () => {
  for (const [text] of Object.values(FORMAT_LINES).filter(([line]) => !line.includes('\\u'))) {
    const bytes = Buffer.from(withoutColours(text));
    for (const value of entryOf(String(bytes), NOON_MS).values.filter(({ length }) => length < 40)) {
      const automaton = new Expression(`^${literalOf(value)}$`).automaton('words');
      assert.notEqual(automaton.testBytes(bytes, 0, bytes.length), false, `${value} in ${text}`);
    }
  }
});

test('a negated term accepts a line without parsing it', async (t) => {
  const [records] = await inAllForms(['paid']);
  t.mock.method(records, 'lazyEntryAt', assert.fail);
  assert.equal(queryOf(raw`pod:y -4f2a* -/\b\d{5}\b/`).lines.verdictAt(records, 0, false), YES);
});

test('line filters decide by a stored page as by its line, and decode none that lacks their text', async (t) => {
  const filtersOf = (...written: string[]) =>
    new LineFilters(
      written.map((one) => ({
        kind: 'line',
        syntax: 'text',
        isNegated: one[0] === '!',
        texts: [one.slice(1)],
      })),
    );
  for (const [verdict, ...written] of [
    [YES, '|9:58.123 paid'],
    [YES, '|paid c0ffee'],
    [NO, '|PAID C0'],
    [NO, '!paid'],
    [YES, '!absent', '|paid'],
    [NO, '!absent', '!paid'],
    [NO, '|paid', '|absent'],
  ])
    for (const line of ['at 59:58.123 paid c0ffee', 'at 59:58.123 paid c0\u001b[31mffee'])
      for (const records of await inAllForms([line]))
        assert.equal(filtersOf(...written).verdictAt(records, 0), verdict, `${written} in ${line}`);
  const merged = (await inAllForms(['shipped'])).at(-1);
  t.mock.method(merged, 'plainBytesAt', assert.fail);
  assert.deepEqual(
    [filtersOf('|absent').verdictAt(merged, 0), filtersOf('!absent').verdictAt(merged, 0)],
    [NO, YES],
  );
});

test('an expression with millions of states fills a bounded table, and still matches', () => {
  const random = new Random(SEED);
  const text = Array.from({ length: 3000 }, () => random.pick(['a', 'b'])).join('');
  const expression = new Expression('a.{24}!');
  assert.equal(expression.automaton('text').matchEndIn(text), null);
  assert.equal(expression.automaton('words').testBytes(Buffer.from(text), 0, 600), null);
  assert.equal(expression.test(`${'a'.repeat(25)}!`), true);
  assert.equal(new Expression('(a+)+!').automaton('text').matchEndIn('a'.repeat(100_000)), -1);
});
