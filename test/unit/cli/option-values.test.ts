import assert from 'node:assert/strict';
import { test } from 'node:test';
import { durationMs, momentMs } from '../../../src/cli/option-values.ts';

const NOW_MS = Date.UTC(2026, 0, 31, 12);

test('durations', () => {
  const expected = {
    '500ms': 500,
    '30': 30_000,
    '30s': 30_000,
    '10m': 600_000,
    '2h': 7_200_000,
    '1d': 86_400_000,
  };
  for (const [text, ms] of Object.entries(expected)) assert.equal(durationMs(text), ms, text);
  for (const text of ['', 'm', '1w', '-1s', '1 s']) assert.equal(durationMs(text), null, text);
});

test('moments: an age, or a date with its time zone', () => {
  assert.equal(momentMs('10m', NOW_MS), NOW_MS - 600_000);
  assert.equal(momentMs('999999d', NOW_MS), 0);
  for (const text of ['2026-01-31T12:00:00Z', '2026-01-31 13:00+01:00', '2026-01-31t12:00:00.000z'])
    assert.equal(momentMs(text, 0), NOW_MS, text);
  assert.equal(momentMs('2026-01-31T13:00+0100', 0), NOW_MS);
  assert.equal(momentMs(String(NOW_MS), 0), NOW_MS);
  assert.equal(momentMs('90', NOW_MS), NOW_MS - 90_000);
});

test('moments without a zone are in local time', () => {
  assert.equal(momentMs('2026-01-31T12:00:00', 0), new Date(2026, 0, 31, 12).getTime());
  for (const text of ['2099-01-01', '20990101'])
    assert.equal(momentMs(text, 0), new Date(2099, 0, 1).getTime());
});

test('a time of day is the last such time', () => {
  const nowMs = new Date(2026, 2, 1, 14, 5).getTime();
  assert.equal(momentMs('14:02', nowMs), new Date(2026, 2, 1, 14, 2).getTime());
  assert.equal(momentMs('9:30:15', nowMs), new Date(2026, 2, 1, 9, 30, 15).getTime());
  assert.equal(momentMs('23:50', nowMs), new Date(2026, 1, 28, 23, 50).getTime());
  assert.throws(() => momentMs('14:60', nowMs), /Expected an age/);
});

test('a day that does not exist is refused', () => {
  for (const text of ['2026-02-30T00:00:00Z', '2026-13-31'])
    assert.throws(() => momentMs(text, NOW_MS), /no such date/, text);
});
