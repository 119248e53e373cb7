// Turns consecutive batches into merged ones (batch/merged.ts), wherever that makes them smaller.

import {
  baseOffsetOf,
  endOffsetOf,
  isCompressed,
  isMergeable,
  isMerged,
  mergedBatch,
  plainBatch,
} from '../batch/index.ts';
import type { Share } from '../lib/turns.ts';

/** Every read of a merged batch copies it on the event loop. */
const PLAIN_MAX_BYTES = 8 * 1024 * 1024;
/** A header counts its offsets in 31 bits, and compaction can leave larger gaps. */
const OFFSETS_MAX = 2 ** 31 - 1;

export class Merging {
  readonly #mergedBytes: number;
  readonly #share: Share;
  /** The batches that wait for more, as they are stored and without compression. */
  #stored: Buffer[] = [];
  #plain: Buffer[] = [];
  #plainBytes = 0;

  /** `mergedBytes` is the size of a merged batch before compression. */
  constructor(mergedBytes: number, share: Share) {
    this.#mergedBytes = mergedBytes;
    this.#share = share;
  }

  /** Takes the next batch. Resolves with those that are complete. */
  async add(batch: Buffer): Promise<Buffer[]> {
    if (this.#share.spent()) await this.#share.turn();
    const plain = await this.#plainOf(batch);
    const offsets = endOffsetOf(batch) - baseOffsetOf(this.#stored[0] ?? batch);
    // A view would keep all that was read in memory.
    if (plain === null || offsets > OFFSETS_MAX) return [...(await this.finish()), Buffer.from(batch)];
    this.#stored.push(batch);
    this.#plain.push(plain);
    this.#plainBytes += plain.length;
    return this.#plainBytes >= this.#mergedBytes ? await this.finish() : [];
  }

  /** Resolves with the rest. */
  async finish(): Promise<Buffer[]> {
    const [stored, plain] = [this.#stored, this.#plain];
    [this.#stored, this.#plain, this.#plainBytes] = [[], [], 0];
    if (stored.length === 0) return [];
    const merged = await mergedBatch(plain, this.#share);
    return merged.length < sizeOf(stored) ? [merged] : stored;
  }

  /** Null if the batch stays as it is. A large compressed one would gain little, and its readers would get it without compression. */
  async #plainOf(batch: Buffer): Promise<Buffer | null> {
    if (!isCompressed(batch)) return batch.length <= PLAIN_MAX_BYTES && isMergeable(batch) ? batch : null;
    if (isMerged(batch) || batch.length >= this.#mergedBytes / 8) return null;
    const plain = await plainBatch(batch).catch((error: unknown) => {
      // Earlier versions have stored malformed frames.
      if (error instanceof RangeError) return null;
      throw error;
    });
    return plain !== null && plain.length < this.#mergedBytes / 4 && isMergeable(plain) ? plain : null;
  }
}

export const sizeOf = (batches: readonly Buffer[]): number =>
  batches.reduce((sum, { length }) => sum + length, 0);
