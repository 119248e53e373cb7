// The cost and the fairness of the collector of values-pods.yaml. For its cost, it and a minimal OpenTelemetry Collector read the same
// files at the same time, so that a busy machine slows them alike.
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { eventually } from '../../../support/eventually.ts';
import type { Report } from '../../reports.ts';
import { type Cell, shown } from '../../table.ts';
import { peakMiB, rssMiB, threadsMs } from '../../usage.ts';
import { BYTES_PER_MS, type TextOptions, textName, Workload } from '../workload.ts';
import { EARLIER_LINES, FLOOD_LINES_PER_SECOND, flood, JOB, PATIENCE, QUIET_PODS } from './flood.ts';
import { KINDS, marked, type NodeFiles, nodeFiles, type Side, startSide } from './sides.ts';

const CONTAINERS = 20;
const IDLE_CONTAINERS = [110, 1100];
const QUIET_LINES_PER_SECOND = 120;
const SLOW_BYTES_PER_SECOND = 1e6;
/** So many consecutive lines stay together, as those of a stack trace must. */
const RUN_LINES = 50;
const TICK_MS = 250;
const WAIT_MS = 600_000;
/** Longer than a line waits for a trace. */
const SETTLE_MS = 2000;

/** About `megabytes` of lines. Those of `logs` are an even sample, without the runtime's prefix if they have one. */
function linesOf({ megabytes, logs }: TextOptions): string[] {
  if (logs === undefined) {
    const pods = [...new Workload({ megabytes }).polls(megabytes)].flatMap((poll) => poll.pods);
    return pods.flatMap(({ lines }) => lines.flatMap(({ text }) => text.split('\n')));
  }
  const files = globSync('**/*.log', { cwd: logs }).sort();
  if (files.length === 0) throw new Error(`${logs} has no file *.log`);
  const lines = files
    .flatMap((file) => readFileSync(join(logs, file), 'utf8').trimEnd().split('\n'))
    .map((line) => line.replace(/^\S+ std(?:out|err) [FP] /, ''));
  const every = Math.ceil(bytesOf(lines) / 1e6 / megabytes);
  return lines.filter((_, at) => Math.floor(at / RUN_LINES) % every === 0);
}

const bytesOf = (lines: readonly string[]): number =>
  lines.reduce((sum, line) => sum + Buffer.byteLength(line) + 1, 0);

const withSecret = (n: number): string =>
  `10.1.7.${n % 256} - - [31/Jan/2026:12:00:00 +0000] "GET /api/v1/orders/${n}?access_token=${crypto.randomUUID()} HTTP/2.0" 200 512`;

async function startSides(stack: AsyncDisposableStack, files: NodeFiles): Promise<Side[]> {
  const sides: Side[] = [];
  for (const kind of KINDS) sides.push(await startSide(stack, kind, files));
  return sides;
}

async function untilSent({ kind, arrivalsMs }: Side, marks: number): Promise<void> {
  await eventually(`the ${kind} collector has sent all`, async () => arrivalsMs.size >= marks, WAIT_MS);
  await sleep(SETTLE_MS);
}

/** Each side's CPU time for a burst, for steady rates and for secrets. */
async function costs(lines: readonly string[], seconds: number) {
  await using stack = new AsyncDisposableStack();
  const files = await nodeFiles(stack);
  const sides = await startSides(stack, files);
  // Each container goes through the lines from a place of its own.
  const places = Array.from({ length: CONTAINERS }, (_, at) => Math.floor((at * lines.length) / CONTAINERS));
  const printed = { bytes: 0, lines: 0, marks: 0 };
  const printInEach = (length: number, lineAt = (n: number) => lines[n % lines.length]): void => {
    for (const [pod, from] of places.entries()) {
      const texts = Array.from({ length }, (_, at) => lineAt(from + at));
      files.print(String(pod), texts);
      places[pod] += length;
      printed.bytes += bytesOf(texts);
      printed.lines += length;
    }
  };
  const costsOf = async (print: () => unknown) => {
    const before = { ...printed, ms: sides.map(({ pid }) => threadsMs(pid)) };
    await print();
    for (const pod of places.keys()) files.print(String(pod), [marked(`last-${printed.marks++}`)]);
    const each = sides.map(async (side, at) => {
      await untilSent(side, printed.marks);
      const ms = threadsMs(side.pid) - before.ms[at];
      return {
        msPerByte: ms / (printed.bytes - before.bytes),
        msPerLine: ms / (printed.lines - before.lines),
      };
    });
    return Promise.all(each);
  };
  const steadily = (unit: 'bytes' | 'lines', perMs: number) => async () => {
    const [from, startMs] = [printed[unit], performance.now()];
    while (performance.now() - startMs < 1000 * seconds) {
      await sleep(TICK_MS);
      while (printed[unit] < from + perMs * (performance.now() - startMs)) printInEach(1);
    }
  };

  await costsOf(() => printInEach(EARLIER_LINES));
  const burstLines = Math.ceil(lines.length / CONTAINERS);
  const burst = await costsOf(() => printInEach(burstLines));
  const quiet = await costsOf(steadily('lines', QUIET_LINES_PER_SECOND / 1000));
  const busy = await costsOf(steadily('bytes', BYTES_PER_MS));
  const secrets = await costsOf(() => printInEach(Math.ceil(burstLines / 4), withSecret));
  return sides.map(({ pid }, at) => ({
    burstMicros: 1000 * burst[at].msPerLine,
    secretMicros: 1000 * secrets[at].msPerLine,
    quietMillicores: quiet[at].msPerLine * QUIET_LINES_PER_SECOND,
    busyMillicores: 1000 * busy[at].msPerByte * BYTES_PER_MS,
    peakMiB: peakMiB(pid),
  }));
}

/** Each side's use after it has sent one line of each container. */
async function idle(containers: number, seconds: number) {
  await using stack = new AsyncDisposableStack();
  const files = await nodeFiles(stack);
  for (let pod = 0; pod < containers; pod += 1) files.print(String(pod), [marked(String(pod))]);
  const sides = await startSides(stack, files);
  await Promise.all(sides.map((side) => untilSent(side, containers)));
  const beforeMs = sides.map(({ pid }) => threadsMs(pid));
  await sleep(1000 * seconds);
  return sides.map(({ pid }, at) => ({
    millicores: (threadsMs(pid) - beforeMs[at]) / seconds,
    rssMiB: rssMiB(pid),
  }));
}

/** Each list of results is in the order of KINDS. The minimal Collector gets no flood. */
export async function collector(options: TextOptions, seconds: number) {
  const lines = linesOf(options);
  const cost = await costs(lines, seconds);
  const idles: Awaited<ReturnType<typeof idle>>[] = [];
  for (const containers of IDLE_CONTAINERS) idles.push(await idle(containers, seconds));
  const floods = {
    fast: [await flood(lines, seconds, Infinity)],
    slow: [await flood(lines, seconds, SLOW_BYTES_PER_SECOND)],
  };
  return {
    build: process.env.BENCH_COLLECTOR ? 'the build in BENCH_COLLECTOR' : 'an optimized build',
    text: textName(options),
    megabytes: bytesOf(lines) / 1e6,
    lineBytes: bytesOf(lines) / lines.length,
    seconds,
    cost,
    idles,
    floods,
  };
}

function row<Result>(
  figure: string,
  results: readonly Result[],
  cellOf: (one: Result) => Cell,
  goal?: string,
) {
  return { figure, ...Object.fromEntries(results.map((one, at) => [KINDS[at], cellOf(one)])), goal };
}

export function collectorReport(run: Awaited<ReturnType<typeof collector>>): Report {
  const { cost, idles, floods } = run;
  const [, minimal] = cost;
  const quiet = `${QUIET_LINES_PER_SECOND} lines a second`;
  const floodRows = Object.entries(floods).flatMap(([loggers, results]) => [
    row(
      `flood, ${loggers} loggers: longest delay of quiet pods, s`,
      results,
      (one) => (one.hasAllQuietLines ? one.delaySeconds : `over ${Math.floor(one.delaySeconds)}`),
      'at most 20',
    ),
    row(
      `flood, ${loggers} loggers: lines of Jobs that arrive, %`,
      results,
      (one) => String(Math.floor(10 * one.jobsPercent) / 10),
      '100',
    ),
    row(`flood, ${loggers} loggers: peak memory, MiB`, results, (one) => one.peakMiB, 'at most 160'),
  ]);
  return {
    title: "A node's collector",
    rows: [
      row('a burst, µs a line', cost, (one) => one.burstMicros),
      row('the same ÷ minimal', cost, (one) => one.burstMicros / minimal.burstMicros, 'at most 1.5'),
      row('lines that all contain a secret, µs a line', cost, (one) => one.secretMicros),
      row(`${quiet}, millicores`, cost, (one) => one.quietMillicores),
      row('10 GB a day, millicores', cost, (one) => one.busyMillicores),
      row('peak memory in these, MiB', cost, (one) => one.peakMiB),
      ...IDLE_CONTAINERS.flatMap((count, at) => [
        row(`idle with ${shown(count)} containers, millicores`, idles[at], (one) => one.millicores),
        row(`idle with ${shown(count)} containers, MiB`, idles[at], (one) => one.rssMiB),
      ]),
      ...floodRows,
    ],
    method:
      `One run without pod labels, with ${run.build} of the OpenTelemetry Collector, which only parses the runtime's format and exports. ` +
      `${CONTAINERS} containers print ${run.text} with ${shown(run.lineBytes)} bytes a line: a burst of ${shown(run.megabytes)} MB, and each rate for ${run.seconds} s. ` +
      `In the flood, one pod prints ${shown(FLOOD_LINES_PER_SECOND)} lines a second for as long, beside ${QUIET_PODS} quiet pods, and Jobs that print ${shown(JOB.lines)} lines and are deleted ${JOB.staysMs / 1000} s later. ` +
      `Lines count if they arrive within another ${JOB.staysMs / 1000 + PATIENCE * run.seconds} s. Slow loggers accept ${SLOW_BYTES_PER_SECOND / 1e6} MB a second.`,
  };
}
