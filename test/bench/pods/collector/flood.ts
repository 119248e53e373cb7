// One pod floods its node, beside quiet pods and short Jobs.
import { createReadStream, createWriteStream } from 'node:fs';
import { rename, rm, stat } from 'node:fs/promises';
import { dirname } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { createGzip } from 'node:zlib';
import { eventually } from '../../../support/eventually.ts';
import { peakMiB } from '../../usage.ts';
import { marked, type NodeFiles, nodeFiles, startSide } from './sides.ts';

export const FLOOD_LINES_PER_SECOND = 30_000;
export const QUIET_PODS = 5;
/** What a container has printed before the measurement. */
export const EARLIER_LINES = 2100;
export const JOB = { lines: 1500, everyMs: 5000, staysMs: 10_000 };
/** After the flood, lines may arrive for so many times its length. */
export const PATIENCE = 4;
/** The kubelet's defaults. */
const ROTATION = { everyMs: 10_000, sizeBytes: 10 * 2 ** 20, filesMax: 5 };
const TICK_MS = 100;
const SILENCE_MS = 5000;

/** Calls `step` until `endMs`, and at once for the first time. */
async function repeat(everyMs: number, endMs: number, step: (count: number) => unknown): Promise<void> {
  const startMs = performance.now();
  for (let count = 0; startMs + count * everyMs < endMs; count += 1) {
    await sleep(Math.max(0, startMs + count * everyMs - performance.now()));
    await step(count);
  }
}

/** As the kubelet does: deletes the oldest file, compresses the last rotated one, and renames the current one. */
function rotatorOf(file: string): () => Promise<void> {
  const rotated: string[] = [];
  return async () => {
    if ((await stat(file)).size < ROTATION.sizeBytes) return;
    if (rotated.length === ROTATION.filesMax - 1) await rm(`${rotated.shift()}.gz`);
    const last = rotated.at(-1);
    if (last !== undefined) {
      await pipeline(createReadStream(last), createGzip({ level: 1 }), createWriteStream(`${last}.tmp`));
      await rename(`${last}.tmp`, `${last}.gz`);
      await rm(last);
    }
    const stamp = new Date()
      .toISOString()
      .replaceAll(/[-:]|\..*/g, '')
      .replace('T', '-');
    rotated.push(`${file}.${stamp}`);
    await rename(file, rotated.at(-1));
  };
}

/** Resolves with the marks of the quiet pods' lines and their times, and with the marks of the Jobs' lines. */
async function printAll(files: NodeFiles, lines: readonly string[], seconds: number) {
  const endMs = performance.now() + 1000 * seconds;
  const printedMs = new Map<string, number>();
  const ofJobs: string[] = [];
  const deletions: Promise<void>[] = [];
  const length = (FLOOD_LINES_PER_SECOND * TICK_MS) / 1000;
  files.print('flood', []);
  await Promise.all([
    repeat(TICK_MS, endMs, (tick) => {
      files.print(
        'flood',
        Array.from({ length }, (_, at) => lines[(tick * length + at) % lines.length]),
      );
    }),
    repeat(ROTATION.everyMs, endMs, rotatorOf(files.fileOf('flood'))),
    repeat(1000, endMs, (second) => {
      for (let pod = 0; pod < QUIET_PODS; pod += 1) {
        printedMs.set(`quiet-${pod}-${second}`, performance.now());
        files.print(`quiet-${pod}`, [marked(`quiet-${pod}-${second}`)]);
      }
    }),
    repeat(JOB.everyMs, endMs, (job) => {
      const marks = Array.from({ length: JOB.lines }, (_, line) => `job-${job}-${line}`);
      ofJobs.push(...marks);
      files.print(`job-${job}`, marks.map(marked));
      const folder = dirname(dirname(files.fileOf(`job-${job}`)));
      deletions.push(sleep(JOB.staysMs).then(() => rm(folder, { recursive: true })));
    }),
  ]);
  await Promise.all(deletions);
  return { printedMs, ofJobs };
}

/** The loggers accept `bytesPerSecond`. */
export async function flood(lines: readonly string[], seconds: number, bytesPerSecond: number) {
  await using stack = new AsyncDisposableStack();
  const files = await nodeFiles(stack);
  const { arrivalsMs, pid, lastRequestMs } = await startSide(stack, 'built-in', files, bytesPerSecond);
  for (let pod = 0; pod < QUIET_PODS; pod += 1)
    files.print(`quiet-${pod}`, [...Array(EARLIER_LINES).fill(`{"pod":${pod}}`), marked(`earlier-${pod}`)]);
  await eventually('the earlier lines are sent', async () => arrivalsMs.size === QUIET_PODS, 120_000);

  const { printedMs, ofJobs } = await printAll(files, lines, seconds);
  const hasAll = (marks: Iterable<string>): boolean =>
    Iterator.from(marks).every((mark) => arrivalsMs.has(mark));
  const isSilent = (): boolean => performance.now() - lastRequestMs() > SILENCE_MS;
  const isOver = (): boolean => hasAll(printedMs.keys()) && (hasAll(ofJobs) || isSilent());
  const untilMs = performance.now() + 1000 * PATIENCE * seconds;
  while (!isOver() && performance.now() < untilMs) await sleep(TICK_MS);
  const delaysMs = Array.from(printedMs, ([mark, ms]) => (arrivalsMs.get(mark) ?? performance.now()) - ms);
  return {
    delaySeconds: Math.max(...delaysMs) / 1000,
    /** Otherwise the delay is a lower bound. */
    hasAllQuietLines: hasAll(printedMs.keys()),
    jobsPercent: (100 * ofJobs.filter((mark) => arrivalsMs.has(mark)).length) / ofJobs.length,
    peakMiB: peakMiB(pid),
  };
}
