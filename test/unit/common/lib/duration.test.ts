import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseDurationMs } from '../../../../src/common/lib/duration.ts';

test('durations have one or more amounts with units', () => {
  const expected = {
    '0s': 0,
    '500ms': 500,
    '10000ms': 10_000,
    '1.5s': 1500,
    '1m30s': 90_000,
    '24h0m0s': 86_400_000,
    '1d': 86_400_000,
  };
  for (const [text, ms] of Object.entries(expected)) assert.equal(parseDurationMs(text), ms, text);
});

test('anything else is not a duration', () => {
  for (const text of ['', '10', 's', '-1s', '10 s', '10sx', '5us', '1w', '1..5s'])
    assert.equal(parseDurationMs(text), null, text);
});
