// What each of Loki's reading requests asks, and the JSON of its answer.
import { LoggerError } from '../../../common/errors.ts';
import {
  type Answers,
  type Labels,
  type LogQuery,
  type Metric,
  type Period,
  reachMsOf,
  SERIES_MAX,
  type Steps,
} from '../../../pod-logs/search/index.ts';
import { invalid } from '../request/parameters.ts';
import { HOUR_MS, LOKI_MAX, msOf, nowNs, type Parameters } from './parameters.ts';
import { type LokiQueries, periodOf, streamsJsonOf } from './queries.ts';

export interface Call {
  readonly given: Parameters;
  readonly queries: LokiQueries;
  /** From the path. */
  readonly name: string;
  /** The client wants metadata and parsed labels beside each entry, and not among the labels of its stream. */
  readonly isCategorized: boolean;
  /** Logs Drilldown groups by any field, and shows a part of too many series. */
  readonly isDrilldown: boolean;
}

/** A text is JSON already. */
export type Answerer = (call: Call) => Promise<object | string>;

export const CATEGORIZE = 'categorize-labels';
const LABELS_MS = 6 * HOUR_MS;
const DEFAULT_LIMIT = 100;
const SAMPLED_LINES = 1000;
const PATTERN_POINTS_MAX = 360;

const warningsOf = ({ warnings }: LokiQueries) =>
  warnings.length > 0 ? { warnings: [...new Set(warnings)] } : {};
const success = (data: unknown, queries: LokiQueries): object => ({
  status: 'success',
  data,
  ...warningsOf(queries),
});

/** Grafana reads the members in this order. */
function resultOf(
  { queries, isCategorized }: Call,
  { resultType, json }: Omit<Answers['samples'], 'isPartial'>,
): string {
  const encodingFlags = isCategorized ? [CATEGORIZE] : undefined;
  const head = JSON.stringify({
    status: 'success',
    ...warningsOf(queries),
    data: { resultType, encodingFlags },
  });
  return `${head.slice(0, -'}}'.length)},"result":${json},"stats":{}}}`;
}

async function samples(call: Call, metric: Metric, steps: Steps, isInstant: boolean): Promise<string> {
  const period = {
    sinceMs: Math.max(0, steps.startMs - reachMsOf(metric)),
    untilMs: Number.POSITIVE_INFINITY,
  };
  const { queries, isDrilldown: mayBePartial } = call;
  if (!mayBePartial) queries.requireAllTopics();
  const answer = await queries.answer<'samples'>(
    { kind: 'samples', metric, steps, isInstant, mayBePartial },
    period,
  );
  // Drilldown recognizes the words "maximum number of series".
  if (answer.isPartial)
    queries.warnings.push(
      `The maximum number of series (${SERIES_MAX}) was reached: the others are left out.`,
    );
  return resultOf(call, answer);
}

export const query: Answerer = async (call) => {
  const metric = call.given.query();
  if (metric.kind === 'log')
    throw new LoggerError(
      'invalid-query',
      'log queries are not supported as instant queries: use query_range',
    );
  return await samples(
    call,
    metric,
    { startMs: msOf(call.given.time('time') ?? nowNs()), stepMs: 1, count: 1 },
    true,
  );
};

export const queryRange: Answerer = async (call) => {
  const { given, queries, isCategorized } = call;
  const [log, span] = [given.query(), given.span()];
  if (log.kind !== 'log') return await samples(call, log, given.steps(span), false);
  if (given.text('interval') !== undefined) throw invalid('the parameter interval is not supported');
  const hits = await queries.storedEntries(
    { kind: 'entries', log, ...span, limit: given.count('limit', DEFAULT_LIMIT), isCategorized },
    given.choice('direction', ['backward', 'forward']) === 'backward',
  );
  return resultOf(call, { resultType: 'streams', json: streamsJsonOf(hits) });
};

export const asksForSamples = (answer: Answerer, given: Parameters): boolean =>
  (answer === query || answer === queryRange) && given.query().kind !== 'log';

/** A list includes the millisecond of its end. For the context of a line, Grafana asks with that line's millisecond as start and end. */
function listPeriodOf(given: Parameters): Period {
  const { startNs, endNs } = given.span(LABELS_MS);
  return periodOf({ startNs, endNs: endNs + 1n });
}

async function streamsOf({ given, queries }: Call, log: LogQuery, by: readonly string[] | null) {
  const request = { kind: 'streams', log, by, measuresBytes: false } as const;
  return (await queries.answer<'streams'>(request, listPeriodOf(given), true)).streams;
}

/** The same with the bytes of their lines. They cover the whole period, or there are none. */
async function sizesOf({ given, queries }: Call, log: LogQuery, by: readonly string[] | null) {
  const request = { kind: 'streams', log, by, measuresBytes: true } as const;
  return (await queries.answer<'streams'>(request, periodOf(given.span(LABELS_MS)))).streams;
}

/** From the newest lines. */
const sampleOf = ({ given, queries }: Call, log: LogQuery, lines: number, valuesOf: string | null = null) =>
  queries.answer<'fields'>({ kind: 'fields', log, lines, valuesOf }, listPeriodOf(given), true);

export const labels: Answerer = async ({ given, queries }) => {
  const { names } = await queries.answer<'names'>(
    { kind: 'names', log: given.log() },
    listPeriodOf(given),
    true,
  );
  return success(names, queries);
};

export const labelValues: Answerer = async (call) => {
  const streams = await streamsOf(call, call.given.log(), [call.name]);
  return success(streams.flatMap(({ labels }) => labels.map(([, value]) => value)).sort(), call.queries);
};

export const series: Answerer = async (call) => {
  const texts = call.given.all('match[]', 'match');
  if (texts.length > LOKI_MAX.selectors)
    throw invalid(`match[] is given more than ${LOKI_MAX.selectors} times`);
  const found = new Map<string, Labels>();
  for (const log of (texts.length > 0 ? texts : ['{}']).map((text) => call.given.log(text))) {
    for (const { labels } of await streamsOf(call, log, null)) found.set(JSON.stringify(labels), labels);
    if (found.size > LOKI_MAX.streams)
      throw new LoggerError(
        'query-too-large',
        `more than ${LOKI_MAX.streams} streams match: use a narrower selector`,
      );
  }
  return success(
    [...found.keys()].sort().map((key) => Object.fromEntries(found.get(key) ?? [])),
    call.queries,
  );
};

export const stats: Answerer = async (call) => {
  const streams = await sizesOf(call, call.given.log(), null);
  return {
    streams: streams.length,
    chunks: streams.length,
    entries: streams.reduce((sum, { count }) => sum + count, 0),
    bytes: streams.reduce((sum, { bytes }) => sum + bytes, 0),
  };
};

export const volume: Answerer = async (call) => {
  const { given, queries } = call;
  const [log, limit] = [given.log(), given.count('limit', DEFAULT_LIMIT)];
  const isByName = given.choice('aggregateBy', ['series', 'labels']) === 'labels';
  const targets = given.all('targetLabels').flatMap((list) => list.split(','));
  if (targets.length > LOKI_MAX.labels) throw invalid(`targetLabels has more than ${LOKI_MAX.labels} names`);
  const names = [...new Set(targets.length > 0 || isByName ? targets : log.matchers.map(({ name }) => name))];
  const measured = (await sizesOf(call, log, names.length > 0 ? names : null))
    .filter(({ labels }) => labels.length >= new Set(targets).size)
    .flatMap(({ labels, bytes }) =>
      isByName ? labels.map(([name]) => ({ labels: [[name, '']] as Labels, bytes })) : { labels, bytes },
    );
  const result = [...Map.groupBy(measured, ({ labels }) => JSON.stringify(labels))]
    .map(([key, parts]) => ({ key, bytes: parts.reduce((sum, { bytes }) => sum + bytes, 0) }))
    .sort((one, other) => other.bytes - one.bytes || (one.key < other.key ? -1 : 1))
    .slice(0, limit)
    .map(({ key, bytes }) => ({
      metric: Object.fromEntries(JSON.parse(key) as Labels),
      value: [msOf(given.span().endNs) / 1000, String(bytes)],
    }));
  return success({ resultType: 'vector', result }, queries);
};

export const detectedLabels: Answerer = async (call) => {
  const pairs = (await streamsOf(call, call.given.log(), null)).flatMap(({ labels }) => labels);
  const found = Array.from(
    Map.groupBy(pairs, ([name]) => name),
    ([label, all]) => ({
      label,
      cardinality: new Set(all.map(([, value]) => value)).size,
    }),
  );
  return { detectedLabels: found.sort((one, other) => (one.label < other.label ? -1 : 1)) };
};

export const detectedFields: Answerer = async (call) => {
  const { given } = call;
  const limit = given.count('limit', given.count('field_limit', SAMPLED_LINES));
  const { detected } = await sampleOf(call, given.log(), given.count('line_limit', SAMPLED_LINES));
  return { fields: detected.slice(0, limit), limit };
};

export const detectedValues: Answerer = async (call) => {
  const { given, name } = call;
  const limit = given.count('limit', SAMPLED_LINES);
  const { values } = await sampleOf(call, given.log(), given.count('line_limit', SAMPLED_LINES), name);
  return { values: values.slice(0, limit), limit };
};

export const drilldownLimits: Answerer = async () => ({
  limits: {
    volume_enabled: true,
    discover_log_levels: true,
    max_entries_limit_per_query: LOKI_MAX.entries,
    max_query_series: SERIES_MAX,
  },
  pattern_ingester_enabled: true,
});

export const patterns: Answerer = async ({ given, queries }) => {
  const span = given.span();
  // A sample's time is in whole seconds. Drilldown draws a small chart for each pattern, so a longer step is no loss.
  const leastMs = Math.max(
    given.durationMs('step') ?? 1,
    msOf(span.endNs - span.startNs) / PATTERN_POINTS_MAX,
  );
  const request = { kind: 'patterns', log: given.log(), stepMs: 1000 * Math.ceil(leastMs / 1000) } as const;
  const answer = await queries.answer<'patterns'>(request, periodOf(span), true);
  if (!answer.isExact) queries.warnings.push('There are too many patterns: some counts are too low.');
  return success(answer.patterns, queries);
};
