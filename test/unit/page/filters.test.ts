import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import {
  requiredIn,
  withFilter,
  withoutFilters,
  withPicks,
  withPicksLast,
} from '../../../src/page/filters.js';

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
  for (const query of ['(a or b) AND url:="/a"', '"a or b"'])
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
      assert.deepEqual(requiredIn(query, 'pod'), { values: ['a'], rest }));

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

  it('has the value that was clicked, whatever it contains', () => {
    const text = fc.string({
      unit: fc.constantFrom('a', ' ', '"', '\\', '(', ')', ' OR ', ' AND ', "'", '/', 'é'),
    });
    const property = fc.property(text, text, (value, other) => {
      const rest = withFilter('level:error', { name: 'user', value: other, isExcluded: true });
      const query = withFilter(rest, { name: 'pod', value, isExcluded: false });
      assert.deepEqual(requiredIn(query, 'pod'), { values: [value], rest });
      const values = [value, other];
      assert.deepEqual(requiredIn(withPicks(rest, 'pod', values), 'pod'), { values, rest });
    });
    fc.assert(property, { seed: 1, numRuns: 500 });
  });
});
