// The queue of the watcher's records. The pod has no disk, so the records wait in memory. When that is full, the watches wait, and the
// Kubernetes API keeps the Events.
import { pause } from '../../common/lib/backoff.ts';
import { type Entry, encodeRequests, type Request, sizeOf } from '../shipping/otlp.ts';
import {
  type Queued,
  SendingLoop,
  type SendingParts,
  type SendingQueue,
  type StopWait,
} from '../shipping/sending-loop.ts';
import type { Settings } from '../shipping/settings.ts';
import { entriesFor, type Report, topicFor } from './records.ts';

/** The reports of one change. They have the same namespace. */
export interface Parcel {
  readonly reports: readonly [Report, ...Report[]];
  /** Called once the lines are stored, or are known not to be collected. */
  readonly onSettled: () => void;
}

export interface OutboxParts extends SendingParts {
  readonly settings: Settings;
  readonly mask: (text: string) => string;
  readonly stopWait?: StopWait;
}

interface Batch {
  readonly settlers: readonly Parcel['onSettled'][];
  /** Those that have no final response yet. */
  readonly requests: Request[];
  isPartlySent: boolean;
}

interface TopicQueue {
  readonly flushMs: number;
  /** Encoded, and older than `open`. */
  readonly batches: Batch[];
  open: { readonly settlers: Parcel['onSettled'][]; readonly entries: Entry[]; sizeBytes: number };
}

/** For all topics, before compression. That is about 30,000 Events. */
const QUEUE_MAX_BYTES = 16 * 1024 * 1024;
/** Before compression. A restart can repeat one batch of each topic. */
const BATCH_BYTES = 256 * 1024;
const FULL_WAIT_MS = 50;
/** A stop begins no batch after the first time, so that the last response can arrive before the second, even after a failover. */
const STOP_WAIT = { sendingMs: 5000, responseMs: 20_000 };
const { signal: NEVER } = new AbortController();

const emptyBatch = (): TopicQueue['open'] => ({ settlers: [], entries: [], sizeBytes: 0 });

function closeBatch(queue: TopicQueue): void {
  const { settlers, entries } = queue.open;
  queue.batches.push({ settlers, requests: encodeRequests(entries, Date.now()), isPartlySent: false });
  queue.open = emptyBatch();
}

export class Outbox implements SendingQueue {
  readonly #parts: OutboxParts;
  /** By the header Dlog-Topic. */
  readonly #queues: ReadonlyMap<string, TopicQueue>;
  readonly #loop: SendingLoop;
  /** Ends the waits for more lines. */
  readonly #stopping = new AbortController();

  constructor(parts: OutboxParts) {
    this.#parts = parts;
    this.#queues = new Map(
      parts.settings.topics.map(({ header, flushMs }) => [
        header,
        { flushMs, batches: [], open: emptyBatch() },
      ]),
    );
    this.#loop = new SendingLoop(this, 'Events', parts);
  }

  /** Resolves once the outbox can take more. */
  async add(parcels: readonly Parcel[]): Promise<void> {
    const { settings, mask } = this.#parts;
    for (const { reports, onSettled } of parcels) {
      const topic = topicFor(settings, reports[0])?.header;
      if (topic === undefined) {
        onSettled();
        continue;
      }
      const queue = this.#queueOf(topic);
      const entries = reports.flatMap((report) => entriesFor(report, settings.clusterName, mask, Date.now()));
      queue.open.settlers.push(onSettled);
      queue.open.entries.push(...entries);
      for (const entry of entries) queue.open.sizeBytes += sizeOf(entry, undefined);
      if (queue.open.sizeBytes >= BATCH_BYTES) closeBatch(queue);
      this.#loop.start(topic);
    }
    while (this.#queuedBytes() > QUEUE_MAX_BYTES && !this.#stopping.signal.aborted)
      await pause(FULL_WAIT_MS, NEVER);
  }

  /** Waits a limited time for the last responses. */
  stop(): Promise<void> {
    this.#stopping.abort();
    return this.#loop.stop(this.#parts.stopWait ?? STOP_WAIT);
  }

  isEmpty(topic: string): boolean {
    const { batches, open } = this.#queueOf(topic);
    return batches.length === 0 && open.settlers.length === 0;
  }

  isPartlySent(topic: string): boolean {
    return this.#queueOf(topic).batches[0]?.isPartlySent ?? false;
  }

  async next(topic: string): Promise<Queued> {
    const queue = this.#queueOf(topic);
    if (queue.batches.length === 0) await pause(queue.flushMs, this.#stopping.signal);
    if (queue.batches.length === 0) closeBatch(queue);
    const address = { topic, sender: `${this.#parts.settings.clusterName}/events` };
    return { address, request: queue.batches[0]?.requests[0] as Request };
  }

  async settle(topic: string, sequel: readonly Request[]): Promise<void> {
    const { batches } = this.#queueOf(topic);
    const batch = batches[0] as Batch;
    batch.requests.splice(0, 1, ...sequel);
    batch.isPartlySent = true;
    if (batch.requests.length > 0) return;
    batches.shift();
    for (const onSettled of batch.settlers) onSettled();
  }

  #queueOf(topic: string): TopicQueue {
    return this.#queues.get(topic) as TopicQueue;
  }

  #queuedBytes(): number {
    const batches = [...this.#queues.values()].flatMap((queue) => queue.batches);
    return batches.flatMap(({ requests }) => requests).reduce((sum, { plainBytes }) => sum + plainBytes, 0);
  }
}
