// The failed runs of a workload's containers, divided into series. A series lasts until its container has recovered.
import { compareTexts, copyOf } from '../aggregate/aggregator.ts';
import type { Period } from '../protocol/types.ts';
import type { CountPlan } from './counter.ts';
import { CRASHES, FAILED_RUNS } from './events.ts';
import { clipped, POD_ID_FIELD, RUN_FIELD } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import { RECORDING_MS, STATES, STUCK_HOLDS_MS } from './states.ts';
import { MINUTE_MS, SECOND_MS } from './timeline.ts';
import { BOOT_MS } from './urgency.ts';
import type { Workload } from './workloads.ts';

/** The kubelet forgets a crash after this time of running. */
const RECOVERY_MS = 10 * MINUTE_MS;
/** Without a record of readiness, a container has recovered this long after a crash. */
export const LOOP_MS = 12 * MINUTE_MS;
/** From a `Killing` Event to the end of the container, with the usual grace period. */
export const KILLING_MS = MINUTE_MS;
/** Two exits within this time may be one bad moment, since the first restart is immediate. */
const MOMENT_MS = 30 * SECOND_MS;
const KEPT_MAX = { marks: 100_000, pods: 5000 } as const;
const NEVER = Number.POSITIVE_INFINITY;

export const PROBE_KILLS = 'stream:=event AND reason:=Killing AND message:"probe, will be restarted"';
export const RESTARTS = `${STATES} AND pod_state:=restarting`;
/** An exit with 0 leaves no failed run, and the kubelet drops most Events of a loop. So the states of the pod count too. */
export const FAILURES = `${FAILED_RUNS} OR ${PROBE_KILLS} OR ${RESTARTS}`;
const SIGNS = `${CRASHES} OR ${PROBE_KILLS} OR ${RESTARTS} OR stream:=event AND level:warn AND reason:=BackOff`;
const TURNS = `${STATES} AND pod_state:(ready OR unready OR deleted) OR stream:=event AND reason:=Killing AND message:"Stopping container"`;

export interface Exit {
  readonly timeMs: number;
  /** Its exit code or `OOMKilled`. Undefined if it has left no failed run. */
  readonly how?: string;
  readonly isForProbe?: boolean;
  readonly run?: number;
}

export interface Pod {
  readonly id: string | undefined;
  readonly name: string | undefined;
  /** The latest of each container. */
  readonly series: Map<string, Series>;
  /** Its latest recorded state. */
  state?: string;
  /** When it was last recorded as ready or restarting, last had a run end, and was last told to stop. */
  settledMs: number;
  exitMs: number;
  stopMs: number;
  backOffMs: number;
  /** How many of its runs are known to have ended. */
  ends: number;
}

/** A line about a pod. */
interface Mark extends Exit {
  readonly pod: Pod;
  readonly container: string;
  /** The state of the pod, or else the reason of the Event. */
  readonly what: string;
}

/** The exits of one container since it last recovered. */
export class Series {
  readonly pod: Pod;
  readonly container: string;
  /** The oldest first. */
  readonly exits: Exit[] = [];
  /** An exit after this time begins another series. */
  untilMs = 0;
  /** When its pod first became ready, and when it was removed. */
  readyMs = NEVER;
  goneMs = NEVER;
  /** Whether all its exits happened while a node booted, and while its pod was stopped. */
  isOfBoot = true;
  isOfStop = true;
  /** Whether its container had only just recovered from a failed run. */
  isRelapse = false;

  constructor(pod: Pod, container: string) {
    this.pod = pod;
    this.container = container;
  }

  get firstMs(): number {
    return (this.exits[0] as Exit).timeMs;
  }

  get last(): Exit {
    return this.exits.at(-1) as Exit;
  }

  get isLoop(): boolean {
    if (this.isOfBoot) return false;
    const { timeMs, run = 0 } = this.last;
    // The earlier exits may be unknown, as after an outage of the watcher.
    const isBackedOff = run >= 2 && this.pod.backOffMs >= timeMs - LOOP_MS;
    return isBackedOff || this.exits.length > 2 || timeMs - this.firstMs >= MOMENT_MS;
  }

  /** Readiness proves nothing of a pod that was also ready between its exits. That one must outlast two more cycles. */
  get endMs(): number {
    const { timeMs } = this.last;
    const cycleMs = (timeMs - this.firstMs) / (this.exits.length - 1 || 1);
    const recoveredMs = this.readyMs > timeMs ? this.readyMs : NEVER;
    return Math.min(this.goneMs, recoveredMs, Math.max(this.untilMs, timeMs + 2 * cycleMs));
  }
}

function noteState({ pod, timeMs, what, container }: Mark): void {
  for (const series of pod.series.values()) {
    if (what === 'deleted') series.goneMs = Math.min(series.goneMs, timeMs);
    if (timeMs > series.untilMs) continue;
    if (what === 'restarting' && container === series.container) series.untilMs = timeMs + STUCK_HOLDS_MS;
    else if (what === 'ready') {
      series.readyMs = Math.min(series.readyMs, timeMs);
      series.untilMs = timeMs - RECORDING_MS + RECOVERY_MS;
    } else series.untilMs = Math.min(series.untilMs, timeMs + LOOP_MS);
  }
  pod.state = what;
  if (what !== 'unready') pod.settledMs = timeMs;
}

/** Whether this state shows a restart for which no Event is known. The watcher records `ready` again only after a restart. */
function showsRestart({ pod, timeMs, what }: Mark, open: Series | undefined): boolean {
  const isRestart =
    what === 'restarting' ? pod.state !== what : what === 'ready' && pod.state === what && open !== undefined;
  return isRestart && pod.exitMs < Math.max(pod.settledMs - SECOND_MS, timeMs - LOOP_MS);
}

/** `marks` has the oldest first. */
function seriesIn(marks: readonly Mark[]): Series[] {
  const all: Series[] = [];
  let lossMs = 0;
  for (const mark of marks) {
    const { pod, timeMs, what } = mark;
    const container = mark.container || ([...pod.series.keys()].at(-1) ?? '');
    const latest = pod.series.get(container);
    const open = latest && timeMs <= latest.untilMs ? latest : undefined;
    const add = (exit: Exit): void => {
      const series = open ?? new Series(pod, container);
      if (open === undefined) all.push(series);
      if (!open && exit.how && latest) series.isRelapse = timeMs - latest.last.timeMs <= LOOP_MS;
      pod.series.set(container, series);
      // A watcher that restarts may report an exit twice, and the exit after a kill is that kill.
      const isKilled = exit.how && open?.last.isForProbe && !open.last.how;
      // SIGKILL ends a grace period of any length.
      const graceMs = exit.how === '137' ? LOOP_MS : KILLING_MS;
      const isSame = open && timeMs - open.last.timeMs <= (isKilled ? graceMs : 0);
      series.exits.push({ ...(isSame && series.exits.pop()), ...exit });
      if (!isSame) pod.ends += 1;
      pod.exitMs = timeMs;
      series.untilMs = Math.max(series.untilMs, timeMs + LOOP_MS);
      series.goneMs = NEVER;
      series.isOfBoot &&= timeMs - lossMs <= BOOT_MS;
      series.isOfStop &&= timeMs - pod.stopMs <= KILLING_MS;
    };
    if (what === 'Unknown' || what === 'ContainerStatusUnknown') {
      lossMs = pod.exitMs = timeMs;
      pod.ends += 1;
    } else if (what === 'BackOff') pod.backOffMs = timeMs;
    else if (what === 'Stopping') {
      pod.stopMs = timeMs;
      for (const series of pod.series.values()) series.goneMs = Math.min(series.goneMs, timeMs);
    } else if (what === 'Killing') add({ timeMs, isForProbe: true });
    else if (mark.how !== undefined) add({ timeMs, how: mark.how, run: mark.run ?? 0 });
    else {
      if (showsRestart(mark, open)) add({ timeMs: what === 'ready' ? timeMs - RECORDING_MS : timeMs });
      noteState({ ...mark, container });
    }
  }
  return all;
}

/** In the order in which they began. If there are too many lines, the older ones are left out. Throws CutShort. */
export async function* seriesOf(scans: Scans, workload: Workload, period: Period): Sliced<Series[]> {
  const pods = new Map<string, Pod>();
  const marks: Mark[] = [];
  const kept = (text: string | null | undefined) => (text ? copyOf(clipped(text)) : undefined);
  const fields = [POD_ID_FIELD, 'pod', 'container', 'pod_state', 'reason', 'exit_code', RUN_FIELD, 'level'];
  for (const query of [SIGNS, TURNS]) {
    const isWhole = query === TURNS;
    const marksMax = marks.length + KEPT_MAX.marks / 2;
    const adderOf: CountPlan['adderOf'] = (_, [id, name, container, state, reason, code, run, level]) => {
      const key = kept(id ?? name) ?? '';
      if (!isWhole && !pods.has(key) && pods.size < KEPT_MAX.pods) {
        const times = { settledMs: 0, exitMs: 0, stopMs: 0, backOffMs: 0 };
        pods.set(key, { id: kept(id), name: kept(name), series: new Map(), ends: 0, ...times });
      }
      const pod = pods.get(key);
      const what = kept(state ?? (isWhole ? 'Stopping' : reason)) ?? '';
      const how = reason === 'OOMKilled' ? 'OOMKilled' : String(Number(code));
      const exit = (level === 'error' || level === 'fatal') && { how, run: Number(run) || 0 };
      const mark = pod && { pod, container: kept(container) ?? '', what, ...exit };
      return (timeMs) => {
        if (mark && marks.length < marksMax) marks.push({ ...mark, timeMs });
      };
    };
    yield* scans.count({ workload, query, period, isWhole }, { fields, bucketOf: (ms) => ms, adderOf });
    if (pods.size === 0) break;
  }
  // The index and the records give lines of the same time in different orders.
  const keyOf = ({ pod, container, what }: Mark): string => `${what} ${pod.id} ${pod.name} ${container}`;
  return seriesIn(
    marks.sort((one, other) => one.timeMs - other.timeMs || compareTexts(keyOf(one), keyOf(other))),
  );
}
