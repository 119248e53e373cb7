// Pods that Kubernetes itself reports as stuck or unready. Their warnings only explain why.
import { isStuck, type StuckState } from '../../contract/pod-states.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import { containerOf, probeOf, runOf } from './crashes.ts';
import { eventsOf, isProbeKill } from './events.ts';
import { LOOP_MS } from './exits.ts';
import { type Line, POD_ID_FIELD } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { type Flapping, STATES, STUCK_HOLDS_MS, States } from './states.ts';
import { MINUTE_MS, sumOf, type Timeline } from './timeline.ts';
import { criticalIf, GRACE_MS, isMoreUrgent, lacksObject, limitedFor } from './urgency.ts';
import { causeOfWarning, findingOf, WARNINGS } from './warnings.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

const PODS_READ = 20;
/** For each pod: its state, and the repeats that still hold. */
const LINES_READ = 3 * PODS_READ;
/** A probe fails a few times before its pod counts as unready. */
const WARNED_BEFORE_MS = MINUTE_MS;

/** `warnings` selects those that can explain the state. */
const MEANINGS: Record<StuckState, { problem: string; warnings: string }> = {
  unscheduled: { problem: 'cannot be scheduled', warnings: 'reason:=FailedScheduling' },
  waiting: { problem: 'cannot start', warnings: 'NOT reason:(FailedScheduling OR Unhealthy OR BackOff)' },
  restarting: { problem: 'keeps restarting', warnings: 'reason:=BackOff' },
  unready: { problem: 'is not ready', warnings: 'reason:(Unhealthy OR NodeNotReady)' },
};

/** Where Kubernetes knows no reason, the container's own lines may. */
async function* withOwnLines(scans: Scans, workload: Workload, stuck: Line): Sliced<Cause> {
  const hasRun = stuck.fields.container !== undefined && stuck.fields.pod_state !== 'waiting';
  const printed = hasRun ? crashCauseOf(yield* runOf(scans, workload, stuck)) : null;
  return printed ? { ...printed, cause: `${stuck.text}\n${printed.cause}` } : causeOf(stuck);
}

const sinceMsOf = ({ fields, timeMs }: Line): number =>
  Math.min(Date.parse(fields.since ?? '') || timeMs, timeMs);

/** Whether the pod has had enough time to get over its state. The messages are those of src/events/status.ts. */
function isOverdue(line: Line, timeline: Timeline): boolean {
  const { fields, text } = line;
  const ageMs = timeline.ageMsOf(sinceMsOf(line));
  if (fields.pod_state === 'unready')
    return ageMs >= (text.includes('does not report') ? GRACE_MS.lostNode : GRACE_MS.probe);
  const waitsForNode = /ContainerCreating|PodInitializing|has not taken up|has not started$/.test(text);
  return (fields.pod_state === 'waiting' && !waitsForNode) || ageMs >= GRACE_MS.infrastructure;
}

/** Whether an earlier pod had this state too long ago, and none has started since. A CronJob may replace each pod before it is overdue. */
async function* hasWaitedBefore(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  state: StuckState,
): Sliced<boolean> {
  if (workload.kind !== 'CronJob' || (state !== 'unscheduled' && state !== 'waiting')) return false;
  const { untilMs } = timeline.period;
  const recent = { sinceMs: untilMs - STUCK_HOLDS_MS, untilMs };
  const [start] = yield* eventsOf(scans, workload, ['Started', 'Completed'], recent);
  const period = { sinceMs: start?.timeMs ?? recent.sinceMs, untilMs: untilMs - GRACE_MS.infrastructure };
  const query = `${STATES} AND ${termOf('pod_state', state)}`;
  return period.sinceMs < period.untilMs && (yield* scans.timesOf({ workload, query, period })) !== null;
}

async function* findingOfStuck(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { stuckPodIds }: States,
): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const recent = { sinceMs: untilMs - STUCK_HOLDS_MS, untilMs };
  if (stuckPodIds.length === 0) return null;
  const pods = stuckPodIds.slice(0, PODS_READ).map((id) => termOf(POD_ID_FIELD, id));
  const lines = yield* scans.newest(LINES_READ, {
    workload,
    query: `${STATES} AND (${pods.join(' OR ')})`,
    period: recent,
  });
  const ofPods = Map.groupBy(lines, ({ fields }) => fields[POD_ID_FIELD]);
  const latest = Array.from(ofPods.values(), ([newest]) => newest as Line);
  // A pod that has only just got stuck must not hide one that stays so.
  const line = latest.find((one) => isOverdue(one, timeline)) ?? latest[0];
  const state = line?.fields.pod_state;
  if (line === undefined || !isStuck(state)) return null;
  const sinceMs = Math.max(timeline.history.sinceMs, sinceMsOf(line));
  const period = { sinceMs: sinceMs - WARNED_BEFORE_MS, untilMs };
  const { problem, warnings } = MEANINGS[state];
  const query = `${WARNINGS} AND ${warnings}`;
  const count = (yield* scans.timesOf({ workload, query, period }))?.count ?? 0;
  // The kubelet warns only when a container has exited repeatedly. A Job that restarts its container has not failed yet.
  const isDue =
    state === 'restarting'
      ? !isJob(workload) && (count > 0 || isOverdue(line, timeline))
      : isOverdue(line, timeline) || (yield* hasWaitedBefore(scans, workload, timeline, state));
  const facts = (isCritical: boolean) => ({
    count,
    since: sinceMs,
    urgency: limitedFor(workload, line, criticalIf(isCritical)),
  });
  if (state === 'restarting') {
    const kills = yield* eventsOf(scans, workload, ['Killing'], period);
    const kill = kills.find((one) => isProbeKill(one) && `${containerOf(one)}` === `${containerOf(line)}`);
    if (kill) return findingOf('restarted by its probe', facts(isDue), yield* probeOf(scans, workload, kill));
  }
  const ofPod = `${query} AND ${termOf('pod', line.fields.pod ?? '')}`;
  const [warning] = yield* scans.newest(1, { workload, query: ofPod, period });
  const cause = yield* warning
    ? causeOfWarning(scans, workload, timeline, warning, line)
    : withOwnLines(scans, workload, line);
  return findingOf(
    warning?.fields.reason === 'Unhealthy' ? 'fails its probe' : problem,
    facts(isDue || (state === 'waiting' && warning !== undefined && lacksObject(warning))),
    cause,
  );
}

/** For a pod that is ready again before each grace period ends. The finding lasts while it is ready, so that its alert does too. */
async function* findingOfFlapping(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  { id, spanMs }: Flapping,
): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const [line, ...earlier] = yield* scans.newest(LINES_READ, {
    workload,
    query: `${STATES} AND pod_state:=unready AND ${termOf(POD_ID_FIELD, id)}`,
    period: { sinceMs: untilMs - STUCK_HOLDS_MS, untilMs },
  });
  if (line === undefined) return null;
  let first = line;
  for (const one of earlier) if (first.timeMs - one.timeMs <= spanMs) first = one;
  const since = Math.max(timeline.history.sinceMs, sinceMsOf(first));
  const period = { sinceMs: since - WARNED_BEFORE_MS, untilMs };
  const query = `${WARNINGS} AND ${MEANINGS.unready.warnings} AND ${termOf('pod', line.fields.pod ?? '')}`;
  const count = (yield* scans.timesOf({ workload, query, period }))?.count ?? 0;
  const [warning = line] = yield* scans.newest(1, { workload, query, period });
  const urgency = limitedFor(workload, line, spanMs <= LOOP_MS ? 'critical' : 'warning');
  return findingOf('keeps becoming unready', { count, since, urgency }, causeOf(warning));
}

async function* examine(scans: Scans, workload: Workload, timeline: Timeline): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const states = yield* States.read(scans, workload, timeline, untilMs - STUCK_HOLDS_MS);
  const present = yield* findingOfStuck(scans, workload, timeline, states);
  const flapping = states.flappingAt(untilMs);
  const repeated = flapping && (yield* findingOfFlapping(scans, workload, timeline, flapping));
  return repeated && isMoreUrgent(repeated.urgency ?? 'none', present?.urgency ?? 'none')
    ? repeated
    : present;
}

export const stuck: Rule = (workload, timeline) => {
  const { states } = workload.series;
  const first = timeline.bucketOf(timeline.period.untilMs - STUCK_HOLDS_MS);
  return states && sumOf(states, first) > 0
    ? { examine: (scans) => examine(scans, workload, timeline) }
    : null;
};
