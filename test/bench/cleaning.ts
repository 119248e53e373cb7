// What retention by topic, compaction and merging cost: the bytes that are written twice, and the memory and the delay of a large rewrite.
import { setTimeout as sleep } from 'node:timers/promises';
import { LogClient, Producer } from '../../src/client/index.ts';
import { DEFAULT_SIZES } from '../../src/storage/cleaner/index.ts';
import { Random } from '../support/random.ts';
import { type Quantiles, quantiles, round } from './numbers.ts';
import { Rig } from './rig.ts';
import { LINE_SETS, type LineSet } from './search/lines.ts';
import { rssMiB } from './usage.ts';

const MiB = 1024 * 1024;
const VALUE = Buffer.alloc(1000, '.');
const RECORDS_PER_SEND = 100;
const SEND_BYTES = RECORDS_PER_SEND * VALUE.length;
/** The traffic passes through the log this often. The first pass fills it, and is not counted. */
const PASSES = 5;
/** The cleaner looks once a second. */
const SETTLE_MS = 2500;
const PROBE_PAUSE_MS = 2;
/** One producer would spend most of its time waiting for the disk. Each sends one batch at a time, so all batches have one size. */
const WRITERS = 4;
const POLL_MS = 1000;
/** Lines in each of the batches that are merged. */
const LINES_PER_SEND = 20;

/** `name` may end with labels. */
export async function metricAt(api: string, name: string): Promise<number> {
  const lines = (await (await fetch(`${api}/metrics`)).text()).split('\n');
  return Number(lines.find((line) => line.startsWith(`distributed_logger_${name} `))?.split(' ')[1]);
}

const metricOf = async (rig: Rig, name: string): Promise<number> => metricAt((await rig.leader()).api, name);

type Records = Parameters<Producer['send']>[0];

/** Sends the batches with the numbers from 0 to below `count`. */
export async function write(
  target: { target: string[] },
  count: number,
  topicOf: (batch: number) => string,
  recordsOf: (batch: number) => Records = () => Array(RECORDS_PER_SEND).fill(VALUE),
): Promise<void> {
  let next = 0;
  const writer = async (): Promise<void> => {
    await using stack = new AsyncDisposableStack();
    const producers = new Map<string, Producer>();
    while (next < count) {
      const batch = next++;
      const topic = topicOf(batch);
      const producer = producers.get(topic) ?? stack.use(new Producer({ ...target, topic }));
      producers.set(topic, producer);
      await producer.send(recordsOf(batch));
    }
  };
  await Promise.all(Array.from({ length: WRITERS }, writer));
}

/** Batches of about 100 kB, which have each key once before any is repeated. The repeats are spread, so nearly every batch is rewritten. */
export const keyedRecords =
  (keys: number) =>
  (batch: number): Records =>
    Array.from({ length: RECORDS_PER_SEND }, (_, index) => {
      const at = batch * RECORDS_PER_SEND + index;
      return { key: `key-${at < keys ? at : (at * 7919) % keys}`, value: VALUE };
    });

/** Each call of the result gives the next `count` log lines. */
export function logLines(count: number): () => Buffer[] {
  const lineAt = (LINE_SETS.pino as LineSet).lines(new Random(1));
  let next = 0;
  return () => Array.from({ length: count }, () => Buffer.from(JSON.stringify(lineAt(next++))));
}

/** A tenth of a log of this size is kept for ever, spread all over it. */
export async function packing({ mebibytes }: { readonly mebibytes: number }) {
  const environment = { DLOG_RETENTION_BYTES: String(mebibytes * MiB), DLOG_PRINT_RECORDS: 'false' };
  await using rig = await Rig.start({ environment });
  const target = await rig.clientOptions();
  await using client = new LogClient(target);
  await client.createTopic('kept', { settings: { 'retention.ms': '-1' } });
  await client.createTopic('others');
  const batches = Math.ceil((mebibytes * MiB) / SEND_BYTES);
  await write(target, batches, (batch) => (batch % 10 === 0 ? 'kept' : 'others'));
  await sleep(SETTLE_MS);
  const before = await metricOf(rig, 'packed_bytes_total');
  await write(target, (PASSES - 1) * batches, () => 'others');
  await sleep(SETTLE_MS);
  const packedBytes = (await metricOf(rig, 'packed_bytes_total')) - before;
  const { first, commit } = await client.topic('kept');
  if (first !== 0) throw new Error(`the kept topic has lost ${first} of ${commit} records`);
  return {
    work: 'packing',
    mebibytes,
    keptShare: round((await metricOf(rig, 'kept_bytes')) / (mebibytes * MiB), 3),
    logMiB: round((await metricOf(rig, 'log_size_bytes')) / MiB),
    writeAmplification: round(1 + packedBytes / ((PASSES - 1) * batches * SEND_BYTES), 3),
  };
}

/** Compacts a topic of this size, in which each of `keys` keys occurs at least once. */
export async function compaction({ mebibytes, keys }: { readonly mebibytes: number; readonly keys: number }) {
  await using rig = await Rig.start({ environment: { DLOG_PRINT_RECORDS: 'false' } });
  const rewritten = await rewrite(rig, {
    batches: Math.ceil((mebibytes * MiB) / SEND_BYTES),
    recordsOf: keyedRecords(keys),
    settings: { 'cleanup.policy': 'compact' },
    isDone: async (metric) => (await metric('compactions_total')) > 0,
  });
  const removedRecords = await metricOf(rig, 'compacted_records_total');
  return { work: 'compaction', mebibytes, keys, removedRecords, ...rewritten };
}

/** Merges a topic of about this size, whose lines have arrived in small batches. */
export async function merging({ mebibytes }: { readonly mebibytes: number }) {
  const environment = { DLOG_PRINT_RECORDS: 'false', DLOG_MERGE_AFTER_MS: '1s' };
  await using rig = await Rig.start({ environment });
  const sendBytes = Buffer.concat(logLines(100 * LINES_PER_SEND)()).length / 100;
  const rewritten = await rewrite(rig, {
    batches: Math.ceil((mebibytes * MiB) / sendBytes),
    recordsOf: logLines(LINES_PER_SEND),
    settings: { 'compression.type': 'zstd' },
    isDone: async (metric) =>
      (await metric('merge_saved_bytes_total')) > 0 && (await metric('unmerged_bytes')) === 0,
  });
  const savedMiB = round((await metricOf(rig, 'merge_saved_bytes_total')) / MiB);
  return { work: 'merging', mebibytes, savedMiB, ...rewritten };
}

interface Rewrite {
  readonly batches: number;
  readonly recordsOf: (batch: number) => Records;
  /** The topic's settings that start the rewrite. */
  readonly settings: Record<string, string>;
  readonly isDone: (metric: (name: string) => Promise<number>) => Promise<boolean>;
}

export type Rewritten = Awaited<ReturnType<typeof rewrite>>;

/** Fills a topic, and times single records to another one before and while the leader rewrites it. */
async function rewrite(rig: Rig, { batches, recordsOf, settings, isDone }: Rewrite) {
  const target = await rig.clientOptions();
  await using probe = new Producer(target);
  await probe.client.createTopic('rewritten');
  await write(target, batches, () => 'rewritten', recordsOf);
  const { pid, api } = await rig.leader();
  let leaderPeakMiB = 0;
  const probedUntil = async (over: Promise<unknown>): Promise<Quantiles> => {
    let isOver = false;
    const ended = over.finally(() => {
      isOver = true;
    });
    const tookMs: number[] = [];
    const probing = async (): Promise<void> => {
      while (!isOver) {
        const startMs = performance.now();
        await probe.send(VALUE);
        tookMs.push(performance.now() - startMs);
        leaderPeakMiB = Math.max(leaderPeakMiB, rssMiB(pid as number));
        await sleep(PROBE_PAUSE_MS);
      }
    };
    await Promise.all([ended, probing()]);
    return quantiles(tookMs);
  };
  await probedUntil(sleep(SETTLE_MS));
  // By then all records are old enough for one pass of compaction.
  const idle = await probedUntil(sleep(DEFAULT_SIZES.compactionLagMs));
  await probe.client.alterTopic('rewritten', { settings });
  const startMs = performance.now();
  const untilDone = async (): Promise<void> => {
    while (!(await isDone((name) => metricAt(api, name)))) await sleep(POLL_MS);
    // Freeing the old segments moves the records once more.
    for (let packedBytes = -1; ; await sleep(POLL_MS)) {
      const before = packedBytes;
      packedBytes = await metricAt(api, 'packed_bytes_total');
      if (packedBytes === before) return;
    }
  };
  const during = await probedUntil(untilDone());
  const seconds = round((performance.now() - startMs) / 1000);
  return { seconds, leaderPeakMiB, idle, during, p99Ratio: round(during.p99Ms / idle.p99Ms, 2) };
}
