// Writes what the collectors would store for a workload: its pods' lines, and the Events that Kubernetes 1.34 gives them.
import { collectedRequest } from './ingest.ts';

export interface StoryLine {
  readonly timeMs: number;
  readonly resource: Record<string, string>;
  readonly stream: 'stdout' | 'event';
  readonly text: string;
}

/** All times are in seconds before `endMs`. */
export class PodStory {
  readonly lines: StoryLine[] = [];
  readonly name: string;
  readonly #endMs: number;
  readonly #kind: string;
  readonly #workload: Record<string, string>;
  readonly #node: Record<string, string>;
  #version = 0;
  #run = 0;

  constructor(name: string, endMs: number, { namespace = 'shop', kind = 'Deployment', node = '' } = {}) {
    this.name = name;
    this.#endMs = endMs;
    this.#kind = kind;
    this.#node = node ? { 'k8s.node.name': node } : {};
    this.#workload = { 'k8s.namespace.name': namespace, [`k8s.${kind.toLowerCase()}.name`]: name };
  }

  get #replicaSet(): string {
    return `${this.name}-5f6d7c${this.#version}`;
  }

  get #pod(): Record<string, string> {
    const name = this.#kind === 'StatefulSet' ? `${this.name}-0` : `${this.#replicaSet}-x7k2p`;
    return {
      ...this.#workload,
      ...this.#node,
      'k8s.pod.name': name,
      'k8s.pod.uid': `${this.name}-${this.#version}`,
    };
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
    return this;
  }

  /** A line of the watcher about the pod, which has been so since the age `since`. */
  is(ago: number, state: string, msg = `The pod is ${state}`, since = ago + 30): this {
    const time = new Date(this.#secondOf(since)).toISOString();
    const text = JSON.stringify({ level: 'debug', msg, pod_state: state, since: time });
    const about = /container app/i.test(msg) ? this.#container : this.#pod;
    const resource = { ...about, 'k8s.pod.label.dlog:state': 'true' };
    this.lines.push({ timeMs: this.#secondOf(ago), resource, stream: 'event', text });
    return this;
  }

  /** The watcher's line about the workload, which has had no ready pod since the age `since`. */
  isDown(ago: number, since = ago + 300): this {
    const { resource } = this.is(ago, 'down', 'The workload has no ready pod', since).lines.at(-1);
    delete resource['k8s.pod.uid'];
    return this;
  }

  isUp(ago: number): this {
    delete this.is(ago, 'up', 'The workload is no longer down', ago).lines.at(-1).resource['k8s.pod.uid'];
    return this;
  }

  exits(ago: number, code: number, reason = 'Error'): this {
    const msg = `${reason}: Container app ${reason === 'OOMKilled' ? 'ran out of memory' : `exited with code ${code}`}`;
    const text = JSON.stringify({ level: 'error', msg, reason, exit_code: code, restart_count: this.#run });
    if (code !== 0)
      this.lines.push({ timeMs: this.#secondOf(ago) + 999, resource: this.#ofRun, stream: 'event', text });
    this.#run += 1;
    return this;
  }

  /** A new pod, from a new template. */
  starts(ago: number): this {
    this.#version += 1;
    this.#run = 0;
    if (this.#kind === 'Deployment')
      this.event(
        ago + 1,
        'info',
        `ScalingReplicaSet: Scaled up replica set ${this.#replicaSet} from 0 to 1`,
        'workload',
      );
    return this.event(ago + 1, 'info', 'Scheduled: Successfully assigned', 'pod').event(
      ago,
      'info',
      'Started: Started container app',
    );
  }

  stops(ago: number): this {
    const deleted = `SuccessfulDelete: Deleted pod: ${this.#pod['k8s.pod.name']}`;
    return this.event(ago, 'info', deleted, 'workload').event(ago, 'info', 'Killing: Stopping container app');
  }

  completes(ago: number): this {
    return this.event(ago, 'info', 'Completed: Job completed', 'workload');
  }
}

export const linesOf = (stories: readonly PodStory[]): StoryLine[] =>
  stories.flatMap(({ lines }) => lines).sort((one, other) => one.timeMs - other.timeMs);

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
