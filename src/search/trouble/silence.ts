// A workload that wrote steadily, has stopped writing, and still runs as far as its Events say.
import { grouped } from '../../lib/text.ts';
import { speaksOfFailure } from './cause.ts';
import { filledIn } from './episodes.ts';
import { eventsOf, OWN_LINES, STOP_REASONS, stops } from './events.ts';
import { LINES_READ, mostly } from './floods.ts';
import type { Line } from './lines.ts';
import type { Finding, Suspicion } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { States } from './states.ts';
import { MINUTE_MS, sumOf, type Timeline } from './timeline.ts';
import { isJob, type Workload } from './workloads.ts';

/** It is silent after this long, and after so many times its longest earlier pause. */
const SILENCE = { msMin: 10 * MINUTE_MS, pauses: 3 } as const;
/** A start writes many lines too, but not for long. */
const STEADY = { bucketsMin: 4, msMin: 15 * MINUTE_MS, linesMin: 30, perMinuteMin: 0.5, share: 0.8 } as const;
/** A pod may go on writing for so long after it was told to stop. */
const SHUTDOWN_MS = 10 * MINUTE_MS;
const LAST_LINES = 5;
/** Without Events, only its last words show that a program was stopped. */
const FAREWELL = /\b(?:SIG(?:TERM|QUIT|INT)|shut(?:ting)? ?down|exiting|terminating|(?:good)?bye)\b/i;

const lastBucketOf = ({ series }: Workload): number =>
  series.lines?.findLastIndex((count) => count > 0) ?? -1;

/** Kubernetes accepts no Events in a namespace that is being deleted. All its workloads then fall silent together. */
function endsWithNamespace(last: number, neighbours: readonly Workload[], timeline: Timeline): boolean {
  const lasts = neighbours.map(lastBucketOf).filter((one) => one >= 0);
  const isSoonAfter = (earlier: number, later: number) => timeline.pauseMsBetween(earlier, later) < MINUTE_MS;
  return (
    lasts.every((one) => isSoonAfter(last, one)) && lasts.filter((one) => isSoonAfter(one, last)).length > 1
  );
}

/** `seen` is a line of a pod, or the Event of its start. A StatefulSet starts a new pod under the name of a removed one. */
function stillRuns({ fields: { pod } }: Line, events: readonly Line[]): boolean {
  const isStart = ({ fields }: Line): boolean => fields.reason === 'Started' && fields.pod === pod;
  const latest = events.find((event) => isStart(event) || stops(event, pod));
  return latest === undefined || isStart(latest);
}

/** Older buckets are so wide that bursts can fill them all. */
async function* wroteSteadilyUntil(scans: Scans, workload: Workload, lastMs: number): Sliced<boolean> {
  const minutes = new Set<number>();
  const bucketOf = (timeMs: number): number => Math.floor(timeMs / MINUTE_MS);
  const add = (timeMs: number): void => {
    minutes.add(bucketOf(timeMs));
  };
  const period = { sinceMs: lastMs - STEADY.msMin, untilMs: lastMs + 1 };
  yield* scans.count({ workload, query: OWN_LINES, period }, { fields: [], bucketOf, adderOf: () => add });
  return minutes.size >= (STEADY.perMinuteMin * STEADY.msMin) / MINUTE_MS;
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
  const silentMs = timeline.ageMsOf(timeline.endMsOf(last));
  if (last < 0 || silentMs < SILENCE.msMin) return null;
  const buckets = filledIn(series);
  const period = timeline.periodOf(buckets.at(-1) as number, last);
  const lengthMs = period.untilMs - period.sinceMs;
  const pausesMs = buckets
    .slice(1)
    .map((bucket, at) => timeline.pauseMsBetween(bucket, buckets[at] as number));
  const idleMs = pausesMs.filter((ms) => ms > MINUTE_MS).reduce((sum, ms) => sum + ms, 0);
  // The median leaves out the many lines of a start.
  const rates = buckets.map(
    (one) => ((series[one] as number) * MINUTE_MS) / (timeline.endMsOf(one) - timeline.startMsOf(one)),
  );
  const perMinute = rates.sort((one, other) => one - other)[rates.length >> 1] as number;
  const isSteady =
    buckets.length >= STEADY.bucketsMin &&
    lengthMs >= STEADY.msMin &&
    sumOf(series) >= STEADY.linesMin &&
    perMinute >= STEADY.perMinuteMin &&
    lengthMs - idleMs >= STEADY.share * lengthMs;
  if (!isSteady || silentMs < SILENCE.pauses * Math.max(...pausesMs)) return null;
  if (endsWithNamespace(last, neighbours, timeline)) return null;

  async function* examine(scans: Scans): Sliced<Finding | null> {
    const lines = yield* scans.newest(LINES_READ, { workload, query: OWN_LINES, period });
    const [newest] = lines;
    if (newest === undefined) return null;
    // A controller that writes only while something is amiss falls silent when all is well again.
    if (mostly(lines, (line) => line.level === 'error' || line.level === 'warn' || speaksOfFailure(line)))
      return null;
    if (!(yield* wroteSteadilyUntil(scans, workload, newest.timeMs))) return null;
    const since = { ...timeline.period, sinceMs: newest.timeMs - SHUTDOWN_MS };
    const events = yield* eventsOf(scans, workload, ['Started', ...STOP_REASONS], since);
    const starts = events.filter(({ fields }) => fields.reason === 'Started');
    const states = yield* States.read(scans, workload, timeline, since.sinceMs);
    const runs = (seen: Line): boolean => states.of(seen) !== 'deleted' && stillRuns(seen, events);
    if (![...lines.slice(0, LAST_LINES), ...starts].some(runs)) return null;
    if (starts.length === 0 && lines.slice(0, LAST_LINES).some(({ text }) => FAREWELL.test(text)))
      return null;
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
