// The buckets of time in which lines are counted. Recent ones are narrow and old ones wide, so a day takes fewer than 250.
// Their edges are round times, as those of the summaries' slots are, so that most blocks are counted without their rows.
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { HISTORY_MS, type Period } from '../protocol/types.ts';

export const SECOND_MS = 1000;
export const MINUTE_MS = 60 * SECOND_MS;
export const HOUR_MS = 60 * MINUTE_MS;
/** For a period that is longer than the history. */
const OLDER_BUCKETS_MAX = 150;

/** The width of the narrowest buckets. */
export const FINE_MS = 10 * SECOND_MS;
/** A problem that last occurred so long before the period may still go on in it. */
export const BEFORE_PERIOD_MS = 11 * MINUTE_MS;

/** Lines by bucket, the oldest first. */
export type Series = Uint32Array;

/** Of the buckets `first` to `last`, which is included. */
export function sumOf(series: Series, first = 0, last = series.length - 1): number {
  const part = series.subarray(first, last + 1);
  let sum = 0;
  for (let at = 0, { length } = part; at < length; at += 1) sum += part[at] as number;
  return sum;
}

/** The buckets that have any, the newest first. */
export function filledIn(series: Series): number[] {
  const filled: number[] = [];
  for (let bucket = series.length - 1; bucket >= 0; bucket -= 1)
    if (series[bucket] !== 0) filled.push(bucket);
  return filled;
}

/** As `sumOf`, in constant time. */
export function summerOf(series: Series): (first: number, last: number) => number {
  const sums = new Float64Array(series.length + 1);
  for (let at = 0; at < series.length; at += 1) sums[at + 1] = (sums[at] as number) + (series[at] as number);
  return (first, last) => (last < first ? 0 : (sums[last + 1] as number) - (sums[first] as number));
}

export class Timeline {
  /** The period that the user asks about. Its end is the present for all rules. */
  readonly period: Period;
  /** If no workload has a line of the last moments, those lines may still be on their way. */
  lagMs = 0;
  readonly length: number;
  /** The start of each bucket, and the end of the last. */
  readonly #edgesMs: Float64Array;
  /** From here on, the buckets are FINE_MS wide. */
  readonly #fineSinceMs: number;
  #lastFound = 0;
  #fine: Timeline | undefined;

  constructor(period: Period, fineMs = 5 * MINUTE_MS) {
    this.period = period;
    const lengthMs = period.untilMs - period.sinceMs;
    const tiers = [
      { ageMs: fineMs, widthMs: FINE_MS },
      { ageMs: HOUR_MS, widthMs: MINUTE_MS },
      { ageMs: HISTORY_MS, widthMs: 10 * MINUTE_MS },
      { ageMs: lengthMs, widthMs: HOUR_MS * Math.ceil(lengthMs / HOUR_MS / OLDER_BUCKETS_MAX) },
    ];
    let startMs = period.untilMs;
    const edgesMs = [startMs];
    for (const { ageMs, widthMs } of tiers)
      while (startMs > period.untilMs - ageMs) {
        startMs = widthMs * Math.floor((startMs - 1) / widthMs);
        edgesMs.push(Math.max(0, startMs));
      }
    this.#edgesMs = Float64Array.from(edgesMs.reverse());
    this.length = edgesMs.length - 1;
    this.#fineSinceMs = Math.max(0, period.untilMs - fineMs);
  }

  /** The first bucket that `fine` divides. The buckets before it are the same in both. */
  get fineFrom(): number {
    const lengthMs = Math.max(HOUR_MS, this.ageMsOf(this.period.sinceMs)) + BEFORE_PERIOD_MS;
    return this.bucketOf(this.period.untilMs - Math.min(lengthMs, HISTORY_MS));
  }

  /** The narrowest buckets for the whole period, up to a day. What they show of some lines does not change as those lines age. */
  get fine(): Timeline {
    this.#fine ??= new Timeline(this.period, this.ageMsOf(this.startMsOf(this.fineFrom)));
    this.#fine.lagMs = this.lagMs;
    return this.#fine;
  }

  /** The time of all buckets. */
  get history(): Period {
    return this.periodOf(0, this.length - 1);
  }

  startMsOf(bucket: number): number {
    // If a read may be out of bounds, V8 allocates each number that it returns.
    return this.#edgesMs[bucket >= 0 && bucket < this.length ? bucket : this.length] as number;
  }

  endMsOf(bucket: number): number {
    return this.startMsOf(bucket + 1);
  }

  periodOf(first: number, last: number): Period {
    return { sinceMs: this.startMsOf(first), untilMs: this.endMsOf(last) };
  }

  ageMsOf(timeMs: number): number {
    return this.period.untilMs - timeMs;
  }

  /** The time that surely lies between the lines of two buckets. */
  pauseMsBetween(earlier: number, later: number): number {
    return Math.max(0, this.startMsOf(later) - this.endMsOf(earlier));
  }

  /** It is called for each row, and most rows share a bucket with the one before. */
  readonly bucketOf = (timeMs: number): number => {
    const { untilMs } = this.period;
    if (timeMs >= this.#fineSinceMs && timeMs < untilMs)
      return this.length - Math.ceil(untilMs / FINE_MS) + Math.floor(timeMs / FINE_MS);
    if (timeMs < this.startMsOf(this.#lastFound) || timeMs >= this.endMsOf(this.#lastFound))
      this.#lastFound = binarySearch(this.length - 1, (bucket) => this.endMsOf(bucket) > timeMs);
    return this.#lastFound;
  };
}
