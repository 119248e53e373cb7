// `npm run bench -- worst-case`: sends the costliest request of every route and every one of Kafka's APIs to loggers with the chart's
// settings: at the usual size, at ten times that size, and from many clients at once. It reports the longest turn of the event loop and
// the peak memory of any of the loggers.
import { mkdtempDisposableSync, statSync, writeFileSync } from 'node:fs';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { json } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { DEFAULT_TIMINGS } from '../../../src/consensus/replica/timings.ts';
import { APIS } from '../../../src/interfaces/kafka/wire/schema.ts';
import { S3Server } from '../../support/s3-server.ts';
import { round } from '../numbers.ts';
import { Rig } from '../rig.ts';
import { CASES } from './cases.ts';
import type { Maxima } from './child.ts';
import { DECLARED, PARTITION_CASES } from './partitions.ts';
import { type Runs, runsOf, Target, type WorstCase, wrongAnswers } from './target.ts';

/** For one request. The turns of a crowd are shown, but have no goal: each of its requests adds to them. */
const STALL_GOAL_MS = 50;
const MEMORY_GOAL_MIB = 400;
/** With all partitions: a quarter of the time after which heartbeats stop, and the chart's limit. */
const AT_LIMIT: Goals = { stallMs: DEFAULT_TIMINGS.suspectMs / 4, memoryMiB: 512 };
/** Longer than the printer takes for its longest line. */
const SILENCE_MS = 100;
const POLL_MS = 10;
/** Uploads run beside every case that appends. Records soon leave the volume, so many cases read theirs from the bucket. */
const WITH_BUCKET = { DLOG_BUCKET_BACKUP_MS: '2000', DLOG_RETENTION_BYTES: String(128 * 1024 * 1024) };

interface Goals {
  readonly stallMs: number;
  readonly memoryMiB: number;
}

interface Run extends Maxima {
  /** How many requests had each outcome. */
  readonly outcomes: Readonly<Record<string, number>>;
}

interface Row extends Runs<Run> {
  readonly name: string;
  readonly misses: readonly string[];
  /** With its preparation. */
  readonly seconds: number;
}

export interface WorstCaseOptions {
  /** Names of cases, or their beginnings; null for all. */
  readonly only: readonly string[] | null;
  /** Whether the loggers save their records in an S3 server. */
  readonly hasBucket: boolean;
  readonly print: (line: string) => void;
}

export async function worstCase({ only, hasBucket, print }: WorstCaseOptions) {
  const names = [...CASES, ...PARTITION_CASES].map(({ name }) => name);
  const unknown = only?.find((start) => !names.some((name) => name.startsWith(start)));
  if (unknown !== undefined) throw new Error(`--only takes ${names.join(', ')}`);
  const nodeArguments = ['--import', import.meta.resolve('./child.ts')];
  await using servers = new AsyncDisposableStack();
  const s3 = hasBucket ? servers.adopt(await S3Server.start(), (server) => server.close()) : null;
  using directory = mkdtempDisposableSync(`${tmpdir()}/dlog-bench-worst-`);
  const topicsFile = `${directory.path}/topics.json`;
  writeFileSync(topicsFile, JSON.stringify(DECLARED));
  const clusters = [
    { cases: CASES, goals: { stallMs: STALL_GOAL_MS, memoryMiB: MEMORY_GOAL_MIB }, settings: {} },
    { cases: PARTITION_CASES, goals: AT_LIMIT, settings: { DLOG_TOPICS_FILE: topicsFile } },
  ];
  print(HEADING);
  const rows: Row[] = [];
  let uncovered: string[] = [];
  for (const { cases, goals, settings } of clusters) {
    const chosen = cases.filter(({ name }) => only?.some((start) => name.startsWith(start)) ?? true);
    if (chosen.length === 0) continue;
    const bucket = s3 && { ...s3.environment, ...WITH_BUCKET, DLOG_BUCKET_URL: s3.newUrl() };
    await using rig = await Rig.start({
      kafka: true,
      nodeArguments,
      environment: { ...bucket, ...settings },
    });
    const target = new Target();
    target.leader = await rig.leader();
    uncovered = await withoutCase(target);
    for (const one of chosen) {
      const row = await runCase(one, rig, target, goals);
      print(lineOf(row));
      rows.push(row);
    }
  }
  const missed = rows.filter(({ misses }) => misses.length > 0).length;
  print(`\n${rows.length - missed} of ${rows.length} cases meet the goals.`);
  if (uncovered.length > 0) print(`Without a case: ${uncovered.join(', ')}`);
  return { work: 'worst-case', rows, uncovered, missed: missed + uncovered.length };
}

/** The routes and APIs that no case covers. */
async function withoutCase(target: Target): Promise<string[]> {
  const { paths } = await target.json<{ paths: Record<string, object> }>('GET', '/docs/json');
  const routes = Object.entries(paths).flatMap(([path, methods]) =>
    Object.keys(methods).map((method) => `${method.toUpperCase()} ${path}`),
  );
  const covered = new Set(CASES.flatMap(({ covers }) => covers));
  return [...routes, ...Object.keys(APIS)].filter((name) => !covered.has(name));
}

async function runCase(one: WorstCase, rig: Rig, target: Target, goals: Goals): Promise<Row> {
  const startMs = performance.now();
  const epochOf = async () => (await (await rig.leader()).status())?.epoch;
  const epoch = await epochOf();
  const runs = await runsOf(one, target, async (sendAll): Promise<Run> => {
    await settle(rig, target);
    await maximaOf(rig);
    const outcomes = await sendAll();
    await settle(rig, target);
    return { ...(await maximaOf(rig)), outcomes };
  });
  const single = runs.tenfold === null ? [runs.usual] : [runs.usual, runs.tenfold];
  const misses = [
    ...(single.some(({ stallCpuMs }) => stallCpuMs > goals.stallMs) ? ['stall'] : []),
    ...([...single, runs.crowd].some(({ peakMiB }) => peakMiB >= goals.memoryMiB) ? ['memory'] : []),
    ...((await epochOf()) === epoch ? [] : ['election']),
    ...wrongAnswers(one, runs),
  ];
  const seconds = round((performance.now() - startMs) / 1000);
  return { name: one.name, ...runs, misses, seconds };
}

/** Waits for the followers and the printer, whose work belongs to the request that caused it, and aims at the leader. */
async function settle(rig: Rig, target: Target): Promise<void> {
  const leader = await rig.leader();
  target.leader = leader;
  const { id, dataDir } = leader;
  const end = (await leader.status())?.members.find((member) => member.id === id)?.end ?? null;
  if (end !== null && end === target.settledEnd) return;
  target.settledEnd = end;
  for (let printedBytes = -1, silentMs = 0; silentMs < SILENCE_MS; await sleep(POLL_MS)) {
    const { size } = statSync(`${dataDir}.out`);
    silentMs = size === printedBytes ? silentMs + POLL_MS : 0;
    printedBytes = size;
  }
}

/** Over all loggers, since the last call. */
async function maximaOf({ loggers }: Rig): Promise<Maxima> {
  const all = await Promise.all(
    loggers.all.map(({ dataDir }) => json(connect(`${dataDir}.maxima`)) as Promise<Maxima>),
  );
  const most = (name: keyof Maxima): number => Math.round(Math.max(...all.map((one) => one[name])));
  return { stallCpuMs: most('stallCpuMs'), stallMs: most('stallMs'), peakMiB: most('peakMiB') };
}

const NAME_WIDTH = 36;
const RUN_WIDTH = 34;
const columns = (name: string, runs: readonly string[]): string =>
  (name.padEnd(NAME_WIDTH) + runs.map((run) => `${run} `.padEnd(RUN_WIDTH)).join('')).trimEnd();

const HEADING = [
  `Longest turn of the event loop in ms of CPU time and by the clock, and peak memory in MiB, of any logger.`,
  `Goals: ${STALL_GOAL_MS} ms of CPU time for one request, and less than ${MEMORY_GOAL_MIB} MiB always.`,
  `For the cases partitions-*: ${AT_LIMIT.stallMs} ms and ${AT_LIMIT.memoryMiB} MiB.\n`,
  columns('', ['usual size', 'ten times the size', 'many clients at once']),
  columns('case', Array(3).fill(' CPU clock  MiB  answer')),
].join('\n');

function cellOf(run: Run | null): string {
  if (run === null) return '   -';
  const answers = Object.entries(run.outcomes).map(([name, count]) =>
    count > 1 ? `${count}×${name}` : name,
  );
  const padded = (value: number, width: number): string => String(value).padStart(width);
  return `${padded(run.stallCpuMs, 4)}${padded(run.stallMs, 6)}${padded(run.peakMiB, 5)}  ${answers.join(' ')}`;
}

const lineOf = ({ name, usual, tenfold, crowd, misses }: Row): string =>
  columns(name, [
    ...[usual, tenfold, crowd].map(cellOf),
    misses.length > 0 ? `MISSED: ${misses.join(', ')}` : '',
  ]);
