// The pods of a cluster that writes 10 GB a day, and what each node's collector finds when it polls: about 50 lines of many pods.
import { Random } from '../../support/random.ts';
import { RARE_WORD } from '../search/lines.ts';
import { generatedPrograms, type Message, replayedPrograms } from './programs.ts';

export interface TextOptions {
  /** Of the lines as the pods wrote them. */
  readonly megabytes: number;
  /** A folder of real logs. */
  readonly logs?: string;
}

export interface Pod {
  readonly name: string;
  readonly namespace: string;
  readonly node: number;
  readonly isJson: boolean;
  readonly attributes: Readonly<Record<string, string>>;
  readonly weight: number;
  readonly write: (time: string) => Message;
  traceId: string;
}

export interface Line extends Message {
  readonly nanos: bigint;
}

export interface Poll {
  readonly atMs: number;
  readonly pods: readonly { readonly pod: Pod; readonly lines: readonly Line[] }[];
}

const NODES = 6;
const POLL_MS = 500;
export const REQUESTS_PER_SECOND = (1000 * NODES) / POLL_MS;
export const BYTES_PER_MS = 10e9 / 86_400_000;
const PODS = 120;
const LINES_PER_RARE_WORD = 40_000;

export class Workload {
  /** The busiest first. */
  readonly pods: readonly Pod[];
  readonly startMs: number;
  nowMs: number;
  lines = 0;
  textBytes = 0;
  readonly #random = new Random(1);

  /** The last line of `megabytes` is a few minutes old. */
  constructor({ megabytes, logs }: TextOptions, namespaces = 8, pods = PODS) {
    const random = this.#random;
    const programs = logs === undefined ? generatedPrograms(random) : replayedPrograms(logs, random);
    const deployments = Math.max(30, namespaces);
    const hashes = Array.from({ length: deployments }, () => random.hex());
    this.pods = Array.from({ length: pods }, (_, at): Pod => {
      const rank = Math.floor((at * deployments) / pods);
      const [app, namespace, node] = [`app${rank}`, `team-${rank % namespaces}`, random.below(NODES)];
      const name = `${app}-${hashes[rank]}-${random.hex().slice(3)}`;
      const attributes = {
        'k8s.node.name': `worker-${node}.zone-${node % 3}.example.com`,
        'k8s.container.name': app,
        'k8s.namespace.name': namespace,
        'k8s.pod.name': name,
        'k8s.container.restart_count': '0',
        'k8s.pod.uid': this.#id().replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-'),
        'k8s.pod.label.app.kubernetes.io/name': app,
        'k8s.pod.label.app.kubernetes.io/instance': `${app}-live`,
        'k8s.pod.label.app.kubernetes.io/version': `2.${rank}.1`,
        'k8s.pod.label.app.kubernetes.io/managed-by': 'Helm',
        'k8s.pod.label.helm.sh/chart': `${app}-1.${rank}.0`,
        'k8s.pod.label.pod-template-hash': hashes[rank],
      };
      const write = programs[rank % programs.length]();
      return {
        name,
        namespace,
        node,
        attributes,
        write,
        isJson: rank % 3 === 1,
        weight: 1 / (rank + 2),
        traceId: this.#id(),
      };
    });
    this.startMs = 60_000 * Math.floor((Date.now() - (1.02e6 * megabytes) / BYTES_PER_MS) / 60_000 - 2);
    this.nowMs = this.startMs;
  }

  #id(): string {
    return Array.from({ length: 4 }, () => this.#random.hex()).join('');
  }

  /** Continues until the pods have written this much in all. */
  *polls(megabytes: number): Generator<Poll> {
    const random = this.#random;
    const weights = this.pods.reduce((sum, { weight }) => sum + weight, 0);
    const nodes = Map.groupBy(this.pods, ({ node }) => node);
    for (; this.textBytes < megabytes * 1e6; this.nowMs += POLL_MS) {
      const linesPerWeight = (BYTES_PER_MS * POLL_MS) / (this.textBytes / this.lines || 200) / weights;
      for (const local of nodes.values()) {
        const pods = local.flatMap((pod) => {
          const length = Math.floor(2 * random.next() * linesPerWeight * pod.weight + random.next());
          const times = Float64Array.from({ length }, () => random.below(POLL_MS * 1e6)).sort();
          return length === 0 ? [] : [{ pod, lines: Array.from(times, (nanos) => this.#line(pod, nanos)) }];
        });
        if (pods.length > 0) yield { atMs: this.nowMs + POLL_MS, pods };
      }
    }
  }

  #line(pod: Pod, afterNanos: number): Line {
    const random = this.#random;
    const time = new Date(this.nowMs + Math.floor(afterNanos / 1e6)).toISOString();
    let { level, text } = pod.write(pod.isJson ? '' : `${time.slice(0, 10)} ${time.slice(11, -1)}`);
    if (this.lines % LINES_PER_RARE_WORD === LINES_PER_RARE_WORD / 2) text += ` ${RARE_WORD} skipped`;
    if (pod.isJson) {
      if (random.chance(0.3)) pod.traceId = this.#id();
      level ??= 'info';
      const status = random.chance(0.02) ? 500 : 200;
      text = JSON.stringify({
        level,
        time,
        msg: text,
        trace_id: pod.traceId,
        status,
        ms: random.below(1 + random.below(200)),
      });
    }
    this.lines += 1;
    this.textBytes += Buffer.byteLength(text) + 1;
    return { level, text, nanos: BigInt(this.nowMs) * 1_000_000n + BigInt(afterNanos) };
  }
}

export const textName = ({ logs }: TextOptions): string =>
  logs === undefined ? 'generated text' : 'real log text';
