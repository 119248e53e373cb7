import assert from 'node:assert/strict';
import { it } from 'node:test';
import { Redial } from '../../../../src/consensus/peers/redial.ts';
import { until } from '../../../support/until.ts';

it('at most one attempt is in progress, and none after stop', async () => {
  const attempts: AbortSignal[] = [];
  const redial = new Redial((signal) => void attempts.push(signal));
  redial.dialNow();
  redial.dialNow();
  redial.restart();
  assert.equal(attempts.length, 1);
  redial.failed();
  await until('it dials again by itself', () => attempts.length === 2);
  redial.connected();
  redial.lost(60_000);
  assert.equal(attempts.length, 3, 'a stable link is dialled again at once');
  redial.stop();
  assert.ok(attempts[2]!.aborted);
  redial.failed();
  redial.dialNow();
  assert.equal(attempts.length, 3);
});

it('a link that breaks at once is dialled with growing waits', () => {
  let attempts = 0;
  const redial = new Redial(() => {
    attempts += 1;
  });
  redial.dialNow();
  redial.connected();
  redial.lost(0);
  assert.equal(attempts, 1);
  redial.stop();
});
