import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { inTurns, type Steps, WorkQueue } from '../../../../src/common/lib/turns.ts';

const idle = { spent: () => false, turn: () => assert.fail('nothing has to wait') };

function* counting(steps: number, done: number[] = []): Steps<number> {
  for (let step = 0; step < steps; step += 1) yield void done.push(step);
  return steps;
}

test('work that fits the share of the loop returns no promise', () => {
  assert.equal(inTurns(counting(3), idle), 3);
});

test('while the share is spent, each turn runs one step', async () => {
  const done: number[] = [];
  const atTurns: number[] = [];
  const busy = { spent: () => true, turn: async () => void atTurns.push(done.length) };
  assert.equal(await inTurns(counting(3, done), busy), 3);
  assert.deepEqual(atTurns, [1, 2, 3]);
});

test('a queue runs no more jobs at a time than allowed, in their order', async () => {
  const queue = new WorkQueue(2, idle);
  const begun: number[] = [];
  const ends = Array.from({ length: 4 }, () => Promise.withResolvers<void>());
  for (const [job, { promise }] of ends.entries())
    void queue.run(() => {
      begun.push(job);
      return promise;
    });
  await nextTurn();
  assert.deepEqual(begun, [0, 1]);
  ends[1]?.resolve();
  await nextTurn();
  assert.deepEqual(begun, [0, 1, 2]);
});

test('a job that fails gives its place back', async () => {
  const queue = new WorkQueue(1, idle);
  assert.throws(() => queue.run(() => assert.fail('at once')), /at once/);
  await assert.rejects(async () => queue.run(async () => assert.fail('later')), /later/);
  assert.equal(
    queue.run(() => 'free'),
    'free',
  );
});

test('the owners of waiting jobs take turns', async () => {
  const [queue, gate, begun] = [new WorkQueue(1, idle), Promise.withResolvers<void>(), [] as string[]];
  void queue.run(() => gate.promise);
  const jobs = [...'aaabbc'].map((owner) => queue.run(() => begun.push(owner), owner));
  gate.resolve();
  await Promise.all(jobs);
  assert.equal(begun.join(''), 'abcaba');
});

test('a job that has not begun by the deadline is rejected, and takes no place', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const queue = new WorkQueue(1, idle, { waitMs: 10, error: () => new Error('too late') });
  const first = Promise.withResolvers<void>();
  void queue.run(() => first.promise);
  const late = queue.run(assert.fail);
  t.mock.timers.tick(9);
  const next = queue.run(() => 'served');
  t.mock.timers.tick(1);
  await assert.rejects(late, /too late/);
  first.resolve();
  assert.equal(await next, 'served');
});
