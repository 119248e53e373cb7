// Programs that run but fail at their work: one error, or one other line that speaks of a failure, repeats steadily.
import { grouped } from '../../../common/lib/text.ts';
import type { Period } from '../protocol/types.ts';
import { commonCauseOf, isClientsFault, isOutage, isTransient, speaksOfFailure } from './cause.ts';
import { CRASHES, OWN_LINES, STATES } from './events.ts';
import { errorCountsOf, type Failure, failuresIn, seriesOf } from './failures.ts';
import type { LineFilter } from './line-filter.ts';
import type { Line } from './lines.ts';
import { type Finding, type Rule, SAME_TROUBLE_MS } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { type Counts, type Flood, floodsIn, NOISE } from './steady.ts';
import { mayFlood } from './suspects.ts';
import { BEFORE_PERIOD_MS, HOUR_MS, SECOND_MS, type Series, sumOf, type Timeline } from './timeline.ts';
import { isJob, type Workload } from './workloads.ts';

const ERRORS = { query: `${OWN_LINES} AND level:>=error` };
export const COMPLAINTS = { query: `${OWN_LINES} AND (level:warn OR NOT level:>=trace)`, onlyFailures: true };
export const LINES_READ = 20;
/** Each of the sampled lines may come from another replica. */
const EXITS_READ = 5 * LINES_READ;
/** Each costs a read of some lines. */
const SAMPLES_MAX = 6;
/** A quiet program may write nothing but its users' mistakes. So fewer errors count only if their text speaks of a failure. */
const PER_MINUTE_MIN = 2;

/** The first bucket in which every workload's complaints are counted. To count them for a day would take too long. */
export const complaintsFromOf = ({ period, bucketOf }: Timeline): number =>
  bucketOf(period.untilMs - HOUR_MS);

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

/**
 * A flood that began with a crash loop, and whose newest `lines` all come from runs that have failed, is that loop's output. The watcher
 * knows whether the loop goes on. If the flood waited for another line, the alert would fire for minutes after a rollback.
 */
export async function* endedIfOfLoop(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  flood: Flood,
  lines: readonly Line[],
): Sliced<Flood> {
  if (!flood.isOngoing || isJob(workload) || workload.series.crashes === undefined) return flood;
  const sinceMs = timeline.startMsOf(flood.first);
  const wanted = { workload, period: { ...timeline.period, sinceMs }, isWhole: true };
  const [record] = yield* scans.newest(1, { ...wanted, query: `${STATES} AND problem_kind:=crash` });
  const { count, since = '', run_end: lastExit = '' } = record?.fields ?? {};
  const isOfLoop =
    Number(count) > 1 &&
    Date.parse(since) < sinceMs + SAME_TROUBLE_MS &&
    Date.parse(lastExit) + SECOND_MS > timeline.startMsOf(flood.last);
  if (!isOfLoop) return flood;
  const exits = yield* scans.newest(EXITS_READ, { ...wanted, query: CRASHES });
  const isOfFailedRun = ({ fields: { pod, container }, timeMs }: Line): boolean =>
    exits.some(
      (exit) => exit.fields.pod === pod && exit.fields.container === container && exit.timeMs >= timeMs,
    );
  return { ...flood, isOngoing: !lines.every((line) => line.timeMs < sinceMs || isOfFailedRun(line)) };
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

interface Candidate extends Pick<Failure, 'filter'> {
  readonly lines: readonly Line[];
  readonly noise: number;
}

/** The failures that make up much of the sample. If each error is worded differently, all count as one. */
async function* candidatesIn(
  scans: Scans,
  workload: Workload,
  filter: LineFilter,
  period: Period,
): Sliced<Candidate[]> {
  const newest = yield* scans.newest(LINES_READ, { workload, ...filter, period });
  const sample = filter === ERRORS ? newest : newest.filter(speaksOfFailure);
  const frequent = failuresIn(sample, filter).filter(
    ({ lines }) => lines.length >= Math.max(2, sample.length / 5),
  );
  if (frequent.length === 0 && sample.length > 0 && filter === ERRORS)
    return [{ lines: sample, filter, noise: NOISE.routine }];
  return frequent.map((failure) => ({ ...failure, noise: noiseOf(failure.lines) }));
}

/** The times whose newest lines show which failures to count: those of the floods of all failures together, the ongoing ones first. */
function samplesIn(counts: Counts): { period: Period; mayGoOn: boolean }[] {
  const floods = [NOISE.outage, NOISE.trace, NOISE.other]
    .flatMap((noise) => floodsIn(counts, noise))
    .sort((one, other) => Number(other.isOngoing) - Number(one.isOngoing));
  const byEnd = new Map(floods.map(({ first, last }) => [last, counts.timeline.periodOf(first, last)]));
  return Array.from(byEnd, ([last, period]) => ({
    period,
    mayGoOn: floods.some((one) => one.last === last && one.isOngoing),
  }));
}

/** Such a suspect waits for the others, so that floods that are over do not take the time of problems that go on. */
const seemsOver = (census: Counts): boolean => !floodsIn(census, NOISE.outage)[0]?.isOngoing;

/** `census` has the lines that `filter` finds, from the bucket `from` on. */
async function* examine(
  scans: Scans,
  workload: Workload,
  census: Counts,
  filter: LineFilter,
  from: number,
  hasRow: boolean,
): Sliced<Finding | null> {
  const areErrors = filter === ERRORS;
  const { fine: timeline, fineFrom } = census.timeline;
  // A flood at the start of the census has some of its lines before it.
  const recentFrom = areErrors
    ? fineFrom
    : timeline.bucketOf(census.timeline.startMsOf(from) - BEFORE_PERIOD_MS);
  const recent = timeline.periodOf(recentFrom, timeline.length - 1);
  // If no time stands out, the newest lines show which failures there are, and how much of them is noise.
  const isEven = !mayFlood(census, Number.POSITIVE_INFINITY, from);
  let usual: Candidate[] | undefined;
  if (isEven && floodsIn(census, NOISE.outage).length > 0) {
    usual = yield* candidatesIn(scans, workload, filter, recent);
    if (!usual.some(({ noise }) => mayFlood(census, noise, from))) return null;
  }
  /** Before the bucket `first`, the census stands in. */
  async function* counted(lines: LineFilter, first: number, earlier?: Series): Sliced<Series> {
    const series = yield* seriesOf(scans, workload, timeline, lines, first);
    if (earlier) series.set(earlier.subarray(0, first));
    return series;
  }
  const { all, bad: ofErrors } = yield* errorCountsOf(scans, workload, timeline, fineFrom);
  all.set(census.all.subarray(0, fineFrom));
  if (areErrors) ofErrors.set(census.bad.subarray(0, fineFrom));
  const counts = { bad: areErrors ? ofErrors : yield* counted(filter, recentFrom), all, timeline };
  // Other lines shorten the usual gap, and so the pause that ends a flood. One failure can therefore outlast the flood of all failures
  // together, which must be examined even if it ended before the period.
  const together = { ...counts, sinceMs: Math.min(recent.sinceMs, timeline.period.sinceMs) };
  const tried = new Set<string>();
  let ended: Finding | null = null;
  const samples = samplesIn(counts);
  // A slow flood of complaints has too few lines in the time that was counted.
  const isSlow = !areErrors && sumOf(counts.bad) >= NOISE.other * sumOf(all, recentFrom);
  if (isSlow && samples.length === 0) samples.push({ period: recent, mayGoOn: true });
  samples.push(...samplesIn(together).filter(({ period }) => period.untilMs <= timeline.period.sinceMs));
  for (const { period, mayGoOn } of samples.slice(0, isEven ? 1 : SAMPLES_MAX)) {
    if (!mayGoOn && !isSlow && (hasRow || ended !== null)) break;
    for (const { lines, noise, filter: own } of usual ??
      (yield* candidatesIn(scans, workload, filter, period))) {
      const key = `${noise} ${own.words}`;
      if (tried.has(key) || (areErrors && floodsIn(together, noise).length === 0)) continue;
      tried.add(key);
      const first = areErrors ? Math.min(fineFrom, timeline.bucketOf(period.untilMs - HOUR_MS)) : recentFrom;
      let bad = yield* counted(own, first, areErrors ? census.bad : undefined);
      if (!areErrors) {
        // Most workloads have some steady warning, and to count all of those for a day would take too long.
        const isRepeated = isSlow || floodsIn({ ...counts, bad }, NOISE.outage).length > 0;
        if (!isRepeated || !mayFlood({ ...counts, bad }, noise, first)) continue;
        bad = yield* counted(own, 0);
      }
      const isTelling = mostly(lines, speaksOfFailure);
      const [found] = floodsIn(
        { ...counts, bad },
        noise,
        (one) => isTelling || one.perMinute >= PER_MINUTE_MIN,
      );
      const flood = found && (yield* endedIfOfLoop(scans, workload, timeline, found, lines));
      if (flood === undefined || (ended !== null && !flood.isOngoing)) continue;
      const since = yield* beginOf(scans, workload, timeline, flood, own);
      const finding = { ...linesDraftOf(filter, flood, timeline), since, ...commonCauseOf(lines) };
      if (flood.isOngoing) return finding;
      ended = finding;
    }
  }
  return ended;
}

export const errors: Rule = (workload, timeline) => {
  const { errors: bad, lines: all } = workload.series;
  if (bad === undefined || all === undefined) return null;
  const counts = { bad, all, timeline };
  if (!mayFlood(counts, NOISE.outage)) return null;
  const [high] = floodsIn(counts, NOISE.other, ({ perMinute }) => perMinute >= PER_MINUTE_MIN);
  return {
    ...(high && { draft: linesDraftOf(ERRORS, high, timeline) }),
    isUnlikely: seemsOver(counts),
    examine: (scans, hasRow) => examine(scans, workload, counts, ERRORS, 0, hasRow),
  };
};

export const complaints: Rule = (workload, timeline) => {
  const { complaints: bad, lines: all } = workload.series;
  if (bad === undefined || all === undefined) return null;
  const counts = { bad, all, timeline };
  const from = complaintsFromOf(timeline);
  if (!mayFlood(counts, NOISE.outage, from)) return null;
  return {
    isUnlikely: seemsOver(counts),
    examine: (scans, hasRow) => examine(scans, workload, counts, COMPLAINTS, from, hasRow),
  };
};
