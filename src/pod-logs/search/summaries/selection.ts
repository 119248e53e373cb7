// The sure matches of a block, to be counted by their fields. If they are few, codes and keys are made for them alone.
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { LINE_BYTES_MAX, type OpenBlock } from '../blocks/block.ts';
import type { TimedPart } from '../blocks/times.ts';
import { has, mapped, rowsWith } from '../blocks/vectors.ts';
import { dropSure, forRows, UNSURE, YES } from '../filter/match-mask.ts';
import { type Coded, codedIn, type Keys, keepKnown } from './coded.ts';
import { type AddCell, type BucketOf, Tally } from './tally.ts';

const FEW_SHARE = 1 / 8;

/** By row. The index lacks the size of a very long line, so its row is left to the scan. */
export function knownSizes(block: OpenBlock, mask: Uint8Array): Uint16Array {
  const sizes = block.lineBytes;
  for (let row = sizes.indexOf(LINE_BYTES_MAX); row >= 0; row = sizes.indexOf(LINE_BYTES_MAX, row + 1))
    (mask[row] as number) &= UNSURE;
  return sizes;
}

/** Codes and keys are by *place*, which counts the selected rows. All reads throw DamagedBlock. */
export class Selection {
  readonly #block: OpenBlock;
  readonly #rowMask: Uint8Array;
  /** By place. Undefined if each row is a place. */
  readonly rows: Uint16Array | undefined;
  /** By place. Only those with YES are counted. */
  readonly mask: Uint8Array;

  constructor(block: OpenBlock, mask: Uint8Array) {
    this.#block = block;
    this.#rowMask = mask;
    this.rows = rowsWith(mask, YES, Math.floor(FEW_SHARE * mask.length)) ?? undefined;
    this.mask = this.rows === undefined ? mask : forRows(this.rows.length, YES);
  }

  /** Leaves the rows whose value is not known to the scan. */
  known(coded: Coded): Coded {
    keepKnown(this.mask, coded);
    return coded;
  }

  field(name: string): Coded {
    return this.known(codedIn(this.#block.columnsOf(name), this.rows));
  }

  /**
   * Gives the cells of each key to the adder for one of its places, and sets the verdicts of their rows to NO. Without an adder, they are
   * left to the scan. `sizes` is by row.
   */
  count(
    keys: Keys,
    adderOf: (place: number) => AddCell | null,
    bucketOf: BucketOf = () => 0,
    sizes: Uint16Array | null = null,
  ): void {
    const { rows, mask } = this;
    const { minMs, maxMs, rows: to } = this.#block.head;
    const whole = { from: 0, to, minMs, maxMs, timesMs: () => new Float64Array() };
    const ownSizes = sizes && rows ? mapped(rows, sizes) : sizes;
    const tally = new Tally(keys);
    for (const part of bucketOf(minMs) === bucketOf(maxMs) ? [whole] : this.#block.timedParts)
      this.#addPart(tally, part, bucketOf, ownSizes);
    const refused = tally.handOver(adderOf);
    for (let place = 0; refused.size > 0 && place < mask.length; place += 1)
      if (mask[place] === YES && refused.has(keys.keys[place] as number)) mask[place] = UNSURE;
    if (rows !== undefined && has(mask, UNSURE))
      for (const [place, row] of rows.entries()) this.#rowMask[row] = mask[place] as number;
    dropSure(this.#rowMask);
  }

  #placeOf(row: number): number {
    const { rows } = this;
    return rows === undefined ? row : binarySearch(rows.length, (place) => (rows[place] as number) >= row);
  }

  /** Times are read only if the part reaches across the edge of a bucket. */
  #addPart(tally: Tally, part: TimedPart, bucketOf: BucketOf, sizes: Uint16Array | null): void {
    const { rows, mask } = this;
    const [from, to] = [this.#placeOf(part.from), this.#placeOf(part.to)];
    if (from === to || !has(mask.subarray(from, to), YES)) return;
    let timeMs = part.minMs;
    let bucket = bucketOf(timeMs);
    const timesMs = bucket === bucketOf(part.maxMs) ? null : part.timesMs();
    for (let place = from; place < to; place += 1) {
      if (mask[place] !== YES) continue;
      const row = rows === undefined ? place : (rows[place] as number);
      if (timesMs !== null && timesMs[row - part.from] !== timeMs) {
        timeMs = timesMs[row - part.from] as number;
        bucket = bucketOf(timeMs);
      }
      tally.add(place, bucket, timeMs, 1, sizes === null ? 0 : (sizes[place] as number));
    }
  }
}
