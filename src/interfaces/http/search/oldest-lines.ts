// The time before which a partition may have lost lines. Retention, budgets, trims and erasures all raise its first offset, but the log
// does not record the time. Three bounds give it, each closer and costlier than the one before, so a read that fails only makes it later:
// the log time of the last line, the log time of the first line on the volume, and the times of the first kept lines.
import { readHeader } from '../../../common/batch/index.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { PartitionLog, ServedTopic } from '../../../storage/operations/index.ts';
import { DEADLINES } from './deadlines.ts';
import { type Searcher, SearchRun, unlessAborted } from './run.ts';

export interface Place {
  readonly topic: ServedTopic;
  readonly partition: PartitionLog;
}

export interface Deletion {
  readonly topic: ServedTopic;
  /** Lines before this time may have been deleted. */
  readonly timeMs: number;
  /** True if the oldest kept line has not been read, and may be much older. */
  readonly isUnread: boolean;
}

interface Lookup {
  readonly offset: number;
  /** Null once it has ended. It does not reject. */
  pending: Promise<void> | null;
  timeMs?: number | undefined;
  /** By `performance.now()`. Infinity unless it has failed. */
  retryAtMs: number;
}

type Lookups = WeakMap<PartitionLog, Lookup>;

const RETRY_MS = 10_000;
/** The later of two lines counts, so that one with a wrong date hides no loss. */
const FIRST_ROWS = { kind: 'rows', limit: 2, withFields: false, withHighlights: false } as const;

const volumeStarts: Lookups = new WeakMap();
const firstLines: Lookups = new WeakMap();
/** The loggers whose bucket has let a search wait in vain, and has given no line since. */
const withSlowBucket = new WeakSet<Searcher>();

export const timeOfRow = (members: string): number => (JSON.parse(`{${members}}`) as { time: number }).time;

async function readVolumeStart(partition: PartitionLog): Promise<number | undefined> {
  const [batch] = await partition.readBatches(partition.localFirst, 1);
  return batch && readHeader(batch, 0).maxTimestampMs;
}

/** The time of the first lines, but not after the first was stored. Undefined if time runs out. */
async function readFirstLines(searches: Searcher, { topic, partition }: Place): Promise<number | undefined> {
  const { abortMs } = DEADLINES.oldestLine;
  using run = await SearchRun.begin(
    searches,
    { caller: '', topicId: topic.topicId, topics: [topic], gap: null, sinceMsOf: () => 0 },
    {
      query: '',
      output: FIRST_ROWS,
      isBackward: false,
      sinceMs: 0,
      untilMs: Number.POSITIVE_INFINITY,
      partition: partition.index,
      positions: null,
      timeoutMs: abortMs,
    },
  );
  let [timeMs, logMs] = [0, Number.POSITIVE_INFINITY];
  for (const hits of run.slices(AbortSignal.timeout(abortMs)))
    for await (const hit of hits) {
      timeMs = Math.max(timeMs, timeOfRow(hit.members));
      logMs = Math.min(logMs, hit.logMs as number);
    }
  return run.isDone && run.hasHits ? Math.min(timeMs, logMs) : undefined;
}

/** Reads once for each offset, and concurrent searches share the read. Null if there is nothing to wait for. */
function lookUp(
  known: Lookups,
  partition: PartitionLog,
  offset: number,
  read: () => Promise<number | undefined>,
): Promise<void> | null {
  const former = known.get(partition);
  if (former !== undefined && former.offset >= offset && performance.now() < former.retryAtMs)
    return former.pending;
  const lookup: Lookup = { offset, pending: null, retryAtMs: Number.POSITIVE_INFINITY };
  known.set(partition, lookup);
  // A search that needs the line reports why it cannot be read.
  lookup.pending = read()
    .catch(() => undefined)
    .then((timeMs) => {
      lookup.pending = null;
      lookup.timeMs = timeMs;
      if (timeMs === undefined) lookup.retryAtMs = performance.now() + RETRY_MS;
    });
  return lookup.pending;
}

/** A partition with the offsets that it had when the search asked. A busy one may lose more lines during the reads. */
interface Kept extends Place {
  readonly first: number;
  readonly localFirst: number;
  readonly commit: number;
}

function lossOf({ topic, partition, first, commit }: Kept): Deletion {
  const timeIn = (known: Lookups): number | undefined => {
    const lookup = known.get(partition);
    return lookup !== undefined && lookup.offset >= first ? lookup.timeMs : undefined;
  };
  const { lastLogMs } = partition;
  const endMs = Number.isFinite(lastLogMs) ? lastLogMs + 1 : Date.now();
  const timeMs = timeIn(firstLines);
  const isUnread = timeMs === undefined && first < commit;
  return { topic, timeMs: timeMs ?? timeIn(volumeStarts) ?? endMs, isUnread };
}

/** One partition at a time. It ends at a failure, or a bucket that hangs would collect a read for each partition. */
async function readEach(searches: Searcher, all: readonly Kept[], afterEach: () => void): Promise<void> {
  for (const kept of all) {
    const pending = lookUp(firstLines, kept.partition, kept.first, () => readFirstLines(searches, kept));
    if (pending === null) continue;
    await pending;
    if (lossOf(kept).isUnread) return;
    afterEach();
  }
}

/** The losses after `sinceMs`, the latest first. The reads that this does not wait for go on for the next search. */
export async function lossesIn(
  searches: Searcher,
  places: readonly Place[],
  sinceMs: number,
  signal: AbortSignal,
): Promise<Deletion[]> {
  const { stopMs, abortMs } = DEADLINES.deletions;
  const inTime = AbortSignal.any([signal, AbortSignal.timeout(abortMs)]);
  const all = places.map(({ topic, partition }): Kept => {
    const { first, commit } = partition.offsets;
    return { topic, partition, first, commit, localFirst: partition.localFirst };
  });
  const latestFirst = () =>
    all
      .map((kept) => ({ kept, loss: lossOf(kept) }))
      .filter(({ loss }) => loss.timeMs > sinceMs)
      .sort((one, other) => other.loss.timeMs - one.loss.timeMs);
  const unread = (): Kept[] => latestFirst().flatMap(({ kept, loss }) => (loss.isUnread ? kept : []));

  for (const { partition, localFirst, commit } of unread()) {
    if (localFirst >= commit || inTime.aborted) continue;
    const pending = lookUp(volumeStarts, partition, localFirst, () => readVolumeStart(partition));
    if (pending !== null) await unlessAborted(pending, inTime);
    if (loopShare.spent()) await loopShare.turn();
  }

  const { volume = [], bucket = [] } = Object.groupBy(unread(), ({ first, localFirst }) =>
    first < localFirst ? 'bucket' : 'volume',
  );
  const stop = AbortSignal.timeout(stopMs);
  const fromVolume = new Promise<void>((resolve) => {
    void readEach(searches, volume, () => stop.aborted && resolve()).then(resolve);
  });
  const fromBucket = readEach(searches, bucket, () => withSlowBucket.delete(searches));
  if (!withSlowBucket.has(searches)) {
    const isLate = (await unlessAborted(fromBucket, AbortSignal.any([signal, stop]))) === null;
    if (isLate && stop.aborted) withSlowBucket.add(searches);
  }
  await unlessAborted(fromVolume, inTime);
  return latestFirst().map(({ loss }) => loss);
}
