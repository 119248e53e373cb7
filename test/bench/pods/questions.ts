// The queries that the web UI and Grafana send to a logger, each paired with the same query in the language of VictoriaLogs.
import { LogClient } from '../../../src/client/index.ts';
import { RARE_WORD } from '../search/lines.ts';
import { type Ask, linesOf, sum, type Timed, TimeLimitError, textAt, unasked } from '../search/work.ts';
import type { Terms } from './terms.ts';

type Query = Record<string, string>;
export type Asks = Record<string, Ask>;
/** `example` is the query text or LogQL log selection that tables show. A request without either shows its route. */
export type OwnAsk = Ask & { readonly example: string };

const shownAs = (example: string, ask: Ask): OwnAsk => Object.assign(ask, { example });

/** The two products name fields and labels, find patterns and cut steps differently, so these counts differ. */
const UNCOMPARED = [
  'field list',
  'Loki API: label names',
  'log patterns',
  'LogQL: p99 of a JSON field',
  'field list, last hour',
  'log patterns, last hour',
];
/** How rows, aggregations and LogQL say that their time was up. */
const CUT_SHORT = /"reason":"timeout"|"time-limit"|"sampled":true|[Tt]he time limit was reached/;
const HOUR_MS = 3_600_000;
/**
 * As in a logger's list, the lines are parsed, and fields with one value, many values or long ones count too. The sample is any 5,000
 * lines: for the newest, VictoriaLogs would sort its whole period.
 */
const PEER_FIELDS = [
  '* | limit 5000 | unpack_json',
  String.raw`unpack_logfmt if (_msg:~"^\\w+=")`,
  'facets 5 max_values_per_field 5000 max_value_len 100000 keep_const_fields',
].join(' | ');

function stepSeconds({ sinceMs, untilMs }: Terms): number {
  if (untilMs - sinceMs > 24 * HOUR_MS) return 3600;
  return untilMs - sinceMs > 3 * HOUR_MS ? 60 : 10;
}

/** By default, each request is reworded, so that none is answered from cached block results. */
export function loggerAt(api: string, topics: string, terms: Terms, reword = unasked) {
  const [since, until, step] = [String(terms.sinceMs), String(terms.untilMs), `${stepSeconds(terms)}s`];
  const whole = async (url: string, options?: RequestInit): Promise<string> => {
    const text = await textAt(url, options);
    if (CUT_SHORT.test(text)) throw new TimeLimitError(url);
    return text;
  };
  const search = (route: string, query: Query, headers = {}): Promise<string> =>
    whole(
      `${api}/api/v1/search${route}?${new URLSearchParams({ topic: topics, since, until, ...reword(query) })}`,
      { headers },
    );
  const loki = async (route: string, query: Query = {}) => {
    // A step counts the lines before it, so the last lines need one more.
    const end = terms.untilMs + 1000 * stepSeconds(terms);
    const parameters = new URLSearchParams({
      start: `${since}000000`,
      end: `${end}000000`,
      ...reword(query),
    });
    return JSON.parse(
      await whole(`${api}/loki/api/v1/${route}?${parameters}`, { headers: { 'x-scope-orgid': topics } }),
    ).data;
  };
  const values = async (query: Query): Promise<[unknown, string][]> =>
    (await loki('query_range', query)).result.flatMap((series: { values: unknown[] }) => series.values);
  const total = async (query: string): Promise<number> =>
    sum((await values({ query, step })).map(([, count]) => Number(count)));
  return {
    rows: (q: string) =>
      shownAs(q || '/search?sort=time', async () => {
        const text = await search('', { q, sort: 'time', limit: '100', fields: 'true', highlight: 'true' });
        return linesOf(text).filter((row) => !/^\{"(end|progress)"/.test(row)).length;
      }),
    /** As the web UI saves them as text. */
    download: shownAs('/search?sort=time&limit=10000', async () => {
      const query = { sort: 'time', limit: '10000' };
      return linesOf(await search('', query, { prefer: 'return=minimal' })).length - 1;
    }),
    /** With the options that `dlog logs` gives the client. */
    allLines: (q: string) =>
      shownAs(`dlog logs, ${q}`, async () => {
        await using client = new LogClient({ target: api });
        const form = { fields: true, minimal: true, largePages: true };
        const period = { since: terms.sinceMs, until: terms.untilMs };
        const all = { sort: 'time', order: 'oldest', limit: Number.POSITIVE_INFINITY } as const;
        let lines = 0;
        for await (const { records } of client.search({
          query: reword({ q }).q,
          topics: topics.split(','),
          ...period,
          ...form,
          ...all,
        }))
          lines += records.length;
        return lines;
      }),
    counts: (q: string) =>
      shownAs(
        q || '/search/counts',
        async () => JSON.parse(await search('/counts', { q, buckets: '100' })).matches,
      ),
    fields: shownAs('/search/fields', async () => {
      const text = await search('/fields', { limit: '200', values: '5', sample: '5000' });
      return JSON.parse(text).fields.length;
    }),
    highest: (q: string, field: string) =>
      shownAs(`${q}, highest=${field}`, async () => {
        const rows = linesOf(await search('', { q, highest: field, limit: '20' })).slice(0, -1);
        return sum(rows.map((row) => JSON.parse(row).measure));
      }),
    /** Adds up one number of all groups. */
    stats: (q: string, [name, value]: readonly [string, string], number: string) =>
      shownAs(`${q}, ${name}=${value}`, async () => {
        const { groups } = JSON.parse(
          await search('/stats', { q, by: 'container', limit: '1000', [name]: value }),
        );
        return sum(groups.map((group: Record<string, number>) => group[number] ?? 0));
      }),
    entries: (query: string) => shownAs(query, async () => (await values({ query, limit: '1000' })).length),
    volume: (selection: string) =>
      shownAs(selection, () =>
        total(`sum by (level, detected_level) (count_over_time(${selection} | drop __error__ [${step}]))`),
      ),
    patterns: shownAs(
      '/search/patterns',
      async () => JSON.parse(await search('/patterns', { limit: '50' })).patterns.length,
    ),
    total: (by: string, selection: string) =>
      shownAs(selection, () => total(`sum by (${by}) (count_over_time(${selection} [${step}]))`)),
    p99: (selection: string) =>
      shownAs(selection, async () => {
        const query = `quantile_over_time(0.99, ${selection} [${step}]) by (namespace)`;
        return (await values({ query, step })).length;
      }),
    list: (route: string) => shownAs(`/${route}`, async () => (await loki(route)).length),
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
    oldest: (filter: string) => async () => (await rows(`${filter} | sort by (_time)`)).length,
    counts:
      (filter: string, by = 'severity_text') =>
      async () =>
        sum(
          (await rows(`${filter} | stats by (_time:${stepSeconds(terms)}s, ${by}) count() n`)).map((row) =>
            Number(JSON.parse(row).n),
          ),
        ),
    total: (query: string, field: string) => async () =>
      sum((await rows(query)).map((row) => Number(JSON.parse(row)[field]) || 0)),
    fields: async () => new Set((await rows(PEER_FIELDS)).map((row) => JSON.parse(row).field_name)).size,
    patterns: async () => (await rows('* | collapse_nums prettify | top 50 by (_msg)')).length,
    p99: (filter: string, field: string) => async () =>
      (await rows(`${filter} | stats by (_time:${stepSeconds(terms)}s) quantile(0.99, ${field})`)).length,
    list:
      (route: string, query: Query = {}) =>
      async () =>
        JSON.parse(await select(route, { query: '*', ...query })).values.length,
  };
}

function pairsOf(
  url: string,
  topics: string,
  terms: Terms,
  reword = unasked,
): Record<string, [own: OwnAsk, peer: Ask]> {
  const own = loggerAt(url, topics, terms, reword);
  const peer = peerAt(url, terms);
  const lastHour = { ...terms, sinceMs: Math.max(terms.sinceMs, terms.untilMs - HOUR_MS) };
  const ownHour = loggerAt(url, topics, lastHour, reword);
  const peerHour = peerAt(url, lastHour, { start: new Date(lastHour.sinceMs).toISOString() });
  const { busyPod, quietPod, word, phrase, address, commonText, text, traceId, uuid } = terms;
  const selectors = (name: string): string[] => [`{namespace="${name}"}`, `{k8s.namespace.name="${name}"}`];
  const [ours, theirs] = selectors(terms.namespace);
  const [json, logfmt, access] = [terms.jsonNamespace, terms.logfmtNamespace, terms.accessNamespace].map(
    selectors,
  );
  const expression = ` ${word} [a-z]+ [0-9]+`;
  const idStart = traceId.slice(0, 8);
  const inJson = `namespace:=${terms.jsonNamespace}`;
  const unpacked = (field: string): string => `${json[1]} | unpack_json fields (${field})`;
  const byContainer = (field: string, statistic: string): Ask =>
    peer.total(`${unpacked(field)} | stats by (k8s.container.name) ${statistic} n`, 'n');
  return {
    'newest 100 lines': [own.rows(''), peer.newest('*')],
    'histogram in the web UI': [own.counts(''), peer.counts('*')],
    'field list': [own.fields, peer.fields],
    'newest 100 lines, last hour': [ownHour.rows(''), peerHour.newest('*')],
    'histogram, last hour': [ownHour.counts(''), peerHour.counts('*')],
    'field list, last hour': [ownHour.fields, peerHour.fields],
    'log patterns, last hour': [ownHour.patterns, peerHour.patterns],
    'errors of a busy pod': [
      own.rows(`pod:${busyPod} level:error`),
      peer.newest(`{k8s.pod.name="${busyPod}"} severity_text:=error`),
    ],
    'lines of a quiet pod': [own.rows(`pod:${quietPod}`), peer.newest(`{k8s.pod.name="${quietPod}"}`)],
    'lines with a rare word': [own.rows(RARE_WORD), peer.newest(RARE_WORD)],
    'lines with a trace id': [own.rows(traceId), peer.newest(traceId)],
    'lines with a UUID': [own.rows(uuid), peer.newest(`"${uuid}"`)],
    'lines with an id prefix': [own.rows(`${idStart}*`), peer.newest(`${idStart}*`)],
    'count, word': [own.counts(word), peer.counts(`i(${word})`)],
    'count, phrase with a number': [own.counts(`"${phrase}"`), peer.counts(`"${phrase}"`)],
    'count, IP address': [own.counts(address), peer.counts(`"${address}"`)],
    'count, regular expression': [own.counts(`/${expression}/`), peer.counts(`~"${expression}"`)],
    'log patterns': [own.patterns, peer.patterns],
    'sum of a field, by container': [own.stats(inJson, ['field', 'ms'], 'sum'), byContainer('ms', 'sum(ms)')],
    '20 slowest requests': [
      own.highest(inJson, 'ms'),
      peer.total(`${unpacked('ms')} | filter ms:* | sort by (ms desc) limit 20`, 'ms'),
    ],
    'distinct users, by container': [
      own.stats(inJson, ['distinct', 'user'], 'distinct'),
      byContainer('user', 'count_uniq(user)'),
    ],
    'share of failed requests, by container': [
      own.stats(inJson, ['share', 'status:>=500'], 'shareCount'),
      byContainer('status', 'count() lines, count() if (status:>=500)'),
    ],
    'LogQL: lines with a trace id': [
      own.entries(`{namespace=~".+"} |= "${traceId}"`),
      peer.newest(traceId, 1000),
    ],
    'LogQL: lines of a quiet pod': [
      own.entries(`{pod="${quietPod}"}`),
      peer.newest(`{k8s.pod.name="${quietPod}"}`, 1000),
    ],
    'LogQL: lines with a substring': [
      own.entries(`${ours} |= "${text}"`),
      peer.newest(`${theirs} ~"${text}"`, 1000),
    ],
    'LogQL: count by level': [own.volume(ours), peer.counts(theirs)],
    'LogQL: count, substring': [
      own.volume(`${ours} |= "${commonText}"`),
      peer.counts(`${theirs} ~"${commonText}"`),
    ],
    'LogQL: count, excluding a substring': [
      own.volume(`${ours} != "${commonText}"`),
      peer.counts(`${theirs} !~"${commonText}"`),
    ],
    'LogQL: count, JSON field': [
      own.volume(`${json[0]} | json | status="500"`),
      peer.counts(`${json[1]} | unpack_json fields (status) | status:=500`),
    ],
    'LogQL: count, logfmt field': [
      own.volume(`${logfmt[0]} | logfmt | status="500"`),
      peer.counts(`${logfmt[1]} | unpack_logfmt fields (status) | status:=500`),
    ],
    'LogQL: count by a `pattern` field': [
      own.total('code', `${access[0]} | pattern \`<_> "<method> <path> <_>" <code> <_>\``),
      peer.counts(`${access[1]} | extract '"<method> <path> <_>" <code> '`, 'code'),
    ],
    'LogQL: p99 of a JSON field': [
      own.p99(`${json[0]} | json | unwrap ms | __error__=""`),
      peer.p99(`${json[1]} | unpack_json fields (ms)`, 'ms'),
    ],
    'Loki API: values of a label': [
      own.list('label/pod/values'),
      peer.list('stream_field_values', { field: 'k8s.pod.name' }),
    ],
    'Loki API: label names': [own.list('labels'), peer.list('stream_field_names')],
  };
}

export function loggerAsks(
  api: string,
  topics: string,
  terms: Terms,
  reword = unasked,
): Record<string, OwnAsk> {
  const pairs = Object.entries(pairsOf(api, topics, terms, reword));
  return Object.fromEntries(pairs.map(([name, [own]]) => [name, own]));
}

export function peerAsks(url: string, terms: Terms): Asks {
  const pairs = Object.entries(pairsOf(url, '', terms));
  return Object.fromEntries(pairs.map(([name, [, peer]]) => [name, peer]));
}

export const isWhole = ({ found }: Timed): boolean => found !== null;

/** Counts the queries for which the two sides found different numbers of lines or ran out of time, and prints them. Any fails the run. */
export function differing(one: Record<string, Timed>, other: Record<string, Timed>): number {
  const names = Object.keys(one).filter(
    (name) => !UNCOMPARED.includes(name) && (!isWhole(one[name]) || one[name].found !== other[name].found),
  );
  for (const name of names) console.error(`${name}: ${one[name].found} lines against ${other[name].found}`);
  return names.length;
}
