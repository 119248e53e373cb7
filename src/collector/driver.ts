// Runs the collector in real time: it calls the polls and turns, and sends the queue, one request at a time for each topic.
import { setTimeout as sleep } from 'node:timers/promises';
import type { ShippingMetrics } from '../shipping/metrics.ts';
import type { Request } from '../shipping/otlp.ts';
import { type Sequel, sequelOf } from '../shipping/rejections.ts';
import type { Address, Sender } from '../shipping/sender.ts';
import type { Settings } from '../shipping/settings.ts';
import { type Collector, POLL_MS, type Warn } from './collector.ts';
import { redirect } from './former-topics.ts';
import type { Queue } from './queue.ts';

interface DriverParts {
  readonly settings: Pick<Settings, 'topics'>;
  readonly collector: Collector;
  readonly queue: Queue;
  readonly sender: Sender;
  readonly metrics: ShippingMetrics;
  readonly warn: Warn;
}

const RETRY_MS = 1000;
/** For reading what only this process still has, and then for sending it. Kubernetes kills the pod after 30 s. */
const STOP_WAIT = { readingMs: 20_000, sendingMs: 2000 };
/** The queue of a former topic goes first, because it may end up in a current one. */
const FORMER_WAIT_MS = 30_000;
const { signal: NEVER } = new AbortController();

export class Driver {
  readonly collector: Collector;
  readonly queue: Queue;
  readonly #parts: DriverParts;
  /** By the header Dlog-Topic. */
  readonly #sending = new Map<string, Promise<void>>();
  readonly #startedMs = performance.now();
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
    this.collector.stop(startedMs, () => performance.now() - startedMs < STOP_WAIT.readingMs);
    this.#startSending();
    await Promise.race([Promise.all(this.#sending.values()), sleep(STOP_WAIT.sendingMs)]);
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

  #isCurrent(topic: string): boolean {
    return this.#parts.settings.topics.some(({ header }) => header === topic);
  }

  #startSending(): void {
    const waiting = this.queue.topics.filter((topic) => this.queue.batchesOf(topic) > 0);
    const former = waiting.filter((topic) => !this.#isCurrent(topic));
    const isEarly = performance.now() - this.#startedMs < FORMER_WAIT_MS;
    for (const topic of isEarly && former.length > 0 ? former : waiting) {
      if (this.#sending.has(topic)) continue;
      const sending = this.#send(topic).finally(() => this.#sending.delete(topic));
      this.#sending.set(topic, sending);
    }
  }

  async #deliver(address: Address, request: Request): Promise<Sequel> {
    const { sender, settings } = this.#parts;
    if (this.#isCurrent(address.topic))
      return sequelOf(request, await sender.send(address, request, NEVER), Date.now());
    const outcome = await sender.sendUnlessRefused(address, request, NEVER);
    if (outcome !== null) return sequelOf(request, outcome, Date.now());
    const redirected = redirect(address, request, settings, Date.now());
    return Array.isArray(redirected)
      ? { requests: redirected, lostRecords: 0 }
      : this.#deliver(redirected, request);
  }

  async #send(topic: string): Promise<void> {
    const { metrics, warn } = this.#parts;
    for (;;) {
      const next = await this.#insist(() => this.queue.next(topic));
      if (next === null) return;
      const { requests, lostRecords } = await this.#deliver(next.address, next.request);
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
