// Grafana's two main questions through Loki's API, and the same through /search.
import { FIRST_MS, type Written } from './lines.ts';
import { type Ask, linesOf, sum, type Timed, textAt, timed, unasked } from './work.ts';

export const LOGQL_WORKS = {
  volume: "Grafana's volume query",
  filtered: "a service's newest 100 lines with a text",
} as const;
export type LogqlFigures = Record<
  keyof typeof LOGQL_WORKS,
  { readonly logql: Timed; readonly search: Timed }
>;

const STEP_MS = 60_000;

/** Fails if the two ways find different numbers. */
export async function logql(
  api: string,
  topic: string,
  { lines }: Written,
  pid: number,
): Promise<LogqlFigures> {
  // Lines are a millisecond apart.
  const [since, until] = [FIRST_MS - STEP_MS, FIRST_MS + lines + STEP_MS];
  const valuesOf = async (query: string): Promise<[unknown, string][]> => {
    const asked = { query, start: `${since}000000`, end: `${until}000000`, step: '1m', limit: '100' };
    const url = `${api}/loki/api/v1/query_range?${new URLSearchParams(unasked(asked))}`;
    const { data } = JSON.parse(await textAt(url, { headers: { 'x-scope-orgid': topic } }));
    return data.result.flatMap(({ values }: { values: unknown[] }) => values);
  };
  const search = (route: string, query: Record<string, string>): Promise<string> =>
    textAt(
      `${api}/api/v1/topics/${topic}/search${route}?since=${since}&until=${until}&${new URLSearchParams(unasked(query))}`,
    );
  const both = async (viaLoki: Ask, viaSearch: Ask) => {
    const pair = { logql: await timed(viaLoki, pid), search: await timed(viaSearch, pid) };
    if (pair.logql.found === pair.search.found) return pair;
    throw new Error(`LogQL finds ${pair.logql.found}, and /search ${pair.search.found}`);
  };
  const volume =
    'sum by (level, detected_level) (count_over_time({service_name=~".+"} | drop __error__[1m]))';
  return {
    volume: await both(
      async () => sum((await valuesOf(volume)).map(([, count]) => Number(count))),
      async () => JSON.parse(await search('/counts', { q: 'service:*', buckets: '100' })).matches,
    ),
    filtered: await both(
      async () => (await valuesOf('{service_name="checkout"} |= "timed out"')).length,
      async () =>
        linesOf(await search('', { q: 'service:checkout AND /timed out/', sort: 'time' })).length - 1,
    ),
  };
}
