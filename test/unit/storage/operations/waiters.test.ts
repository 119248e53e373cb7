import assert from 'node:assert/strict';
import { test } from 'node:test';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { TopicTable } from '../../../../src/storage/log/tables/topic-table.ts';
import { Topics } from '../../../../src/storage/log/tables/topics.ts';
import type { Role } from '../../../../src/storage/operations/replicated-log.ts';
import { LeaderWait, TopicWaiters, Waiters } from '../../../../src/storage/operations/waiters.ts';

test('a reader below the commit does not wait', async () => {
  const waiters = new Waiters();
  waiters.set(5);
  assert.equal(await waiters.wait(4, new AbortController().signal), true);
  assert.equal(waiters.waiting, 0);
});

test('the commit wakes exactly the readers whose offset it has passed', async () => {
  const waiters = new Waiters();
  const { signal } = new AbortController();
  const woken: number[] = [];
  const waits = [0, 1, 2].map((offset) => waiters.wait(offset, signal).then(() => woken.push(offset)));
  waiters.set(2);
  await Promise.all(waits.slice(0, 2));
  assert.deepEqual(woken, [0, 1]);
  assert.equal(waiters.waiting, 1);
  waiters.set(3);
  await waits[2];
  assert.equal(waiters.waiting, 0);
});

test('an aborted reader gets false and is forgotten', async () => {
  const waiters = new Waiters();
  const leaving = new AbortController();
  const wait = waiters.wait(0, leaving.signal);
  leaving.abort();
  assert.equal(await wait, false);
  assert.equal(waiters.waiting, 0);
  assert.equal(await waiters.wait(0, leaving.signal), false, 'as does one that comes aborted');
});

test('readers of a topic that is gone after a reset do not wait any longer', async () => {
  const table = new TopicTable();
  const commands = [{ create: { name: 'orders', number: 1, id: 'id' } }];
  table.apply({ topic: 511, base: 0, end: 1, timestampMs: 0, commands });
  const topics = new Topics(table, 1);
  const wait = new TopicWaiters(topics, realClock).wait(1, 0, new AbortController().signal);
  topics.restart(new TopicTable(), 9);
  assert.equal(await wait, true);
});

function waiting(maxWaiting: number) {
  let tell: (role: Role, reason: string) => void = () => {};
  const onRole = (handler: typeof tell): void => {
    tell = handler;
    handler({ kind: 'follower', epoch: 0, leader: null }, 'started');
  };
  return {
    wait: new LeaderWait({ onRole }, maxWaiting, realClock),
    tell: (role: Role) => tell(role, 'test'),
  };
}

const follower = (leader: string | null): Role => ({
  kind: 'follower',
  epoch: 1,
  leader: leader === null ? null : { id: leader, api: `http://${leader}` },
});

test('requests during a takeover wait until the new leader is known', async () => {
  const { wait, tell } = waiting(10);
  const order: string[] = [];
  const waits = [1, 2].map(() => wait.leaderKnown().then(() => order.push('went on')));
  tell(follower(null));
  await new Promise(setImmediate);
  order.push('told');
  tell(follower('logger-1'));
  await Promise.all(waits);
  assert.deepEqual(order, ['told', 'went on', 'went on']);
});

test('nothing waits while a leader is known, this logger or another', async () => {
  const { wait, tell } = waiting(10);
  for (const role of [follower('logger-1'), { kind: 'leader', epoch: 2 } as const]) {
    tell(role);
    await wait.leaderKnown();
  }
});

test('the number and duration of waits are limited', async () => {
  const { wait } = waiting(1);
  const order: string[] = [];
  const kept = wait.leaderKnown().then(() => order.push('kept'));
  await wait.leaderKnown().then(() => order.push('beyond the bound'));
  await kept;
  assert.deepEqual(order, ['beyond the bound', 'kept']);
});

test('a request for a leader of a higher epoch waits for that one, or until it is aborted', async () => {
  const { wait, tell } = waiting(10);
  const order: string[] = [];
  const over = new AbortController();
  tell(follower('logger-1'));
  await wait.leaderAbove(0, over.signal);
  const waits = [1, 2].map((epoch) =>
    wait.leaderAbove(epoch, over.signal).then(() => order.push(`${epoch}`)),
  );
  tell(follower(null));
  tell(follower('logger-1'));
  await new Promise(setImmediate);
  order.push('a new leader');
  tell({ kind: 'leader', epoch: 2 });
  await waits[0];
  order.push('over');
  over.abort();
  await Promise.all(waits);
  assert.deepEqual(order, ['a new leader', '1', 'over', '2']);
});
