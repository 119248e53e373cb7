// How many lines three loggers take and index, with the chart's settings.
import { globSync, mkdtempDisposableSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import type { Report } from '../reports.ts';
import { Rig } from '../rig.ts';
import { shown } from '../table.ts';
import { peakMiB, processorSeconds } from '../usage.ts';
import { LINE_SETS, type LineSet, type Written, writeLines } from './lines.ts';
import { TOPIC, untilIndexed } from './loggers.ts';
import { diskBytesOf, post, textAt } from './work.ts';

const SECONDS_PER_DAY = 86_400;
/** The chart's default. */
const VOLUME_BYTES = 8 * 2 ** 30;

interface Run extends Pick<Written, 'lines' | 'sizeBytes'> {
  readonly set: string;
  /** Until the last logger has indexed them. */
  readonly seconds: number;
  readonly leaderSeconds: number;
  readonly diskBytes: number;
  readonly peakMiB: number;
}

export interface CapacityResult {
  readonly runs: readonly Run[];
}

export async function capacity(sets: readonly string[], megabytes: number): Promise<CapacityResult> {
  const runs: Run[] = [];
  for (const set of sets) runs.push(await oneSet(set, megabytes));
  return { runs };
}

async function oneSet(set: string, megabytes: number): Promise<Run> {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-capacity-`);
  const path = `${directory.path}/lines.ndjson`;
  const { lines, sizeBytes } = writeLines(path, LINE_SETS[set] as LineSet, megabytes);
  await using rig = await Rig.start({ environment: { DLOG_TOPICS: TOPIC } });
  const { api, dataDir, pid } = await rig.leader();
  const url = `${api}/api/v1/topics/${TOPIC}`;
  await textAt(url, { method: 'PUT' });
  const [fromMs, fromSeconds] = [Date.now(), processorSeconds(pid as number)];
  await post(path, `${url}/lines`);
  const storedMs = Date.now();
  const { all } = rig.loggers;
  await Promise.all(all.map((logger) => untilIndexed(logger.api)));
  const blocks = globSync(all.map((logger) => `${logger.dataDir}/search/*/*/*`));
  // The indexer may still join small blocks.
  const writtenMs = blocks.map((file) => statSync(file, { throwIfNoEntry: false })?.mtimeMs ?? 0);
  return {
    set,
    lines,
    sizeBytes,
    seconds: (Math.max(storedMs, ...writtenMs) - fromMs) / 1000,
    leaderSeconds: processorSeconds(pid as number) - fromSeconds,
    diskBytes: diskBytesOf(dataDir),
    peakMiB: Math.max(...all.map((logger) => peakMiB(logger.pid as number))),
  };
}

const FIGURES: Readonly<Record<string, (run: Run) => number>> = {
  'bytes a line': ({ sizeBytes, lines }) => sizeBytes / lines,
  'lines a second': ({ lines, seconds }) => lines / seconds,
  'GB a day': ({ sizeBytes, seconds }) => (sizeBytes / 1e9 / seconds) * SECONDS_PER_DAY,
  "leader's cores for 100 GB a day": ({ leaderSeconds, sizeBytes }) =>
    (leaderSeconds * (100e9 / sizeBytes)) / SECONDS_PER_DAY,
  'GB of lines that fill a volume of 8 GiB': ({ sizeBytes, diskBytes }) =>
    (VOLUME_BYTES * sizeBytes) / diskBytes / 1e9,
  'peak memory of a logger, MiB': (run) => run.peakMiB,
};

export const capacityReport = ({ runs }: CapacityResult): Report => ({
  title: 'Lines that three loggers store and index',
  rows: Object.entries(FIGURES).map(([figure, of]) => ({
    figure,
    ...Object.fromEntries(runs.map((run) => [run.set, of(run)])),
  })),
  method: `One run with ${shown((runs[0]?.sizeBytes ?? 0) / 1e6)} MB of each set, until every logger has indexed it.`,
});
