// Pods that Kubernetes itself reports as stuck or unready. Their warnings only explain why.
import { isStuck, PATIENCE_MS, type StuckState } from '../../contract/pod-states.ts';
import { type Cause, causeOf, crashCauseOf } from './cause.ts';
import { containerOf, probeOf, runOf } from './crashes.ts';
import { eventsOf, isProbeKill } from './events.ts';
import { type Line, POD_ID_FIELD } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import {
  type Flapping,
  hasRecentStates,
  RECORDING_MS,
  STATES,
  STUCK_HOLDS_MS,
  States,
  sinceMsOf,
} from './states.ts';
import { MINUTE_MS, type Timeline } from './timeline.ts';
import { isMoreUrgent, limitedFor, REPEATS_MIN, warningIf } from './urgency.ts';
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

async function* findingOfStuck(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  states: States,
): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const recent = { sinceMs: untilMs - STUCK_HOLDS_MS, untilMs };
  const stuckPodIds = states.stuckPodIdsAt(untilMs);
  if (stuckPodIds.length === 0) return null;
  const pods = stuckPodIds.slice(0, PODS_READ).map((id) => termOf(POD_ID_FIELD, id));
  const lines = yield* scans.newest(LINES_READ, {
    workload,
    query: `${STATES} AND NOT pod_state:=deleted AND (${pods.join(' OR ')})`,
    period: recent,
  });
  const ofPods = Map.groupBy(lines, ({ fields }) => fields[POD_ID_FIELD]);
  const latest = Array.from(ofPods.values(), ([newest]) => newest as Line);
  // A pod that has only just got stuck must not hide one that stays so.
  const [line] = latest.sort((one, other) => sinceMsOf(one) - sinceMsOf(other));
  const state = line?.fields.pod_state;
  if (line === undefined || !isStuck(state)) return null;
  const history = states.before(sinceMsOf(line));
  const sinceMs = Math.max(timeline.history.sinceMs, history.sinceMs);
  const period = { sinceMs: sinceMs - WARNED_BEFORE_MS, untilMs };
  const { problem, warnings } = MEANINGS[state];
  const query = `${WARNINGS} AND ${warnings}`;
  const count = (yield* scans.timesOf({ workload, query, period }))?.count ?? 0;
  const isDue = timeline.ageMsOf(sinceMs) >= PATIENCE_MS + RECORDING_MS || history.occasions >= REPEATS_MIN;
  let urgency = warningIf(isDue);
  // The kubelet warns only of a crash loop. A Job that restarts its container has not failed yet.
  if (state === 'restarting' && count > 0) urgency = isJob(workload) ? 'none' : 'critical';
  const facts = { count, since: sinceMs, urgency: limitedFor(workload, line, urgency) };
  if (state === 'restarting') {
    const kills = yield* eventsOf(scans, workload, ['Killing'], period);
    const kill = kills.find((one) => isProbeKill(one) && `${containerOf(one)}` === `${containerOf(line)}`);
    if (kill) return findingOf('restarted by its probe', facts, yield* probeOf(scans, workload, kill));
  }
  const ofPod = `${query} AND ${termOf('pod', line.fields.pod ?? '')}`;
  const [warning] = yield* scans.newest(1, { workload, query: ofPod, period });
  const cause = yield* warning
    ? causeOfWarning(scans, workload, timeline, warning, line)
    : withOwnLines(scans, workload, line);
  return findingOf(warning?.fields.reason === 'Unhealthy' ? 'fails its probe' : problem, facts, cause);
}

/** For a pod that is ready again before its problem has lasted. The finding lasts while it is ready, so that its alert does too. */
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
  return findingOf('keeps becoming unready', { count, since, urgency: 'warning' }, causeOf(warning));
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

export const stuck: Rule = (workload, timeline) =>
  hasRecentStates(workload, timeline) ? { examine: (scans) => examine(scans, workload, timeline) } : null;
