// Servers that steadily answer with 5xx. An access log says what failed. Another line is its cause only if it came with that failure.
import { grouped } from '../../lib/text.ts';
import { STATUS_FIELDS } from '../filter/patterns.ts';
import { type Cause, causeOf, commonCauseOf, isOutage, speaksOfFailure } from './cause.ts';
import { CRASHES, OWN_LINES } from './events.ts';
import { type Failure, failuresIn, seriesOf } from './failures.ts';
import { beginOf, draftOf, LINES_READ, mostly, percentOf } from './floods.ts';
import type { Line } from './lines.ts';
import type { Finding, Suspicion } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { type Counts, type Flood, floodIn, NOISE, RISEN, STEADY } from './steady.ts';
import { HOUR_MS, MINUTE_MS, sumOf, type Timeline } from './timeline.ts';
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

/** `counts` has the lines of `failure`, and `flood` is that of the 5xx, which began at `sinceMs`. */
function belongsTo(flood: Flood, sinceMs: number, failure: Failure, { bad, all, timeline }: Counts): boolean {
  const first = timeline.bucketOf(sinceMs - NEAR_MS);
  const beforeMs =
    timeline.startMsOf(first) - Math.max(sinceMs - BEFORE_MS, timeline.startMsOf(all.findIndex(Boolean)));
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
      const bad = yield* seriesOf(
        scans,
        workload,
        timeline,
        failure.filter,
        timeline.bucketOf(sinceMs - BEFORE_MS),
      );
      if (belongsTo(flood, sinceMs, failure, { bad, all, timeline })) return commonCauseOf(failure.lines);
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

export function requestFloodOf({ series }: Workload, timeline: Timeline): Flood | null {
  const { failedRequests: bad, requests: all } = series;
  if (bad === undefined || all === undefined) return null;
  const latest = floodIn({ bad, all, timeline, areRequests: true }, NOISE.other);
  // A short outage that has ended must not hide a long flood before it.
  return latest?.isOngoing ? latest : (floodIn({ bad, all, timeline }, NOISE.other) ?? latest);
}

/** Selects the 5xx of a workload that has some. */
export function failedTermOf({ statusFields }: Workload): string {
  const terms = REQUEST_STATUS_FIELDS.filter((one) => statusFields.has(one)).map(
    (one) => `${one}:[500 TO 599]`,
  );
  return terms.length === 1 ? `${terms[0]}` : `(${terms.join(' OR ')})`;
}

/** A server that is starting fails its probes, and gets no other requests. */
export function isSlowStart(
  { isOngoing, first, last }: Flood,
  lines: readonly Line[],
  timeline: Timeline,
): boolean {
  const isShort = timeline.endMsOf(last) - timeline.startMsOf(first) < STEADY.endedMsMin;
  return !isOngoing && isShort && mostly(lines, ({ example }) => PROBE.test(example.line));
}

export function failedRequests(workload: Workload, timeline: Timeline): Suspicion | null {
  const flood = requestFloodOf(workload, timeline);
  if (flood === null) return null;
  const problem = `${grouped(flood.count)}× 5xx, ${percentOf(flood.share)} of requests`;
  const term = failedTermOf(workload);
  const draft = { ...draftOf('requests', problem, flood, timeline), term };
  return {
    draft,
    async *examine(scans): Sliced<Finding | null> {
      const period = timeline.periodOf(flood.first, flood.last);
      const lines = yield* scans.newest(LINES_READ, { workload, query: term, period });
      const [request] = lines;
      if (request === undefined || isSlowStart(flood, lines, timeline)) return null;
      const since = yield* beginOf(scans, workload, timeline, flood, { query: term });
      const cause =
        ownCauseOf(lines) ??
        (yield* otherCauseOf(scans, workload, timeline, flood, since, request)) ??
        requestCauseOf(request, lines);
      return { ...draft, since, ...cause };
    },
  };
}
