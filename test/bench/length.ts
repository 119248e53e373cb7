// Measures how a log's length affects appends, reads at the start, at the end and in between, and restarts.
import { type LogClient, Producer } from '../../src/client/index.ts';
import { type Checked, LoadGenerator } from '../../src/tools/load/index.ts';
import { fill, restarted, type Started } from './long-log.ts';
import { type Quantiles, quantiles, round } from './numbers.ts';
import { Rig } from './rig.ts';
import { diskReadBytes, measured } from './usage.ts';

export interface LengthOptions {
  readonly records: number;
  readonly sizeBytes: number;
  /** Duration of the appends and of each kind of read. */
  readonly seconds: number;
  readonly sources?: boolean;
}

export interface LengthResult {
  readonly work: 'length';
  readonly records: number;
  readonly sizeBytes: number;
  readonly fillPerSecond: number;
  readonly append: Quantiles;
  /**
   * Reads of `READ_RECORDS` records from a follower: the first ones in the log, some at offsets spread over
   * the log, and the last ones.
   */
  readonly readFirst: Quantiles;
  readonly readAnywhere: Quantiles;
  readonly readLast: Quantiles;
  /** The TypeScript client reads and checks the whole log. */
  readonly catchUpSeconds: number;
  /** Why that took as long: processor time, and what was no longer in the page cache. */
  readonly catchUpCost: {
    readonly serverSeconds: number;
    readonly clientSeconds: number;
    readonly diskMiB: number;
  };
  readonly afterStop: Started;
  readonly afterKill: Started;
  readonly readBack: Checked;
}

const READ_RECORDS = 100;
const QUEUE = { maxQueuedRecords: 1_000_000, maxQueuedBytes: 16 * 1024 * 1024 };
/**
 * Step between two reads, as a fraction of the log. This one spreads the reads over the whole log, with
 * successive reads far apart.
 */
const STRIDE = 0.618_033_988;

export async function length(options: LengthOptions): Promise<LengthResult> {
  const { records, sizeBytes, seconds, sources = false } = options;
  await using rig = await Rig.start({ sources });
  const producer = new Producer({ ...(await rig.clientOptions()), ...QUEUE });
  const appendMs: number[] = [];
  const generator = new LoadGenerator({
    producers: [producer],
    sizeBytes,
    onAcknowledged: (_, sentMs) => appendMs.push(performance.now() - sentMs),
  });
  const startedMs = performance.now();
  await fill(generator, records);
  const fillPerSecond = Math.round((records / (performance.now() - startedMs)) * 1000);
  const afterStop = await restarted(rig, generator, 'SIGTERM');
  const afterKill = await restarted(rig, generator, 'SIGKILL');
  await rig.leader();
  appendMs.length = 0;
  await generator.send({ seconds, pauseMs: 0 });
  const append = quantiles(appendMs);
  await producer.close();
  await rig.leader();
  const client = await rig.followerClient();
  const last = Math.max(0, generator.sent - READ_RECORDS);
  const reads = (offsetOf: (turn: number) => number) => readTimes(client, seconds, offsetOf);
  const readFirst = await reads(() => 0);
  const readAnywhere = await reads((turn) => Math.floor(last * ((turn * STRIDE) % 1)));
  const readLast = await reads(() => last);
  await client.close();
  const diskBytes = (): number => rig.pids.reduce((sum, pid) => sum + diskReadBytes(pid), 0);
  const beforeBytes = diskBytes();
  const { result: readBack, usage } = await measured(rig.pids, () => rig.readBack(generator));
  return {
    work: 'length',
    records,
    sizeBytes,
    fillPerSecond,
    append,
    readFirst,
    readAnywhere,
    readLast,
    afterStop,
    afterKill,
    catchUpSeconds: round(usage.seconds, 2),
    catchUpCost: {
      serverSeconds: round(usage.cores.servers * usage.seconds, 2),
      clientSeconds: round(usage.cores.client * usage.seconds, 2),
      diskMiB: Math.round((diskBytes() - beforeBytes) / 2 ** 20),
    },
    readBack,
  };
}

async function readTimes(
  client: LogClient,
  seconds: number,
  offsetOf: (turn: number) => number,
): Promise<Quantiles> {
  const tookMs: number[] = [];
  const endMs = performance.now() + seconds * 1000;
  for (let nowMs = performance.now(); nowMs < endMs;) {
    const offset = offsetOf(tookMs.length);
    const { records } = await client.read({ offset, limit: READ_RECORDS });
    const afterMs = performance.now();
    if (records[0]?.offset !== offset)
      throw new Error(`offset ${offset} was asked for, ${records[0]?.offset ?? 'nothing'} came`);
    tookMs.push(afterMs - nowMs);
    nowMs = afterMs;
  }
  return quantiles(tookMs);
}
