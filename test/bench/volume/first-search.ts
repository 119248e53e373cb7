// The first search of the last hour after a failover. The new leader has never been searched, so it has only the blocks that it has
// copied, and must scan the lines after them.
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { setTimeout as sleep } from 'node:timers/promises';
import { sizeOf } from '../../../src/storage/cleaner/merging.ts';
import { eventually } from '../../support/eventually.ts';
import { aggregate, metricsAt, newestRows, onVolumesOf } from '../../support/full-volume.ts';
import type { LoggerProcess } from '../../support/logger-process.ts';
import { median } from '../numbers.ts';
import { VOLUME_BYTES } from '../pods/volume.ts';
import { BYTES_PER_MS } from '../pods/workload.ts';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { sum } from '../search/work.ts';
import { prefill } from './prefill.ts';
import { makeSamples, type Sample } from './samples.ts';
import { SteadyLines } from './steady.ts';

const HOUR_MS = 3_600_000;
/** Multiples of 10 GB a day. */
const RATES = [1, 10];
/** The stored hour and some more, because the topics begin at different times. */
const STORED_HOURS = 1.5;

interface Options {
  readonly seconds: number;
  readonly runs: number;
  readonly logs?: string;
}

/** The stored lines have 10 GB a day, so ten hours of them stand for one hour at 100 GB a day. */
async function firstScreen({ api }: LoggerProcess, rate: number) {
  const since = `${rate}h`;
  const unindexed = (await metricsAt(api)).search_unindexed_records;
  const fromMs = performance.now();
  const timed = async <T>(work: Promise<T>) => ({ found: await work, ms: performance.now() - fromMs });
  const [rows, counts] = await Promise.all([
    timed(newestRows(api, { since, q: 'level:error' })),
    timed(aggregate(api, 'counts', { since, q: 'level:error', buckets: '90' })),
  ]);
  if (rows.found.rows.length < 100 || !counts.found.complete) throw new Error('the search is incomplete');
  return { rowsMs: rows.ms, countsMs: counts.ms, unindexed };
}

async function atRate(rate: number, samples: readonly Sample[], { seconds, runs, logs }: Options) {
  const storedShare =
    sum(samples.map(({ batches }) => sizeOf(batches))) / sum(samples.map(({ textBytes }) => textBytes));
  await using rig = await Rig.start(onVolumesOf(VOLUME_BYTES));
  await prefill(rig, samples, VOLUME_BYTES, {
    filledBytes: storedShare * STORED_HOURS * rate * BYTES_PER_MS * HOUR_MS,
    budgetBytes: VOLUME_BYTES / 2,
  });
  for (const logger of rig.loggers.all) logger.start();
  await rig.leader();
  await using _ = new SteadyLines(rig.loggers.apis, logs, rate);
  const before: Awaited<ReturnType<typeof firstScreen>>[] = [];
  const after: typeof before = [];
  for (let run = 0; run < runs; run += 1) {
    await sleep(1000 * seconds);
    const leader = await rig.leader();
    if (run === 0) before.push(await firstScreen(leader, rate));
    await leader.kill();
    const next = await eventually('another logger leads', async () => {
      for (const other of rig.loggers.others(leader))
        if ((await metricsAt(other.api)).is_leader === 1) return other;
    });
    after.push(await firstScreen(next, rate));
    leader.start();
  }
  return { rate, before, after };
}

export async function firstSearch(options: Options) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-samples-`);
  const samples = await makeSamples(directory.path, options.logs);
  const rates: Awaited<ReturnType<typeof atRate>>[] = [];
  for (const rate of RATES) rates.push(await atRate(rate, samples, options));
  return { seconds: options.seconds, runs: options.runs, rates };
}

export function firstSearchReport({ seconds, runs, rates }: Awaited<ReturnType<typeof firstSearch>>): Report {
  return {
    title: 'The first search of the last hour after a failover',
    rows: rates.flatMap(({ rate, before, after }) =>
      Object.entries({ 'the first leader': before, 'a new leader': after }).map(([logger, screens]) => ({
        'GB a day': 10 * rate,
        logger,
        'unindexed lines': median(screens.map(({ unindexed }) => unindexed)),
        'newest 100 errors, ms': median(screens.map(({ rowsMs }) => rowsMs)),
        'their histogram, ms': median(screens.map(({ countsMs }) => countsMs)),
        'slowest histogram, ms': Math.max(...screens.map(({ countsMs }) => countsMs)),
      })),
    ),
    method: `Lines arrive for ${seconds} s before each of ${runs} kills of the leader. Each time is that of a logger's first search, by the clock.`,
  };
}
