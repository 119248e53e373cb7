// Tests the label keeper against a real API server, with real pods, resourceVersions and a Service that
// selects the label. The keepers run in this process with the credentials in KUBECONFIG; the pods do nothing.
import assert from 'node:assert/strict';
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { after, before, describe, test } from 'node:test';
import { setTimeout as sleep } from 'node:timers/promises';
import { ApiClient, isStale } from '../../src/common/kubernetes/client.ts';
import { StatefulSetMembers } from '../../src/common/kubernetes/wanted-members.ts';
import { PodLabelKeeper } from '../../src/leadership/label-keeper.ts';
import { eventually, Namespace } from '../support/cluster.ts';
import { until } from '../support/until.ts';

const DEADLINE_MS = 180_000;
const RESYNC_MS = 200;
const TRANSFERS = 40;
const LOGGERS = ['logger-0', 'logger-1', 'logger-2'];
const PAUSE_IMAGE = process.env.LAB ? 'localhost/pause:lab' : 'registry.k8s.io/pause:3.10';
const labels = { app: 'logger' };

const podTemplate = {
  metadata: { labels },
  spec: { terminationGracePeriodSeconds: 0, containers: [{ name: 'pause', image: PAUSE_IMAGE }] },
};
const statefulSet = {
  apiVersion: 'apps/v1',
  kind: 'StatefulSet',
  metadata: { name: 'logger' },
  spec: {
    replicas: LOGGERS.length,
    serviceName: 'logger',
    podManagementPolicy: 'Parallel',
    selector: { matchLabels: labels },
    template: podTemplate,
  },
};
const leaderService = {
  apiVersion: 'v1',
  kind: 'Service',
  metadata: { name: 'leader' },
  spec: { selector: { ...labels, 'distributed-logger/role': 'leader' }, ports: [{ port: 8080 }] },
};

interface PodList {
  items: {
    metadata: { name: string; labels: Record<string, string>; annotations?: Record<string, string> };
  }[];
}
interface EndpointSlices {
  items: { endpoints: { targetRef: { name: string }; conditions: { ready: boolean } }[] | null }[];
}
interface Events {
  items: { reason: string; involvedObject: { name: string } }[];
}

describe('leader label on a real API server', () => {
  let namespace: Namespace;
  let api: ApiClient;
  const keepers = new Map<string, PodLabelKeeper>();

  const keeperOf = (podName: string) =>
    new PodLabelKeeper({
      api,
      podName,
      resyncMs: RESYNC_MS,
      hooks: {
        onPatch() {},
        onSync() {},
        onError: (error) => error !== null && console.log(`${podName}: ${error}`),
      },
    });
  const keeper = (podName: string): PodLabelKeeper => {
    const found = keepers.get(podName);
    assert.ok(found, podName);
    return found;
  };
  const inSync = (podName: string) =>
    eventually(`${podName} is in sync`, DEADLINE_MS, async () => keeper(podName).state().inSync || undefined);

  /** Maps each pod's name to its role and epoch on the API server. */
  async function view(): Promise<Record<string, string>> {
    const { items } = await namespace.get<PodList>('pods', '--selector=app=logger');
    return Object.fromEntries(
      items.map(({ metadata: { name, labels: own, annotations } }) => [
        name,
        `${own['distributed-logger/role']}@${annotations?.['distributed-logger/epoch'] ?? 0}`,
      ]),
    );
  }

  /** The pods that the leader Service routes to. */
  async function routed(): Promise<string[]> {
    const slices = await namespace.get<EndpointSlices>(
      'endpointslices',
      '--selector=kubernetes.io/service-name=leader',
    );
    return slices.items.flatMap(({ endpoints }) =>
      (endpoints ?? []).filter(({ conditions }) => conditions.ready).map(({ targetRef }) => targetRef.name),
    );
  }

  /** A pod gets a label as soon as it exists, but becomes an endpoint only once it runs. */
  const allRun = (): Promise<string> =>
    namespace.kubectl(['rollout', 'status', 'statefulset/logger', `--timeout=${DEADLINE_MS}ms`]);

  before(async () => {
    namespace = await Namespace.create('dlog-label');
    await namespace.apply(statefulSet, leaderService);
    await allRun();
    api = new ApiClient({
      namespace: namespace.name,
      podSelector: 'app=logger',
      load: (kubeConfig) => kubeConfig.loadFromDefault(),
    });
    for (const name of LOGGERS) keepers.set(name, keeperOf(name));
    await Promise.all([...keepers.values()].map((each) => each.start()));
  });

  after(async () => {
    await Promise.all([...keepers.values()].map((each) => each.stop()));
    await api.close();
    await namespace[Symbol.asyncDispose]();
  });

  test('every logger starts as a follower, and the leader Service routes nowhere', async () => {
    assert.deepEqual(await view(), {
      'logger-0': 'follower@0',
      'logger-1': 'follower@0',
      'logger-2': 'follower@0',
    });
    assert.deepEqual(await routed(), []);
  });

  test('the next leader removes the label of a dead one', async () => {
    keeper('logger-0').lead(1);
    await inSync('logger-0');
    assert.deepEqual(await view(), {
      'logger-0': 'leader@1',
      'logger-1': 'follower@1',
      'logger-2': 'follower@1',
    });
    await eventually('the Service routes to it', DEADLINE_MS, async () =>
      (await routed()).join() === 'logger-0' ? true : undefined,
    );
    // The old leader's keeper does nothing: neither `follow` nor `stop` is called.
    keeper('logger-1').lead(2);
    await inSync('logger-1');
    assert.deepEqual(await view(), {
      'logger-0': 'follower@2',
      'logger-1': 'leader@2',
      'logger-2': 'follower@2',
    });
    await eventually('the old one has seen it', DEADLINE_MS, async () =>
      keeper('logger-0').state().error === 'another logger leads in the higher epoch 2' ? true : undefined,
    );
    await namespace.show('logger-1 leads epoch 2, logger-0 died leading epoch 1', 'app=logger');
  });

  test('a recreated pod is labelled again', async () => {
    await namespace.kubectl(['delete', 'pod', 'logger-2']);
    await eventually('the new pod is stamped', DEADLINE_MS, async () =>
      (await view())['logger-2'] === 'follower@2' ? true : undefined,
    );
    await namespace.kubectl(['delete', 'pod', 'logger-1']);
    await eventually('the leader finds its new pod', DEADLINE_MS, async () =>
      (await view())['logger-1'] === 'leader@2' ? true : undefined,
    );
  });

  test('after leaders that replace each other quickly, only the newest is labelled', async () => {
    const [first, second, third] = LOGGERS.map(keeper);
    first?.lead(10);
    third?.lead(12);
    second?.lead(11);
    await inSync('logger-2');
    await eventually('one label is left', DEADLINE_MS, async () => {
      assert.deepEqual(await view(), {
        'logger-0': 'follower@12',
        'logger-1': 'follower@12',
        'logger-2': 'leader@12',
      });
      return true;
    });
    for (const each of [first, second, third]) each?.follow();
    await Promise.all(LOGGERS.map(inSync));
    assert.deepEqual(Object.values(await view()), ['follower@12', 'follower@12', 'follower@12']);
  });

  test('the wanted members are read from the StatefulSet', async () => {
    const wanted = new StatefulSetMembers({
      api,
      statefulSet: 'logger',
      resyncMs: RESYNC_MS,
      onError: (error) => error !== null && console.log(error),
    });
    wanted.start(() => undefined);
    try {
      await eventually('3 are wanted', DEADLINE_MS, async () =>
        wanted.ids?.length === 3 ? true : undefined,
      );
      await namespace.kubectl(['scale', 'statefulset/logger', '--replicas=4']);
      await eventually('4 are wanted', DEADLINE_MS, async () =>
        wanted.ids?.length === 4 ? true : undefined,
      );
      await namespace.kubectl(['scale', 'statefulset/logger', '--replicas=3']);
      await namespace.kubectl(['wait', '--for=delete', 'pod/logger-3', `--timeout=${DEADLINE_MS}ms`]);
    } finally {
      await wanted.stop();
    }
  });

  test('elections, losses and changes of the members become events of the pod', async () => {
    const change = { epoch: 1, revision: 1, member: 'logger-3' };
    keeper('logger-2').record({ reason: 'MemberAdded', ...change });
    keeper('logger-2').record({ reason: 'MemberRemoved', ...change });
    const wanted = ['LeaderElected', 'LeaderLost', 'MemberAdded', 'MemberRemoved'];
    const elected = await eventually('all four events', DEADLINE_MS, async () => {
      const { items } = await namespace.get<Events>(
        'events',
        '--field-selector=involvedObject.name=logger-2',
      );
      const reasons = new Set(items.map(({ reason }) => reason));
      return wanted.every((reason) => reasons.has(reason)) ? reasons : undefined;
    });
    assert.ok(elected.size >= wanted.length);
  });

  test(`${TRANSFERS} transfers: the leader Service always has an endpoint`, async () => {
    await allRun();
    keeper('logger-0').lead(100);
    await inSync('logger-0');
    await using routes = new Routes(namespace);
    await until('the Service routes to logger-0', () => routes.now === 'logger-0');
    const labelledMs: number[] = [];
    const routedMs: number[] = [];
    for (let transfer = 1; transfer <= TRANSFERS; transfer++) {
      // Wait until each keeper has read the pods since the last transfer, as in an idle cluster.
      await sleep(2 * RESYNC_MS);
      const [from, to] = [transfer - 1, transfer].map((count) => LOGGERS[count % LOGGERS.length]!);
      const beganMs = performance.now();
      keeper(from!).follow();
      keeper(to!).lead(100 + transfer);
      await until(`${to} is labelled`, () => keeper(to!).state().observed === 'leader');
      labelledMs.push(performance.now() - beganMs);
      await until(`the Service routes to ${to} alone`, () => routes.now === to);
      routedMs.push(routes.changedAtMs - beganMs);
      await inSync(to!);
    }
    console.log(`from lead() to the own pod's label:   ${summary(labelledMs)}`);
    console.log(`from lead() to the EndpointSlice:     ${summary(routedMs)}`);
    assert.ok(!routes.seen.includes(''), `endpoints, one change after another: ${routes.seen.join(' | ')}`);
  });

  test('a terminating pod loses the leader label although it has changed, but not in a later epoch, nor its replacement', async () => {
    await Promise.all([...keepers.values()].map((each) => each.stop()));
    const signal = AbortSignal.timeout(DEADLINE_MS);
    const change = (metadata: object) =>
      namespace.kubectl(['patch', 'pod/logger-0', '--type=merge', '--patch', JSON.stringify({ metadata })]);
    const read = async () => (await api.pods(signal)).find(({ name }) => name === 'logger-0');
    const leaderOf = (epoch: number) => ({
      labels: { 'distributed-logger/role': 'leader' },
      annotations: { 'distributed-logger/epoch': String(epoch) },
    });
    await change({ ...leaderOf(199), finalizers: ['test.example/keep'] });
    await namespace.kubectl(['delete', 'pod/logger-0', '--wait=false']);
    const patch = { pod: await read(), role: 'follower', epoch: 200 };
    try {
      await change({ annotations: { changed: 'true' } });
      assert.equal((await api.patch(patch, signal)).role, 'follower');
      await change(leaderOf(201));
      await assert.rejects(api.patch(patch, signal), isStale);
    } finally {
      await change({ finalizers: null });
    }
    await eventually(
      'it is replaced',
      DEADLINE_MS,
      async () => (await read())?.isTerminating === false || undefined,
    );
    await change(leaderOf(199));
    await assert.rejects(api.patch(patch, signal), isStale);
    assert.equal((await read()).role, 'leader');
  });
});

function summary(values: readonly number[]): string {
  const sorted = values.toSorted((a, b) => a - b);
  const at = (share: number) => (sorted[Math.floor((sorted.length - 1) * share)] ?? 0).toFixed(1);
  return `median ${at(0.5)} ms, p90 ${at(0.9)} ms, most ${at(1)} ms`;
}

/** Watches where the leader Service routes to. */
class Routes implements AsyncDisposable {
  now = '';
  changedAtMs = 0;
  /** Every state since the start, in order. */
  readonly seen: string[] = [];
  readonly #child: ChildProcess;
  readonly #closed: Promise<unknown>;

  constructor(namespace: Namespace) {
    const template = '{{range .endpoints}}{{.targetRef.name}} {{end}}{{"\\n"}}';
    const what = ['get', 'endpointslices', '--selector=kubernetes.io/service-name=leader', '--watch'];
    const args = ['--namespace', namespace.name, ...what, '--output', `go-template=${template}`];
    const child = spawn('kubectl', args, { stdio: ['ignore', 'pipe', 'inherit'] });
    this.#child = child;
    this.#closed = once(child, 'close');
    createInterface(child.stdout).on('line', (line) => {
      this.now = line.trim();
      this.seen.push(this.now);
      this.changedAtMs = performance.now();
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#child.kill();
    await this.#closed;
  }
}
