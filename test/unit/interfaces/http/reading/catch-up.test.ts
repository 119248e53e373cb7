import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as settled } from 'node:timers/promises';
import { CatchUpThrottle } from '../../../../../src/interfaces/http/reading/catch-up.ts';
import { Waiters } from '../../../../../src/storage/operations/waiters.ts';
import { open, post, rowsOf, send, startApi, until } from '../../../../support/api.ts';

/** A topic with 1,000 records, and chunks of ten that cost 10 ms each. */
function throttled(t: TestContext) {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  const appends = { idleMs: 0 };
  const throttle = new CatchUpThrottle(appends, {
    catchUpLagBytes: 500,
    catchUpBytesPerMs: 10,
    catchUpQuietMs: 100,
  });
  const commit = new Waiters();
  commit.set(1000);
  const topic = { offsets: { first: 0, commit: 1000, end: 1000 }, waitForCommit: commit.wait.bind(commit) };
  let resumed = '';
  return {
    appends,
    commit,
    /** Each letter is a reader. */
    pause(readers: string, next = 10, signal = new AbortController().signal): void {
      for (const name of readers)
        void throttle.pause(topic, { from: next - 10, next, sizeBytes: 100 }, signal).then(() => {
          resumed += name;
        });
    },
    async resumedAfter(ms: number): Promise<string> {
      t.mock.timers.tick(ms);
      await settled();
      return resumed;
    },
  };
}

test('readers share the rate in order, and unused time is not saved', async (t) => {
  const { pause, resumedAfter } = throttled(t);
  await resumedAfter(1000);
  pause('abc');
  assert.deepEqual(
    [await resumedAfter(9), await resumedAfter(1), await resumedAfter(10)],
    ['a', 'ab', 'abc'],
  );
});

test('a reader does not wait near the end of the topic, or without appends', async (t) => {
  const { appends, pause, resumedAfter } = throttled(t);
  pause('ab', 949);
  pause('c', 950);
  appends.idleMs = 100;
  pause('d');
  assert.equal(await resumedAfter(0), 'acd');
});

test('every reader continues when the topic has grown by half its chunk', async (t) => {
  const { commit, pause, resumedAfter } = throttled(t);
  pause('abc');
  commit.set(1004);
  assert.equal(await resumedAfter(0), 'a');
  commit.set(1005);
  assert.equal(await resumedAfter(0), 'abc');
});

test('readers that leave give up their turns', async (t) => {
  const { commit, pause, resumedAfter } = throttled(t);
  const leaving = new AbortController();
  pause('abc', 10, leaving.signal);
  leaving.abort();
  assert.equal(await resumedAfter(0), 'abc');
  pause('d');
  assert.equal(await resumedAfter(10), 'abcd');
  assert.equal(commit.waiting, 0);
});

test('after an append, small pages, long pages and event streams pause, and lose no row', async (t) => {
  const bounds = {
    catchUpLagBytes: 0,
    catchUpBytesPerMs: 0.001,
    catchUpQuietMs: 600_000,
    // Four batches of one record.
    readChunkBytes: 320,
    liveChunkBytes: 320,
  };
  const { logger, url } = await startApi(t, { bounds });
  const log = `${url}/api/v1/log`;
  const values = Array.from({ length: 20 }, (_, index) => String(index).padStart(10, '0'));
  logger.fill(...values);
  const waits = t.mock.method(logger.partition, 'waitForCommit');
  const pauses = () => waits.mock.calls.filter(({ arguments: [offset] }) => offset > values.length).length;
  assert.equal(rowsOf(await send(log)).length, values.length);
  await post({ url }, 'live');
  // Takes the first turn.
  await send(`${log}?limit=2`);
  assert.equal(pauses(), 0);
  const pages = Promise.all([send(`${log}?limit=2`), send(`${log}?limit=20`)]);
  await open(log, { headers: { accept: 'text/event-stream' } });
  await until('all readers pause', () => pauses() === 3);
  const growing = setInterval(() => logger.fill('more'), 1);
  t.after(() => clearInterval(growing));
  assert.deepEqual(
    (await pages).map((page) => rowsOf(page).map(({ value }) => value)),
    [values.slice(0, 2), values],
  );
});
