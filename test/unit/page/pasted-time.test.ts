import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import fc from 'fast-check';
import { timeIn } from '../../../src/page/pasted-time.js';

const DEFAULTS = { isUtc: true, nowMs: Date.parse('2026-01-31T15:00:00Z') };

describe('a typed or pasted time', () => {
  for (const [text, wanted] of [
    ['2026-01-31 14:02', '01-31T14:02'],
    ['2026-01-31', '01-31T00:00'],
    ['Started: 2026-01-31 14:02:03.456789 +0100 CET', '01-31T13:02:03.456'],
    ['"startsAt":"2026-01-31T14:02:03-05:30","endsAt":"2026-01-31T23:00:00Z"', '01-31T19:32:03'],
    ['2026-01-31 14:02:03,456 - INFO - due at 16:00', '01-31T14:02:03.456'],
    ['2026-01-31 14:02:03.456 UTC+1', '01-31T13:02:03.456'],
    ['10.1.2.3 - - [31/Jan/2026:14:02:03 +0200] "GET /"', '01-31T12:02:03'],
    ['Sat, 31 Jan 2026 14:02:03 GMT', '01-31T14:02:03'],
    ['Sat Jan 31 14:02:03 CET 2026', '01-31T13:02:03'],
    ['January 30th, 2026 at 2:02 PM (PST)', '01-30T22:02'],
    ['Jan  3 14:02:03 web sshd[7]: closed', '01-03T14:02:03'],
    ['E0130 14:02:03.456000       1 a.go:7] failed', '01-30T14:02:03.456'],
    ['{"level":30,"time":1769868123456}', '01-31T14:02:03.456'],
    ['1769868123', '01-31T14:02:03'],
    ['14:02', '01-31T14:02'],
    ['23:50', '01-30T23:50'],
  ])
    it(`is read: ${text}`, () => assert.equal(timeIn(text, DEFAULTS), Date.parse(`2026-${wanted}Z`)));

  for (const text of [
    '',
    'error 5',
    '2026-02-30 12:00',
    '2026-13-01',
    '25:00',
    '02/03/2026 12:00',
    '14:02:3',
  ])
    it(`is refused: ${text}`, () => assert.equal(timeIn(text, DEFAULTS), null));

  it('takes a missing year from the past, and a missing date from the period in view', () => {
    assert.equal(timeIn('Dec 31 23:00:00', DEFAULTS), Date.parse('2025-12-31T23:00Z'));
    const dayMs = Date.parse('2026-01-03T10:00Z');
    assert.equal(timeIn('23:50', { ...DEFAULTS, dayMs }), Date.parse('2026-01-03T23:50Z'));
  });

  it('is any date that JavaScript prints, and a valid date or null after any damage', () => {
    const form = fc.constantFrom('toISOString', 'toUTCString', 'toString');
    const property = fc.property(fc.nat(), form, fc.nat(30), fc.string(), (seconds, print, at, damage) => {
      const ms = 1000 * seconds + Date.UTC(1980);
      const text = new Date(ms)[print]();
      assert.equal(timeIn(`firing since ${text}.`, DEFAULTS), ms);
      const read = timeIn(text.slice(0, at) + damage + text.slice(at + 1), DEFAULTS);
      assert.ok(read === null || new Date(read).getTime() === read);
    });
    fc.assert(property, { seed: 1, numRuns: 1000 });
  });
});
