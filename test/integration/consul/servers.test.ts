import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { isDeepStrictEqual } from 'node:util';
import type { ConsulError } from '../../../src/consensus/consul/index.ts';
import { type ConsulCluster, type ConsulServer, sharedConsul } from '../../support/consul.ts';
import { eventually } from '../../support/eventually.ts';
import { claimOf, done, electionOf, renewed } from './support.ts';

const shared = sharedConsul({ servers: 3 });
let cluster: ConsulCluster;
beforeEach(async () => {
  cluster = shared();
  for (const server of cluster.servers) {
    server.resume();
    if (server.pid === null) await server.start();
  }
  await cluster.waitForLeader();
});

/** All addresses, starting with that of `first`. */
const beginningWith = (first: ConsulServer) => [
  first.url,
  ...cluster.urls.filter((url) => url !== first.url),
];
const followers = (leader: ConsulServer) => cluster.servers.filter((server) => server !== leader);

describe('three Consul servers', () => {
  it('keep a session whose server dies, even if it was the leader', async (t) => {
    const leader = await cluster.waitForLeader();
    const election = electionOf(t, { urls: beginningWith(leader), cluster: 'killed', id: 'a' });
    const session = await election.sessions.open();
    const nothing = await election.register.read();
    const held = done(await election.register.take(nothing, claimOf('a', nothing), session.id));
    await leader.kill();
    await cluster.waitForLeader();
    assert.deepEqual(await election.register.read(), held);
    await renewed(election);
    done(await election.register.update(held, { ...claimOf('a', held), epoch: 1 }, session.id));
    assert.notEqual(election.reachable().address, leader.url);
    await session.destroy();
  });

  it('each show whether they have a leader, also without a quorum', async (t) => {
    const election = electionOf(t, { urls: cluster.urls, cluster: 'views', id: 'a' });
    const show = (...expected: unknown[]) =>
      eventually('the servers show their state', async () =>
        isDeepStrictEqual(
          (await election.servers()).map(({ raft }) => raft),
          expected,
        ),
      );
    const led = { hasLeader: true, peers: 3 };
    await show(led, led, led);
    await Promise.all([cluster.servers[1].kill(), cluster.servers[2].pause()]);
    await show({ hasLeader: false, peers: 3 }, null, null);
  });

  it('cost one deadline if one of them is frozen, and none afterwards', async (t) => {
    const leader = await cluster.waitForLeader();
    const [frozen] = followers(leader);
    assert.ok(frozen);
    const election = electionOf(t, { urls: beginningWith(frozen), cluster: 'paused', id: 'a' });
    const session = await election.sessions.open();
    const nothing = await election.register.read();
    await frozen.pause();
    election.calls.splice(0);
    const held = done(await election.register.take(nothing, claimOf('a', nothing), session.id));
    assert.deepEqual(await election.register.read(), held);
    // Ignore the session's renewals, which continue meanwhile.
    const calls = election.calls.filter(({ operation }) => operation.startsWith('register_'));
    assert.deepEqual(
      calls.map(({ operation, server, ok }) => [operation, server === frozen.url, ok]),
      [
        ['register_take', true, false],
        ['register_take', false, true],
        ['register_read', false, true],
      ],
    );
    // Do this while the server is frozen, because it may run for leader as soon as it continues.
    await session.destroy();
    frozen.resume();
  });

  it('fail within the deadline without a majority, and work again afterwards', async (t) => {
    const leader = await cluster.waitForLeader();
    const election = electionOf(t, { urls: cluster.urls, cluster: 'leaderless', id: 'a' });
    const session = await election.sessions.open();
    const nothing = await election.register.read();
    const held = done(await election.register.take(nothing, claimOf('a', nothing), session.id));
    const [other] = followers(leader);
    assert.ok(other);
    await Promise.all([leader.kill(), other.kill()]);

    const impatient = electionOf(t, { urls: cluster.urls, cluster: 'leaderless', id: 'a', timeoutMs: 300 });
    const startedMs = performance.now();
    await assert.rejects(impatient.register.read(), (error: ConsulError) => {
      assert.equal(error.name, 'ConsulError');
      return true;
    });
    const update = { ...claimOf('a', held), epoch: 1 };
    const outcome = await impatient.register.update(held, update, session.id);
    assert.equal(outcome.kind, 'unknown');
    assert.ok(performance.now() - startedMs < 5000, 'each of six attempts had 300 ms');
    assert.equal(impatient.reachable().reachable, false);

    await Promise.all([leader.start(), other.start()]);
    await cluster.waitForLeader();
    // The surviving server may still carry out the update now, so settle the outcome with our own writes.
    const back = await election.register.read();
    assert.ok([held.value?.revision, update.revision].includes(back.value?.revision));
    await eventually('a write is done', async () => {
      const now = await election.register.read();
      const value = { ...update, revision: (now.value?.revision ?? 0) + 1 };
      return (await election.register.update(now, value, session.id)).kind === 'done';
    });
    assert.equal(election.reachable().reachable, true);
    await session.destroy();
  });
});
