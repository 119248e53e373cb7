import assert from 'node:assert/strict';
import { test } from 'node:test';
import { backoffMs } from '../../../../src/common/lib/backoff.ts';

const bounds = { firstMs: 10, maxMs: 1000 };

test('waits double up to the maximum', () => {
  const longest = [0, 1, 2, 3, 4, 8, 30, 5000].map((failures) => backoffMs(failures, bounds, () => 1));
  assert.deepEqual(longest, [0, 10, 20, 40, 80, 1000, 1000, 1000]);
});

test('half of each wait is random', () => {
  const waits = [0, 0.5, 1].map((random) => backoffMs(4, bounds, () => random));
  assert.deepEqual(waits, [40, 60, 80]);
});
