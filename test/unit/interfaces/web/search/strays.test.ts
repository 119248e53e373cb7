import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { periodWithoutStrays } from '../../../../../src/interfaces/web/search/strays.ts';

const DAY_MS = 86_400_000;
const START_MS = Date.UTC(2026, 0);

/** The bars that a chart of 80 keeps, and the lines before and after them. `filled` has the lines of each bar that is not empty. */
function keptOf(filled: Record<number, number>, stepMs = DAY_MS, startMs = START_MS) {
  const times = Array.from({ length: 80 }, (_, at) => startMs + at * stepMs);
  const found = periodWithoutStrays({ times, stepMs, lines: times.map((_, at) => filled[at] ?? 0) });
  if (found === null) return null;
  const bars = [found.fromMs, found.toMs].map((ms) => (ms - startMs) / stepMs);
  return { bars, earlier: found.earlier, later: found.later };
}

describe('the period of a chart without its stray lines', () => {
  it('leaves out a few lines on either side', () =>
    assert.deepEqual(keptOf({ 0: 1, 20: 2, 50: 400, 53: 1, 79: 4 }), {
      bars: [50, 54],
      earlier: 3,
      later: 4,
    }));

  it('leaves out lines from 1970, even if they are the majority', () =>
    assert.deepEqual(keptOf({ 0: 900, 79: 3 }, 256 * DAY_MS, 0), { bars: [79, 80], earlier: 900, later: 0 }));

  const trickle = Object.fromEntries(Array.from({ length: 16 }, (_, at) => [5 * at, 1]));
  for (const [name, kept] of Object.entries({
    'no lines': keptOf({}),
    'only lines from 1970': keptOf({ 0: 5, 79: 500 }, DAY_MS, 0),
    'a flood after a steady trickle': keptOf({ ...trickle, 79: 100_000 }),
    'a few rare matches': keptOf({ 0: 1, 40: 1, 79: 3 }),
    'two large groups': keptOf({ 0: 300, 79: 700 }),
    'lines that fill half of the chart': keptOf({ 0: 1, 40: 90, 48: 90, 56: 90, 64: 90, 72: 90, 79: 90 }),
    'a pause of minutes': keptOf({ 0: 1, 79: 500 }, 10_000),
  }))
    it(`is not needed for ${name}`, () => assert.equal(kept, null));
});
