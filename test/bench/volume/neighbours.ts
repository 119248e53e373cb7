// What costly scans of a cloned volume do to a short search and to the indexer.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../support/eventually.ts';
import { aggregate, metricsAt, newestRows, onVolumesOf } from '../../support/full-volume.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { textName } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { textAt, timed, unasked } from '../search/work.ts';
import { shown } from '../table.ts';
import { threadsMs } from '../usage.ts';
import type { Setting } from './cluster.ts';
import { prefill } from './prefill.ts';
import { makeSamples } from './samples.ts';
import { SCALED_VOLUME_BYTES } from './scaled.ts';

/** Each line must be parsed for it. */
const COSTLY = { q: String.raw`/^\S+ \S+$/`, topic: 'pods.team-1*' };
const REINDEXED_TOPIC = 'pods.team-0';
/** Of CPU time. Before that, a scan counts as a short search itself. */
const AGED_MS = 500;
/** The first request of a scan has no cursor. */
const STEP_MS = 2000;
const PATIENCE_MS = 1_200_000;

const CASES = [
  { name: 'nothing', scans: 0, isContinued: false },
  { name: 'a scan that follows its cursor', scans: 1, isContinued: true },
  { name: 'ten such scans', scans: 10, isContinued: true },
  { name: 'a scan without a cursor', scans: 1, isContinued: false },
];

/** Begins again at its end. */
async function scan(api: string, isContinued: boolean, signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const asked = { ...unasked(COSTLY), timeout: isContinued ? `${STEP_MS}ms` : '30s' };
    let { cursor } = await aggregate(api, 'counts', asked);
    while (isContinued && cursor !== undefined && !signal.aborted)
      ({ cursor } = await aggregate(api, 'counts', { ...asked, cursor }));
  }
}

/** Another time zone makes the logger index the topic again. */
async function reindexingMs({ api, pid }: LoggerProcess, zone: string): Promise<number> {
  const isBehind = async (): Promise<boolean> => {
    await sleep(500);
    return (await metricsAt(api)).search_unindexed_records > 0;
  };
  await textAt(`${api}/api/v1/topics/${REINDEXED_TOPIC}`, {
    method: 'PATCH',
    headers: { 'content-type': 'application/json' },
    body: JSON.stringify({ settings: { 'search.timezone': zone } }),
  });
  await eventually('the index is behind', isBehind, PATIENCE_MS);
  const fromMs = threadsMs(pid);
  await eventually('the index is whole', async () => !(await isBehind()), PATIENCE_MS);
  return threadsMs(pid) - fromMs;
}

async function beside(logger: LoggerProcess, { name, scans, isContinued }, zone: string) {
  const { api, pid } = logger;
  const over = new AbortController();
  const scanning = Promise.all(Array.from({ length: scans }, () => scan(api, isContinued, over.signal)));
  if (isContinued) await sleep(2 * STEP_MS);
  const agedMs = threadsMs(pid) + scans * AGED_MS;
  await eventually('the scans have aged', () => threadsMs(pid) >= agedMs, PATIENCE_MS);
  const newest = await timed(async () => (await newestRows(api)).rows.length, pid);
  // Beside a scan without a cursor, the indexer gets too little to finish.
  const indexingMs = scans > 0 && !isContinued ? undefined : await reindexingMs(logger, zone);
  over.abort();
  await scanning;
  return { name, newestMs: newest.processorMs, indexingMs };
}

export async function neighbours(options: Pick<Setting, 'logs' | 'log'>) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-samples-`);
  const samples = await makeSamples(directory.path, options.logs);
  await using rig = await Rig.start({ members: 1, ...onVolumesOf(2 * SCALED_VOLUME_BYTES) });
  const { textBytes } = await prefill(rig, samples, 2 * SCALED_VOLUME_BYTES, {
    filledBytes: SCALED_VOLUME_BYTES / 2,
    budgetBytes: -1,
  });
  rig.loggers.all[0].start();
  const logger = await rig.leader();
  const cases = [];
  // The first round only warms the logger up.
  for (const [at, one] of [CASES[0], ...CASES].entries()) {
    cases.push(await beside(logger, one, `Etc/GMT+${at + 1}`));
    options.log(JSON.stringify(cases.at(-1)));
  }
  return { text: textName(options), textBytes, cases: cases.slice(1) };
}

export function neighboursReport({ text, textBytes, cases }: Awaited<ReturnType<typeof neighbours>>): Report {
  const [alone, ...others] = cases;
  return {
    title: 'Beside costly scans',
    rows: others.map(({ name, newestMs, indexingMs }) => ({
      beside: name,
      'the newest 100 ÷ alone': newestMs / alone.newestMs,
      'indexing ÷ alone': indexingMs && indexingMs / alone.indexingMs,
    })),
    method: `One logger holds ${shown(textBytes / 1e6)} MB of ${text}. The scans parse each line, and those with a cursor are past their first request. Times are all CPU time of the logger until the work is done, including that of the scans.`,
  };
}
