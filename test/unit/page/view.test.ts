import assert from 'node:assert/strict';
import { it } from 'node:test';
import { searchOf, viewIn, withFilter } from '../../../src/page/view.js';

const ERRORS = { name: 'level', value: 'error', isExcluded: false };

it('leaves the defaults out of the address', () => {
  assert.equal(searchOf(viewIn('')), '');
});

it('reads from the address what it wrote there', () => {
  const view = {
    topic: 'orders',
    q: 'a&b=#c +"d"',
    since: '7d',
    until: '',
    live: false,
    order: 'oldest',
    show: 'statistics',
    stat: 'p95',
    field: 'ms',
    by: ['a,b', 'c'],
    columns: ['d'],
  };
  assert.deepEqual(viewIn(searchOf(view)), view);
});

it('is not live in a range that has an end, or from the oldest on', () => {
  assert.equal(viewIn('?order=oldest').live, false);
  assert.equal(viewIn('?until=2026-01-31').live, false);
});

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
