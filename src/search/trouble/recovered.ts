// Most crashes of a day are single ones that are long over. Counts show that for all workloads at once, so that the Events of each need
// not be read.
import type { CountPlan } from './counter.ts';
import { REPEATS_MS } from './crashes.ts';
import { FAILURES } from './exits.ts';
import type { Scans, Sliced } from './scans.ts';
import { STUCK_HOLDS_MS } from './states.ts';
import type { Timeline } from './timeline.ts';
import { isJob, type Workload, type Workloads } from './workloads.ts';

/**
 * When a workload's first failure of the timeline was, if its failures alone cannot be listed in the period. After its last line, a
 * problem lasts as long as a recorded state holds, or for two more of its cycles.
 */
function startIfOver({ series: { failures, states } }: Workload, timeline: Timeline): number | undefined {
  if (failures === undefined) return undefined;
  const firstMs = timeline.startMsOf(failures.findIndex(Boolean));
  const lastMs = timeline.endMsOf(
    Math.max(failures.findLastIndex(Boolean), states?.findLastIndex(Boolean) ?? 0),
  );
  const endMs = lastMs + Math.max(STUCK_HOLDS_MS, 2 * (lastMs - firstMs));
  return endMs < timeline.period.sinceMs ? firstMs : undefined;
}

/** Removes the series `failures` of the workloads whose failures are over, and repeat no earlier one. Throws CutShort. */
export async function* dropRecovered(scans: Scans, timeline: Timeline, workloads: Workloads): Sliced<void> {
  // Such a selection may leave out the states of a pod.
  if (scans.selectsParts) return;
  const recovered = new Set<Workload>();
  let firstMs = timeline.period.untilMs;
  for (const workload of workloads.all) {
    const startMs = isJob(workload) ? undefined : startIfOver(workload, timeline);
    if (startMs === undefined) continue;
    recovered.add(workload);
    firstMs = Math.min(firstMs, startMs);
  }
  const period = { sinceMs: firstMs - REPEATS_MS, untilMs: timeline.history.sinceMs };
  const partitions = new Set([...recovered].flatMap((one) => [...one.partitions]));
  const adderOf: CountPlan['adderOf'] = (identity) => {
    const workload = workloads.find(identity);
    return () => void (workload && recovered.delete(workload));
  };
  if (period.sinceMs < period.untilMs)
    yield* scans.count({ query: FAILURES, period, partitions }, { fields: [], bucketOf: () => 0, adderOf });
  for (const { series } of recovered) delete series.failures;
}
