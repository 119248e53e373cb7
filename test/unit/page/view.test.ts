import assert from 'node:assert/strict';
import { it } from 'node:test';
import { searchOf, viewIn } from '../../../src/page/view.js';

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
