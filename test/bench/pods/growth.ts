// Searches in the newest lines of a log, and again when the log is ten times as long. Then the index is wiped.
import { rm } from 'node:fs/promises';
import type { Report } from '../reports.ts';
import type { Rig } from '../rig.ts';
import { allTimed, textAt } from '../search/work.ts';
import { type Row, shown } from '../table.ts';
import { peakMiB } from '../usage.ts';
import { loggerAsks } from './questions.ts';
import { requestsOf, send } from './requests.ts';
import { ALL_TOPICS, BY_NAMESPACE, ingest, startLoggers, untilUnindexedBelow } from './store.ts';
import { termsOf } from './terms.ts';
import { BYTES_PER_MS, type TextOptions, textName, Workload } from './workload.ts';

const TIMES = 10;

/** From the logger's start until all but the `older` lines are indexed. The indexer begins with the newest. */
async function secondsToRebuild(rig: Rig, older: number): Promise<number> {
  const logger = await rig.leader();
  await logger.terminate();
  await rm(`${logger.dataDir}/search`, { recursive: true });
  const fromMs = performance.now();
  logger.start();
  await rig.leader();
  await textAt(`${logger.api}/api/v1/search?topic=${ALL_TOPICS}&limit=1`);
  await untilUnindexedBelow(logger.api, older);
  return (performance.now() - fromMs) / 1000;
}

export async function growth(options: TextOptions) {
  const { megabytes } = options;
  // An hour for 1 GB, which has 2.4 hours.
  const periodMs = 3600 * megabytes;
  const workload = new Workload({ ...options, megabytes: TIMES * megabytes });
  await using rig = await startLoggers(1);
  const { api, pid } = await rig.leader();
  const nextRequests = (times: number): Promise<Buffer[]> => requestsOf(workload.polls(times * megabytes));
  const stage = async (times: number) => {
    await ingest(rig, BY_NAMESPACE, await nextRequests(times));
    const terms = { ...termsOf(workload, options), sinceMs: workload.nowMs - periodMs };
    return {
      works: await allTimed(loggerAsks(api, ALL_TOPICS, terms), pid as number),
      peakMiB: peakMiB(pid as number),
    };
  };
  const short = await stage(1);
  for (let times = 2; times < TIMES; times += 1)
    await send(`${api}/v1/logs`, BY_NAMESPACE, await nextRequests(times));
  const long = await stage(TIMES);
  const older = workload.lines * (1 - (periodMs * BYTES_PER_MS) / workload.textBytes);
  return {
    text: textName(options),
    megabytes,
    periodMs,
    short,
    long,
    rebuildSeconds: await secondsToRebuild(rig, older),
  };
}

export function growthReport({
  text,
  megabytes,
  periodMs,
  short,
  long,
  rebuildSeconds,
}: Awaited<ReturnType<typeof growth>>): Report {
  const row = (figure: string, before: number | undefined, after: number): Row => ({
    figure,
    [`${shown(megabytes)} MB`]: before,
    [`${shown(TIMES * megabytes)} MB`]: after,
    ratio: before && after / before,
  });
  return {
    title: `The last ${shown(periodMs / 60_000)} minutes of a log, and of one ten times as long`,
    rows: [
      ...Object.entries(short.works).map(([name, { ms }]) => row(`${name}, ms`, ms, long.works[name].ms)),
      row('peak memory, MiB', short.peakMiB, long.peakMiB),
      row('indexing those minutes after a wipe, s', undefined, rebuildSeconds),
    ],
    method: `Each search is the median of five, in ${text}.`,
  };
}
