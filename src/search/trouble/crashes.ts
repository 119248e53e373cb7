// Containers that have failed. The cause comes from the run that ended, and never from the next one.
import type { Urgency } from '../../contract/trouble.ts';
import { grouped } from '../../lib/text.ts';
import { HISTORY_MS } from '../protocol/types.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import { recurrenceIn } from './episodes.ts';
import {
  CRASHES,
  eventsOf,
  FAILED_RUNS,
  isProbeKill,
  OWN_LINES,
  ROLLOUTS,
  STOP_REASONS,
  stops,
} from './events.ts';
import { areSpread, type Exit, exitsOf, LOOP_MS, latestOf, Series } from './exits.ts';
import { isJobDeleted, runsOf, urgencyOfAttempts, withUnfinished } from './jobs.ts';
import { type Line, POD_ID_FIELD, RUN_FIELD } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { States } from './states.ts';
import { MINUTE_MS, SECOND_MS, type Timeline } from './timeline.ts';
import { limitedFor } from './urgency.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

/** The Event of a crash may be stored before the last lines of its run. */
const SETTLING_MS = 10 * SECOND_MS;
/** From a failed probe to the end of the container, with the usual grace period. */
const KILLING_MS = MINUTE_MS;
/** The kubelet restarts a container within this time after its first crash. */
const RESTARTING_MS = 30 * SECOND_MS;
const LINES_READ = 60;
const EARLIER_ERRORS_READ = 200;

/** The terms for the container that an Event is about. */
export const containerOf = ({ fields }: Line): string[] =>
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
    lines.push(
      ...(yield* scans.newest(EARLIER_ERRORS_READ, {
        workload,
        query: `${query} AND level:>=error`,
        period: before,
      })),
    );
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
  const probes = ['stream:=event', 'reason:=Unhealthy', 'NOT message:Readiness', ...containerOf(kill)];
  const period = { sinceMs: kill.timeMs - LOOP_MS, untilMs: kill.timeMs + SECOND_MS };
  const [probe = kill] = yield* scans.newest(1, { workload, query: probes.join(' AND '), period });
  return causeOf(probe);
}

export async function* causeOfCrash(
  scans: Scans,
  workload: Workload,
  crash: Line,
  kill?: Line,
): Sliced<Cause> {
  if (crash.fields.reason === 'OOMKilled') return causeOf(crash);
  if (kill !== undefined) return yield* probeOf(scans, workload, kill);
  const printed = crashCauseOf(yield* runOf(scans, workload, crash));
  return printed ?? { cause: crash.error || 'It printed nothing before it ended.', example: crash.example };
}

/** SIGTERM from outside. */
export const isInterruption = ({ fields }: Line): boolean => fields.exit_code === '143';

export function howOf({ text }: Line, isMixed: boolean): string {
  const [how, detail] = /(?:exited|ran) (with code -?\d+|out of memory)/.exec(text) ?? [];
  if (how === undefined) return 'crashed';
  return isMixed ? `crashed, the last time ${detail}` : how;
}

/** What the exits of one problem show. */
interface Tally extends Pick<Finding, 'count' | 'since'> {
  readonly urgency: Urgency;
  /** They had different codes. */
  readonly isMixed: boolean;
  readonly hasEnded: boolean;
}

const countsOf = (exits: readonly Exit[]) => ({
  count: exits.length,
  since: exits.reduce((sinceMs, { timeMs }) => Math.min(sinceMs, timeMs), Number.POSITIVE_INFINITY),
  isMixed: new Set(exits.map(({ how }) => how)).size > 1,
});

interface Evidence {
  readonly draft: Finding;
  readonly newest: Line;
  readonly states: States;
  /** Whether the pod of this exit is gone or has recovered. */
  readonly isOver: (exit: Series['last']) => boolean;
}

async function* tallyOfJob(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { draft, newest }: Evidence,
): Sliced<Tally> {
  const runs = yield* runsOf(scans, workload, timeline, newest.timeMs);
  const sinceMs = Math.min(Math.max(draft.since, runs.sinceMs), newest.timeMs);
  const containers = yield* exitsOf(scans, workload, { ...timeline.period, sinceMs });
  const exits = containers?.flatMap((container) => container.exits);
  const counts = exits ? countsOf(exits) : { ...draft, isMixed: true };
  const urgency = yield* urgencyOfAttempts(scans, workload, timeline, {
    runs: yield* withUnfinished(scans, workload, timeline, runs, exits ?? []),
    attempts: counts.count,
    newest,
  });
  return { ...counts, urgency, hasEnded: yield* isJobDeleted(scans, workload, timeline) };
}

/** For a container whose earlier exits are not known, as after an outage of the watcher, or that nothing restarts. */
async function* urgencyOfLast(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  crash: Line,
): Sliced<Urgency> {
  const period = { ...timeline.period, sinceMs: crash.timeMs - SECOND_MS };
  const queryOf = (term: string): string => ['stream:=event', term, ...containerOf(crash)].join(' AND ');
  if (Number(crash.fields[RUN_FIELD]) >= 2) {
    const query = queryOf('reason:=BackOff AND level:warn');
    const recent = { ...period, sinceMs: crash.timeMs - LOOP_MS };
    if ((yield* scans.timesOf({ workload, query, period: recent })) !== null) return 'critical';
  }
  if (workload.field !== 'pod' || timeline.ageMsOf(crash.timeMs) < RESTARTING_MS) return 'none';
  // A run that fails at once has started in the second of its crash. The Event of a restart in that second has a count.
  const [start] = yield* scans.newest(1, { workload, query: queryOf('reason:=Started'), period });
  return start && (start.timeMs > crash.timeMs || start.fields.count !== undefined) ? 'none' : 'warning';
}

async function* tallyOfService(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { draft, newest, states, isOver }: Evidence,
): Sliced<Tally> {
  const period = { ...timeline.period, sinceMs: draft.since };
  const containers = yield* exitsOf(scans, workload, period);
  if (containers === null)
    return {
      ...draft,
      isMixed: true,
      urgency: 'critical',
      hasEnded: draft.ended !== undefined || isOver(newest),
    };
  const rollouts =
    containers.length > 1 ? yield* scans.timesOf({ workload, query: ROLLOUTS, period, isWhole: true }) : null;
  const rolloutMs = rollouts?.lastMs ?? 0;
  const all = containers.map(({ fields, exits }) => new Series(fields, exits));
  const latest = latestOf(
    all,
    ({ last }, sinceMs) => states.of(last) === 'deleted' || (rolloutMs > last.timeMs && rolloutMs <= sinceMs),
  );
  const exits = latest.flatMap((series) => series.exits);
  const active = latest.filter(
    ({ last, holdsMs }) => !isOver(last) && timeline.ageMsOf(last.timeMs) <= holdsMs,
  );
  const urgencies = active.map(({ urgency }) => urgency);
  let urgency = urgencies.includes('critical')
    ? 'critical'
    : yield* urgencyOfLast(scans, workload, timeline, newest);
  // An operator may replace each pod after its first exit. A rollout may have brought the fix.
  const ends = all
    .map(({ last }) => last)
    .filter(({ timeMs }) => timeMs > rolloutMs && newest.timeMs - timeMs <= 2 * LOOP_MS);
  const recurs = urgencies.includes('warning') || areSpread(exits) || areSpread(ends);
  if (urgency === 'none' && recurs) urgency = 'warning';
  return { ...countsOf(exits), urgency, hasEnded: active.length === 0 };
}

async function* examine(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  draft: Finding,
): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const period = { sinceMs: draft.since, untilMs };
  const [newest, previous = newest] = yield* scans.newest(2, { workload, query: FAILED_RUNS, period });
  if (newest === undefined || previous === undefined) return null;
  const isSettling = timeline.ageMsOf(newest.timeMs) < SETTLING_MS && previous.text === newest.text;
  const crash = isSettling && previous.fields.pod === newest.fields.pod ? previous : newest;
  const reasons = isJob(workload) ? ['Killing', 'Completed'] : STOP_REASONS;
  const events = yield* eventsOf(scans, workload, reasons, { sinceMs: crash.timeMs - KILLING_MS, untilMs });
  // Other Events have whole seconds, and a crash has the end of its second.
  const later = events.filter(({ timeMs }) => timeMs > newest.timeMs - SECOND_MS);
  if (later.some(({ fields }) => fields.reason === 'Completed')) return null;
  const isOwn = (event: Line): boolean => `${containerOf(event)}` === `${containerOf(crash)}`;
  const kill = events.find((event) => isProbeKill(event) && isOwn(event) && event.timeMs <= crash.timeMs);
  const isRepeated = previous.timeMs !== newest.timeMs && previous.fields.pod === newest.fields.pod;
  if (isInterruption(newest) && (previous === newest || isInterruption(previous)))
    if (!isRepeated && kill === undefined && !isJob(workload)) return null;
  const states = yield* States.read(scans, workload, timeline, draft.since);
  const isOver = (one: Series['last']): boolean =>
    states.isOver(one) || later.some((event) => stops(event, one.fields.pod));
  const tallyOf = isJob(workload) ? tallyOfJob : tallyOfService;
  const evidence = { draft, newest, states, isOver };
  const { count, since, isMixed, urgency, hasEnded } = yield* tallyOf(scans, workload, timeline, evidence);
  return {
    kind: 'crash',
    problem: `${grouped(count)}× ${howOf(crash, isMixed)}`,
    count,
    severity: count,
    urgency: limitedFor(workload, newest, urgency),
    // The kubelet at most doubles its wait, so the next crash of a loop is overdue by then.
    isFading:
      !isJob(workload) &&
      states.of(newest) !== 'restarting' &&
      timeline.ageMsOf(newest.timeMs) >
        MINUTE_MS + 2 * (newest.timeMs - (isRepeated ? previous.timeMs : since)),
    since,
    ...(hasEnded && { ended: newest.timeMs }),
    ...(yield* causeOfCrash(scans, workload, crash, kill)),
  };
}

export const crashes: Rule = (workload, timeline) => {
  const episode = recurrenceIn(workload.series.crashes, timeline);
  if (episode === null) return null;
  const { count, first, last, meanGapMs } = episode;
  const lastMs = timeline.endMsOf(last);
  // Nothing restarts a failed Job, so it stays broken until a run succeeds.
  const isOngoing =
    isJob(workload) || timeline.ageMsOf(lastMs) <= Math.max(LOOP_MS, count > 2 ? 2 * meanGapMs : 0);
  const mayGoOn = isOngoing || (count > 1 && timeline.ageMsOf(lastMs) <= 2 * LOOP_MS);
  if (!mayGoOn && lastMs <= timeline.period.sinceMs) return null;
  const draft: Finding = {
    kind: 'crash',
    problem: `${grouped(count)}× crashed`,
    count,
    severity: count,
    since: timeline.startMsOf(first),
    ...(!isOngoing && { ended: lastMs }),
  };
  return { draft, examine: (scans) => examine(scans, workload, timeline, draft) };
};
