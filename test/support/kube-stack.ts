// The whole stack, installed from the chart into its own namespace, with the queries that tests need.
import assert from 'node:assert/strict';
import type { Status } from '../../src/common/contract/index.ts';
import { EPOCH_ANNOTATION, ROLE_LABEL } from '../../src/common/kubernetes/index.ts';
import { eventually, isReady, Namespace } from './cluster.ts';
import { signalContainer } from './kube-kill.ts';
import { apiCall } from './kube-proxy.ts';
import { reachPod } from './kube-reach.ts';
import { named } from './named.ts';
import { fetchWithToken } from './redirects.ts';

export const IMAGE = process.env.IMAGE || 'distributed-logger:e2e';
/** Long enough for a Consul session to expire and for pods to start on a slow machine. */
export const RECOVERY_MS = 180_000;
export const RELEASE = 'dlog';
export const NAME = 'dlog-distributed-logger';
export const LOGGERS = 'app.kubernetes.io/component=logger';
export const CONSUL = 'app.kubernetes.io/component=consul';
export const API_PORT = 8080;
export const KAFKA_PORT = 9092;
/**
 * A new leader gets its label before the old one loses it, and kube-proxy applies changes about once a second. Meanwhile the Service
 * picks either at random, so this many connections in a row must reach the leader.
 */
export const SERVICE_PROBES = 16;
const CONSUL_PORT = 8500;
const CONSUL_TLS_PORT = 8501;
const PAGE_RECORDS = 1000;
export const CHART = 'charts/distributed-logger';
const IN_POD_TIMEOUT_MS = 3000;
/** For requests to a pod and `kubectl exec`, which hang if the pod's node is disconnected. */
const EXEC_TIMEOUT_MS = 20_000;

const small = (memory: string) => ({ requests: { cpu: '20m', memory }, limits: { memory: '512Mi' } });

/** Small resources and volumes, and quick rollouts; all other values are the chart's defaults. */
export const defaults = {
  image: { repository: IMAGE.replace(/:[^:/]*$/, ''), tag: /:([^:/]*)$/.exec(IMAGE)?.[1] ?? 'latest' },
  logger: { resources: small('128Mi'), persistence: { size: '256Mi' }, minReadySeconds: 1 },
  producer: { rate: 20, resources: small('64Mi') },
  consul: { resources: small('64Mi'), persistence: { size: '256Mi' } },
};

/** The arguments with which Helm upgrades an install of the last release, as docs/how-to/upgrade.md describes. */
export const UPGRADE = [
  'upgrade',
  RELEASE,
  CHART,
  '--reset-then-reuse-values',
  `--set-string=image.repository=${defaults.image.repository},image.tag=${defaults.image.tag}`,
];

export interface LoggerPod {
  readonly name: string;
  readonly uid: string;
  readonly node: string;
  readonly role: string | null;
  readonly epoch: number;
  readonly ready: boolean;
  readonly restarts: number;
}

export interface Row {
  readonly offset: number;
  /** The time when the leader accepted the record, in milliseconds since 1970. */
  readonly timestamp: number;
  readonly epoch: number;
  readonly value: string;
}

interface Pod {
  metadata: {
    name: string;
    uid: string;
    labels: Record<string, string>;
    annotations?: Record<string, string>;
    deletionTimestamp?: string;
  };
  spec: { nodeName?: string };
  status: { podIP?: string; containerStatuses?: { ready: boolean; restartCount: number }[] };
}

export interface InstallOptions {
  readonly chart?: string;
  /** Creates the objects that the chart needs before it is installed. */
  readonly prepare?: (namespace: Namespace) => Promise<void>;
}

export class Stack implements AsyncDisposable {
  readonly namespace: Namespace;
  /** The generated token of the API with all roles; empty if there is none. */
  token = '';
  #consulToken = '';

  private constructor(namespace: Namespace) {
    this.namespace = namespace;
  }

  /** `values` are added to the suite's own; a top-level value given here replaces the suite's. */
  static async install(values: object = {}, options: InstallOptions = {}): Promise<Stack> {
    const { chart = CHART, prepare = async () => {} } = options;
    const namespace = await Namespace.create('dlog');
    const stack = new Stack(namespace);
    try {
      await prepare(namespace);
      // If a node is missing, two Consul servers can land on the same node; losing that node would then cost
      // Consul its majority.
      await namespace.kubectl(['wait', '--for=condition=Ready', 'node', '--all', '--timeout=120s']);
      const args = ['install', RELEASE, chart, '--values', '-', '--wait', '--timeout', '5m'];
      const input = JSON.stringify({ ...defaults, ...values });
      console.log(await namespace.helm(args, { input }));
      await stack.readTokens();
      return stack;
    } catch (error) {
      await namespace.diagnose();
      await stack[Symbol.asyncDispose]();
      throw error;
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.namespace[Symbol.asyncDispose]();
  }

  async readTokens(): Promise<void> {
    this.token = await this.#generated('admin-token');
    this.#consulToken = await this.#generated('consul-management');
  }

  /** Empty if the values name another Secret in its place, or generate none. */
  async #generated(purpose: string): Promise<string> {
    const args = ['secret', `${NAME}-generated-${purpose}`, '--ignore-not-found'];
    return atob(await this.namespace.kubectl(['get', ...args, '--output=jsonpath={.data.token}']));
  }

  /** The body of a logger's response. Throws for an error response. */
  async ask(pod: string, path: string, method: 'GET' | 'POST' = 'GET'): Promise<string> {
    if (this.token === '')
      return this.namespace[method === 'GET' ? 'httpGet' : 'httpPost'](pod, API_PORT, path);
    await using api = await reachPod(this.namespace, pod, API_PORT);
    const request = `${method} ${path} at ${pod}`;
    const answering = fetchWithToken(`http://${api.host}:${api.port}${path}`, {
      method,
      headers: { authorization: `Bearer ${this.token}`, connection: 'close' },
      signal: AbortSignal.timeout(EXEC_TIMEOUT_MS),
    });
    const answer = await named(request, answering);
    const body = await named(request, answer.text());
    assert.ok(answer.ok, `${request}: ${answer.status}: ${body}`);
    return body;
  }

  show(title: string): Promise<void> {
    return this.namespace.show(title, LOGGERS);
  }

  async loggers(): Promise<LoggerPod[]> {
    const pods = await this.namespace.pods<Pod>(LOGGERS);
    return pods.map(({ metadata, spec, status }) => ({
      name: metadata.name,
      uid: metadata.uid,
      node: spec.nodeName ?? '',
      role: metadata.labels[ROLE_LABEL] ?? null,
      epoch: Number(metadata.annotations?.[EPOCH_ANNOTATION] ?? 0),
      ready: isReady({ metadata, status }),
      restarts: status.containerStatuses?.[0]?.restartCount ?? 0,
    }));
  }

  async status(pod: string): Promise<Status> {
    return JSON.parse(await this.ask(pod, '/api/v1/status')) as Status;
  }

  /** The statuses that the leader Service returns inside the cluster, so that DNS and the node's routes are tested too. */
  async #probeService(from: string): Promise<Status[]> {
    const url = `http://${NAME}-leader:${API_PORT}/api/v1/status`;
    const headers = JSON.stringify(this.token ? { authorization: `Bearer ${this.token}` } : {});
    // Loading `fetch` would take longer than all the rest.
    const ask = `Array.fromAsync({ length: ${SERVICE_PROBES} }, () => new Promise((resolve) =>
      http.get('${url}', { agent: false, headers: ${headers}, signal: AbortSignal.timeout(${IN_POD_TIMEOUT_MS}) }, resolve))
        .then(require('node:stream/consumers').json)).then((all) => console.log(JSON.stringify(all)))`;
    const exec = ['exec', from, '--', '/nodejs/bin/node', '-e', ask];
    return JSON.parse(await this.namespace.kubectl(exec, { timeoutMs: EXEC_TIMEOUT_MS })) as Status[];
  }

  /**
   * Waits until exactly one pod has the leader label, that pod reports that it leads in the labelled epoch,
   * and the leader Service routes only to it. Epochs below `minEpoch` do not count.
   */
  agreedLeader(minEpoch = 1): Promise<LoggerPod> {
    return eventually(`all agree on one leader from epoch ${minEpoch} on`, RECOVERY_MS, async () => {
      const pods = await this.loggers();
      const labelled = pods.filter(({ role }) => role === 'leader');
      assert.equal(labelled.length, 1, JSON.stringify(pods));
      const [leader] = labelled as [LoggerPod];
      assert.ok(leader.epoch >= minEpoch, `epoch ${leader.epoch} is not new`);
      const own = await this.status(leader.name);
      assert.deepEqual([own.role, own.epoch], ['leader', leader.epoch]);
      const served = await this.#servedTo(pods.filter(({ name }) => name !== leader.name));
      for (const { id, role } of served) assert.deepEqual([id, role], [leader.name, 'leader']);
      return leader;
    });
  }

  /**
   * The leader Service's responses to the first reachable pod of `askers`; some of them may be on a
   * disconnected node.
   */
  async #servedTo(askers: readonly LoggerPod[]): Promise<Status[]> {
    const failures: unknown[] = [];
    for (const { name } of askers) {
      try {
        return await this.#probeService(name);
      } catch (error) {
        failures.push(error);
      }
    }
    throw new AggregateError(failures, 'no logger gets an answer from the leader Service');
  }

  /** Waits until Kubernetes has replaced every pod that a change of the loggers' StatefulSet restarts. */
  async rolledOut(): Promise<void> {
    await this.namespace.kubectl(['rollout', 'status', this.loggerSet, '--timeout=5m']);
  }

  /** All committed records of every logger, by pod name. Waits for a rollout, because it stops pods. */
  async logs(): Promise<Map<string, readonly Row[]>> {
    await this.rolledOut();
    const logs = new Map<string, readonly Row[]>();
    for (const { name } of await this.loggers()) logs.set(name, await this.log(name));
    return logs;
  }

  /** All committed records of one logger. Waits until it answers, because a restarted one takes a moment to listen. */
  async log(pod: string): Promise<Row[]> {
    const { offsets } = await eventually(`${pod} answers`, RECOVERY_MS, () => this.status(pod));
    const rows: Row[] = [];
    for (let offset = offsets.first; offset < offsets.commit; offset = rows.at(-1)!.offset + 1) {
      const text = await this.ask(pod, `/api/v1/log?offset=${offset}&limit=${PAGE_RECORDS}`);
      const page = text.split('\n').filter((line) => line !== '');
      assert.ok(page.length > 0, `${pod} gives no record at ${offset} below its commit ${offsets.commit}`);
      rows.push(...page.map((line) => JSON.parse(line) as Row));
    }
    return rows;
  }

  /** Kills the first process of a pod's container, as a crash would. */
  kill(pod: string, container: string): Promise<number> {
    return signalContainer(this.namespace, pod, container, 'SIGKILL', IMAGE);
  }

  /**
   * Waits until every Consul server is healthy and votes at its pod's current address. For some seconds after
   * a pod is replaced, Consul still reports the old server as healthy; the new one gets its vote half a
   * minute later.
   */
  async consulWhole(): Promise<void> {
    await eventually('every Consul server has a vote', RECOVERY_MS, async () => {
      const pods = await this.namespace.pods<Pod>(CONSUL);
      const text = await this.askConsul('/v1/operator/autopilot/health');
      const { FailureTolerance, Servers } = JSON.parse(text) as {
        FailureTolerance: number;
        Servers: { Voter: boolean; Healthy: boolean; Address: string }[];
      };
      const well = Servers.filter(({ Voter, Healthy }) => Voter && Healthy).map(({ Address }) => Address);
      const lacking = pods.filter(({ status }) => !well.some((at) => at.startsWith(`${status.podIP}:`)));
      assert.ok(
        FailureTolerance >= 1 && lacking.length === 0,
        `${lacking.map(({ metadata }) => metadata.name).join(', ')} missing among ${text}`,
      );
      return true;
    });
  }

  /** The Consul server that leads the others, as `server` knows it. */
  async consulLeader(server?: string): Promise<string> {
    const address = await this.askConsul('/v1/status/leader', server);
    const pods = await this.namespace.pods<Pod>(CONSUL);
    const leader = pods.find(({ status }) => address.includes(`"${status.podIP}:`));
    assert.ok(leader, `no Consul pod has the address ${address}`);
    return leader.metadata.name;
  }

  askConsul(path: string, server = `${NAME}-consul-0`): Promise<string> {
    if (this.#consulToken === '') return this.namespace.httpGet(server, CONSUL_PORT, path);
    const proxy = `/api/v1/namespaces/${this.namespace.name}/pods/https:${server}:${CONSUL_TLS_PORT}/proxy`;
    return apiCall('GET', proxy + path, undefined, { 'x-consul-token': this.#consulToken });
  }

  /** Values that are not given keep their installed setting. */
  async upgrade(args: readonly string[]): Promise<void> {
    await this.namespace.helm(['upgrade', RELEASE, CHART, '--reuse-values', ...args]);
  }

  get loggerSet(): string {
    return `statefulset/${NAME}`;
  }

  get consulSet(): string {
    return `statefulset/${NAME}-consul`;
  }
}
