// One or more producers that send as fast as records are acknowledged and keep their queues full. Several
// producers share the queue limits.
import { Producer } from '../../src/client/index.ts';
import { type Checked, LoadGenerator } from '../../src/tools/load/index.ts';
import { type Quantiles, quantiles, round } from './numbers.ts';
import { Rig } from './rig.ts';
import { measured, type Usage } from './usage.ts';

export interface ThroughputOptions {
  readonly sizeBytes: number;
  readonly seconds: number;
  readonly warmupSeconds: number;
  readonly members: number;
  readonly producers: number;
  /** The client of another version. */
  readonly client?: { readonly Producer: typeof Producer } | undefined;
}

export interface ThroughputResult extends Quantiles {
  readonly work: 'throughput';
  readonly sizeBytes: number;
  readonly members: number;
  readonly producers: number;
  readonly ratePerSecond: number;
  readonly megabytesPerSecond: number;
  readonly usage: Usage;
  readonly readBack: Checked;
}

/** Keeps one of this many latencies, to make recording them cheap. */
const SAMPLE_EVERY = 32;
const MiB = 1024 * 1024;
/**
 * Queue limit of each producer: five batches in flight, and enough records to fill the next ones. A longer
 * queue does not send anything sooner, but the garbage collector copies every queued record: with 16 MiB of
 * small records, that costs as much as everything else.
 */
const QUEUED_BYTES = 4 * MiB;
/** Queue limits of all producers together. */
const QUEUE = { maxQueuedRecords: 2_000_000, maxQueuedBytes: 16 * MiB };

export async function throughput(options: ThroughputOptions): Promise<ThroughputResult> {
  const { sizeBytes, seconds, warmupSeconds, members, producers: count, client = { Producer } } = options;
  await using rig = await Rig.start({ members });
  const target = await rig.clientOptions();
  const producers = Array.from(
    { length: count },
    () => new client.Producer({ ...target, ...queueOf(count) }),
  );
  const latenciesMs: number[] = [];
  let seen = 0;
  const generator = new LoadGenerator({
    producers,
    sizeBytes,
    onAcknowledged: (_, sentMs) => {
      seen += 1;
      if (seen % SAMPLE_EVERY === 0) latenciesMs.push(performance.now() - sentMs);
    },
  });
  await generator.send({ seconds: warmupSeconds });
  latenciesMs.length = 0;
  seen = 0;
  const { usage } = await measured(rig.pids, () => generator.send({ seconds }));
  await Promise.all(producers.map((producer) => producer.close()));
  const ratePerSecond = seen / usage.seconds;
  return {
    work: 'throughput',
    sizeBytes,
    members,
    producers: count,
    ratePerSecond: Math.round(ratePerSecond),
    megabytesPerSecond: round((ratePerSecond * sizeBytes) / 1e6, 2),
    ...quantiles(latenciesMs),
    usage,
    readBack: await rig.readBack(generator),
  };
}

/** The share of each producer. */
const queueOf = (producers: number) => ({
  maxQueuedRecords: Math.floor(QUEUE.maxQueuedRecords / producers),
  maxQueuedBytes: Math.min(QUEUED_BYTES, Math.floor(QUEUE.maxQueuedBytes / producers)),
});
