import assert from 'node:assert/strict';
import { test } from 'node:test';
import { quorumText } from '../../../../src/cli/commands/health.ts';
import { placementCheck } from '../../../../src/logger/health/checks.ts';
import { LOOK_EVERY_MS, PlacementKeeper } from '../../../../src/logger/placement/keeper.ts';
import { clusterNodeOf } from '../../../../src/logger/placement/nodes.ts';

const nodeOf = (name: string, spec = {}) => clusterNodeOf({ metadata: { name }, spec });
const CONTROL_PLANE = { taints: [{ key: 'node-role.kubernetes.io/control-plane', effect: 'NoSchedule' }] };
const CORDONED = {
  unschedulable: true,
  taints: [{ key: 'node.kubernetes.io/unschedulable', effect: 'NoSchedule' }],
};

/** Each letter of `logger` and `consul` is the node of a pod. Later pods are younger. */
function cluster(given = {}) {
  const world = {
    logger: 'abc',
    consul: 'abc',
    nodes: [...'abc'].map((name) => nodeOf(name)),
    down: '',
    leader: 'logger-0',
    isWhole: true,
    ...given,
  };
  let now = 1e12;
  const evicted = [];
  const keepers = new Map();
  const receivers = new Map();
  const api = {
    pods: async (component) =>
      [...world[component]].map((node, at) => {
        const name = `${component}-${at}`;
        return { name, uid: name, node, isUp: name !== world.down, createdMs: at, spec: {} };
      }),
    nodes: async () => world.nodes,
    evict: async ({ name }) => void evicted.push(name),
  };
  const start = (podName: string) => {
    const transport = {
      onReport: (receive) => receivers.set(podName, receive),
      report(report) {
        for (const [name, receive] of receivers) if (name !== podName) receive(structuredClone(report));
      },
    };
    const roles = { leads: () => world.leader === podName, isWhole: () => world.isWhole };
    const clocks = { nowMs: () => now, wallMs: () => now };
    keepers.set(
      podName,
      new PlacementKeeper({ podName, api, transport, out: { info() {} }, ...roles, ...clocks }),
    );
  };
  start('logger-0');
  start('logger-2');
  /** Resolves with the pods that were evicted in that time. */
  const after = async (seconds: number, change = {}, stepMs = LOOK_EVERY_MS) => {
    Object.assign(world, change);
    for (const endMs = now + seconds * 1000; now < endMs; now += stepMs)
      for (const keeper of keepers.values()) await keeper.look();
    return evicted.splice(0);
  };
  const critical = (pod = world.leader) => keepers.get(pod).criticalNodes;
  return { after, start, critical, warning: placementCheck(critical).find };
}

test('after a drain, both shared nodes are named at once, and the pods move one after the other', async () => {
  const { after, warning, critical } = cluster();
  assert.deepEqual([await after(60), warning()], [[], null]);
  assert.deepEqual(await after(3, { logger: 'aba', consul: 'abb' }), []);
  assert.match(
    warning(),
    /^Node a holds 2 loggers, .* logger-2\. Node b holds 2 Consul servers, .* consul-2$/,
  );
  assert.deepEqual(critical('logger-2'), critical());
  assert.deepEqual(await after(20), ['logger-2']);
  assert.deepEqual(await after(20, { logger: 'abc' }), ['consul-2']);
  assert.deepEqual([await after(60, { consul: 'abc' }), warning(), critical('logger-2')], [[], null, []]);
});

for (const [obstacle, change] of Object.entries({
  'the free node is cordoned': { nodes: [nodeOf('a'), nodeOf('b'), nodeOf('c', CORDONED)] },
  'the shared node is cordoned': { nodes: [nodeOf('a', CORDONED), nodeOf('b'), nodeOf('c')] },
  'a logger is down': { down: 'logger-1' },
  'a Consul server is down': { down: 'consul-1' },
  'a ready logger does not take part': { isWhole: false },
  'nodes may not be listed': { nodes: null },
}))
  test(`there is a warning, but no eviction, while ${obstacle}`, async () => {
    const { after, warning } = cluster();
    await after(3);
    assert.deepEqual(await after(120, { logger: 'aba', ...change }), []);
    assert.match(warning(), /^Node a /);
  });

test('pods that were never spread are named, but not evicted', async () => {
  const { after, warning } = cluster({ logger: 'aaa' });
  assert.deepEqual(await after(120), []);
  assert.match(warning(), /^Node a holds 3 loggers/);
});

test('an install on too few nodes has no warning, but its summary names the node', async () => {
  for (const [logger, nodes] of [
    ['aaa', [nodeOf('a')]],
    ['aab', [nodeOf('a'), nodeOf('b'), nodeOf('c', CONTROL_PLANE)]],
    ['aab', null],
  ]) {
    const { after, warning, critical } = cluster({ logger, consul: 'a', nodes });
    assert.deepEqual([await after(120), warning()], [[], null]);
    const members = [...logger].map(() => ({ connected: true }));
    assert.equal(
      quorumText({ members, toleratedLosses: 1, criticalNodes: critical() }),
      '3 of 3 members connected, writes survive one more loss, but a majority depends on node a',
    );
  }
});

test('without the list of nodes, a lost spread is remembered for a day, also through restarts of all', async () => {
  const { after, start, warning } = cluster({ nodes: null });
  await after(3);
  start('logger-2');
  await after(3, { logger: 'aba', leader: 'logger-2' });
  start('logger-0');
  await after(23 * 3600, { leader: 'logger-0' }, 3_600_000);
  assert.match(warning(), /^Node a /);
  await after(2 * 3600, {}, 3_600_000);
  assert.equal(warning(), null);
});

test('all leaders together give up after three evictions, and none evicts itself', async () => {
  const { after } = cluster();
  await after(3);
  assert.deepEqual(await after(40, { logger: 'aba' }), ['logger-2', 'logger-2']);
  assert.deepEqual(await after(600, { leader: 'logger-2' }), ['logger-0']);
});

test('a node is critical exactly if the other pods are no majority', async () => {
  for (const [logger, nodes] of Object.entries({
    a: '',
    aa: '',
    aabc: 'a',
    aabb: 'ab',
    aabbc: '',
    aaabc: 'a',
  })) {
    const { after, critical } = cluster({ logger });
    await after(3);
    assert.deepEqual(
      critical().map(({ node }) => node),
      [...nodes],
      logger,
    );
  }
});
