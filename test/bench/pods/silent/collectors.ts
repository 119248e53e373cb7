// What the nodes' collectors send: a few lines of each preview, days ago, and then 10 GB a day of the living namespaces, in real time.
import { setTimeout as sleep } from 'node:timers/promises';
import { PARTITIONS_MAX } from '../../../../src/common/limits.ts';
import { SPARE_PARTITIONS } from '../../../../src/storage/operations/routing.ts';
import { eventually } from '../../../support/eventually.ts';
import { requestOf } from '../requests.ts';
import { BY_NAMESPACE } from '../store.ts';
import { type Pod, type Poll, type TextOptions, Workload } from '../workload.ts';
import { call, FILE_TOKEN, type Installation, PAST_MS } from './installation.ts';

export const FEW = 40;
export const LIVING = 1000;
/** Namespaces get none of the spare partitions. A few more are left for `pods`, the audit and `COMPARED`. */
export const SILENT_MAX = PARTITIONS_MAX - SPARE_PARTITIONS - LIVING - 10;
/** The busiest pod moves here near the end, so that this namespace has as many lines after a short run as after a long one. */
export const COMPARED = 'shop';
const FIRST_LINES = 5;
/** Their first lines fill a page. */
const COMPARED_PODS = 20;
const NAMESPACES_PER_REQUEST = 100;
const DAY_MS = 86_400_000;

export class Collectors {
  /** As a consumer prints them: a stack trace has several. */
  acknowledgedLines = 0;
  /** The longest time from a poll to its acknowledgement, while `run` lasted. */
  delayMaxMs = 0;
  isComparing = false;
  readonly #installation: Installation;
  readonly #workload: Workload;
  readonly #isFew: boolean;
  #leader: Promise<{ api: string }> | null = null;

  constructor(installation: Installation, options: TextOptions, isFew: boolean) {
    this.#installation = installation;
    this.#workload = new Workload(options, LIVING, LIVING);
    this.#isFew = isFew;
    for (const pod of this.#workload.pods) installation.rbac.living.add(this.#placed(pod).namespace);
    installation.rbac.living.add(COMPARED);
  }

  /** The first lines of the living pods, and the only ones of `previews` further pods. */
  async sendPast(previews: number): Promise<void> {
    const living = this.#workload.pods.map((pod) => this.#placed(pod));
    const gone = Array.from({ length: previews }, (_, at) =>
      this.#isFew ? living[at % LIVING] : moved(living[at % LIVING], `preview-of-shop-${at}`),
    );
    const all = [...living.slice(0, COMPARED_PODS).map((pod) => moved(pod, COMPARED)), ...living, ...gone];
    for (let from = 0; from < all.length; from += NAMESPACES_PER_REQUEST) {
      const atMs = Math.floor(Date.now() - PAST_MS - DAY_MS * (1 - from / all.length));
      const pods = all.slice(from, from + NAMESPACES_PER_REQUEST).map((pod, at) => ({
        pod,
        lines: Array.from({ length: FIRST_LINES }, (_, line) => ({
          level: null,
          text: `job ${from + at} has finished step ${line}`,
          nanos: BigInt(atMs + FIRST_LINES * at + line) * 1_000_000n,
        })),
      }));
      await this.#send({ atMs, pods }, 'past');
    }
  }

  /** Sends the last minutes' text as fast as it is taken. */
  sendBacklog(megabytes: number): Promise<void> {
    return this.#sendAll(this.#workload.polls(megabytes), () => false);
  }

  sendOneLine(): Promise<void> {
    const atMs = Date.now();
    const lines = [{ level: null, text: 'one more line', nanos: BigInt(atMs) * 1_000_000n }];
    return this.#send({ atMs, pods: [{ pod: this.#placed(this.#workload.pods[1]), lines }] }, 'single');
  }

  run(signal: AbortSignal): Promise<void> {
    this.#workload.nowMs = 1000 * Math.ceil(Date.now() / 1000);
    this.delayMaxMs = 0;
    return this.#sendAll(this.#workload.polls(Infinity), () => signal.aborted);
  }

  #placed(pod: Pod): Pod {
    if (this.isComparing && pod.slot === 0) return moved(pod, COMPARED);
    return this.#isFew ? moved(pod, `team-${pod.slot % FEW}`) : pod;
  }

  /** Each node has one request in flight. */
  async #sendAll(polls: Iterable<Poll>, isOver: () => boolean): Promise<void> {
    this.#leader = null;
    const inFlight = new Map<number, Promise<void>>();
    for (const { atMs, pods } of polls) {
      const { node } = pods[0].pod;
      await Promise.all([inFlight.get(node), sleep(Math.max(0, atMs - Date.now()))]);
      if (isOver()) break;
      const placed = pods.map(({ pod, lines }) => ({ pod: this.#placed(pod), lines }));
      const sending = this.#send({ atMs, pods: placed }, `node-${node}`);
      // It is awaited later.
      sending.catch(() => {});
      inFlight.set(node, sending);
    }
    await Promise.all(inFlight.values());
  }

  async #send(poll: Poll, sender: string): Promise<void> {
    const headers = {
      'content-type': 'application/x-protobuf',
      'content-encoding': 'gzip',
      'dlog-topic': BY_NAMESPACE,
      'dlog-sender': sender,
    };
    const request = { method: 'POST', headers, body: requestOf(poll) };
    await eventually('lines are acknowledged', async () => {
      this.#leader ??= this.#installation.leader();
      try {
        return await call(`${(await this.#leader).api}/v1/logs`, FILE_TOKEN, request);
      } catch {
        this.#leader = null;
        return null;
      }
    });
    this.delayMaxMs = Math.max(this.delayMaxMs, Date.now() - poll.atMs);
    for (const { text } of poll.pods.flatMap(({ lines }) => lines))
      this.acknowledgedLines += text.split('\n').length;
  }
}

const moved = (pod: Pod, namespace: string): Pod => ({
  ...pod,
  namespace,
  attributes: { ...pod.attributes, 'k8s.namespace.name': namespace },
});
