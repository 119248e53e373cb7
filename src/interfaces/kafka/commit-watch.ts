// Waits for a commit in any of the partitions of a Fetch. There may be thousands, so they are watched over several turns of the event
// loop, and a commit costs only as much as the partitions that it concerns.
import { eachInSteps, inTurns } from '../../common/lib/turns.ts';
import type { PartitionLog, TopicOffset } from '../../storage/operations/index.ts';

interface Position {
  readonly log: Pick<PartitionLog, 'watchCommit'>;
  readonly next: TopicOffset;
}

export class CommitWatch<Watched extends Position> {
  readonly #cancels: (() => void)[] = [];
  /** They have records at their position, or were deleted. */
  readonly #due: Watched[] = [];
  #isInterrupted = false;
  #endWait: (() => void) | null = null;

  /** Watches each partition until `due` has returned it. */
  add(partitions: readonly Watched[]): void | Promise<void> {
    const watch = (one: Watched): void => {
      this.#cancels.push(one.log.watchCommit(one.next, () => this.#wake(one)));
    };
    return inTurns(eachInSteps(partitions, watch));
  }

  /** Resolves with the partitions that have records or were deleted; with null after `waitMs`, or when the client leaves. */
  async due(waitMs: number, leaving: AbortSignal): Promise<Watched[] | null> {
    if (waitMs <= 0 || leaving.aborted) return null;
    if (!this.#isInterrupted) {
      const { promise, resolve } = Promise.withResolvers<void>();
      const end = (): void => resolve();
      const timer = setTimeout(end, waitMs);
      leaving.addEventListener('abort', end);
      this.#endWait = end;
      await promise;
      clearTimeout(timer);
      leaving.removeEventListener('abort', end);
    }
    if (!this.#isInterrupted) return null;
    this.#isInterrupted = false;
    return this.#due.splice(0);
  }

  /** Ends the present or the next wait of `due`, perhaps without a partition. */
  interrupt(): void {
    this.#isInterrupted = true;
    this.#endWait?.();
    this.#endWait = null;
  }

  close(): void | Promise<void> {
    return inTurns(eachInSteps(this.#cancels, (cancel) => cancel()));
  }

  #wake(partition: Watched): void {
    this.#due.push(partition);
    this.interrupt();
  }
}
