import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { PauseDetector } from '../../../../src/consensus/peers/pause-detector.ts';

/** The times of the requests whose echoes count as stale. */
function staleOf(asked: number[], arrived: number[]): number[] {
  const detector = new PauseDetector();
  return asked.filter((askedMs, index) => detector.spansPause(askedMs, arrived[index]));
}

describe('the pause detector', () => {
  it('finds every echo that was requested before a pause, and no later one', () => {
    const asked = [0, 500, 1000, 60_000, 60_500];
    assert.deepEqual(staleOf(asked, [1, 60_001, 60_001, 60_002, 60_501]), [500, 1000]);
  });

  it('finds a pause before the first echo, and one between two that were on their way', () => {
    assert.deepEqual(staleOf([0], [2000]), [0]);
    assert.deepEqual(staleOf([0, 500], [600, 2600]), [500]);
  });

  it('finds none on a link that slows down to a round trip of three seconds', () => {
    const roundTrips = [1, 700, 1200, 2100, 3000, 3000, 3000];
    const asked = roundTrips.map((_, index) => index * 500);
    const arrived = asked.map((askedMs, index) => askedMs + roundTrips[index]);
    assert.deepEqual(staleOf(asked, arrived), []);
  });

  it('finds none if heartbeats are rare', () => {
    assert.deepEqual(staleOf([0, 5000, 10_000], [1, 5001, 10_001]), []);
  });
});
