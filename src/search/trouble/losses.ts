// Containers that were lost with their node. They have not failed, so their exit code and their last lines mean nothing.
import { PATIENCE_MS } from '../../contract/pod-states.ts';
import { grouped } from '../../lib/text.ts';
import { LOST_RUNS } from './events.ts';
import { LOOP_MS } from './exits.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { HOUR_MS, sumOf, type Timeline } from './timeline.ts';
import { BOOT_MS, REPEATS_MIN } from './urgency.ts';
import type { Workload } from './workloads.ts';

const LOSSES_READ = 50;

const hasExitsSince = ({ series: { crashes } }: Workload, timeline: Timeline, sinceMs: number): boolean =>
  crashes !== undefined && sumOf(crashes, timeline.bucketOf(sinceMs)) > 0;

/** Whether a problem with this start began when a node was lost, and that node has only just booted. */
export async function* followsBoot(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  sinceMs: number,
): Sliced<boolean> {
  const { untilMs } = timeline.period;
  const period = { sinceMs: untilMs - BOOT_MS, untilMs };
  if (!hasExitsSince(workload, timeline, period.sinceMs)) return false;
  const losses = yield* scans.timesOf({ workload, query: LOST_RUNS, period });
  return losses !== null && sinceMs >= losses.firstMs - PATIENCE_MS;
}

async function* examine(scans: Scans, workload: Workload, timeline: Timeline): Sliced<Finding | null> {
  const { sinceMs, untilMs } = timeline.period;
  // The earlier losses decide whether the last one is a repeat, also once they have left the period.
  const period = { sinceMs: Math.min(sinceMs, untilMs - HOUR_MS) - HOUR_MS, untilMs };
  const lost = yield* scans.newest(LOSSES_READ, { workload, query: LOST_RUNS, period });
  const [newest] = lost;
  if (newest === undefined) return null;
  const { pod, container, reason } = newest.fields;
  const own = lost.filter(({ fields }) => fields.pod === pod && fields.container === container);
  const repeats = own.filter(({ timeMs }) => newest.timeMs - timeMs <= HOUR_MS);
  // Its node is broken then, or the container breaks it.
  const isRepeated = repeats.length >= REPEATS_MIN;
  // The kubelet also loses track of the containers of a pod that it evicts.
  if (reason !== 'Unknown' && !isRepeated) return null;
  const shown = isRepeated ? repeats : lost.filter(({ timeMs }) => newest.timeMs - timeMs <= LOOP_MS);
  const isOngoing = isRepeated && timeline.ageMsOf(newest.timeMs) <= HOUR_MS / (REPEATS_MIN - 1);
  return {
    kind: 'crash',
    problem: `${grouped(shown.length)}× lost with its node`,
    count: shown.length,
    severity: 0,
    urgency: 'warning',
    since: shown.at(-1)?.timeMs ?? newest.timeMs,
    ...(!isOngoing && { ended: newest.timeMs }),
    cause: 'The container was lost with its node, for example in a reboot.',
    example: newest.example,
  };
}

export const losses: Rule = (workload, timeline) =>
  hasExitsSince(workload, timeline, Math.min(timeline.period.sinceMs, timeline.period.untilMs - HOUR_MS))
    ? { isUnlikely: true, examine: (scans) => examine(scans, workload, timeline) }
    : null;
