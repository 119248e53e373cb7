import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { type AwaitedAccount, MemoryBudget } from '../../../../src/common/memory/memory-budget.ts';

async function enter(memory: AwaitedAccount, sizeBytes: number) {
  const attempt = () => {
    const missingBytes = memory.missingBytes(sizeBytes);
    if (missingBytes === 0) memory.add(sizeBytes);
    return missingBytes;
  };
  return memory.arbiter.take(attempt) || memory.arbiter.wait(attempt, new AbortController().signal);
}

test('a response above the limit is sent alone', () => {
  const memory = new MemoryBudget(20).of('responses');
  memory.add(1);
  assert.deepEqual([memory.missingBytes(9), memory.missingBytes(100)], [0, 1]);
  memory.leave(1);
  assert.equal(memory.missingBytes(100), 0);
});

test('appends leave the others only their reserve, until they are answered', () => {
  const budget = new MemoryBudget(800);
  const [appends, responses] = [budget.of('appends'), budget.of('responses')];
  appends.add(800);
  for (const size of [60, 60, 60]) void enter(responses, size);
  appends.leave(179);
  assert.equal(responses.heldBytes, 120);
  appends.leave(1);
  assert.equal(responses.heldBytes, 180);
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
    await enter(responses, size);
    mostBytes = Math.max(mostBytes, responses.heldBytes);
    await turn();
    responses.leave(size);
    done += 1;
  };
  await Promise.all(Array.from({ length: 200 }, (_, at) => respond(1 + ((at * 37) % 700))));
  assert.deepEqual([done, responses.heldBytes, responses.arbiter.waitingCount], [200, 0, 0]);
  assert.ok(mostBytes <= 700, String(mostBytes));
});
