// Keeps a silent bucket from holding up everybody. A reader that waits for the bucket keeps a place, memory or a turn that readers of
// other records need. So once the bucket has stopped answering, only a few readers go on waiting, and the others fail at once.
import type { Clock } from '../../common/lib/clock.ts';
import { SILENT_BUCKET } from '../../common/memory/queues.ts';
import { unavailable } from './store.ts';

/** A slow bucket is not a silent one: it may take this many times as long as for its last answer. */
const DURATION_FACTOR = 3;

export const silent = (): Error => unavailable('the bucket has stopped answering');

export class Silence {
  readonly #clock: Pick<Clock, 'now' | 'after'>;
  readonly #onSilent: () => void;
  /** Calls to the bucket in progress. */
  #calls = 0;
  #isSilent = false;
  #allowedMs: number = SILENT_BUCKET.afterMs;
  #cancelTimer: (() => void) | null = null;
  #probedMs = Number.NEGATIVE_INFINITY;
  /** Rejects each waiting reader. The oldest comes first. */
  readonly #readers = new Set<(error: Error) => void>();

  constructor(clock: Pick<Clock, 'now' | 'after'>, onSilent: () => void) {
    this.#clock = clock;
    this.#onSilent = onSilent;
  }

  /** True if one more reader would be rejected, so that its call need not begin. */
  get isFull(): boolean {
    return this.#isSilent && this.#readers.size >= SILENT_BUCKET.readers;
  }

  /** True at intervals. A rejected reader's call then begins all the same: one hung connection must not make a healthy bucket look silent. */
  takeProbe(): boolean {
    if (this.#clock.now() - this.#probedMs < SILENT_BUCKET.afterMs) return false;
    this.#probedMs = this.#clock.now();
    return true;
  }

  /** Notes when a call to the bucket is answered. A failure does not end the silence, since it may be a timeout. */
  async watch<T>(call: Promise<T>): Promise<T> {
    this.#calls += 1;
    if (this.#calls === 1) this.#restartTimer();
    const startMs = this.#clock.now();
    try {
      const result = await call;
      const { afterMs, afterMaxMs } = SILENT_BUCKET;
      this.#allowedMs = Math.min(
        afterMaxMs,
        Math.max(afterMs, DURATION_FACTOR * (this.#clock.now() - startMs)),
      );
      this.#isSilent = false;
      return result;
    } finally {
      this.#calls -= 1;
      this.#restartTimer();
    }
  }

  /** Resolves as `result`, which must be waiting for a watched call, or rejects with bucket-unavailable. */
  wait<T>(result: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      if (this.isFull) reject(silent());
      else this.#readers.add(reject);
      result.finally(() => this.#readers.delete(reject)).then(resolve, reject);
    });
  }

  /** Without calls, the silence lasts a little longer: the readers whose calls have timed out try again. */
  #restartTimer(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = null;
    if (this.#calls === 0 && !this.#isSilent) return;
    this.#cancelTimer = this.#clock.after(this.#allowedMs, () => {
      if (this.#calls > 0 && !this.#isSilent) this.#onSilent();
      this.#isSilent = this.#calls > 0;
      for (const reject of [...this.#readers].slice(SILENT_BUCKET.readers)) {
        this.#readers.delete(reject);
        reject(silent());
      }
    });
  }
}
