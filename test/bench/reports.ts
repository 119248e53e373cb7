// What each work shows of its result. The terminal, the page and the comparisons all take their figures from here.

import { backupsReport } from './backups.ts';
import type { BucketResult } from './bucket.ts';
import type { CatchUpResult } from './catch-up.ts';
import type { compaction as compact, merging as merge, packing, Rewritten } from './cleaning.ts';
import type { CompareResult } from './compare.ts';
import type { FailoverResult } from './failover.ts';
import type { FanoutResult } from './fanout.ts';
import type { Gaps } from './gaps.ts';
import type { IdleResult } from './idle.ts';
import type { KafkaResult } from './kafka.ts';
import type { LengthResult } from './length.ts';
import type { NatsLoadResult } from './nats/works.ts';
import { median, type Quantiles, round } from './numbers.ts';
import type { OverloadResult } from './overload.ts';
import type { PartitionsResult } from './partitions.ts';
import { besideSearchesReport } from './pods/beside-searches.ts';
import { capacityReport } from './pods/capacity.ts';
import { collectorReport } from './pods/collector/work.ts';
import { exportReport } from './pods/export.ts';
import { growthReport } from './pods/growth.ts';
import { historyReport } from './pods/history.ts';
import { ingestReport } from './pods/ingest.ts';
import type { LineCostResult } from './pods/line-cost.ts';
import { wholePathReport } from './pods/path/work.ts';
import { repeatsReport } from './pods/repeats.ts';
import { scansReport } from './pods/scans.ts';
import { searchReport } from './pods/search.ts';
import { silentReport } from './pods/silent/report.ts';
import { troubleReport } from './pods/trouble.ts';
import type { ReadyResult } from './ready.ts';
import { arrivalReport } from './search/arrival.ts';
import type { Row } from './table.ts';
import type { TopicsResult } from './topics.ts';
import type { machine, Usage } from './usage.ts';
import { eraseLinesReport } from './volume/erase-lines.ts';
import { fillReport } from './volume/fill.ts';
import { firstSearchReport } from './volume/first-search.ts';
import { neighboursReport } from './volume/neighbours.ts';
import { fullVolumeReport } from './volume/work.ts';
import { writesReport } from './volume/writes.ts';
import type { WebUiResult } from './web-ui.ts';
import type { worstCase } from './worst-case/worst-case.ts';

export interface Report {
  /** What was measured, with the settings that are easily forgotten. */
  readonly title: string;
  readonly rows: readonly Row[];
  /** A second table, for figures that need other columns. */
  readonly furtherRows?: readonly Row[];
  /** How many runs the figures come from, and what else a reader must know. */
  readonly method: string;
  /** Columns, and rows by their `figure`, that only the terminal shows. So does a column `goal`. */
  readonly diagnostics?: readonly string[];
}

type ResultOf<Run extends (...options: never[]) => unknown> = Awaited<ReturnType<Run>>;
type LoadResult = Omit<NatsLoadResult, 'megabytesPerSecond'> & Partial<NatsLoadResult>;

const MiB = 1024 * 1024;
export const ONE_RUN = 'One run.';

const exact = (count: number): string => count.toLocaleString('en');
const ratio = (one: number, other: number): number => round(one / other, 2);
const total = (counts: Readonly<Record<string, number>>): number =>
  Object.values(counts).reduce((sum, count) => sum + count, 0);
const inTurn = (runs: number): string =>
  runs === 1 ? 'One run of each side.' : `Medians of ${runs} runs, the two sides in turn.`;
const oneRun = (title: string, ...rows: Row[]): Report => ({ title, rows, method: ONE_RUN });

const times = ({ p50Ms, p99Ms }: Pick<Quantiles, 'p50Ms' | 'p99Ms'>, of = ''): Row => ({
  [`${of}p50, ms`]: p50Ms,
  [`${of}p99, ms`]: p99Ms,
});

const cores = ({ cores: { servers, client, other } }: Usage): Row => ({
  'cores: servers': servers,
  'cores: client': client,
  'cores: other': other,
});

const load = (title: string, result: LoadResult): Report =>
  oneRun(`${title}; records of ${exact(result.sizeBytes)} B`, {
    'records/s': result.ratePerSecond,
    'MB/s': result.megabytesPerSecond,
    ...times(result),
    'p99.9, ms': result.p999Ms,
    ...cores(result.usage),
  });

const failover = (result: Gaps & Partial<FailoverResult>): Report => ({
  title: `Longest pause between two acknowledgements when the leader gets ${result.signal}${result.beside ? ' during searches, compaction and uploads' : ''}`,
  rows: [
    {
      runs: result.runs,
      'median pause, ms': result.medianMs,
      'longest pause, ms': result.maxMs,
      'requests that the client repeated': result.failedRequests && total(result.failedRequests),
      searches: result.beside?.searches,
      'rewritten, MiB': result.beside?.rewrittenMiB,
      'uploaded, MiB': result.beside?.uploadedMiB,
    },
  ],
  method: 'Each run ends the leader once.',
});

const catchUp = (result: CatchUpResult): Report =>
  oneRun(`${result.readers} readers catch up on ${exact(result.records)} records`, {
    'records/s': result.readPerSecond,
    'time, s': result.seconds,
    "longest delay of the leader's event loop, ms": result.loopDelay.maxMs,
    'the same when idle, ms': result.idleLoopDelay.maxMs,
    'longest wait for /livez, ms': result.probeMaxMs,
    ...(result.appends && {
      ...times(result.appends.alone, 'appends alone, '),
      ...times(result.appends.withReaders, 'appends beside the readers, '),
    }),
    'changes of the leader': result.leaderChanges,
    ...cores(result.usage),
  });

const topics = (result: TopicsResult): Report =>
  oneRun(
    `${exact(result.ratePerSecond)} appends a second to ${result.topics} topics, read by ${result.groups} groups`,
    {
      ...times(result, 'append '),
      "leader's memory, MiB": result.leaderRssMiB.at(-1),
      ...cores(result.usage),
    },
  );

const partitions = ({ partitions: count, one, many }: PartitionsResult): Report =>
  oneRun(`${count} producers write to ${count} partitions, and to one`, {
    'appended, records/s': many.appendsPerSecond,
    '× one partition': ratio(many.appendsPerSecond, one.appendsPerSecond),
    'read, records/s': many.readsPerSecond,
    '× reading one partition': ratio(many.readsPerSecond, one.readsPerSecond),
  });

const length = (result: LengthResult): Report =>
  oneRun(`A log of ${exact(result.records)} records of ${exact(result.sizeBytes)} B`, {
    'filled, records/s': result.fillPerSecond,
    'append p50, ms': result.append.p50Ms,
    'read the first 100, ms': result.readFirst.p50Ms,
    'any 100, ms': result.readAnywhere.p50Ms,
    'the last 100, ms': result.readLast.p50Ms,
    'read all, s': result.catchUpSeconds,
    'its processor time in the servers, s': result.catchUpCost.serverSeconds,
    'in the client, s': result.catchUpCost.clientSeconds,
    'from the disk, MiB': result.catchUpCost.diskMiB,
    'start after SIGTERM, s': result.afterStop.acknowledgedSeconds,
    'after SIGKILL, s': result.afterKill.acknowledgedSeconds,
  });

const idle = ({ loggers }: IdleResult): Report =>
  oneRun('Loggers without load', {
    'median logger, MiB': median(loggers.map(({ rssMiB }) => rssMiB)),
    'largest logger, MiB': Math.max(...loggers.map(({ rssMiB }) => rssMiB)),
    'leader, % of a core': loggers.find(({ role }) => role === 'leader')?.corePercent,
    'follower, % of a core': loggers.find(({ role }) => role === 'follower')?.corePercent,
  });

const overload = (result: OverloadResult): Report =>
  oneRun('Clients of plain HTTP send twice as much as the loggers can take', {
    'capacity, requests/s': result.capacityPerSecond,
    'sent/s': result.offeredPerSecond,
    'accepted/s': result.acceptedPerSecond,
    ...times(result, 'accepted, '),
    "leader's peak memory, MiB": Math.max(...result.leaderRssMiB),
    refused: total(result.refused),
    'refused without Retry-After': result.withoutRetryAfter,
    lost: result.lost,
  });

const rewritten = (result: Rewritten): Row => ({
  'time, s': result.seconds,
  "leader's peak memory, MiB": result.leaderPeakMiB,
  'p99 of other appends before, ms': result.idle.p99Ms,
  'meanwhile, ms': result.during.p99Ms,
  ratio: result.p99Ratio,
});

const compaction = (result: ResultOf<typeof compact>): Report =>
  oneRun(
    `Compaction of ${exact(result.mebibytes)} MiB with ${exact(result.keys)} keys removes ${exact(result.removedRecords)} records`,
    rewritten(result),
  );

const merging = (result: ResultOf<typeof merge>): Report =>
  oneRun(
    `Merging of ${exact(result.mebibytes)} MiB of small batches saves ${result.savedMiB} MiB`,
    rewritten(result),
  );

function bucket({ mebibytes, plain, saved, restoreSeconds }: BucketResult): Report {
  const row = (figure: string, without: number | undefined, withBucket: number): Row => ({
    figure,
    'without a bucket': without,
    'with a bucket': withBucket,
    ratio: without && ratio(withBucket, without),
  });
  const rate = (seconds: number): number => mebibytes / seconds;
  // The S3 server takes its processor time from the same cores.
  const ownShare = saved.append.cpuSeconds / (saved.s3Seconds + saved.append.cpuSeconds);
  return oneRun(
    `A log of ${exact(mebibytes)} MiB, ten times what a volume keeps`,
    row('appends, MiB/s', rate(plain.append.seconds), rate(saved.append.seconds)),
    row(
      "the same without the S3 server's share of the processor",
      rate(plain.append.seconds),
      rate(saved.append.seconds * ownShare),
    ),
    row('uploaded during the appends, MiB', undefined, saved.uploadedBytes / MiB),
    row('processor time of loggers and client, s', plain.append.cpuSeconds, saved.append.cpuSeconds),
    row('reading from offset 0 over HTTP, MiB/s', rate(plain.readSeconds), rate(saved.readSeconds)),
    row('peak memory of a logger during the appends, MiB', plain.peakMiB, saved.appendPeakMiB),
    row('the same after reading and searching all, MiB', undefined, saved.peakMiB),
    ...Object.entries({ 'for a rare word': saved.byWord, 'in 1 % of the time': saved.byTime }).flatMap(
      ([what, { seconds, readBytes }]) => [
        row(`search ${what}, ms`, undefined, seconds * 1000),
        row(`search ${what}, MiB read`, undefined, readBytes / MiB),
      ],
    ),
    row('largest volume, MiB', undefined, saved.volumeBytes / MiB),
    row('restore, until the first and last record are served, s', undefined, restoreSeconds),
  );
}

const kafka = ({ rows, runs }: KafkaResult): Report => ({
  title: "Kafka's tools against the loggers, and against Kafka with fsync",
  rows: rows.map(({ name, own, peer }) => ({
    tool: name,
    'loggers, records/s': own.ratePerSecond,
    'Kafka, records/s': peer.ratePerSecond,
    ratio: ratio(own.ratePerSecond, peer.ratePerSecond),
    'loggers, CPU s/GB': own.serverSecondsPerGB,
    'Kafka, CPU s/GB': peer.serverSecondsPerGB,
    'CPU ratio': own.serverSecondsPerGB && ratio(own.serverSecondsPerGB, peer.serverSecondsPerGB),
    'cores: other': Math.max(own.cores.other, peer.cores.other),
  })),
  method: inTurn(runs),
});

/** The cases that meet the goals share a row. */
function worstCases({ rows, uncovered }: ResultOf<typeof worstCase>): Report {
  const row = (name: string, cases: typeof rows): Row => {
    const single = cases.flatMap(({ usual, tenfold }) => (tenfold ? [usual, tenfold] : [usual]));
    const crowds = cases.map(({ crowd }) => crowd);
    return {
      cases: name,
      count: cases.length,
      'longest turn for one request, CPU ms': Math.max(...single.map(({ stallCpuMs }) => stallCpuMs)),
      'for many at once, CPU ms': Math.max(...crowds.map(({ stallCpuMs }) => stallCpuMs)),
      'peak memory, MiB': Math.max(...[...single, ...crowds].map(({ peakMiB }) => peakMiB)),
      'that miss a goal': cases.filter(({ misses }) => misses.length > 0).length,
    };
  };
  const kinds = Map.groupBy(rows, ({ name }) => name.replace(/-.*/, ''));
  return {
    title: 'The costliest requests',
    rows: Array.from(kinds, ([kind, cases]) => row(kind, cases)),
    method: uncovered.length === 0 ? ONE_RUN : `${ONE_RUN} Without a case: ${uncovered.join(', ')}.`,
  };
}

const compare = ({ rows, runs, labels, sides }: CompareResult): Report => ({
  title: 'Two sides, measured in turn',
  rows: rows.map((row) => ({
    figure: row.name,
    [labels[0]]: row.own,
    [labels[1]]: row.other,
    ratio: row.ratio,
    'ratios of single runs': row.range.join(' to '),
    'cores: other': row.otherCores,
  })),
  method: [inTurn(runs), ...sides.map(([own, other]) => `\`${own}\` beside \`${other}\`.`)].join('\n'),
});

const REPORTS = {
  failover,
  throughput: (result: LoadResult) => load('Appends as fast as they are acknowledged', result),
  latency: (result: LoadResult) => load('One record in flight', result),
  rate: (result: LoadResult) => load('Appends at a fixed rate, each timed from when it was due', result),
  http: (result: LoadResult & { clients: number }) =>
    load(`${result.clients} clients of plain HTTP, one record a request`, result),
  fanout: (result: FanoutResult) =>
    load(`From the acknowledgement to the arrival at ${result.readers} live readers`, result),
  'catch-up': catchUp,
  topics,
  partitions,
  packing: (result: ResultOf<typeof packing>) =>
    oneRun(`A log of ${exact(result.mebibytes)} MiB with a topic that is kept for ever`, {
      'share of the log that is kept': result.keptShare,
      'size of the log at the end, MiB': result.logMiB,
      'times that each byte is written': result.writeAmplification,
    }),
  compaction,
  merging,
  kafka,
  bucket,
  length,
  idle,
  'line-cost': ({ cases, worst }: LineCostResult): Report => ({
    title: 'The cost of one line of 1, 10 and 100 kB',
    rows: worst.map(({ step, format, grownBy, nanosPerByte, growth }) => ({
      case: `${step}: ${format}, with more ${grownBy}`,
      'ns per byte': nanosPerByte.join(', '),
      growth,
      goal: 'at most 2',
    })),
    method: `The worst of ${cases} cases. Growth is the cost of a byte in the longest line ÷ its highest cost in the shorter ones.`,
  }),
  'web-ui': ({ rowsMs, chartMs }: WebUiResult): Report =>
    oneRun('A first visit of the web UI', { 'first rows, ms': rowsMs, 'chart, ms': chartMs }),
  overload,
  ready: ({ medianMs }: ReadyResult) =>
    oneRun('A follower starts again', { 'until it is ready, median ms': medianMs }),
  search: searchReport,
  'beside-searches': besideSearchesReport,
  repeats: repeatsReport,
  backups: backupsReport,
  silent: silentReport,
  trouble: troubleReport,
  collector: collectorReport,
  path: wholePathReport,
  export: exportReport,
  ingest: ingestReport,
  capacity: capacityReport,
  growth: growthReport,
  volume: fullVolumeReport,
  neighbours: neighboursReport,
  writes: writesReport,
  scans: scansReport,
  fill: fillReport,
  erase: eraseLinesReport,
  'first-search': firstSearchReport,
  history: historyReport,
  arrival: arrivalReport,
  'worst-case': worstCases,
  compare,
  machine: (result: ResultOf<typeof machine>) => ({
    ...oneRun('This machine', {
      processor: result.processor,
      cores: result.cores,
      'memory, GiB': result.memoryGiB,
      Node: result.node,
      ...times(result.fsync, 'append of 1 KiB with fdatasync, '),
    }),
    // The page has these in its table of versions and machines.
    diagnostics: ['processor', 'cores', 'memory, GiB'],
  }),
};

/** For each work, what it must resolve with. */
export type Results = { readonly [Name in keyof typeof REPORTS]: Parameters<(typeof REPORTS)[Name]>[0] };

/** Takes a result as `--json` prints it. */
export const reportOf = (result: { readonly work: string }): Report =>
  REPORTS[result.work as keyof Results](result as never);
