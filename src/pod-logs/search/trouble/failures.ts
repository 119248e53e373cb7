// Tells a workload's failures apart, and counts each by itself. Lines of one failure differ in names as well as in numbers, so they are
// grouped by the words that they share. The index can count those words without reading the lines.

import type { CountPlan } from './counter.ts';
import { OWN_LINES } from './events.ts';
import type { LineFilter } from './line-filter.ts';
import type { Line } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import type { Counts } from './steady.ts';
import type { Series, Timeline } from './timeline.ts';
import type { Workload } from './workloads.ts';

export interface Failure {
  /** The newest first. */
  readonly lines: readonly [Line, ...Line[]];
  /** Selects these and all other lines of this failure. */
  readonly filter: LineFilter;
}

const FILTER_WORDS_MAX = 6;
/** Each costs a count of the workload's history. */
const FAILURES_MAX = 3;

function areAlike(one: Line, other: Line): boolean {
  const shared = one.words.filter((word) => other.words.includes(word)).length;
  return 3 * shared >= 2 * Math.max(one.words.length, other.words.length);
}

/** The most frequent ones among lines that `filter` has found. */
export function failuresIn(lines: readonly Line[], filter: LineFilter): Failure[] {
  const groups: [Line, ...Line[]][] = [];
  for (const line of lines) {
    const group = groups.find(([newest]) => areAlike(newest, line));
    if (group === undefined) groups.push([line]);
    else group.push(line);
  }
  groups.sort((one, other) => other.length - one.length);
  return groups.slice(0, FAILURES_MAX).map((group) => {
    const shared = group[0].words.filter((word) => group.every(({ words }) => words.includes(word)));
    return { lines: group, filter: { ...filter, words: shared.slice(0, FILTER_WORDS_MAX) } };
  });
}

/** All of a workload's own lines and the errors among them, from the bucket `first` on, in one scan. Throws CutShort. */
export async function* errorCountsOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  first: number,
): Sliced<Counts> {
  const [all, bad] = [new Uint32Array(timeline.length), new Uint32Array(timeline.length)];
  const { bucketOf } = timeline;
  const adderOf: CountPlan['adderOf'] = (_, [level]) => {
    const isError = level === 'error' || level === 'fatal';
    return (timeMs, count) => {
      const bucket = bucketOf(timeMs);
      (all[bucket] as number) += count;
      if (isError) (bad[bucket] as number) += count;
    };
  };
  const wanted = { workload, query: OWN_LINES, period: timeline.periodOf(first, timeline.length - 1) };
  yield* scans.count(wanted, { fields: ['level'], isAnonymous: true, bucketOf, adderOf });
  return { all, bad, timeline };
}

/** From the bucket `first` on. Throws CutShort. */
export async function* seriesOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  filter: LineFilter,
  first: number,
): Sliced<Series> {
  const series = new Uint32Array(timeline.length);
  const { bucketOf } = timeline;
  const period = timeline.periodOf(first, timeline.length - 1);
  const add = (timeMs: number, count: number): void => {
    (series[bucketOf(timeMs)] as number) += count;
  };
  yield* scans.count(
    { workload, ...filter, period },
    { fields: [], isAnonymous: true, bucketOf, adderOf: () => add },
  );
  return series;
}
