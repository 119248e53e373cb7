import assert from 'node:assert/strict';
import { test } from 'node:test';
import * as fc from 'fast-check';
import { parseMoment } from '../../../../src/common/lib/moments.ts';

const NOON_MS = Date.UTC(2026, 0, 31, 12);
const parse = (text, options = {}) => parseMoment(text, { nowMs: NOON_MS, zone: 'utc', ...options });

test('one time in all its spellings', () => {
  for (const text of [
    'now',
    '2026-01-31T12:00:00Z',
    '2026-01-31t12:00:00.000999z',
    '2026-01-31 13:00+01:00',
    '2026-01-31 13:00:00 +0100',
    '2026-01-31T06:30:00-05:30',
    '2026-01-31T14:00+02',
    '2026/01/31 12:00:00,000',
    '1769860800',
    '1769860800.0004',
    '1769860800000',
    '1769860800000000',
    '1769860800000000001',
  ])
    assert.deepEqual(parse(text), { ms: NOON_MS }, text);
});

test('an age counts back from now, to 1970 at most', () => {
  assert.deepEqual(parse('1h10m'), { ms: NOON_MS - 4_200_000 });
  assert.deepEqual(parse('now-1.5h'), { ms: NOON_MS - 5_400_000 });
  assert.ok('problem' in parse('now-3', { bareSeconds: true }));
  assert.deepEqual(parse('999999d'), { ms: 0 });
});

test('a date alone is its midnight, also without hyphens', () => {
  assert.deepEqual(parse('2024-02-29'), { ms: Date.UTC(2024, 1, 29) });
  assert.deepEqual(parse('20990101', { bareSeconds: true }), { ms: Date.UTC(2099, 0, 1) });
});

test('a time without a zone is in the zone that the caller names', (t) => {
  const before = process.env.TZ;
  t.after(() => (before === undefined ? delete process.env.TZ : Object.assign(process.env, { TZ: before })));
  process.env.TZ = 'Asia/Tokyo';
  assert.deepEqual(parse('2026-01-31 21:00', { zone: 'local' }), { ms: NOON_MS });
  assert.deepEqual(parse('2026-01-31 12:00'), { ms: NOON_MS });
});

test('days and times that do not exist are refused', () => {
  for (const text of [
    '2026-02-30',
    '2026-02-29T00:00Z',
    '2026-01-31T24:01Z',
    '2026-01-31T24:00:00.5Z',
    '2026-01-31T12:00+0160',
  ])
    assert.match(parse(text, { bareSeconds: true }).problem, /no such date/, text);
});

test('24:00 is the end of the day', () => {
  assert.deepEqual(parse('2026-01-31T24:00:00Z'), { ms: Date.UTC(2026, 1, 1) });
});

test('eight digits that are no date are seconds, where a number can be an age', () => {
  assert.deepEqual(parse('20736000', { bareSeconds: true }), { ms: NOON_MS - 20_736_000_000 });
  assert.match(parse('20261301').problem, /no such date/);
});

test('a short number is an age in seconds only on request', () => {
  assert.deepEqual(parse('600', { bareSeconds: true }), { ms: NOON_MS - 600_000 });
  assert.match(parse('600').problem, /an age has a unit/);
});

test('a plus that a URL turned into a space is named', () => {
  assert.match(parse('2026-01-31T13:00:00 01:00').problem, /%2B/);
});

test('every time is read back from its ISO form', async () => {
  await fc.assert(
    fc.property(fc.integer({ min: 0, max: Date.UTC(9999, 0) }), (ms) => {
      assert.deepEqual(parse(new Date(ms).toISOString()), { ms });
    }),
  );
});
