// Log time: the time with which a leader stamps records, and by which it judges their age. A stamp that is behind makes a record look old,
// and one that is ahead makes producers and groups look old, so both are faults. docs/internals/proofs.md has the argument.
//
// While only a minority of the members' clocks is wrong, the true time lies between two bounds:
//   - `reachedMs`: a majority of the clocks have reached this time.
//   - `notPassedMs`: a majority have not passed this time.
// Log time is settled once the bounds meet. From then on it advances with the monotonic clock, is never above the upper bound, and catches
// up with the lower one at a limited rate: if many clocks jump together because of a bad time server, people have hours to notice.
// Until then the clocks that were heard disagree, and `#estimate` picks one of them anew for each stamp.

export interface LogTimeOptions {
  /** Uid of this logger. */
  readonly self: string;
  /** Uids of the members. */
  readonly members: () => readonly string[];
  /** How many loggers should be members. A log may begin with just a majority of them, and most of those may have wrong clocks. */
  readonly wanted: () => number;
  /** Monotonic milliseconds. */
  readonly now: () => number;
  /** The time of day by this machine's clock, in milliseconds since 1970. It may be wrong, and it may jump. */
  readonly wall: () => number;
  /** The time of day by Consul's clock; null if it is unknown. It only breaks ties. */
  readonly consul: () => number | null;
  /** Timestamp of the last record; 0 if there is none. */
  readonly lastTimestampMs: () => number;
  /** Logs one line. Rarely called. */
  readonly note: (text: string) => void;
}

/** A clock reading is valid for this long. Clocks are read about twice a second. */
export const CLOCK_STALE_MS = 10_000;
/** Log time gains at most this many milliseconds on each millisecond of the monotonic clock: an hour a minute. */
export const CATCH_UP_RATE = 60;
/** A clock that is wrong by more than this is logged. */
export const CLOCK_WRONG_MS = 10_000;
/** The bounds have met if they are no further apart. */
const CLOCKS_AGREE_MS = 1000;
/** Between two comparisons log time follows the monotonic clock, so that an append need not look at all clocks. */
const COMPARE_EVERY_MS = 10;

/** A time of day, and the monotonic time at which it held. */
interface Reading {
  readonly timeMs: number;
  readonly atMs: number;
}

const advanced = ({ timeMs, atMs }: Reading, nowMs: number): number => timeMs + nowMs - atMs;

interface Bounds {
  /** -Infinity and Infinity unless a majority was heard recently. */
  readonly reachedMs: number;
  readonly notPassedMs: number;
  /** The clocks from one bound to the other, ascending. If a majority was heard, one of them is right. */
  readonly between: readonly number[];
}

export class LogTime {
  readonly #options: LogTimeOptions;
  /** The clocks of the other loggers, by uid. */
  readonly #clocks = new Map<string, Reading>();
  /** Null until the bounds have met. */
  #settled: Reading | null = null;
  /** The settled log time of the logger that last told us one. */
  #told: Reading | null = null;
  #isWrong = false;

  constructor(options: LogTimeOptions) {
    this.#options = options;
  }

  /**
   * Records that another logger's clock showed `wallMs`, at least `agoMs` ago. A delay only makes the clock look earlier. `settledMs` is
   * its log time at that moment, which it tells when it connects.
   */
  heard(uid: string, wallMs: number, agoMs: number, settledMs?: number): void {
    const nowMs = this.#options.now();
    if (settledMs !== undefined) this.#wasTold({ timeMs: settledMs, atMs: nowMs - agoMs });
    for (const [other, { atMs }] of this.#clocks)
      if (nowMs - atMs > CLOCK_STALE_MS) this.#clocks.delete(other);
    this.#clocks.set(uid, { timeMs: wallMs, atMs: nowMs - agoMs });
    this.#compare(nowMs);
    this.#reportWrongClock();
  }

  /** The time for a record that is appended now. If it is below the log's last timestamp, that one is repeated. */
  now(): number {
    const nowMs = this.#options.now();
    if (this.#settled === null || nowMs - this.#settled.atMs >= COMPARE_EVERY_MS) this.#compare(nowMs);
    return Math.floor(this.#settled ? advanced(this.#settled, nowMs) : this.#estimate(nowMs));
  }

  /** A time that has certainly been reached, by recent readings of a majority and by log time. -Infinity if there are none. */
  certainMs(): number {
    const { reachedMs } = this.#compare(this.#options.now());
    return Math.min(reachedMs, this.#settled?.timeMs ?? reachedMs);
  }

  /** What this logger tells others: log time if it is settled, else null. */
  get settledMs(): number | null {
    return this.#settled && this.now();
  }

  /** How far this machine's clock is ahead of log time; null if there are too few clocks to compare it with. */
  get clockAheadMs(): number | null {
    const isKnown = this.#settled !== null || Number.isFinite(this.#bounds(this.#options.now()).reachedMs);
    return isKnown ? this.#options.wall() - this.now() : null;
  }

  /** How far the log's last timestamp is ahead of log time. Until log time has caught up, every record gets that timestamp. */
  get logAheadMs(): number {
    return Math.max(0, this.#options.lastTimestampMs() - this.now());
  }

  #wasTold(told: Reading): void {
    this.#told = told;
    if (this.#settled === null || told.timeMs - advanced(this.#settled, told.atMs) <= CLOCKS_AGREE_MS) return;
    // This machine was suspended, which its monotonic clock does not count. Its readings are older than they look.
    this.#settled = told;
    this.#clocks.clear();
  }

  /** Settles log time, or keeps it within the bounds. */
  #compare(nowMs: number): Bounds {
    const bounds = this.#bounds(nowMs);
    const { reachedMs, notPassedMs } = bounds;
    const lastMs = this.#options.lastTimestampMs();
    if (this.#settled === null) {
      if (notPassedMs - reachedMs <= CLOCKS_AGREE_MS)
        this.#settled = { timeMs: Math.min(Math.max(lastMs, reachedMs), notPassedMs), atMs: nowMs };
      return bounds;
    }
    // A long pause between two comparisons must not allow a large jump.
    const gainMs = CATCH_UP_RATE * Math.min(nowMs - this.#settled.atMs, CLOCK_STALE_MS);
    const expectedMs = Math.max(advanced(this.#settled, nowMs), lastMs);
    const timeMs = Math.min(Math.max(expectedMs, Math.min(reachedMs, expectedMs + gainMs)), notPassedMs);
    this.#settled = { timeMs, atMs: nowMs };
    return bounds;
  }

  /**
   * Picks among clocks that disagree. They alone cannot tell whether one is behind or the other ahead, so the log decides, then another
   * logger's settled time, then Consul's clock. The earliest comes last: log time can catch up, but a stamp cannot be taken back.
   */
  #estimate(nowMs: number): number {
    const { lastTimestampMs, consul, wall } = this.#options;
    const { reachedMs, notPassedMs, between } = this.#bounds(nowMs);
    const possible = between.filter((clockMs) => clockMs >= lastTimestampMs() - CLOCK_WRONG_MS);
    const witnesses = [this.#told && advanced(this.#told, nowMs), consul()].filter((ms) => ms !== null);
    for (const witnessMs of witnesses) {
      const offMs = (clockMs: number): number => Math.abs(clockMs - witnessMs);
      const [nearestMs] = possible.toSorted((one, other) => offMs(one) - offMs(other));
      if (nearestMs !== undefined && offMs(nearestMs) <= CLOCK_WRONG_MS) return nearestMs;
    }
    if (Number.isFinite(reachedMs)) return possible[0] ?? notPassedMs;
    // The clocks of a majority have not been heard lately, so all that were heard may be wrong.
    return witnesses[0] ?? wall();
  }

  #bounds(nowMs: number): Bounds {
    const { self, members, wanted, wall } = this.#options;
    const uids = members();
    const clocks: number[] = [];
    for (const uid of uids) {
      const clock = this.#clocks.get(uid);
      if (uid === self) clocks.push(wall());
      else if (clock && nowMs - clock.atMs <= CLOCK_STALE_MS) clocks.push(advanced(clock, nowMs));
    }
    clocks.sort((a, b) => a - b);
    const majority = Math.floor(Math.max(uids.length, wanted()) / 2) + 1;
    const reachedMs = clocks.at(-majority) ?? Number.NEGATIVE_INFINITY;
    const notPassedMs = clocks[majority - 1] ?? Number.POSITIVE_INFINITY;
    return { reachedMs, notPassedMs, between: clocks.filter((ms) => ms >= reachedMs && ms <= notPassedMs) };
  }

  #reportWrongClock(): void {
    const aheadMs = this.clockAheadMs ?? 0;
    const isWrong = Math.abs(aheadMs) > CLOCK_WRONG_MS;
    if (isWrong === this.#isWrong) return;
    this.#isWrong = isWrong;
    const seconds = Math.round(Math.abs(aheadMs) / 1000);
    this.#options.note(
      isWrong
        ? `This machine's clock is ${seconds} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the time that the members agree on`
        : "This machine's clock agrees with the other members again",
    );
  }
}
