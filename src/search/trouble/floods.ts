// Programs that run but fail at their work: one error, or one other line that speaks of a failure, repeats steadily.
import { grouped } from '../../lib/text.ts';
import { commonCauseOf, isClientsFault, isOutage, isTransient, speaksOfFailure } from './cause.ts';
import { filledIn } from './episodes.ts';
import { OWN_LINES } from './events.ts';
import { failuresIn, seriesOf } from './failures.ts';
import type { LineFilter } from './line-filter.ts';
import type { Line } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { type Counts, type Flood, floodIn, NOISE } from './steady.ts';
import { HOUR_MS, MINUTE_MS, sumOf, type Timeline } from './timeline.ts';
import type { Workload } from './workloads.ts';

const ERRORS = { query: `${OWN_LINES} AND level:>=error` };
export const COMPLAINTS = { query: `${OWN_LINES} AND (level:warn OR NOT level:>=trace)`, onlyFailures: true };
export const LINES_READ = 20;
/** All workloads' complaints are counted for this long. It takes so many buckets with one to count a workload's earlier ones. */
export const RECENT_COMPLAINTS = { ms: 15 * MINUTE_MS, bucketsMin: 3 } as const;
/** A quiet program may write nothing but its users' mistakes. So fewer errors count only if their text speaks of a failure. */
const PER_MINUTE_MIN = 2;

export const percentOf = (share: number): string =>
  share < 0.01 ? 'under 1%' : `${Math.round(100 * share)}%`;

export function draftOf(kind: Finding['kind'], problem: string, flood: Flood, timeline: Timeline): Finding {
  const { count, share, first, last, isOngoing } = flood;
  const since = timeline.startMsOf(first);
  return {
    kind,
    problem,
    count,
    severity: share,
    since,
    ...(!isOngoing && { ended: timeline.endMsOf(last) }),
  };
}

/** The time of a flood's first line. */
export async function* beginOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { first }: Flood,
  filter: LineFilter,
): Sliced<number> {
  const times = yield* scans.timesOf({ workload, ...filter, period: timeline.periodOf(first, first) });
  return times?.firstMs ?? timeline.startMsOf(first);
}

export const mostly = (lines: readonly Line[], test: (line: Line) => boolean): boolean =>
  2 * lines.filter(test).length >= lines.length;

function noiseOf(lines: readonly Line[]): number {
  if (mostly(lines, isClientsFault)) return Number.POSITIVE_INFINITY;
  if (mostly(lines, isOutage)) return NOISE.outage;
  if (mostly(lines, isTransient)) return NOISE.routine;
  return mostly(lines, ({ hasTrace }) => hasTrace) ? NOISE.trace : NOISE.other;
}

function linesDraftOf(filter: LineFilter, flood: Flood, timeline: Timeline): Finding {
  const problem = `${grouped(flood.count)} ${filter === ERRORS ? 'errors' : 'failures'}, ${percentOf(flood.share)} of lines`;
  return {
    ...draftOf('errors', problem, flood, timeline),
    ...(filter === ERRORS && { term: 'level:>=error' }),
  };
}

/** The failures that make up much of the sample. If each error is worded differently, all count as one. */
function candidatesIn(sample: readonly Line[], filter: LineFilter) {
  const frequent = failuresIn(sample, filter).filter(
    ({ lines }) => lines.length >= Math.max(2, sample.length / 5),
  );
  if (frequent.length === 0 && sample.length > 0 && filter === ERRORS)
    return [{ lines: sample, filter, noise: NOISE.routine }];
  return frequent.map((failure) => ({ ...failure, noise: noiseOf(failure.lines) }));
}

/** Most workloads have some steady warning, and to count all of those for a day would take too long. */
function isNoiseSince(first: number, counts: Counts, noise: number): boolean {
  const all = counts.all.slice().fill(0, 0, first);
  return sumOf(counts.bad) < noise * sumOf(all) && floodIn({ ...counts, all }, noise) === null;
}

/** `counts` has the lines that `filter` finds. The newest ones of `stretch` show which failures to count. */
async function* examine(
  scans: Scans,
  workload: Workload,
  counts: Counts,
  filter: LineFilter,
  stretch: Pick<Flood, 'first' | 'last' | 'isOngoing'>,
): Sliced<Finding | null> {
  const { timeline } = counts;
  const areErrors = filter === ERRORS;
  const period = timeline.periodOf(stretch.first, stretch.last);
  const newest = yield* scans.newest(LINES_READ, { workload, ...filter, period });
  const countedFrom = timeline.bucketOf(period.untilMs - HOUR_MS);
  for (const failure of candidatesIn(areErrors ? newest : newest.filter(speaksOfFailure), filter)) {
    const { lines, noise } = failure;
    if (areErrors && floodIn(counts, noise)?.isOngoing !== stretch.isOngoing) continue;
    let bad = yield* seriesOf(scans, workload, timeline, failure.filter, countedFrom);
    // The summaries have given all errors of the history. Before its last hour, those stand in for one failure's.
    if (areErrors) bad.set(counts.bad.subarray(0, countedFrom));
    else if (isNoiseSince(countedFrom, { ...counts, bad }, noise)) continue;
    else bad = yield* seriesOf(scans, workload, timeline, failure.filter, 0);
    const flood = floodIn({ ...counts, bad }, noise);
    if (flood === null || flood.last < countedFrom || (stretch.isOngoing && !flood.isOngoing)) continue;
    if (flood.perMinute < PER_MINUTE_MIN && !mostly(lines, speaksOfFailure)) continue;
    const since = yield* beginOf(scans, workload, timeline, flood, failure.filter);
    return { ...linesDraftOf(filter, flood, timeline), since, ...commonCauseOf(lines) };
  }
  return null;
}

export const errors: Rule = (workload, timeline) => {
  const { errors: bad, lines: all } = workload.series;
  if (bad === undefined || all === undefined) return null;
  const counts = { bad, all, timeline };
  const high = floodIn(counts, NOISE.other);
  const low = high?.isOngoing ? null : floodIn(counts, NOISE.outage);
  const floods = [low?.isOngoing ? low : null, high].filter((flood) => flood !== null);
  if (floods.length === 0) return null;
  return {
    ...(high && high.perMinute >= PER_MINUTE_MIN && { draft: linesDraftOf(ERRORS, high, timeline) }),
    async *examine(scans) {
      for (const flood of floods) {
        const finding = yield* examine(scans, workload, counts, ERRORS, flood);
        if (finding !== null) return finding;
      }
      return null;
    },
  };
};

export const complaints: Rule = (workload, timeline) => {
  const { complaints: bad, lines: all } = workload.series;
  if (bad === undefined || all === undefined) return null;
  const counts = { bad, all, timeline };
  const first = timeline.bucketOf(timeline.period.untilMs - RECENT_COMPLAINTS.ms);
  const isSlow =
    filledIn(bad).length >= RECENT_COMPLAINTS.bucketsMin && sumOf(bad) >= NOISE.other * sumOf(all, first);
  if (!isSlow && !floodIn(counts, 0)?.isOngoing) return null;
  return {
    examine: (scans) =>
      examine(scans, workload, counts, COMPLAINTS, { first, last: timeline.length - 1, isOngoing: true }),
  };
};
