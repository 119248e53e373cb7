// Bounds the ranges that searches have open in the thread. Each takes more than a kilobyte of its heap, so a few counts over all
// partitions would end the thread. They wait for each other instead.
import { LoggerError } from '../../../common/errors.ts';
import { PARTITIONS_MAX } from '../../../common/limits.ts';
import { WIDE_SEARCHES } from '../../../common/memory/queues.ts';

/** One search of all partitions fits beside a round of a search for rows. */
const OPEN_MAX = PARTITIONS_MAX + 2 * WIDE_SEARCHES.partitions;

export class OpenRanges {
  #open = 0;
  /** Each starts its search if that fits now, and has the time of its arrival. The places for searches bound their number. */
  readonly #waiting = new Map<() => void, number>();

  /** A search has used up half of its wait. Long searches must end then, or they would have it refused for minutes. */
  get areWanted(): boolean {
    const [sinceMs = Number.POSITIVE_INFINITY] = this.#waiting.values();
    return performance.now() - sinceMs >= WIDE_SEARCHES.waitMs / 2;
  }

  /** Resolves with the function that gives them back, to be called once. Rejects with too-many-requests. */
  take(count: number): Promise<() => void> {
    const { promise, resolve, reject } = Promise.withResolvers<() => void>();
    const giveBack = (): void => {
      this.#open -= count;
      for (const other of this.#waiting.keys()) other();
    };
    const attempt = (): void => {
      if (this.#open + count > OPEN_MAX) return;
      this.#open += count;
      this.#waiting.delete(attempt);
      clearTimeout(timer);
      resolve(giveBack);
    };
    const timer = setTimeout(() => {
      this.#waiting.delete(attempt);
      const detail =
        'other searches of thousands of topics are running: choose fewer topics, or a shorter time range';
      reject(new LoggerError('too-many-requests', detail));
    }, WIDE_SEARCHES.waitMs).unref();
    this.#waiting.set(attempt, performance.now());
    attempt();
    return promise;
  }
}
