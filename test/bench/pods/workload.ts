// The pods of a cluster that writes 10 GB a day, and what each node's collector finds when it polls: about 70 lines of 20 namespaces.
import { sourceOf } from '../../../src/pod-logs/shipping/pod-source.ts';
import { Random, SEED } from '../../support/random.ts';
import { RARE_WORD } from '../search/lines.ts';
import { FORMATS, FORMATS_OF_A_WEEK, type Format, formatted, type Request, requestOf } from './formats.ts';
import { generatedPrograms, type Message, type Program, replayedPrograms } from './programs.ts';

export interface TextOptions {
  /** Of the lines as the pods wrote them. */
  readonly megabytes: number;
  /** A folder of real logs. */
  readonly logs?: string;
  /** Spreads the text over so many days, in fewer and larger requests. Otherwise it is 10 GB a day. */
  readonly days?: number;
  /** The time between two requests of a node, if not the usual one. */
  readonly pollMs?: number;
  /**
   * Stretches the clock, and keeps the usual requests: the last 10 MB cover an hour, and the rest a week. So thousands of pods come and go,
   * and the last hour is a small part of its blocks. The pods also write more formats.
   */
  readonly isWeek?: boolean;
  /** The number of Deployments, if not the usual one. Each gets at least one pod. */
  readonly deployments?: number;
}

export interface Pod {
  /** Its place in `Workload.pods`, which the pod that replaces it takes over. */
  readonly slot: number;
  readonly name: string;
  readonly namespace: string;
  readonly node: number;
  readonly format: Format;
  readonly attributes: Readonly<Record<string, string>>;
  readonly weight: number;
  readonly write: (time: string) => Message;
  request: Request;
}

export interface Line extends Message {
  readonly nanos: bigint;
}

export interface Poll {
  readonly atMs: number;
  readonly pods: readonly { readonly pod: Pod; readonly lines: readonly Line[] }[];
}

const NODES = 4;
export const POLL_MS = 500;
/** Gives requests of about 250 KB, the size at which the collector of a busy node sends. */
export const FULL_POLL_MS = 5500;
const SLOW_POLL_MS = 1_800_000;
export const BYTES_PER_MS = 10e9 / 86_400_000;
const NAMESPACES = 40;
const PODS = 300;
const DEPLOYMENTS = 60;
/** One pod is replaced so often, or in a week at each poll. Those in even slots stay, so that questions can name them. */
const REPLACEMENT_MS = 10_000;
const LINES_PER_RARE_WORD = 40_000;
const HOUR_MS = 3_600_000;
const WEEK_MS = 168 * HOUR_MS;
const LAST_HOUR_BYTES = 10e6;

/** How much of the stretched week has passed after so many bytes. */
function msInWeek(bytes: number, allBytes: number): number {
  const olderBytes = allBytes - Math.min(LAST_HOUR_BYTES, allBytes / 2);
  if (bytes < olderBytes) return (bytes / olderBytes) * (WEEK_MS - HOUR_MS);
  return WEEK_MS - (HOUR_MS * (allBytes - bytes)) / (allBytes - olderBytes);
}

const lastMinute = { number: 0, text: '' };

/** As `toISOString`, which would take a quarter of a line's time. */
function isoOf(ms: number): string {
  const number = Math.floor(ms / 60_000);
  if (number !== lastMinute.number)
    Object.assign(lastMinute, { number, text: new Date(ms).toISOString().slice(0, 17) });
  const digits = String(100_000 + (ms % 60_000));
  return `${lastMinute.text}${digits.slice(1, 3)}.${digits.slice(3)}Z`;
}

/** Those of a Deployment's pod that Helm has installed. */
export const labelsOf = (app: string, version: number, hash: string): Record<string, string> => ({
  'app.kubernetes.io/name': app,
  'app.kubernetes.io/instance': `${app}-live`,
  'app.kubernetes.io/version': `2.${version}.1`,
  'app.kubernetes.io/managed-by': 'Helm',
  'helm.sh/chart': `${app}-1.${version}.0`,
  'pod-template-hash': hash,
});

export class Workload {
  /** The busiest first. */
  readonly pods: Pod[];
  readonly startMs: number;
  nowMs: number;
  lines = 0;
  textBytes = 0;
  /** `SEED` gives other text, and so other questions. */
  readonly #random = new Random(SEED);
  readonly #programs: readonly Program[];
  readonly #namespaces: number;
  readonly #bytesPerMs: number;
  readonly #pollMs: number;
  /** All text of a stretched week. Null for an even clock. */
  readonly #weekBytes: number | null;
  /** By deployment. */
  readonly #hashes: readonly string[];

  /** The last line of `megabytes` is a few minutes old. */
  constructor(
    { megabytes, logs, days, pollMs, isWeek, deployments = DEPLOYMENTS }: TextOptions,
    namespaces = NAMESPACES,
    pods = Math.max(PODS, deployments),
  ) {
    const random = this.#random;
    this.#programs = logs === undefined ? generatedPrograms(random) : replayedPrograms(logs, random);
    this.#namespaces = namespaces;
    this.#bytesPerMs = days === undefined ? BYTES_PER_MS : (1e6 * megabytes) / (days * 86_400_000);
    this.#pollMs = pollMs ?? (days === undefined ? POLL_MS : SLOW_POLL_MS);
    this.#weekBytes = isWeek ? 1e6 * megabytes : null;
    this.#hashes = Array.from({ length: Math.max(deployments, namespaces) }, () => random.hex());
    this.pods = Array.from({ length: pods }, (_, slot) => this.#newPod(slot, pods));
    const lengthMs = isWeek ? WEEK_MS : (1.02e6 * megabytes) / this.#bytesPerMs;
    this.startMs = 60_000 * Math.floor((Date.now() - lengthMs) / 60_000 - 2);
    this.nowMs = this.startMs;
  }

  #newPod(slot: number, slots: number): Pod {
    const random = this.#random;
    const rank = Math.floor((slot * this.#hashes.length) / slots);
    const [app, namespace, node] = [`app${rank}`, `team-${rank % this.#namespaces}`, random.below(NODES)];
    const name = `${app}-${this.#hashes[rank]}-${random.hex().slice(3)}`;
    const attributes = {
      'k8s.node.name': `worker-${node}.zone-${node % 3}.example.com`,
      'k8s.container.name': app,
      'k8s.namespace.name': namespace,
      'k8s.pod.name': name,
      'k8s.container.restart_count': '0',
      'k8s.pod.uid': random.uuid(),
      ...sourceOf({ labels: labelsOf(app, rank, this.#hashes[rank]) }),
    };
    const formats = this.#weekBytes === null ? FORMATS : FORMATS_OF_A_WEEK;
    return {
      slot,
      name,
      namespace,
      node,
      attributes,
      write: this.#programs[rank % this.#programs.length](),
      format: formats[rank % formats.length],
      weight: 1 / (rank + 2),
      request: requestOf(random),
    };
  }

  /** The time that the next poll covers. */
  get #spanMs(): number {
    if (this.#weekBytes === null) return this.#pollMs;
    const endMs = this.startMs + msInWeek(this.textBytes + this.#bytesPerMs * this.#pollMs, this.#weekBytes);
    return Math.max(this.#pollMs, Math.floor(endMs - this.nowMs));
  }

  /** Continues until the pods have written this much in all. */
  *polls(megabytes: number): Generator<Poll> {
    const random = this.#random;
    const weights = this.pods.reduce((sum, { weight }) => sum + weight, 0);
    while (this.textBytes < megabytes * 1e6) {
      const spanMs = this.#spanMs;
      if (this.#weekBytes !== null || this.nowMs % REPLACEMENT_MS === 0) {
        const slot = 2 * random.below(this.pods.length >> 1) + 1;
        this.pods[slot] = this.#newPod(slot, this.pods.length);
      }
      const nodes = Map.groupBy(this.pods, ({ node }) => node);
      const linesPerWeight =
        (this.#bytesPerMs * this.#pollMs) / (this.textBytes / this.lines || 200) / weights;
      for (const local of nodes.values()) {
        const pods = local.flatMap((pod) => {
          const length = Math.floor(2 * random.next() * linesPerWeight * pod.weight + random.next());
          const times = Float64Array.from({ length }, () => random.below(spanMs * 1e6)).sort();
          return length === 0 ? [] : [{ pod, lines: Array.from(times, (nanos) => this.#line(pod, nanos)) }];
        });
        if (pods.length > 0) yield { atMs: this.nowMs + spanMs, pods };
      }
      this.nowMs += spanMs;
    }
  }

  #line(pod: Pod, afterNanos: number): Line {
    const random = this.#random;
    const time = isoOf(this.nowMs + Math.floor(afterNanos / 1e6));
    let message = pod.write(pod.format === 'text' ? `${time.slice(0, 10)} ${time.slice(11, -1)}` : '');
    if (this.lines % LINES_PER_RARE_WORD === LINES_PER_RARE_WORD / 2)
      message = { ...message, text: `${message.text} ${RARE_WORD} skipped` };
    if (pod.format !== 'text' && random.chance(0.3)) pod.request = requestOf(random);
    const { level, text } = formatted(pod.format, message, time, pod.request, random);
    this.lines += 1;
    this.textBytes += Buffer.byteLength(text) + 1;
    return { level, text, nanos: BigInt(this.nowMs) * 1_000_000n + BigInt(afterNanos) };
  }
}

export const textName = ({ logs }: TextOptions): string =>
  logs === undefined ? 'generated text' : 'real log text';
