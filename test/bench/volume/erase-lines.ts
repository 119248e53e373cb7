// `dlog erase --matching` of lines that are spread evenly over all namespaces and the whole log, while lines arrive.
import { execFile } from 'node:child_process';
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { promisify } from 'node:util';
import { Producer } from '../../../src/client/index.ts';
import { grouped } from '../../../src/common/lib/text.ts';
import { sizeOf } from '../../../src/storage/cleaner/merging.ts';
import { metricsAt, onVolumesOf } from '../../support/full-volume.ts';
import { type Quantiles, quantiles } from '../numbers.ts';
import { untilUnindexedBelow } from '../pods/store.ts';
import { VOLUME_BYTES } from '../pods/volume.ts';
import type { Report } from '../reports.ts';
import { built, Rig } from '../rig.ts';
import { sum } from '../search/work.ts';
import { shown } from '../table.ts';
import { diskWrittenBytes, PRINTING_USAGE, peakMiB } from '../usage.ts';
import { prefill } from './prefill.ts';
import { makeSamples, type Sample } from './samples.ts';
import { SteadyLines } from './steady.ts';

const MiB = 2 ** 20;
const LINES = 100_000;
const WORD = 'forgetme';
const IDLE_MS = 10_000;
const PROBE_PAUSE_MS = 10;
/** About a minute's lines, which may wait for their blocks. */
const WAITING_RECORDS = 50_000;

interface Options {
  readonly mebibytes: number;
  readonly members: number;
  readonly logs?: string;
  readonly log: (line: string) => void;
}

/** The first samples only tell how many lines the log will have. */
async function markedSamples(directory: string, logBytes: number, logs?: string): Promise<Sample[]> {
  const plain = await makeSamples(directory, logs);
  const lineBytes = sum(plain.map(({ batches }) => sizeOf(batches))) / sum(plain.map(({ lines }) => lines));
  const stride = Math.max(1, Math.floor(logBytes / lineBytes / LINES));
  return await makeSamples(directory, logs, (text, offset) =>
    offset % stride === 0 ? `level=info msg="order placed" customer=${WORD} order=${offset}` : text,
  );
}

/** Times single appends until the work ends. */
async function probed<T>(probe: Producer, work: Promise<T>): Promise<{ result: T; delay: Quantiles }> {
  const tookMs: number[] = [];
  let isOver = false;
  const probing = async (): Promise<void> => {
    for (; !isOver; await sleep(PROBE_PAUSE_MS)) {
      const fromMs = performance.now();
      await probe.send('a record');
      tookMs.push(performance.now() - fromMs);
    }
  };
  const ended = work.finally(() => {
    isOver = true;
  });
  const [result] = await Promise.all([ended, probing()]);
  return { result, delay: quantiles(tookMs) };
}

/** The command fails unless it reads every line back as erased. */
async function runCommand(apis: readonly string[], log: Options['log']) {
  const urls = apis.flatMap((api) => ['--url', api]);
  const words = [join(built(), '../../cli/main.js'), 'erase', '--matching', WORD, '--yes', ...urls];
  const fromMs = performance.now();
  const elapsed = (): number => (performance.now() - fromMs) / 1000;
  const running = promisify(execFile)(process.execPath, [...PRINTING_USAGE, ...words]);
  let searchSeconds = 0;
  createInterface({ input: running.child.stderr }).on('line', (line) => {
    if (line.startsWith('Found ')) searchSeconds = elapsed();
    if (/^(Found|waiting) /.test(line)) log(`${Math.round(elapsed())} s: ${line}`);
  });
  const { stdout, stderr } = await running;
  return {
    lines: Number(/^erased ([\d,]+)/.exec(stdout)[1].replaceAll(',', '')),
    topics: stderr.match(/overwrite [\d,]+ lines? of/g).length,
    seconds: elapsed(),
    searchSeconds,
    peakMiB: JSON.parse(stderr.trimEnd().split('\n').at(-1)).peakMiB as number,
  };
}

export async function eraseLines({ mebibytes, members, logs, log }: Options) {
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-erase-`);
  const filledBytes = mebibytes * MiB;
  const volumeBytes = Math.max(VOLUME_BYTES, 2 * filledBytes);
  const samples = await markedSamples(directory.path, filledBytes, logs);
  await using rig = await Rig.start({ members, ...onVolumesOf(volumeBytes) });
  const { textBytes } = await prefill(rig, samples, volumeBytes, {
    filledBytes,
    budgetBytes: volumeBytes / 2,
  });
  const { all, apis } = rig.loggers;
  for (const logger of all) logger.start();
  const { api, pid } = await rig.leader();
  const logBytes = (await metricsAt(api)).log_size_bytes;
  log(`The log has ${Math.round(logBytes / MiB)} MiB`);

  await using arriving = new SteadyLines(apis, logs);
  await using probe = new Producer({ target: apis });
  const idle = await probed(probe, sleep(IDLE_MS));
  const from = { writtenBytes: diskWrittenBytes(pid), ms: performance.now() };
  const during = await probed(probe, runCommand(apis, log));
  const writtenBytes = diskWrittenBytes(pid) - from.writtenBytes;
  const { packed_bytes_total: packedBytes } = await metricsAt(api);
  log(`erased after ${Math.round(during.result.seconds)} s`);
  await untilUnindexedBelow(api, WAITING_RECORDS, 1000);
  const indexedSeconds = (performance.now() - from.ms) / 1000;
  if ((await rig.leader()).pid !== pid) throw new Error('the leader has changed');
  return {
    members,
    logBytes,
    textBytes,
    command: during.result,
    indexedSeconds,
    writtenBytes,
    packedBytes,
    leaderPeakMiB: peakMiB(pid),
    idle: idle.delay,
    during: during.delay,
    refusals: arriving.failures.length,
  };
}

export function eraseLinesReport(result: Awaited<ReturnType<typeof eraseLines>>): Report {
  const { logBytes, command, idle, during } = result;
  const figures = {
    'the command, s': command.seconds,
    'of that, the search, s': command.searchSeconds,
    'until the leader has indexed the lines again, s': result.indexedSeconds,
    'records that the leader copies, as a multiple of the log': result.packedBytes / logBytes,
    'all that it writes, as a multiple of the log': result.writtenBytes / logBytes,
    'peak memory of dlog, MiB': command.peakMiB,
    'peak memory of the leader, MiB': result.leaderPeakMiB,
    'append before, p50, ms': idle.p50Ms,
    'append before, p99, ms': idle.p99Ms,
    'append meanwhile, p50, ms': during.p50Ms,
    'append meanwhile, p99, ms': during.p99Ms,
    'append meanwhile, longest, ms': during.maxMs,
    'requests of collectors that were repeated': result.refusals,
  };
  return {
    title: `Erasing ${grouped(command.lines)} lines in ${command.topics} topics of a log of ${shown(logBytes / MiB)} MiB`,
    rows: Object.entries(figures).map(([figure, value]) => ({ figure, value })),
    method: `One run without a bucket. Loggers: ${result.members}. The log holds ${shown(result.textBytes / 1e6)} MB of text, and receives 10 GB a day.`,
  };
}
