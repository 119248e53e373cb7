// Counts lines and bytes by key and bucket of time, in typed arrays. An aggregation then works once for each cell, not for each row.
import type { TimedPart } from '../blocks/times.ts';
import { YES } from '../filter/match-mask.ts';
import type { Keys } from './coded.ts';

/** Never falls as the time rises. */
export type BucketOf = (timeMs: number) => number;

/** Takes lines of one key. `timeMs` is some time in their bucket. A bucket may come more than once. */
export type AddCell = (timeMs: number, count: number, bytes: number) => void;

/** The numbers of a cell. PREVIOUS is the position of the key's cell before it, or 0. */
const [BUCKET, TIME, COUNT, BYTES, PREVIOUS, CELL_SIZE] = [0, 1, 2, 3, 4, 5];

/** Shared, since to allocate it takes longer than to count a summary. So a tally must be read before the next one begins. */
let cells = new Float64Array(1024 * CELL_SIZE);

export class Tally {
  readonly #keys: Keys['keys'];
  /** By key, the position of its latest cell, or 0. */
  readonly #latest: Int32Array;
  /** One row for each key that has cells. */
  readonly rows: number[] = [];
  #end = CELL_SIZE;

  constructor({ keys, size }: Keys) {
    this.#keys = keys;
    this.#latest = new Int32Array(size);
  }

  add(row: number, bucket: number, timeMs: number, count: number, bytes: number): void {
    let at = this.#latest[this.#keys[row] as number] as number;
    if (at === 0 || cells[at + BUCKET] !== bucket) at = this.#begin(row, bucket, timeMs, at);
    (cells[at + COUNT] as number) += count;
    (cells[at + BYTES] as number) += bytes;
  }

  #begin(row: number, bucket: number, timeMs: number, previous: number): number {
    const at = this.#end;
    if (at === cells.length) {
      const full = cells;
      cells = new Float64Array(2 * at);
      cells.set(full);
    }
    if (previous === 0) this.rows.push(row);
    cells[at + BUCKET] = bucket;
    cells[at + TIME] = timeMs;
    cells[at + COUNT] = 0;
    cells[at + BYTES] = 0;
    cells[at + PREVIOUS] = previous;
    this.#latest[this.#keys[row] as number] = at;
    this.#end += CELL_SIZE;
    return at;
  }

  /** Calls `adderOf` with one row of each key, and gives it the key's cells. Returns the keys for which it returned null. */
  handOver(adderOf: (row: number) => AddCell | null): Set<number> {
    const refused = new Set<number>();
    for (const row of this.rows) {
      const key = this.#keys[row] as number;
      const add = adderOf(row);
      if (add === null) refused.add(key);
      else
        for (let at = this.#latest[key] as number; at !== 0; at = cells[at + PREVIOUS] as number)
          add(cells[at + TIME] as number, cells[at + COUNT] as number, cells[at + BYTES] as number);
    }
    return refused;
  }
}

/**
 * Cuts the rows into runs whose rows with YES share a bucket, and calls `take` with each and a time in that bucket. `bucketOf` never
 * falls as the time rises, and `take` may join buckets.
 */
export function forEachRun(
  parts: readonly TimedPart[],
  mask: Uint8Array,
  bucketOf: (timeMs: number) => number,
  take: (from: number, to: number, timeMs: number) => void,
): void {
  let [from, runMs] = [0, parts[0]?.minMs ?? 0];
  let bucket = bucketOf(runMs);
  const reach = (row: number, timeMs: number): void => {
    if (bucketOf(timeMs) === bucket) return;
    take(from, row, runMs);
    from = row;
    runMs = timeMs;
    bucket = bucketOf(timeMs);
  };
  for (const part of parts)
    if (bucketOf(part.minMs) === bucketOf(part.maxMs)) reach(part.from, part.minMs);
    else if (mask.subarray(part.from, part.to).includes(YES)) {
      const timesMs = part.timesMs();
      for (let row = part.from; row < part.to; row += 1)
        if (mask[row] === YES) reach(row, timesMs[row - part.from] as number);
    }
  take(from, mask.length, runMs);
}
