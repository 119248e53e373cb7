// Workloads that want pods and have had no ready one for five minutes, as the watcher records it. The other rules explain why.
import { causeOf } from './cause.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { hasRecentStates, STATES, STUCK_HOLDS_MS, sinceMsOf } from './states.ts';
import type { Timeline } from './timeline.ts';
import { WARNINGS } from './warnings.ts';
import type { Workload } from './workloads.ts';

/** A watcher that has forgotten an outage does not end it, but still records a pod that recovers. */
const TURNS = `${STATES} AND pod_state:(down OR up OR ready)`;

async function* examine(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  firm: Finding | null,
): Sliced<Finding | null> {
  const { untilMs } = timeline.period;
  const period = { sinceMs: untilMs - STUCK_HOLDS_MS, untilMs };
  const [line] = yield* scans.newest(1, { workload, query: TURNS, period, isWhole: true });
  if (line?.fields.pod_state !== 'down') return null;
  const since = Math.max(timeline.history.sinceMs, sinceMsOf(line));
  // The row keeps the cause that an earlier rule has found.
  const [warning = line] = firm
    ? []
    : yield* scans.newest(1, { workload, query: WARNINGS, period: { sinceMs: since, untilMs } });
  const facts = { count: 0, severity: 0, urgency: 'critical', since, lacksReason: true } as const;
  return { kind: 'kubernetes', problem: 'has no ready pod', ...facts, ...causeOf(warning) };
}

export const outages: Rule = (workload, timeline) =>
  hasRecentStates(workload, timeline)
    ? { examine: (scans, firm) => examine(scans, workload, timeline, firm) }
    : null;
