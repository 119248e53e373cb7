// Sends a queue to the loggers, one request at a time for each of its channels. Topics share no channel, so a refused topic delays no other.
// The queue of pod logs is on the node's disk, and that of Events is in memory.
import { pause } from '../../common/lib/backoff.ts';
import { redirect } from './former-topics.ts';
import type { ShippingMetrics } from './metrics.ts';
import type { Request } from './otlp.ts';
import { type Sequel, sequelOf } from './rejections.ts';
import type { Address, Sender } from './sender.ts';
import { isConfigured, type Settings } from './settings.ts';

export interface Queued {
  readonly address: Address;
  readonly request: Request;
}

export interface SendingQueue {
  isEmpty(channel: string): boolean;
  /** True if a restart would repeat stored records unless the next request is stored too. */
  isPartlySent(channel: string): boolean;
  /** The oldest request. Null if the queue had only damaged ones. */
  next(channel: string): Promise<Queued | null>;
  /** Replaces the oldest request by `sequel`, which is usually empty. */
  settle(channel: string, sequel: readonly Request[]): Promise<void>;
}

export interface SendingParts {
  readonly settings: Pick<Settings, 'topics'>;
  readonly sender: Pick<Sender, 'send' | 'sendUnlessRefused'>;
  readonly metrics: Pick<ShippingMetrics, 'countLosses'>;
  readonly warn: (text: string, cause: unknown) => void;
}

/** Both times count from the start of the stop. */
export interface StopWait {
  /** After this, only a partly sent channel begins another request. */
  readonly sendingMs: number;
  /** After this, the requests that have no response are abandoned. */
  readonly responseMs: number;
}

export class SendingLoop {
  readonly #queue: SendingQueue;
  readonly #subject: string;
  readonly #parts: SendingParts;
  /** By channel. */
  readonly #sending = new Map<string, Promise<void>>();
  readonly #stopped = new AbortController();
  #isClosing = false;

  /** `subject` names the records in warnings. */
  constructor(queue: SendingQueue, subject: 'log lines' | 'Events', parts: SendingParts) {
    this.#queue = queue;
    this.#subject = subject;
    this.#parts = parts;
  }

  /** Sends the channel's requests until its queue is empty. Call it whenever the queue has grown. */
  start(channel: string): void {
    if (this.#sending.has(channel) || !this.#maySend(channel)) return;
    const sending = this.#sendAll(channel).catch((error: unknown) => {
      if (!this.#stopped.signal.aborted) throw error;
    });
    this.#sending.set(channel, sending);
  }

  /** Waits a limited time for the started channels. */
  async stop({ sendingMs, responseMs }: StopWait): Promise<void> {
    const sent = this.#sent();
    const late = pause(responseMs, this.#stopped.signal);
    await Promise.race([sent, pause(sendingMs, this.#stopped.signal)]);
    this.#isClosing = true;
    await Promise.race([sent, late]);
    this.#stopped.abort();
  }

  /** One channel's response may start another. */
  async #sent(): Promise<void> {
    while (this.#sending.size > 0 && !this.#stopped.signal.aborted) await Promise.all(this.#sending.values());
  }

  #maySend(channel: string): boolean {
    return this.#isClosing ? this.#queue.isPartlySent(channel) : !this.#queue.isEmpty(channel);
  }

  async #sendAll(channel: string): Promise<void> {
    // No await may separate the last check from the deletion: a `start` between them would be lost.
    do await this.#sendNext(channel);
    while (this.#maySend(channel));
    this.#sending.delete(channel);
  }

  async #sendNext(channel: string): Promise<void> {
    const { metrics, warn } = this.#parts;
    const next = await this.#queue.next(channel);
    if (next === null) return;
    const { requests, lostRecords } = await this.#deliver(next.address, next.request);
    await this.#queue.settle(channel, requests);
    if (lostRecords === 0) return;
    metrics.countLosses('rejected', lostRecords);
    warn(
      `${this.#subject} were lost: the loggers rejected records for their size`,
      `${lostRecords} for ${next.address.topic}`,
    );
  }

  async #deliver(address: Address, request: Request): Promise<Sequel> {
    const { sender, settings } = this.#parts;
    const { signal } = this.#stopped;
    const outcome = isConfigured(settings, address.topic)
      ? await sender.send(address, request, signal)
      : await sender.sendUnlessRefused(address, request, signal);
    if (outcome !== null) return sequelOf(request, outcome, Date.now());
    const redirected = redirect(address, request, settings, Date.now());
    return Array.isArray(redirected)
      ? { requests: redirected, lostRecords: 0 }
      : this.#deliver(redirected, request);
  }
}
