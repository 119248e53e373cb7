// The earliest and the latest event of each partition. Any offset may hold any time, so without these bounds a search by time would
// open every partition, and read every record that has no block yet. Among a thousand namespaces, a line waits minutes for its block.
//
// The index gives the bounds of the older records. Newer ones are read once, soon after they arrive, while they are still in memory.
// A bound may be too wide, which costs time, but is never too narrow.
import { endOffsetOf } from '../../../common/batch/index.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { filterInTurns } from '../../../common/lib/turns.ts';
import { hasLargeBatches } from '../../../common/limits.ts';
import { queueOf } from '../../../common/memory/queues.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import {
  AHEAD_MS_MAX,
  type EngineCalls,
  type FoundTimes,
  type PartitionState,
  type ReadingSettings,
  readingSettingsOf,
  type TimedSpan,
} from '../protocol/types.ts';
import { stateOf } from './partition-state.ts';

/** A search opens so many partitions in a few milliseconds, and needs no bounds to choose among them. */
export const FEW_PARTITIONS = 128;
/** Partitions in one call to the thread, and the size of their batches. */
const PARTITIONS_AT_ONCE = 256;
const BYTES_AT_ONCE = 1024 * 1024;
/** More new records of one partition are not read: they fill a block, which the indexer writes at once. */
const NEW_RECORDS_MAX = 4096;
const NEW_BYTES_MAX = 512 * 1024;
/** Retention and new blocks narrow the bounds, so the index is asked again after this long. */
export const INDEX_AGE_MS = 30_000;

/** The bounds of all records below `to`. */
export interface PartitionTimes extends TimedSpan {
  /** No record has an earlier log time. */
  readonly firstLogMs: number;
  /** The same records in parts. The newer a part is, the shorter. */
  readonly spans: readonly TimedSpan[];
}

interface Known extends PartitionTimes {
  /** These three are as of the last question to the index. */
  readonly askedMs: number;
  readonly first: number;
  readonly reading: ReadingSettings | null;
}

interface NewRecords {
  readonly partition: PartitionLog;
  readonly known: Known;
  readonly batches: readonly Buffer[];
  readonly sizeBytes: number;
}

type Thread = Pick<EngineCalls, 'indexedTimes' | 'batchTimes'>;

export class TimeBounds {
  readonly #thread: Thread;
  readonly #now: () => number;
  readonly #known = new WeakMap<PartitionLog, Known>();
  /** One update at a time, so that searches share their reads. */
  readonly #queue = queueOf('timeBounds');

  constructor(thread: Thread, now = () => performance.now()) {
    this.#thread = thread;
    this.#now = now;
  }

  /** Undefined before the first update, and after a change of the settings that give lines their times. */
  of(partition: PartitionLog): PartitionTimes | undefined {
    return this.#knownOf(partition);
  }

  /** Extends the bounds to the present commits, as far as it gets in `withinMs` and while the thread runs. */
  async update(partitions: Iterable<PartitionLog>, withinMs = Number.POSITIVE_INFINITY): Promise<void> {
    const endMs = this.#now() + withinMs;
    const due = await filterInTurns(partitions, (partition) => this.#isUnsettled(partition));
    while (due.length > 0 && this.#now() < endMs) {
      const some = due.splice(0, PARTITIONS_AT_ONCE);
      try {
        await this.#queue.run(async () => {
          await this.#askIndex(some.filter((partition) => this.#needsIndex(partition)));
          await this.#readNew(some);
        });
      } catch {
        // The end of the thread is reported, and a search is right without bounds.
        return;
      }
    }
  }

  #knownOf(partition: PartitionLog): Known | undefined {
    const known = this.#known.get(partition);
    const reading = readingSettingsOf(partition.settings.given);
    const isValid = known?.reading?.pattern === reading?.pattern && known?.reading?.zone === reading?.zone;
    return isValid ? known : undefined;
  }

  /** False for a silent partition whose bounds cannot get narrower. */
  #isUnsettled(partition: PartitionLog): boolean {
    const { first, commit } = partition.offsets;
    const known = this.#knownOf(partition);
    if (known === undefined) return first < commit;
    return known.to < commit || known.first !== first || known.minMs === 0 || known.spans.length > 1;
  }

  #needsIndex(partition: PartitionLog): boolean {
    const known = this.#knownOf(partition);
    return known === undefined || this.#now() >= known.askedMs + INDEX_AGE_MS;
  }

  async #askIndex(partitions: readonly PartitionLog[]): Promise<void> {
    if (partitions.length === 0) return;
    const states = partitions.map(stateOf);
    const formers = partitions.map((partition) => this.#knownOf(partition));
    const found = await this.#thread.indexedTimes(states);
    const askedMs = this.#now();
    for (const [at, partition] of partitions.entries()) {
      const { first, reading } = states[at] as PartitionState;
      const times = withIndexed(formers[at], found[at] ?? null, first);
      this.#known.set(partition, knownOf(times, { askedMs, first, reading }));
    }
  }

  async #readNew(partitions: readonly PartitionLog[]): Promise<void> {
    const waiting: NewRecords[] = [];
    let waitingBytes = 0;
    for (const partition of partitions) {
      if (loopShare.spent()) await loopShare.turn();
      const known = this.#knownOf(partition);
      const { first, commit } = partition.offsets;
      if (known === undefined || partition.settings.otlpFormat !== 'line') continue;
      const from = Math.max(first, known.to);
      if (from >= commit) continue;
      const read = await batchesIn(partition, from, commit);
      if (read === null) this.#extend(partition, known, anyTimesOf(partition));
      else waiting.push({ partition, known, ...read });
      waitingBytes += read?.sizeBytes ?? 0;
      if (waitingBytes < BYTES_AT_ONCE) continue;
      await this.#measure(waiting.splice(0));
      waitingBytes = 0;
    }
    if (waiting.length > 0) await this.#measure(waiting);
  }

  async #measure(all: readonly NewRecords[]): Promise<void> {
    const bytes = Buffer.concat(all.flatMap(({ batches }) => batches));
    const found = await this.#thread.batchTimes(
      bytes,
      all.map(({ sizeBytes }) => sizeBytes),
    );
    for (const [at, { partition, known }] of all.entries())
      this.#extend(partition, known, found[at] ?? anyTimesOf(partition));
  }

  #extend(partition: PartitionLog, known: Known, { to, minMs, maxMs, firstLogMs }: FoundTimes): void {
    const spans = thinned([...known.spans, { to, minMs, maxMs }]);
    const times = { spans, firstLogMs: known.spans.length === 0 ? firstLogMs : known.firstLogMs };
    this.#known.set(partition, knownOf(times, known));
  }
}

type Parts = Pick<PartitionTimes, 'spans' | 'firstLogMs'>;

const NO_RECORDS: TimedSpan = { to: 0, minMs: Number.MAX_SAFE_INTEGER, maxMs: 0 };

const joined = (older: TimedSpan, newer: TimedSpan): TimedSpan => ({
  to: newer.to,
  minMs: Math.min(older.minMs, newer.minMs),
  maxMs: Math.max(older.maxMs, newer.maxMs),
});

function knownOf(
  { spans, firstLogMs }: Parts,
  { askedMs, first, reading }: Omit<Known, keyof PartitionTimes>,
): Known {
  const { to, minMs, maxMs } = spans.reduce(joined, NO_RECORDS);
  return { to, minMs, maxMs, firstLogMs, spans, askedMs, first, reading };
}

/** The bounds of records that were not read. */
const anyTimesOf = ({ offsets, lastLogMs }: PartitionLog): FoundTimes => ({
  to: offsets.commit,
  minMs: 0,
  maxMs: Math.min(lastLogMs + AHEAD_MS_MAX, Number.MAX_SAFE_INTEGER),
  firstLogMs: 0,
});

/** Replaces the spans that the index covers, and drops those below the offset `first`. */
function withIndexed(former: PartitionTimes | undefined, indexed: FoundTimes | null, first: number): Parts {
  const later = former?.spans.filter(({ to }) => to > (indexed?.to ?? first)) ?? [];
  const firstLogMs = Math.max(former?.firstLogMs ?? 0, indexed?.firstLogMs ?? 0);
  if (indexed === null) return { spans: later, firstLogMs };
  // The index may have gaps where the records have been read.
  const other = former !== undefined && former.to >= indexed.to ? former : indexed;
  const minMs = Math.max(indexed.minMs, other.minMs);
  const maxMs = Math.min(indexed.maxMs, other.maxMs);
  return { spans: [{ to: indexed.to, minMs, maxMs }, ...later], firstLogMs };
}

/** Joins neighbours that together are no longer than all newer spans. So n records have at most 2 log n spans. */
function thinned(spans: readonly TimedSpan[]): TimedSpan[] {
  const end = spans.at(-1)?.to ?? 0;
  const kept: TimedSpan[] = [];
  for (const span of spans) {
    const joinedLength = span.to - (kept.at(-2)?.to ?? 0);
    const older = joinedLength <= end - span.to ? kept.pop() : undefined;
    kept.push(older === undefined ? span : joined(older, span));
  }
  return kept;
}

/** The batches with the offsets [from, to). Null if they are too many, in the bucket, or cannot be read. */
async function batchesIn(partition: PartitionLog, from: number, to: number) {
  if (to - from > NEW_RECORDS_MAX || from < partition.localFirst || hasLargeBatches(partition.settings))
    return null;
  const batches: Buffer[] = [];
  let sizeBytes = 0;
  for (let offset = from; offset < to; offset = endOffsetOf(batches.at(-1) as Buffer)) {
    // A search that needs these records reports the failure.
    const read = await partition.readBatches(offset, NEW_BYTES_MAX, true).catch(() => []);
    for (const batch of read) {
      batches.push(batch);
      sizeBytes += batch.length;
    }
    if (read.length === 0 || sizeBytes > NEW_BYTES_MAX) return null;
  }
  return { batches, sizeBytes };
}
