// Generates load: producers send numbered records as fast as the loggers acknowledge them, one at a time, or at a fixed rate. With a rate,
// a record's latency counts from when it was due. Otherwise a stall would hide the wait of the records after it.
import { randomBytes } from 'node:crypto';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Acknowledgement, LogClient, Producer } from '../../client/index.ts';
import { paced } from './pacer.ts';
import { Acknowledged, type Checked, Payload, readBack } from './records.ts';

/** Sends between two looks at the clock. */
const SENDS_PER_LOOK = 64;
const MS_PER_SECOND = 1000;

export interface GeneratorOptions {
  readonly producers: readonly Producer[];
  readonly sizeBytes: number;
  /** Called for each record. `fromMs` is when it was sent, or due at a fixed rate. Nothing else is kept of a record. */
  readonly onAcknowledged?: (acknowledgement: Acknowledgement, fromMs: number) => void;
}

/** What each producer does. It ends with the first limit that is reached. */
export interface Load {
  readonly seconds: number;
  readonly records?: number;
  /** Records per second, sent whether or not earlier ones are acknowledged, as far as the producer's queue has room. */
  readonly ratePerSecond?: number | undefined;
  /** One record in flight: the next one follows this long after the acknowledgement. */
  readonly pauseMs?: number;
  /** Ends the load early. */
  readonly signal?: AbortSignal;
}

export class LoadGenerator {
  /** Eight hexadecimal digits that identify the records of this generator. */
  readonly run = randomBytes(4).toString('hex');
  readonly #sizeBytes: number;
  readonly #senders: readonly Sender[];
  readonly #failed = new AbortController();

  constructor({ producers, sizeBytes, onAcknowledged = () => {} }: GeneratorOptions) {
    this.#sizeBytes = sizeBytes;
    this.#senders = producers.map(
      (producer, index) =>
        new Sender(producer, new Payload(this.run, index, sizeBytes), onAcknowledged, this.#failed),
    );
  }

  /** For each producer. */
  get acknowledged(): readonly Acknowledged[] {
    return this.#senders.map(({ acknowledged }) => acknowledged);
  }

  /** Number of records that were sent. */
  get sent(): number {
    return this.#senders.reduce((sum, { sent }) => sum + sent, 0);
  }

  /** Number of records that are acknowledged. */
  get settled(): number {
    return this.#senders.reduce((sum, { acknowledged }) => sum + acknowledged.count, 0);
  }

  /** Resolves when every record is acknowledged. Rejects with the first failure, after which nothing more is sent. */
  async send(load: Load): Promise<void> {
    const { signal } = this.#failed;
    signal.throwIfAborted();
    const failure = Promise.withResolvers<never>();
    const fail = (): void => failure.reject(signal.reason);
    signal.addEventListener('abort', fail, { once: true });
    try {
      await Promise.race([this.#send(load), failure.promise]);
    } finally {
      signal.removeEventListener('abort', fail);
    }
  }

  async #send(load: Load): Promise<void> {
    const endMs = performance.now() + load.seconds * MS_PER_SECOND;
    const { ratePerSecond, pauseMs } = load;
    if (ratePerSecond !== undefined) await this.#atRate(load, ratePerSecond, endMs);
    else if (pauseMs !== undefined)
      await Promise.all(this.#senders.map((sender) => sender.oneByOne(load, pauseMs, endMs)));
    else await Promise.all(this.#senders.map((sender) => sender.flood(load, endMs)));
    await Promise.all(this.#senders.map((sender) => sender.settled()));
  }

  #atRate(
    { seconds, records = Infinity, signal }: Load,
    ratePerSecond: number,
    endMs: number,
  ): Promise<void> {
    const count = Math.min(records, Math.ceil(seconds * ratePerSecond));
    if (count === 0) return Promise.resolve();
    const everyMs = MS_PER_SECOND / ratePerSecond;
    const due = (dueMs: number): void => {
      for (const sender of this.#senders) sender.due(dueMs, everyMs, endMs);
    };
    const stop = signal ? AbortSignal.any([signal, this.#failed.signal]) : this.#failed.signal;
    return paced({ count, ratePerSecond }, due, stop).catch((error: unknown) => {
      if (!signal?.aborted) throw error;
    });
  }

  /** Reads the acknowledged records back and checks that each is at its offset. */
  readBack(client: LogClient, signal: () => AbortSignal): Promise<Checked> {
    return readBack(client, this.acknowledged, { run: this.run, sizeBytes: this.#sizeBytes, signal });
  }
}

class Sender {
  readonly acknowledged = new Acknowledged();
  readonly #producer: Producer;
  readonly #payload: Payload;
  readonly #onAcknowledged: (acknowledgement: Acknowledgement, fromMs: number) => void;
  readonly #failed: AbortController;
  #wake: () => void = () => {};
  /** Records that are due at a fixed rate while the queue is full, and when the first of them was. */
  #late = 0;
  #lateMs = 0;
  #catchingUp: Promise<void> = Promise.resolve();

  constructor(
    producer: Producer,
    payload: Payload,
    onAcknowledged: (acknowledgement: Acknowledgement, fromMs: number) => void,
    failed: AbortController,
  ) {
    this.#producer = producer;
    this.#payload = payload;
    this.#onAcknowledged = onAcknowledged;
    this.#failed = failed;
  }

  get sent(): number {
    return this.#payload.count;
  }

  async flood({ records = Infinity, signal }: Load, endMs: number): Promise<void> {
    for (let left = records; left > 0 && !signal?.aborted;) {
      if (this.#producer.full) await this.#producer.room();
      const nowMs = performance.now();
      if (nowMs >= endMs || this.#failed.signal.aborted) return;
      for (let sent = 0; sent < SENDS_PER_LOOK && left > 0 && !this.#producer.full; sent += 1) {
        void this.#send(nowMs);
        left -= 1;
      }
    }
  }

  async oneByOne({ records = Infinity, signal }: Load, pauseMs: number, endMs: number): Promise<void> {
    for (let left = records; left > 0 && !signal?.aborted; left -= 1) {
      const nowMs = performance.now();
      if (nowMs >= endMs || this.#failed.signal.aborted) return;
      await this.#send(nowMs);
      if (pauseMs > 0) await sleep(pauseMs);
    }
  }

  /** Sends the record that is due, or counts it as late while the queue is full. */
  due(dueMs: number, everyMs: number, endMs: number): void {
    if (this.#late === 0 && !this.#producer.full) {
      void this.#send(dueMs);
      return;
    }
    this.#late += 1;
    if (this.#late > 1) return;
    this.#lateMs = dueMs;
    this.#catchingUp = this.#catchUp(everyMs, endMs);
  }

  async #catchUp(everyMs: number, endMs: number): Promise<void> {
    while (this.#late > 0) {
      await this.#producer.room();
      if (performance.now() >= endMs || this.#failed.signal.aborted) this.#late = 0;
      for (; this.#late > 0 && !this.#producer.full; this.#late -= 1) {
        void this.#send(this.#lateMs);
        this.#lateMs += everyMs;
      }
    }
  }

  /** Resolves when every record is acknowledged. */
  async settled(): Promise<void> {
    await this.#catchingUp;
    if (this.acknowledged.count < this.#payload.count)
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
  }

  #send(fromMs: number): Promise<void> {
    return this.#producer.send(this.#payload.next()).then(
      (acknowledgement) => {
        this.acknowledged.add(acknowledgement.offset);
        this.#onAcknowledged(acknowledgement, fromMs);
        if (this.acknowledged.count === this.#payload.count) this.#wake();
      },
      (error: unknown) => this.#failed.abort(error),
    );
  }
}
