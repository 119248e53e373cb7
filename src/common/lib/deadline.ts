// Deadlines for other parties, which do not count the time in which this process was stopped or its event loop blocked. After such a stall
// Node runs overdue timers before it reads the answers that have arrived, so a plain timer would end healthy calls.
//
// A deadline runs in steps, and a late step counts only as long as it was planned. So a stall costs a call a tenth of its time at most. And
// the deadline stays bounded: it ends after about ten steps, however late each one is.

const STEPS = 10;
/** Timers are always slightly late. That time counts, so that a deadline without stalls ends on time. */
const JITTER_MS = 4;

export class Deadline {
  readonly #ms: number;
  readonly #onLate: () => void;
  #leftMs = 0;
  #timer: NodeJS.Timeout | undefined;
  #last: NodeJS.Immediate | undefined;
  #hasRef = true;

  /** Calls `onLate` after `ms`, unless `clear` is called before. */
  constructor(ms: number, onLate: () => void) {
    this.#ms = ms;
    this.#onLate = onLate;
    this.restart();
  }

  restart(): void {
    this.clear();
    this.#leftMs = this.#ms;
    this.#step();
  }

  clear(): void {
    clearTimeout(this.#timer);
    clearImmediate(this.#last);
  }

  /** Lets the process exit before the deadline. */
  unref(): this {
    this.#hasRef = false;
    this.#timer?.unref();
    return this;
  }

  #step(): void {
    const stepMs = Math.ceil(Math.min(this.#leftMs, this.#ms / STEPS));
    const beganMs = performance.now();
    this.#timer = setTimeout(() => {
      this.#leftMs -= Math.min(performance.now() - beganMs, stepMs + JITTER_MS);
      if (this.#leftMs > 0) this.#step();
      // Node first reads what has arrived.
      else this.#last = setImmediate(this.#onLate);
    }, stepMs);
    if (!this.#hasRef) this.#timer.unref();
  }
}

/** As `AbortSignal.timeout`, with a `Deadline`. */
export function deadlineSignal(ms: number): AbortSignal {
  const late = new AbortController();
  const abort = (): void =>
    late.abort(new DOMException('The operation was aborted due to timeout', 'TimeoutError'));
  new Deadline(ms, abort).unref();
  return late.signal;
}
