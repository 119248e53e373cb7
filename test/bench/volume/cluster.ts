// Three loggers with full volumes, while lines arrive: searches, a rolling upgrade, takeovers and a wiped volume.
import { setTimeout as sleep } from 'node:timers/promises';
import { Producer } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { aggregate, createPodsTopic, metricsAt, newestRows, onVolumesOf } from '../../support/full-volume.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { strike } from '../gaps.ts';
import { median } from '../numbers.ts';
import { untilUnindexedBelow } from '../pods/store.ts';
import { built, Rig } from '../rig.ts';
import { peakMiB, processorSeconds } from '../usage.ts';
import { DEFAULT_MEMORY_BYTES, limitMemory } from './memory-limit.ts';
import { prefill } from './prefill.ts';
import type { Sample } from './samples.ts';
import { SteadyLines } from './steady.ts';

export interface Setting {
  readonly volumeBytes: number;
  readonly samples: readonly Sample[];
  readonly logs?: string;
  readonly log: (line: string) => void;
}

const TAKEOVERS = 5;
const WARMUP_MS = 10_000;
const CATCH_UP_MS = 1_800_000;
/** About a minute's lines, which may wait for their blocks. */
const WAITING_RECORDS = 50_000;
const COMMON_WORD = 'failed';

/** The processor time of each question, without what the logger uses meanwhile for arriving lines. */
async function askAll({ api, pid }: LoggerProcess) {
  const spent = async (work: () => Promise<unknown>) => {
    const from = { processor: processorSeconds(pid), ms: performance.now() };
    await work();
    return { processor: processorSeconds(pid) - from.processor, clock: (performance.now() - from.ms) / 1000 };
  };
  const whole = async (route: string, query: Record<string, string>): Promise<void> => {
    if (!(await aggregate(api, route, query)).complete)
      throw new Error(`${route} has reached its time limit`);
  };
  const histogram = (query = {}) => whole('counts', { buckets: '90', ...query });
  const sidebar = async (query = {}): Promise<void> => {
    for (const field of ['namespace', 'workload', 'pod'])
      await whole('values', { field, limit: '1000', ...query });
    await aggregate(api, 'fields', { limit: '200', values: '5', sample: '5000', ...query });
  };
  const screen = (since: string) =>
    Promise.all([newestRows(api, { since }), histogram({ since }), sidebar({ since })]);
  // It starts the search thread, and makes the logger index new lines as promptly as during the questions.
  await screen('1m');
  await sleep(WARMUP_MS);
  const idle = await spent(() => sleep(WARMUP_MS));
  const secondsOf = async (work: () => Promise<unknown>): Promise<number> => {
    const { processor, clock } = await spent(work);
    return processor - (clock * idle.processor) / idle.clock;
  };
  const found = { covered: 0 };
  const countWord = async (): Promise<void> => {
    const { searched, total } = await aggregate(api, 'counts', { buckets: '90', q: COMMON_WORD });
    found.covered = searched / total;
  };
  return {
    screen: await secondsOf(() => screen('1h')),
    histogram: await secondsOf(histogram),
    histogramAgain: await secondsOf(histogram),
    sidebar: await secondsOf(sidebar),
    sidebarAgain: await secondsOf(sidebar),
    // A count that has reached its time limit is extrapolated.
    word: (await secondsOf(countWord)) / found.covered,
  };
}

/** The median pause of a producer when the leader is killed. */
async function takeoverMs(rig: Rig): Promise<number> {
  await using producer = new Producer({ target: rig.loggers.apis });
  const acksMs: number[] = [];
  const gapsMs: number[] = [];
  const produce = async (): Promise<void> => {
    for (; gapsMs.length < TAKEOVERS; await sleep(5)) {
      await producer.send('a record');
      acksMs.push(performance.now());
    }
  };
  const kill = async (): Promise<void> => {
    while (gapsMs.length < TAKEOVERS) {
      const leader = await rig.leader();
      gapsMs.push(await strike(acksMs, () => leader.kill()));
      leader.start(built());
    }
  };
  await Promise.all([produce(), kill()]);
  return median(gapsMs);
}

export async function emptyTakeoverMs({ volumeBytes, logs }: Setting): Promise<number> {
  await using rig = await Rig.start(onVolumesOf(volumeBytes));
  await createPodsTopic((await rig.leader()).api, volumeBytes / 2);
  await using _ = new SteadyLines(rig.loggers.apis, logs);
  await sleep(WARMUP_MS);
  return await takeoverMs(rig);
}

/** Stops a logger as Kubernetes does, and starts today's version. Resolves with the seconds from its start until it is ready. */
async function replace(
  rig: Rig,
  logger: LoggerProcess,
  lines: SteadyLines,
  isWiped = false,
): Promise<number> {
  lines.apis = rig.loggers.others(logger).map(({ api }) => api);
  await sleep(1000);
  await logger.terminate();
  if (isWiped) await logger.wipe();
  const fromMs = performance.now();
  logger.start(built());
  await eventually(`${logger.id} is ready`, () => logger.isReady(), CATCH_UP_MS);
  lines.apis = rig.loggers.apis;
  return (performance.now() - fromMs) / 1000;
}

async function wipeOne(rig: Rig, lines: SteadyLines) {
  const [logger] = rig.loggers.others(await rig.leader());
  const catchUp = await replace(rig, logger, lines, true);
  const from = { processor: processorSeconds(logger.pid), ms: performance.now() };
  const { rows } = await newestRows(logger.api);
  if (rows.length < 100) throw new Error(`the wiped logger has found ${rows.length} rows`);
  const newest = processorSeconds(logger.pid) - from.processor;
  await untilUnindexedBelow(logger.api, WAITING_RECORDS, 1000);
  return { catchUp, newest, rebuild: (performance.now() - from.ms) / 1000 };
}

/** The loggers begin as `formerMain`. */
export async function fullCluster({ volumeBytes, samples, logs, log }: Setting, formerMain: string) {
  using limit = limitMemory(['logger-0', 'logger-1', 'logger-2'], DEFAULT_MEMORY_BYTES);
  const { environment, nodeArguments } = onVolumesOf(volumeBytes);
  await using rig = await Rig.start({
    main: formerMain,
    environment,
    nodeArguments: [...nodeArguments, ...(limit?.nodeArguments ?? [])],
  });
  const noted = <Result>(step: string, result: Result): Result => {
    log(`${step}: ${JSON.stringify(result)}`);
    return result;
  };
  const filled = noted('filled', await prefill(rig, samples, volumeBytes));
  const { all, apis } = rig.loggers;
  for (const logger of all) logger.start();
  const follower = async () => rig.loggers.others(await rig.leader())[0];
  const highestMiB = (): number => Math.max(...all.map(({ pid }) => peakMiB(pid)));
  await rig.leader();
  await using lines = new SteadyLines(apis, logs);
  const former = noted('before the upgrade', await askAll(await follower()));
  lines.failures.length = 0;
  const readySeconds: number[] = [];
  for (const logger of all.toReversed()) {
    readySeconds.push(await replace(rig, logger, lines));
    await rig.leader();
  }
  const upgrade = noted('upgrade', { ready: Math.max(...readySeconds), failures: lines.failures.splice(0) });
  const today = noted('after the upgrade', await askAll(await follower()));
  const searchedMiB = highestMiB();
  const wiped = noted('wiped', { ...(await wipeOne(rig, lines)), failures: lines.failures.splice(0) });
  const peak = noted('peak memory', Math.max(searchedMiB, highestMiB()));
  const takeover = noted('takeover', await takeoverMs(rig));
  await lines[Symbol.asyncDispose]();
  const { api } = await rig.leader();
  const { matches } = await aggregate(api, 'counts', { since: String(lines.startMs) });
  return {
    ...filled,
    indexBytes: (await metricsAt(api)).search_index_bytes,
    former,
    today,
    upgrade,
    wiped,
    takeoverMs: takeover,
    peakMiB: peak,
    kills: limit?.kills(),
    lost: Math.max(0, lines.acknowledged - matches),
  };
}
