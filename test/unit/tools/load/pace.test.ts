import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Pace } from '../../../../src/tools/load/pace.ts';

/** A clock that only advances by sleeping and by `spend`. */
function pace(rate: number) {
  let now = 0;
  const clock = {
    now: () => now,
    sleep: async (ms: number) => {
      now += ms;
    },
  };
  const subject = new Pace(rate, clock);
  const signal = new AbortController().signal;
  return {
    spend: (ms: number) => {
      now += ms;
    },
    async due() {
      const count = await subject.due(signal);
      return { count, at: now };
    },
  };
}

test('the first message is due at once, and the others at the given rate', async () => {
  const { due } = pace(10);
  assert.deepEqual(
    [await due(), await due(), await due()],
    [
      { count: 1, at: 0 },
      { count: 1, at: 100 },
      { count: 1, at: 200 },
    ],
  );
});

test('messages that were delayed are due together, and the rate stays', async () => {
  const { due, spend } = pace(10);
  await due();
  spend(350);
  assert.deepEqual(await due(), { count: 3, at: 350 });
  assert.deepEqual(await due(), { count: 1, at: 400 });
});

test('after a long outage, only the messages of one second are sent at once', async () => {
  const { due, spend } = pace(10);
  await due();
  spend(60_000);
  assert.deepEqual(await due(), { count: 11, at: 60_000 });
  assert.deepEqual(await due(), { count: 1, at: 60_100 });
});

test('at a slow rate, at most one delayed message is sent', async () => {
  const { due, spend } = pace(0.2);
  await due();
  spend(60_000);
  assert.equal((await due()).count, 2);
});

test('a batch is limited, even without a rate', async () => {
  const { due, spend } = pace(1_000_000);
  await due();
  spend(900);
  assert.equal((await due()).count, 500);
  assert.deepEqual(await pace(0).due(), { count: 500, at: 0 });
});

test('the signal ends the wait', async () => {
  const stop = new AbortController();
  const waiting = new Pace(0.001);
  await waiting.due(stop.signal);
  const second = assert.rejects(waiting.due(stop.signal), { name: 'AbortError' });
  stop.abort();
  await second;
});

test('no wait is negative, although time passes between two readings of the clock', async () => {
  const slept: number[] = [];
  let now = 0;
  const clock = {
    now: () => {
      now += 0.4;
      return now;
    },
    sleep: async (ms: number) => {
      slept.push(ms);
      // A timer may be early.
      now += ms * 0.9;
    },
  };
  const subject = new Pace(1000, clock);
  const signal = new AbortController().signal;
  for (let count = 0; count < 100; count += 1) await subject.due(signal);
  assert.ok(slept.length > 0);
  assert.deepEqual(
    slept.filter((ms) => ms <= 0),
    [],
  );
});
