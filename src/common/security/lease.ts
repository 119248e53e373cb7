// An answer of the API server, and how long it is used. It is renewed only while requests or open streams use it, so idle identities cost nothing.
import { messageOf } from '../errors.ts';

/** After this, the next use renews the answer in the background. */
export const RENEW_MS = 10_000;
/** After this, it is not used any more. The API server caches tokens for 10 s itself, so a removed right ends within a minute. */
export const VALID_MS = 40_000;
/** The pause after a failure. */
export const RETRY_MS = 1000;

export class Lease<Answer> {
  /** The latest one, however old. A failure is no answer, and leaves it as it is. */
  answer: Answer | undefined;
  /** Null unless the latest renewal has failed. */
  failure: { readonly reason: string; readonly atMs: number } | null = null;
  readonly #now: () => number;
  #renewedMs = Number.NEGATIVE_INFINITY;
  #renewing: Promise<void> | null = null;

  constructor(now: () => number) {
    this.#now = now;
  }

  /** Counts from the start of the call that gave the answer. */
  get ageMs(): number {
    return this.#now() - this.#renewedMs;
  }

  get isValid(): boolean {
    return this.ageMs < VALID_MS;
  }

  /** Asks if that is due, or joins the call that is under way. Does not reject. */
  renew(ask: () => Promise<Answer>, dueMs = RENEW_MS, retryMs = RETRY_MS): Promise<void> | null {
    const isPaused = this.failure !== null && this.#now() < this.failure.atMs + retryMs;
    if (this.ageMs >= dueMs && !isPaused)
      this.#renewing ??= this.#attempt(ask).finally(() => {
        this.#renewing = null;
      });
    return this.#renewing;
  }

  async #attempt(ask: () => Promise<Answer>): Promise<void> {
    const startMs = this.#now();
    try {
      [this.answer, this.#renewedMs, this.failure] = [await ask(), startMs, null];
    } catch (error) {
      this.failure = { reason: messageOf(error), atMs: this.#now() };
    }
  }
}
