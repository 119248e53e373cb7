// Parses the arguments of `npm run bench`. An invalid one ends the process with the usage text and code 64.
import { parseArgs } from 'node:util';

const USAGE = `usage: npm run bench -- WORK [--json] [flags]

  failover    [--signal SIGKILL|SIGTERM|SIGSTOP] [--runs N] [--pause-ms MS] [--peer nats|kafka]
              [--busy]                                       beside searches, compaction and uploads
  throughput  [--size BYTES] [--seconds N] [--members N] [--producers N] [--peer nats|nats.js]   as fast as it goes
  latency     [--size BYTES] [--seconds N] [--members N] [--peer nats]   one record in flight
  rate        [--size BYTES] [--seconds N] [--rate N]        records at a fixed rate
  http        [--size BYTES] [--seconds N] [--clients N]     plain HTTP, one record a request
  fanout      [--size BYTES] [--seconds N] [--rate N] [--readers N]   live readers
  catch-up    [--size BYTES] [--records N] [--readers N] [--rate N]   readers that catch up beside appends
  topics      [--topics N] [--groups N] [--rate N] [--seconds N]   many topics and consumer groups
  partitions  [--partitions N] [--size BYTES] [--seconds N]  many partitions against one
  search      [--megabytes N] [--logs FOLDER] [--seconds N]  first and repeated queries on a week of pod logs, compared with VictoriaLogs
  beside-searches [--megabytes N] [--seconds N] [--runs N]   appends and failovers while the leader is searched, against a follower
  capacity    [--megabytes N] [--logs FOLDER] [--seconds N]  cores at 10 and 100 GB of them a day, and the most for one logger
  ingest      [--megabytes N] [--logs FOLDER]                their CPU time in small and large requests, beside VictoriaLogs
  history     [--megabytes N] [--logs FOLDER]                a month in a bucket, searched from a new volume
  volume      [--mebibytes N] [--logs FOLDER]                three full volumes beside the last release: searches, an upgrade, a wiped logger; needs 20 GB
  first-search [--seconds N] [--runs N] [--logs FOLDER]      a new leader's first search of the last hour, at 10 and 100 GB a day
  neighbours  [--logs FOLDER]                                a short search and the indexer beside costly scans
  writes      [--logs FOLDER]                                a full log's writes, by flush interval and size of the volume
  scans       [--megabytes N] [--logs FOLDER]                queries that must read the log lines, compared with VictoriaLogs
  fill        [--mebibytes N] [--logs FOLDER]                a volume that ingest fills, beside VictoriaLogs; the default of 8 GiB takes two to three hours
  erase       [--mebibytes N] [--members N] [--logs FOLDER]  dlog erase of 100,000 lines all over a log of this size, beside appends
  growth      [--megabytes N] [--logs FOLDER]                searches in a log of ten times the size, and a rebuild of its index
  repeats     [--megabytes N] [--logs FOLDER]                the cost of OTLP requests with and without Dlog-Sender
  silent      [--megabytes N] [--topics N] [--seconds N] [--runs N] [--memory MIB]   1,000 living namespaces and N silent ones, against 40,
                                                             beside consumers, backups and searches; needs Java and Python
  trouble     [--megabytes N] [--logs FOLDER]                the list of workloads in trouble, with N MB in two hours and with a tenth
              [--workloads N] [--limited N]                  with N healthy workloads, and N more whose lines a rate limit drops
  collector   [--megabytes N] [--seconds N] [--logs DIR]     the collector's cost, and its fairness in a flood; builds for minutes, once
  path        [--megabytes N] [--logs FOLDER]                the collector and three loggers, beside vlagent and three VictoriaLogs
  export      [--megabytes N] [--logs FOLDER]                their export from a bucket to Parquet, by one worker and by two
  arrival     [--megabytes N] [--only pino,pods]             the disk that lines take if they arrive in small pieces
  packing     [--mebibytes N]                                bytes written twice when a tenth of the log is kept
  compaction  [--mebibytes N] [--keys N]                     memory, and the delay of appends, during compaction
  merging     [--mebibytes N]                                the same while small batches are merged
  kafka       [--runs N] [--only NAME,…]  Kafka's tools and kcat, against the loggers and against Kafka
  bucket      [--mebibytes N]                                a log of ten times the volume, in an S3 server
  backups     [--topics N] [--size BYTES] [--runs N]         the requests of backups while N topics write, and their price
  length      [--size BYTES] [--seconds N] [--records N]     appends, reads and starts with a long log
  line-cost                                                  whether one line's cost grows faster than the line, in each format
  web-ui                                                     a first visit of the web UI, until its rows and its chart
  idle        [--seconds N] [--members N]                    memory and CPU use of idle loggers
  ready                                                      time until a restarted follower is ready
  overload    [--size BYTES] [--seconds N] [--pending N]     twice what can be taken
  worst-case  [--only NAME,…] [--bucket]  loop stalls and memory for the costliest request of each route and API
  machine                                                    the processor, and the time of an fsync
  compare     [--runs N] [--only NAME,…]  in turn with the last release (client-1024, client-100, ndjson, overload, idle, ready, web-ui),
                                          with NATS (nats-latency, nats-throughput), or without groups (groups)

  figures     [--only SECTION,…] [--write]   the tables of test/bench/README.md, one after another
  details     [--only SECTION,…]             further figures, and comparisons with the last release
  scale       [--only SECTION,…]             the cost at ten times the records, topics, partitions, groups and readers

Without a work, it measures throughput, latency and failover in about a minute.
The first seconds of each work are not counted: 3, or --warmup.
--json prints one object a run; --write puts each table into that README as soon as it is measured.
--logs makes the pods replay the *.log files of a folder, in place of generated text. For path, it is a copy of /var/log/pods, and is read whole.
--peer measures another product in place of the loggers. It is downloaded on first use.
--release last measures the last release's loggers, except in failover, and in throughput also its client.
BASELINE=…/checkout makes compare use another built checkout in place of the last release.
BENCH_LOGGER=…/dist/logger/main.js measures the loggers of another build, and BENCH_COLLECTOR=…/otelcol another Collector.
figures, details, scale and compare pass other flags on to their works: --seconds 1 gives a quick trial.
`;
const EXIT_USAGE = 64;

const OPTIONS = {
  help: { type: 'boolean', short: 'h', default: false },
  json: { type: 'boolean', default: false },
  busy: { type: 'boolean', default: false },
  write: { type: 'boolean', default: false },
  bucket: { type: 'boolean', default: false },
  signal: { type: 'string', default: 'SIGKILL' },
  only: { type: 'string' },
  logs: { type: 'string' },
  peer: { type: 'string' },
  release: { type: 'string' },
  runs: { type: 'string' },
  topics: { type: 'string' },
  partitions: { type: 'string', default: '100' },
  groups: { type: 'string', default: '0' },
  'pause-ms': { type: 'string', default: '5' },
  size: { type: 'string' },
  seconds: { type: 'string' },
  warmup: { type: 'string' },
  members: { type: 'string', default: '3' },
  producers: { type: 'string', default: '1' },
  rate: { type: 'string', default: '1000' },
  clients: { type: 'string', default: '64' },
  readers: { type: 'string' },
  records: { type: 'string', default: '1000000' },
  megabytes: { type: 'string' },
  mebibytes: { type: 'string', default: '1024' },
  memory: { type: 'string' },
  keys: { type: 'string' },
  workloads: { type: 'string', default: '60' },
  limited: { type: 'string', default: '0' },
  pending: { type: 'string', default: '1000' },
} as const;

export function usage(problem: string): never {
  process.stderr.write(`${problem}\n\n${USAGE}`);
  process.exit(EXIT_USAGE);
}

function parse() {
  // Not strict, because parseArgs' message for an unknown option is written for programmers.
  const { tokens, values } = parseArgs({
    strict: false,
    allowPositionals: true,
    tokens: true,
    options: OPTIONS,
  });
  for (const token of tokens) {
    if (token.kind !== 'option') continue;
    const option = OPTIONS[token.name as keyof typeof OPTIONS];
    if (option === undefined) usage(`unknown option: ${token.rawName}`);
    if ((option.type === 'string') !== (token.value !== undefined && token.value !== ''))
      usage(`${token.rawName} takes ${option.type === 'string' ? 'a value' : 'no value'}`);
  }
  if (values.help) {
    process.stdout.write(USAGE);
    process.exit(0);
  }
  const words = tokens.flatMap((token) => (token.kind === 'positional' ? [token.value] : []));
  const flags: Record<string, string> = {};
  for (const token of tokens)
    if (token.kind === 'option' && token.value && token.name !== 'only') flags[token.name] = token.value;
  return { values, words, flags };
}

const { values, words, flags } = parse();
export const asked = {
  words,
  /** The flags with a value that were given, except `--only`. */
  flags,
  json: values.json === true,
  busy: values.busy === true,
  write: values.write === true,
  bucket: values.bucket === true,
  signal: String(values.signal),
  only: values.only?.toString(),
};

type Flag = Exclude<
  keyof typeof OPTIONS,
  'help' | 'json' | 'write' | 'bucket' | 'busy' | 'signal' | 'only' | 'logs' | 'peer' | 'release'
>;

/** The integer given with `--NAME`, or its default, which can differ between benchmarks. */
export function whole(name: Flag, [low, high]: readonly [number, number], fallback = ''): number {
  const text = String(values[name] ?? fallback);
  const value = /^\d{1,9}$/.test(text) ? Number(text) : Number.NaN;
  if (!(value >= low && value <= high)) usage(`--${name} takes a whole number from ${low} to ${high}`);
  return value;
}
