// Costly queries beside others, over HTTP and with the real thread.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { it } from 'node:test';
import { Expression } from '../../../../src/common/regexp/expression.ts';
import { entryOf } from '../../../../src/pod-logs/search/fields/parse.ts';
import { limited, paced } from '../../../../src/pod-logs/search/filter/pace.ts';
import { queryOf } from '../../../../src/pod-logs/search/filter/query.ts';
import { rowsOf, send, startApi } from '../../../support/api.ts';
import { appendTo } from '../../../support/service.ts';

const noise = (bytes) => createHash('shake256', { outputLength: bytes / 2 }).digest('hex');

it('programs that outgrow the common budget are dropped, and their expressions still match', () => {
  const quiet = new Expression('needle\\d');
  const { program } = quiet;
  for (let count = 0; count < 40; count += 1) new Expression('a{1000}');
  assert.ok(quiet.program !== program);
  assert.deepEqual([quiet.test('a needle7'), quiet.test('a needle')], [true, false]);
});

it('an automaton that only grows is given up, and its expression still matches', () => {
  const expression = new Expression('[a-f].{30}\\s');
  assert.equal(expression.test(noise(5000)), false);
  assert.equal(expression.test(`${noise(1000)}${'a'.repeat(31)} `), true);
  assert.equal(expression.program.re2().dfa.stateCount, 0);
});

it('a match that needs more than the short limit succeeds in the slow lane', async (t) => {
  const { matches } = queryOf('/[a-f].{30}\\send/');
  // Long enough to get a limit, but quick to match: only the first attempt is slow, on any machine.
  const entry = entryOf(`${'x'.repeat(40_000)}${'a'.repeat(31)} end`, 0);
  const { test } = Expression.prototype;
  const { mock } = t.mock.method(Expression.prototype, 'test');
  mock.mockImplementationOnce(function (...given) {
    for (;;) test.apply(this, given);
  });
  const results = [];
  await paced(() => void results.push(matches(entry)));
  assert.deepEqual(results, [true]);
});

it('a scan succeeds if two of its matches need the slow lane', async () => {
  const entry = entryOf('a line', 0);
  const slowAtFirst = () => {
    let attempts = 0;
    return limited(() => {
      attempts += 1;
      while (attempts === 1);
      return true;
    }, Number.POSITIVE_INFINITY);
  };
  const matches = [slowAtFirst(), slowAtFirst()];
  const results = [];
  await paced(() => void results.push(matches.every((one) => one(entry))));
  assert.deepEqual(results, [true]);
});

it('a query that takes too long on a record fails alone', async (t) => {
  const { url, service } = await startApi(t);
  const values = ['small one', noise(900_000), 'small two'];
  await appendTo(
    service.topics.default.partition(0),
    values.map((value) => ({ value: Buffer.from(value) })),
    null,
  );
  const search = async (q) => (await fetch(`${url}/api/v1/search?${new URLSearchParams({ q })}`)).text();
  const [costly, other] = await Promise.all([search('/[0-4].{990}\\s/'), search('/sm.ll/')]);
  assert.match(costly, /"code":"query-too-costly"/);
  assert.match(other, /small two.*small one.*"reason":"complete"/s);
});

it('classes that take long to compile are refused', () => {
  for (const source of ['\\pL'.repeat(1000), `(?i)${'[!-ꙮ]'.repeat(501)}`])
    assert.throws(() => queryOf(`/${source}/`), { code: 'invalid-query', message: /too large/ });
});

/** Quick to test on any line. Capturing them takes many seconds on a long one. */
const groupsOf = (count) => Array.from({ length: count }, (_, at) => `(?<g${at}>x*x*x*x*)`).join('');

async function searchOf(t, values) {
  const { url, service } = await startApi(t);
  const records = values.map((value) => ({ value: Buffer.from(value) }));
  await appendTo(service.topics.default.partition(0), records, null);
  return async (route, parameters) =>
    rowsOf(await send(`${url}/api/v1/${route}?${new URLSearchParams(parameters)}`));
}

const fieldIn = ({ fields }, wanted) => fields.find(({ name }) => name === wanted)?.value;

it('named groups that take too long on a line fail only a search that needs them', async (t) => {
  const long = `id7 ${'x'.repeat(400_000)} end`;
  const search = await searchOf(t, ['id7 x end', long, long, 'id7 xx end', 'id8 x end']);
  const q = `/${groupsOf(31)} end/`;

  const rows = await search('search', { q: `/^id(?<id>.)/ id:7 ${q}`, fields: true, highlight: true });
  assert.partialDeepStrictEqual(rows.pop().end, { complete: true, hints: [{ code: 'ignored-groups' }] });
  assert.deepEqual(
    rows.map((row) => [fieldIn(row, 'id'), fieldIn(row, 'g0')]),
    [
      ['7', 'xx'],
      ['7', undefined],
      ['7', undefined],
      ['7', 'x'],
    ],
  );
  assert.partialDeepStrictEqual(await search('search/fields', { q }), [
    { matches: 5, complete: true, fields: [{ name: 'g0', count: 3 }], hints: [{ code: 'ignored-groups' }] },
  ]);
  const [byId] = await search('search/values', { q: `/^id(?<id>.)/ ${q}`, field: 'id' });
  assert.deepEqual([byId.values[0], byId.hints], [{ value: '7', count: 4 }, undefined]);
  const [byGroup] = await search('search/values', { q, field: 'g0' });
  assert.equal(byGroup.code, 'query-too-costly');
});

it('a query with more than 32 named groups works, and says which group is the first without a field', async (t) => {
  const search = await searchOf(t, ['x end']);
  const [row, { end }] = await search('search', { q: `/${groupsOf(32)} (?<last>end)/`, fields: true });
  assert.deepEqual([fieldIn(row, 'g31'), fieldIn(row, 'last'), end.complete], ['', undefined, true]);
  const [values] = await search('search/values', { q: `/${groupsOf(32)}/ /(?<last>end)/`, field: 'last' });
  for (const { hints } of [end, values]) {
    assert.equal(hints[0].code, 'ignored-groups');
    assert.match(hints[0].detail, /first 32 named groups.* from last on/);
  }
  const [whole, last] = await search('search', { q: `/${groupsOf(31)} (?<last>end)/`, fields: true });
  assert.deepEqual([fieldIn(whole, 'last'), last.end.hints], ['end', undefined]);
});
