// When the main thread is considered stuck.
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { TurnCounter, TurnWatch, turnCounts } from '../../../../src/consensus/peers/turn-watch.ts';

const SUSPECT_MS = 400;

function watched(userMs = () => null) {
  const counts = turnCounts();
  let nowMs = 1000;
  const watch = new TurnWatch(counts, SUSPECT_MS, () => nowMs, userMs);
  return {
    counter: new TurnCounter(counts),
    watch,
    pass: (ms: number) => {
      nowMs += ms;
      watch.look();
    },
  };
}

test('a main thread without activity is stuck until its event loop turns again', () => {
  const { counter, watch, pass } = watched();
  pass(SUSPECT_MS);
  assert.equal(watch.stuck, false);
  pass(1);
  assert.equal(watch.stuck, true);
  counter.turn();
  pass(50);
  assert.equal(watch.stuck, false);
});

test('a long turn that handles events is not stuck, but one without end is', () => {
  const { counter, watch, pass } = watched();
  for (let passedMs = 0; passedMs < 5 * SUSPECT_MS; passedMs += 100) {
    counter.step();
    pass(100);
    assert.equal(watch.stuck, false, `after ${passedMs} ms`);
  }
  counter.step();
  pass(100);
  assert.equal(watch.stuck, true);
  counter.turn();
  pass(50);
  assert.equal(watch.stuck, false);
});

test('a turn that has stopped handling events is stuck', () => {
  const { counter, watch, pass } = watched();
  counter.step();
  pass(100);
  pass(SUSPECT_MS + 1);
  assert.equal(watch.stuck, true);
});

/** How long a runnable main thread without activity is tolerated, if it runs its own code for this part of the time. */
function toleratedMs(share) {
  let passedMs = 0;
  const { watch, pass } = watched(() => share * passedMs);
  while (!watch.stuck) {
    passedMs += 50;
    pass(50);
  }
  return passedMs - 50;
}

test('waiting for a processor counts only towards the length of the turn', () => {
  assert.equal(toleratedMs(1), SUSPECT_MS + 50, 'an endless loop');
  assert.equal(toleratedMs(1 / 2), 2 * SUSPECT_MS + 50);
  assert.equal(toleratedMs(0), 5 * SUSPECT_MS);
});

test('Linux reports the time of a thread that runs', { skip: process.platform !== 'linux' }, () => {
  let nowMs = 0;
  const watch = new TurnWatch(turnCounts(), SUSPECT_MS, () => nowMs);
  for (let look = 0; look < 4; look += 1) {
    nowMs += SUSPECT_MS;
    watch.look();
  }
  assert.equal(watch.stuck, false, 'this thread is runnable, and took almost none of that time');
  const before = process.threadCpuUsage();
  while (process.threadCpuUsage(before).user < 1.25 * SUSPECT_MS * 1000)
    Array.from({ length: 1e5 }, Math.sqrt);
  watch.look();
  assert.equal(watch.stuck, true);
});
