// Finds a *flood* in a workload's counts: a failure that repeats steadily, and is more than the workload's usual noise.
import { filledIn } from './episodes.ts';
import { MINUTE_MS, type Series, sumOf, type Timeline } from './timeline.ts';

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
  /** A quiet program may write only errors for a while, but a server that fails all requests has an outage. */
  readonly areRequests?: boolean;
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
  /** One that is over was trouble only if it lasted so long. */
  endedMsMin: 5 * MINUTE_MS,
} as const;
/** So many of the requests have failed for so long. That is trouble even after it has ended. */
const OUTAGE = { shareMin: 0.9, msMin: MINUTE_MS } as const;

/** Whether nearly all is bad. The first and the last bucket do not count, since they also have the time around the flood. */
export const isTotal = ({ bad, all }: Counts, { first, last }: Pick<Flood, 'first' | 'last'>): boolean =>
  sumOf(bad, first + 1, last - 1) >= OUTAGE.shareMin * sumOf(all, first + 1, last - 1);

/** `filled` has the newest bucket first. The usual gap is one of the shorter ones, so that the time between two bursts is a pause. */
function longestPauseMsOf(filled: readonly number[], timeline: Timeline): number {
  const gapsMs = filled
    .slice(1)
    .map((bucket, at) => timeline.endMsOf(filled[at] as number) - timeline.endMsOf(bucket))
    .sort((one, other) => one - other);
  const usualMs = gapsMs[Math.floor((gapsMs.length - 1) / 3)] ?? 0;
  return Math.min(STEADY.pauseMsMax, Math.max(STEADY.pauseMsMin, STEADY.gaps * usualMs));
}

/** Of the stretches that end with the bucket `last`, the one whose bad lines exceed `share` the most. Gives its buckets with bad lines. */
function stretchTo(last: number, { bad, all, timeline }: Counts, share: number, pauseMs: number): number[] {
  const buckets: number[] = [];
  const best = { excess: 0, length: 0 };
  let excess = 0;
  for (let bucket = last; bucket >= 0 && excess >= 0; bucket -= 1) {
    if (timeline.pauseMsBetween(bucket, buckets.at(-1) ?? last) > pauseMs) break;
    excess += (bad[bucket] as number) - share * (all[bucket] as number);
    if (bad[bucket] === 0) continue;
    buckets.push(bucket);
    if (excess >= best.excess) Object.assign(best, { excess, length: buckets.length });
  }
  const stretch = buckets.slice(0, best.length);
  // A flood that begins late in a bucket has a low share there.
  const before = (stretch.at(-1) ?? 0) - 1;
  return bad[before] && !bad[before - 1] ? [...stretch, before] : stretch;
}

/** `buckets` are those with failures, the newest first. A few must be neighbours, or they are separate bursts on an idle server. */
function isOutageIn(counts: Counts, buckets: readonly number[]): boolean {
  const first = buckets.at(-1) as number;
  const last = buckets[0] as number;
  const isDense = buckets.length >= Math.min(STEADY.bucketsMin, last - first + 1);
  const isLong = counts.timeline.pauseMsBetween(first, last) >= OUTAGE.msMin;
  return counts.areRequests === true && isDense && isLong && isTotal(counts, { first, last });
}

/** The latest steady stretch in which at least `share` of all lines are bad, if it goes on or reaches into the period. */
function steadyIn(counts: Counts, filled: readonly number[], share: number): Flood | null {
  const { bad, all, timeline } = counts;
  for (const [at, last] of filled.entries()) {
    const ageMs = timeline.ageMsOf(timeline.endMsOf(last));
    const isInPeriod = timeline.endMsOf(last) > timeline.period.sinceMs;
    if (!isInPeriod && ageMs > STEADY.pauseMsMax) return null;
    if ((bad[last] as number) < share * (all[last] as number)) continue;
    const pauseMs = longestPauseMsOf(filled.slice(at, at + STEADY.linesMin), timeline);
    // A failure that came back had not ended, so an earlier pause may be longer.
    const buckets = stretchTo(last, counts, share, Math.min(2 * pauseMs, STEADY.pauseMsMax));
    if (buckets.length < STEADY.youngBucketsMin) continue;
    const first = buckets.at(-1) as number;
    const count = sumOf(bad, first, last);
    const lengthMs = timeline.endMsOf(last) - timeline.startMsOf(first);
    const isOngoing = ageMs - timeline.lagMs < Math.min(pauseMs, lengthMs);
    const isYoung = isOngoing && lengthMs <= MINUTE_MS;
    const isSteady = isYoung || buckets.length >= STEADY.bucketsMin;
    const isOutage = isOutageIn(counts, buckets);
    const wasLong = isInPeriod && (isOutage || lengthMs >= STEADY.endedMsMin);
    if (count < STEADY.linesMin || !(isSteady || isOutage) || !(isOngoing || wasLong)) continue;
    const total = Math.max(count, sumOf(all, first, last));
    return { first, last, count, share: count / total, perMinute: (count * MINUTE_MS) / lengthMs, isOngoing };
  }
  return null;
}

/** Of the bad lines from the bucket `from` up to `first`. The share has two more, since a few lines without a bad one say little. */
function earlierOf({ bad, all, timeline }: Counts, first: number, from = 0) {
  const begin = Math.min(first, Math.max(from, all.findIndex(Boolean)));
  const count = sumOf(bad, begin, first - 1);
  const minutes = (timeline.startMsOf(first) - timeline.startMsOf(begin)) / MINUTE_MS;
  return { share: (count + 2) / sumOf(all, begin, first - 1), perMinute: count && count / minutes };
}

/** The longest flood, unless a later part of it is far worse: then that part has the cause, and the time that people look for. */
export function floodIn(counts: Counts, noise: number): Flood | null {
  if (sumOf(counts.bad) < STEADY.linesMin) return null;
  const filled = filledIn(counts.bad);
  let chosen: Flood | null = null;
  for (const share of Object.values(NOISE)) {
    const flood = steadyIn(counts, filled, share);
    if (flood === null || (chosen?.isOngoing && !flood.isOngoing)) continue;
    // Among many good lines, a failure every few minutes is no flood.
    if (flood.share < NOISE.other && flood.perMinute < 1) continue;
    const earlier = earlierOf(counts, flood.first, chosen?.first);
    const factor = share >= Math.max(noise, NOISE.other) ? RISEN.aboveNoise : RISEN.withinNoise;
    // A share also rises when the other lines get fewer.
    const hasRisen =
      flood.share >= factor * earlier.share && flood.perMinute >= RISEN.aboveNoise * earlier.perMinute;
    const isAlwaysHigh = sumOf(counts.bad, 0, flood.last) >= noise * sumOf(counts.all, 0, flood.last);
    // Noise just below its limit exceeds it now and then by chance.
    const isHigh = share > noise || (share === noise && isAlwaysHigh);
    if (hasRisen || (chosen === null && isHigh)) chosen = flood;
  }
  return chosen;
}
