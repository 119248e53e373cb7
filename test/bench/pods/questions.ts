// What the page and Grafana ask a logger, each beside the same question in VictoriaLogs' language.
import { RARE_WORD } from '../search/lines.ts';
import { type Ask, linesOf, sum, type Timed, TimeLimitError, textAt, unasked } from '../search/work.ts';
import type { Terms } from './terms.ts';

type Query = Record<string, string>;
export type Asks = Record<string, Ask>;

/** The two products name fields and labels, find patterns and cut steps differently, so these counts differ. */
const UNCOMPARED = [
  'the list of fields',
  'the labels',
  'patterns',
  'a quantile with `unwrap`',
  "the last hour's fields",
  "the last hour's patterns",
];
/** How rows, aggregations and LogQL say that their time was up. */
const CUT_SHORT = /"reason":"timeout"|"time-limit"|"sampled":true|[Tt]he time limit was reached/;
const HOUR_MS = 3_600_000;

function stepSeconds({ sinceMs, untilMs }: Terms): number {
  if (untilMs - sinceMs > 24 * HOUR_MS) return 3600;
  return untilMs - sinceMs > 3 * HOUR_MS ? 60 : 10;
}

export function loggerAt(api: string, topics: string, terms: Terms) {
  const [since, until, step] = [String(terms.sinceMs), String(terms.untilMs), `${stepSeconds(terms)}s`];
  const whole = async (url: string, options?: RequestInit): Promise<string> => {
    const text = await textAt(url, options);
    if (CUT_SHORT.test(text)) throw new TimeLimitError(url);
    return text;
  };
  const search = (route: string, query: Query): Promise<string> =>
    whole(
      `${api}/api/v1/search${route}?${new URLSearchParams({ topic: topics, since, until, ...unasked(query) })}`,
    );
  const loki = async (route: string, query: Query = {}) => {
    // A step counts the lines before it, so the last lines need one more.
    const end = terms.untilMs + 1000 * stepSeconds(terms);
    const parameters = new URLSearchParams({
      start: `${since}000000`,
      end: `${end}000000`,
      ...unasked(query),
    });
    return JSON.parse(
      await whole(`${api}/loki/api/v1/${route}?${parameters}`, { headers: { 'x-scope-orgid': topics } }),
    ).data;
  };
  const values = async (query: Query): Promise<[unknown, string][]> =>
    (await loki('query_range', query)).result.flatMap((series: { values: unknown[] }) => series.values);
  return {
    rows: (q: string) => async () =>
      linesOf(await search('', { q, sort: 'time', limit: '100', fields: 'true', highlight: 'true' })).filter(
        (row) => !/^\{"(end|progress)"/.test(row),
      ).length,
    counts: (q: string) => async () => JSON.parse(await search('/counts', { q, buckets: '100' })).matches,
    fields: async () =>
      JSON.parse(await search('/fields', { limit: '200', values: '5', sample: '5000' })).fields.length,
    entries: (query: string) => async () => (await values({ query, limit: '1000' })).length,
    volume: (selection: string) => async () => {
      const query = `sum by (level, detected_level) (count_over_time(${selection} | drop __error__ [${step}]))`;
      return sum((await values({ query, step })).map(([, count]) => Number(count)));
    },
    patterns: async () => JSON.parse(await search('/patterns', { limit: '50' })).patterns.length,
    total: (by: string, selection: string) => async () => {
      const query = `sum by (${by}) (count_over_time(${selection} [${step}]))`;
      return sum((await values({ query, step })).map(([, count]) => Number(count)));
    },
    p99: (selection: string) => async () => {
      const query = `quantile_over_time(0.99, ${selection} [${step}]) by (namespace)`;
      return (await values({ query, step })).length;
    },
    list: (route: string) => async () => (await loki(route)).length,
  };
}

export function peerAt(url: string, terms: Terms, period: Query = {}) {
  const select = (route: string, query: Query): Promise<string> =>
    textAt(`${url}/select/logsql/${route}?${new URLSearchParams({ ...period, ...query })}`);
  const rows = async (query: string): Promise<string[]> => linesOf(await select('query', { query }));
  return {
    newest:
      (filter: string, limit = 100) =>
      async () =>
        (await rows(`${filter} | sort by (_time desc) limit ${limit}`)).length,
    counts:
      (filter: string, by = 'severity_text') =>
      async () =>
        sum(
          (await rows(`${filter} | stats by (_time:${stepSeconds(terms)}s, ${by}) count() n`)).map((row) =>
            Number(JSON.parse(row).n),
          ),
        ),
    fields: async () => (await rows('* | limit 5000 | facets 5')).length,
    patterns: async () => (await rows('* | collapse_nums prettify | top 50 by (_msg)')).length,
    p99: (filter: string, field: string) => async () =>
      (await rows(`${filter} | stats by (_time:${stepSeconds(terms)}s) quantile(0.99, ${field})`)).length,
    list:
      (route: string, query: Query = {}) =>
      async () =>
        JSON.parse(await select(route, { query: '*', ...query })).values.length,
  };
}

function pairsOf(url: string, topics: string, terms: Terms): Record<string, [own: Ask, peer: Ask]> {
  const [own, peer] = [loggerAt(url, topics, terms), peerAt(url, terms)];
  const lastHour = { ...terms, sinceMs: Math.max(terms.sinceMs, terms.untilMs - HOUR_MS) };
  const ownHour = loggerAt(url, topics, lastHour);
  const peerHour = peerAt(url, lastHour, { start: new Date(lastHour.sinceMs).toISOString() });
  const { busyPod, quietPod, word, phrase, address, commonText, text, traceId, uuid } = terms;
  const selectors = (name: string): string[] => [`{namespace="${name}"}`, `{k8s.namespace.name="${name}"}`];
  const [ours, theirs] = selectors(terms.namespace);
  const [json, logfmt, access] = [terms.jsonNamespace, terms.logfmtNamespace, terms.accessNamespace].map(
    selectors,
  );
  const expression = ` ${word} [a-z]+ [0-9]+`;
  const idStart = traceId.slice(0, 8);
  return {
    'the newest 100': [own.rows(''), peer.newest('*')],
    "the page's histogram": [own.counts(''), peer.counts('*')],
    'the list of fields': [own.fields, peer.fields],
    "the last hour's newest 100": [ownHour.rows(''), peerHour.newest('*')],
    "the last hour's histogram": [ownHour.counts(''), peerHour.counts('*')],
    "the last hour's fields": [ownHour.fields, peerHour.fields],
    "the last hour's patterns": [ownHour.patterns, peerHour.patterns],
    "a busy pod's errors": [
      own.rows(`pod:${busyPod} level:error`),
      peer.newest(`{k8s.pod.name="${busyPod}"} severity_text:=error`),
    ],
    'a quiet pod on the page': [own.rows(`pod:${quietPod}`), peer.newest(`{k8s.pod.name="${quietPod}"}`)],
    'a rare word': [own.rows(RARE_WORD), peer.newest(RARE_WORD)],
    'a trace id': [own.rows(traceId), peer.newest(traceId)],
    'a UUID': [own.rows(uuid), peer.newest(`"${uuid}"`)],
    'the start of an id': [own.rows(`${idStart}*`), peer.newest(`${idStart}*`)],
    'counts of a word': [own.counts(word), peer.counts(`i(${word})`)],
    'counts of a phrase with a number': [own.counts(`"${phrase}"`), peer.counts(`"${phrase}"`)],
    'counts of an address': [own.counts(address), peer.counts(`"${address}"`)],
    'counts of an expression': [own.counts(`/${expression}/`), peer.counts(`~"${expression}"`)],
    patterns: [own.patterns, peer.patterns],
    "Grafana's link from a trace": [
      own.entries(`{namespace=~".+"} |= "${traceId}"`),
      peer.newest(traceId, 1000),
    ],
    'a quiet pod in Grafana': [
      own.entries(`{pod="${quietPod}"}`),
      peer.newest(`{k8s.pod.name="${quietPod}"}`, 1000),
    ],
    'a namespace with a text': [
      own.entries(`${ours} |= "${text}"`),
      peer.newest(`${theirs} ~"${text}"`, 1000),
    ],
    "Grafana's volume by level": [own.volume(ours), peer.counts(theirs)],
    'volume with a text': [
      own.volume(`${ours} |= "${commonText}"`),
      peer.counts(`${theirs} ~"${commonText}"`),
    ],
    'volume without a text': [
      own.volume(`${ours} != "${commonText}"`),
      peer.counts(`${theirs} !~"${commonText}"`),
    ],
    'volume by a field of JSON': [
      own.volume(`${json[0]} | json | status="500"`),
      peer.counts(`${json[1]} | unpack_json fields (status) | status:=500`),
    ],
    'volume by a field of logfmt': [
      own.volume(`${logfmt[0]} | logfmt | status="500"`),
      peer.counts(`${logfmt[1]} | unpack_logfmt fields (status) | status:=500`),
    ],
    'counts by a part of a `pattern`': [
      own.total('code', `${access[0]} | pattern \`<_> "<method> <path> <_>" <code> <_>\``),
      peer.counts(`${access[1]} | extract '"<method> <path> <_>" <code> '`, 'code'),
    ],
    'a quantile with `unwrap`': [
      own.p99(`${json[0]} | json | unwrap ms | __error__=""`),
      peer.p99(`${json[1]} | unpack_json fields (ms)`, 'ms'),
    ],
    "a label's values": [
      own.list('label/pod/values'),
      peer.list('stream_field_values', { field: 'k8s.pod.name' }),
    ],
    'the labels': [own.list('labels'), peer.list('stream_field_names')],
  };
}

const sideOf = (pairs: Record<string, [Ask, Ask]>, side: 0 | 1): Asks =>
  Object.fromEntries(Object.entries(pairs).map(([name, pair]) => [name, pair[side]]));

export const loggerAsks = (api: string, topics: string, terms: Terms): Asks =>
  sideOf(pairsOf(api, topics, terms), 0);
export const peerAsks = (url: string, terms: Terms): Asks => sideOf(pairsOf(url, '', terms), 1);

export const isWhole = ({ found }: Timed): boolean => found !== null;

/** Counts the questions for which the two sides found different numbers of lines or ran out of time, and prints them. Any fails the run. */
export function differing(one: Record<string, Timed>, other: Record<string, Timed>): number {
  const names = Object.keys(one).filter(
    (name) => !UNCOMPARED.includes(name) && (!isWhole(one[name]) || one[name].found !== other[name].found),
  );
  for (const name of names) console.error(`${name}: ${one[name].found} lines against ${other[name].found}`);
  return names.length;
}
