import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applicantOf } from '../../../../../src/pod-logs/search/thread/engine.ts';
import { Scheduler } from '../../../../../src/pod-logs/search/thread/scheduler.ts';
import { skippingTime } from '../../../../support/expiry.ts';
import { loggerOf, rows } from '../../../../support/search-engine.ts';
import { ModelTopic } from '../../../../support/search-model.ts';
import { testTwins } from '../../../../support/twins.ts';

const REFUSED = { code: 'too-many-requests', message: /long searches/ };
const kindOf = (output, more = {}) => {
  const { caller: _, ...kind } = applicantOf({ query: '', output, timeoutMs: 30_000, ...more });
  return kind;
};
const CONTINUED = kindOf({ kind: 'counts' }, { isContinued: true });
const LIMITED = kindOf({ kind: 'counts' });
const entries = (limit, overtimeMs) =>
  kindOf({ kind: 'logql', logqlRequest: { kind: 'entries', limit } }, { overtimeMs });

/** Time passes only by work and pauses. */
function world() {
  const state = { workMs: 0, pausedMs: 0, isIndexing: false, order: [] };
  const scheduler = new Scheduler(() => state.isIndexing, {
    processorMs: () => state.workMs,
    idleMs: () => state.pausedMs,
    nowMs: () => state.workMs + state.pausedMs,
    async sleep(ms) {
      state.pausedMs += ms;
    },
  });
  const open = (caller, more = {}) => scheduler.open({ ...CONTINUED, isContinued: false, caller, ...more });
  const work = (job, ms = 50) =>
    scheduler.run(job, async () => {
      state.order.push(job);
      state.workMs += ms;
      return { isDone: false };
    });
  /** Searches that have worked so long, and then had a usual slice. */
  async function aged(caller, count, ms = 3000, more = {}) {
    const jobs = Array.from({ length: count }, () => open(caller, more));
    for (const job of jobs) for (const one of [ms, 50]) await work(job, one);
    return jobs;
  }
  async function pauseBefore(job) {
    const { pausedMs } = state;
    await work(job);
    return state.pausedMs - pausedMs;
  }
  return { state, scheduler, open, work, aged, pauseBefore };
}

test('a long search pauses for the indexer and for young searches, but not for ever', async () => {
  const { state, scheduler, open, aged, pauseBefore } = world();
  // Its client has stalled.
  const young = open('bob');
  const [long] = await aged('ann', 1);
  assert.equal(await pauseBefore(long), 0);
  state.isIndexing = true;
  assert.equal(await pauseBefore(long), 50);
  void scheduler.run(young, () => new Promise(() => {}));
  assert.equal(await pauseBefore(long), 100);
  assert.equal(await pauseBefore(open('bob')), 0);
  // The young one waits for a bucket.
  state.isIndexing = false;
  state.pausedMs += 1000;
  await pauseBefore(long);
  assert.equal(await pauseBefore(long), 0);
});

test("ten long searches delay another caller's, and a shorter one, by few slices", async () => {
  const { state, aged, work } = world();
  const jobs = [...(await aged('ann', 10)), ...(await aged('bob', 1)), ...(await aged('ann', 1, 300))];
  state.order = [];
  await Promise.all(jobs.map((job) => work(job)));
  assert.deepEqual(
    state.order.map((job) => jobs.indexOf(job)),
    [0, 1, 10, 11, 2, 3, 4, 5, 6, 7, 8, 9],
  );
});

test('a tail or a search without a cursor keeps its time beside the indexer and beside endless young searches', async () => {
  for (const kind of [LIMITED, kindOf({ kind: 'trouble' }), entries(100, 30_000), entries(null)]) {
    const { state, aged, open, work, pauseBefore } = world();
    const [limited] = await aged('ann', 1, 300, kind);
    state.isIndexing = true;
    assert.equal(await pauseBefore(limited), 0);
    let pausedMs = 0;
    for (let slice = 0; slice < 400; slice += 1) {
      await work(open('bob', LIMITED), 0);
      pausedMs += await pauseBefore(limited);
    }
    assert.equal(pausedMs, 1000);
  }
});

test('a page by time gives way only once its cursor has moved, since it would give up otherwise', async (t) => {
  const { state, scheduler, aged, pauseBefore } = world();
  const [page] = await aged('ann', 1, 300, kindOf({ kind: 'rows-by-time' }, { isContinued: true }));
  state.isIndexing = true;
  assert.equal(await pauseBefore(page), 0);
  scheduler.makePatient(page);
  await pauseBefore(page);
  assert.equal(await pauseBefore(page), 50);

  const topic = new ModelTopic(1);
  topic.append([{ partition: 0, laterMs: 1000, codec: 'none', records: [{ value: 'paid' }] }]);
  using logger = loggerOf(topic);
  const { mock } = t.mock.method(Scheduler.prototype, 'makePatient');
  const output = { ...rows(10), kind: 'rows-by-time', after: null };
  for (const [query, isContinued, calls] of [
    ['paid', false, 0],
    ['refunded', true, 0],
    ['paid', true, 1],
  ]) {
    mock.resetCalls();
    await logger.search({ query, output, isContinued });
    assert.equal(Math.sign(mock.callCount()), calls, `${query} ${isContinued}`);
  }
});

test('a continued search pauses for an older one that cannot be continued', async () => {
  const { scheduler, aged, pauseBefore } = world();
  const [limited] = await aged('bob', 1, 5000, LIMITED);
  const [continued] = await aged('ann', 1);
  void scheduler.run(limited, () => new Promise(() => {}));
  assert.equal(await pauseBefore(continued), 100);
});

test('further long counts are refused, until a place is free', async () => {
  const { scheduler, aged } = world();
  const [first] = await aged('ann', 10);
  await assert.rejects(aged('ann', 1), REFUSED);
  await aged('bob', 2);
  await assert.rejects(aged('eve', 1), REFUSED);
  scheduler.close(first);
  await aged('eve', 1);
});

test('only work beyond one request of 30 s needs a place', async () => {
  const { aged } = world();
  await aged('', 10);
  await aged('', 1, 2500);
  await aged('', 1, 29_000, entries(100, 30_000));
  await aged('', 1, 60_000, entries(null));
  await aged('', 1, 30_000, LIMITED);
  for (const kind of ['rows', 'rows-by-time'])
    await aged('', 1, 60_000, kindOf({ kind }, { isContinued: true }));
});

test('a continued search keeps its age', async () => {
  const { scheduler, open, aged } = world();
  scheduler.close((await aged('ann', 1))[0]);
  const isContinued = true;
  const jobs = [open('ann', { isContinued }), open('ann'), open('bob', { isContinued })];
  assert.deepEqual(
    jobs.map(({ workMs }) => workMs),
    [3050, 0, 0],
  );
});

testTwins(
  'the ages of continued searches',
  { caller: 'ann', query: 'a', output: { kind: 'counts' } },
  { caller: 'bob', query: 'b', output: { kind: 'values' } },
  async (...twins) => {
    const [first, second] = twins.map((request) => applicantOf({ ...request, isContinued: true }));
    const { scheduler, work } = world();
    const job = scheduler.open(first);
    await work(job);
    scheduler.close(job);
    return scheduler.open(second).workMs > 0;
  },
);

test('the age of a search is forgotten when it ends, or when nobody continues it', async (t) => {
  const { scheduler, open, work } = world();
  const jobs = ['ann', 'bob'].map((caller) => open(caller));
  for (const job of jobs) await work(job);
  const skip = skippingTime(t);
  for (const job of jobs) scheduler.close(job);
  const again = (caller) => open(caller, { isContinued: true });
  const last = again('ann');
  await scheduler.run(last, async () => ({ isDone: true }));
  scheduler.close(last);
  assert.deepEqual([again('ann').workMs, again('bob').workMs], [0, 50]);
  skip(60_000);
  assert.equal(again('bob').workMs, 0);
});

test('the turn passes on from a search that fails, is closed or waits for a bucket', async () => {
  const { state, scheduler, aged, work } = world();
  const [waiting, failing, closed, last] = await aged('ann', 4);
  void scheduler.run(waiting, () => {
    // Meanwhile, the indexer keeps the thread busy.
    state.workMs += 200;
    return new Promise(() => {});
  });
  const ends = Promise.allSettled([scheduler.run(failing, assert.fail), work(closed), work(last)]);
  scheduler.close(closed);
  assert.deepEqual(
    (await ends).map(({ status }) => status),
    ['rejected', 'rejected', 'fulfilled'],
  );
});

test('searches wait for a bucket at the same time', async (t) => {
  const { state, scheduler, aged } = world();
  const jobs = await aged('ann', 4);
  await new Promise(setImmediate);
  t.mock.timers.enable({ apis: ['setInterval', 'setTimeout'] });
  const read = t.mock.fn(() => new Promise(() => {}));
  for (const job of jobs) void scheduler.run(job, read);
  for (let waitedMs = 0; waitedMs < 50; waitedMs += 5) {
    state.pausedMs += 5;
    t.mock.timers.tick(5);
    await new Promise(setImmediate);
  }
  assert.equal(read.mock.callCount(), 4);
});

test("after its usual time, a query of Loki's API needs a place, but may end with what it has", async () => {
  const { state, scheduler, work, aged } = world();
  await aged('', 9);
  const [first, second] = await aged('', 2, 300, entries(100, 30_000));
  state.pausedMs += 30_000;
  await work(first);
  await assert.rejects(work(second), REFUSED);
  assert.deepEqual(await scheduler.run(second, async () => ({ isDone: true }), true), { isDone: true });
});
