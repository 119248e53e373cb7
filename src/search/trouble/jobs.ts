// What the Events of a Job or a CronJob say about its runs. A failed attempt is retried, so only a Job that has given up has failed.
import type { Urgency } from '../../contract/trouble.ts';
import { causeOf } from './cause.ts';
import { descriptionOf, draftOf, endedOf } from './crashes.ts';
import { CRASHES, eventsOf, FAILED_RUNS, JOB_FAILURES, stops } from './events.ts';
import { type Exit, seriesOf } from './exits.ts';
import { type Line, POD_ID_FIELD } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { STATES } from './states.ts';
import { HOUR_MS, MINUTE_MS, SECOND_MS, type Timeline } from './timeline.ts';
import { findingOf } from './warnings.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

/** A failed Job alerts for this long even if it is deleted or the next one succeeds, so that Alertmanager notifies of it. */
const NOTICE_MS = 15 * MINUTE_MS;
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
const NEVER = Number.POSITIVE_INFINITY;

interface Runs {
  /** The Jobs that have failed since one succeeded, the newest first. */
  readonly failures: readonly Line[];
  /** Earlier attempts belong to a run that has succeeded, or to an earlier Job with the same name. */
  readonly sinceMs: number;
}

const OUTCOMES = ['Completed', ...JOB_FAILURES];
const isSuccess = ({ fields }: Line): boolean => fields.reason === 'Completed';

/** As of the failure or the failed attempt at `atMs`. `outcomes` are those of the timeline, the newest first. */
async function* runsOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  outcomes: readonly Line[],
  atMs: number,
): Sliced<Runs> {
  const isCron = workload.kind === 'CronJob';
  const isBoundary = (event: Line): boolean =>
    isSuccess(event) || (!isCron && event.timeMs < atMs - ENDING_MS);
  const { sinceMs, untilMs } = timeline.history;
  const events = outcomes.filter((event) => !isSuccess(event) || event.timeMs < atMs);
  if (isCron && events.length === 1 && !events.some(isBoundary)) {
    const earlier = { sinceMs: Math.min(sinceMs, untilMs - STREAK_HISTORY_MS), untilMs: sinceMs };
    events.push(...(yield* eventsOf(scans, workload, OUTCOMES, earlier)));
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
async function* withUnfinished(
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
function urgencyOfFailed({ kind }: Workload, { failures }: Runs): Urgency {
  const spanMs = (failures[0]?.timeMs ?? 0) - (failures.at(-1)?.timeMs ?? 0);
  return kind === 'Job' || failures.length >= STREAK.jobs || spanMs >= STREAK.ms ? 'critical' : 'warning';
}

/** `attempts` is the number of failed attempts, and `newest` is the Event of the last one. */
async function* urgencyOfAttempts(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { runs, attempts, newest }: { runs: Runs; attempts: number; newest: Line },
): Sliced<Urgency> {
  if (runs.failures.length > 0) return urgencyOfFailed(workload, runs);
  if (timeline.ageMsOf(newest.timeMs) > RETRY_MS) {
    const period = { ...timeline.period, sinceMs: newest.timeMs - SECOND_MS };
    const retries = yield* eventsOf(scans, workload, ['SuccessfulCreate', 'Started', 'Suspended'], period);
    // The Event of the failure is missing. An attempt may have started in the second in which it failed.
    if (!retries.some(({ timeMs, fields }) => timeMs > newest.timeMs || fields.pod !== newest.fields.pod))
      return urgencyOfFailed(workload, runs);
  }
  return attempts >= ATTEMPTS_MAX ? 'warning' : 'none';
}

/** When a failed Job or CronJob was deleted. Only the deletion of its failed pods shows that, and those are also deleted for other reasons. */
async function* deletionMsOf(
  scans: Scans,
  workload: Workload,
  { history: period }: Timeline,
): Sliced<number> {
  if (workload.series.states === undefined) return NEVER;
  const newestOf = (query: string) => scans.newest(1, { workload, query, period, isWhole: true });
  const [failure] = yield* newestOf(`${CRASHES} OR ${STATES} AND NOT pod_state:(deleted OR down OR up)`);
  const id = failure?.fields[POD_ID_FIELD];
  if (failure === undefined || id === undefined) return NEVER;
  const [deletion] = yield* newestOf(`${STATES} AND pod_state:=deleted AND ${termOf(POD_ID_FIELD, id)}`);
  if (deletion === undefined) return NEVER;
  const events = yield* eventsOf(scans, workload, ['SuccessfulCreate', 'SuccessfulDelete'], period);
  // A Job that gives up deletes its running pods itself.
  if (workload.kind === 'Job')
    return events.some((event) => stops(event, failure.fields.pod) || event.timeMs > failure.timeMs)
      ? NEVER
      : deletion.timeMs;
  // A CronJob may discard its failed Jobs, so it is gone only if its next one is overdue.
  const [latest, previous] = events.filter(({ text }) => text.includes('Created job'));
  if (latest === undefined || previous === undefined) return NEVER;
  return Math.max(deletion.timeMs, 2 * latest.timeMs - previous.timeMs + OVERDUE_MS);
}

async function* examine(scans: Scans, workload: Workload, timeline: Timeline): Sliced<Finding | null> {
  const { history } = timeline;
  const [failure] = yield* eventsOf(scans, workload, JOB_FAILURES, history);
  const [attempt] = yield* scans.newest(1, { workload, query: FAILED_RUNS, period: history });
  if (failure === undefined && attempt === undefined) return null;
  const noticeEndMs = failure ? failure.timeMs + NOTICE_MS : 0;
  const atMs = Math.max(failure?.timeMs ?? 0, attempt && noticeEndMs < history.untilMs ? attempt.timeMs : 0);
  const outcomes = yield* eventsOf(scans, workload, OUTCOMES, history);
  // Many later successes displace the first of them, and the earlier outcomes.
  const oldestMs = outcomes.at(-1)?.timeMs ?? 0;
  const earlier = { ...history, untilMs: Math.min(oldestMs, atMs + NOTICE_MS) };
  if (oldestMs > atMs) outcomes.push(...(yield* eventsOf(scans, workload, OUTCOMES, earlier)));
  // Other Events have whole seconds, and a crash has the end of its second.
  const success = outcomes.findLast((event) => isSuccess(event) && event.timeMs > atMs - SECOND_MS);
  const overMs = Math.min(success?.timeMs ?? NEVER, yield* deletionMsOf(scans, workload, timeline));
  const endMs = Math.max(noticeEndMs, overMs);
  if (endMs < timeline.period.sinceMs) return null;
  const failed = yield* runsOf(scans, workload, timeline, outcomes, atMs);
  const period = {
    sinceMs: Math.min(Math.max(history.sinceMs, failed.sinceMs), atMs),
    untilMs: Math.min(history.untilMs, atMs + ENDING_MS),
  };
  const exits = (yield* seriesOf(scans, workload, period)).flatMap((one) =>
    one.exits.filter(({ how }) => how),
  );
  const runs = yield* withUnfinished(scans, workload, timeline, failed, exits);
  const [newest, ...previous] = yield* scans.newest(2, { workload, query: FAILED_RUNS, period });
  if (newest !== undefined)
    return {
      ...(yield* descriptionOf(scans, workload, timeline, exits, [newest, ...previous])),
      urgency: yield* urgencyOfAttempts(scans, workload, timeline, { runs, attempts: exits.length, newest }),
      ...endedOf(newest.timeMs, endMs, timeline),
    };
  if (failure === undefined) return null;
  const since = (runs.failures.at(-1) ?? failure).timeMs;
  const facts = { count: runs.failures.length, since, urgency: urgencyOfFailed(workload, runs) };
  return { ...findingOf('the Job failed', facts, causeOf(failure)), ...endedOf(atMs, endMs, timeline) };
}

export const jobs: Rule = (workload, timeline) =>
  isJob(workload) && (workload.series.crashes || workload.series.warnings)
    ? { ...draftOf(workload, timeline), examine: (scans) => examine(scans, workload, timeline) }
    : null;
