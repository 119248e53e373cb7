// A producer's unsettled sends, in order. Records are written into a batch as they arrive. The batch is closed when it is large enough,
// or when the producer may send it. The queue's limits include batches in flight, so they bound the producer's memory whatever the
// loggers do.
import { BatchBuilder, type Sendable } from './batch-builder.ts';
import { ClientError } from './errors.ts';

export interface Acknowledgement {
  /** Offset of the first record. The others follow without gaps. */
  readonly offset: number;
  readonly count: number;
  /** Epoch of the leader that stored the records. */
  readonly epoch: number;
  /** Number of requests, including redirects. */
  readonly attempts: number;
}

export interface QueueLimits {
  readonly maxRecords: number;
  readonly maxBytes: number;
}

/** Sends whose records are in one record batch. */
export interface Batch {
  readonly builder: BatchBuilder;
  readonly sends: readonly PendingSend[];
}

/** Buffers kept for new batches. Allocating one costs more than filling it, and triggers garbage collection. */
const KEPT_MAX = 8;

export class SendQueue {
  readonly #limits: QueueLimits;
  /** Limits of one batch, which a single send may exceed. */
  readonly #batchLimits: QueueLimits;
  #closed: Batch[] = [];
  #builder: BatchBuilder;
  #sends: PendingSend[] = [];
  #records = 0;
  #bytes = 0;
  #roomWaiters: (() => void)[] = [];
  readonly #kept: Buffer[] = [];

  constructor(limits: QueueLimits, batchLimits: QueueLimits) {
    this.#limits = limits;
    this.#batchLimits = batchLimits;
    this.#builder = new BatchBuilder();
  }

  get empty(): boolean {
    return this.#sends.length === 0 && this.#closed.length === 0;
  }

  /** True if a batch is closed and waits to be sent. */
  get hasFullBatch(): boolean {
    return this.#closed.length > 0;
  }

  get full(): boolean {
    return this.#records >= this.#limits.maxRecords || this.#bytes >= this.#limits.maxBytes;
  }

  /** Adds the records of one `send`. Throws ClientError queue-full, or TypeError as `BatchBuilder.add`. */
  add(records: Sendable | readonly Sendable[]): PendingSend {
    if (this.full)
      throw new ClientError('queue-full', 'the send queue is full: wait for earlier sends to finish', {
        outcome: 'refused',
      });
    if (!this.#builder.accepts(records)) this.#close();
    let from = this.#builder.sizeBytes;
    let count = this.#builder.add(records);
    if (this.#isOver && this.#sends.length > 0) {
      this.#builder.undo({ from, count });
      this.#close();
      from = this.#builder.sizeBytes;
      count = this.#builder.add(records);
    }
    const bytes = this.#builder.sizeBytes - from;
    const pending = new PendingSend(this, from, count, bytes);
    this.#records += count;
    this.#bytes += bytes;
    this.#sends.push(pending);
    if (this.#isOver) this.#close();
    return pending;
  }

  get #isOver(): boolean {
    return (
      this.#builder.sizeBytes > this.#batchLimits.maxBytes ||
      this.#builder.count > this.#batchLimits.maxRecords
    );
  }

  #close(): void {
    const builder = this.#builder;
    this.#closed.push({ builder, sends: this.#sends });
    this.#sends = [];
    this.#builder = new BatchBuilder(this.#kept.pop());
  }

  /** Removes and returns the next batch, full or not, without the sends that are already settled. Null if there is none. */
  take(): Batch | null {
    while (!this.empty) {
      if (this.#closed.length === 0) this.#close();
      const batch = withoutSettled(this.#closed.shift() as Batch);
      if (batch.sends.length > 0) return batch;
    }
    return null;
  }

  /** Keeps the memory of a batch for new ones. Call it once the batch is no longer read. */
  reuse({ builder }: Batch): void {
    if (this.#kept.length < KEPT_MAX) this.#kept.push(builder.memory);
  }

  rejectAll(error: ClientError): void {
    if (this.#sends.length > 0) this.#close();
    const closed = this.#closed;
    this.#closed = [];
    for (const { sends } of closed) for (const pending of sends) pending.reject(error);
  }

  /** Resolves when the queue is no longer full. Rejected sends free their space too, so this resolves at the latest on close. */
  async room(): Promise<void> {
    while (this.full) await new Promise<void>((resolve) => this.#roomWaiters.push(resolve));
  }

  /** @internal Frees the space of a settled send. */
  release(records: number, bytes: number): void {
    this.#records -= records;
    this.#bytes -= bytes;
    if (this.#roomWaiters.length === 0 || this.full) return;
    const waiters = this.#roomWaiters;
    this.#roomWaiters = [];
    for (const wake of waiters) wake();
  }
}

let takenResolve: (acknowledgement: Acknowledgement) => void;
let takenReject: (error: ClientError) => void;

/** Shared by all promises. An executor per promise would be one more object for each record. */
const take = (resolve: typeof takenResolve, reject: typeof takenReject): void => {
  takenResolve = resolve;
  takenReject = reject;
};

/**
 * One call of `send` until it is settled. There may be one per record and a hundred thousand at a time, so it is kept small: the garbage
 * collector copies each of them.
 */
export class PendingSend {
  readonly promise: Promise<Acknowledgement>;
  readonly count: number;
  /** Position of its first record in the memory of its batch. */
  from: number;
  readonly #queue: SendQueue;
  /** The size counted by the queue. In another batch the records may take a byte more or less. */
  readonly #bytes: number;
  readonly #resolve: (acknowledgement: Acknowledgement) => void;
  readonly #reject: (error: ClientError) => void;
  #unwatch: (() => void) | null = null;
  #settled = false;

  constructor(queue: SendQueue, from: number, count: number, bytes: number) {
    this.promise = new Promise(take);
    this.#resolve = takenResolve;
    this.#reject = takenReject;
    this.#queue = queue;
    this.from = from;
    this.count = count;
    this.#bytes = bytes;
  }

  get settled(): boolean {
    return this.#settled;
  }

  /** Calls `onAbort` if the signal aborts before the send is settled. Its batch may already be in flight. */
  watch(signal: AbortSignal, onAbort: (pending: PendingSend) => void): void {
    const abort = (): void => onAbort(this);
    signal.addEventListener('abort', abort, { once: true });
    this.#unwatch = () => signal.removeEventListener('abort', abort);
  }

  resolve(acknowledgement: Acknowledgement): void {
    if (this.#settle()) this.#resolve(acknowledgement);
  }

  reject(error: ClientError): void {
    if (this.#settle()) this.#reject(error);
  }

  #settle(): boolean {
    if (this.#settled) return false;
    this.#settled = true;
    this.#unwatch?.();
    this.#queue.release(this.count, this.#bytes);
    return true;
  }
}

/** Returns the batch itself in most cases. The plain loop is faster than a callback for each send. */
function withoutSettled(batch: Batch): Batch {
  for (const { settled } of batch.sends) if (settled) return partOf(batch, (one) => !one.settled);
  return batch;
}

/** Copies some of a batch's sends into a new batch. */
export function partOf(
  { builder, sends }: Batch,
  keep: (pending: PendingSend, index: number) => boolean,
): Batch {
  const kept = sends.filter(keep);
  const copied = new BatchBuilder();
  for (const pending of kept) pending.from = copied.copy(builder, pending);
  return { builder: copied, sends: kept };
}
