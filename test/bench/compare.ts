// Measures this build and another one, or other products, in turn, and prints the medians and their ratios. The speed of a
// virtual machine changes from minute to minute, so figures from separate runs cannot be compared.
import { join } from 'node:path';
import { run } from '../../scripts/tools/index.ts';
import type { CatchUpResult } from './catch-up.ts';
import type { IdleResult } from './idle.ts';
import type { LatencyResult } from './latency.ts';
import { median, round } from './numbers.ts';
import type { OverloadResult } from './overload.ts';
import { tableOf } from './page.ts';
import type { ReadyResult } from './ready.ts';
import { runWork } from './series.ts';
import type { ThroughputResult } from './throughput.ts';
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

export const comparisonTable = (compared: readonly Compared[]): string =>
  tableOf(
    ['figure', 'ours', 'theirs', 'ratio', 'single runs', 'cores used by others'],
    compared.map(({ name, own, other, ratio, range, otherCores }) => [
      name,
      own,
      other,
      ratio,
      range.join(' to '),
      otherCores,
    ]),
  );

/** Comparisons with the built checkout of another commit, by name. */
export function besideBaseline(checkout: string): Record<string, Comparison> {
  const itsLoggers = { environment: { BENCH_LOGGER: join(checkout, 'dist/logger/main.js') } };
  const itsClientToo = { checkout };
  const pairs =
    <R extends { usage: Usage }>(
      work: string,
      figures: Readonly<Record<string, (result: R) => number>>,
      baseline: Parameters<typeof runWork>[1] = itsLoggers,
    ): Comparison =>
    async () => {
      const [own, other] = [await runWork<R>(work), await runWork<R>(work, baseline)];
      const otherCores = Math.max(own.usage.cores.other, other.usage.cores.other);
      return Object.entries(figures).map(([name, of]) => ({
        name,
        own: of(own),
        other: of(other),
        otherCores,
      }));
    };
  const client = (sizeBytes: number): Comparison =>
    pairs<ThroughputResult>(
      `throughput --seconds 6 --size ${sizeBytes}`,
      { [`client, ${sizeBytes} B: records/s`]: ({ ratePerSecond }) => ratePerSecond },
      itsClientToo,
    );
  return {
    'client-1024': client(1024),
    'client-100': client(100),
    ndjson: pairs<CatchUpResult>('catch-up --readers 1 --rate 0', {
      'NDJSON, 1 GB: records/s': ({ readPerSecond }) => readPerSecond,
    }),
    // Both figures, because a smaller heap costs appends.
    overload: pairs<OverloadResult>('overload', {
      'leader at overload: MiB': ({ leaderRssMiB }) => Math.max(...leaderRssMiB),
      'leader at overload: accepted/s': ({ acceptedPerSecond }) => acceptedPerSecond,
    }),
    idle: pairs<IdleResult>('idle --seconds 10', {
      'idle logger: MiB': ({ loggers }) => median(loggers.map(({ rssMiB }) => rssMiB)),
    }),
    ready: pairs<ReadyResult>('ready', { 'a follower is ready: ms': ({ medianMs }) => medianMs }),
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
