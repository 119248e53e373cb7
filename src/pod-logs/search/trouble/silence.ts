// A workload that wrote steadily, has stopped writing, and still runs as far as its Events say.
import { grouped } from '../../../common/lib/text.ts';
import { speaksOfFailure } from './cause.ts';
import type { CountPlan } from './counter.ts';
import { eventsOf, OWN_LINES, STOP_REASONS, stops } from './events.ts';
import { seriesOf } from './failures.ts';
import { LINES_READ, mostly } from './floods.ts';
import type { Line } from './lines.ts';
import type { Finding, Suspicion } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { filledIn, MINUTE_MS, SECOND_MS, type Series, sumOf, Timeline } from './timeline.ts';
import { isJob, termOf, type Workload } from './workloads.ts';

/** It is silent after this long, and after so many times its longest earlier pause. */
const SILENCE = { msMin: 10 * MINUTE_MS, pauses: 3 } as const;
/** A start writes many lines too, but not for long. */
const STEADY = { msMin: 15 * MINUTE_MS, linesMin: 30, perMinuteMin: 0.5, share: 0.8 } as const;
/** A pod may go on writing for so long after it was told to stop. */
const SHUTDOWN_MS = 10 * MINUTE_MS;
/** Workloads fall silent together if their last lines are at most so far apart. */
const TOGETHER_MS = 2 * MINUTE_MS;
const LAST_LINES = 5;
/** Without Events, only its last words show that a program was stopped. */
const FAREWELL = /\b(?:SIG(?:TERM|QUIT|INT)|shut(?:ting)? ?down|exiting|terminating|(?:good)?bye)\b/i;

const secondOf = (timeMs: number): number => timeMs - (timeMs % SECOND_MS);

const lastBucketOf = ({ series }: Workload): number =>
  series.lines?.findLastIndex((count) => count > 0) ?? -1;

/** By the workloads of a namespace: the second of each one's last line, if that is near the last line of all. */
const knownLasts = new WeakMap<readonly Workload[], Map<string | null, number>>();

/** Kubernetes accepts no Events in a namespace that is being deleted. All its workloads then fall silent together. */
async function* endsWithNamespace(
  scans: Scans,
  workload: Workload,
  neighbours: readonly Workload[],
  timeline: Timeline,
): Sliced<boolean> {
  const end = Math.max(...neighbours.map(lastBucketOf));
  if (neighbours.length === 1 || timeline.pauseMsBetween(lastBucketOf(workload), end) > TOGETHER_MS)
    return false;
  const lasts = knownLasts.get(neighbours) ?? new Map<string | null, number>();
  if (lasts.size === 0) {
    const adderOf: CountPlan['adderOf'] =
      ({ cluster, name }) =>
      (timeMs) => {
        if (cluster === workload.cluster) lasts.set(name, Math.max(lasts.get(name) ?? 0, secondOf(timeMs)));
      };
    const { namespace } = workload;
    const query = `${OWN_LINES} AND ${namespace === null ? 'NOT namespace:*' : termOf('namespace', namespace)}`;
    const period = { sinceMs: timeline.startMsOf(end) - 2 * TOGETHER_MS, untilMs: timeline.endMsOf(end) };
    const partitions = new Set(neighbours.flatMap((one) => [...one.partitions]));
    yield* scans.count({ query, period, partitions }, { fields: [], bucketOf: secondOf, adderOf });
    knownLasts.set(neighbours, lasts);
  }
  const ownMs = lasts.get(workload.name) ?? 0;
  const others = [...lasts.values()].filter((lastMs) => lastMs >= ownMs - TOGETHER_MS);
  return others.length > 1 && others.every((lastMs) => lastMs <= ownMs + TOGETHER_MS);
}

/** `seen` is a line of a pod, or the Event of its start. A StatefulSet starts a new pod under the name of a removed one. */
function stillRuns({ fields: { pod } }: Line, events: readonly Line[]): boolean {
  const isStart = ({ fields }: Line): boolean => fields.reason === 'Started' && fields.pod === pod;
  const latest = events.find((event) => isStart(event) || stops(event, pod));
  return latest === undefined || isStart(latest);
}

/** Whether a workload wrote for long enough, and has been silent for longer than it paused. Wider buckets only make this more likely. */
function isUnusual(series: Series, timeline: Timeline, silentMs: number): boolean {
  const buckets = filledIn(series);
  const lengthMs = timeline.endMsOf(buckets[0] ?? 0) - timeline.startMsOf(buckets.at(-1) ?? 0);
  const pausesMs = buckets
    .slice(1)
    .map((bucket, at) => timeline.pauseMsBetween(bucket, buckets[at] as number));
  const idleMs = pausesMs.filter((ms) => ms > MINUTE_MS).reduce((sum, ms) => sum + ms, 0);
  return (
    lengthMs >= STEADY.msMin &&
    sumOf(series) >= STEADY.linesMin &&
    lengthMs - idleMs >= STEADY.share * lengthMs &&
    silentMs >= Math.max(SILENCE.msMin, SILENCE.pauses * Math.max(...pausesMs))
  );
}

/**
 * The lines a minute up to the last line, or 0 if they were not steady. They are counted in the buckets of that moment, so the verdict
 * does not change as they age.
 */
async function* steadyRateOf(
  scans: Scans,
  workload: Workload,
  now: Timeline,
  lastMs: number,
): Sliced<number> {
  const untilMs = MINUTE_MS * (Math.floor(lastMs / MINUTE_MS) + 1);
  const timeline = new Timeline({ sinceMs: Math.min(now.period.sinceMs, untilMs), untilMs }, 0);
  const first = timeline.bucketOf(now.history.sinceMs);
  const series = yield* seriesOf(scans, workload, timeline, { query: OWN_LINES }, first);
  const buckets = filledIn(series);
  // Older buckets are so wide that bursts can fill them all.
  const minutes = buckets.filter((one) => timeline.endMsOf(one) > lastMs - STEADY.msMin).length;
  if (minutes < (STEADY.perMinuteMin * STEADY.msMin) / MINUTE_MS) return 0;
  if (!isUnusual(series, timeline, now.ageMsOf(lastMs))) return 0;
  // The median leaves out the many lines of a start.
  const rates = buckets.map(
    (one) => ((series[one] as number) * MINUTE_MS) / (timeline.endMsOf(one) - timeline.startMsOf(one)),
  );
  return rates.sort((one, other) => one - other)[rates.length >> 1] as number;
}

/** `neighbours` are the workloads of its namespace, itself included. */
export function silence(
  workload: Workload,
  timeline: Timeline,
  neighbours: readonly Workload[],
): Suspicion | null {
  const { lines: series } = workload.series;
  // No Event says that a pod without a controller has finished.
  if (series === undefined || workload.field !== 'workload' || isJob(workload)) return null;
  const last = lastBucketOf(workload);
  const silentMsMax = timeline.ageMsOf(timeline.startMsOf(last));
  if (last < 0 || silentMsMax < SILENCE.msMin || !isUnusual(series, timeline, silentMsMax)) return null;
  const period = timeline.periodOf(series.findIndex(Boolean), last);

  async function* examine(scans: Scans): Sliced<Finding | null> {
    if (yield* endsWithNamespace(scans, workload, neighbours, timeline)) return null;
    const lines = yield* scans.newest(LINES_READ, { workload, query: OWN_LINES, period });
    const [newest] = lines;
    if (newest === undefined) return null;
    // A controller that writes only while something is amiss falls silent when all is well again.
    if (mostly(lines, (line) => line.level === 'error' || line.level === 'warn' || speaksOfFailure(line)))
      return null;
    const since = { ...timeline.period, sinceMs: newest.timeMs - SHUTDOWN_MS };
    const events = yield* eventsOf(scans, workload, ['Started', ...STOP_REASONS], since);
    const starts = events.filter(({ fields }) => fields.reason === 'Started');
    if (![...lines.slice(0, LAST_LINES), ...starts].some((seen) => stillRuns(seen, events))) return null;
    if (starts.length === 0 && lines.slice(0, LAST_LINES).some(({ text }) => FAREWELL.test(text)))
      return null;
    const perMinute = yield* steadyRateOf(scans, workload, timeline, newest.timeMs);
    if (perMinute < STEADY.perMinuteMin) return null;
    const rate = Math.round(perMinute);
    return {
      kind: 'silence',
      problem: `silent, after ${grouped(rate)} ${rate === 1 ? 'line' : 'lines'} a minute`,
      count: 0,
      severity: perMinute,
      since: newest.timeMs,
      cause: `Its last line: ${newest.text}`,
      example: newest.example,
    };
  }
  return { examine };
}
