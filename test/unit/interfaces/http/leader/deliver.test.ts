import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { realClock } from '../../../../../src/common/lib/clock.ts';
import { deliver } from '../../../../../src/interfaces/http/leader/deliver.ts';
import { LeaderWait } from '../../../../../src/storage/operations/waiters.ts';

/** Delivers an append at a logger that knows no leader. */
function duringElection(maxWaiting) {
  let role = { kind: 'follower', epoch: 1, leader: null };
  let tell = (_role) => {};
  const onRole = (handler) => {
    tell = handler;
  };
  const wait = new LeaderWait({ onRole }, maxWaiting, realClock);
  const seen = { waits: 0, isStored: false };
  const cluster = {
    get epoch() {
      return role.epoch;
    },
    leadership: () => (role.kind === 'leader' ? { leading: true } : { leading: false, leader: null }),
    leaderAbove(epoch, signal) {
      seen.waits += 1;
      return wait.leaderAbove(epoch, signal);
    },
  };
  const delivery = {
    request: { isAppend: true, headers: {} },
    left: new AbortController().signal,
    storeHere: async () => {
      seen.isStored = true;
      return { status: 200 };
    },
  };
  const answer = deliver(delivery, { service: { cluster }, bounds: { leaderWaitMs: 5000 } });
  const lead = () => {
    role = { kind: 'leader', epoch: 2 };
    tell(role);
  };
  return { answer, lead, seen };
}

test('a request that waits for a leader is delivered as soon as there is one', async () => {
  const { answer, lead, seen } = duringElection(10);
  await turn();
  lead();
  await turn();
  assert.ok(seen.isStored);
  assert.equal((await answer).status, 200);
});

test('if too many requests wait, a request pauses between its attempts', async () => {
  const { answer, lead, seen } = duringElection(0);
  await turn();
  assert.ok(seen.waits <= 2);
  lead();
  assert.equal((await answer).status, 200);
});
