// Lets the heartbeat thread detect that the main thread is stuck. The main thread counts two things in shared memory: turns of its event
// loop, counted by a timer, and steps, which are the events that it handles. Under overload a single turn may handle requests for more than a
// second without a timer firing. That is not stuck. But appended records leave for the followers only at the end of a turn, so a turn
// that never ends counts as stuck, however many steps it takes.
//
// A thread that waits for a processor, or for which the kernel maps memory, is slow but not stuck. So that time does not count towards
// `suspectMs`, only towards the length of the turn. A thread that loops or blocks gets no such credit.
import { readFileSync } from 'node:fs';

/** Maximum length of a turn with steps, in `suspectMs`. Links are closed after the same time of silence. */
export const LONG_TURN_SUSPECTS = 5;
const TURNS = 0;
const STEPS = 1;

/** Creates the counts that both threads share. */
export const turnCounts = (): SharedArrayBuffer => new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT);

/** Used by the main thread. */
export class TurnCounter {
  readonly #counts: Int32Array;

  constructor(counts: SharedArrayBuffer) {
    this.#counts = new Int32Array(counts);
  }

  turn(): void {
    Atomics.add(this.#counts, TURNS, 1);
  }

  step(): void {
    Atomics.add(this.#counts, STEPS, 1);
  }
}

/** The time that the main thread has spent in its own code, if it runs or waits for a processor. Null if it blocks, or without Linux's /proc. */
function userMsIfRunnable(): number | null {
  try {
    const stat = readFileSync(`/proc/self/task/${process.pid}/stat`, 'latin1');
    // Fields 3 and 14 in proc_pid_stat(5), after the name in parentheses. A tick has 10 ms.
    const fields = stat.slice(stat.lastIndexOf(')') + 2).split(' ');
    return fields[0] === 'R' ? 10 * Number(fields[11]) : null;
  } catch {
    return null;
  }
}

/** Used by the heartbeat thread. */
export class TurnWatch {
  readonly #counts: Int32Array;
  readonly #suspectMs: number;
  readonly #now: () => number;
  readonly #userMs: () => number | null;
  #turns: number;
  #steps: number;
  #turnedMs: number;
  #seenMs: number;
  /** The last look, with `userMs` if it found the main thread runnable but without activity. */
  #last: { readonly atMs: number; readonly userMs: number | null };

  constructor(
    counts: SharedArrayBuffer,
    suspectMs: number,
    now = (): number => performance.now(),
    userMs = userMsIfRunnable,
  ) {
    this.#counts = new Int32Array(counts);
    this.#suspectMs = suspectMs;
    this.#now = now;
    this.#userMs = userMs;
    this.#turns = Atomics.load(this.#counts, TURNS);
    this.#steps = Atomics.load(this.#counts, STEPS);
    this.#turnedMs = now();
    this.#seenMs = this.#turnedMs;
    this.#last = { atMs: this.#turnedMs, userMs: null };
  }

  /** Reads the counts. Must be called several times per `suspectMs`. */
  look(): void {
    const turns = Atomics.load(this.#counts, TURNS);
    const steps = Atomics.load(this.#counts, STEPS);
    const atMs = this.#now();
    const userMs = turns === this.#turns && steps === this.#steps ? this.#userMs() : null;
    if (turns !== this.#turns) this.sign();
    else if (steps !== this.#steps) this.#seenMs = atMs;
    else if (userMs !== null) {
      const starvedMs = atMs - this.#last.atMs - (userMs - (this.#last.userMs ?? userMs));
      this.#seenMs = Math.min(atMs, this.#seenMs + starvedMs);
    }
    this.#last = { atMs, userMs };
    this.#turns = turns;
    this.#steps = steps;
  }

  /** Records a turn that was noticed by other means than the counts. */
  sign(): void {
    this.#turnedMs = this.#now();
    this.#seenMs = this.#turnedMs;
  }

  get stuck(): boolean {
    const nowMs = this.#now();
    return (
      nowMs - this.#seenMs > this.#suspectMs || nowMs - this.#turnedMs > LONG_TURN_SUSPECTS * this.#suspectMs
    );
  }
}
