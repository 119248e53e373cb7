import assert from 'node:assert/strict';
import { mkdtempDisposable } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { test } from 'node:test';
import { quorumText } from '../../../../src/cli/commands/health.ts';
import { ApiServerError } from '../../../../src/common/kubernetes/index.ts';
import { PeerNotes } from '../../../../src/logger/agreements/peer-notes.ts';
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
    updated: '',
    leader: 'logger-0',
    isWhole: true,
    allAnswer: true,
    evict: true,
    fewerNodes: false,
    refusal: null,
    onCall() {},
    ...given,
  };
  let now = 1e12;
  const evicted = [];
  const events = [];
  const keepers = new Map();
  const receivers = new Map();
  const api = {
    async pods(component) {
      world.onCall('pods');
      return [...world[component]].map((node, at) => {
        const name = `${component}-${at}`;
        const revision = `${component}-${name === world.updated ? 'new' : 'old'}`;
        return { name, uid: name, node, revision, isUp: name !== world.down, createdMs: at, spec: {} };
      });
    },
    async nodes() {
      world.onCall('nodes');
      return world.nodes;
    },
    async evict({ name }) {
      if (world.refusal) throw world.refusal;
      evicted.push(name);
    },
  };
  /** Without `notes`, the logger has a new volume. */
  const start = (podName: string, notes = { value: {}, set() {} }) => {
    const transport = {
      onReport: (receive) => receivers.set(podName, receive),
      report(report) {
        for (const [name, receive] of receivers) if (name !== podName) receive(structuredClone(report));
      },
    };
    const roles = {
      leads: () => world.leader === podName,
      leader: () => world.leader,
      isWhole: () => world.isWhole,
      async confirmWhole() {
        world.onCall('confirmWhole');
        return world.allAnswer;
      },
    };
    const outputs = { out: { info() {}, warn() {} }, record: (event) => events.push(event) };
    const clocks = { nowMs: () => now, wallMs: () => now };
    keepers.set(
      podName,
      new PlacementKeeper({ settings: world, notes, api, transport, ...outputs, ...roles, ...clocks }),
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
  const lostSpread = async (pod) => keepers.get(pod).lostSpread('logger', await api.pods('logger'));
  return { world, events, lostSpread, after, start, critical, warning: placementCheck(critical).find };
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
  'a ready Consul server does not answer': { allAnswer: false },
  'the loggers are rolled out': { updated: 'logger-2' },
  'Consul is rolled out': { updated: 'consul-2' },
  'evictions are switched off': { evict: false },
  'the third Node is deleted': { nodes: [nodeOf('a'), nodeOf('b')] },
  'nodes may not be listed': { nodes: null },
}))
  test(`there is a warning, but no eviction, while ${obstacle}`, async () => {
    const { after, warning } = cluster();
    await after(3);
    assert.deepEqual(await after(120, { logger: 'aba', ...change }), []);
    assert.match(warning(), /^Node a /);
  });

test('a leader evicts nothing if it is deposed during any call of the look that would evict', async () => {
  for (const deposedIn of ['none', 'pods', 'nodes', 'confirmWhole']) {
    const { world, after } = cluster();
    await after(3);
    assert.deepEqual(await after(15, { logger: 'aba' }), []);
    const onCall = (call) => {
      if (call === deposedIn) world.leader = 'logger-1';
    };
    assert.deepEqual(await after(3, { onCall }), deposedIn === 'none' ? ['logger-2'] : [], deposedIn);
  }
});

for (const [interruption, change] of Object.entries({
  'another leader': { leader: 'logger-1' },
  'a pod that was down': { down: 'logger-1' },
  'a crowding of other pods': { logger: 'abc', consul: 'abb' },
}))
  test(`after ${interruption}, the wait before an eviction begins again`, async () => {
    const { after } = cluster();
    const crowded = { logger: 'aba', consul: 'abc', leader: 'logger-0', down: '' };
    await after(3);
    assert.deepEqual(
      [await after(15, crowded), await after(3, change), await after(15, crowded)],
      [[], [], []],
    );
    assert.deepEqual(await after(3), ['logger-2']);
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

test('a lost spread outlasts failovers and new volumes, until fewer nodes are intended', async () => {
  for (const nodes of [null, [nodeOf('a'), nodeOf('b')]]) {
    const { after, start, warning, lostSpread, critical } = cluster();
    await after(3);
    start('logger-2');
    await after(3, { logger: 'aba', leader: 'logger-2', nodes });
    start('logger-0');
    await after(100 * 86_400, { leader: 'logger-0' }, 86_400_000);
    assert.match(warning(), /^Node a /);
    assert.deepEqual(await lostSpread('logger-2'), critical());
    await after(3, { fewerNodes: true });
    assert.deepEqual([warning(), await lostSpread('logger-2')], [null, []]);
  }
});

test("a follower's volume keeps the spread through a restart of all at once, and is not written for each look", async (t) => {
  await using directory = await mkdtempDisposable(`${tmpdir()}/placement-`);
  const { after, start, warning } = cluster({ nodes: null });
  const notes = await PeerNotes.load(directory.path, assert.ifError);
  const { mock } = t.mock.method(notes, 'set');
  start('logger-2', notes);
  await after(600);
  await notes.save();
  assert.equal(mock.callCount(), 2);
  start('logger-0');
  start('logger-2', await PeerNotes.load(directory.path, assert.ifError));
  await after(6, { logger: 'aba', consul: 'abb' });
  assert.match(warning(), /^Node a .* Node b /);
});

test('an eviction that the budget postpones is no attempt, and each attempt is an Event', async () => {
  const { after, events } = cluster();
  await after(3);
  await after(600, { logger: 'aba', refusal: new ApiServerError('later', 429, null) });
  assert.deepEqual(await after(18, { refusal: null }), ['logger-2']);
  await after(600, { refusal: new ApiServerError('no answer', null, null) });
  assert.deepEqual(
    events.map(({ cause, reason }) => cause ?? reason),
    ['PodEvicted', 'EvictionFailed', 'EvictionFailed'],
  );
  assert.equal(events[0].message, 'Evicted logger-2, so that no majority depends on a');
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
