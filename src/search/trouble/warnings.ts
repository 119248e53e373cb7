// Kubernetes' warnings that still hold, such as an image that cannot be pulled. A healthy rollout has warnings too, but they stop soon,
// or a later Event shows that the pod has got past them. Where the watcher records the states of pods, those decide instead (stuck.ts).
import { PATIENCE_MS } from '../../contract/pod-states.ts';
import type { Urgency } from '../../contract/trouble.ts';
import { grouped } from '../../lib/text.ts';
import type { Period } from '../protocol/types.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import type { CountPlan } from './counter.ts';
import { containerOf, runOf } from './crashes.ts';
import { type Episode, recurrenceIn } from './episodes.ts';
import { eventsOf, JOB_FAILURES, STOP_REASONS, stops } from './events.ts';
import { HAS_STATES_FIELD, type Line } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { States } from './states.ts';
import { MINUTE_MS, SECOND_MS, type Timeline } from './timeline.ts';
import { limitedFor, REPEATS_MIN, warningIf } from './urgency.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

/** The kubelet repeats DNSConfigForming for every pod of a node that has many name servers. Failed Jobs have their own rule. */
export const WARNINGS = `stream:=event AND level:warn AND NOT (${['DNSConfigForming', ...JOB_FAILURES].map((reason) => `reason:=${reason}`).join(' OR ')})`;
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
  if (isPast) return false;
  // A warning about a container is no matter of waiting.
  return container !== undefined || timeline.ageMsOf(firstMs) >= WAITING_MS;
}

function isSettledByStates(warning: Line, states: States): boolean {
  const state = states.of(warning);
  if (state === 'deleted') return true;
  return meaningOf(warning).hasState === true && (state ?? warning.fields[HAS_STATES_FIELD]) !== undefined;
}

type Times = { readonly count: number; readonly firstMs: number; readonly lastMs: number };

const repeats = ({ count, firstMs, lastMs }: Times): boolean =>
  count >= REPEATS_MIN && lastMs - firstMs >= PATIENCE_MS;

/** `warning` is the newest of those that `times` counts. */
function urgencyOfWarnings(warning: Line, times: Times, workload: Workload, timeline: Timeline): Urgency {
  if (warning.fields.reason === 'BackOff') return isJob(workload) ? 'none' : 'critical';
  // A pod stays stuck until it gets further, and nothing may replace one that has no workload.
  const stays = meaningOf(warning).hasState || workload.field === 'pod';
  return warningIf(repeats(times) || (stays && timeline.ageMsOf(times.firstMs) >= PATIENCE_MS));
}

/** The newest eviction, if they go on. Each is over at once, because the pod is replaced, so they hold for two more cycles. */
function repeatedEvictionIn(warnings: readonly Line[], timeline: Timeline): Line[] {
  const all = warnings.filter(({ fields }) => fields.reason === 'Evicted');
  const [newest] = all;
  if (newest === undefined) return [];
  const times = { count: all.length, firstMs: (all.at(-1) as Line).timeMs, lastMs: newest.timeMs };
  const cycleMs = (times.lastMs - times.firstMs) / (times.count - 1);
  const holdsMs = Math.min(Math.max(REPEATED_MS.kubelet, 2 * cycleMs), REPEATED_MS.any);
  return repeats(times) && timeline.ageMsOf(newest.timeMs) <= holdsMs ? [newest] : [];
}

export function findingOf(
  problem: string,
  facts: Pick<Finding, 'count' | 'since'> & { urgency: Urgency },
  cause: Cause,
): Finding {
  const { count } = facts;
  const counted = count === 0 ? '' : `, ${grouped(count)} ${count === 1 ? 'warning' : 'warnings'}`;
  return { kind: 'kubernetes', problem: problem + counted, severity: count, ...facts, ...cause };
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
  query: string,
): Sliced<boolean> {
  let may = false;
  const adderOf: CountPlan['adderOf'] = (_, [reason]) => {
    const holdsMs = reason === 'Evicted' ? REPEATED_MS.any : holdsMsOf(meaningOfReason(reason ?? ''));
    return (timeMs) => {
      may ||= timeline.ageMsOf(timeMs) <= holdsMs;
    };
  };
  yield* scans.count(
    { workload, query, period },
    { fields: ['reason'], bucketOf: (timeMs) => timeMs, adderOf },
  );
  return may;
}

interface Evidence {
  readonly warning: Line;
  /** The newest warning of each reason and object that still holds. */
  readonly holding: readonly Line[];
  readonly events: readonly Line[];
  readonly period: Period;
}

/** Counts only the warnings of the pods that still have this problem, since they last got past it. */
async function* findingOfWarning(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { warning, holding, events, period }: Evidence,
): Sliced<Finding> {
  const { problem, until, hasState } = meaningOf(warning);
  const { reason = '', pod } = warning.fields;
  const progress = events.find(
    ({ fields, timeMs }) => fields.reason === until && fields.pod === pod && timeMs < warning.timeMs,
  );
  const mayRecover = until !== undefined && until !== 'Started';
  const recoveredMs = mayRecover && progress ? progress.timeMs + 1 : 0;
  const sinceMs = Math.min(Math.max(period.sinceMs, recoveredMs), warning.timeMs);
  const pods = holding.flatMap(({ fields }) =>
    fields.reason === reason && fields.pod ? termOf('pod', fields.pod) : [],
  );
  const terms = [
    WARNINGS,
    termOf('reason', reason),
    ...(hasState && until && pod ? [`(${pods.join(' OR ')})`] : []),
  ];
  const wanted = { workload, query: terms.join(' AND '), period: { ...period, sinceMs } };
  const times = (yield* scans.timesOf(wanted)) ?? { count: 1, firstMs: sinceMs, lastMs: sinceMs };
  const urgency = urgencyOfWarnings(warning, times, workload, timeline);
  const facts = { count: times.count, since: times.firstMs, urgency: limitedFor(workload, warning, urgency) };
  return findingOf(problem, facts, yield* causeOfWarning(scans, workload, timeline, warning));
}

async function* examine(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { first, last }: Episode,
  firm: Finding | null,
): Sliced<Finding | null> {
  const period = timeline.periodOf(first, last);
  // Only a crash loop is more urgent than a warning.
  const relevant = firm?.urgency === 'warning' ? `${WARNINGS} AND reason:=BackOff` : WARNINGS;
  if (!(yield* mayHold(scans, workload, timeline, period, relevant))) return null;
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
  const holding = [...groups.values()]
    .filter((group) => stillHolds(group, events, timeline))
    .map(([newest]) => newest as Line)
    .filter((newest) => !isSettledByStates(newest, states))
    .concat(repeatedEvictionIn(warnings, timeline))
    .sort((one, other) => MEANINGS.indexOf(meaningOf(one)) - MEANINGS.indexOf(meaningOf(other)));
  const isFirstOfItsReason = (one: Line): boolean =>
    holding.find(({ fields }) => fields.reason === one.fields.reason) === one;
  let chosen: Finding | null = null;
  for (const warning of holding.filter(isFirstOfItsReason)) {
    if (chosen !== null && chosen.urgency !== 'none') break;
    const finding = yield* findingOfWarning(scans, workload, timeline, { warning, holding, events, period });
    if (chosen === null || finding.urgency !== 'none') chosen = finding;
  }
  return chosen;
}

export const warnings: Rule = (workload, timeline) => {
  const episode = recurrenceIn(workload.series.warnings, timeline);
  if (episode === null) return null;
  const isRecent = timeline.ageMsOf(timeline.endMsOf(episode.last)) <= REPEATED_MS.any;
  return isRecent ? { examine: (scans, firm) => examine(scans, workload, timeline, episode, firm) } : null;
};
