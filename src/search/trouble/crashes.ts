// Containers that have failed. The cause comes from the run that ended, and never from the next one.
import { grouped } from '../../lib/text.ts';
import { HISTORY_MS, type Period } from '../protocol/types.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import { recurrenceIn } from './episodes.ts';
import { CRASHES, eventsOf, FAILED_RUNS, OWN_LINES, ROLLOUTS, STOP_REASONS, stops } from './events.ts';
import { type Exit, FAILURES, KILLING_MS, LOOP_MS, PROBE_KILLS, type Series, seriesOf } from './exits.ts';
import { type Line, POD_ID_FIELD, RUN_FIELD } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS, type Timeline } from './timeline.ts';
import { limitedFor, REPEATS_MIN, warningIf } from './urgency.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

/** The Event of a crash may be stored before the last lines of its run. */
const SETTLING_MS = 10 * SECOND_MS;
/** The kubelet restarts a container within this time after its first crash. */
const RESTARTING_MS = 30 * SECOND_MS;
/** Crashes repeat if they fall within this time, which has room for three daily ones. */
export const REPEATS_MS = 80 * HOUR_MS;
/** A warning must end while the timeline still has its last crash, so that it can be listed as ended. */
const WARNING_MS_MAX = HISTORY_MS - HOUR_MS;
const FAILED_PROBES = 'stream:=event AND reason:=Unhealthy AND NOT message:Readiness';
const LINES_READ = 60;
const EARLIER_READ = 200;

/** The terms for the container that an Event is about. */
export const containerOf = ({ fields }: Pick<Line, 'fields'>): string[] =>
  (['pod', 'container'] as const).flatMap((name) => (fields[name] ? termOf(name, fields[name]) : []));

/** The last lines of the run that ended with this Event, the oldest first. */
export async function* runOf(scans: Scans, workload: Workload, end: Line): Sliced<Line[]> {
  const terms = [OWN_LINES, ...containerOf(end)];
  for (const name of [POD_ID_FIELD, RUN_FIELD] as const)
    if (end.fields[name]) terms.push(`(${termOf(name, end.fields[name])} OR NOT ${name}:*)`);
  const query = terms.join(' AND ');
  const period = { sinceMs: Math.max(0, end.timeMs - HISTORY_MS), untilMs: end.timeMs + SECOND_MS };
  const lines = yield* scans.newest(LINES_READ, { workload, query, period });
  const oldestMs = lines.at(-1)?.timeMs;
  if (oldestMs === undefined) return [];
  // A long report or a noisy shutdown may follow the error.
  if (lines.length === LINES_READ) {
    const before = { sinceMs: oldestMs - MINUTE_MS, untilMs: oldestMs + 1 };
    const earlierOf = (query: string, period: Period) =>
      scans.newest(EARLIER_READ, { workload, query, period });
    const errors = yield* earlierOf(`${query} AND level:>=error`, before);
    // Lines without a level may be the rest of that error's report.
    const begin = lines.some(({ statesLevel }) => statesLevel)
      ? undefined
      : errors.find((one) => one.statesLevel);
    const report = begin ? yield* earlierOf(query, { ...before, sinceMs: begin.timeMs }) : [];
    for (const line of [...report, ...errors])
      if (!lines.some((one) => one.timeMs === line.timeMs && one.example.offset === line.example.offset))
        lines.push(line);
  }
  lines.reverse();
  const run = end.fields[RUN_FIELD] ?? lines.at(-1)?.fields[RUN_FIELD];
  const isNumbered = lines.every(({ fields }) => fields[RUN_FIELD] !== undefined);
  if (isNumbered && (end.fields[RUN_FIELD] || end.level !== 'error'))
    return lines.filter(({ fields }) => fields[RUN_FIELD] === run);
  // Other shippers do not number the runs, so the run is what lies between two crashes.
  const earlier = yield* scans.timesOf({
    workload,
    query: [CRASHES, ...containerOf(end)].join(' AND '),
    period: { sinceMs: oldestMs - MINUTE_MS, untilMs: end.timeMs },
  });
  return lines.filter(({ timeMs }) => timeMs > (earlier?.lastMs ?? 0) && timeMs <= end.timeMs);
}

/** The failed probe for which the kubelet has killed a container. */
export async function* probeOf(scans: Scans, workload: Workload, kill: Line): Sliced<Cause> {
  const probes = [FAILED_PROBES, ...containerOf(kill)];
  const period = { sinceMs: kill.timeMs - LOOP_MS, untilMs: kill.timeMs + SECOND_MS };
  const [probe = kill] = yield* scans.newest(1, { workload, query: probes.join(' AND '), period });
  return causeOf(probe);
}

type Description = Pick<Finding, 'kind' | 'problem' | 'count' | 'severity' | 'since'> & Cause;

/** What a row says about these exits. `crashes` are the Events of the last two failed runs, the newest first. */
export async function* descriptionOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  exits: readonly Exit[],
  [newest, previous = newest]: readonly [Line, ...Line[]],
): Sliced<Description> {
  const isSettling = timeline.ageMsOf(newest.timeMs) < SETTLING_MS && previous.text === newest.text;
  const crash = isSettling && previous.fields.pod === newest.fields.pod ? previous : newest;
  const [how, detail] = /(?:exited|ran) (with code -?\d+|out of memory)/.exec(crash.text) ?? [];
  const isMixed = new Set(exits.flatMap((exit) => exit.how ?? [])).size > 1;
  const problem = how && isMixed ? `crashed, the last time ${detail}` : (how ?? 'crashed');
  const facts = {
    kind: 'crash',
    problem: `${grouped(exits.length)}× ${problem}`,
    ...countsOf(exits),
  } as const;
  if (crash.fields.reason === 'OOMKilled') return { ...facts, ...causeOf(crash) };
  const [kill] = yield* scans.newest(1, {
    workload,
    query: [PROBE_KILLS, ...containerOf(crash)].join(' AND '),
    period: { sinceMs: crash.timeMs - KILLING_MS, untilMs: crash.timeMs + 1 },
  });
  const cause = kill
    ? yield* probeOf(scans, workload, kill)
    : crashCauseOf(yield* runOf(scans, workload, crash));
  const silent = { cause: crash.error || 'It printed nothing before it ended.', example: crash.example };
  return { ...facts, ...(cause ?? silent) };
}

const countsOf = (exits: readonly Exit[]) => ({
  count: exits.length,
  severity: exits.length,
  since: exits.reduce((sinceMs, { timeMs }) => Math.min(sinceMs, timeMs), Number.POSITIVE_INFINITY),
});

/** For a container that exits with 0, which leaves no failed run. `line` shows its latest restart. */
async function* descriptionOfRestarts(
  scans: Scans,
  workload: Workload,
  exits: readonly Exit[],
  line: Line,
): Sliced<Description> {
  const facts = { kind: 'kubernetes', ...countsOf(exits) } as const;
  const query = [FAILED_PROBES, ...containerOf(line)].join(' AND ');
  const period = { sinceMs: facts.since - LOOP_MS, untilMs: line.timeMs + SECOND_MS };
  const [probe] = yield* scans.newest(1, { workload, query, period });
  if (probe || !line.isPodState)
    return { ...facts, problem: 'restarted by its probe', ...causeOf(probe ?? line) };
  const cause = crashCauseOf(yield* runOf(scans, workload, line)) ?? causeOf(line);
  return { ...facts, problem: 'keeps restarting', ...cause };
}

/** SIGTERM comes from outside, and an exit with 0 may be intended. They count only in a loop, or nearly so. */
const isCrash = ({ how, isForProbe }: Exit): boolean => isForProbe || (how !== undefined && how !== '143');
const hasCrashed = ({ exits, isRelapse }: Series): boolean => isRelapse || exits.some(isCrash);
const isOutOfMemory = ({ last }: Series): boolean => last.how === 'OOMKilled';
/** 137 is the code of SIGKILL. */
const isKill = (one: Series): boolean => isOutOfMemory(one) || one.last.isForProbe || one.last.how === '137';
const isOwnFault = (one: Series): boolean => !one.isOfBoot && !one.isOfStop && hasCrashed(one);

/** The occasions on which a workload crashed, the oldest first. Replicas that lose a dependency exit together, and a loop counts once. */
function occasionsIn(all: readonly Series[]): Series[][] {
  const occasions: Series[][] = [];
  let untilMs = 0;
  for (const series of all.filter(isOwnFault)) {
    if (series.firstMs > untilMs) {
      occasions.push([]);
      untilMs = series.firstMs + MINUTE_MS;
    }
    occasions.at(-1)?.push(series);
    if (series.isLoop) untilMs = Math.max(untilMs, series.last.timeMs);
  }
  return occasions;
}

/**
 * Until when a workload's crashes are a warning, or 0 if they do not repeat. They repeat on the third occasion, or with the second kill.
 * The warning lasts for two more cycles, unless the pod is removed.
 */
function warningEndMsOf(occasions: readonly Series[][]): number {
  const latest = occasions.at(-1) ?? [];
  const newest = latest.at(-1);
  if (newest === undefined || latest.some(({ isLoop }) => isLoop)) return 0;
  const { timeMs, run = 0 } = newest.last;
  const first = occasions.at(-REPEATS_MIN)?.[0];
  if (first !== undefined) {
    const dueMs = timeMs + Math.min(timeMs - first.firstMs, WARNING_MS_MAX);
    return Math.max(timeMs + LOOP_MS, Math.min(dueMs, newest.goneMs));
  }
  // Memory is a container's own, so each kill for it counts. Only the number of the run shows restarts that the log no longer has.
  const kills = isOutOfMemory(newest)
    ? latest.filter(isOutOfMemory).length + Number(run >= newest.pod.ends)
    : 0;
  const isKilledAgain = isKill(newest) && (kills > 1 || occasions.at(-2)?.some(isKill));
  return isKilledAgain ? timeMs + LOOP_MS : 0;
}

/** The series that belong to the same problem as the first. `all` has the one with the newest exit first. */
function problemIn(all: readonly Series[], rolloutMs: number): Series[] {
  let sinceMs = 0;
  return all.filter(({ last, firstMs, untilMs, goneMs }, at) => {
    const wasReplaced = rolloutMs > last.timeMs && rolloutMs <= sinceMs;
    if (wasReplaced || Math.min(untilMs, goneMs) < sinceMs) return false;
    sinceMs = at === 0 ? firstMs : Math.min(sinceMs, firstMs);
    return true;
  });
}

/** Nothing may restart a pod that has no workload. */
async function* staysDown(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  crash: Line,
): Sliced<boolean> {
  if (workload.field !== 'pod' || timeline.ageMsOf(crash.timeMs) < RESTARTING_MS) return false;
  const query = ['stream:=event', 'reason:=Started', ...containerOf(crash)].join(' AND ');
  const period = { ...timeline.period, sinceMs: crash.timeMs - SECOND_MS };
  // A run that fails at once has started in the second of its crash. The Event of a restart in that second has a count.
  const [start] = yield* scans.newest(1, { workload, query, period });
  return !start || (start.timeMs <= crash.timeMs && start.fields.count === undefined);
}

/** A problem has ended with its last failure. If it was listed for long after that, it would leave the period at once. */
export const endedOf = (lastMs: number, endMs: number, timeline: Timeline): Pick<Finding, 'ended'> =>
  endMs >= timeline.period.untilMs ? {} : { ended: endMs - lastMs > 2 * LOOP_MS ? endMs : lastMs };

const newestFirst = (all: readonly Series[]): Series[] =>
  all
    .filter((one) => one.exits.length > 1 || hasCrashed(one))
    .sort((one, other) => other.last.timeMs - one.last.timeMs);

/** The series of the timeline. Earlier ones are read only if they may show that the latest crash is a repeat. */
async function* historyOf(scans: Scans, workload: Workload, { history }: Timeline): Sliced<Series[]> {
  const recent = yield* seriesOf(scans, workload, history);
  const occasions = occasionsIn(recent);
  const newest = occasions.at(-1)?.at(-1);
  if (newest === undefined || newest.isLoop) return recent;
  const sinceMs = newest.last.timeMs - REPEATS_MS;
  const isKnown = occasions.length > REPEATS_MIN || sinceMs >= history.sinceMs;
  return isKnown ? recent : yield* seriesOf(scans, workload, { ...history, sinceMs });
}

async function* examine(scans: Scans, workload: Workload, timeline: Timeline): Sliced<Finding | null> {
  const { sinceMs, untilMs } = timeline.period;
  const history = yield* historyOf(scans, workload, timeline);
  const all = newestFirst(history);
  const [newest] = all;
  if (newest === undefined) return null;
  const lastMs = newest.last.timeMs;
  const occasions = occasionsIn(history.filter(({ last }) => last.timeMs >= lastMs - REPEATS_MS));
  const latestEndMs = (some: readonly Series[]): number =>
    some.reduce((ms, { endMs }) => Math.max(ms, endMs), warningEndMsOf(occasions));
  if (latestEndMs(all) < sinceMs) return null;
  // Other Events have whole seconds, and a crash has the end of its second.
  const events = yield* eventsOf(scans, workload, STOP_REASONS, { sinceMs: lastMs - SECOND_MS + 1, untilMs });
  for (const series of all) {
    const stop = events.findLast((event) => stops(event, series.pod.name));
    if (stop) series.goneMs = Math.min(series.goneMs, stop.timeMs);
  }
  const wanted = {
    workload,
    query: ROLLOUTS,
    period: { ...timeline.history, untilMs: lastMs },
    isWhole: true,
  };
  const problem = problemIn(all, (all.length > 1 && (yield* scans.timesOf(wanted))?.lastMs) || 0);
  const isLoop = problem.some((one) => one.isLoop && one.endMs >= untilMs);
  const repeats = !isLoop && warningEndMsOf(occasions) >= Math.min(untilMs, latestEndMs(problem));
  const own = problem.flatMap((one) => one.exits);
  const repeated = repeats ? occasions.flatMap(([first]) => first?.last ?? []) : [];
  const exits = repeated.length > own.length ? repeated : own;
  const { pod, container, last } = newest;
  const terms = containerOf({ fields: { pod: pod.name ?? '', container } });
  const [line, ...earlier] = yield* scans.newest(2, {
    workload,
    query: [`(${last.how ? FAILED_RUNS : FAILURES})`, ...terms].join(' AND '),
    period: { sinceMs: newest.firstMs - SECOND_MS, untilMs: lastMs + 1 },
  });
  if (line === undefined) return null;
  const description = yield* line.isPodState || line.fields.reason === 'Killing'
    ? descriptionOfRestarts(scans, workload, exits, line)
    : descriptionOf(scans, workload, timeline, exits, [line, ...earlier]);
  const urgency = isLoop
    ? 'critical'
    : warningIf(repeats || (yield* staysDown(scans, workload, timeline, line)));
  // The kubelet at most doubles its wait, so the next crash of a loop is overdue by then.
  const gapMs = lastMs - (newest.exits.at(-2)?.timeMs ?? countsOf(own).since);
  const isOverdue = pod.state !== 'restarting' && timeline.ageMsOf(lastMs) > MINUTE_MS + 2 * gapMs;
  return {
    ...description,
    urgency: limitedFor(workload, line, urgency),
    ...(repeats ? { mayBeKnown: isOverdue } : { isFading: isOverdue }),
    ...endedOf(lastMs, latestEndMs(problem), timeline),
  };
}

/** What the counts show of a workload's crashes. */
export function draftOf(workload: Workload, timeline: Timeline): { draft?: Finding } {
  const episode = recurrenceIn(workload.series.crashes, timeline);
  if (episode === null) return {};
  const { count, first, last } = episode;
  const lastMs = timeline.endMsOf(last);
  // Nothing restarts a failed Job, so it stays broken until a run succeeds.
  const isOngoing = isJob(workload) || timeline.ageMsOf(lastMs) <= LOOP_MS;
  if (!isOngoing && lastMs <= timeline.period.sinceMs) return {};
  const facts = {
    count,
    severity: count,
    since: timeline.startMsOf(first),
    ...(!isOngoing && { ended: lastMs }),
  };
  return { draft: { kind: 'crash', problem: `${grouped(count)}× crashed`, ...facts } };
}

export const crashes: Rule = (workload, timeline) => {
  if (isJob(workload)) return null;
  const { draft } = draftOf(workload, timeline);
  if (draft === undefined && workload.series.failures === undefined) return null;
  return {
    ...(draft ? { draft } : { isUnlikely: true }),
    examine: (scans) => examine(scans, workload, timeline),
  };
};
