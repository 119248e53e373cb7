// A field as codes, for the rows of a block or the streams of its summary, and keys that combine several fields.

import type { OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import { MISSING, OVERFLOW } from '../blocks/layout.ts';
import { addMapped } from '../blocks/vectors.ts';
import { forRows, type MatchMask, NO, UNSURE, YES } from '../filter/match-mask.ts';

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
/** With more combinations of codes for each row, only those that occur get a key. */
const KEYS_PER_ROW_MAX = 4;

/** Throws DamagedBlock. */
export const codedOf = (block: OpenBlock, field: string): Coded => codedIn(block.columnsOf(field));

/** The values of these columns as one field, for some rows or for all. Throws DamagedBlock. */
export function codedIn(columns: readonly Column[], rows?: Uint16Array): Coded {
  const codesOf = (column: Column): Uint16Array => (rows === undefined ? column.codes : column.codesAt(rows));
  const [first] = columns;
  if (first === undefined) return { codes: null, values: [null], isComplete: true };
  const { hasPlaceholders, hasOverflow } = first.layout;
  if (columns.length === 1)
    return { codes: codesOf(first), values: first.values, isComplete: !hasPlaceholders && !hasOverflow };
  let codes: Uint16Array | null = null;
  let values: Coded['values'] = [null, undefined];
  for (const column of columns) {
    const shift = values.length + column.size <= CODES_MAX ? values.length : null;
    const own = codesOf(column);
    codes ??= new Uint16Array(own.length);
    for (let row = 0, { length } = own; row < length; row += 1)
      if (own[row] !== MISSING)
        codes[row] = codes[row] === MISSING && shift !== null ? shift + (own[row] as number) : OVERFLOW;
    if (shift !== null) values = values.concat(column.values);
  }
  return { codes, values, isComplete: false };
}

export const valueAt = ({ codes, values }: Coded, row: number): string | null =>
  values[codes?.[row] ?? MISSING] ?? null;

export const areKnown = (fields: readonly (Coded | null)[]): fields is Coded[] => !fields.includes(null);

/** Gives each row the verdict of its code. */
export function maskOf(codes: Uint16Array, verdicts: readonly number[]): MatchMask {
  if (verdicts.every((verdict) => verdict === NO)) return NO;
  const mask = forRows(codes.length);
  addMapped(mask, codes, new Uint8Array(verdicts));
  return mask;
}

/** Rows with the same values have the same key, which is below `size`. */
export interface Keys {
  readonly keys: Uint16Array | Int32Array;
  readonly size: number;
}

/** Leaves the rows whose value is not known to the scan. */
export function keepKnown(mask: Uint8Array, { codes, values, isComplete }: Coded): void {
  if (isComplete || codes === null) return;
  const masks = Uint8Array.from(values, (value) => (value === undefined ? UNSURE : YES));
  for (let row = 0, { length } = codes; row < length; row += 1)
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
        : result.size * own.size > KEYS_PER_ROW_MAX * mask.length
          ? numbered(mask, result, own)
          : multiplied(result, own);
  }
  return result ?? { keys: new Uint16Array(mask.length), size: 1 };
}

function multiplied({ keys: highs, size: highSize }: Keys, { keys: lows, size }: Keys): Keys {
  const keys = new Int32Array(lows.length);
  for (let row = 0, { length } = keys; row < length; row += 1)
    keys[row] = (highs[row] as number) * size + (lows[row] as number);
  return { keys, size: highSize * size };
}

function numbered(mask: Uint8Array, { keys: highs }: Keys, { keys: lows, size }: Keys): Keys {
  const keys = new Int32Array(lows.length);
  const numbers = new Map<number, number>();
  for (let row = 0, { length } = keys; row < length; row += 1) {
    if (mask[row] !== YES) continue;
    const pair = (highs[row] as number) * size + (lows[row] as number);
    const known = numbers.get(pair);
    keys[row] = known ?? numbers.size;
    if (known === undefined) numbers.set(pair, numbers.size);
  }
  return { keys, size: Math.max(1, numbers.size) };
}
