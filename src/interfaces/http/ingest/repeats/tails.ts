// Reads the last batches that earlier leaders have stored in each partition, within a budget for the epoch.
// A line is stored after it is printed, so its time tells how far back the log must be read.
import { type BatchHeader, batchesOf } from '../../../../common/batch/index.ts';
import { LoggerError } from '../../../../common/errors.ts';
import type { PartitionLog } from '../../../../storage/operations/index.ts';

/** How far a node's clock may be ahead of the log's. */
const SKEW_MS = 20_000;
/** A read goes this much further back, so that few reads are needed. */
const EXTRA_MS = 10_000;
const READ_BYTES = 256 * 1024;

/** Gathers what one read finds. */
export interface Finder<Found> {
  /** The batch may be compressed. Resolves with the bytes that count towards the budget. */
  add(header: BatchHeader, batch: Buffer): Promise<number>;
  /** Null if it has found nothing. */
  finish(): Found | null;
}

/** For all partitions together. One read takes at most half of the records that are left. */
interface Budget {
  readonly records: number;
  readonly bytes: number;
}

/** The end of a partition, as far back as it was read. */
interface Tail<Found> {
  fromMs: number;
  from: number;
  /** Each read adds one. */
  readonly found: Found[];
  reading: Promise<void> | null;
}

export class Tails<Found> {
  readonly #epoch: number;
  readonly #newFinder: () => Finder<Found>;
  readonly #tails = new WeakMap<PartitionLog, Tail<Found>>();
  #recordsLeft: number;
  #bytesLeft: number;

  constructor(epoch: number, budget: Budget, newFinder: () => Finder<Found>) {
    this.#epoch = epoch;
    this.#newFinder = newFinder;
    this.#recordsLeft = budget.records;
    this.#bytesLeft = budget.bytes;
  }

  /** Whether `foundIn` can answer for a line of this time. Otherwise `load` comes first. */
  covers(log: PartitionLog, timeMs: number): boolean {
    return this.#tailOf(log).fromMs <= timeMs - SKEW_MS;
  }

  /** Rejects with not-ready until the earlier leaders' records are committed. */
  async load(log: PartitionLog, timeMs: number): Promise<void> {
    const tail = this.#tailOf(log);
    while (!this.covers(log, timeMs)) {
      tail.reading ??= this.#extend(log, tail, timeMs - SKEW_MS - EXTRA_MS).finally(() => {
        tail.reading = null;
      });
      await tail.reading;
    }
  }

  foundIn(log: PartitionLog): readonly Found[] {
    return this.#tailOf(log).found;
  }

  #tailOf(log: PartitionLog): Tail<Found> {
    let tail = this.#tails.get(log);
    if (tail === undefined) {
      tail = { fromMs: Infinity, from: Infinity, found: [], reading: null };
      this.#tails.set(log, tail);
    }
    return tail;
  }

  async #extend(log: PartitionLog, tail: Tail<Found>, fromMs: number): Promise<void> {
    const finder = this.#newFinder();
    try {
      const to = Math.min(tail.from, (await log.endOfEpoch(this.#epoch - 1))?.end ?? 0);
      if (to > log.offsets.commit)
        throw new LoggerError('not-ready', "the former leader's records are not committed yet");
      const wanted = to > log.localFirst ? await log.offsetAt(Math.max(0, fromMs)) : to;
      const from = Math.min(to, Math.max(wanted, log.localFirst, to - Math.floor(this.#recordsLeft / 2)));
      this.#recordsLeft -= to - from;
      await this.#read(log, from, to, finder);
      tail.from = from;
      tail.fromMs = from > wanted ? -Infinity : fromMs;
    } catch (error) {
      if (error instanceof LoggerError && error.code === 'not-ready') throw error;
      // Old records that are deleted or damaged must not hold up new lines, which may then be stored twice.
      tail.fromMs = -Infinity;
    }
    const found = finder.finish();
    if (found !== null) tail.found.push(found);
  }

  async #read(log: PartitionLog, from: number, to: number, finder: Finder<Found>): Promise<void> {
    for (let offset = from; offset < to && this.#bytesLeft > 0;) {
      const buffers = await log.readBatches(offset, READ_BYTES);
      if (buffers.length === 0) return;
      for (const { header, bytes } of buffers.flatMap((buffer) => [...batchesOf(buffer)])) {
        if (header.baseOffset >= to || this.#bytesLeft <= 0) return;
        const end = header.baseOffset + header.lastOffsetDelta + 1;
        if (end <= offset) continue;
        const sizeBytes = await finder.add(header, bytes);
        this.#bytesLeft -= sizeBytes;
        offset = end;
      }
    }
  }
}
