// Measures two sides in turn, such as this build and the last release, and gives the medians and their ratios. The speed of a virtual
// machine changes from minute to minute, so figures from separate runs cannot be compared.
import { run } from '../../scripts/tools/index.ts';
import type { LatencyResult } from './latency.ts';
import { median, round } from './numbers.ts';
import { reportOf } from './reports.ts';
import { runWork } from './series.ts';
import type { Usage } from './usage.ts';

/** One figure, measured once on each side. */
export interface Pair {
  readonly name: string;
  readonly own: number;
  readonly other: number;
  /** Cores that unrelated processes used, on the side where they used more. */
  readonly otherCores: number;
}

/** Measures both sides once. */
type Comparison = () => Promise<Pair[]>;

/** Medians over the runs. */
export interface Compared extends Pair {
  /** `own` divided by `other`. */
  readonly ratio: number;
  /** The lowest and the highest ratio of a single run. */
  readonly range: readonly [number, number];
}

export interface CompareResult {
  readonly work: 'compare';
  readonly runs: number;
  /** The headings of the two sides. */
  readonly labels: readonly [own: string, other: string];
  /** The two commands of each comparison. */
  readonly sides: readonly (readonly [own: string, other: string])[];
  readonly rows: readonly Compared[];
}

export async function compare(comparisons: readonly Comparison[], runs: number): Promise<Compared[]> {
  const all: Pair[] = [];
  for (const measure of comparisons)
    for (let done = 0; done < runs; done += 1) all.push(...(await measure()));
  return Array.from(
    Map.groupBy(all, ({ name }) => name),
    ([name, pairs]) => {
      const middle = (of: Exclude<keyof Pair, 'name'>): number => median(pairs.map((pair) => pair[of]));
      const ratios = pairs.map(({ own, other }) => round(own / other, 2));
      return {
        name,
        own: middle('own'),
        other: middle('other'),
        otherCores: middle('otherCores'),
        ratio: round(middle('own') / middle('other'), 2),
        range: [Math.min(...ratios), Math.max(...ratios)],
      };
    },
  );
}

/** Two commands of the same work, and the columns of its report that are compared. */
export interface Sides {
  readonly name: string;
  readonly command: string;
  /** The flags that turn `command` into the other side. */
  readonly other: Readonly<Record<string, string>>;
  readonly labels: CompareResult['labels'];
  readonly columns: readonly string[];
}

const OTHER_SIDE: Pick<Sides, 'other' | 'labels'> = {
  other: { release: process.env.BASELINE ? 'BASELINE' : 'last' },
  labels: ['this build', process.env.BASELINE ? 'BASELINE' : 'last release'],
};

const client = (sizeBytes: number): Sides => ({
  name: `client, ${sizeBytes} B`,
  command: `throughput --warmup 2 --seconds 3 --size ${sizeBytes}`,
  ...OTHER_SIDE,
  columns: ['records/s'],
});

/** By their names in `--only`. */
export const BESIDE_RELEASES: Readonly<Record<string, Sides>> = {
  'client-1024': client(1024),
  'client-100': client(100),
  ndjson: {
    name: 'NDJSON, 1 GB',
    command: 'catch-up --readers 1 --rate 0',
    ...OTHER_SIDE,
    columns: ['records/s'],
  },
  overload: {
    name: 'overload',
    command: 'overload --seconds 8',
    ...OTHER_SIDE,
    // With the memory, because a larger heap would buy appends.
    columns: [
      'capacity, requests/s',
      'accepted/s',
      'accepted, p50, ms',
      'accepted, p99, ms',
      "leader's peak memory, MiB",
    ],
  },
  idle: {
    name: 'idle',
    command: 'idle --seconds 10',
    ...OTHER_SIDE,
    columns: ['median logger, MiB'],
  },
  ready: {
    name: 'a follower starts',
    command: 'ready',
    ...OTHER_SIDE,
    columns: ['until it is ready, median ms'],
  },
};

export const COMPARISONS: Readonly<Record<string, Sides>> = {
  ...BESIDE_RELEASES,
  'web-ui': {
    name: 'the web UI',
    command: 'web-ui',
    ...OTHER_SIDE,
    columns: ['first rows, ms', 'chart, ms'],
  },
  'nats-latency': {
    name: 'one record in flight',
    // The loggers get faster while V8 optimizes the path of an append. NATS is compiled ahead.
    command: 'latency --warmup 20 --seconds 4',
    other: { peer: 'nats', warmup: '3' },
    labels: ['loggers', 'NATS'],
    columns: ['p50, ms', 'p99, ms'],
  },
  'nats-throughput': {
    name: 'throughput, 1024 B',
    command: 'throughput --warmup 2 --seconds 3',
    other: { peer: 'nats' },
    labels: ['loggers', 'NATS'],
    columns: ['records/s', 'cores: servers', 'cores: client'],
  },
  groups: {
    name: '100 topics',
    command: 'topics --rate 200 --warmup 5 --seconds 4 --topics 100 --groups 10',
    other: { groups: '0' },
    labels: ['10 groups', 'no groups'],
    columns: ['append p50, ms', 'append p99, ms'],
  },
};

type Measure = (command: string) => Promise<{ work: string; usage: Usage }>;

/** The sides take turns at going first, so that a machine that speeds up or slows down favors neither. */
export function inTurn(
  { name, columns }: Sides,
  [ownCommand, otherCommand]: readonly [string, string],
  measure: Measure = runWork,
): Comparison {
  let runs = 0;
  return async () => {
    const early = runs++ % 2 === 1 ? await measure(otherCommand) : undefined;
    const own = await measure(ownCommand);
    const other = early ?? (await measure(otherCommand));
    return columns.map((column) => ({
      name: `${name}: ${column}`,
      own: Number(reportOf(own).rows[0]?.[column]),
      other: Number(reportOf(other).rows[0]?.[column]),
      otherCores: Math.max(own.usage.cores.other, other.usage.cores.other),
    }));
  };
}

/** A line of JSON from the command that measures other products. Times are in milliseconds. */
interface PeerFigure {
  readonly peer: string;
  readonly setting: string;
  /** If a peer has several. */
  readonly client?: string;
  readonly workload: string;
  readonly size: number;
  readonly rate: number;
  readonly p50: number;
  readonly p99: number;
  readonly p999: number;
  readonly cpu?: { readonly other: number };
}

const PEERS_TIMEOUT_MS = 3_600_000;

/** Our work for each workload of the peers. */
const WORKS: Readonly<Record<string, string>> = {
  'W1 throughput': 'throughput',
  'W2 latency': 'latency --warmup 20',
  'W4 rate': 'rate --warmup 20',
};

/** Runs a shell command that prints a `PeerFigure` for each measurement, and then the same work here. Ignores other lines. */
export const besidePeers =
  (command: string, measure: (work: string) => Promise<LatencyResult> = runWork): Comparison =>
  async () => {
    const printed = await run('sh', ['-c', command], { timeoutMs: PEERS_TIMEOUT_MS });
    const pairs: Pair[] = [];
    for (const line of printed.split('\n').filter((text) => text.startsWith('{'))) {
      const { peer, setting, client, workload, size, rate, p50, p99, p999, cpu } = JSON.parse(
        line,
      ) as PeerFigure;
      if (WORKS[workload] === undefined) continue;
      const ours = await measure(`${WORKS[workload]} --size ${size}`);
      const name = [peer, setting, client, workload, `${size} B`].filter(Boolean).join(', ');
      const otherCores = Math.max(ours.usage.cores.other, cpu?.other ?? 0);
      pairs.push(
        { name: `${name}: records/s`, own: ours.ratePerSecond, other: rate, otherCores },
        { name: `${name}: p50 ms`, own: ours.p50Ms, other: p50, otherCores },
        { name: `${name}: p99 ms`, own: ours.p99Ms, other: p99, otherCores },
        { name: `${name}: p99.9 ms`, own: ours.p999Ms, other: p999, otherCores },
      );
    }
    if (pairs.length === 0) throw new Error(`${command} printed no figure that can be compared`);
    return pairs;
  };
