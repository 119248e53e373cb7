// Containers that have failed. The cause comes from the run that ended, and never from the next one.
import { grouped } from '../../lib/text.ts';
import { HISTORY_MS } from '../protocol/types.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import { recurrenceIn } from './episodes.ts';
import { CRASHES, eventsOf, isProbeKill, OWN_LINES, STOP_REASONS, stops } from './events.ts';
import { type Line, POD_ID_FIELD, RUN_FIELD } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { STATES, States } from './states.ts';
import { MINUTE_MS, SECOND_MS, type Timeline } from './timeline.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

/** The kubelet waits up to five minutes before a restart, and forgets a crash after ten minutes of running. */
const LOOP_MS = 12 * MINUTE_MS;
/** The Event of a crash may be stored before the last lines of its run. */
const SETTLING_MS = 10 * SECOND_MS;
/** From a failed probe to the end of the container, with the usual grace period. */
const KILLING_MS = MINUTE_MS;
const LINES_READ = 60;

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
      ...(yield* scans.newest(1, { workload, query: `${query} AND level:>=error`, period: before })),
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

async function* causeOfCrash(scans: Scans, workload: Workload, crash: Line, kill?: Line): Sliced<Cause> {
  if (crash.fields.reason === 'OOMKilled') return causeOf(crash);
  if (kill !== undefined) return yield* probeOf(scans, workload, kill);
  const printed = crashCauseOf(yield* runOf(scans, workload, crash));
  return printed ?? { cause: crash.error || 'It printed nothing before it ended.', example: crash.example };
}

/** SIGTERM from outside, or the restart of a node. */
const isInterruption = ({ fields }: Line): boolean =>
  fields.exit_code === '143' || /Unknown$/.test(fields.reason ?? '');

function howOf({ text }: Line): string {
  return /exited with code -?\d+|ran out of memory/.exec(text)?.[0] ?? 'crashed';
}

/** Whether a failed Job or CronJob is gone. Only the deletion of its failed pods shows that, and those are also deleted for other reasons. */
export async function* isJobDeleted(scans: Scans, workload: Workload, timeline: Timeline): Sliced<boolean> {
  if (workload.series.states === undefined) return false;
  const period = timeline.history;
  const query = `${CRASHES} OR ${STATES} AND NOT pod_state:=deleted`;
  const [failure] = yield* scans.newest(1, { workload, query, period, isWhole: true });
  if (failure === undefined) return false;
  const states = yield* States.read(scans, workload, timeline, failure.timeMs);
  if (states.of(failure) !== 'deleted') return false;
  const events = yield* eventsOf(scans, workload, ['SuccessfulCreate', 'SuccessfulDelete'], period);
  // A Job that gives up deletes its running pods itself.
  if (workload.kind === 'Job')
    return !events.some((event) => stops(event, failure.fields.pod) || event.timeMs > failure.timeMs);
  // A CronJob may discard its failed Jobs, so it is gone only if its next one is overdue.
  const [latest, previous] = events.filter(({ text }) => text.includes('Created job'));
  if (latest === undefined || previous === undefined) return false;
  return timeline.ageMsOf(latest.timeMs) > latest.timeMs - previous.timeMs + SETTLING_MS;
}

async function* examine(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  draft: Finding,
): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const period = { sinceMs: draft.since, untilMs };
  const [newest, previous = newest] = yield* scans.newest(2, { workload, query: CRASHES, period });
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
  const isOver = isJob(workload)
    ? yield* isJobDeleted(scans, workload, timeline)
    : [newest, previous].every(
        (one) => states.isOver(one) || later.some((event) => stops(event, one.fields.pod)),
      );
  const firstBucket = timeline.bucketOf(draft.since);
  const first = yield* scans.timesOf({
    workload,
    query: CRASHES,
    period: timeline.periodOf(firstBucket, firstBucket),
  });
  return {
    ...draft,
    problem: `${grouped(draft.count)}× ${howOf(crash)}`,
    // The kubelet at most doubles its wait, so the next crash of a loop is overdue by then.
    isFading:
      !isJob(workload) &&
      states.of(newest) !== 'restarting' &&
      timeline.ageMsOf(newest.timeMs) >
        MINUTE_MS + 2 * (newest.timeMs - (isRepeated ? previous.timeMs : draft.since)),
    since: first?.firstMs ?? draft.since,
    ...((isOver || draft.ended !== undefined) && { ended: newest.timeMs }),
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
  if (!isOngoing && lastMs <= timeline.period.sinceMs) return null;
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
