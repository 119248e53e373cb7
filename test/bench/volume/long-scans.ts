// Scans of a whole cloned volume while lines arrive: they end, give way, are refused beyond their places, and outlast their leader.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { LONG_SEARCHES } from '../../../src/lib/queues.ts';
import { aggregate, metricsAt, newestRows, onVolumesOf } from '../../support/full-volume.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { OF_CLASSES, screen } from '../pods/scans.ts';
import { textName } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { sum, textAt, timed, unasked } from '../search/work.ts';
import { shown } from '../table.ts';
import { peakMiB, processorSeconds } from '../usage.ts';
import type { Setting } from './cluster.ts';
import type { FillOptions } from './fill.ts';
import { DEFAULT_MEMORY_BYTES, limitMemory } from './memory-limit.ts';
import { prefill } from './prefill.ts';
import { makeSamples } from './samples.ts';
import { SteadyLines } from './steady.ts';

/** Each line must be parsed for it. */
const COSTLY = String.raw`/^\S+ \S+$/`;
const ALERT = 'sum(count_over_time({namespace="team-1"} |= "failed" [5m]))';

/** As the web UI and `dlog` ask. */
async function countAll(query: Record<string, string>, api: string): Promise<number> {
  const asked = { ...unasked(query), timeout: '2s' };
  let answer = await aggregate(api, 'counts', asked);
  while (answer.cursor !== undefined)
    answer = await aggregate(api, 'counts', { ...asked, cursor: answer.cursor });
  if (!answer.complete) throw new Error(`the count of ${query.q} is not complete`);
  return answer.matches;
}

async function instant(api: string, query: string, timeMs = Date.now()): Promise<number> {
  const parameters = new URLSearchParams({ query, time: `${timeMs}000000` });
  const text = await textAt(`${api}/loki/api/v1/query?${parameters}`, {
    headers: { 'x-scope-orgid': 'pods*' },
  });
  return sum(JSON.parse(text).data.result.map(({ value }) => Number(value[1])));
}

/** The processor time that the logger uses while each is answered, for whatever work. */
async function neighbours({ api, pid }: LoggerProcess) {
  return {
    newest: (await timed(async () => (await newestRows(api)).rows.length, pid)).processorMs,
    screen: (await timed(() => screen(api, { since: '15m' }), pid)).processorMs,
    alert: (await timed(() => instant(api, ALERT), pid)).processorMs,
    unindexed: (await metricsAt(api)).search_unindexed_records,
  };
}

export async function longScansOn({ volumeBytes, samples, logs, log }: Setting) {
  using limit = limitMemory(['logger-0', 'logger-1', 'logger-2'], DEFAULT_MEMORY_BYTES);
  const { environment, nodeArguments } = onVolumesOf(volumeBytes);
  await using rig = await Rig.start({
    environment,
    nodeArguments: [...nodeArguments, ...(limit?.nodeArguments ?? [])],
  });
  // With room for the arriving lines, so that all counts cover the same ones.
  const { textBytes } = await prefill(rig, samples, volumeBytes, { budgetBytes: -1 });
  const untilMs = Date.now() - 5000;
  for (const logger of rig.loggers.all) logger.start();
  const leader = await rig.leader();
  const { api, pid } = leader;
  await using lines = new SteadyLines(rig.loggers.apis, logs);
  const noted = <Result>(step: string, result: Result): Result => {
    log(`${step}: ${JSON.stringify(result)}`);
    return result;
  };
  const spent = async (step: string, work: () => Promise<number>) => {
    const from = processorSeconds(pid);
    return noted(step, { matches: await work(), seconds: processorSeconds(pid) - from });
  };
  const epochNow = async (): Promise<number> => JSON.parse(await textAt(`${api}/api/v1/status`)).epoch;
  noted('the leader', { api, textBytes });
  const expression = { q: `/${OF_CLASSES}/`, until: String(untilMs) };
  const id = await spent('the start of an id', () => countAll({ q: 'c4f2a9e01b*' }, api));
  const logql = await spent('LogQL', () =>
    instant(api, `sum(count_over_time({namespace=~".+"} |~ \`${OF_CLASSES}\` [30d]))`, untilMs),
  );
  const alone = noted('alone', await neighbours(leader));
  const epoch = await epochNow();
  const scans = Array.from({ length: LONG_SEARCHES.ofCaller + 1 }, () =>
    countAll({ q: COSTLY }, api).catch(String),
  );
  const isRefused = /long searches/.test(noted('the first scan to end', String(await Promise.race(scans))));
  const beside = noted('beside the others', await neighbours(leader));
  const state = noted('then', {
    elections: (await epochNow()) - epoch,
    peakMiB: peakMiB(pid),
    repeats: lines.failures.length,
  });
  const [other] = rig.loggers.others(leader);
  // Short enough for a place, and continued on another logger.
  const { cursor } = await aggregate(api, 'counts', { ...expression, timeout: '0' });
  lines.apis = rig.loggers.others(leader).map((one) => one.api);
  await sleep(1000);
  const stoppedAtMs = performance.now();
  await leader.terminate();
  const stopMs = performance.now() - stoppedAtMs;
  await Promise.all(scans);
  const continued = noted('after the failover', await countAll({ ...expression, cursor }, other.api));
  return {
    volumeBytes,
    textBytes,
    id,
    logql,
    alone,
    beside,
    ...state,
    stopMs,
    kills: limit?.kills(),
    missed: Number(!isRefused),
    differing: Number(continued !== logql.matches),
  };
}

export async function longScans(options: FillOptions) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-samples-`);
  const samples = await makeSamples(directory.path, options.logs);
  return { text: textName(options), ...(await longScansOn({ ...options, samples })) };
}

export function longScansReport(run: Awaited<ReturnType<typeof longScans>>): Report {
  const { alone, beside, textBytes } = run;
  const figures = {
    'a count of the start of an id, s for each GB': run.id.seconds / (textBytes / 1e9),
    "LogQL's count of an expression of classes, s for each GB": run.logql.seconds / (textBytes / 1e9),
    'the newest 100 beside ten costly scans ÷ alone': beside.newest / alone.newest,
    'a first screen, likewise': beside.screen / alone.screen,
    "an alert's query, likewise": beside.alert / alone.alert,
    'lines without an index before those scans': alone.unindexed,
    'the same beside them': beside.unindexed,
    elections: run.elections,
    'the leader stops beside them, ms by the clock': run.stopMs,
    'peak memory, MiB': run.peakMiB,
    'loggers out of memory': run.kills,
  };
  return {
    title: 'Long scans',
    rows: Object.entries(figures).map(([figure, result]) => ({ figure, result })),
    method: `Three loggers with volumes of ${shown(run.volumeBytes / 2 ** 20)} MiB hold ${shown(textBytes / 1e9)} GB of ${run.text}, and get 10 GB a day. Other times are all CPU time of the leader while it answers, also that for arriving lines.`,
  };
}
