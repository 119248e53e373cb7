// Costly queries beside others, over HTTP and with the real thread.
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { it } from 'node:test';
import { Expression } from '../../../src/search/expression.ts';
import { entryOf } from '../../../src/search/fields/parse.ts';
import { paced } from '../../../src/search/filter/pace.ts';
import { queryOf } from '../../../src/search/filter/query.ts';
import { startApi } from '../../support/api.ts';
import { appendTo } from '../../support/service.ts';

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
  for (const source of ['\\pL'.repeat(1000), `(?i)${'[!-\\x{1e900}]'.repeat(50)}`])
    assert.throws(() => queryOf(`/${source}/`), { code: 'invalid-query', message: /too large/ });
});
