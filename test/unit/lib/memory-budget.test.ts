import assert from 'node:assert/strict';
import { test } from 'node:test';
import { type Account, MemoryBudget } from '../../../src/lib/memory-budget.ts';

const { signal } = new AbortController();

/** Requests memory, and records whether it was granted. */
function entering(memory: Account, sizeBytes: number, until = signal) {
  const state = { has: null as boolean | null };
  void memory.enter(sizeBytes, until).then((has) => {
    state.has = has;
  });
  return state;
}
const turn = () => new Promise((resolve) => setImmediate(resolve));

test('responses wait for room, in their order', async () => {
  const memory = new MemoryBudget(20).of('responses');
  assert.equal(await memory.enter(8, signal), true);
  const [large, small] = [entering(memory, 5), entering(memory, 1)];
  await turn();
  assert.deepEqual([large.has, small.has, memory.isAwaited], [null, null, true]);
  memory.leave(8);
  await turn();
  assert.deepEqual([large.has, small.has, memory.isAwaited], [true, true, false]);
});

test('a response above the limit is sent alone', async () => {
  const memory = new MemoryBudget(20).of('responses');
  assert.equal(await memory.enter(1, signal), true);
  const huge = entering(memory, 100);
  await turn();
  assert.equal(huge.has, null);
  memory.leave(1);
  await turn();
  assert.equal(huge.has, true);
});

test('a connection that is closed waits no longer, and lets the next one in', async () => {
  const memory = new MemoryBudget(20).of('responses');
  await memory.enter(8, signal);
  const closing = new AbortController();
  const closed = entering(memory, 9, closing.signal);
  const next = entering(memory, 2);
  closing.abort();
  await turn();
  assert.deepEqual([closed.has, next.has], [false, true]);
  assert.equal(await memory.enter(1, closing.signal), false);
});

test('appends leave the others only their reserve, until they are answered', async () => {
  const budget = new MemoryBudget(800);
  const [appends, responses] = [budget.of('appends'), budget.of('responses')];
  appends.add(800);
  const entered = [60, 60, 60].map((size) => entering(responses, size));
  await turn();
  assert.deepEqual(entered, [{ has: true }, { has: true }, { has: null }]);
  appends.leave(179);
  await turn();
  assert.equal(entered[2]?.has, null);
  appends.leave(1);
  await turn();
  assert.equal(entered[2]?.has, true);
});

test('a cache gives way when the budget is exceeded, down to its reserve', () => {
  const budget = new MemoryBudget(1200);
  const [appends, cache] = [budget.of('appends'), budget.of('blocks')];
  cache.onExceeded(() => {
    while (!cache.hasRoom()) cache.leave(10);
  });
  cache.add(400);
  const kept = [800, 100, 5000].map((size) => {
    appends.add(size);
    return cache.heldBytes;
  });
  assert.deepEqual(kept, [400, 300, 90]);
});

test('everybody gets a turn while another kind holds the whole budget for good', async () => {
  const budget = new MemoryBudget(1000);
  budget.of('chunks').add(1000);
  const responses = budget.of('responses');
  let [done, mostBytes] = [0, 0];
  const respond = async (size: number): Promise<void> => {
    await responses.enter(size);
    mostBytes = Math.max(mostBytes, responses.heldBytes);
    await turn();
    responses.leave(size);
    done += 1;
  };
  await Promise.all(Array.from({ length: 200 }, (_, at) => respond(1 + ((at * 37) % 700))));
  assert.deepEqual([done, responses.heldBytes, responses.isAwaited], [200, 0, false]);
  assert.ok(mostBytes <= 700, String(mostBytes));
});
