// The failed runs of a workload's containers since it last recovered. Earlier ones belong to another problem.
import type { Urgency } from '../../contract/trouble.ts';
import { copyOf } from '../aggregate/aggregator.ts';
import type { Period } from '../protocol/types.ts';
import type { CountPlan } from './counter.ts';
import { FAILED_RUNS } from './events.ts';
import { clipped, type Line, POD_ID_FIELD } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS, SECOND_MS } from './timeline.ts';
import type { Workload } from './workloads.ts';

/** The kubelet waits up to five minutes before a restart, and forgets a crash after ten minutes of running. */
export const LOOP_MS = 12 * MINUTE_MS;
/** Two exits within this time may be one bad moment, since the first restart is immediate. */
const MOMENT_MS = 30 * SECOND_MS;
/** A container has recovered in a pause that is so many times as long as its others. */
const PAUSE_FACTOR = 3;
/** Crashes on so many separate occasions are no accident. */
const OCCASIONS_MIN = 3;
const KEPT_MAX = { exits: 20_000, containers: 2000, characters: 600 } as const;

export interface Exit {
  readonly timeMs: number;
  /** Its exit code, or `OOMKilled`. */
  readonly how: string;
}

const gapsMsOf = (exits: readonly Exit[]): number[] =>
  exits.slice(1).map(({ timeMs }, at) => timeMs - (exits[at] as Exit).timeMs);

/** `exits` has the oldest first. */
function sinceRecoveryIn(exits: readonly Exit[]): Exit[] {
  const isPause = (gapMs: number, usualMs: number): boolean =>
    gapMs > Math.max(LOOP_MS, PAUSE_FACTOR * usualMs);
  let first = 0;
  let longestMs = 0;
  for (const [at, gapMs] of gapsMsOf(exits).entries()) {
    const hasRecovered = at > first && isPause(gapMs, longestMs);
    if (hasRecovered) first = at + 1;
    longestMs = hasRecovered ? 0 : Math.max(longestMs, gapMs);
  }
  // Only the later gaps show whether the first one was a pause.
  const [firstGapMs = 0, ...laterMs] = gapsMsOf(exits.slice(first));
  return exits.slice(isPause(firstGapMs, Math.max(0, ...laterMs)) ? first + 1 : first);
}

/** Whether a container has crashed again before the kubelet forgot its previous crash. */
function isLoop(exits: readonly Exit[]): boolean {
  // A watcher that restarts may report an exit twice.
  const gapsMs = gapsMsOf(exits).filter((gapMs) => gapMs > 0 && gapMs <= LOOP_MS);
  return gapsMs.length > 1 || gapsMs.some((gapMs) => gapMs >= MOMENT_MS);
}

/** The exits of one container of one pod. */
export class Series {
  /** Those since it last recovered, the oldest first. */
  readonly exits: readonly Exit[];
  /** Stands for the Event of its last exit. */
  readonly last: Pick<Line, 'timeMs' | 'fields'>;
  readonly firstMs: number;
  /** Critical for a crash loop, and a warning if it crashes again and again but runs for long in between. */
  readonly urgency: Urgency;
  /** Without another crash for this long, it has recovered. */
  readonly holdsMs: number;

  constructor(fields: Line['fields'], found: readonly Exit[]) {
    const all = found.toSorted((one, other) => one.timeMs - other.timeMs);
    this.exits = sinceRecoveryIn(all);
    this.firstMs = (this.exits[0] as Exit).timeMs;
    this.last = { fields, timeMs: (all.at(-1) as Exit).timeMs };
    const pausesMs = gapsMsOf(all).filter((gapMs) => gapMs > LOOP_MS);
    const recurs = pausesMs.length + 1 >= OCCASIONS_MIN;
    if (isLoop(this.exits)) this.urgency = 'critical';
    else this.urgency = recurs ? 'warning' : 'none';
    const gapsMs = this.urgency === 'warning' ? pausesMs : gapsMsOf(this.exits);
    const usualMs = gapsMs.reduce((sum, gapMs) => sum + gapMs, 0) / (gapsMs.length || 1);
    this.holdsMs = Math.max(LOOP_MS, 2 * usualMs);
  }
}

interface Container {
  /** Those that name its pod. */
  readonly fields: Line['fields'];
  readonly exits: Exit[];
}

/** The exits of each container, or null if there are too many to keep. Throws CutShort. */
export async function* exitsOf(scans: Scans, workload: Workload, period: Period): Sliced<Container[] | null> {
  const containers = new Map<string, Container>();
  let kept = 0;
  const adderOf: CountPlan['adderOf'] = (_, [id, pod, container, code, reason]) => {
    const key = JSON.stringify([id, pod, container]).slice(0, KEPT_MAX.characters);
    const how = reason === 'OOMKilled' ? 'OOMKilled' : String(Number(code));
    return (timeMs, count) => {
      kept += count;
      if (kept > KEPT_MAX.exits || containers.size > KEPT_MAX.containers) return;
      const own: Container = containers.get(key) ?? {
        fields: {
          ...(id && { [POD_ID_FIELD]: copyOf(clipped(id)) }),
          ...(pod && { pod: copyOf(clipped(pod)) }),
        },
        exits: [],
      };
      containers.set(key, own);
      for (let added = 0; added < count; added += 1) own.exits.push({ timeMs, how });
    };
  };
  const fields = [POD_ID_FIELD, 'pod', 'container', 'exit_code', 'reason'];
  yield* scans.count({ workload, query: FAILED_RUNS, period }, { fields, bucketOf: (ms) => ms, adderOf });
  return kept > KEPT_MAX.exits || containers.size > KEPT_MAX.containers ? null : [...containers.values()];
}

/**
 * The containers whose exits belong to the same problem as the newest one. `wasReplaced` tells whether a pod was gone before the given
 * time, at which the problem of the later pods began.
 */
export function latestOf(
  all: readonly Series[],
  wasReplaced: (series: Series, sinceMs: number) => boolean,
): Series[] {
  const latest: Series[] = [];
  let sinceMs = Number.POSITIVE_INFINITY;
  for (const series of all.toSorted((one, other) => other.last.timeMs - one.last.timeMs)) {
    const pauseMs = sinceMs - series.last.timeMs;
    if (latest.length > 0 && pauseMs > 0 && (pauseMs > series.holdsMs || wasReplaced(series, sinceMs)))
      continue;
    latest.push(series);
    sinceMs = Math.min(sinceMs, series.firstMs);
  }
  return latest;
}

/** Whether replicas crash in turn. Those that lose a dependency exit together, once. */
export function areSpread(exits: readonly Pick<Exit, 'timeMs'>[]): boolean {
  const occasionsMs: number[] = [];
  for (const { timeMs } of exits.toSorted((one, other) => one.timeMs - other.timeMs))
    if (timeMs - (occasionsMs.at(-1) ?? 0) > MINUTE_MS) occasionsMs.push(timeMs);
  return occasionsMs.length >= OCCASIONS_MIN;
}
