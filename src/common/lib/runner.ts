// Runs background jobs. Each is a loop of its own, so a job that waits or fails holds up no other.
import { type ErrorCode, LoggerError, messageOf } from '../errors.ts';
import { backoffMs } from './backoff.ts';
import type { Clock } from './clock.ts';

export interface Job {
  /** What it does, for messages: "saving the log". */
  readonly name: string;
  /** The pause after a round. */
  readonly everyMs: number;
  readonly work: () => Promise<unknown>;
  /** If set, the pause doubles with each failure in a row, up to this. */
  readonly backoffMaxMs?: number;
  /** A failed round that has changed this value has got ahead, so the backoff begins anew. */
  readonly progress?: () => unknown;
}

const RETRY_MS = 1000;

/** What a change of leadership, a deleted topic or a full disk causes. Other parts report those, and the next round tries again. */
const PASSING: ReadonlySet<ErrorCode> = new Set([
  'not-leader',
  'outcome-unknown',
  'shutting-down',
  'overloaded',
  'disk-full',
  'not-ready',
  'offset-gone',
]);

export const isPassing = (error: unknown): boolean => error instanceof LoggerError && PASSING.has(error.code);

export class Runner {
  readonly #clock: Pick<Clock, 'after'>;
  readonly #ending: AbortSignal;
  readonly #onProblem: (job: Job, error: unknown) => void;
  readonly #problems = new Map<Job, string>();
  #working = 0;

  /** `onProblem` is called when a job begins to fail, or fails differently. */
  constructor(
    clock: Pick<Clock, 'after'>,
    ending: AbortSignal,
    onProblem: (job: Job, error: unknown) => void,
  ) {
    this.#clock = clock;
    this.#ending = ending;
    this.#onProblem = onProblem;
  }

  /** Why the first of these jobs that fails does so; null if the last round of each succeeded. */
  problemOf(jobs: readonly Job[]): string | null {
    return jobs.map((job) => this.#problems.get(job)).find((problem) => problem !== undefined) ?? null;
  }

  /** True if no job is in the middle of a round. */
  get isIdle(): boolean {
    return this.#working === 0;
  }

  /** The first round begins at once. */
  start(job: Job): void {
    let cancel = (): void => {};
    let failures = 0;
    const repeat = async (): Promise<void> => {
      const before = job.progress?.();
      if (await this.#round(job)) failures = 0;
      else failures = job.progress?.() === before ? failures + 1 : 1;
      const bounds = {
        firstMs: Math.min(RETRY_MS, job.backoffMaxMs ?? job.everyMs),
        maxMs: job.backoffMaxMs ?? job.everyMs,
      };
      // Few loggers run a job, so there is no need for jitter.
      const waitMs = failures === 0 ? job.everyMs : backoffMs(failures, bounds, () => 1);
      if (!this.#ending.aborted) cancel = this.#clock.after(waitMs, () => void repeat());
    };
    this.#ending.addEventListener('abort', () => cancel(), { once: true });
    void repeat();
  }

  /** Resolves with false if the work failed. */
  async #round(job: Job): Promise<boolean> {
    this.#working += 1;
    try {
      await job.work();
      this.#problems.delete(job);
      return true;
    } catch (error) {
      if (!isPassing(error) && this.#problems.get(job) !== messageOf(error)) {
        this.#problems.set(job, messageOf(error));
        this.#onProblem(job, error);
      }
      return false;
    } finally {
      this.#working -= 1;
    }
  }
}
