// Finds a *flood* in a workload's counts: a failure that repeats steadily, and is more than the workload's usual noise.
// A flood is judged at each of its buckets, only by the lines up to there. So later lines and the passing of time cannot revoke it.
import { binarySearch } from '../../../common/lib/binary-search.ts';
import {
  BEFORE_PERIOD_MS,
  filledIn,
  MINUTE_MS,
  type Series,
  summerOf,
  sumOf,
  type Timeline,
} from './timeline.ts';

export interface Flood {
  /** Its first and its last bucket. */
  readonly first: number;
  readonly last: number;
  readonly count: number;
  /** Of the bad lines among all. */
  readonly share: number;
  readonly perMinute: number;
  readonly isOngoing: boolean;
}

/** A workload's lines or requests, and the bad ones among them. */
export interface Counts {
  readonly bad: Series;
  readonly all: Series;
  readonly timeline: Timeline;
  /** Floods that had ended by then are left out. By default it is the start of the period. */
  readonly sinceMs?: number;
}

/**
 * Busy programs always have some failures. Below this share of the lines, a failure is noise unless it has risen. Floods are looked for
 * at each of these shares, so that one stands out from the noise before and after it.
 */
export const NOISE = { outage: 0.004, trace: 0.02, other: 0.1, routine: 0.5 } as const;
/** A failure has risen if it is so many times as frequent as before. Within the noise, chance alone can double it. */
export const RISEN = { aboveNoise: 2, withinNoise: 5 } as const;
export const STEADY = {
  /** A shutdown or a start writes its errors at once, so a flood must fill several buckets. In its first minute, fewer do. */
  bucketsMin: 5,
  youngBucketsMin: 3,
  linesMin: 10,
  /** A pause ends it if it is as long as so many of its usual gaps, within these bounds. */
  gaps: 5,
  pauseMsMin: MINUTE_MS,
  pauseMsMax: 10 * MINUTE_MS,
  /** Failures that come at random have uneven gaps, so a flood that goes on may pause for so many times its longest recent gap. */
  longestGaps: 3,
  /** Of those that have ended, one that lasted so long comes before later, shorter ones. */
  longMs: 5 * MINUTE_MS,
} as const;
/** In an outage, this share of the requests fails. */
const OUTAGE_SHARE = 0.9;
const FLOODS_MAX = 8;
/** The verdicts on a stretch that differ by less than this share of its buckets are taken to be equal, which keeps the work linear. */
const SAME_STRETCH = 1 / 128;

/** A further condition of a rule. It sees the flood as it was at each moment. */
export type Accepts = (flood: Flood) => boolean;

/** Whether nearly all is bad. The first and the last bucket do not count, since they also have the time around the flood. */
export const isTotal = ({ bad, all }: Counts, { first, last }: Pick<Flood, 'first' | 'last'>): boolean =>
  sumOf(bad, first + 1, last - 1) >= OUTAGE_SHARE * sumOf(all, first + 1, last - 1);

export const isLong = ({ first, last }: Flood, timeline: Timeline): boolean =>
  timeline.endMsOf(last) - timeline.startMsOf(first) >= STEADY.longMs;

/** Between the newest of the buckets [from, to) of this list, which has the newest first. The shortest gap comes first. */
function gapsMsOf(buckets: readonly number[], from: number, to: number, timeline: Timeline): number[] {
  const gapsMs: number[] = [];
  // It runs for each filled bucket, and inserting so few takes a tenth of the time of `sort`.
  for (let at = from + 1; at < Math.min(to, from + STEADY.linesMin); at += 1) {
    const gapMs = timeline.startMsOf(buckets[at - 1] as number) - timeline.startMsOf(buckets[at] as number);
    let place = gapsMs.length;
    for (; place > 0 && (gapsMs[place - 1] as number) > gapMs; place -= 1)
      gapsMs[place] = gapsMs[place - 1] as number;
    gapsMs[place] = gapMs;
  }
  return gapsMs;
}

/** The usual gap is one of the shorter ones, so that the time between two bursts is a pause. */
function longestPauseMsOf(gapsMs: readonly number[]): number {
  const usualMs = gapsMs[Math.floor((gapsMs.length - 1) / 3)] ?? 0;
  return Math.min(STEADY.pauseMsMax, Math.max(STEADY.pauseMsMin, STEADY.gaps * usualMs));
}

/**
 * The last bucket of each of the latest bursts up to the filled bucket at `at`, or null unless enough short ones follow each other.
 * A program that retries every few minutes may need several buckets for each attempt.
 */
function burstsIn(filled: readonly number[], at: number, timeline: Timeline): number[] | null {
  const bursts = [filled[at] as number];
  for (let older = at + 1; older < filled.length; older += 1) {
    const bucket = filled[older] as number;
    const pauseMs = timeline.pauseMsBetween(bucket, filled[older - 1] as number);
    if (pauseMs > STEADY.pauseMsMax) return null;
    if (pauseMs >= STEADY.pauseMsMin) bursts.push(bucket);
    else if (timeline.pauseMsBetween(bucket, bursts.at(-1) as number) >= MINUTE_MS) return null;
    if (bursts.length === STEADY.bucketsMin) return bursts;
  }
  return null;
}

/** The longest pause that a stretch may have if it ends with the filled bucket at `at`. */
function pauseMsAt(filled: readonly number[], at: number, timeline: Timeline): number {
  const bursts = burstsIn(filled, at, timeline);
  const [buckets, from] = bursts === null ? [filled, at] : [bursts, 0];
  // A failure that came back had not ended, so an earlier pause may be longer.
  const usualMs = 2 * longestPauseMsOf(gapsMsOf(buckets, from, buckets.length, timeline));
  // A client that backs off lengthens each pause.
  const latestMs = gapsMsOf(buckets, from, Math.min(from + 2, buckets.length), timeline)[0] ?? 0;
  return Math.min(Math.max(usualMs, STEADY.longestGaps * latestMs), STEADY.pauseMsMax);
}

/** Of the stretches that end with the filled bucket at `at`, the one whose bad lines exceed `share` the most. Counts its filled buckets. */
function stretchLengthAt(
  filled: readonly number[],
  at: number,
  { bad, all, timeline }: Counts,
  share: number,
  pauseMs: number,
): number {
  const last = filled[at] as number;
  let [seen, length, excess, bestExcess] = [0, 0, 0, 0];
  let earliestMs = timeline.startMsOf(last) - pauseMs;
  for (let bucket = last; bucket >= 0 && excess >= 0; bucket -= 1) {
    if (timeline.endMsOf(bucket) < earliestMs) break;
    excess += (bad[bucket] as number) - share * (all[bucket] as number);
    if (bad[bucket] === 0) continue;
    seen += 1;
    earliestMs = timeline.startMsOf(bucket) - pauseMs;
    if (excess < bestExcess) continue;
    bestExcess = excess;
    length = seen;
  }
  if (length < 2) return length;
  // The bucket in which a flood begins also has the good lines before it, and so a low share.
  const first = at + length - 1;
  const gap = (filled[first - 1] as number) - (filled[first] as number);
  const followsClosely = (one: number): boolean =>
    one + 1 < filled.length && (filled[one] as number) - (filled[one + 1] as number) <= gap;
  return followsClosely(first) && !followsClosely(first + 1) ? length + 1 : length;
}

class Floods {
  readonly #counts: Counts;
  readonly #noise: number;
  readonly #accepts: Accepts;
  readonly #filled: readonly number[];
  readonly #bad: ReturnType<typeof summerOf>;
  readonly #all: ReturnType<typeof summerOf>;
  /** The first bucket with any line, or 0. */
  readonly #begin: number;
  /** By filled bucket, or 0 until it is needed. All levels share them. */
  readonly #pausesMs: number[];

  constructor(counts: Counts, noise: number, accepts: Accepts) {
    this.#counts = counts;
    this.#noise = noise;
    this.#accepts = accepts;
    this.#filled = filledIn(counts.bad);
    this.#pausesMs = new Array(this.#filled.length).fill(0);
    this.#bad = summerOf(counts.bad);
    this.#all = summerOf(counts.all);
    this.#begin = binarySearch(counts.all.length, (bucket) => this.#all(0, bucket) > 0) % counts.all.length;
  }

  #pauseMsAt(at: number): number {
    this.#pausesMs[at] ||= pauseMsAt(this.#filled, at, this.#counts.timeline);
    return this.#pausesMs[at];
  }

  /** Of the filled buckets [from, to). */
  #floodOf(from: number, to: number): Flood {
    const { timeline } = this.#counts;
    const first = this.#filled[to - 1] as number;
    const last = this.#filled[from] as number;
    const count = this.#bad(first, last);
    const lengthMs = timeline.endMsOf(last) - timeline.startMsOf(first);
    const ageMs = timeline.ageMsOf(timeline.endMsOf(last)) - timeline.lagMs;
    const pauseMs = (): number => {
      const gapsMs = gapsMsOf(this.#filled, from, to, timeline);
      return Math.max(longestPauseMsOf(gapsMs), STEADY.longestGaps * (gapsMs.at(-1) ?? 0));
    };
    return {
      first,
      last,
      count,
      share: count / Math.max(count, this.#all(first, last)),
      perMinute: (count * MINUTE_MS) / lengthMs,
      isOngoing: ageMs < Math.min(lengthMs, STEADY.pauseMsMax) && ageMs < pauseMs(),
    };
  }

  /** Compares a flood with the lines from the bucket `from` up to it. Their share has two more, since a few lines say little. */
  #hasRisen({ first, share, perMinute }: Flood, level: number, from = 0): boolean {
    const { timeline } = this.#counts;
    const begin = Math.min(first, Math.max(from, this.#begin));
    const count = this.#bad(begin, first - 1);
    const minutes = (timeline.startMsOf(first) - timeline.startMsOf(begin)) / MINUTE_MS;
    const factor = level >= Math.max(this.#noise, NOISE.other) ? RISEN.aboveNoise : RISEN.withinNoise;
    // A share also rises when the other lines get fewer.
    return (
      share >= (factor * (count + 2)) / this.#all(begin, first - 1) &&
      perMinute >= RISEN.aboveNoise * (count && count / minutes)
    );
  }

  #isTrouble(flood: Flood, level: number): boolean {
    // Among many good lines, a failure every few minutes is no flood.
    if (flood.share < NOISE.other && flood.perMinute < 1) return false;
    // Noise near its limit exceeds it now and then by chance, so the excess must be more than one standard deviation.
    const limit = this.#noise * this.#all(0, flood.last);
    const isAlwaysHigh = this.#bad(0, flood.last) >= limit + Math.sqrt(limit);
    const isHigh = level > this.#noise || (level === this.#noise && isAlwaysHigh);
    return (isHigh || this.#hasRisen(flood, level)) && this.#accepts(flood);
  }

  /**
   * The latest flood before the bucket `end` in which at least the share `level` of all lines are bad, if it goes on or reaches into
   * the period. The newest bucket may still be filling, so it adds only its bad lines to the verdict, and the earlier ones give the shares.
   */
  #latestAt(level: number, end: number): Flood | null {
    const { timeline, sinceMs = timeline.period.sinceMs } = this.#counts;
    for (let at = 0; at + 1 < this.#filled.length; at += 1) {
      const newest = this.#filled[at] as number;
      if (newest >= end) continue;
      if (timeline.endMsOf(newest) <= sinceMs - BEFORE_PERIOD_MS) break;
      const pauseMs = this.#pauseMsAt(at + 1);
      const length = stretchLengthAt(this.#filled, at + 1, this.#counts, level, pauseMs);
      if (length + 1 < STEADY.youngBucketsMin) continue;
      const known = this.#floodOf(at + 1, at + 1 + length);
      const isYoung = timeline.startMsOf(newest) - timeline.startMsOf(known.first) < MINUTE_MS;
      const isSteady =
        (isYoung || length + 1 >= STEADY.bucketsMin) &&
        this.#bad(known.first, newest) >= STEADY.linesMin &&
        timeline.pauseMsBetween(known.last, newest) <= pauseMs;
      if (!isSteady) continue;
      if (!this.#isTrouble(known, level)) {
        at += Math.floor(SAME_STRETCH * length);
        continue;
      }
      const goesOn = this.#bad(newest, newest) >= level * this.#all(known.last + 1, newest - 1);
      const flood = goesOn ? this.#floodOf(at, at + 1 + length) : known;
      return flood.isOngoing || timeline.endMsOf(flood.last) > sinceMs ? flood : null;
    }
    return null;
  }

  /** The longest flood, unless a later part of it is far worse: then that part has the cause, and the time that people look for. */
  before(end: number): Flood | null {
    let chosen: Flood | null = null;
    for (const level of Object.values(NOISE)) {
      const flood = this.#latestAt(level, end);
      if (flood === null || (chosen?.isOngoing && !flood.isOngoing)) continue;
      if (chosen?.isOngoing !== flood.isOngoing || this.#hasRisen(flood, level, chosen.first)) chosen = flood;
    }
    return chosen;
  }
}

/** The one that goes on, then the long ones, then the short ones, each with the latest first. */
export function floodsIn(counts: Counts, noise: number, accepts: Accepts = () => true): Flood[] {
  if (sumOf(counts.bad) < STEADY.linesMin) return [];
  const { timeline } = counts;
  const floods = new Floods(counts, noise, accepts);
  const found: Flood[] = [];
  while (found.length < FLOODS_MAX) {
    const flood = floods.before(found.at(-1)?.first ?? timeline.length);
    if (flood === null) break;
    found.push(flood);
  }
  const rankOf = (flood: Flood): number => (flood.isOngoing ? 0 : isLong(flood, timeline) ? 1 : 2);
  return found.sort((one, other) => rankOf(one) - rankOf(other));
}
