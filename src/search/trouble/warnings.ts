// Kubernetes' warnings that still hold, such as an image that cannot be pulled. A healthy rollout has warnings too, but they stop soon,
// or a later Event shows that the pod has got past them. Where the watcher records the states of pods, those decide instead (stuck.ts).
import { grouped } from '../../lib/text.ts';
import type { Period } from '../protocol/types.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import type { CountPlan } from './counter.ts';
import { containerOf, isJobDeleted, probeOf, runOf } from './crashes.ts';
import { type Episode, recurrenceIn } from './episodes.ts';
import { eventsOf, isProbeKill, STOP_REASONS, stops } from './events.ts';
import { HAS_STATES_FIELD, type Line } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { States } from './states.ts';
import { MINUTE_MS, SECOND_MS, type Timeline } from './timeline.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

/** The kubelet repeats DNSConfigForming for every pod of a node that has many name servers. */
export const WARNINGS = 'stream:=event AND level:warn AND NOT reason:=DNSConfigForming';
const WARNINGS_READ = 30;
/** While a cause lasts, the kubelet repeats its warning every five minutes, and the scheduler every 30. */
const REPEATED_MS = { kubelet: 12 * MINUTE_MS, any: 35 * MINUTE_MS } as const;
/** A new pod often waits this long for its node or its volume. */
const WAITING_MS = 30 * SECOND_MS;
const RECURRING = { countMin: 5, spanMsMin: 2 * MINUTE_MS, meanGapMsMax: 6 * MINUTE_MS } as const;

interface Meaning {
  readonly reasons: RegExp;
  readonly problem: string;
  /** One such warning holds until an Event with this reason follows. Other warnings count only if they recur. */
  readonly until?: string;
  /** The state of a pod shows whether it holds. */
  readonly hasState?: true;
}

const MEANINGS: readonly Meaning[] = [
  { reasons: /^(?:BackoffLimit|Deadline)Exceeded$/, problem: 'the Job failed', until: 'Completed' },
  { reasons: /^FailedCreate$/, problem: 'cannot create pods', until: 'SuccessfulCreate' },
  { reasons: /^FailedScheduling$/, problem: 'cannot be scheduled', until: 'Scheduled', hasState: true },
  {
    reasons: /^(?:Failed(?:Mount|AttachVolume|CreatePodSandBox)?|ErrImageNeverPull|InspectFailed)$/,
    problem: 'cannot start',
    until: 'Started',
    hasState: true,
  },
  { reasons: /^Evicted$/, problem: 'was evicted', until: 'Started' },
  { reasons: /^BackOff$/, problem: 'keeps restarting', hasState: true },
  { reasons: /^(?:Unhealthy|ProbeError)$/, problem: 'fails its probe', hasState: true },
  { reasons: /^/, problem: 'Kubernetes warns' },
];
const PROGRESS_REASONS = [...new Set(MEANINGS.flatMap(({ until }) => until ?? []))];

const meaningOfReason = (reason: string): Meaning =>
  MEANINGS.find(({ reasons }) => reasons.test(reason)) as Meaning;
const meaningOf = ({ fields }: Line): Meaning => meaningOfReason(fields.reason ?? '');

/** How long a warning can hold without a repeat. */
function holdsMsOf({ until }: Meaning): number {
  if (until === undefined) return RECURRING.meanGapMsMax;
  if (until === 'Completed') return Number.POSITIVE_INFINITY;
  return until === 'Started' ? REPEATED_MS.kubelet : REPEATED_MS.any;
}

/** `warnings` have one reason and one object, the newest first. `events` are those of progress and of removal. */
function stillHolds(warnings: readonly Line[], events: readonly Line[], timeline: Timeline): boolean {
  const newest = warnings[0] as Line;
  const { pod, container, reason } = newest.fields;
  const firstMs = (warnings.at(-1) as Line).timeMs;
  const ageMs = timeline.ageMsOf(newest.timeMs);
  if (ageMs > holdsMsOf(meaningOf(newest))) return false;
  const { until } = meaningOf(newest);
  // Probes go on failing while a pod shuts down.
  const isRemoved = events.some((event) => event.timeMs >= newest.timeMs - MINUTE_MS && stops(event, pod));
  if (isRemoved && reason !== 'Evicted') return false;
  if (until === undefined) {
    const spanMs = newest.timeMs - firstMs;
    const recent = warnings.filter(
      ({ timeMs }) => newest.timeMs - timeMs <= RECURRING.countMin * RECURRING.meanGapMsMax,
    );
    const isLasting =
      recent.length >= RECURRING.countMin &&
      (spanMs >= RECURRING.spanMsMin || warnings.length === WARNINGS_READ);
    return isLasting && ageMs <= spanMs;
  }
  const isPast = events.some(
    ({ timeMs, fields }) =>
      timeMs >= newest.timeMs &&
      fields.reason === until &&
      fields.pod === pod &&
      (container === undefined || fields.container === container),
  );
  if (isPast || until === 'Completed') return !isPast;
  // A warning about a container is no matter of waiting.
  return container !== undefined || timeline.ageMsOf(firstMs) >= WAITING_MS;
}

function isSettledByStates(warning: Line, states: States): boolean {
  const state = states.of(warning);
  if (state === 'deleted') return true;
  return meaningOf(warning).hasState === true && (state ?? warning.fields[HAS_STATES_FIELD]) !== undefined;
}

export function findingOf(problem: string, count: number, since: number, cause: Cause): Finding {
  const counted = count === 0 ? '' : `, ${grouped(count)} ${count === 1 ? 'warning' : 'warnings'}`;
  return { kind: 'kubernetes', problem: problem + counted, count, severity: count, since, ...cause };
}

/** `fallback` is shown if no warning names the image that is missing. */
export async function* causeOfWarning(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  warning: Line,
  fallback = warning,
): Sliced<Cause> {
  // A program that ends with the code 0 leaves no crash.
  if (warning.fields.reason === 'BackOff')
    return crashCauseOf(yield* runOf(scans, workload, warning)) ?? causeOf(warning);
  if (!/Error: (?:ErrImage|ImagePull|InvalidImage)\w+$/.test(warning.text)) return causeOf(warning);
  // The kubelet repeats this one far more often than the one that names the image.
  const query = `stream:=event AND ${[...containerOf(warning), 'message:image'].join(' AND ')}`;
  for (const term of ['level:warn', 'reason:=BackOff']) {
    const [named] = yield* scans.newest(1, {
      workload,
      query: `${query} AND ${term}`,
      period: timeline.history,
    });
    if (named !== undefined) return causeOf(named);
  }
  return causeOf(fallback);
}

/** Asks only the index whether any warning can still hold. In a working cluster, most workloads have some that cannot. */
async function* mayHold(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  period: Period,
): Sliced<boolean> {
  let may = false;
  const adderOf: CountPlan['adderOf'] = (_, [reason]) => {
    // A failed probe may have had its container killed.
    const holdsMs = reason === 'Unhealthy' ? REPEATED_MS.kubelet : holdsMsOf(meaningOfReason(reason ?? ''));
    return (timeMs) => {
      may ||= timeline.ageMsOf(timeMs) <= holdsMs;
    };
  };
  yield* scans.count(
    { workload, query: WARNINGS, period },
    { fields: ['reason'], bucketOf: (timeMs) => timeMs, adderOf },
  );
  return may;
}

async function* examine(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { first, last }: Episode,
): Sliced<Finding | null> {
  const period = timeline.periodOf(first, last);
  if (!(yield* mayHold(scans, workload, timeline, period))) return null;
  const warnings = yield* scans.newest(WARNINGS_READ, { workload, query: WARNINGS, period });
  const oldest = warnings.at(-1);
  if (oldest === undefined) return null;
  const since = { ...timeline.period, sinceMs: oldest.timeMs - MINUTE_MS };
  const events = yield* eventsOf(scans, workload, [...PROGRESS_REASONS, ...STOP_REASONS], since);
  const groups = Map.groupBy(warnings, ({ fields }) => `${fields.reason} ${fields.pod ?? fields.object}`);
  // With many pods, the newest warnings have only a few of each. One pod's older ones show whether they last.
  const { pod, reason } = (warnings[0] as Line).fields;
  if (warnings.length === WARNINGS_READ && groups.size > 1 && pod && reason) {
    const query = `${WARNINGS} AND ${termOf('pod', pod)} AND ${termOf('reason', reason)}`;
    const own = yield* scans.newest(WARNINGS_READ, { workload, query, period });
    if (own.length > 0) groups.set(`${reason} ${pod}`, own);
  }
  const states = yield* States.read(scans, workload, timeline, period.sinceMs);
  const [warning] = [...groups.values()]
    .filter((group) => stillHolds(group, events, timeline))
    .map(([newest]) => newest as Line)
    .filter((newest) => !isSettledByStates(newest, states))
    .sort((one, other) => MEANINGS.indexOf(meaningOf(one)) - MEANINGS.indexOf(meaningOf(other)));
  const kill = events.find(
    (event) =>
      isProbeKill(event) &&
      !states.isOver(event) &&
      timeline.ageMsOf(event.timeMs) <= REPEATED_MS.kubelet &&
      !events.some((other) => other.timeMs >= event.timeMs && stops(other, event.fields.pod)),
  );
  if (kill === undefined && warning === undefined) return null;
  const isOfJob = warning !== undefined && meaningOf(warning).until === 'Completed';
  if (isOfJob && (yield* isJobDeleted(scans, workload, timeline))) return null;
  const problem = kill ? 'restarted by its probe' : meaningOf(warning as Line).problem;
  const cause = yield* kill
    ? probeOf(scans, workload, kill)
    : causeOfWarning(scans, workload, timeline, warning as Line);
  const query = `${WARNINGS} AND ${termOf('reason', kill ? 'Unhealthy' : `${warning?.fields.reason}`)}`;
  const times = yield* scans.timesOf({ workload, query, period });
  return findingOf(problem, times?.count ?? warnings.length, times?.firstMs ?? period.sinceMs, cause);
}

export const warnings: Rule = (workload, timeline) => {
  const episode = recurrenceIn(workload.series.warnings, timeline);
  if (episode === null) return null;
  const isRecent = timeline.ageMsOf(timeline.endMsOf(episode.last)) <= REPEATED_MS.any;
  return isRecent || isJob(workload)
    ? { examine: (scans) => examine(scans, workload, timeline, episode) }
    : null;
};
