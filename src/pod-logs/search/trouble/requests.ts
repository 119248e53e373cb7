// Servers that steadily answer with 5xx. An access log says what failed. Another line is its cause only if it came with that failure.
import { grouped } from '../../../common/lib/text.ts';
import { STATUS_FIELDS } from '../filter/patterns.ts';
import { type Cause, causeOf, commonCauseOf, isOutage, speaksOfFailure } from './cause.ts';
import type { CountPlan, Values } from './counter.ts';
import { CRASHES, OWN_LINES } from './events.ts';
import { type Failure, failuresIn, seriesOf } from './failures.ts';
import { beginOf, draftOf, endedIfOfLoop, LINES_READ, mostly, percentOf } from './floods.ts';
import type { LineFilter } from './line-filter.ts';
import type { Line } from './lines.ts';
import type { Finding, Suspicion } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { type Counts, type Flood, floodsIn, isLong, NOISE, RISEN, STEADY } from './steady.ts';
import { mayFlood } from './suspects.ts';
import { HOUR_MS, MINUTE_MS, type Series, sumOf, type Timeline } from './timeline.ts';
import type { Workload } from './workloads.ts';

/** The fields of patterns must stay as they are, since a saved query names its pattern. */
export const REQUEST_STATUS_FIELDS = [
  ...STATUS_FIELDS,
  ...[
    'http.resp.status',
    'http.status',
    'http_status',
    'httpRequest.status',
    'response.status',
    'response_status',
  ],
];
const IS_REQUEST = REQUEST_STATUS_FIELDS.map((one) => `${one}:>=100`).join(' OR ');
const OTHER_FAILURES = {
  query: `${OWN_LINES} AND (level:>=warn OR NOT level:>=trace) AND NOT (${IS_REQUEST})`,
  onlyFailures: true,
};
/** A program may say why it will fail so long before the first request does. */
const NEAR_MS = MINUTE_MS;
/** This time before the 5xx shows which errors are usual. */
const BEFORE_MS = 60 * MINUTE_MS;
const PROBE = /kube-probe|\/(?:health|ready|readi|live|startup)(?:z|ness|y|check)?\b/i;

/** `bad` has the lines of `failure`. `flood` is that of the 5xx, which began at `sinceMs`. The workload has lines from `beganMs` on. */
function belongsTo(
  flood: Flood,
  sinceMs: number,
  beganMs: number,
  failure: Failure,
  bad: Series,
  timeline: Timeline,
): boolean {
  const first = timeline.bucketOf(sinceMs - NEAR_MS);
  const beforeMs = timeline.startMsOf(first) - Math.max(sinceMs - BEFORE_MS, beganMs);
  const duringMs = timeline.endMsOf(flood.last) - timeline.startMsOf(first);
  const before = sumOf(bad, 0, first - 1);
  const during = sumOf(bad, first, flood.last);
  if (before > 0 && during / duringMs < (RISEN.aboveNoise * before) / beforeMs) return false;
  if (2 * during >= flood.count || isOutage(failure.lines[0])) return true;
  // A rarer line must have begun with the 5xx. That is known if it came only then, or if it was absent for longer than its gaps.
  const atBegin = sumOf(bad, first, timeline.bucketOf(sinceMs + NEAR_MS));
  return (
    before === 0 && atBegin > 0 && (atBegin === during || beforeMs > (RISEN.withinNoise * duringMs) / during)
  );
}

async function* otherCauseOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  flood: Flood,
  sinceMs: number,
  request: Line,
): Sliced<Cause | null> {
  const { lines: all, crashes } = workload.series;
  if (all === undefined) return null;
  const { fine } = timeline;
  const beganMs = timeline.startMsOf(all.findIndex(Boolean));
  const whole = { sinceMs: sinceMs - NEAR_MS, untilMs: request.timeMs };
  // What an earlier run wrote does not explain this one.
  const crashed = crashes && (yield* scans.timesOf({ workload, query: CRASHES, period: whole }));
  const tried = new Set<string>();
  for (const timeMs of [request.timeMs, sinceMs]) {
    const period = {
      sinceMs: Math.max(timeMs - NEAR_MS, crashed?.lastMs ?? 0),
      untilMs: Math.min(timeMs + NEAR_MS, timeline.period.untilMs),
    };
    const lines = yield* scans.newest(LINES_READ, { workload, ...OTHER_FAILURES, period });
    const telling = lines.filter((line) => line.level !== null || speaksOfFailure(line));
    for (const failure of failuresIn(telling, OTHER_FAILURES).filter(
      ({ filter }) => !tried.has(`${filter.words}`),
    )) {
      tried.add(`${failure.filter.words}`);
      const bad = yield* seriesOf(scans, workload, fine, failure.filter, fine.bucketOf(sinceMs - BEFORE_MS));
      if (belongsTo(flood, sinceMs, beganMs, failure, bad, fine)) return commonCauseOf(failure.lines);
    }
  }
  return null;
}

const showsStatus = ({ text }: Line): boolean => /\b5\d\d\b/.test(text);

/** The error in the lines of failed requests, if they have one. */
export const ownCauseOf = (lines: readonly Line[]): Cause | null =>
  commonCauseOf(lines.filter((line) => line.error !== '' || isOutage(line)));

/** The message of a structured request, such as "request completed", has neither path nor status. */
export const requestCauseOf = (request: Line, lines: readonly Line[]): Cause =>
  causeOf(showsStatus(request) ? request : { ...(lines.find(speaksOfFailure) ?? request), text: '' });

/** The first bucket in which every workload's requests are counted. */
export const requestsFromOf = ({ period, bucketOf }: Timeline): number =>
  bucketOf(Math.min(period.sinceMs, period.untilMs - HOUR_MS));

/** Which of these values is a status of HTTP, or -1. */
export const statusAt = (values: Values): number => values.findIndex((one) => /^[1-5]\d\d$/.test(one ?? ''));

/** Counts the requests that have these values of the fields of a status. */
export function requestAdderOf(
  counts: Counts | undefined,
  statuses: Values,
): ReturnType<CountPlan['adderOf']> {
  const status = statuses[statusAt(statuses)];
  return (timeMs, count) => {
    if (counts === undefined || !status) return;
    const bucket = counts.timeline.bucketOf(timeMs);
    (counts.all[bucket] as number) += count;
    if (status.startsWith('5')) (counts.bad[bucket] as number) += count;
  };
}

export const noRequestsIn = (timeline: Timeline): Counts => ({
  bad: new Uint32Array(timeline.length),
  all: new Uint32Array(timeline.length),
  timeline,
});

function censusOf(
  { series: { failedRequests: bad, requests: all } }: Workload,
  timeline: Timeline,
): Counts | undefined {
  return bad && all && { bad, all, timeline };
}

/** Its requests were counted from the bucket `from` on. */
export function mayFailRequests(workload: Workload, timeline: Timeline, from = 0): boolean {
  const census = censusOf(workload, timeline);
  return census !== undefined && mayFlood(census, NOISE.other, from);
}

/** Two rules ask for them. */
const knownFloods = new WeakMap<Workload, Flood[]>();

/** In the buckets of `timeline.fine`. */
export async function* requestFloodsOf(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
): Sliced<Flood[]> {
  const census = censusOf(workload, timeline);
  if (census === undefined || !mayFlood(census, NOISE.other)) return [];
  const known = knownFloods.get(workload);
  if (known !== undefined) return known;
  const { fine, fineFrom } = timeline;
  const from = Math.min(fineFrom, requestsFromOf(timeline));
  const counts = noRequestsIn(fine);
  counts.bad.set(census.bad.subarray(0, from));
  counts.all.set(census.all.subarray(0, from));
  const adderOf: CountPlan['adderOf'] = (_, statuses) => requestAdderOf(counts, statuses);
  const plan = { fields: REQUEST_STATUS_FIELDS, needsField: true, bucketOf: fine.bucketOf, adderOf };
  yield* scans.count({ workload, query: '', period: fine.periodOf(from, fine.length - 1) }, plan);
  const floods = floodsIn(counts, NOISE.other);
  knownFloods.set(workload, floods);
  return floods;
}

/** Selects the 5xx of a workload that has some. */
export function failedTermOf({ statusFields }: Workload): string {
  const terms = REQUEST_STATUS_FIELDS.filter((one) => statusFields.has(one)).map(
    (one) => `${one}:[500 TO 599]`,
  );
  return terms.length === 1 ? `${terms[0]}` : `(${terms.join(' OR ')})`;
}

const areProbes = (lines: readonly Line[]) => mostly(lines, ({ example }) => PROBE.test(example.line));

/** Of the requests in the last five minutes. */
function failsHalf({ bad, all, timeline }: Counts): boolean {
  const from = timeline.bucketOf(timeline.period.untilMs - STEADY.longMs);
  return sumOf(bad, from) >= Math.max(STEADY.linesMin, sumOf(all, from) / 2);
}

/** The newest failed requests of a flood. None if the server was only starting: it then fails its probes, and gets no other requests. */
export async function* failedIn(
  scans: Scans,
  workload: Workload,
  timeline: Timeline,
  flood: Flood,
  filter: LineFilter,
): Sliced<Line[]> {
  const period = timeline.periodOf(flood.first, flood.last);
  const lines = yield* scans.newest(LINES_READ, { workload, ...filter, period });
  if (isLong(flood, timeline) || !areProbes(lines)) return lines;
  // A server that fails its probes loses its other requests, so those may have failed only at first.
  const begin = { ...period, untilMs: Math.min(period.untilMs, period.sinceMs + NEAR_MS / 2) };
  return areProbes(yield* scans.newest(LINES_READ, { workload, ...filter, period: begin })) ? [] : lines;
}

export function failedRequests(workload: Workload, timeline: Timeline): Suspicion | null {
  const census = censusOf(workload, timeline);
  if (census === undefined || !mayFlood(census, NOISE.other)) return null;
  const term = failedTermOf(workload);
  const findingOf = (flood: Flood, buckets: Timeline): Finding => {
    const problem = `${grouped(flood.count)}× 5xx, ${percentOf(flood.share)} of requests`;
    return { ...draftOf('requests', problem, flood, buckets), term };
  };
  const [likely] = floodsIn(census, NOISE.other);
  const mayBeCritical = failsHalf(census);
  return {
    mayBeCritical,
    ...(likely ? { draft: findingOf(likely, timeline) } : { isUnlikely: true }),
    async *examine(scans): Sliced<Finding | null> {
      const { fine } = timeline;
      for (const flood of yield* requestFloodsOf(scans, workload, timeline)) {
        const lines = yield* failedIn(scans, workload, fine, flood, { query: term });
        const [request] = lines;
        if (request === undefined) continue;
        const since = yield* beginOf(scans, workload, fine, flood, { query: term });
        const cause =
          ownCauseOf(lines) ??
          (yield* otherCauseOf(scans, workload, timeline, flood, since, request)) ??
          requestCauseOf(request, lines);
        const settled = yield* endedIfOfLoop(scans, workload, fine, flood, lines);
        // A pod that fails only its probes gets no traffic, and the watcher judges that.
        const isDown = mayBeCritical && isLong(flood, fine) && !areProbes(lines);
        return { ...findingOf(settled, fine), since, ...cause, ...(isDown && { urgency: 'critical' }) };
      }
      return null;
    },
  };
}
