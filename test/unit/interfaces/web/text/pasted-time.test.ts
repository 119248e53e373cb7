import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import * as fc from 'fast-check';
import { timeIn } from '../../../../../src/interfaces/web/text/pasted-time.ts';
import { checkTime, TIME_DEFAULTS as DEFAULTS, damagedTimes, TIMES } from '../../../../support/page-texts.ts';
import { SEED } from '../../../../support/random.ts';

describe('a typed or pasted time', () => {
  for (const [text, wanted] of TIMES)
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

  it('is any date that JavaScript prints', async () => {
    const form = fc.constantFrom('toISOString', 'toUTCString', 'toString');
    const property = fc.property(fc.nat(), form, (seconds, print) => {
      const ms = 1000 * seconds + Date.UTC(1980);
      assert.equal(timeIn(`firing since ${new Date(ms)[print]()}.`, DEFAULTS), ms);
    });
    await fc.assert(property, { seed: SEED, numRuns: 1000 });
  });

  it('is null after any damage, or a time that its field can hold', () =>
    fc.assert(fc.property(damagedTimes, checkTime), { seed: SEED, numRuns: 1000 }));
});
