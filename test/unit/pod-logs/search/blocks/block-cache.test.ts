import assert from 'node:assert/strict';
import { test } from 'node:test';
import { BlockCache, trimBlockCaches } from '../../../../../src/pod-logs/search/blocks/block-cache.ts';
import { skippingTime } from '../../../../support/expiry.ts';

const HEADS = [{}, {}, {}];
const [A, B, C] = HEADS;
const valuesIn = (cache) => HEADS.map((head) => cache.get(head));

/** A full cache. Its older entry was used 40 s ago, and the other one 80 s ago. */
function fullCache(t) {
  const skip = skippingTime(t);
  const cache = new BlockCache(20);
  cache.set(A, 'a', 10);
  cache.set(B, 'b', 10);
  skip(40_000);
  cache.get(A);
  skip(40_000);
  return cache;
}

test('only an entry that was not used for a minute makes room for another', (t) => {
  const cache = fullCache(t);
  cache.set(C, 'c', 10);
  assert.equal(cache.set(B, 'not kept', 10), 'not kept');
  assert.deepEqual(valuesIn(cache), ['a', undefined, 'c']);
});

test('a trim releases the entries that were not used for a minute', (t) => {
  const cache = fullCache(t);
  trimBlockCaches();
  assert.deepEqual(valuesIn(cache), ['a', undefined, undefined]);
});

test('an entry that is replaced gives back its room', () => {
  const cache = new BlockCache(20);
  for (const value of ['first', 'second', 'third']) cache.set(A, value, 10);
  cache.set(B, 'b', 10);
  assert.deepEqual(valuesIn(cache), ['third', 'b', undefined]);
});
