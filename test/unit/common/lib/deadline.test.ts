import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { Deadline, deadlineSignal } from '../../../../src/common/lib/deadline.ts';
import { blockThread } from '../../consensus/peers/children.ts';

/** A deadline of 1000 ms in mocked time. `pass` lets timers run once, as after a stall of that length. */
function mocked(t) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const onLate = t.mock.fn();
  const pass = async (ms, times = 1) => {
    for (let time = 0; time < times; time += 1) {
      nowMs += ms;
      t.mock.timers.tick(ms);
    }
    await nextTurn();
    return onLate.mock.callCount();
  };
  return { deadline: new Deadline(1000, onLate), pass };
}

test('without a stall it ends on time, once', async (t) => {
  const { pass } = mocked(t);
  assert.equal(await pass(1, 999), 0);
  assert.equal(await pass(1), 1);
  assert.equal(await pass(100, 20), 1);
});

test('a stall costs about a tenth of the time', async (t) => {
  const { pass } = mocked(t);
  await pass(60_000);
  assert.equal(await pass(1, 890), 0);
  assert.equal(await pass(1, 10), 1);
});

test('stalls without end do not keep it from ending', async (t) => {
  assert.equal(await mocked(t).pass(60_000, 10), 1);
});

test('a restart gives the whole time again', async (t) => {
  const { deadline, pass } = mocked(t);
  await pass(100, 9);
  deadline.restart();
  assert.equal(await pass(100, 9), 0);
  assert.equal(await pass(100), 1);
});

test('an answer that arrived before the last step still clears it', async (t) => {
  const { deadline, pass } = mocked(t);
  const passed = pass(100, 10);
  deadline.clear();
  assert.equal(await passed, 0);
});

test('its signal outlasts a blocked event loop, and then aborts as a timeout', async () => {
  const signal = deadlineSignal(100);
  blockThread(150);
  await sleep(1);
  assert.equal(signal.aborted, false);
  const keepAlive = setInterval(() => {}, 1000);
  await once(signal, 'abort');
  clearInterval(keepAlive);
  assert.equal(signal.reason.name, 'TimeoutError');
});
