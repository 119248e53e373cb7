import assert from 'node:assert/strict';
import { test } from 'node:test';
import { applicantOf } from '../../../../src/search/thread/engine.ts';
import { Scheduler } from '../../../../src/search/thread/scheduler.ts';

const REFUSED = { code: 'too-many-requests', message: /long searches/ };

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
  const open = (caller, more = {}) =>
    scheduler.open({ caller, question: 'q', isContinued: false, needsPlace: true, ...more });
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

test('the list of trouble, which cannot be continued, does not pause for the indexer', async () => {
  const { state, aged, pauseBefore } = world();
  const [trouble] = await aged('ann', 1, 300, applicantOf({ query: '', output: { kind: 'trouble' } }));
  state.isIndexing = true;
  assert.equal(await pauseBefore(trouble), 0);
});

test('further scans are refused early, until a place is free', async () => {
  const { scheduler, aged } = world();
  const [first] = await aged('ann', 10);
  await assert.rejects(aged('ann', 1, 1000), REFUSED);
  await aged('ann', 1, 5000, { needsPlace: false });
  await aged('bob', 2);
  await assert.rejects(aged('eve', 1, 1000), REFUSED);
  scheduler.close(first);
  await aged('eve', 1);
});

test('many searches of a few seconds are not refused', async () => {
  assert.equal((await world().aged('ann', 16, 2500)).length, 16);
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

test("without a free place, Loki's tail goes on, and a search may end with what it has", async () => {
  const { scheduler, open, work, aged } = world();
  await aged('', 10);
  const entries = (limit) =>
    applicantOf({ query: '', output: { kind: 'logql', logqlRequest: { kind: 'entries', limit } } });
  await aged('', 1, 5000, entries(null));
  const job = open('', entries(100));
  await work(job, 1000);
  await assert.rejects(work(job), REFUSED);
  assert.deepEqual(await scheduler.run(job, async () => ({ isDone: true }), true), { isDone: true });
});
