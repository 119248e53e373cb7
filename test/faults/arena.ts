// The cluster under test: the chart in its own namespace, with the queries and actions that faults need.
import assert from 'node:assert/strict';
import { historyNow } from '../../src/tools/verify/index.ts';
import { eventually, isReady, type Namespace, run } from '../support/cluster.ts';
import { signalContainer } from '../support/kube-kill.ts';
import { Lines } from '../support/kube-lines.ts';
import { installForPods } from '../support/kube-pods-install.ts';
import { apiCall } from '../support/kube-proxy.ts';
import {
  API_PORT,
  CONSUL,
  IMAGE,
  type InstallOptions,
  LOGGERS,
  type LoggerPod,
  RECOVERY_MS,
  Stack,
} from '../support/kube-stack.ts';
import { Lab } from './lab.ts';
import { Routes } from './routes.ts';

export const LOGGER_COUNT = 3;
const MAX_LAG = 200;
/** The scheduler can put a moved pod back on the same node, so several moves may be needed. */
const MAX_MOVES = 6;
/** The wanted server wins every second election. */
const MAX_CONSUL_ELECTIONS = 20;
/** The kubelet's third restart delay is 40 s, which would be measured as part of the fault. */
const MANY_RESTARTS = 2;
/**
 * Even a 10 s restart delay of one Consul server costs Consul its majority if the next fault hits another
 * server.
 */
const MANY_RESTARTS_OF_CONSUL = 1;

/**
 * The chart's defaults, including CPU requests, but with small volumes and quick rollouts. Retention by age
 * is on: no record gets old enough to be deleted, so any deletion is an error.
 */
const VALUES = {
  producer: { enabled: false },
  logger: { persistence: { size: '256Mi' }, minReadySeconds: 1, retentionMs: 7 * 24 * 3_600_000 },
  consul: { persistence: { size: '256Mi' } },
};

export interface Placed {
  readonly name: string;
  readonly node: string;
  readonly address: string;
  readonly ready: boolean;
  readonly restarts: number;
  readonly containers: ReadonlyMap<string, string>;
}

interface Pod {
  metadata: { name: string; deletionTimestamp?: string };
  spec: { nodeName?: string };
  status: {
    podIP?: string;
    containerStatuses?: { name: string; containerID?: string; ready: boolean; restartCount: number }[];
  };
}

interface Node {
  metadata: { name: string };
  spec: { unschedulable?: boolean };
  status: { conditions: { type: string; status: string }[] };
}

async function nodeNames(): Promise<string[]> {
  const names = await run('kubectl', ['get', 'nodes', '--output', 'name']);
  return names.split('\n').flatMap((line) => (line === '' ? [] : [line.replace(/^node\//, '')]));
}

export class Arena implements AsyncDisposable {
  readonly stack: Stack;
  readonly lab: Lab | null;
  readonly routes: Routes;
  readonly nodes: readonly string[];
  /** Null in the plain chart, which has no collector. */
  readonly #lines: Lines | null;
  readonly #cleanup: AsyncDisposableStack;

  private constructor(
    stack: Stack,
    nodes: readonly string[],
    lines: Lines | null,
    cleanup: AsyncDisposableStack,
  ) {
    this.stack = stack;
    this.lab = Lab.fromEnvironment();
    this.lab?.lowerProvisioner();
    this.routes = cleanup.use(new Routes(stack.namespace));
    this.nodes = nodes;
    this.#lines = lines;
    this.#cleanup = cleanup.move();
  }

  /** The README's install, with a pod on each node that prints lines. A top-level value given here replaces the suite's. */
  static async open(values: object = {}, options: InstallOptions = {}): Promise<Arena> {
    await using cleanup = new AsyncDisposableStack();
    const stack = await installForPods('values-pods.yaml', { ...VALUES, ...values }, cleanup, options);
    return new Arena(stack, await nodeNames(), await Lines.start(stack, cleanup), cleanup);
  }

  /** The chart without a collector and with an open API, for clients that have no token. */
  static async openPlain(values: object = {}): Promise<Arena> {
    await using cleanup = new AsyncDisposableStack();
    const stack = cleanup.use(await Stack.install({ ...VALUES, api: { open: true }, ...values }));
    return new Arena(stack, await nodeNames(), null, cleanup);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#cleanup.disposeAsync();
  }

  get lines(): Lines {
    assert.ok(this.#lines, 'the plain chart collects no lines');
    return this.#lines;
  }

  get namespace(): Namespace {
    return this.stack.namespace;
  }

  /** The lab. Faults that need it are only chosen if there is one. */
  get machine(): Lab {
    assert.ok(this.lab, 'LAB is not set');
    return this.lab;
  }

  leader(): Promise<LoggerPod> {
    return this.stack.agreedLeader();
  }

  async followers(): Promise<LoggerPod[]> {
    const leader = await this.leader();
    return (await this.stack.loggers()).filter(({ name }) => name !== leader.name);
  }

  loggers(): Promise<Placed[]> {
    return this.#placed(LOGGERS);
  }

  consuls(): Promise<Placed[]> {
    return this.#placed(CONSUL);
  }

  /** Those of the nodes, without the pod for Events. */
  collectors(): Promise<Placed[]> {
    return this.#placed('app.kubernetes.io/component=collector,!distributed-logger/collects');
  }

  async pod(name: string): Promise<Placed> {
    const pods = await this.#placed('app.kubernetes.io/component in (logger,consul,collector)');
    const found = pods.find((pod) => pod.name === name);
    assert.ok(found, `no pod ${name}`);
    return found;
  }

  async consulLeader(): Promise<Placed> {
    return this.pod(await this.stack.consulLeader());
  }

  /** Transfers leadership to this pod. */
  async lead(pod: string): Promise<void> {
    await eventually(`${pod} leads`, RECOVERY_MS, async () => {
      const leader = await this.leader();
      if (leader.name === pod) return true;
      await this.#dlog(leader.name, ['transfer', pod, '--url', `http://127.0.0.1:${API_PORT}`]);
      return undefined;
    });
  }

  #dlog(pod: string, args: readonly string[]): Promise<string> {
    const { token } = this.stack;
    const command = ['/nodejs/bin/node', 'dist/cli/main.js', ...args, ...(token ? ['--token', token] : [])];
    return this.namespace.kubectl(['exec', pod, '--', ...command]);
  }

  /** Waits until exactly `count` loggers are members and no other logger pods exist. */
  async membersAre(count: number): Promise<void> {
    await eventually(`there are ${count} members`, RECOVERY_MS, async () => {
      const pods = await this.stack.loggers();
      const leader = pods.find(({ role }) => role === 'leader');
      assert.ok(leader, 'no pod carries the leader label');
      assert.equal((await this.stack.status(leader.name)).members.length, count);
      assert.equal(pods.length, count);
      return true;
    });
  }

  /**
   * Makes this server the leader of Consul's own cluster, by forcing elections until it wins one. Consul
   * before 1.15 has no command that transfers leadership.
   */
  async consulLeads(name: string): Promise<void> {
    for (let elections = 0; ; elections += 1) {
      await this.stack.consulWhole();
      const leader = await eventually('Consul has a leader', RECOVERY_MS, () =>
        this.stack.consulLeader(name),
      );
      if (leader === name) return;
      assert.ok(elections < MAX_CONSUL_ELECTIONS, `${name} lost ${elections} elections`);
      await this.signal(leader, 'consul', 'SIGSTOP');
      try {
        await eventually(`Consul replaces ${leader}`, RECOVERY_MS, async () =>
          (await this.stack.consulLeader(name)) === leader ? undefined : true,
        );
      } finally {
        await this.signal(leader, 'consul', 'SIGCONT');
      }
    }
  }

  async #placed(selector: string): Promise<Placed[]> {
    const pods = await this.namespace.pods<Pod>(selector);
    return pods.map(({ metadata, spec, status }) => ({
      name: metadata.name,
      node: spec.nodeName ?? '',
      address: status.podIP ?? '',
      ready: isReady({ metadata, status }),
      restarts: status.containerStatuses?.[0]?.restartCount ?? 0,
      containers: new Map(
        (status.containerStatuses ?? []).map(({ name, containerID = '' }) => [
          name,
          containerID.replace(/^.*:\/\//, ''),
        ]),
      ),
    }));
  }

  /** Sends a signal to the first process of a container; resolves with the time of the signal. */
  async signal(pod: string, container: string, signal: 'SIGKILL' | 'SIGSTOP' | 'SIGCONT'): Promise<number> {
    if (this.lab === null) return signalContainer(this.namespace, pod, container, signal, IMAGE);
    const pid = await this.pid(pod, container);
    process.kill(pid, signal);
    return historyNow();
  }

  /** The process id on this machine, where the lab runs all processes. */
  async pid(pod: string, container: string): Promise<number> {
    const id = (await this.pod(pod)).containers.get(container);
    assert.ok(id, `pod ${pod} has no running container ${container}`);
    return this.machine.pidOf(id);
  }

  /**
   * Replaces pods whose containers have restarted often, because the kubelet delays each further restart
   * longer.
   */
  async fresh(): Promise<void> {
    const tired = (pods: readonly Placed[], many: number) => pods.filter(({ restarts }) => restarts >= many);
    const loggers = tired(await this.loggers(), MANY_RESTARTS);
    for (const { name } of [...loggers, ...tired(await this.consuls(), MANY_RESTARTS_OF_CONSUL)]) {
      await this.namespace.kubectl(['delete', 'pod', name]);
      await this.whole();
    }
  }

  /**
   * Waits until the cluster has recovered and no two loggers, or two Consul servers, share a node while
   * another is free. After a node failure they can, and the scheduler does not move them back.
   */
  async whole(): Promise<LoggerPod> {
    for (let moves = 0; ; moves += 1) {
      const leader = await this.recovered();
      const misplaced = await this.#misplaced(leader);
      if (misplaced === null) return leader;
      assert.ok(moves < MAX_MOVES, `${misplaced} shares a node, and finds no other`);
      await this.namespace.kubectl(['delete', 'pod', misplaced]);
    }
  }

  /** Waits until all loggers are in sync, the Service routes to the leader, and Consul can lose a server. */
  async recovered(): Promise<LoggerPod> {
    await eventually('all nodes are ready', RECOVERY_MS, () => this.#nodesReady());
    await eventually('all loggers are ready', RECOVERY_MS, async () => {
      const pods = await this.loggers();
      return pods.length === LOGGER_COUNT && pods.every(({ ready }) => ready) ? true : undefined;
    });
    await this.stack.consulWhole();
    const leader = await this.leader();
    await eventually('all members are in sync', RECOVERY_MS, () => this.inSync(leader.name));
    // After an API server outage, controllers can take up to half a minute to reconnect.
    await eventually(`the Service routes to ${leader.name} alone`, RECOVERY_MS, () => {
      assert.equal(this.routes.agreed, leader.name);
      return Promise.resolve(true);
    });
    return leader;
  }

  /** Throws unless all members follow this leader closely. */
  async inSync(leader: string): Promise<true> {
    const { members } = await this.stack.status(leader);
    assert.ok(
      members.length === LOGGER_COUNT &&
        members.every(({ connected, lag }) => connected && lag !== null && lag < MAX_LAG),
      JSON.stringify(members),
    );
    return true;
  }

  async #nodesReady(): Promise<true> {
    const { items } = JSON.parse(await apiCall('GET', '/api/v1/nodes')) as { items: Node[] };
    const lacking = items.filter(
      ({ spec, status }) =>
        spec.unschedulable ||
        !status.conditions.some(({ type, status: is }) => type === 'Ready' && is === 'True'),
    );
    assert.deepEqual(
      lacking.map(({ metadata }) => metadata.name),
      [],
    );
    return true;
  }

  /** A pod that shares a node while another node is free, but never the leader. Null if there is none. */
  async #misplaced(leader: LoggerPod): Promise<string | null> {
    for (const pods of [await this.loggers(), await this.consuls()]) {
      const nodes = new Set(pods.map(({ node }) => node));
      if (nodes.size === Math.min(pods.length, this.nodes.length)) continue;
      const shared = pods.filter(({ node }) => pods.filter((pod) => pod.node === node).length > 1);
      const movable = shared.find(({ name }) => name !== leader.name);
      if (movable) return movable.name;
    }
    return null;
  }

  /** Compares the logs of all loggers record by record, by default in the default topic. Runs in one of their pods. */
  async sameLogs(topic?: string): Promise<void> {
    const pods = await this.loggers();
    const [first] = pods;
    assert.ok(first);
    const urls = pods.flatMap(({ address }) => ['--url', `http://${address}:${API_PORT}`]);
    const args = ['verify', ...urls, '--timeout', '2m', ...(topic ? ['--topic', topic] : [])];
    console.log(await this.#dlog(first.name, args));
  }

  /**
   * A logger's own status, requested from its own node, so that it can be read while the node is
   * disconnected.
   */
  async statusOnNode(node: string, address: string): Promise<{ role: string; epoch: number }> {
    const url = `http://${address}:${API_PORT}/api/v1/status`;
    const args = ['--silent', '--fail', '--max-time', '3', '--oauth2-bearer', this.stack.token, url];
    const text = await this.machine.onNode(node, 'curl', ...args);
    return JSON.parse(text) as { role: string; epoch: number };
  }
}
