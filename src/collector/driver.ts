// Runs the collector in real time: it calls the polls and turns, and sends the queue, one request at a time for each topic.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ShippingMetrics } from '../shipping/metrics.ts';
import { sequelOf } from '../shipping/rejections.ts';
import type { Sender } from '../shipping/sender.ts';
import { type Collector, POLL_MS, type Warn } from './collector.ts';
import type { Queue } from './queue.ts';

interface DriverParts {
  readonly collector: Collector;
  readonly queue: Queue;
  readonly sender: Sender;
  readonly metrics: ShippingMetrics;
  readonly warn: Warn;
}

const RETRY_MS = 1000;
/** For reading what only this process still has, and again for sending it. What is left waits for the next start. */
const STOP_WAIT_MS = 2000;
const { signal: NEVER } = new AbortController();

export class Driver {
  readonly collector: Collector;
  readonly queue: Queue;
  readonly #parts: DriverParts;
  /** By the header Dlog-Topic. */
  readonly #sending = new Map<string, Promise<void>>();
  #pollMs = 0;
  #cancel = (): void => {};
  #isStopping = false;

  constructor(parts: DriverParts) {
    this.collector = parts.collector;
    this.queue = parts.queue;
    this.#parts = parts;
    this.#step();
  }

  async stop(): Promise<void> {
    this.#isStopping = true;
    this.#cancel();
    const startedMs = performance.now();
    this.collector.stop(startedMs, () => performance.now() - startedMs < STOP_WAIT_MS);
    this.#startSending();
    await Promise.race([Promise.all(this.#sending.values()), sleep(STOP_WAIT_MS)]);
  }

  #step(): void {
    if (this.#isStopping) return;
    this.#cancel();
    if (performance.now() >= this.#pollMs) {
      this.collector.poll(performance.now());
      this.#try(() => this.queue.tidy());
      this.#pollMs = performance.now() + POLL_MS;
    }
    const isBusy = this.collector.work(performance.now());
    this.#startSending();
    if (isBusy) {
      const immediate = setImmediate(() => this.#step());
      this.#cancel = () => clearImmediate(immediate);
    } else {
      const timer = setTimeout(() => this.#step(), Math.ceil(this.#pollMs - performance.now()) + 1);
      this.#cancel = () => clearTimeout(timer);
    }
  }

  #startSending(): void {
    for (const topic of this.queue.topics)
      if (this.queue.batchesOf(topic) > 0 && !this.#sending.has(topic))
        this.#sending.set(
          topic,
          this.#send(topic).finally(() => this.#sending.delete(topic)),
        );
  }

  async #send(topic: string): Promise<void> {
    const { sender, metrics, warn } = this.#parts;
    for (;;) {
      const next = await this.#insist(() => this.queue.next(topic));
      if (next === null) return;
      const outcome = await sender.send(next.address, next.request, NEVER);
      const { requests, lostRecords } = sequelOf(next.request, outcome, Date.now());
      await this.#insist(() => this.queue.settle(topic, requests));
      if (lostRecords > 0) {
        metrics.countLosses('rejected', lostRecords);
        warn(
          'log lines were lost: the loggers rejected records for their size',
          `${lostRecords} for ${topic}`,
        );
      }
      // There may be room for a waiting container now.
      this.#step();
    }
  }

  async #insist<T>(call: () => T): Promise<T> {
    for (;;) {
      const done = this.#try(call);
      if (done !== null) return done.result;
      await sleep(RETRY_MS);
    }
  }

  #try<T>(call: () => T): { result: T } | null {
    try {
      return { result: call() };
    } catch (error) {
      this.#parts.warn('the queue in collector.hostPath cannot be used', error);
      return null;
    }
  }
}
