// Counts the rows of a block by the values of fields, without a look at any single one: each field splits the sets of rows further.
import type { OpenBlock } from '../blocks/block.ts';
import { MISSING, UNKNOWN } from '../columns/layout.ts';
import { NO } from '../query/verdicts.ts';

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
/** For more combinations, a Map takes less time than an array. */
const TABLE_SIZE_MAX = 2 ** 18;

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

/** Some rows, in sets. */
export interface Sets {
  readonly rows: Uint16Array;
  /** For each of `rows`, its set. Null if there is only one. */
  readonly ids: Uint16Array | null;
  /** For each set: its size, the set that it was split from, and one of its rows. */
  readonly counts: readonly number[];
  readonly parents: readonly number[];
  readonly examples: readonly number[];
}

/** One set of the rows with YES whose values of these fields are known. Null if there are none. */
export function knownRows(verdicts: Uint8Array, fields: readonly Coded[]): Sets | null {
  const all = new Uint16Array(verdicts.length);
  let count = 0;
  for (let row = 0; row < verdicts.length; row += 1) {
    all[count] = row;
    // Without a branch, which could not be predicted.
    count += (verdicts[row] as number) >>> 1;
  }
  let rows = all.subarray(0, count);
  for (const field of fields) if (!field.isComplete) rows = withValues(rows, field);
  const sets = { rows, ids: null, counts: [rows.length], parents: [0], examples: [rows[0] as number] };
  return rows.length === 0 ? null : sets;
}

function withValues(rows: Uint16Array, { codes, values }: Coded): Uint16Array<ArrayBuffer> {
  const kept = new Uint16Array(rows.length);
  let count = 0;
  for (let at = 0; at < rows.length; at += 1)
    if (values[codes?.[rows[at] as number] ?? MISSING] !== undefined) kept[count++] = rows[at] as number;
  return kept.subarray(0, count);
}

/** Splits each set by the codes of its rows, which are below `size`. */
export function split(sets: Sets, codes: Uint16Array | null, size: number): Sets {
  if (codes === null) return { ...sets, parents: sets.counts.map((_, id) => id) };
  const { rows, ids: olds } = sets;
  const ids = new Uint16Array(rows.length);
  const [counts, parents, examples]: [number[], number[], number[]] = [[], [], []];
  const table =
    sets.counts.length * size <= TABLE_SIZE_MAX ? new Uint16Array(sets.counts.length * size) : null;
  const map = new Map<number, number>();
  for (let at = 0; at < rows.length; at += 1) {
    const row = rows[at] as number;
    const old = olds === null ? 0 : (olds[at] as number);
    const key = old * size + (codes[row] as number);
    let id = (table === null ? (map.get(key) ?? 0) : (table[key] as number)) - 1;
    if (id < 0) {
      id = counts.push(0) - 1;
      parents.push(old);
      examples.push(row);
      if (table === null) map.set(key, id + 1);
      else table[key] = id + 1;
    }
    ids[at] = id;
    (counts[id] as number)++;
  }
  return { rows, ids, counts, parents, examples };
}

export const valueAt = ({ codes, values }: Coded, row: number): string | null =>
  values[codes?.[row] ?? MISSING] ?? null;

/** The lowest and the highest time of these rows. */
export function boundsOf(rows: Uint16Array, timesMs: Float64Array): [number, number] {
  let minMs = Number.POSITIVE_INFINITY;
  let maxMs = 0;
  for (let at = 0; at < rows.length; at += 1) {
    const timeMs = timesMs[rows[at] as number] as number;
    if (timeMs < minMs) minMs = timeMs;
    if (timeMs > maxMs) maxMs = timeMs;
  }
  return [minMs, maxMs];
}

/** Splits each set by the bucket of its rows' times. `bucketOf` never falls as the time rises. */
export function splitByTime(sets: Sets, timesMs: Float64Array, bucketOf: (timeMs: number) => number): Sets {
  const { rows } = sets;
  const codes = new Uint16Array(timesMs.length);
  const numbers = new Map<number, number>();
  let last = Number.NaN;
  for (let at = 0, code = 0; at < rows.length; at += 1) {
    const row = rows[at] as number;
    const bucket = bucketOf(timesMs[row] as number);
    if (bucket !== last) {
      code = numbers.get(bucket) ?? numbers.size;
      numbers.set(bucket, code);
      last = bucket;
    }
    codes[row] = code;
  }
  return split(sets, codes, numbers.size);
}

/** Marks the rows as answered. */
export function settle({ rows }: Sets, verdicts: Uint8Array): void {
  for (let at = 0; at < rows.length; at += 1) verdicts[rows[at] as number] = NO;
}
