// Limits how long loops over records may hold the event loop. A reader that catches up finds its next chunk in memory and room in
// its socket, so it never waits: its loop ran for hundreds of milliseconds while heartbeats, appends and probes waited, and
// the followers elected another leader. All loops over records in this process now share a budget of a few milliseconds per
// turn of the event loop. A loop that finds the budget spent continues in a later turn.

/** Well below the heartbeat interval, and long enough that the extra turns cost almost nothing. */
const SHARE_MS = 2;

export class LoopShare {
  readonly #now: () => number;
  readonly #nextTurn: (run: () => void) => void;
  readonly #shareMs: number;
  /** When the first work of this turn began; null if there was none yet. */
  #beganMs: number | null = null;
  /** First come, first served. Bounded by the number of requests in progress. */
  readonly #waiting: (() => void)[] = [];

  constructor(
    now: () => number = () => performance.now(),
    nextTurn: (run: () => void) => void = setImmediate,
    shareMs = SHARE_MS,
  ) {
    this.#now = now;
    this.#nextTurn = nextTurn;
    this.#shareMs = shareMs;
  }

  /** Call it between two pieces of work. True if the next one should wait for `turn`. */
  spent(): boolean {
    if (this.#beganMs === null) this.#begin();
    return this.#now() - (this.#beganMs as number) >= this.#shareMs;
  }

  /** Resolves in a later turn of the event loop, in the order of the calls. */
  turn(): Promise<void> {
    if (this.#beganMs === null) this.#begin();
    return new Promise((resume) => this.#waiting.push(resume));
  }

  #begin(): void {
    this.#beganMs = this.#now();
    this.#nextTurn(() => {
      this.#beganMs = null;
      if (this.#waiting.length === 0) return;
      this.#begin();
      this.#resumeOne();
    });
  }

  /** The next one resumes only after this one has worked, so that the budget holds for all of them together. */
  #resumeOne(): void {
    const resume = this.spent() ? undefined : this.#waiting.shift();
    if (resume === undefined) return;
    resume();
    queueMicrotask(() => this.#resumeOne());
  }
}

/** Shared by the whole process, which has one event loop. */
export const loopShare = new LoopShare();
