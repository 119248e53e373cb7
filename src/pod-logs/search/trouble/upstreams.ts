// A service behind a proxy that fails all of its requests. It may have no pod and no line, and too little traffic to stand out among the
// proxy's other requests. The row is the proxy's, since only its lines show the failure.
import { grouped } from '../../../common/lib/text.ts';
import { compareTexts, copyOf } from '../aggregate/aggregator.ts';
import type { Period } from '../protocol/types.ts';
import type { CountPlan } from './counter.ts';
import { beginOf, draftOf, percentOf } from './floods.ts';
import {
  failedIn,
  failedTermOf,
  noRequestsIn,
  ownCauseOf,
  requestAdderOf,
  requestCauseOf,
  requestFloodsOf,
  requestsFromOf,
} from './requests.ts';
import type { Finding, Rule } from './rule.ts';
import type { Scans, Sliced } from './scans.ts';
import { type Counts, type Flood, floodsIn, isTotal, NOISE, STEADY } from './steady.ts';
import { sumOf, type Timeline } from './timeline.ts';
import { termOf, type Workload } from './workloads.ts';

const FIELD = 'upstream';
/** As ingress-nginx, Traefik and Envoy write it. */
const NAME = /^\w[\w.:|/@[\]-]{0,254}$/;
/** Of the upstreams with a 5xx. Those of a row must fit into its query. */
const UPSTREAMS_MAX = { seen: 2000, counted: 200, inRow: 10 } as const;
/** Crawlers keep asking for a service that was switched off. */
const PER_MINUTE_MIN = 1;

const anyOf = (names: readonly string[]): string =>
  `(${names.map((name) => termOf(FIELD, name)).join(' OR ')})`;

/** The upstreams with enough 5xx for a flood, the most first. */
async function* suspectsOf(scans: Scans, workload: Workload, period: Period): Sliced<string[]> {
  const failures = new Map<string, number>();
  const adderOf: CountPlan['adderOf'] =
    (_, [name]) =>
    (_timeMs, count) => {
      if (!name || !NAME.test(name)) return;
      if (failures.has(name) || failures.size < UPSTREAMS_MAX.seen)
        failures.set(copyOf(name), (failures.get(name) ?? 0) + count);
    };
  const query = `${FIELD}:* AND ${failedTermOf(workload)}`;
  yield* scans.count({ workload, query, period }, { fields: [FIELD], bucketOf: () => 0, adderOf });
  return [...failures]
    .filter(([, count]) => count >= STEADY.linesMin)
    .sort(([one, ofOne], [other, ofOther]) => ofOther - ofOne || compareTexts(one, other))
    .slice(0, UPSTREAMS_MAX.counted)
    .map(([name]) => name);
}

function planOf(
  upstreams: ReadonlyMap<string, Counts>,
  workload: Workload,
  { bucketOf }: Timeline,
): CountPlan {
  const adderOf: CountPlan['adderOf'] = (_, [name, ...statuses]) =>
    requestAdderOf(upstreams.get(name ?? ''), statuses);
  return { fields: [FIELD, ...workload.statusFields], bucketOf, adderOf };
}

/** By upstream: the outages that go on, or else those that have ended. */
function outagesIn(upstreams: ReadonlyMap<string, Counts>): Map<string, Flood> {
  const outages = [...upstreams].flatMap(([name, counts]) => {
    const isOutage = (flood: Flood): boolean => flood.perMinute >= PER_MINUTE_MIN && isTotal(counts, flood);
    const [flood] = floodsIn(counts, NOISE.other, isOutage);
    return flood ? [[name, flood] as const] : [];
  });
  const ongoing = outages.filter(([, { isOngoing }]) => isOngoing);
  return new Map((ongoing.length > 0 ? ongoing : outages).slice(0, UPSTREAMS_MAX.inRow));
}

async function* findOutages(scans: Scans, workload: Workload, census: Timeline): Sliced<Map<string, Flood>> {
  const { fine: timeline, fineFrom } = census;
  const from = Math.min(fineFrom, requestsFromOf(census));
  const period = timeline.periodOf(from, timeline.length - 1);
  const upstreams = new Map<string, Counts>();
  for (const name of yield* suspectsOf(scans, workload, period)) upstreams.set(name, noRequestsIn(timeline));
  const plan = planOf(upstreams, workload, timeline);
  if (upstreams.size > 0) yield* scans.count({ workload, query: `${FIELD}:*`, period }, plan);
  const recent = outagesIn(upstreams);
  if (recent.size === 0) return recent;
  // The earlier requests show when an outage began. Failures that were already frequent then must not hide it.
  const query = anyOf([...recent.keys()]);
  yield* scans.count({ workload, query, period: timeline.periodOf(0, from - 1) }, plan);
  const whole = outagesIn(upstreams);
  return new Map([...recent].map(([name, flood]) => [name, whole.get(name) ?? flood]));
}

const merged = (one: Flood, other: Flood): Flood => ({
  ...one,
  first: Math.min(one.first, other.first),
  last: Math.max(one.last, other.last),
  count: one.count + other.count,
  share: (one.count + other.count) / (one.count / one.share + other.count / other.share),
});

export const failedUpstreams: Rule = (workload, timeline) => {
  const { failedRequests } = workload.series;
  if (failedRequests === undefined || sumOf(failedRequests) < STEADY.linesMin) return null;
  return {
    isUnlikely: true,
    async *examine(scans): Sliced<Finding | null> {
      // If much of the proxy's traffic fails, that is the larger trouble.
      const [ofProxy] = yield* requestFloodsOf(scans, workload, timeline);
      const isProxyFailing = ofProxy !== undefined && ofProxy.share >= NOISE.other;
      if (isProxyFailing && ofProxy.isOngoing) return null;
      const { fine } = timeline;
      const outages = yield* findOutages(scans, workload, timeline);
      if (outages.size === 0) return null;
      const flood = [...outages.values()].reduce(merged);
      if (isProxyFailing && !flood.isOngoing) return null;
      const names = [...outages.keys()];
      const term = `${anyOf(names)} AND ${failedTermOf(workload)}`;
      const lines = yield* failedIn(scans, workload, fine, flood, { query: term });
      const [request] = lines;
      if (request === undefined) return null;
      const since = yield* beginOf(scans, workload, fine, flood, { query: term });
      // The alert sender finds the names by this wording, to omit those of a remote cluster.
      const problem = `${grouped(flood.count)}× 5xx, ${percentOf(flood.share)} of requests to ${names.join(', ')}`;
      const cause = ownCauseOf(lines) ?? requestCauseOf(request, lines);
      return { ...draftOf('requests', problem, flood, fine), term, since, ...cause, mayBeKnown: true };
    },
  };
};
