// Counts the rows of a block by the values of some fields, in one pass over their codes.
import type { OpenBlock } from '../blocks/block.ts';
import { MISSING, UNKNOWN } from '../blocks/layout.ts';
import type { TimedPart } from '../blocks/times.ts';
import { dropSure, UNSURE, YES } from '../query/match-mask.ts';

/** A field in a block. */
export interface Coded {
  /** By row. Null if no record has the field. */
  readonly codes: Uint16Array | null;
  /** By code: null for a missing value, and undefined if only the record tells, as for several values. */
  readonly values: readonly (string | null | undefined)[];
  /** No row has a code without a value. */
  readonly isComplete: boolean;
}

const CODES_MAX = 2 ** 16;
/** With more combinations of codes, only those that occur get a key. */
const KEYS_MAX = 2 ** 18;

/** Throws DamagedBlock. */
export function codedOf(block: OpenBlock, field: string): Coded {
  const columns = block.columnsOf(field);
  const [first] = columns;
  if (first === undefined) return { codes: null, values: [null], isComplete: true };
  const { isMasked, hasUnknown } = first.layout;
  if (columns.length === 1)
    return { codes: first.codes, values: first.values, isComplete: !isMasked && !hasUnknown };
  const codes = new Uint16Array(block.head.rows);
  let values: Coded['values'] = [null, undefined];
  for (const column of columns) {
    const shift = values.length + column.size <= CODES_MAX ? values.length : null;
    const own = column.codes;
    for (let row = 0; row < own.length; row += 1)
      if (own[row] !== MISSING)
        codes[row] = codes[row] === MISSING && shift !== null ? shift + (own[row] as number) : UNKNOWN;
    if (shift !== null) values = values.concat(column.values);
  }
  return { codes, values, isComplete: false };
}

export const valueAt = ({ codes, values }: Coded, row: number): string | null =>
  values[codes?.[row] ?? MISSING] ?? null;

/** Rows with the same values have the same key, which is below `size`. */
export interface Keys {
  readonly keys: Uint16Array | Int32Array;
  readonly size: number;
}

/** Leaves the rows whose value is not known to the scan. */
export function keepKnown(mask: Uint8Array, { codes, values, isComplete }: Coded): void {
  if (isComplete || codes === null) return;
  const masks = Uint8Array.from(values, (value) => (value === undefined ? UNSURE : YES));
  for (let row = 0; row < codes.length; row += 1)
    (mask[row] as number) &= masks[codes[row] as number] as number;
}

/** Only the rows with YES get a key. `start` has those of other fields. */
export function keysOf(mask: Uint8Array, fields: readonly Coded[], start: Keys | null = null): Keys {
  let result = start;
  for (const { codes, values } of fields) {
    if (codes === null) continue;
    const own = { keys: codes, size: values.length };
    result =
      result === null
        ? own
        : result.size * own.size > KEYS_MAX
          ? numbered(mask, result, own)
          : multiplied(result, own);
  }
  return result ?? { keys: new Uint16Array(mask.length), size: 1 };
}

function multiplied({ keys: highs, size: highSize }: Keys, { keys: lows, size }: Keys): Keys {
  const keys = new Int32Array(lows.length);
  for (let row = 0; row < keys.length; row += 1)
    keys[row] = (highs[row] as number) * size + (lows[row] as number);
  return { keys, size: highSize * size };
}

function numbered(mask: Uint8Array, { keys: highs }: Keys, { keys: lows, size }: Keys): Keys {
  const keys = new Int32Array(lows.length);
  const numbers = new Map<number, number>();
  for (let row = 0; row < keys.length; row += 1) {
    if (mask[row] !== YES) continue;
    const pair = (highs[row] as number) * size + (lows[row] as number);
    const known = numbers.get(pair);
    keys[row] = known ?? numbers.size;
    if (known === undefined) numbers.set(pair, numbers.size);
  }
  return { keys, size: Math.max(1, numbers.size) };
}

export class RowCounter {
  readonly #mask: Uint8Array;
  readonly #keys: Keys['keys'];
  /** By key. All are 0 between two calls. */
  readonly #counts: Int32Array;

  constructor(mask: Uint8Array, { keys, size }: Keys) {
    this.#mask = mask;
    this.#keys = keys;
    this.#counts = new Int32Array(size);
  }

  /** Calls `add` for each key of the rows with YES in [from, to), with the first such row and their number. */
  count(from: number, to: number, add: (row: number, count: number) => void): void {
    const [keys, counts] = [this.#keys, this.#counts];
    for (const row of firstRows(this.#mask, keys, counts, from, to)) {
      const key = keys[row] as number;
      add(row, counts[key] as number);
      counts[key] = 0;
    }
  }

  /** Marks all rows with YES as answered. */
  settle(): void {
    dropSure(this.#mask);
  }
}

function firstRows(
  mask: Uint8Array,
  keys: Keys['keys'],
  counts: Int32Array,
  from: number,
  to: number,
): number[] {
  const rows: number[] = [];
  for (let row = from; row < to; row += 1) {
    const key = keys[row] as number;
    const before = counts[key] as number;
    // No branch on the verdict, which could not be predicted.
    const isSure = (mask[row] as number) >>> 1;
    counts[key] = before + isSure;
    if (before < isSure) rows.push(row);
  }
  return rows;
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
