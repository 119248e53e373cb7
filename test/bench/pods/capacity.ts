// What a steady 10 and 100 GB of pod logs a day cost each of three loggers, and the most that one logger takes on two cores.
import { execFileSync } from 'node:child_process';
import { availableParallelism } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Report } from '../reports.ts';
import type { Rig } from '../rig.ts';
import { shown } from '../table.ts';
import { peakMiB, processorSeconds } from '../usage.ts';
import { requestsOf, send } from './requests.ts';
import { BY_NAMESPACE, ingest, startLoggers, untilSettled } from './store.ts';
import { historyDays } from './volume.ts';
import { FULL_POLL_MS, type TextOptions, textName, Workload } from './workload.ts';

const SECONDS_PER_DAY = 86_400;
const GIGABYTES_PER_DAY = [1, 10, 50];
const IDLE_MS = 10_000;
const CORES = 2;

async function nextRequests(workload: Workload, megabytes: number): Promise<Buffer[]> {
  return await requestsOf(workload.polls(workload.textBytes / 1e6 + megabytes));
}

/** `used` has the CPU seconds of each logger, the leader first. */
async function usedDuring(rig: Rig, work: () => Promise<unknown>) {
  const leader = await rig.leader();
  const pids = [leader, ...rig.loggers.others(leader)].map(({ pid }) => pid as number);
  const before = pids.map(processorSeconds);
  const fromMs = performance.now();
  await work();
  return {
    seconds: (performance.now() - fromMs) / 1000,
    used: pids.map((pid, at) => processorSeconds(pid) - before[at]),
  };
}

/** Indexing and merging lag behind the requests, so what the loggers do above idle afterwards counts too. */
async function coresAt(
  rig: Rig,
  requests: readonly Buffer[],
  pacedSeconds: number,
  idleCores: readonly number[],
) {
  const { api } = await rig.leader();
  const { seconds, used } = await usedDuring(rig, async () => {
    await send(`${api}/v1/logs`, BY_NAMESPACE, requests, { perSecond: requests.length / pacedSeconds });
    await untilSettled(rig);
  });
  const [leader, ...followers] = used.map(
    (one, at) => (one - idleCores[at] * (seconds - pacedSeconds)) / pacedSeconds,
  );
  return { leader, follower: Math.max(...followers) };
}

async function threeLoggers(options: TextOptions, pacedSeconds: number) {
  const megabytesAt = (gigabytesPerDay: number): number =>
    (1000 * gigabytesPerDay * pacedSeconds) / SECONDS_PER_DAY;
  const quiet = new Workload({ ...options, megabytes: options.megabytes + megabytesAt(10) });
  const busy = new Workload({ ...options, megabytes: megabytesAt(100), pollMs: FULL_POLL_MS });
  const requests = await nextRequests(quiet, options.megabytes);
  const { lines, textBytes } = quiet;
  await using rig = await startLoggers(3);
  const ingested = await ingest(rig, BY_NAMESPACE, requests);
  const idle = await usedDuring(rig, () => sleep(IDLE_MS));
  const idleCores = idle.used.map((one) => one / idle.seconds);
  return {
    lines,
    textBytes,
    ...ingested,
    idleCores,
    at10: await coresAt(rig, await nextRequests(quiet, megabytesAt(10)), pacedSeconds, idleCores),
    at100: await coresAt(rig, await nextRequests(busy, megabytesAt(100)), pacedSeconds, idleCores),
    peakMiB: Math.max(...rig.loggers.all.map(({ pid }) => peakMiB(pid as number))),
  };
}

/** Collectors that are this busy send full requests. */
async function oneLogger(options: TextOptions) {
  const workload = new Workload({ ...options, pollMs: FULL_POLL_MS });
  const requests = await nextRequests(workload, options.megabytes);
  await using rig = await startLoggers(1);
  const pid = (await rig.leader()).pid as number;
  if (availableParallelism() > CORES)
    execFileSync('taskset', ['--all-tasks', '--cpu-list', '--pid', `0-${CORES - 1}`, `${pid}`]);
  const { ingestSeconds, ingestProcessorSeconds } = await ingest(rig, BY_NAMESPACE, requests);
  // A lasting rate must leave time for the merging that was still to do.
  const seconds = Math.max(ingestSeconds, ingestProcessorSeconds / CORES);
  return {
    linesPerSecond: workload.lines / seconds,
    bytesPerSecond: workload.textBytes / seconds,
    peakMiB: peakMiB(pid),
  };
}

export async function capacity(options: TextOptions, pacedSeconds: number) {
  return {
    text: textName(options),
    ...(await threeLoggers(options, pacedSeconds)),
    alone: await oneLogger(options),
  };
}

export const capacityReport = (run: Awaited<ReturnType<typeof capacity>>): Report => ({
  title: 'Capacity for storing and indexing pod logs',
  rows: [
    {
      'cores at 10 GB a day, leader': run.at10.leader,
      'cores at 10 GB a day, follower': run.at10.follower,
      'cores at 100 GB a day, leader': run.at100.leader,
      'cores at 100 GB a day, follower': run.at100.follower,
      'highest rate of one logger on two cores, lines a second': run.alone.linesPerSecond,
      'highest rate of one logger on two cores, GB of text a day':
        (run.alone.bytesPerSecond / 1e9) * SECONDS_PER_DAY,
      'size of records and index ÷ size of the text': run.diskBytes / run.textBytes,
      'size of records ÷ size of the text': (run.diskBytes - run.indexBytes) / run.textBytes,
      ...Object.fromEntries(
        GIGABYTES_PER_DAY.map((gigabytes) => [
          `days of pod logs on an 8 GiB volume at ${gigabytes} GB a day`,
          historyDays(gigabytes, (run.diskBytes - run.indexBytes) / run.textBytes),
        ]),
      ),
      'peak memory of a logger, MiB': Math.max(run.peakMiB, run.alone.peakMiB),
    },
  ],
  method: `One run with ${shown(run.textBytes / 1e6)} MB of ${run.text}, ${shown(run.textBytes / run.lines)} bytes a line.`,
  // The page takes CPU and memory from the whole install.
  diagnostics: [
    ...['10', '100'].flatMap((rate) =>
      ['leader', 'follower'].map((role) => `cores at ${rate} GB a day, ${role}`),
    ),
    'days of pod logs on an 8 GiB volume at 1 GB a day',
    'days of pod logs on an 8 GiB volume at 50 GB a day',
    'peak memory of a logger, MiB',
  ],
});
