// Reads the lines of an erasure again: before it, to be sure of their offsets, and afterwards, so as not to rely on the loggers' report.
import { ClientError, LogClient, type ReadRecord } from '../../client/index.ts';
import type { PartitionLines } from '../../common/contract/erasure.ts';
import type { TopicInfo } from '../../common/contract/index.ts';
import { type CommandContext, deadlineOf } from '../context.ts';
import { CliError } from '../failures.ts';
import { isErased, placeOfSecret } from './erase-records.ts';
import type { Contains } from './erase-secret.ts';

/** To read so many other lines costs about as much as another request. */
const GAP_MAX = 200;
const READ_MAX = 1000;
const READERS = 8;

export interface ReadBack {
  /** By topic. */
  readonly unerased: Map<string, number>;
  /** Erased lines whose source has the secret. */
  inSource: number;
}

/** Splits rising offsets into those of single reads. */
function runsOf(offsets: readonly number[]): number[][] {
  const runs: number[][] = [];
  for (const offset of offsets) {
    const run = runs.at(-1);
    if (run && offset - (run.at(-1) as number) <= GAP_MAX && offset - (run[0] as number) < READ_MAX)
      run.push(offset);
    else runs.push([offset]);
  }
  return runs;
}

/** Skips the lines that the log no longer has. `topics` are those that exist now. */
export async function readBack(
  context: CommandContext,
  lines: readonly PartitionLines[],
  topics: readonly TopicInfo[],
  contains: Contains | undefined,
): Promise<ReadBack> {
  const result: ReadBack = { unerased: new Map(), inSource: 0 };
  for (const { topic, topicId, partition, offsets } of lines) {
    const first = topics.find(({ id }) => id === topicId)?.partitions[partition]?.first;
    if (first === undefined) continue;
    await using client = new LogClient({ ...context.options, topic, partition });
    // The readers share this iterator.
    const runs = runsOf(offsets.filter((offset) => offset >= first)).values();
    const readRuns = async (): Promise<void> => {
      for (const run of runs)
        for await (const record of recordsAt(run, client, context))
          if (!isErased(record)) result.unerased.set(topic, (result.unerased.get(topic) ?? 0) + 1);
          else if (contains && placeOfSecret(record, contains)) result.inSource += 1;
    };
    await Promise.all(Array.from({ length: READERS }, readRuns));
  }
  return result;
}

export interface NewestLine {
  readonly topic: string;
  readonly partition: number;
  readonly offset: number;
  readonly timestampMs: number;
}

/** A restore gives offsets to other lines. If a record still has its log time, it and all before it are the same. */
export async function requireSameLines(context: CommandContext, newest: Iterable<NewestLine>): Promise<void> {
  for (const { topic, partition, offset, timestampMs } of newest) {
    await using client = new LogClient({ ...context.options, topic, partition });
    for await (const record of recordsAt([offset], client, context))
      if (record.timestampMs !== timestampMs)
        throw new CliError('not-in-time', `nothing was changed: ${topic} was replaced since the search`, {
          hint: 'run the command again',
        });
  }
}

async function* recordsAt(
  run: number[],
  client: LogClient,
  context: CommandContext,
): AsyncGenerator<ReadRecord> {
  const wanted = new Set(run);
  const last = run.at(-1) as number;
  for (let offset = run[0] as number; offset <= last;)
    try {
      const read = { offset, limit: last + 1 - offset, linearizable: true, signal: deadlineOf(context) };
      const { records, next } = await client.read(read);
      if (next <= offset) throw new Error(`the leader has no record at offset ${offset}`);
      yield* records.filter((record) => wanted.has(record.offset));
      offset = next;
    } catch (error) {
      // Retention goes on meanwhile.
      if (!(error instanceof ClientError && error.code === 'offset-gone')) throw error;
      offset = Math.max(offset + 1, Number(error.extra.first) || 0);
    }
}
