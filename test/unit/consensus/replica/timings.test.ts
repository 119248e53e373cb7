import assert from 'node:assert/strict';
import { test } from 'node:test';
import { stuckLimits } from '../../../../src/consensus/replica/index.ts';

test('only a large limit for bodies gives a leader more time', () => {
  assert.deepEqual(stuckLimits(4 * 1024 * 1024), { threadMs: 400, commitMs: 5000 });
  assert.deepEqual(stuckLimits(64 * 1024 * 1024), { threadMs: 1600, commitMs: 20_000 });
});
