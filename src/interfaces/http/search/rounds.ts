// Which partitions the search thread gets, and when. A search for the first few rows goes in rounds. It begins with the partitions whose
// records may come first, and searches up to the horizon: the time at which the next partition may begin. If that gives too few rows,
// the next round adds partitions. Other searches have one round. No round has a partition whose events are all outside the period.
import { eachInSteps, inTurns, type Steps } from '../../../common/lib/turns.ts';
import {
  AHEAD_MS_MAX,
  FEW_PARTITIONS,
  type PartitionTimes,
  type Period,
  type TimeBounds,
} from '../../../pod-logs/search/index.ts';
import { beginningOf } from './beginning.ts';
import type { Extent } from './extents.ts';
import type { ParsedSearch } from './request.ts';

/** Each round adds this many times the partitions of the one before, up to a number that takes a few megabytes of the thread's heap. */
const GROWTH = 8;
const ADDED_MAX = 2048;
/** A search for the newest events begins with all partitions of unknown times that may have events of so long before the newest record. */
const FIRST_PERIOD_MS = 60 * 60_000;
/** After this, a search goes on with the bounds that are known. */
const BOUNDS_MS = 5000;

/** An extent that may have matches. */
export interface Candidate {
  /** Its index among all extents. */
  readonly at: number;
  readonly extent: Extent;
  readonly times: PartitionTimes | undefined;
  /** None of its records comes before this log time in the direction of the search. */
  readonly frontierMs: number;
  /** The bounds of its events. */
  readonly minMs: number;
  readonly maxMs: number;
}

export interface Round extends Period {
  readonly candidates: readonly Candidate[];
  /** See `SearchRequest`. */
  readonly horizonMs: number | undefined;
}

/** Also true for Loki's log queries. */
export function isOrderedByTime({ output }: ParsedSearch): boolean {
  if (output.kind !== 'logql') return output.kind === 'rows-by-time';
  return output.logqlRequest.kind === 'entries' && output.logqlRequest.limit !== null;
}

/** The extents whose bounds are worth an update before the search. */
function worthBounds(all: readonly Extent[], parsed: ParsedSearch): readonly Extent[] {
  const { output, isBackward, positions } = parsed;
  const isOldestStored = output.kind === 'rows' && !isBackward && positions === null;
  if (all.length <= FEW_PARTITIONS || !(isOrderedByTime(parsed) || isOldestStored)) return [];
  const filled = all.filter(({ low, high }) => low < high);
  if (!isBackward) return filled;
  const newestMs = filled.reduce((most, { lastMs }) => Math.max(most, lastMs), 0);
  return filled.filter(({ lastMs }) => lastMs + AHEAD_MS_MAX >= newestMs - FIRST_PERIOD_MS);
}

/** The times that a search has not covered yet. */
function periodOf({ output, isBackward, sinceMs, untilMs }: ParsedSearch): Period {
  const afterMs = output.kind === 'rows-by-time' ? output.after?.[0] : undefined;
  if (afterMs === undefined) return { sinceMs, untilMs };
  if (isBackward) return { sinceMs, untilMs: Math.min(untilMs, afterMs + 1) };
  return { sinceMs: Math.max(sinceMs, afterMs), untilMs };
}

export class Rounds {
  readonly #parsed: ParsedSearch;
  readonly #isByTime: boolean;
  /** 1 for the oldest first, -1 for the newest. */
  readonly #sign: number;
  /** For later rounds, the most promising first. */
  readonly #waiting: Candidate[] = [];
  #current: readonly Candidate[] = [];
  #added: number;
  /** In a search by time, each round covers a part of it. */
  #period: Period;
  /** What `#period` was before the current round took its part. */
  #formerPeriod: Period;
  /** The extents that need no search. */
  readonly skipped: Candidate[] = [];

  static async of(all: readonly Extent[], parsed: ParsedSearch, bounds: TimeBounds): Promise<Rounds> {
    await bounds.update(
      worthBounds(all, parsed).map(({ partition }) => partition),
      BOUNDS_MS,
    );
    const rounds = new Rounds(parsed);
    await inTurns(rounds.#plan(all, bounds));
    return rounds;
  }

  private constructor(parsed: ParsedSearch) {
    this.#parsed = parsed;
    this.#isByTime = parsed.output.kind === 'rows-by-time';
    this.#sign = parsed.isBackward ? -1 : 1;
    this.#period = periodOf(parsed);
    this.#formerPeriod = this.#period;
    // Each row may come from another partition, and a second round would read some batches again.
    const rows = 'limit' in parsed.output ? parsed.output.limit : 0;
    this.#added = Math.min(ADDED_MAX, Math.max(FEW_PARTITIONS, rows));
  }

  /** Whether the search may have several rounds. */
  get isLimited(): boolean {
    const { output } = this.#parsed;
    return this.#isByTime || (output.kind === 'rows' && Number.isFinite(output.limit));
  }

  /** The offsets that no round has had yet. */
  get waitingOffsets(): number {
    return this.#waiting.reduce((sum, { extent }) => sum + extent.high - extent.low, 0);
  }

  /** In a search by time: the next round also covers the times of the current one. */
  abandon(): void {
    this.#period = this.#formerPeriod;
  }

  /** Call it when the round before is done or abandoned. `hasOffsetsLeft` tells which of its candidates the search has not finished. */
  next(hasOffsetsLeft: (candidate: Candidate) => boolean): Round {
    const kept = this.#current.filter((one) =>
      this.#isByTime ? this.#isInPeriod(one) : hasOffsetsLeft(one),
    );
    const candidates = [...kept, ...this.#waiting.splice(0, this.#countToAdd())];
    this.#current = candidates;
    this.#added = Math.min(ADDED_MAX, GROWTH * this.#added);
    const { sinceMs, untilMs } = this.#period;
    this.#formerPeriod = this.#period;
    const [next] = this.#waiting;
    if (next === undefined || !this.#isByTime)
      return { candidates, sinceMs, untilMs, horizonMs: next?.frontierMs };
    const edgeMs = this.#parsed.isBackward ? next.maxMs + 1 : next.minMs;
    const earlier = { sinceMs, untilMs: edgeMs };
    const later = { sinceMs: edgeMs, untilMs };
    this.#period = this.#parsed.isBackward ? earlier : later;
    return { candidates, ...(this.#parsed.isBackward ? later : earlier), horizonMs: undefined };
  }

  *#plan(all: readonly Extent[], bounds: TimeBounds): Steps<void> {
    // The search for a record's context needs its one partition in any case.
    const isAlone = all.length === 1;
    yield* eachInSteps(all.keys(), (at) => {
      const extent = all[at] as Extent;
      if (extent.low >= extent.high && !isAlone) return;
      const candidate = this.#candidateOf(at, extent, bounds.of(extent.partition));
      if (isAlone || this.#isInPeriod(candidate)) this.#waiting.push(candidate);
      else this.skipped.push(candidate);
    });
    if (this.isLimited) this.#waiting.sort((one, other) => this.#rankOf(one) - this.#rankOf(other));
  }

  #candidateOf(at: number, extent: Extent, times: PartitionTimes | undefined): Candidate {
    const { positions, output, isBackward } = this.#parsed;
    // Only where the cursor holds the upper ends does its mark limit the log times.
    const markMs = isBackward || this.#isByTime ? positions?.markMs : undefined;
    const lastMs = Math.min(
      extent.lastMs,
      (markMs ?? Number.POSITIVE_INFINITY) - (output.kind === 'rows' ? 1 : 0),
    );
    const beginMs = this.#isByTime ? 0 : (beginningOf(positions)?.logMs ?? 0);
    const frontierMs = isBackward ? lastMs : Math.max(beginMs, times?.firstLogMs ?? 0);
    const whole = times !== undefined && times.to >= extent.high ? times : undefined;
    const maxMs = Math.min(whole?.maxMs ?? Number.POSITIVE_INFINITY, lastMs + AHEAD_MS_MAX);
    return { at, extent, times, frontierMs, minMs: whole?.minMs ?? 0, maxMs };
  }

  /** Some aggregations look beyond the end of their period. */
  #isInPeriod({ minMs, maxMs }: Candidate): boolean {
    return maxMs >= this.#period.sinceMs && (minMs < this.#period.untilMs || !this.isLimited);
  }

  /** The first time that its rows may have in the order of the search, times the sign. So the lowest comes first. */
  #rankOf({ frontierMs, minMs, maxMs }: Candidate): number {
    if (!this.#isByTime) return this.#sign * frontierMs;
    return this.#sign > 0
      ? Math.max(minMs, this.#period.sinceMs)
      : -Math.min(maxMs, this.#period.untilMs - 1);
  }

  #countToAdd(): number {
    const [first] = this.#waiting;
    if (first === undefined || !this.isLimited) return this.#waiting.length;
    const isRecentUnknown = ({ minMs, maxMs }: Candidate): boolean =>
      minMs === 0 && maxMs >= first.frontierMs - FIRST_PERIOD_MS;
    // Without these, the horizon would leave the round nothing to search.
    const isNeeded = (one: Candidate): boolean =>
      this.#rankOf(one) === this.#rankOf(first) || (this.#isByTime && this.#sign < 0 && isRecentUnknown(one));
    return Math.max(this.#added, this.#waiting.findLastIndex(isNeeded) + 1);
  }
}
