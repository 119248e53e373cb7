// Sends the watcher's records to the loggers, one request at a time for each topic. The pod has no disk, so the records wait in memory.
// When that is full, the watches wait, and the Kubernetes API keeps the Events.
import { pause } from '../lib/backoff.ts';
import type { ShippingMetrics } from '../shipping/metrics.ts';
import { type Entry, encodeRequests, type Request, sizeOf } from '../shipping/otlp.ts';
import { sequelOf } from '../shipping/rejections.ts';
import type { Sender } from '../shipping/sender.ts';
import type { Settings } from '../shipping/settings.ts';
import type { Mark, OnSettled, Outlet, Parcel } from './outlet.ts';
import { entriesFor, topicFor } from './records.ts';

export interface OutboxParts {
  readonly settings: Settings;
  readonly mask: (text: string) => string;
  readonly sender: Pick<Sender, 'send'>;
  readonly metrics: Pick<ShippingMetrics, 'countLosses'>;
  readonly onSettled: OnSettled;
  readonly warn: (text: string, cause: unknown) => void;
  readonly stopWait?: typeof STOP_WAIT;
}

interface Batch {
  readonly marks: readonly Mark[];
  readonly requests: Request[];
}

interface TopicQueue {
  /** The header Dlog-Topic. */
  readonly topic: string;
  readonly flushMs: number;
  /** Encoded, and older than `open`. */
  readonly batches: Batch[];
  open: { readonly marks: Mark[]; readonly entries: Entry[]; sizeBytes: number };
  sending: Promise<void> | null;
}

/** For all topics, before compression. That is about 30,000 Events. */
const QUEUE_MAX_BYTES = 16 * 1024 * 1024;
/** Before compression. A restart can repeat one batch of each topic. */
const BATCH_BYTES = 256 * 1024;
const FULL_WAIT_MS = 50;
/** A stop begins no batch after the first time, so that the last response can arrive before the second, even after a failover. */
const STOP_WAIT = { sendingMs: 5000, responseMs: 20_000 };
const { signal: NEVER } = new AbortController();

const emptyBatch = (): TopicQueue['open'] => ({ marks: [], entries: [], sizeBytes: 0 });

function closeBatch(queue: TopicQueue): void {
  const { marks, entries } = queue.open;
  if (marks.length > 0) queue.batches.push({ marks, requests: encodeRequests(entries, Date.now()) });
  queue.open = emptyBatch();
}

export class Outbox implements Outlet {
  readonly #parts: OutboxParts;
  readonly #queues: TopicQueue[];
  /** Ends the waits for more lines. */
  readonly #stopping = new AbortController();
  readonly #stopped = new AbortController();
  #mayBeginBatch = true;

  constructor(parts: OutboxParts) {
    this.#parts = parts;
    this.#queues = parts.settings.topics.map(({ header, flushMs }) => ({
      topic: header,
      flushMs,
      batches: [],
      open: emptyBatch(),
      sending: null,
    }));
  }

  async add(parcels: readonly Parcel[]): Promise<void> {
    const { settings, mask, onSettled } = this.#parts;
    for (const { mark, reports } of parcels) {
      const queue = this.#queueOf(topicFor(settings, reports[0])?.header);
      if (queue === undefined) {
        onSettled(mark);
        continue;
      }
      const entries = reports.flatMap((report) => entriesFor(report, settings.clusterName, mask, Date.now()));
      queue.open.marks.push(mark);
      queue.open.entries.push(...entries);
      for (const entry of entries) queue.open.sizeBytes += sizeOf(entry, undefined);
      if (queue.open.sizeBytes >= BATCH_BYTES) closeBatch(queue);
      this.#startSending(queue);
    }
    while (this.#queuedBytes() > QUEUE_MAX_BYTES && !this.#stopping.signal.aborted)
      await pause(FULL_WAIT_MS, NEVER);
  }

  async stop(): Promise<void> {
    const { sendingMs, responseMs } = this.#parts.stopWait ?? STOP_WAIT;
    this.#stopping.abort();
    const sent = Promise.all(this.#queues.map(({ sending }) => sending));
    const late = pause(responseMs, this.#stopped.signal);
    await Promise.race([sent, pause(sendingMs, this.#stopped.signal)]);
    this.#mayBeginBatch = false;
    await Promise.race([sent, late]);
    this.#stopped.abort();
  }

  #queueOf(topic: string | undefined): TopicQueue | undefined {
    return this.#queues.find((queue) => queue.topic === topic);
  }

  #queuedBytes(): number {
    const requests = this.#queues.flatMap(({ batches }) => batches.flatMap((batch) => batch.requests));
    return requests.reduce((sum, { plainBytes }) => sum + plainBytes, 0);
  }

  #startSending(queue: TopicQueue): void {
    queue.sending ??= this.#sendAll(queue).catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) throw error;
    });
  }

  async #sendAll(queue: TopicQueue): Promise<void> {
    do {
      if (queue.batches.length === 0) await pause(queue.flushMs, this.#stopping.signal);
      if (queue.batches.length === 0) closeBatch(queue);
      const { marks, requests } = queue.batches[0] as Batch;
      await this.#send(queue.topic, requests);
      queue.batches.shift();
      for (const mark of marks) this.#parts.onSettled(mark);
    } while (this.#mayBeginBatch && (queue.batches.length > 0 || queue.open.marks.length > 0));
    queue.sending = null;
  }

  /** Removes each request from the list once the loggers have responded to it. */
  async #send(topic: string, requests: Request[]): Promise<void> {
    const { settings, sender, metrics, warn } = this.#parts;
    const address = { topic, sender: `${settings.clusterName}/events` };
    do {
      const request = requests[0] as Request;
      const outcome = await sender.send(address, request, this.#stopped.signal);
      const sequel = sequelOf(request, outcome, Date.now());
      requests.splice(0, 1, ...sequel.requests);
      if (sequel.lostRecords === 0) continue;
      metrics.countLosses('rejected', sequel.lostRecords);
      warn(
        'Events were lost: the loggers rejected records for their size',
        `${sequel.lostRecords} for ${topic}`,
      );
    } while (requests.length > 0);
  }
}
