// The time of the oldest kept line of a partition that has lost lines. The log does not record it, so the line is read, once for each
// first offset. Retention, budgets, trims and erasures all raise that offset. Lines that have moved to the bucket do not.
import { readHeader } from '../../batch/index.ts';
import type { PartitionLog, ServedTopic } from '../../service/index.ts';
import { DEADLINES } from './deadlines.ts';
import { type Searcher, SearchRun } from './run.ts';
import { tagOf } from './scope.ts';

export interface Place {
  readonly topic: ServedTopic;
  readonly partition: PartitionLog;
}

export interface LineTimes {
  readonly timeMs: number;
  readonly logMs: number;
}

interface Lookup {
  readonly offset: number;
  /** Null once it has ended. It does not reject. */
  pending: Promise<void> | null;
  /** Until the line is read, those of the former lookup, whose line was stored earlier. */
  times: LineTimes | undefined;
  /** By `performance.now()`. Infinity unless it has failed. */
  retryAtMs: number;
}

const RETRY_MS = 10_000;
const ONE_ROW = { kind: 'rows', limit: 1, withFields: false, withHighlights: false } as const;

const onVolume = new WeakMap<PartitionLog, Lookup>();
const inBucket = new WeakMap<PartitionLog, Lookup>();

/** Of the first line from `offset` on. Undefined if time runs out. */
async function timesAt(
  searches: Searcher,
  { topic, partition }: Place,
  offset: number,
): Promise<LineTimes | undefined> {
  const { abortMs } = DEADLINES.oldestLine;
  const offsets = topic.partitions.map(({ index }) => (index === partition.index ? offset : 0));
  using run = await SearchRun.begin(
    searches,
    { caller: '', topicId: topic.topicId, topics: [topic], gap: null, sinceMsOf: () => 0 },
    {
      query: '',
      output: ONE_ROW,
      isBackward: false,
      sinceMs: 0,
      untilMs: Number.POSITIVE_INFINITY,
      partition: partition.index,
      positions: { offsets: new Map([[tagOf(topic), offsets]]), markMs: null, beginning: null },
      timeoutMs: abortMs,
    },
  );
  for (const hits of run.slices(AbortSignal.timeout(abortMs)))
    for await (const { members, batch } of hits) {
      const header = readHeader(Buffer.from(batch.buffer, batch.byteOffset, batch.length), 0);
      return { timeMs: timeOfRow(members), logMs: header.maxTimestampMs };
    }
  return undefined;
}

export const timeOfRow = (members: string): number => (JSON.parse(`{${members}}`) as { time: number }).time;

/** Concurrent searches share one read. */
function lookUp(
  searches: Searcher,
  place: Place,
  offset: number,
  known: typeof onVolume,
): Promise<void> | null {
  const former = known.get(place.partition);
  if (former?.offset === offset && performance.now() < former.retryAtMs) return former.pending;
  const lookup: Lookup = { offset, pending: null, times: former?.times, retryAtMs: Number.POSITIVE_INFINITY };
  known.set(place.partition, lookup);
  // A search that needs the line reports why it cannot be read.
  lookup.pending = timesAt(searches, place, offset)
    .catch(() => undefined)
    .then((times) => {
      lookup.pending = null;
      if (times === undefined) lookup.retryAtMs = performance.now() + RETRY_MS;
      else lookup.times = times;
    });
  return lookup.pending;
}

/** True if a line that is known to be kept is from this time or before. */
function reachesBackTo(partition: PartitionLog, sinceMs: number): boolean {
  const local = onVolume.get(partition);
  if (local?.times === undefined || local.pending !== null || Number.isFinite(local.retryAtMs)) return false;
  return local.offset >= partition.offsets.first && local.times.timeMs <= sinceMs;
}

/** Reads the lines that `oldestOf` needs, one at a time. The volume comes first, because it answers for recent periods. */
export async function readOldestLines(
  searches: Searcher,
  places: readonly Place[],
  sinceMs: number,
): Promise<void> {
  for (const known of [onVolume, inBucket])
    for (const place of places) {
      const { localFirst, offsets } = place.partition;
      const [from, to] = known === onVolume ? [localFirst, offsets.commit] : [offsets.first, localFirst];
      if (from >= to || reachesBackTo(place.partition, sinceMs)) continue;
      const pending = lookUp(searches, place, from, known);
      if (pending !== null) await pending;
    }
}

/** Undefined if lines are kept back to `sinceMs`, or if none has been read yet. Without any line, the time just after the last one. */
export function oldestOf(partition: PartitionLog, sinceMs: number): LineTimes | undefined {
  const { offsets, localFirst, lastLogMs } = partition;
  if (offsets.first >= offsets.commit) {
    const endMs = Number.isFinite(lastLogMs) ? lastLogMs + 1 : Date.now();
    return { timeMs: endMs, logMs: endMs };
  }
  if (reachesBackTo(partition, sinceMs)) return undefined;
  return (offsets.first < localFirst ? inBucket : onVolume).get(partition)?.times;
}
