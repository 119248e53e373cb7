// dlog bench: writes records for a while, measures how fast they are acknowledged, and reads them back. It asks for
// confirmation first because the records stay in the log.

import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import { type Acknowledgement, LogClient, Producer, type ProducerOptions } from '../../client/index.ts';
import { wholeNumber } from '../../common/lib/option-values.ts';
import { grouped } from '../../common/lib/text.ts';
import { BODY_MAX_BYTES } from '../../common/limits.ts';
import { type Checked, LOAD_RECORD_BYTES_MIN, LoadGenerator } from '../../tools/load/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { examples, type OptionsOf, type Parent, runs, topicOption } from '../definition.ts';
import { CliError } from '../failures.ts';
import { counted } from '../numbers.ts';
import { jsonLine, table } from '../output.ts';
import { onStall, Progress } from '../progress.ts';

const US_PER_MS = 1000;
/** The maximum duration of a bench. */
const LATENCY_US_MAX = 3600 * 1000 * US_PER_MS;
const LATENCY_DIGITS = 3;
/** `--in-flight` is the actual limit; this only bounds memory for large records. */
const QUEUED_BYTES_MAX = 64 * 1024 * 1024;
const CLOSE_MS = 1000;

const benchCommand = (dlog: Parent) =>
  dlog
    .command('bench')
    .summary('measure throughput and latency')
    .description(
      'Appends records for a fixed time, and reports the acknowledged records per second and their latency, which includes the wait behind the other --in-flight records. Then checks that each record is in the log at its acknowledged offset. The records stay in the log, so dlog asks for confirmation first. Fails if no record is acknowledged within --timeout.',
    )
    .option('--size <bytes>', 'size of each record', wholeNumber(LOAD_RECORD_BYTES_MIN, BODY_MAX_BYTES), 100)
    .option('--seconds <n>', 'how long to run', wholeNumber(1, 3600), 10)
    .addOption(topicOption())
    .option('--producers <n>', 'number of concurrent producers', wholeNumber(1, 100), 1)
    .option(
      '--in-flight <n>',
      'records that each producer sends before it waits for an acknowledgement',
      wholeNumber(1, 1_000_000),
      1000,
    )
    .option(
      '--rate <n>',
      'records per second for each producer (default: as many as possible); latency is then measured from the time at which each record was scheduled',
      wholeNumber(1, 1_000_000),
    )
    .option('--yes', 'do not ask for confirmation')
    .addHelpText(
      'after',
      examples(
        'dlog bench                            # the highest throughput',
        'dlog bench --in-flight 1              # the latency of a single record',
        'dlog bench --rate 1000 --seconds 60   # the latency at 1,000 records per second',
      ),
    );

type BenchOptions = OptionsOf<typeof benchCommand>;

export function addBenchCommand(dlog: Parent): void {
  runs(benchCommand(dlog), { act: bench, roles: ['produce', 'read'], writes: true });
}

async function bench(context: CommandContext<BenchOptions>): Promise<void> {
  const { invocation, terminal } = context;
  const wanted = invocation.options;
  await confirm(context, wanted);
  const run = new BenchRun();
  const progress =
    terminal.progress &&
    new Progress(terminal.progress, {
      part: (_, elapsedMs) => elapsedMs / (wanted.seconds * 1000),
      more: () => `p99 ${(run.latencyUs.percentile(99) / 1000).toFixed(1)} ms`,
    });
  run.onAcknowledged = () => progress?.advance({ records: 1, bytes: wanted.size });
  let generator: LoadGenerator;
  try {
    generator = await run.measure(context, wanted);
  } finally {
    progress?.end();
  }
  if (terminal.progress) terminal.note('Reading the acknowledged records…');
  // The records have no key, so they are in partition 0.
  await using reader = new LogClient({ ...context.options, partition: 0 });
  const checked = await generator.readBack(reader, () => deadlineOf(context));
  const result = resultOf(run, wanted, generator, checked);
  terminal.out(invocation.json ? jsonLine(result) : benchTable(result));
  judge(result);
}

/** The measurements of one bench. */
class BenchRun {
  readonly latencyUs: RecordableHistogram = createHistogram({
    lowest: 1,
    highest: LATENCY_US_MAX,
    figures: LATENCY_DIGITS,
  });
  /** Failed attempts that were repeated. */
  retries = 0;
  /** Epochs of the acknowledgements; null before the first one. */
  epochs: { first: number; last: number } | null = null;
  onAcknowledged: () => void = () => {};
  #firstMs = Number.POSITIVE_INFINITY;
  #lastMs = 0;

  /** Time from the first record to the last acknowledgement. */
  get seconds(): number {
    return Math.max(0, this.#lastMs - this.#firstMs) / 1000;
  }

  /** Resolves when every record is acknowledged. Rejects with the first failure, or if none is acknowledged for `--timeout`. */
  async measure(
    { options, invocation, terminal }: CommandContext,
    wanted: BenchOptions,
  ): Promise<LoadGenerator> {
    const client: ProducerOptions = {
      ...options,
      maxQueuedRecords: wanted.inFlight,
      maxQueuedBytes: QUEUED_BYTES_MAX,
      onRetry: (retry) => {
        this.retries += 1;
        options.onRetry?.(retry);
      },
    };
    const producers = Array.from({ length: wanted.producers }, () => new Producer(client));
    const generator = new LoadGenerator({
      producers,
      sizeBytes: wanted.size,
      onAcknowledged: (acknowledgement, fromMs) => this.#acknowledged(acknowledgement, fromMs),
    });
    const giveUp = (reason: unknown): void => {
      for (const producer of producers) void producer.close({ signal: AbortSignal.abort(reason) });
    };
    const interrupted = (): void => giveUp(terminal.signal.reason);
    terminal.signal.addEventListener('abort', interrupted, { once: true });
    const { timeoutMs } = invocation;
    const endWatch = onStall(timeoutMs, generator, () =>
      giveUp(new Error(`no acknowledgement within ${timeoutMs} ms`)),
    );
    try {
      await generator.send({ seconds: wanted.seconds, ratePerSecond: wanted.rate });
      return generator;
    } finally {
      terminal.signal.removeEventListener('abort', interrupted);
      endWatch();
      const closing = { signal: AbortSignal.timeout(CLOSE_MS) };
      await Promise.all(producers.map((producer) => producer.close(closing)));
    }
  }

  #acknowledged({ epoch }: Acknowledgement, fromMs: number): void {
    this.#lastMs = performance.now();
    this.#firstMs = Math.min(this.#firstMs, fromMs);
    const tookUs = Math.round((this.#lastMs - fromMs) * US_PER_MS);
    this.latencyUs.record(Math.min(LATENCY_US_MAX, Math.max(1, tookUs)));
    this.epochs ??= { first: epoch, last: epoch };
    this.epochs.first = Math.min(this.epochs.first, epoch);
    this.epochs.last = Math.max(this.epochs.last, epoch);
    this.onAcknowledged();
  }
}

/** Describes what will be written to which log. Rejects unless the user agrees. */
async function confirm(context: CommandContext, wanted: BenchOptions): Promise<void> {
  const { client, invocation, terminal } = context;
  const { topic } = invocation.client;
  const { yes, size, seconds, producers, rate } = wanted;
  const signal = deadlineOf(context);
  const { cluster, leader } = await client.status({ signal });
  // Rejects before the question if there is no such topic.
  if (topic !== undefined) await client.topic(topic, { signal });
  const howMany =
    rate === undefined ? 'as many records as possible' : counted(producers * seconds * rate, 'record');
  const log = topic === undefined ? 'the log' : `the topic ${topic}`;
  const where = `${log} of the cluster ${cluster}${leader ? `, led by ${leader.id}` : ''}`;
  const what = `This writes ${howMany} of ${size} bytes within ${seconds} s to ${where}. They cannot be removed.`;
  if (yes) {
    if (terminal.progress) terminal.note(what);
    return;
  }
  if (terminal.confirm !== null && (await terminal.confirm(`${what}\nContinue?`))) return;
  throw new CliError('not-confirmed', terminal.confirm === null ? what : 'nothing was written');
}

function judge({ check: { lost, repeated, misplaced } }: BenchResult): void {
  if (lost + repeated + misplaced === 0) return;
  const wrong = `${lost} lost, ${repeated} repeated or out of order, ${misplaced} at another offset`;
  throw new CliError('offsets-wrong', `acknowledged records are missing or misplaced in the log: ${wrong}`);
}

export type BenchResult = ReturnType<typeof resultOf>;

const rounded = (value: number): number => Number(value.toFixed(3));

function resultOf(
  run: BenchRun,
  { size, producers, rate, inFlight }: BenchOptions,
  { acknowledged, settled: records }: LoadGenerator,
  check: Checked,
) {
  const firsts = acknowledged.flatMap(({ first }) => first ?? []);
  const last = Math.max(...acknowledged.map((each) => each.last));
  const ms = (us: number): number => (records === 0 ? 0 : rounded(us / 1000));
  const at = (percentile: number): number => ms(run.latencyUs.percentile(percentile));
  const { min, mean, max } = run.latencyUs;
  return {
    records,
    recordBytes: size,
    producers,
    /** Requested of each producer; null: as fast as records are acknowledged. */
    ratePerSecond: rate ?? null,
    inFlight,
    seconds: rounded(run.seconds),
    recordsPerSecond: Math.round(records / run.seconds),
    /** Counts only values. */
    bytesPerSecond: Math.round((records * size) / run.seconds),
    /** From when a record was sent, or due at the requested rate, to its acknowledgement. */
    latencyMs: {
      min: ms(min),
      mean: ms(mean),
      p50: at(50),
      p90: at(90),
      p99: at(99),
      p999: at(99.9),
      max: ms(max),
    },
    offsets: firsts.length === 0 ? null : { first: Math.min(...firsts), last },
    epochs: run.epochs,
    retries: run.retries,
    check,
  };
}

function benchTable(result: BenchResult): string {
  const { records, recordBytes, producers, seconds, latencyMs, offsets, epochs, retries, check } = result;
  const of = `${grouped(recordBytes)} bytes, by ${producers} ${producers === 1 ? 'producer' : 'producers'}`;
  const megabytes = (result.bytesPerSecond / 1e6).toFixed(1);
  const { p50, p90, p99, p999, max } = latencyMs;
  return table([
    ['acknowledged', `${counted(records, 'record')} of ${of}, in ${seconds.toFixed(1)} s`],
    ['throughput', `${grouped(result.recordsPerSecond)} records/s, ${megabytes} MB/s`],
    ['latency', `p50 ${p50} ms, p90 ${p90} ms, p99 ${p99} ms, p99.9 ${p999} ms, max ${max} ms`],
    ['offsets', offsets === null ? 'none' : `${offsets.first} to ${offsets.last}`],
    ['read back', checkText(check, records)],
    ['epochs', epochs === null ? 'none' : epochText(epochs)],
    ['retries', grouped(retries)],
  ]);
}

const epochText = ({ first, last }: { first: number; last: number }): string =>
  first === last ? `${first}` : `${first} to ${last}: the leader changed`;

function checkText({ records, lost, repeated, misplaced }: Checked, all: number): string {
  const looked = records < all ? `the first ${grouped(records)}` : `all ${grouped(records)}`;
  return lost + repeated + misplaced === 0
    ? `${looked} are at their acknowledged offsets`
    : `of ${looked}: ${lost} lost, ${repeated} repeated or out of order, ${misplaced} at another offset`;
}
