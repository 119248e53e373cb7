// Writes what the collectors would store for a workload: its pods' lines, the Events that Kubernetes 1.34 gives them, and the
// records of the watcher's real state machine.
import { collectedRequest } from './ingest.ts';
import { type Change, PodCluster, type PodName, type Stuck } from './pod-cluster.ts';

export interface StoryLine {
  readonly timeMs: number;
  readonly resource: Record<string, string>;
  readonly stream: 'stdout' | 'event';
  readonly text: string;
}

const UNNAMED_NODE = 'unnamed-node';
const JOB_FAILURE = 'BackoffLimitExceeded: Job has reached the specified backoff limit';

/** Takes `REASON: MESSAGE`. */
function partsOf(msg: string): { reason: string; message: string } {
  const [reason, ...rest] = msg.split(': ');
  return { reason, message: rest.join(': ') };
}

/** All times are in seconds before `endMs`. A method concerns the current pod, which `starts` and `pod` choose. */
export class PodStory {
  /** Lines and Events. `linesOf` adds the watcher's records. */
  readonly lines: StoryLine[] = [];
  readonly name: string;
  readonly #endMs: number;
  readonly #namespace: string;
  readonly #kind: string;
  readonly #workload: Record<string, string>;
  readonly #node: string;
  readonly #changes: Change[] = [];
  /** By uid. */
  readonly #runs = new Map<string, number>();
  readonly #taken = new Set<string>();
  #watchedUntilMs: number;
  /** Of the newest pod. */
  #start: { ago: number; state: Stuck | 'ready' } | undefined;
  #versions = 0;
  #version = 0;
  #replica = 0;

  /** The kind `Pod` has no owner. With `hasOldWatcher`, the only records are those of `is`, `isDown` and `isUp`. */
  constructor(
    name: string,
    endMs: number,
    { namespace = 'shop', kind = 'Deployment', node = '', hasOldWatcher = false } = {},
  ) {
    this.name = name;
    this.#endMs = endMs;
    this.#watchedUntilMs = hasOldWatcher ? 0 : endMs;
    this.#namespace = namespace;
    this.#kind = kind;
    this.#node = node;
    this.#workload = { 'k8s.namespace.name': namespace, [`k8s.${kind.toLowerCase()}.name`]: name };
  }

  get #replicaSet(): string {
    return `${this.name}-5f6d7c${this.#version}`;
  }

  get #podName(): PodName {
    const suffix = this.#replica || '';
    const names = { StatefulSet: `${this.name}-${this.#replica}`, Pod: this.name };
    const owners = { Deployment: this.#replicaSet, CronJob: `${this.name}-${29_000_000 + this.#version}` };
    return {
      name: names[this.#kind] ?? `${this.#replicaSet}-x7k2p${suffix}`,
      uid: `${this.name}-${this.#version}${suffix && `-${suffix}`}`,
      owner: owners[this.#kind] ?? this.name,
    };
  }

  get #pod(): Record<string, string> {
    const { name, uid } = this.#podName;
    const node = this.#node && { 'k8s.node.name': this.#node };
    return { ...this.#workload, ...node, 'k8s.pod.name': name, 'k8s.pod.uid': uid };
  }

  get #run(): number {
    return this.#runs.get(this.#podName.uid) ?? 0;
  }

  get #container(): Record<string, string> {
    return { ...this.#pod, 'k8s.container.name': 'app' };
  }

  get #ofRun(): Record<string, string> {
    return { ...this.#container, 'k8s.container.restart_count': String(this.#run) };
  }

  #secondOf(ago: number): number {
    return 1000 * Math.floor(this.#endMs / 1000 - ago);
  }

  #change(ago: number, apply: (cluster: PodCluster, pod: PodName) => void): this {
    const pod = this.#podName;
    this.#changes.push({ timeMs: this.#secondOf(ago), apply: (cluster) => apply(cluster, pod) });
    return this;
  }

  /** A pod that is stuck from its start has never been ready. */
  #sticks(ago: number, state: Stuck): this {
    if (this.#start && Math.abs(this.#start.ago - ago) <= 1) this.#start.state = state;
    return this.#change(ago, (cluster, pod) => cluster.setState(pod, state));
  }

  /** What the watcher records about the story so far. */
  get records(): StoryLine[] {
    const node = this.#node || UNNAMED_NODE;
    const cluster = new PodCluster({ name: this.name, namespace: this.#namespace, kind: this.#kind, node });
    return cluster.play(this.#changes, this.#watchedUntilMs).map((record) => {
      if (!this.#node) delete record.resource['k8s.node.name'];
      return { ...record, stream: 'event' } as StoryLine;
    });
  }

  /** The lines and records that no earlier call has returned, for a story that is stored while it goes on. */
  take(): StoryLine[] {
    const records = this.records.filter((record) => !this.#taken.has(JSON.stringify(record)));
    for (const record of records) this.#taken.add(JSON.stringify(record));
    return [...this.lines.splice(0), ...records].sort(byTime);
  }

  /** Chooses the current pod. Each `starts` makes the next version, and the pod before the first has version 0. */
  pod(replica: number, version = this.#version): this {
    this.#replica = replica;
    this.#version = version;
    return this;
  }

  writes(ago: number, ...texts: (string | object)[]): this {
    for (const [at, one] of texts.entries()) {
      const text = typeof one === 'string' ? one : JSON.stringify(one);
      const timeMs = Math.round(this.#endMs - 1000 * ago) + at;
      this.lines.push({ timeMs, resource: this.#ofRun, stream: 'stdout', text });
    }
    return this;
  }

  /** Calls `act` from the age `from` until before `to`. Texts are written. */
  every(
    seconds: number,
    from: number,
    to: number,
    act: string | ((ago: number, story: this) => unknown),
  ): this {
    for (let ago = from; ago > to; ago -= seconds)
      if (typeof act === 'string') this.writes(ago, act);
      else act(ago, this);
    return this;
  }

  /** `msg` begins with the reason and a colon. */
  event(
    ago: number,
    level: 'info' | 'warn',
    msg: string,
    about: 'workload' | 'pod' | 'container' = 'container',
  ): this {
    const resource = { workload: this.#workload, pod: this.#pod, container: this.#container }[about];
    const text = JSON.stringify({ level, msg, reason: msg.split(':')[0] });
    this.lines.push({ timeMs: this.#secondOf(ago), resource, stream: 'event', text });
    const fields = { type: level === 'warn' ? 'Warning' : 'Normal', ...partsOf(msg) };
    return this.#change(ago, (cluster, pod) =>
      cluster.noteEvent(about === 'workload' ? undefined : pod, fields),
    );
  }

  /** A line of a watcher of 0.12.0 about the pod, which has been so since the age `since`. */
  is(ago: number, state: string, msg = `The pod is ${state}`, since = ago + 30): this {
    const time = new Date(this.#secondOf(since)).toISOString();
    const text = JSON.stringify({ level: 'debug', msg, pod_state: state, since: time });
    const about = /container app/i.test(msg) ? this.#container : this.#pod;
    const resource = { ...about, 'k8s.pod.label.dlog:state': 'true' };
    this.lines.push({ timeMs: this.#secondOf(ago), resource, stream: 'event', text });
    return this;
  }

  /** That watcher's line about the workload, which has had no ready pod since the age `since`. */
  isDown(ago: number, since = ago + 300): this {
    const { resource } = this.is(ago, 'down', 'The workload has no ready pod', since).lines.at(-1);
    delete resource['k8s.pod.uid'];
    return this;
  }

  isUp(ago: number): this {
    delete this.is(ago, 'up', 'The workload is no longer down', ago).lines.at(-1).resource['k8s.pod.uid'];
    return this;
  }

  /** The container is ready again after a back-off of 10 s, which doubles up to 5 minutes. `error` is its termination message. */
  exits(ago: number, code: number, reason = 'Error', error?: string): this {
    const run = this.#run;
    const msg = `${reason}: Container app ${reason === 'OOMKilled' ? 'ran out of memory' : `exited with code ${code}`}`;
    const text = JSON.stringify({ error, level: 'error', msg, reason, exit_code: code, restart_count: run });
    if (code !== 0)
      this.lines.push({ timeMs: this.#secondOf(ago) + 999, resource: this.#ofRun, stream: 'event', text });
    this.#runs.set(this.#podName.uid, run + 1);
    return this.#change(ago, (cluster, pod) => cluster.exit(pod, run, code, reason));
  }

  /** Each run writes the texts and exits at once, from the age `from` until before `to`. Five minutes of that are an outage. */
  crashLoops(from: number, to: number, ...texts: (string | object)[]): this {
    for (let ago = from, backOff = 10; ago > to; ago -= backOff, backOff = Math.min(2 * backOff, 300))
      this.writes(ago, ...texts).exits(ago, 1);
    return this;
  }

  /** A new pod, from a new template, or the next Job. It is ready at once, and the former pod stays until it `stops`. */
  starts(ago: number): this {
    this.#versions += 1;
    this.pod(0, this.#versions);
    const start = { ago, state: 'ready' as const };
    this.#start = start;
    if (this.#kind === 'Deployment')
      this.event(
        ago + 1,
        'info',
        `ScalingReplicaSet: Scaled up replica set ${this.#replicaSet} from 0 to 1`,
        'workload',
      );
    return this.#change(ago + 1, (cluster, pod) => cluster.start(pod, start.state))
      .event(ago + 1, 'info', 'Scheduled: Successfully assigned', 'pod')
      .event(ago, 'info', 'Started: Started container app');
  }

  /** The pod is deleted. Unless the story says what it `wants`, a workload without pods wants none. */
  stops(ago: number): this {
    const deleted = `SuccessfulDelete: Deleted pod: ${this.#pod['k8s.pod.name']}`;
    return this.event(ago, 'info', deleted, 'workload')
      .event(ago, 'info', 'Killing: Stopping container app')
      .#change(ago, (cluster, pod) => cluster.delete(pod));
  }

  /** The owner's number of replicas. `refusal` is why its controller cannot create a pod. */
  wants(ago: number, count: number, refusal?: string): this {
    return this.#change(ago, (cluster) => cluster.wants(count, refusal));
  }

  /** The pod is ready from then on. This also adds a healthy replica. */
  ready(ago: number): this {
    return this.#change(ago, (cluster, pod) => cluster.setState(pod, 'ready'));
  }

  unready(ago: number): this {
    return this.#sticks(ago, 'unready');
  }

  /** The container cannot start. `msg` begins with the reason and a colon. */
  waits(ago: number, msg = 'ImagePullBackOff: Back-off pulling image "shop:9"'): this {
    return this.#sticks(ago, { waiting: partsOf(msg) });
  }

  unscheduled(ago: number, message = '0/3 nodes are available: 3 Insufficient cpu.'): this {
    return this.#sticks(ago, { unscheduled: message });
  }

  completes(ago: number): this {
    this.event(ago, 'info', 'Completed: Job completed', 'workload');
    return this.#change(ago, (cluster, pod) => cluster.endJob(pod));
  }

  /** The Job has failed for good. `msg` begins with the reason and a colon. */
  fails(ago: number, msg = JOB_FAILURE): this {
    this.event(ago, 'warn', msg, 'workload');
    return this.#change(ago, (cluster, pod) => cluster.endJob(pod, partsOf(msg)));
  }

  /** The workload is deleted with its pods. */
  isDeleted(ago: number): this {
    return this.#change(ago, (cluster) => cluster.deleteOwners());
  }

  watcherRestarts(ago: number): this {
    return this.#change(ago, (cluster) => cluster.restartWatcher());
  }

  /** The watcher records until this age, which may be negative, instead of until the end. */
  watchedUntil(ago: number): this {
    this.#watchedUntilMs = this.#secondOf(ago);
    return this;
  }
}

const byTime = (one: StoryLine, other: StoryLine): number => one.timeMs - other.timeMs;

/** With the watcher's records. */
export const linesOf = (stories: readonly PodStory[]): StoryLine[] =>
  stories.flatMap(({ lines, records }) => [...lines, ...records]).sort(byTime);

/** A body for `POST /v1/logs`. */
export const storyRequestOf = (lines: readonly StoryLine[]): string =>
  collectedRequest(
    lines.map(({ timeMs, resource, stream, text }) => ({
      resource,
      nanos: BigInt(timeMs) * 1_000_000n,
      line: text,
      more: { attributes: [{ key: 'log.iostream', value: { stringValue: stream } }] },
    })),
  );
