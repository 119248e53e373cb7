// `npm run bench -- WORK`: measures real processes with a real Consul on this machine, and prints a table. With --json, it prints
// one object per run.
import { join, resolve } from 'node:path';
import { pathToFileURL } from 'node:url';
import { PARTITIONS_MAX } from '../../src/common/limits.ts';
import { type Checked, LOAD_PRODUCERS_MAX, LOAD_RECORD_BYTES_MIN } from '../../src/tools/load/index.ts';
import { lastRelease } from '../support/releases.ts';
import { backups } from './backups.ts';
import { bucket } from './bucket.ts';
import { catchUp } from './catch-up.ts';
import { compaction, merging, packing } from './cleaning.ts';
import { BESIDE_RELEASES, besidePeers, COMPARISONS, type CompareResult, compare, inTurn } from './compare.ts';
import { busyFailover, failover } from './failover.ts';
import { fanout } from './fanout.ts';
import { http } from './http.ts';
import { idle } from './idle.ts';
import { KAFKA_WORKLOADS, kafka } from './kafka.ts';
import { kafkaFailover } from './kafka-failover.ts';
import { latency } from './latency.ts';
import { length } from './length.ts';
import { goClient, natsFailover, natsLoad, nodeClient } from './nats/works.ts';
import { asked, usage, whole } from './options.ts';
import { overload } from './overload.ts';
import { writeSection } from './page.ts';
import { partitions } from './partitions.ts';
import { besideSearches } from './pods/beside-searches.ts';
import { capacity } from './pods/capacity.ts';
import { collector } from './pods/collector/work.ts';
import { tableExport } from './pods/export.ts';
import { growth } from './pods/growth.ts';
import { history } from './pods/history.ts';
import { ingestCost } from './pods/ingest.ts';
import { lineCost } from './pods/line-cost.ts';
import { wholePath } from './pods/path/work.ts';
import { repeats } from './pods/repeats.ts';
import { scans } from './pods/scans.ts';
import { search } from './pods/search.ts';
import { SILENT_MAX } from './pods/silent/collectors.ts';
import { silent } from './pods/silent/silent.ts';
import { trouble } from './pods/trouble.ts';
import { VOLUME_BYTES } from './pods/volume.ts';
import { ready } from './ready.ts';
import { type Results, reportOf } from './reports.ts';
import { built } from './rig.ts';
import { arrival } from './search/arrival.ts';
import { LINE_SETS } from './search/lines.ts';
import { EXIT_MISSED, OFF_PAGE, runSeries, runWork, SERIES, type Series, TOUR, withFlags } from './series.ts';
import { aligned } from './table.ts';
import { throughput } from './throughput.ts';
import { topics } from './topics.ts';
import { machine, syncProbe, WARMUP_SECONDS } from './usage.ts';
import { eraseLines } from './volume/erase-lines.ts';
import { fillByIngest } from './volume/fill.ts';
import { firstSearch } from './volume/first-search.ts';
import { neighbours } from './volume/neighbours.ts';
import { fullVolume } from './volume/work.ts';
import { writes } from './volume/writes.ts';
import { webUi } from './web-ui.ts';
import { worstCase } from './worst-case/worst-case.ts';

const SIGNALS = ['SIGKILL', 'SIGTERM', 'SIGSTOP'] as const;
const SECONDS = [1, 3600] as const;
const PER_SECOND = [1, 100_000] as const;
const NATS_IN_FLIGHT = 1000;
const WORKS_OF_PEERS = ['failover', 'throughput', 'latency'];
const size = (fallback = '1024') => whole('size', [LOAD_RECORD_BYTES_MIN, 1024 * 1024], fallback);
const members = () => whole('members', [1, 7]);
const warmup = () => ({ warmupSeconds: whole('warmup', [0, 3600], String(WARMUP_SECONDS)) });
const load = (seconds: string) => ({
  sizeBytes: size(),
  seconds: whole('seconds', SECONDS, seconds),
  ...warmup(),
  members: members(),
});
const podsText = (megabytes: string) => ({
  megabytes: whole('megabytes', [10, 100_000], megabytes),
  logs: asked.flags.logs,
});

/** Standard output is kept for the result. */
const log = (line: string): void => void process.stderr.write(`${line}\n`);

const volumeOf = () => ({
  volumeBytes:
    asked.flags.mebibytes === undefined ? VOLUME_BYTES : 2 ** 20 * whole('mebibytes', [256, 65_536]),
  logs: asked.flags.logs,
  log,
});

/** The names that `--only` lists; by default `all`. */
function only(known: readonly string[], all = known): readonly string[] {
  const names = asked.only?.split(',') ?? all;
  return names.every((name) => known.includes(name)) ? names : usage(`--only takes ${known.join(', ')}`);
}

/** What `--peer` names, if it is given. */
function peerAmong<T>(peers: Readonly<Record<string, T>>): T | undefined {
  const { peer } = asked.flags;
  if (peer === undefined) return undefined;
  return Object.hasOwn(peers, peer) ? peers[peer] : usage(`--peer takes ${Object.keys(peers).join(', ')}`);
}

/** The directory of the version that `--release` names, with src/ and dist/. A release is built on first use. */
async function releaseDirectory(): Promise<string | null> {
  const { release: name } = asked.flags;
  if (name === undefined) return null;
  if (name === 'BASELINE' && process.env.BASELINE) return resolve(process.env.BASELINE);
  if (name !== 'last') usage('--release takes only "last"');
  return (await lastRelease()).directory;
}

async function runComparisons(): Promise<CompareResult> {
  const { BASELINE, PEERS } = process.env;
  const runs = whole('runs', [1, 100], '5');
  const known = Object.keys(COMPARISONS);
  const implied = [...(BASELINE ? Object.keys(BESIDE_RELEASES) : []), ...(PEERS ? ['peers'] : [])];
  const names = only(PEERS ? [...known, 'peers'] : known, implied.length > 0 ? implied : known);
  const { runs: _, ...flags } = asked.flags;
  const sides: [string, string][] = [];
  const comparisons = names.map((name) => {
    const one = COMPARISONS[name];
    if (one === undefined) return besidePeers(PEERS as string);
    const commands: [string, string] = [
      withFlags(one.command, flags),
      withFlags(one.command, { ...flags, ...one.other }),
    ];
    sides.push(commands);
    return inTurn(one, commands);
  });
  const [first, ...rest] = names.map((name) => COMPARISONS[name]?.labels);
  const labels =
    first && rest.every((one) => `${one}` === `${first}`) ? first : (['ours', 'theirs'] as const);
  built();
  return { work: 'compare', runs, labels, sides, rows: await compare(comparisons, runs) };
}

const WORKS: { readonly [Name in keyof Results]: () => Promise<Results[Name]> } = {
  failover: () => {
    const peer = peerAmong({ nats: natsFailover, kafka: kafkaFailover });
    if (peer && asked.signal === 'SIGSTOP') usage('--peer goes with SIGKILL and SIGTERM');
    if (peer && asked.busy) usage('--peer does not go with --busy');
    return (peer ?? (asked.busy ? busyFailover : failover))({
      signal: SIGNALS.find((name) => name === asked.signal) ?? usage(`unknown signal: ${asked.signal}`),
      runs: whole('runs', [1, 1000], '20'),
      pauseMs: whole('pause-ms', [0, 10_000]),
      log: (line) => asked.json || log(line),
    });
  },
  throughput: async () => {
    const peer = peerAmong({ nats: goClient, 'nats.js': nodeClient(NATS_IN_FLIGHT) });
    if (peer) return natsLoad(peer, load('20'));
    const directory = await releaseDirectory();
    const client = directory && (await import(pathToFileURL(join(directory, 'src/client/index.ts')).href));
    return throughput({
      ...load('20'),
      producers: whole('producers', [1, 100]),
      client: client ?? undefined,
    });
  },
  latency: () => {
    const peer = peerAmong({ nats: nodeClient(1) });
    return peer ? natsLoad(peer, load('10')) : latency({ ...load('10'), ratePerSecond: null });
  },
  rate: () => latency({ ...load('60'), ratePerSecond: whole('rate', PER_SECOND) }),
  http: () => http({ ...load('10'), clients: whole('clients', [1, LOAD_PRODUCERS_MAX]) }),
  fanout: () =>
    fanout({
      ...load('10'),
      readers: whole('readers', [1, 1000], '100'),
      ratePerSecond: whole('rate', PER_SECOND),
    }),
  'catch-up': () =>
    catchUp({
      records: whole('records', [1, 100_000_000]),
      sizeBytes: size(),
      readers: whole('readers', [1, 1000], '10'),
      ratePerSecond: whole('rate', [0, PER_SECOND[1]]),
    }),
  topics: () => {
    const count = whole('topics', [1, 500], '200');
    return topics({
      ...load('10'),
      topics: count,
      groups: whole('groups', [0, count]),
      ratePerSecond: whole('rate', PER_SECOND),
    });
  },
  partitions: () =>
    partitions({
      sizeBytes: size(),
      seconds: whole('seconds', SECONDS, '10'),
      ...warmup(),
      partitions: whole('partitions', [2, 500]),
    }),
  packing: () => packing({ mebibytes: whole('mebibytes', [16, 65_536]) }),
  compaction: () =>
    compaction({
      mebibytes: whole('mebibytes', [1, 65_536]),
      keys: whole('keys', [1, 100_000_000], '1000000'),
    }),
  merging: () => merging({ mebibytes: whole('mebibytes', [1, 65_536]) }),
  kafka: () =>
    kafka({
      runs: whole('runs', [1, 100], '5'),
      workloads: only(Object.keys(KAFKA_WORKLOADS)).map((name) => KAFKA_WORKLOADS[name]!),
    }),
  bucket: () => bucket({ mebibytes: whole('mebibytes', [40, 65_536]) }),
  backups: () =>
    backups({
      partitions: whole('topics', [1, PARTITIONS_MAX], '1000'),
      sizeBytes: size(),
      runs: whole('runs', [1, 1000], '150'),
    }),
  length: () =>
    length({
      records: whole('records', [1, 100_000_000]),
      sizeBytes: size('100'),
      seconds: whole('seconds', SECONDS, '5'),
    }),
  idle: () => idle({ members: members(), seconds: whole('seconds', SECONDS, '30') }),
  overload: () =>
    overload({
      sizeBytes: size(),
      seconds: whole('seconds', SECONDS, '60'),
      pendingMax: whole('pending', [1, 10_000]),
    }),
  ready,
  'web-ui': webUi,
  'line-cost': lineCost,
  search: () => search(podsText('1000'), whole('seconds', SECONDS, '20')),
  'beside-searches': () =>
    besideSearches(podsText('20'), whole('seconds', SECONDS, '12'), whole('runs', [0, 100], '5')),
  repeats: () => repeats(podsText('100')),
  silent: () =>
    silent({
      megabytes: whole('megabytes', [1, 100_000], '5'),
      logs: asked.flags.logs,
      silent: whole('topics', [0, SILENT_MAX], String(SILENT_MAX)),
      seconds: whole('seconds', SECONDS, '1200'),
      runs: whole('runs', [0, 100], '5'),
      memoryMiB: asked.flags.memory === undefined ? undefined : whole('memory', [256, 65_536]),
      log,
    }),
  trouble: () =>
    trouble(
      { ...podsText('1000'), deployments: whole('workloads', [40, 10_000]) },
      whole('limited', [0, 10_000]),
    ),
  collector: () => collector(podsText('20'), whole('seconds', SECONDS, '20')),
  path: () => wholePath(podsText('100')),
  export: () => tableExport(podsText('1000')),
  ingest: () => ingestCost(podsText('200')),
  capacity: () => capacity(podsText('300'), whole('seconds', SECONDS, '60')),
  history: () => history(podsText('5000')),
  volume: () => fullVolume(volumeOf()),
  'first-search': () =>
    firstSearch({
      seconds: whole('seconds', SECONDS, '60'),
      runs: whole('runs', [1, 100], '3'),
      logs: asked.flags.logs,
    }),
  neighbours: () => neighbours({ logs: asked.flags.logs, log }),
  writes: () => writes({ logs: asked.flags.logs, log }),
  scans: () => scans(podsText('100')),
  fill: () => fillByIngest(volumeOf()),
  erase: () =>
    eraseLines({
      mebibytes: whole('mebibytes', [8, 32_768]),
      members: members(),
      logs: asked.flags.logs,
      log,
    }),
  growth: () => growth(podsText('1000')),
  arrival: () => arrival(only(Object.keys(LINE_SETS)), whole('megabytes', [1, 500], '100')),
  'worst-case': () =>
    worstCase({ only: asked.only?.split(',') ?? null, hasBucket: asked.bucket, print: log }),
  compare: runComparisons,
  machine: async () => machine(),
};

async function once(work: keyof Results): Promise<void> {
  const directory = await releaseDirectory();
  if (directory !== null) process.env.BENCH_LOGGER = join(directory, 'dist/logger/main.js');
  const fsync = work === 'failover' || work === 'worst-case' ? {} : { fsync: syncProbe() };
  const { peer, release: version } = asked.flags;
  const result = { work, peer, release: version, ...fsync, ...(await WORKS[work]()) };
  if (asked.json) console.log(JSON.stringify(result));
  else {
    const { title, rows, furtherRows, method } = reportOf(result);
    const tables = furtherRows ? [rows, furtherRows] : [rows];
    const subject = [peer ?? version, title].filter(Boolean).join(': ');
    console.log(`\n${subject}\n\n${tables.map(aligned).join('\n\n')}\n\n${method.replaceAll('`', '')}`);
  }
  const counts: Record<string, unknown> = { ...result, ...(result as { readBack?: Checked }).readBack };
  if (work === 'silent' && Number(counts.failed) > 0) process.exitCode = EXIT_MISSED;
  for (const fault of ['lost', 'twice', 'repeated', 'misplaced', 'missed', 'differing'])
    if (Number(counts[fault]) > 0) {
      log(`${fault}: ${counts[fault]}`);
      process.exitCode = work === 'worst-case' ? EXIT_MISSED : 1;
    }
}

async function several(series: Series): Promise<void> {
  const known = series === SERIES.figures ? { ...series, ...OFF_PAGE } : series;
  const sections = only(Object.keys(known), Object.keys(series)).map((name) => [
    name,
    known[name]?.map((command) => withFlags(command, asked.flags)),
  ]);
  built();
  const failed = await runSeries(Object.fromEntries(sections), {
    async measure(command) {
      const result = await runWork(command);
      if (asked.json) console.log(JSON.stringify({ series: asked.words[0], ...result }));
      return result;
    },
    print: asked.json ? log : console.log,
    async write(section) {
      if (!asked.write) return;
      if (Object.hasOwn(OFF_PAGE, section.name)) log(`The page has no section ${section.name}.`);
      else await writeSection(section);
    },
  });
  if (failed.length === 0) return;
  log(`\nTo repeat what failed: --only ${failed.join()}`);
  process.exitCode = 1;
}

const name = asked.words.join(' ');
if (asked.flags.peer && !WORKS_OF_PEERS.includes(name))
  usage(`--peer goes with ${WORKS_OF_PEERS.join(', ')}`);
if (asked.flags.release && name === 'failover') usage('--release does not go with failover');
if (asked.flags.release && asked.write) usage('--release does not go with --write');
if (asked.busy && name !== 'failover') usage('--busy goes with failover');
if (asked.write && name !== 'figures') usage('--write goes with figures');
if (Object.hasOwn(SERIES, name)) await several(SERIES[name] as Series);
else if (name !== '' && !Object.hasOwn(WORKS, name)) usage(`unknown work: ${name}`);
else if (name !== '') await once(name as keyof Results);
else {
  log('Three loggers on this machine, for about a minute. `npm run bench -- --help` lists all benchmarks.');
  await several(TOUR);
}
