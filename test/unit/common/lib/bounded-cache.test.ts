import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BoundedCache, memoized, remembered } from '../../../../src/common/lib/bounded-cache.ts';

test('a result is computed once for each key, also if it is zero or empty', (t) => {
  for (const [cached, keys] of [
    [remembered, [{}, {}, {}]],
    [memoized, ['a', 'A', 'a ']],
  ]) {
    const results = ['first', 0, ''];
    const compute = t.mock.fn((key) => results[keys.indexOf(key)]);
    const resultOf = cached(compute);
    assert.deepEqual(
      [keys.map(resultOf), keys.map(resultOf), compute.mock.callCount()],
      [results, results, 3],
    );
  }
});

test('a full cache releases all entries, and then has its whole room again', () => {
  const cache = new BoundedCache(160);
  const keys = Array.from({ length: 32 }, (_, n) => String(n));
  for (const key of keys) cache.set(key, key, 10);
  assert.deepEqual(
    keys.filter((key) => cache.get(key) === key),
    keys.slice(16),
  );
});

test('a value that would displace many others is returned, but not kept', () => {
  const cache = new BoundedCache(160);
  assert.deepEqual([cache.set('large', 'value', 11), cache.get('large')], ['value', undefined]);
});
