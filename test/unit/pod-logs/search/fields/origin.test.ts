import assert from 'node:assert/strict';
import { test } from 'node:test';
import { timeTextOf } from '../../../../../src/pod-logs/search/fields/origin.ts';

test('the text of a time is the same after a time in its own hour and after one in another', () => {
  const noonMs = Date.UTC(2026, 11, 31, 12);
  const steps = [0, 1, 59_999, 60_000, 3_599_999, 3_600_000, -1, 86_400_000, 754_321];
  for (const timeMs of [0, 999, ...steps.map((ms) => noonMs + ms), Date.UTC(10_000, 0, 1, 2, 3, 4)])
    assert.equal(timeTextOf(timeMs, 70), new Date(timeMs).toISOString().replace('Z', '000070Z'));
});
