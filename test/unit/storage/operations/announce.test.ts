import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { LoggerError } from '../../../../src/common/errors.ts';
import { realClock } from '../../../../src/common/lib/clock.ts';
import { ANNOUNCE_WAIT_MS, announcing } from '../../../../src/storage/operations/announce.ts';
import { TopicWaiters } from '../../../../src/storage/operations/waiters.ts';

/** The leader `a`, the follower `b`, and `c`, which is down. */
function cluster(t) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const members = [
    { id: 'a', role: 'leader', connected: true },
    { id: 'b', role: 'follower', connected: true },
    { id: 'c', role: 'follower', connected: false },
  ];
  const b = { role: { kind: 'follower' }, commit: 0, members };
  const waiters = new TopicWaiters({}, realClock);
  const link = {};
  const serve = (_kind, handler) => Object.assign(link, { handler });
  announcing({ calls: { serve }, replicated: b, waiters, clock: realClock });
  const a = { role: { kind: 'leader' }, commit: 0, members };
  const call = (id, _kind, request) => {
    assert.equal(id, 'b');
    return link.handler(request);
  };
  const announce = announcing({ calls: { serve() {}, call }, replicated: a, clock: realClock });
  /** Commits a change on the leader. Returns a function that tells whether the client has its answer. */
  const change = () => {
    a.commit += 1;
    let isAnswered = false;
    void announce().then(() => {
      isAnswered = true;
    });
    return () => turn().then(() => isAnswered);
  };
  const follow = () => {
    b.commit = a.commit;
    waiters.committed(b.commit);
    return turn();
  };
  return { change, follow, link };
}

test('a change is answered when the connected follower has its commit', async (t) => {
  const { change, follow } = cluster(t);
  const isAnswered = change();
  assert.equal(await isAnswered(), false);
  await follow();
  assert.equal(await isAnswered(), true);
});

test('a follower that is late delays one change, and counts again once it is in time', async (t) => {
  const { change, follow } = cluster(t);
  const first = change();
  t.mock.timers.tick(ANNOUNCE_WAIT_MS - 1);
  assert.equal(await first(), false);
  t.mock.timers.tick(1);
  assert.equal(await first(), true);
  assert.equal(await change()(), true);
  await follow();
  assert.equal(await change()(), false);
});

test('a follower that never replies, or whose connection breaks, fails no change', async (t) => {
  const { change, link } = cluster(t);
  link.handler = () => new Promise(() => {});
  const first = change();
  t.mock.timers.tick(ANNOUNCE_WAIT_MS);
  assert.equal(await first(), true);
  link.handler = () => Promise.reject(new LoggerError('outcome-unknown'));
  assert.equal(await change()(), true);
});
