// Decides when messages are due, at a fixed rate. After an interruption, at most the messages of one second are sent at once:
// a long outage must not be followed by a burst.
import { setTimeout as sleep } from 'node:timers/promises';

const CATCH_UP_MS = 1000;
/** The maximum number of messages in one batch. */
const MAX_DUE = 500;
const MS_PER_SECOND = 1000;

export interface PaceClock {
  now(): number;
  sleep(ms: number, signal: AbortSignal): Promise<void>;
}

/** Rejects when `signal` aborts. */
const realClock: PaceClock = {
  now: () => performance.now(),
  sleep: (ms, signal) => sleep(ms, undefined, { signal }),
};

export class Pace {
  readonly #rate: number;
  readonly #clock: PaceClock;
  /** When the next message is due. Null before the first call. */
  #dueMs: number | null = null;

  /** `rate` is in messages per second; 0 means no limit. */
  constructor(rate: number, clock: PaceClock = realClock) {
    this.#rate = rate;
    this.#clock = clock;
  }

  /** Waits until a message is due, and resolves with the number of messages that are. Rejects when `signal` aborts. */
  async due(signal: AbortSignal): Promise<number> {
    signal.throwIfAborted();
    if (this.#rate === 0) return MAX_DUE;
    const everyMs = MS_PER_SECOND / this.#rate;
    const { now } = this.#clock;
    const dueMs = Math.max(this.#dueMs ?? now(), now() - Math.max(CATCH_UP_MS, everyMs));
    // The clock is read once per round, because Node warns about timers with a negative delay.
    for (let waitMs = dueMs - now(); waitMs > 0; waitMs = dueMs - now())
      await this.#clock.sleep(waitMs, signal);
    const count = Math.min(MAX_DUE, 1 + Math.floor((now() - dueMs) / everyMs));
    this.#dueMs = dueMs + count * everyMs;
    return count;
  }
}
