// Runs the collector in real time: it calls the polls and turns, and passes the queue to the sending loop.
import { insist } from '../shipping/insist.ts';
import { SendingLoop, type SendingParts, type SendingQueue } from '../shipping/sending-loop.ts';
import { isConfigured } from '../shipping/settings.ts';
import type { Collector } from './collector.ts';
import { POLL_MS } from './pace.ts';
import type { Queue } from './queue.ts';

interface DriverParts extends SendingParts {
  readonly collector: Collector;
  readonly queue: Queue;
}

/** For sending, after the reading has ended. */
const STOP_WAIT = { sendingMs: 2000, responseMs: 2000 };
/** So many containers are named in the warning of a stop. */
const NAMED_MAX = 20;
/** The queue of a former topic goes first, because it may end up in a current one. */
const FORMER_WAIT_MS = 30_000;

export class Driver {
  readonly collector: Collector;
  readonly queue: Queue;
  readonly #parts: DriverParts;
  readonly #loop: SendingLoop;
  readonly #startedMs = performance.now();
  #pollMs = 0;
  #cancel = (): void => {};
  #isStopping = false;

  constructor(parts: DriverParts) {
    this.collector = parts.collector;
    this.queue = parts.queue;
    this.#parts = parts;
    this.#loop = new SendingLoop(this.#sendingQueue(), 'log lines', parts);
    this.#step();
  }

  /** Spends up to `readingMs` on what only this process still has. */
  async stop(readingMs: number): Promise<void> {
    const { queue } = this;
    this.#isStopping = true;
    this.#cancel();
    const startedMs = performance.now();
    const unread = this.collector.stop(startedMs, () => performance.now() - startedMs < readingMs);
    this.#startSending();
    await this.#loop.stop(STOP_WAIT);
    const queuedBytes = queue.topics.reduce((sum, topic) => sum + queue.bytesOf(topic), 0);
    if (queuedBytes === 0 && unread.length === 0) return;
    const named = unread
      .slice(0, NAMED_MAX)
      .map(([key, { unreadBytes }]) => `; ${key}: ${unreadBytes} bytes`);
    this.#parts.warn(
      'the collector stops with unsent lines, and leaves them to the next collector on this node',
      `${queuedBytes} bytes are in the queue, and ${unread.length} containers have unread lines${named.join('')}`,
    );
  }

  #step(): void {
    if (this.#isStopping) return;
    this.#cancel();
    if (performance.now() >= this.#pollMs) {
      this.collector.poll(performance.now());
      this.#tidy();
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
    const waiting = this.queue.topics.filter((topic) => this.queue.batchesOf(topic) > 0);
    const former = waiting.filter((topic) => !isConfigured(this.#parts.settings, topic));
    const isEarly = performance.now() - this.#startedMs < FORMER_WAIT_MS;
    for (const topic of isEarly && former.length > 0 ? former : waiting)
      for (const channel of this.queue.channelsOf(topic)) this.#loop.start(channel);
  }

  #sendingQueue(): SendingQueue {
    const { queue } = this;
    return {
      isEmpty: (channel) => !queue.hasNext(channel),
      // Each stored request is removed from the disk.
      isPartlySent: () => false,
      next: (channel) => insist(() => queue.next(channel), this.#onQueueError),
      settle: async (channel, sequel) => {
        await insist(() => queue.settle(channel, sequel), this.#onQueueError);
        // A deferred batch may have waited for this request, also during the stop.
        this.#startSending();
        // There may be room for a waiting container now.
        this.#step();
      },
    };
  }

  #tidy(): void {
    try {
      this.queue.tidy();
    } catch (error) {
      this.#onQueueError(error);
    }
  }

  readonly #onQueueError = (error: unknown): void =>
    this.#parts.warn('the queue in collector.hostPath cannot be used', error);
}
