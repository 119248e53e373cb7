// Turns consecutive batches into merged ones (common/batch/merged.ts), wherever that makes them smaller.

import {
  baseOffsetOf,
  ColumnsWriter,
  countOf,
  endOffsetOf,
  isCompressed,
  isFinal,
  isMergeable,
  isMerged,
  mergedBatch,
  plainBatch,
  smallPlainBatch,
} from '../../common/batch/index.ts';
import { Arena, free } from '../../common/lib/buffers.ts';
import { inTurns, type Share } from '../../common/lib/turns.ts';

/** Every read of a merged batch copies it on the event loop. */
const PLAIN_MAX_BYTES = 8 * 1024 * 1024;
/** A header counts its offsets in 31 bits, and compaction can leave larger gaps. */
const OFFSETS_MAX = 2 ** 31 - 1;
/** Batches with columns have this many times the usual size: readers unpack them by page, and each holds its sources once. */
const COLUMNS_FACTOR = 8;
/** Bounds the memory for short lines. */
const COLUMNS_RECORDS_MAX = 32_768;

export class Merging {
  readonly #mergedBytes: number;
  readonly #share: Share;
  readonly usesColumns: boolean;
  /** The batches that wait for more, as they are stored and without compression. */
  #stored: Buffer[] = [];
  #plain: Buffer[] = [];
  #plainBytes = 0;
  /** Holds both. A view would keep all that was read in memory. */
  #arena = new Arena();
  /** Has the same batches, unless they are merged by row. */
  #columns: ColumnsWriter | null = null;

  /** `mergedBytes` is the size of a merged batch before compression. */
  constructor(mergedBytes: number, share: Share, usesColumns = false) {
    this.usesColumns = usesColumns;
    this.#mergedBytes = mergedBytes;
    this.#share = share;
  }

  /** Takes the next batch. Resolves with those that are complete. */
  async add(batch: Buffer): Promise<Buffer[]> {
    if (this.#share.spent()) await this.#share.turn();
    const plain = await this.#plainOf(batch);
    const offsets = endOffsetOf(batch) - baseOffsetOf(this.#stored[0] ?? batch);
    if (plain === null || offsets > OFFSETS_MAX) return [...(await this.finish()), Buffer.from(batch)];
    const complete = this.usesColumns ? await this.#addToColumns(plain) : [];
    this.#stored.push(isCompressed(batch) ? this.#arena.copyOf(batch) : plain);
    this.#plain.push(plain);
    this.#plainBytes += plain.length;
    return this.#isFull ? [...complete, ...(await this.finish())] : complete;
  }

  /** If the batch needs another layout than those that wait, resolves with them. */
  async #addToColumns(plain: Buffer): Promise<Buffer[]> {
    const writer = this.#columns ?? new ColumnsWriter();
    const fits =
      plain.length <= COLUMNS_FACTOR * this.#mergedBytes &&
      countOf(plain) <= COLUMNS_RECORDS_MAX &&
      (await inTurns(writer.add(plain), this.#share));
    const columns = fits ? writer : null;
    const complete = columns === this.#columns ? [] : await this.#merge();
    this.#columns = columns;
    return complete;
  }

  get #isFull(): boolean {
    if (this.#columns === null) return this.#plainBytes >= this.#mergedBytes;
    const { sizeBytes, count } = this.#columns;
    return (
      sizeBytes >= COLUMNS_FACTOR * this.#mergedBytes ||
      count >= COLUMNS_RECORDS_MAX ||
      this.#plainBytes >= PLAIN_MAX_BYTES
    );
  }

  /** Resolves with the rest. */
  async finish(): Promise<Buffer[]> {
    const arena = this.#arena;
    const complete = await this.#merge();
    arena.free();
    return complete;
  }

  /** Merges the batches that wait. It does not free their arena, which may already hold the next batch. */
  async #merge(): Promise<Buffer[]> {
    const [stored, plain, columns] = [this.#stored, this.#plain, this.#columns];
    [this.#stored, this.#plain, this.#plainBytes, this.#columns] = [[], [], 0, null];
    if (stored.length === 0) return [];
    this.#arena = new Arena();
    const merged = await (columns?.finish(this.#share) ?? mergedBatch(plain, this.#share));
    return merged.length < sizeOf(stored) ? [merged] : stored.map((batch) => Buffer.from(batch));
  }

  /**
   * The batch without compression, in the arena. Null if it stays as it is: a large compressed one would gain little, and its readers
   * would get it without compression.
   */
  async #plainOf(batch: Buffer): Promise<Buffer | null> {
    if (!isCompressed(batch))
      return batch.length <= PLAIN_MAX_BYTES && isMergeable(batch) ? this.#arena.copyOf(batch) : null;
    const mergedBytes = (this.usesColumns ? COLUMNS_FACTOR : 1) * this.#mergedBytes;
    if (isMerged(batch) || isFinal(batch) || batch.length >= mergedBytes / 8) return null;
    const plain = smallPlainBatch(batch, this.#arena) ?? (await this.#decompressed(batch, mergedBytes / 4));
    return plain !== null && plain.length < mergedBytes / 4 && isMergeable(plain) ? plain : null;
  }

  /** In the arena. Null unless it is valid, and smaller than `belowBytes`. */
  async #decompressed(batch: Buffer, belowBytes: number): Promise<Buffer | null> {
    const plain = await plainBatch(batch).catch((error: unknown) => {
      // Stored data: early versions accepted malformed frames.
      if (error instanceof RangeError) return null;
      throw error;
    });
    if (plain === null) return null;
    const copy = plain.length < belowBytes ? this.#arena.copyOf(plain) : null;
    free(plain);
    return copy;
  }
}

export const sizeOf = (batches: readonly Buffer[]): number =>
  batches.reduce((sum, { length }) => sum + length, 0);
