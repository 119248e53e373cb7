// Sends records in order and exactly once. Records sent while a request is in flight gather in the next batch, so batches are small under
// low load and large under high load. A request with an unknown outcome is repeated with the same producer id, epoch and sequence until
// a logger settles it, and the loggers store it once.
import { PRODUCER_ID_MAX } from '../common/batch/index.ts';
import { messageOf } from '../common/errors.ts';
import { whole } from '../common/lib/shapes.ts';
import { RECORDS_PER_APPEND_MAX } from '../common/limits.ts';
import { jsonCall } from './attempt.ts';
import type { Sendable } from './batch-builder.ts';
import type { Connection } from './connection.ts';
import { ClientError } from './errors.ts';
import { InFlightBatches } from './in-flight.ts';
import { LogClient } from './log-client.ts';
import { ProducerStamps, randomProducerId } from './producer-stamps.ts';
import { type Acknowledgement, type PendingSend, SendQueue } from './send-queue.ts';
import { type ClientOptions, inPartition } from './settings.ts';

const DEFAULT_MAX_QUEUED_RECORDS = 10_000;
const DEFAULT_MAX_QUEUED_BYTES = 16 * 1024 * 1024;
/** Limits of a batch, which only a single larger `send` exceeds. Well below the loggers' default limits. */
const BATCH_LIMITS = { maxRecords: RECORDS_PER_APPEND_MAX, maxBytes: 512 * 1024 };
/**
 * While fewer batches than this are in flight, the next one is sent at once, however small. Beyond it only full batches are sent: under
 * load, fewer requests save more time than the wait costs.
 */
const EAGER_BATCHES = 1;

export interface ProducerOptions extends ClientOptions {
  /** From 1 to 2^63-1; random by default. A restarted producer needs the same id to `resume()`. */
  readonly id?: bigint;
  /** Maximum number of unsettled records. Beyond it `send` rejects with queue-full. */
  readonly maxQueuedRecords?: number;
  readonly maxQueuedBytes?: number;
}

export interface SendOptions {
  /** Rejects the send as aborted. Its outcome is `refused` if it is certainly not stored, otherwise `unknown`. */
  readonly signal?: AbortSignal | undefined;
}

/** The last records of a producer in the log. */
export interface Resumed {
  readonly epoch: number;
  readonly lastSequence: number;
  /** Offset of the last record. */
  readonly lastOffset: number;
}

export class Producer implements AsyncDisposable {
  readonly id: bigint;
  /** Shares the connections of this producer and is closed with it. */
  readonly client: LogClient;
  readonly #connection: Connection;
  readonly #queue: SendQueue;
  readonly #stamps: ProducerStamps;
  /** The error after which nothing is sent until `resume()`. */
  #broken: ClientError | null = null;
  readonly #inFlight: InFlightBatches;
  #closed = false;
  #pumping = false;
  #paused = false;
  #resuming: Promise<Resumed | null> | null = null;

  constructor(options: ProducerOptions) {
    const {
      id = randomProducerId(),
      maxQueuedRecords = DEFAULT_MAX_QUEUED_RECORDS,
      maxQueuedBytes = DEFAULT_MAX_QUEUED_BYTES,
    } = options;
    if (id < 1n || id > PRODUCER_ID_MAX) throw new TypeError(`producer id ${id}: expected 1 to 2^63-1`);
    this.id = id;
    this.#stamps = new ProducerStamps(id);
    this.client = new LogClient(options);
    this.#connection = this.client.connection;
    this.#queue = new SendQueue({ maxRecords: maxQueuedRecords, maxBytes: maxQueuedBytes }, BATCH_LIMITS);
    this.#inFlight = new InFlightBatches(this.#connection, this.#stamps, {
      completed: (batch, stored) => {
        if (stored) this.#queue.reuse(batch);
        this.#pumpSoon();
      },
      broken: (error) => this.#onBroken(error),
    });
  }

  /** The epoch of the next batch. */
  get epoch(): number {
    return this.#stamps.epoch;
  }

  /**
   * Appends records atomically, after all earlier sends. Resolves once a majority has stored them, and retries until then. Rejects with
   * ClientError: queue-full, aborted, closed, or an error of the loggers. After sequence-gap, sequence-conflict, unknown-producer,
   * producer-fenced and producer-moved, call `resume()` to continue.
   */
  send(records: Sendable | readonly Sendable[], options?: SendOptions): Promise<Acknowledgement> {
    const signal = options?.signal;
    try {
      if (this.#closed) throw new ClientError('closed', 'the producer is closed', { outcome: 'refused' });
      if (this.#broken) throw this.#refusedAs(this.#broken);
      if (signal?.aborted) throw aborted(signal, 'refused');
      const sent = this.#queue.add(records);
      if (signal !== undefined) this.#giveUpWith(signal, sent);
      this.#pumpSoon();
      return sent.promise;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /** Separate from `send`, so sends without a signal create no closures. */
  #giveUpWith(signal: AbortSignal, sent: PendingSend): void {
    sent.watch(signal, (pending) =>
      this.#inFlight.abort(pending, signal.reason, (outcome) => aborted(signal, outcome)),
    );
  }

  /** True if `send` would reject with queue-full. */
  get full(): boolean {
    return this.#queue.full;
  }

  /** Resolves when `send` accepts more records. */
  room(): Promise<void> {
    return this.#queue.room();
  }

  /**
   * Fetches the producer's last records in the log (null if there are none) and begins a new epoch, whose first batch fences all older
   * epochs. If another batch was stored in between, that first batch is refused with producer-moved. Call this after a restart with the
   * same id, and after the errors named at `send`.
   */
  resume({ signal }: SendOptions = {}): Promise<Resumed | null> {
    this.#resuming ??= this.#resume(signal).finally(() => {
      this.#resuming = null;
    });
    return this.#resuming;
  }

  async #resume(signal: AbortSignal | undefined): Promise<Resumed | null> {
    this.#paused = true;
    try {
      await this.#inFlight.completed;
      const known = await this.#known(signal);
      this.#stamps.beginEpochAfter(known);
      this.#broken = null;
      return known;
    } finally {
      this.#paused = false;
      this.#pumpSoon();
    }
  }

  /**
   * Rejects new sends, and closes all connections once the earlier ones are settled. `signal` aborts those that are not; without one this
   * waits for as long as there is no leader.
   */
  async close({ signal }: SendOptions = {}): Promise<void> {
    this.#closed = true;
    const giveUp = (): void => {
      this.#queue.rejectAll(aborted(signal, 'refused'));
      this.#inFlight.abortAll(signal?.reason);
    };
    signal?.addEventListener('abort', giveUp, { once: true });
    if (signal?.aborted) giveUp();
    await this.#resuming?.catch(() => undefined); // reported to the caller of `resume`
    while (!this.#queue.empty || this.#inFlight.count > 0) {
      this.#pump();
      await this.#inFlight.completed;
    }
    signal?.removeEventListener('abort', giveUp);
    await this.client.close();
  }

  /** For `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  /** Delayed by a microtask, so sends made together share a batch. */
  #pumpSoon(): void {
    if (this.#pumping) return;
    this.#pumping = true;
    queueMicrotask(() => {
      this.#pumping = false;
      this.#pump();
    });
  }

  #pump(): void {
    const { count } = this.#inFlight;
    if (this.#paused || this.#broken || !this.#inFlight.hasRoom) return;
    if (count >= EAGER_BATCHES && !this.#queue.hasFullBatch) return;
    const batch = this.#queue.take();
    if (batch === null) return;
    this.#inFlight.start(batch);
    this.#pump();
  }

  /** Queued sends must not be stored in front of the failed ones, so they are rejected. */
  #onBroken(error: ClientError): void {
    this.#broken = error;
    this.#queue.rejectAll(this.#refusedAs(error));
  }

  async #known(signal: AbortSignal | undefined): Promise<Resumed | null> {
    const { topicPath, partition, requestTimeoutMs } = this.#connection.settings;
    const call = jsonCall<Resumed>(
      inPartition(`${topicPath}/producers/${this.id}`, partition),
      requestTimeoutMs,
      {
        epoch: whole,
        lastSequence: whole,
        lastOffset: whole,
      },
    );
    try {
      const { value } = await this.#connection.exchange(call, { signal, leaderOnly: true, repeatable: true });
      return value;
    } catch (error) {
      if (error instanceof ClientError && error.code === 'unknown-producer') return null;
      throw error;
    }
  }

  #refusedAs(error: ClientError): ClientError {
    return new ClientError(error.code, error.message, { outcome: 'refused', cause: error });
  }
}

const aborted = (signal: AbortSignal | undefined, outcome: 'refused' | 'unknown'): ClientError =>
  new ClientError('aborted', `given up: ${messageOf(signal?.reason)}`, { outcome, cause: signal?.reason });
