import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { inspect, sharedRuns } from '../../../../src/logger/placement/inspection.ts';

const NOW_MS = 1e12;
const ago = (seconds: number) => new Date(NOW_MS - seconds * 1000).toISOString();
const LOGGERS = ['logger-0', 'logger-1', 'logger-2'];
const SERVERS = ['consul-0', 'consul-1', 'consul-2'];
const LED = { hasLeader: true, peers: 3 };
const LEADERLESS = { hasLeader: false, peers: 3 };

const podOf = (name: string, { metadata = {}, ...rest } = {}) => ({
  metadata: { name, ...metadata },
  spec: { nodeName: `node-${name.at(-1)}` },
  status: { conditions: [{ type: 'Ready', status: 'True' }] },
  ...rest,
});
const pending = (message: string) => ({
  spec: {},
  status: { conditions: [{ type: 'PodScheduled', status: 'False', message }] },
});
const waiting = (reason: string, seconds: number) => ({
  status: {
    conditions: [{ type: 'PodScheduled', status: 'True', lastTransitionTime: ago(seconds) }],
    containerStatuses: [{ state: { waiting: { reason } } }],
  },
});
const unready = (containersReady: string) => ({
  status: {
    conditions: [
      { type: 'Ready', status: 'False' },
      { type: 'ContainersReady', status: containersReady },
    ],
  },
});

/** One line for each risk. `changed` has pods by their names, and null for a pod that does not exist. */
async function found({
  changed = {},
  rafts = [LED, LED, LED],
  members = LOGGERS,
  reachable = true,
  ...parts
} = {}) {
  const { absences, crowding } = await inspect({
    consul: {
      servers: async () => rafts.map((raft, at) => ({ url: `http://consul-${at}`, raft })),
      reachable: () => ({ reachable }),
    },
    ownsConsul: true,
    pods: async (component) =>
      (component === 'logger' ? LOGGERS : SERVERS)
        .filter((name) => changed[name] !== null)
        .map((name) => podOf(name, changed[name])),
    membership: () => ({ wanted: LOGGERS, members }),
    lostSpread: () => [],
    wallMs: () => NOW_MS,
    ...parts,
  });
  return [...absences, ...crowding]
    .map(({ message, runbook }) => `${message} > ${runbook.split('/').at(-1)}`)
    .join('\n');
}

test('a whole install has no risk', async () => assert.equal(await found(), ''));

test('a pod that is not up is named with its cause and its page', async () => {
  const lostVolume = 'recover.md#a-lost-volume';
  const cases = [
    [
      pending("0/2 nodes are available: 2 node(s) didn't match PersistentVolume's node affinity"),
      'cannot get its volume',
      lostVolume,
    ],
    [
      pending('0/3 nodes are available: persistentvolumeclaim "data" not found'),
      'cannot get its volume',
      lostVolume,
    ],
    [pending('nodeinfo not found for node name "node-1"'), 'cannot get its volume', lostVolume],
    [waiting('ContainerCreating', 121), 'does not start on node-1', lostVolume],
    [waiting('PodInitializing', 121), 'does not start on node-1', lostVolume],
    [
      {
        status: {
          ...waiting('PodInitializing', 121).status,
          initContainerStatuses: [{ state: { waiting: { reason: 'ImagePullBackOff' } } }],
        },
      },
      'is not running (ImagePullBackOff)',
    ],
    [{ metadata: { deletionTimestamp: ago(60) } }, 'is stuck in Terminating', 'recover.md#a-lost-node'],
    [unready('True'), 'is on the node node-1, which does not report', 'recover.md#a-lost-node'],
    [
      pending('3 Insufficient cpu. preemption: 0/3 nodes are available'),
      'is not scheduled on a node (3 Insufficient cpu)',
    ],
    [{ spec: {}, status: {} }, 'is not scheduled on a node (no reason given yet)'],
    [waiting('ContainerCreating', 5), 'is not running (ContainerCreating)'],
    [waiting('CrashLoopBackOff', 600), 'is not running (CrashLoopBackOff)'],
    [{ metadata: { deletionTimestamp: ago(-30) } }, 'is stopping'],
    [unready('False'), 'is not ready'],
  ];
  for (const [name, runbook] of Object.entries({
    'logger-1': 'quorum-at-risk.md',
    'consul-1': 'consul-servers.md',
  }))
    for (const [pod, cause, page = runbook] of cases) {
      const text = await found({ changed: { [name]: pod } });
      assert.ok(text.startsWith(`${name} ${cause}`) && text.endsWith(` > ${page}`), text);
    }
});

test('two connected members are not enough if three are wanted', async () => {
  const members = ['logger-0', 'logger-1'];
  assert.equal(await found({ members }), 'logger-2 is not a member yet > quorum-at-risk.md');
  assert.equal(
    await found({ members, changed: { 'logger-2': null } }),
    'logger-2 has no pod > quorum-at-risk.md',
  );
});

test('a Consul server is missed although its pod is ready', async () => {
  for (const [raft, message] of [
    [null, 'the Consul server http://consul-2 is not responding'],
    [LEADERLESS, 'the Consul server http://consul-2 has no leader'],
    [{ ...LED, peers: 4 }, 'Consul lists 4 servers as Raft peers, but has 3 pods'],
    [{ ...LED, peers: 2 }, 'Consul lists 2 servers as Raft peers, but has 3 pods'],
  ])
    assert.equal(await found({ rafts: [LED, LED, raft] }), `${message} > consul-servers.md`);
});

test('a lost quorum is named, also without the API server and for an external Consul', async () => {
  const rafts = [LEADERLESS, null, null];
  const pods = () => Promise.reject(new Error('no answer'));
  for (const more of [{}, { pods }, { ownsConsul: false, reachable: false }])
    assert.match(
      await found({ rafts, ...more }),
      /^Consul has no quorum.* 1 of 3 servers .* > consul-servers\.md/,
    );
  assert.match(await found({ pods }), /^the state of the pods is unknown: no answer/);
});

test('a dead address of an external Consul is no risk', async () => {
  assert.equal(await found({ rafts: [LED, null], ownsConsul: false }), '');
});

test('a shared node is named before the leader has warned', async () => {
  const lostSpread = (component) => [{ node: 'a', component, pods: ['x', 'y'], podToDelete: 'y' }];
  assert.match(await found({ lostSpread }), /2 loggers.*2 Consul servers.* > majority-on-one-node\.md$/);
});

test('callers share a run, but none that began before their call', async () => {
  const paused = Promise.withResolvers();
  let runs = 0;
  const run = async () => {
    runs += 1;
    await turn();
    await turn();
    return runs;
  };
  const ask = sharedRuns(run, () => paused.promise);
  const first = ask();
  await turn();
  const later = Array.from({ length: 100 }, ask);
  assert.equal(await first, 1);
  await turn();
  assert.equal(runs, 1);
  paused.resolve();
  assert.deepEqual(new Set(await Promise.all(later)), new Set([2]));
});
