// What the Events of a Job or a CronJob say about its runs. A failed attempt is retried, so only a Job that has given up has failed.
import type { Urgency } from '../../contract/trouble.ts';
import { CRASHES, eventsOf, stops } from './events.ts';
import type { Exit } from './exits.ts';
import type { Line } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import { STATES, States } from './states.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS, type Timeline } from './timeline.ts';
import type { Workload } from './workloads.ts';

/** The reasons with which the Job controller gives up. */
export const JOB_FAILURES = [
  'BackoffLimitExceeded',
  'DeadlineExceeded',
  'PodFailurePolicy',
  'FailedIndexes',
  'MaxFailedIndexesExceeded',
];
/** A CronJob keeps failing after so many failed Jobs in a row, or after two that are so far apart. */
const STREAK = { jobs: 3, ms: HOUR_MS } as const;
/** Long enough for the previous run of a daily CronJob. */
const STREAK_HISTORY_MS = 50 * HOUR_MS;
/** The Job controller waits up to six minutes before a retry. */
const RETRY_MS = 7 * MINUTE_MS;
/** By default, a Job gives up after seven attempts. One with a higher limit may never do so. */
const ATTEMPTS_MAX = 10;
/** A Job's last attempt may end this long after the Job has given up. */
const ENDING_MS = MINUTE_MS;
const OVERDUE_MS = 10 * SECOND_MS;
const DELETIONS_READ = 50;

export interface Runs {
  /** The Jobs that have failed since one succeeded, the newest first. */
  readonly failures: readonly Line[];
  /** Earlier attempts belong to a run that has succeeded, or to an earlier Job with the same name. */
  readonly sinceMs: number;
}

/** `attemptMs` is when the newest failed attempt ended. */
export async function* runsOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  attemptMs = 0,
): Sliced<Runs> {
  const reasons = ['Completed', ...JOB_FAILURES];
  const isCron = workload.kind === 'CronJob';
  const isBoundary = ({ fields, timeMs }: Line): boolean =>
    fields.reason === 'Completed' || (!isCron && timeMs < attemptMs - ENDING_MS);
  const { sinceMs, untilMs } = timeline.history;
  const events = yield* eventsOf(scans, workload, reasons, timeline.history);
  if (isCron && events.length === 1 && !events.some(isBoundary)) {
    const earlier = { sinceMs: Math.min(sinceMs, untilMs - STREAK_HISTORY_MS), untilMs: sinceMs };
    events.push(...(yield* eventsOf(scans, workload, reasons, earlier)));
  }
  const boundary = events.find(isBoundary);
  const since = boundary ? events.slice(0, events.indexOf(boundary)) : events;
  const byJob = Map.groupBy(since, ({ fields, timeMs }) => fields.object ?? timeMs);
  return {
    failures: Array.from(byJob.values(), ([newest]) => newest as Line),
    // Other Events have whole seconds, and a crash has the end of its second.
    sinceMs: boundary ? boundary.timeMs + SECOND_MS : 0,
  };
}

/** Adds the Jobs that had a failed attempt, and that their CronJob deleted before they succeeded or gave up, as the policy `Replace` does. */
export async function* withUnfinished(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  runs: Runs,
  exits: readonly Exit[],
): Sliced<Runs> {
  if (workload.kind !== 'CronJob') return runs;
  const query = 'stream:=event AND reason:=SuccessfulDelete AND message:"Deleted job"';
  const period = timeline.history;
  const deletions = yield* scans.newest(DELETIONS_READ, { workload, query, period, isWhole: true });
  // A CronJob also deletes old Jobs that have finished.
  const earliestMs = Math.max(runs.sinceMs - SECOND_MS, period.untilMs - STREAK_HISTORY_MS);
  const counted = new Set(runs.failures.map(({ fields }) => fields.object));
  const failures = [...runs.failures];
  for (const deletion of deletions) {
    // The name of a Job ends with the minute for which it was scheduled. Kubernetes drops many Events of a busy CronJob, so that of its creation may be missing.
    const [, name, minute] = /Deleted job (\S+-(\d+))$/.exec(deletion.text) ?? [];
    const startMs = Number(minute) * MINUTE_MS;
    const hasFailed = exits.some(({ timeMs }) => timeMs >= startMs && timeMs <= deletion.timeMs);
    if (!hasFailed || startMs < earliestMs || counted.has(`Job/${name}`)) continue;
    counted.add(`Job/${name}`);
    failures.push(deletion);
  }
  return { ...runs, failures: failures.sort((one, other) => other.timeMs - one.timeMs) };
}

/** For a workload whose newest Job has failed. */
export function urgencyOfFailed({ kind }: Workload, { failures }: Runs): Urgency {
  const spanMs = (failures[0]?.timeMs ?? 0) - (failures.at(-1)?.timeMs ?? 0);
  return kind === 'Job' || failures.length >= STREAK.jobs || spanMs >= STREAK.ms ? 'critical' : 'warning';
}

/** `attempts` is the number of failed attempts, and `newest` is the Event of the last one. */
export async function* urgencyOfAttempts(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { runs, attempts, newest }: { runs: Runs; attempts: number; newest: Line },
): Sliced<Urgency> {
  if (runs.failures.length > 0) return urgencyOfFailed(workload, runs);
  if (timeline.ageMsOf(newest.timeMs) > RETRY_MS) {
    const period = { ...timeline.period, sinceMs: newest.timeMs - SECOND_MS };
    const retries = yield* eventsOf(scans, workload, ['SuccessfulCreate', 'Started'], period);
    // The Event of the failure is missing. An attempt may have started in the second in which it failed.
    if (!retries.some(({ timeMs, fields }) => timeMs > newest.timeMs || fields.pod !== newest.fields.pod))
      return urgencyOfFailed(workload, runs);
  }
  return attempts >= ATTEMPTS_MAX ? 'warning' : 'none';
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
  return timeline.ageMsOf(latest.timeMs) > latest.timeMs - previous.timeMs + OVERDUE_MS;
}
