// One logger takes the lines and is searched, and then takes appends with and without searches beside them.
import { globSync, statSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../../src/client/index.ts';
import { LoadGenerator } from '../../../src/load/index.ts';
import { quantiles } from '../numbers.ts';
import { Rig } from '../rig.ts';
import { measured, peakMiB, untilQuiet, WARMUP_SECONDS } from '../usage.ts';
import { type LineSet, RARE_WORD, type Written } from './lines.ts';
import { type LogqlFigures, logql } from './logql.ts';
import {
  type Ask,
  allTimed,
  diskBytesOf,
  EXPRESSION,
  type Figures,
  foundBy,
  linesOf,
  post,
  SUBSTRING,
  sum,
  textAt,
  unasked,
  type Work,
} from './work.ts';

export interface OwnFigures extends Figures {
  readonly logql: LogqlFigures;
  readonly indexBytes: number;
  readonly peakMiB: number;
  readonly p99Ms: { readonly alone: number; readonly beside: number };
}

export const TOPIC = 'lines';
const SEARCHES = 4;
/** The lines that do not fill a block stay without one. */
const TAIL_RECORDS = 20_000;
/** The gauge is this old at most. */
const GAUGE_MS = 2500;
const INDEXING_MAX_MS = 600_000;

export const gaugeOf = (metrics: string, name: string): number =>
  Number(new RegExp(`^\\w+_${name} (\\d+)`, 'm').exec(metrics)?.[1]);

export async function untilIndexed(api: string): Promise<void> {
  for (const endMs = performance.now() + INDEXING_MAX_MS; performance.now() < endMs; ) {
    await sleep(GAUGE_MS);
    const metrics = await textAt(`${api}/metrics`);
    const unindexed = gaugeOf(metrics, 'search_unindexed_records');
    if (gaugeOf(metrics, 'search_index_bytes') > 0 && unindexed < TAIL_RECORDS) return;
  }
  throw new Error('the lines were not indexed');
}

export function asks(api: string, { instance }: LineSet, traceId: string): Record<Work, Ask> {
  const ask = (route: string, query: Record<string, string>): Promise<string> =>
    textAt(`${api}/api/v1/topics/${TOPIC}/search${route}?${new URLSearchParams(unasked(query))}`);
  const lines = async (route: string, query: Record<string, string>): Promise<string[]> => {
    const all = linesOf(await ask(route, query));
    const { end } = JSON.parse(all.pop() as string);
    if (!end.complete && end.reason !== 'limit') throw new Error(`${query.q}: ${JSON.stringify(end)}`);
    return all;
  };
  const rows =
    (q: string, more = {}) =>
    async () =>
      (await lines('', { q, limit: '10000', ...more })).length;
  const tally = async (route: string, query: Record<string, string>) => JSON.parse(await ask(route, query));
  const counts = (q: string) => async () => (await tally('/counts', { q, buckets: '100' })).matches;
  const total = (list: readonly { count: number }[]): number => sum(list.map(({ count }) => count));
  return {
    word: rows(RARE_WORD),
    trace: rows(`trace_id:${traceId}`),
    errors: rows('level:error AND service:checkout', { limit: '100' }),
    substring: rows(`*${SUBSTRING}*`),
    expression: rows(`/${EXPRESSION}/`),
    common: counts('completed'),
    status: counts('res.statusCode:404'),
    range: counts('ms:>395'),
    not: counts('NOT completed'),
    values: async () => total((await tally('/values', { field: instance, limit: '100' })).values),
    p99: async () =>
      total((await tally('/stats', { q: 'ms:*', field: 'ms', by: 'service', percentiles: '99' })).groups),
    newest: rows('', { limit: '100', sort: 'time' }),
    async context() {
      const [hit = ''] = await lines('', { q: `trace_id:${traceId}` });
      return (await lines('/context', { offset: String(JSON.parse(hit).offset) })).length;
    },
  };
}

export async function oneLogger(
  path: string,
  set: LineSet,
  written: Written,
  seconds: number,
): Promise<OwnFigures> {
  await using rig = await Rig.start({ members: 1, environment: { DLOG_TOPICS: TOPIC } });
  const { api, dataDir } = await rig.leader();
  const pid = (await rig.leader()).pid as number;
  const url = `${api}/api/v1/topics/${TOPIC}`;
  await textAt(url, { method: 'PUT' });
  const fromMs = Date.now();
  const { result: storedMs, usage } = await measured([pid], async () => {
    await post(path, `${url}/lines`);
    const nowMs = Date.now();
    await untilIndexed(api);
    return nowMs;
  });
  await untilQuiet(rig.pids);
  const indexedMs = Math.max(
    storedMs,
    ...globSync(`${dataDir}/search/*/*/*`).map((file) => statSync(file).mtimeMs),
  );
  const all = asks(api, set, written.traceId);
  const works = await allTimed(all, pid);
  return {
    works,
    logql: await logql(api, TOPIC, written, pid),
    ingestSeconds: (indexedMs - fromMs) / 1000,
    ingestProcessorSeconds: usage.cores.servers * usage.seconds,
    diskBytes: diskBytesOf(dataDir),
    indexBytes: diskBytesOf(`${dataDir}/search`),
    p99Ms: await appendsBeside(api, Object.values(all), seconds),
    peakMiB: peakMiB(pid),
  };
}

export async function appendsBeside(
  target: string,
  questions: readonly Ask[],
  seconds: number,
): Promise<OwnFigures['p99Ms']> {
  await using producer = new Producer({ target });
  const tookMs: number[] = [];
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes: 1024,
    onAcknowledged: (_, fromMs) => tookMs.push(performance.now() - fromMs),
  });
  const p99 = async (forSeconds: number): Promise<number> => {
    tookMs.length = 0;
    await generator.send({ ratePerSecond: 1000, seconds: forSeconds });
    return quantiles(tookMs).p99Ms;
  };
  await p99(WARMUP_SECONDS);
  const alone = await p99(seconds);
  let isOver = false;
  // The searches take the questions in turn, so that the load has all kinds of them.
  let asked = 0;
  const searching = Array.from({ length: SEARCHES }, async () => {
    while (!isOver) await foundBy(questions[asked++ % questions.length] as Ask);
  });
  const measuring = p99(seconds).finally(() => {
    isOver = true;
  });
  const [beside] = await Promise.all([measuring, ...searching]);
  return { alone, beside };
}
