// How long an answer of the API server is used. It is renewed only while requests or open streams use it, so idle identities cost nothing.
import { LoggerError } from '../errors.ts';

/** After this, the next use renews the answer in the background. */
export const RENEW_MS = 10_000;
/** After this, it is not used any more. The API server caches tokens for 10 s itself, so a removed right ends within a minute. */
export const VALID_MS = 40_000;
/** A failure is the answer for this long. */
const RETRY_MS = 1000;

export class Lease {
  readonly #now: () => number;
  #renewedMs = Number.NEGATIVE_INFINITY;
  #failure: { readonly error: unknown; readonly untilMs: number } | null = null;
  #lastJob: Promise<void> = Promise.resolve();
  #jobs = 0;

  constructor(now: () => number) {
    this.#now = now;
  }

  get ageMs(): number {
    return this.#now() - this.#renewedMs;
  }

  get isValid(): boolean {
    return this.ageMs < VALID_MS;
  }

  get isDue(): boolean {
    return this.ageMs >= RENEW_MS;
  }

  /** Runs `job` after all earlier ones. If it is called with true and succeeds, the lease counts from its start. */
  run(job: (isDue: boolean) => Promise<void>): Promise<void> {
    this.#jobs += 1;
    const result = this.#lastJob
      .then(() => this.#attempt(job))
      .finally(() => {
        this.#jobs -= 1;
      });
    this.#lastJob = result.catch(() => {});
    return result;
  }

  /** As `run`, unless a job is under way. After a failure the lease runs out. */
  runInBackground(job: (isDue: boolean) => Promise<void>): void {
    if (this.#jobs === 0) this.run(job).catch(() => {});
  }

  async #attempt(job: (isDue: boolean) => Promise<void>): Promise<void> {
    const [startMs, isDue] = [this.#now(), this.isDue];
    if (this.#failure !== null && startMs < this.#failure.untilMs) throw this.#failure.error;
    try {
      await job(isDue);
      if (isDue) this.#renewedMs = startMs;
    } catch (error) {
      this.#failure = { error, untilMs: this.#now() + RETRY_MS };
      throw error;
    }
  }
}

export const leaseExpired = (): LoggerError =>
  new LoggerError(
    'access-unavailable',
    `the API server has not confirmed this identity for ${VALID_MS / 1000} s`,
  );
