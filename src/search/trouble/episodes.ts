// Finds the latest *episode* in a workload's counts: a stretch of time in which the same trouble kept occurring.
import { MINUTE_MS, type Series, sumOf, type Timeline } from './timeline.ts';

export interface Episode {
  /** Its first and its last bucket. */
  readonly first: number;
  readonly last: number;
  readonly count: number;
}

/** A pause ends an episode of Events if it is longer than this, and than so many of the pauses after it. */
const EVENTS_PAUSE = { ms: 35 * MINUTE_MS, factor: 3, msMax: 180 * MINUTE_MS } as const;

/** The buckets that have any, the newest first. */
export function filledIn(series: Series): number[] {
  const filled: number[] = [];
  for (let bucket = series.length - 1; bucket >= 0; bucket -= 1)
    if (series[bucket] !== 0) filled.push(bucket);
  return filled;
}

/** The latest Events that follow each other without an unusual pause. */
export function recurrenceIn(series: Series | undefined, timeline: Timeline): Episode | null {
  const buckets = series ? filledIn(series) : [];
  if (series === undefined || buckets.length === 0) return null;
  let length = 1;
  let longestMs = 0;
  for (; length < buckets.length; length += 1) {
    const pauseMs = timeline.pauseMsBetween(buckets[length] as number, buckets[length - 1] as number);
    const usualMs = length === 1 ? EVENTS_PAUSE.msMax : EVENTS_PAUSE.factor * longestMs;
    if (pauseMs > Math.max(EVENTS_PAUSE.ms, usualMs)) break;
    longestMs = Math.max(longestMs, pauseMs);
  }
  const [first, last] = [buckets[length - 1] as number, buckets[0] as number];
  return { first, last, count: sumOf(series, first, last) };
}
