// Tells from the census whether a workload may have had a flood. Its buckets widen with age and can hide a flood, so this test is lenient.
// It only decides which workloads are counted again in narrow buckets, where floods are judged.
import { type Counts, NOISE, STEADY } from './steady.ts';
import { BEFORE_PERIOD_MS, FINE_MS, filledIn, MINUTE_MS, summerOf } from './timeline.ts';

/** A wide bucket dilutes a flood, so this part of a limit is enough. */
const LENIENCE = 0.5;
/** Bad lines stand out if they exceed the usual number by this factor, and by so many of its standard deviations. */
const UNUSUAL = { factor: 1.5, deviations: 4 } as const;

/** The bad lines were counted from the bucket `from` on. A flood that began before it needs fewer of them. */
export function mayFlood({ bad, all, timeline }: Counts, noise: number, from = 0): boolean {
  const [badIn, allIn] = [summerOf(bad), summerOf(all)];
  const end = timeline.length - 1;
  /** It errs on the high side, since a few lines say little. */
  const shareIn = (first: number, last: number): number =>
    (badIn(first, last) + Math.sqrt(badIn(first, last)) + 2) / allIn(first, last);
  /** The lines of a bucket that a flood surely has, if it begins or ends there. */
  const edgeOf = (bucket: number): number =>
    allIn(bucket, bucket) * Math.min(1, FINE_MS / (timeline.endMsOf(bucket) - timeline.startMsOf(bucket)));

  function standsOut(first: number, last: number): boolean {
    const count = badIn(first, last);
    const isCut = from > 0 && timeline.pauseMsBetween(from, first) < STEADY.pauseMsMax;
    if (count < (isCut ? STEADY.youngBucketsMin : STEADY.linesMin)) return false;
    const least = edgeOf(first) + allIn(first + 1, last - 1) + edgeOf(last);
    const isRare = count * MINUTE_MS < timeline.pauseMsBetween(first, last) || count < STEADY.linesMin;
    if (count < (isRare ? LENIENCE * NOISE.other : NOISE.outage) * least) return false;
    if (count >= LENIENCE * noise * allIn(count < STEADY.linesMin ? from : first, last)) return true;
    const usual = Math.min(shareIn(from, first - 1), shareIn(last + 1, end)) * allIn(first, last);
    return (
      count >= Math.max(STEADY.linesMin, UNUSUAL.factor * usual, usual + UNUSUAL.deviations * usual ** 0.5)
    );
  }

  const filled = filledIn(bad);
  for (const [at, last] of filled.entries()) {
    if (timeline.endMsOf(last) <= timeline.period.sinceMs - BEFORE_PERIOD_MS) break;
    for (let older = at, later = last; older < filled.length; older += 1) {
      const first = filled[older] as number;
      if (timeline.pauseMsBetween(first, later) > STEADY.pauseMsMax) break;
      if (standsOut(first, last)) return true;
      later = first;
    }
  }
  return false;
}
