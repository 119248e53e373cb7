// Containers that fail again after running for hours, as with a slow memory leak. The other rules take each failure for a single one.
import { grouped } from '../../lib/text.ts';
import { HISTORY_MS, type Period } from '../protocol/types.ts';
import { causeOfCrash, containerOf, howOf, isInterruption, probeOf } from './crashes.ts';
import { filledIn } from './episodes.ts';
import { CRASHES, eventsOf, FAILED_RUNS, isProbeKill, LOST_RUNS, STOP_REASONS, stops } from './events.ts';
import { LOOP_MS, Series } from './exits.ts';
import { type Line, POD_ID_FIELD, RUN_FIELD } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { States } from './states.ts';
import { SECOND_MS, sumOf, type Timeline } from './timeline.ts';
import { BOOT_MS } from './urgency.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

const FAILURES_READ = 50;
const KILLINGS = 'stream:=event AND reason:=Killing';
export const PROBE_KILLS = `${KILLINGS} AND message:probe`;

const howEndedOf = ({ fields }: Line): string => `${fields.reason} ${fields.exit_code}`;
/** 137 is the code of SIGKILL. */
const isKill = (line: Line): boolean =>
  line.fields.reason === 'OOMKilled' || line.fields.exit_code === '137' || isProbeKill(line);

/** `lines` are the failures of one container in `period`, the newest first. */
async function* wasKilledBefore(
  scans: Scans,
  workload: Workload,
  lines: readonly Line[],
  period: Period,
): Sliced<boolean> {
  const newest = lines[0] as Line;
  if (lines.some((line) => isKill(line) && newest.timeMs - line.timeMs > LOOP_MS)) return true;
  // Only the number of the run shows the restarts before the period. Their reason is not known.
  const runs = Number(newest.fields[RUN_FIELD]) + 1;
  if (newest.fields.reason !== 'OOMKilled' || !(runs > lines.length)) return false;
  const query = [CRASHES, ...containerOf(newest)].join(' AND ');
  return runs > ((yield* scans.timesOf({ workload, query, period }))?.count ?? 0);
}

/** Leaves out the failures while the node was booting. `lines` are as for `wasKilledBefore`. */
async function* withoutBoots(
  scans: Scans,
  workload: Workload,
  lines: readonly Line[],
  period: Period,
): Sliced<Line[]> {
  // An init container runs again after a boot, although only the other containers were lost.
  const query = `${LOST_RUNS} AND ${termOf('pod', lines[0]?.fields.pod ?? '')}`;
  const losses = yield* scans.newest(FAILURES_READ, { workload, query, period, isWhole: true });
  return lines.filter(
    ({ timeMs }) => !losses.some((loss) => timeMs >= loss.timeMs && timeMs - loss.timeMs <= BOOT_MS),
  );
}

async function* isPodGone(scans: Scans, workload: Workload, timeline: Timeline, line: Line): Sliced<boolean> {
  const { pod = '' } = line.fields;
  const period = { ...timeline.period, sinceMs: line.timeMs - SECOND_MS };
  if ((yield* States.read(scans, workload, timeline, period.sinceMs)).of(line) === 'deleted') return true;
  // After hours, the Events of other pods may have displaced its own from the newest ones.
  const query = `${KILLINGS} AND ${termOf('pod', pod)}`;
  const events = [
    ...(yield* scans.newest(1, { workload, query, period, isWhole: true })),
    ...(yield* eventsOf(scans, workload, STOP_REASONS, period)),
  ];
  return events.some((event) => stops(event, pod));
}

/** `lines` are as for `wasKilledBefore`. */
async function* findingOfContainer(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  lines: readonly Line[],
  period: Period,
): Sliced<Finding | null> {
  const [newest] = lines;
  if (newest === undefined) return null;
  const { urgency, holdsMs, exits, firstMs } = new Series(
    newest.fields,
    lines.map((line) => ({ timeMs: line.timeMs, how: howEndedOf(line) })),
  );
  // A crash loop is left to the other rules.
  if (urgency === 'critical' || timeline.ageMsOf(newest.timeMs) > holdsMs) return null;
  const recurs =
    urgency === 'warning' || (isKill(newest) && (yield* wasKilledBefore(scans, workload, lines, period)));
  if (!recurs || (yield* isPodGone(scans, workload, timeline, newest))) return null;
  const own = yield* withoutBoots(scans, workload, lines, period);
  if (own.length < lines.length) return yield* findingOfContainer(scans, workload, timeline, own, period);
  const count = exits.length;
  const common = { count, severity: count, urgency: 'warning', since: firstMs, mayBeKnown: true } as const;
  if (isProbeKill(newest)) {
    const cause = yield* probeOf(scans, workload, newest);
    return { kind: 'kubernetes', problem: 'restarted by its probe', ...common, ...cause };
  }
  const isMixed = exits.some(({ how }) => how !== howEndedOf(newest));
  const cause = yield* causeOfCrash(scans, workload, newest);
  return { kind: 'crash', problem: `${grouped(count)}× ${howOf(newest, isMixed)}`, ...common, ...cause };
}

async function* examine(scans: Scans, workload: Workload, timeline: Timeline): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const period = { sinceMs: untilMs - HISTORY_MS, untilMs };
  const newestOf = (query: string) => scans.newest(FAILURES_READ, { workload, query, period });
  // A kill for a probe has the better cause, and leaves no failed run if the program then exits with 0.
  const kills = workload.series.probeKills ? yield* newestOf(PROBE_KILLS) : [];
  const exits = workload.series.failedRuns ? yield* newestOf(FAILED_RUNS) : [];
  const containers = Map.groupBy(
    [...kills.filter(isProbeKill), ...exits.filter((line) => !isInterruption(line))],
    (line) => `${isProbeKill(line)} ${line.fields[POD_ID_FIELD]} ${containerOf(line)}`,
  );
  for (const lines of containers.values()) {
    const finding = yield* findingOfContainer(scans, workload, timeline, lines, period);
    if (finding !== null) return finding;
  }
  return null;
}

/** Whether the counts have a recent failure, or enough pauses between failures that the next one may be yet to come. */
export function mayRecur(counts: Workload['series']['crashes'], timeline: Timeline): boolean {
  if (counts === undefined) return false;
  const { untilMs } = timeline.period;
  if (sumOf(counts, timeline.bucketOf(untilMs - LOOP_MS)) > 0) return true;
  const buckets = filledIn(counts);
  const pausesMs = buckets
    .slice(1)
    .map((earlier, at) => timeline.endMsOf(buckets[at] as number) - timeline.startMsOf(earlier))
    .filter((pauseMs) => pauseMs > LOOP_MS);
  const ageMs = timeline.ageMsOf(timeline.endMsOf(buckets[0] ?? 0));
  return pausesMs.length > 1 && ageMs <= 2 * Math.max(...pausesMs);
}

export const relapses: Rule = (workload, timeline) => {
  const { failedRuns, probeKills } = workload.series;
  return !isJob(workload) && (mayRecur(failedRuns, timeline) || mayRecur(probeKills, timeline))
    ? { isUnlikely: true, examine: (scans) => examine(scans, workload, timeline) }
    : null;
};
