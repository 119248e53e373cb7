// Requests that wait for an event: readers for a commit, appends for a leader. Every wait has a bound.
import type { LeaderAddress } from '../../common/contract/index.ts';
import { LoggerError } from '../../common/errors.ts';
import type { Clock } from '../../common/lib/clock.ts';
import {
  DEFAULT_TOPIC,
  INTERNAL_TOPIC,
  type LogOffset,
  type LogTables,
  type TopicOffset,
} from '../log/index.ts';
import type { ReplicatedLog } from './replicated-log.ts';

/** Waits until a number exceeds another one. Readers at the end of the log wait here until the commit passes their offset. */
export class Waiters {
  readonly #waiting = new Set<{ readonly above: number; readonly wake: () => void }>();
  #value = -1;

  get waiting(): number {
    return this.#waiting.size;
  }

  get value(): number {
    return this.#value;
  }

  set(value: number): void {
    if (value === this.#value) return;
    this.#value = value;
    for (const waiter of this.#waiting) {
      if (value <= waiter.above) continue;
      this.#waiting.delete(waiter);
      waiter.wake();
    }
  }

  /** Calls `wake` once the value is above `above`, at once if it is. Returns a function that cancels this. */
  watch(above: number, wake: () => void): () => void {
    const waiter = { above, wake };
    if (this.#value > above) wake();
    else this.#waiting.add(waiter);
    return () => this.#waiting.delete(waiter);
  }

  /** Resolves with true once the value is above `above`, with false when `signal` aborts first. The caller bounds the wait. */
  wait(above: number, signal: AbortSignal): Promise<boolean> {
    if (this.#value > above || signal.aborted) return Promise.resolve(this.#value > above);
    return new Promise((resolve) => {
      const abort = (): void => {
        cancel();
        resolve(false);
      };
      const cancel = this.watch(above, () => {
        signal.removeEventListener('abort', abort);
        resolve(true);
      });
      signal.addEventListener('abort', abort, { once: true });
    });
  }
}

/** Calls `wait` with a signal that aborts after `ms`. */
async function within<Result>(
  clock: Pick<Clock, 'after'>,
  ms: number,
  wait: (signal: AbortSignal) => Promise<Result>,
): Promise<Result> {
  const deadline = new AbortController();
  const cancel = clock.after(ms, () => deadline.abort(null));
  try {
    return await wait(deadline.signal);
  } finally {
    cancel();
  }
}

/** Waits for commits. The readers of a topic cost nothing when another one is written. */
export class TopicWaiters {
  readonly #topics: LogTables;
  readonly #clock: Pick<Clock, 'after'>;
  readonly #log = new Waiters();
  /** By the number of the topic. The default topic has no id in the log. */
  readonly #readers = new Map<number, { readonly id: string | undefined; readonly waiters: Waiters }>();
  /** Of the topics, at the last search for deleted ones. Most commands are those of groups, which change no topic. */
  #revision = -1;

  constructor(topics: LogTables, clock: Pick<Clock, 'after'>) {
    this.#topics = topics;
    this.#clock = clock;
    topics.onCommit = (numbers) => this.#topicsCommitted(numbers);
  }

  get waiting(): number {
    let sum = 0;
    for (const { waiters } of this.#readers.values()) sum += waiters.waiting;
    return sum;
  }

  /** The commit offset of the log has changed, and the log knows it. */
  committed(commit: LogOffset): void {
    this.#log.set(commit);
    // The log keeps no list of the default topic's batches, so `onCommit` names it only after a reset.
    this.#wake(DEFAULT_TOPIC);
  }

  #wake(number: number): void {
    this.#readers.get(number)?.waiters.set(this.#topics.commitOf(number));
  }

  #topicsCommitted(numbers: ReadonlySet<number>): void {
    for (const number of numbers) this.#wake(number);
    const { revision } = this.#topics.committed;
    if (!numbers.has(INTERNAL_TOPIC) || revision === this.#revision) return;
    this.#revision = revision;
    // The readers of a deleted topic go on, and find that it is gone.
    for (const [number, { id, waiters }] of this.#readers) {
      if (this.#topics.committed.numbered(number)?.id === id) continue;
      waiters.set(Number.POSITIVE_INFINITY);
      this.#readers.delete(number);
    }
  }

  /** Resolves once an existing topic is committed beyond `above`; see `Waiters.wait`. */
  wait(number: number, above: TopicOffset, signal: AbortSignal): Promise<boolean> {
    return this.#waitersOf(number).wait(above, signal);
  }

  /** The same with a callback; see `Waiters.watch`. */
  watch(number: number, above: TopicOffset, wake: () => void): () => void {
    return this.#waitersOf(number).watch(above, wake);
  }

  #waitersOf(number: number): Waiters {
    let readers = this.#readers.get(number);
    if (readers === undefined) {
      readers = { id: this.#topics.committed.numbered(number)?.id, waiters: new Waiters() };
      this.#readers.set(number, readers);
      this.#wake(number);
    }
    return readers.waiters;
  }

  /** Resolves once a commit makes `isMet` true, or after `ms`. */
  until(isMet: () => boolean, ms: number): Promise<void> {
    return within(this.#clock, ms, async (signal) => {
      while (!isMet() && !signal.aborted) await this.#log.wait(this.#log.value, signal);
    });
  }

  /** Resolves once the log is committed beyond `offset`. Rejects with outcome-unknown if that takes too long. */
  async logCommitted(offset: LogOffset): Promise<void> {
    if (await within(this.#clock, LOG_WAIT_MS, (signal) => this.#log.wait(offset, signal))) return;
    throw new LoggerError('outcome-unknown', `not committed within ${LOG_WAIT_MS} ms`);
  }
}

const LOG_WAIT_MS = 10_000;

export const LEADER_WAIT_MS = 1000;
const NO_LEADER = -1;

/**
 * A takeover takes some tens of milliseconds. Appends that arrive in between wait here for the new leader, since a refusal and a retry
 * would take longer. Requests that ask for the leader wait too. Time and number are bounded; a request beyond the bounds is refused.
 */
export class LeaderWait {
  readonly #maxWaiting: number;
  readonly #clock: Pick<Clock, 'after'>;
  /** Wait for the epoch of the established leader, which may be this logger. */
  readonly #waiters = new Waiters();
  /** As `#waiters`, but the winner of the election is enough. */
  readonly #eager = new Waiters();
  #winner: LeaderAddress | null = null;

  constructor(replicated: Pick<ReplicatedLog, 'onRole'>, maxWaiting: number, clock: Pick<Clock, 'after'>) {
    this.#clock = clock;
    this.#maxWaiting = maxWaiting;
    replicated.onRole((role) => {
      const isEstablished = role.kind === 'leader' || role.leader !== null;
      this.#winner = isEstablished ? null : (role.winner ?? null);
      this.#waiters.set(isEstablished ? role.epoch : NO_LEADER);
      this.#eager.set(isEstablished || this.#winner ? role.epoch : NO_LEADER);
    });
  }

  /** Implements `Cluster.leaderKnown`. Waits for at most LEADER_WAIT_MS. */
  async leaderKnown(orWinner = false): Promise<LeaderAddress | null> {
    const waiters = orWinner ? this.#eager : this.#waiters;
    await within(this.#clock, LEADER_WAIT_MS, (signal) => this.#wait(waiters, NO_LEADER, signal));
    return orWinner ? this.#winner : null;
  }

  /** Resolves once an established leader of a higher epoch is known, when `signal` aborts, or at once when too many wait. */
  leaderAbove(epoch: number, signal: AbortSignal): Promise<void> {
    return this.#wait(this.#waiters, epoch, signal);
  }

  async #wait(waiters: Waiters, above: number, signal: AbortSignal): Promise<void> {
    if (this.#waiters.waiting + this.#eager.waiting < this.#maxWaiting) await waiters.wait(above, signal);
  }
}
