// Decides when a lane may read, and when its batch is written.
//
// While the loggers are slow, nothing is read until the queue is almost empty, and each batch is then shared among the containers. A flood
// thus waits in its own files, and not in the queue ahead of the other containers. While the loggers are down, all containers fill the queue.
import type { Lane } from './lane.ts';
import type { Queue } from './queue.ts';

export const POLL_MS = 500;
/** One is being sent while the next is read. */
const BATCHES_AHEAD = 2;
/** Between batches while the loggers are down, and between those that only save positions. */
const SLOW_FLUSH_MS = 5000;

interface Limits {
  readonly batchBytes: number;
  readonly queueBytes: number;
}

export class Pace {
  /** No line waits for others to share its batch. */
  isHurried = false;
  /** The lane whose batch could not be written. No other is written before it, because its file may be on the disk after all. */
  failed: Lane | null = null;
  readonly #queue: Queue;
  readonly #limits: Limits;

  constructor(queue: Queue, limits: Limits) {
    this.#queue = queue;
    this.#limits = limits;
  }

  isFull({ sizeBytes }: Lane): boolean {
    return sizeBytes >= this.#limits.batchBytes;
  }

  hasRoom(lane: Lane, fillsQueue: boolean): boolean {
    const queue = this.#queue;
    const { header } = lane.topic;
    if (this.failed !== null || this.isFull(lane)) return false;
    const fits = queue.bytesOf(header) < this.#limits.queueBytes;
    if (lane.isDeferred || (fits && fillsQueue)) return fits;
    // Deferred batches may fill the queue, and must not stop the other containers.
    if (queue.deferredOf(header) > 0) return queue.batchesOf(header) === queue.deferredOf(header);
    return fits && queue.batchesOf(header) < BATCHES_AHEAD;
  }

  isDue(lane: Lane, isDown: boolean, nowMs: number): boolean {
    const waitedMs = nowMs - lane.flushedMs;
    if (this.failed !== null) return this.failed === lane && waitedMs >= POLL_MS;
    if (this.isFull(lane)) return true;
    if (lane.changed.size === 0) return false;
    const hasRoom = this.hasRoom(lane, isDown);
    // All containers of one poll should share a batch, unless they are slow to read.
    const isRead = !hasRoom || lane.waiting.size === 0 || nowMs - lane.firstMs >= POLL_MS;
    if (lane.isUrgent || lane.isDeferred || this.isHurried) return isRead;
    if (lane.hasUnsaved && !hasRoom && lane.entries.length === 0) return true;
    if (isDown || !hasRoom || lane.entries.length === 0) return waitedMs >= SLOW_FLUSH_MS;
    // The polls are not exactly in time.
    return waitedMs >= lane.topic.flushMs - POLL_MS / 5 && isRead;
  }
}
