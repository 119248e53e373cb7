// What a stopping leader waits for. test/faults/nemesis/drains.ts shows the outcome on Kubernetes.
import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { ApiServerError } from '../../../src/common/kubernetes/index.ts';
import { realClock } from '../../../src/common/lib/clock.ts';
import { prepareShutdown } from '../../../src/logger/shutdown.ts';

/** The leader `a` with its follower `b`. `onRead` gets the number of each read of the pods, and may change them. */
function leader({ onRead = () => {}, failedTransfers = 0, shutdownTimeoutMs = 60_000, ...more } = {}) {
  const a = { name: 'a', role: 'leader', isTerminating: true };
  const b = { name: 'b', role: 'follower', isTerminating: false };
  const world = {
    a,
    b,
    endpoints: ['a'],
    peer: { id: 'b', connected: true },
    reads: 0,
    transfers: 0,
    isClosed: false,
  };
  let announce: (role: object) => void;
  const replicated = {
    role: { kind: 'leader' },
    state: { leading: { transfer: null } },
    members: [{ id: 'a', connected: true }, world.peer],
    onRole: (handler) => {
      announce = handler;
    },
    async transfer() {
      world.transfers += 1;
      if (world.transfers > failedTransfers) {
        Object.assign(replicated, {
          role: { kind: 'follower', leader: { id: 'b' } },
          state: { leading: null },
        });
        announce(replicated.role);
      }
      return { to: 'b', epoch: 2 };
    },
  };
  const stop = prepareShutdown({
    config: { id: 'a', podName: 'a', lingerMs: 0, shutdownTimeoutMs },
    service: { cluster: { beginShutdown() {} } },
    appends: { close: () => Object.assign(world, { isClosed: true }) },
    backups: { beforeStop: async (_, refuseAppends) => refuseAppends() },
    replicated,
    api: {
      async pods() {
        world.reads += 1;
        onRead(world.reads, world);
        return [a, b];
      },
      leaderEndpoints: async () => ({ routed: world.endpoints, dropped: [] }),
    },
    label: { state: () => ({ observed: a.role }) },
    wantedMembers: { ids: null, async refresh() {} },
    clock: realClock,
    out: { info() {}, warn() {} },
    ...more,
  });
  return { world, replicated, stop };
}

function moveSlowly(read: number, world): void {
  assert.equal(world.isClosed, false);
  if (read === 2) throw new ApiServerError('no answer', null, null);
  if (read === 3) world.a.role = 'follower';
  if (read === 4) world.endpoints = ['b'];
}

describe('a stopping leader', { concurrency: true }, () => {
  test('stays until label and endpoints have left it, also through a failed read', async () => {
    const { world, stop } = leader({ onRead: moveSlowly });
    await stop();
    assert.deepEqual([world.reads, world.isClosed], [4, true]);
  });

  test('does the same if it has handed over before the signal', async () => {
    const { world, replicated, stop } = leader({ onRead: moveSlowly });
    await replicated.transfer();
    await stop();
    assert.deepEqual([world.reads, world.transfers], [4, 1]);
  });

  test('leaves at its deadline if the Service never moves', { timeout: 30_000 }, async () => {
    const { world, stop } = leader({ shutdownTimeoutMs: 500 });
    await stop();
    assert.ok(world.reads > 0);
  });

  for (const [cause, onRead] of Object.entries({
    'all pods are being deleted': (_, { b }) => Object.assign(b, { isTerminating: true }),
    'no other logger is left': (_, { peer }) => Object.assign(peer, { connected: false }),
    'its Role is gone': () => {
      throw new ApiServerError('forbidden', 403, null);
    },
  }))
    test(`does not wait if ${cause}`, async () => {
      const { world, stop } = leader({ onRead });
      await stop();
      assert.equal(world.reads, 1);
    });

  test('repeats a transfer that was given up, but only on Kubernetes', async () => {
    const inPod = leader({ failedTransfers: 2, onRead: moveSlowly });
    const outside = leader({ failedTransfers: 2, api: null });
    await Promise.all([inPod.stop(), outside.stop()]);
    assert.deepEqual([inPod.world.transfers, outside.world.transfers], [3, 1]);
  });
});
