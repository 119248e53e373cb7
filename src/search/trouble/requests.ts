// Servers that steadily answer with 5xx. An access log says what failed. Another line is its cause only if it came with that failure.
import { grouped } from '../../lib/text.ts';
import { STATUS_FIELDS } from '../filter/patterns.ts';
import { type Cause, causeOf, commonCauseOf, isOutage, speaksOfFailure } from './cause.ts';
import { CRASHES, OWN_LINES } from './events.ts';
import { type Failure, failuresIn, seriesOf } from './failures.ts';
import { beginOf, draftOf, LINES_READ, percentOf } from './floods.ts';
import type { Line } from './lines.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { type Counts, type Flood, floodIn, NOISE, RISEN } from './steady.ts';
import { MINUTE_MS, sumOf, type Timeline } from './timeline.ts';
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

export const failedRequests: Rule = (workload, timeline) => {
  const { failedRequests: bad, requests: all } = workload.series;
  const flood = bad && all && floodIn({ bad, all, timeline }, NOISE.other);
  if (!flood) return null;
  const problem = `${grouped(flood.count)}× 5xx, ${percentOf(flood.share)} of requests`;
  const terms = REQUEST_STATUS_FIELDS.filter((one) => workload.statusFields.has(one)).map(
    (one) => `${one}:[500 TO 599]`,
  );
  const term = terms.length === 1 ? `${terms[0]}` : `(${terms.join(' OR ')})`;
  const draft = { ...draftOf('requests', problem, flood, timeline), term };
  return {
    draft,
    async *examine(scans): Sliced<Finding | null> {
      const period = timeline.periodOf(flood.first, flood.last);
      const lines = yield* scans.newest(LINES_READ, { workload, query: term, period });
      const [request] = lines;
      if (request === undefined) return null;
      const since = yield* beginOf(scans, workload, timeline, flood, { query: term });
      const explained = lines.filter((line) => line.error !== '' || isOutage(line));
      const cause =
        commonCauseOf(explained) ??
        (yield* otherCauseOf(scans, workload, timeline, flood, since, request)) ??
        // The message of a structured request, such as "request completed", has neither path nor status.
        causeOf(showsStatus(request) ? request : { ...(lines.find(speaksOfFailure) ?? request), text: '' });
      return { ...draft, since, ...cause };
    },
  };
};
