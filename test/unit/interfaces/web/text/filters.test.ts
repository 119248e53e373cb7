import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import {
  requiredIn,
  termFor,
  withFilter,
  withoutFilters,
  withPicks,
  withPicksLast,
} from '../../../../../src/interfaces/web/text/filters.ts';
import { entryOf } from '../../../../../src/pod-logs/search/fields/parse.ts';
import { queryOf } from '../../../../../src/pod-logs/search/filter/query.ts';
import { valueTestOf } from '../../../../../src/pod-logs/search/filter/values.ts';
import { parseQuery } from '../../../../../src/pod-logs/search/query/syntax.ts';

const ERRORS = { name: 'level', value: 'error', isExcluded: false };

for (const query of [
  'a OR b',
  'a or b',
  'a||b',
  '(a)or(b)',
  '(a) OR (b)',
  "'(' or ')'",
  '/[(]/ or /[)]/',
  '/"/ or /"/',
])
  it(`applies a filter to all alternatives of ${query}`, () => {
    assert.equal(withFilter(query, ERRORS), `(${query}) AND level:="error"`);
  });

it('nests no deeper with each filter', () => {
  for (const query of ['(a or b) AND url:="/a"', '(a or b) AND user:/^or$/', '"a or b"'])
    assert.equal(withFilter(query, ERRORS), `${query} AND level:="error"`);
});

it('adds a filter only once', () => {
  assert.equal(withFilter('a AND level:="error"', ERRORS), 'a AND level:="error"');
});

describe('a pick in a query', () => {
  for (const [query, rest] of [
    ['pod:="a"', ''],
    ['pod:="a" timeout', 'timeout'],
    ['pod:="a" AND NOT b', 'NOT b'],
    ['b AND pod:="a" AND c', 'b AND c'],
    ['(b OR c) and pod:="a" "d  e"', '(b OR c) "d  e"'],
    ['TypeError: Cannot read (properties AND pod:="a"', 'TypeError: Cannot read (properties'],
  ])
    it(`is found and taken back: ${query}`, () =>
      assert.deepEqual(requiredIn(query, 'pod'), { values: ['a'], term: 'pod:="a"', rest }));

  for (const query of [
    'NOT pod:="a"',
    '-pod:="a"',
    'b OR pod:="a"',
    'NOT (b AND pod:="a" AND c)',
    String.raw`msg:="b pod:=\"a\" c"`,
    'line.pod:="a"',
    'pod:a',
    '(pod:="a" OR node:="b")',
    'NOT (pod:="a" OR pod:="b")',
    '/c/ OR (pod:="a" OR pod:="b")',
  ])
    it(`is not a term that matches may lack: ${query}`, () => assert.equal(requiredIn(query, 'pod'), null));

  it('goes with those of the other named fields', () =>
    assert.equal(
      withoutFilters('namespace:="a" AND workload:="b" AND NOT pod:="c" AND pod:="d"', ['workload', 'pod']),
      'namespace:="a" AND NOT pod:="c"',
    ));

  it('of several values goes behind a message that was pasted after it', () =>
    assert.equal(
      withPicksLast('(pod:="a" OR pod:="b") open /etc/a: denied'),
      'open /etc/a: denied AND (pod:="a" OR pod:="b")',
    ));

  it('stays where it is within an expression', () =>
    assert.equal(withPicksLast('/x (a:="1" OR a:="2") y/'), '/x (a:="1" OR a:="2") y/'));

  it('has the value that was clicked, whatever it contains', async () => {
    const text = fc.string({
      unit: fc.constantFrom('a', ' ', '"', '\\', '(', ')', ' OR ', ' AND ', "'", '/', 'é'),
    });
    const property = fc.property(text, text, fc.constantFrom(null, []), (value, other, among) => {
      const rest = withFilter('level:error', { name: 'user', value: other, isExcluded: true, among });
      for (const values of [[value], [value, other]]) {
        const term = termFor('pod', values, among);
        assert.deepEqual(requiredIn(withPicks(rest, 'pod', values, among), 'pod'), { values, term, rest });
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 500 });
  });
});

describe('the term for a value', () => {
  const finds = (query, fields) => queryOf(query).matches(entryOf(JSON.stringify(fields), 0));

  it('has quotes only if no other spelling can match', () => {
    assert.equal(termFor('user', ['bob']), 'user:/^bob$/');
    assert.equal(termFor('user', ['bob'], ['bob', 'Bob']), 'user:/^bob$/');
    assert.equal(termFor('user', ['bob', 'ann'], ['ann', 'bob', 'Bob']), 'user:/^bob$|^ann$/');
    assert.equal(termFor('user', ['bob'], ['ann', 'bob', null]), 'user:="bob"');
    assert.equal(termFor('ip', ['10.0.0.1']), 'ip:="10.0.0.1"');
  });

  it('finds that value and no other', async () => {
    const text = fc.string({
      unit: fc.constantFrom(...'aAéÉ1 \t"\'“\\/()[]{}^$|.*?:', ' OR ', 'x{20}', '😀'),
      minLength: 1,
    });
    const name = fc.constantFrom('user', 'req-id', '1 x');
    const property = fc.property(name, text, text, (name, value, other) => {
      for (const stored of [value, value.toLowerCase(), value.toUpperCase(), `${value}a`, other]) {
        for (const isExcluded of [false, true])
          assert.equal(
            finds(withFilter('', { name, value, isExcluded }), { [name]: stored }),
            (stored === value) !== isExcluded,
          );
        assert.equal(
          finds(termFor(name, [value, other]), { [name]: stored }),
          [value, other].includes(stored),
        );
      }
    });
    await fc.assert(property, { seed: 1, numRuns: 200 });
  });

  it('narrows a message that is pasted before or after it', () => {
    const [msg, term] = ['init() failed: no route', termFor('user', ['Bob (x)'])];
    for (const query of [`${term} ${msg}`, `${msg} AND ${term}`]) {
      assert.equal(finds(query, { msg, user: 'Bob (x)' }), true, query);
      assert.equal(finds(query, { msg, user: 'bob (x)' }), false, query);
    }
  });

  it('is as cheap as one in quotes', () => {
    const long = 'A'.repeat(490);
    const names = ['a', 'b', 'c', 'd', 'e'];
    const query = names.reduce((all, name) => withFilter(all, { name, value: long, isExcluded: false }), '');
    assert.equal(finds(query, Object.fromEntries(names.map((name) => [name, long]))), true);
    const wordsIn = (term) => valueTestOf(parseQuery(term)).words;
    assert.deepEqual(wordsIn(termFor('id', ['4bf92f3577b34da6'])), wordsIn('id:="4bf92f3577b34da6"'));
  });
});
