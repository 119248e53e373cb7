// Which records of a block match, according to the index. The bits are chosen so that AND and OR of verdicts are those of their bits.
import assert from 'node:assert';

export const NO = 0;
/** The record must be read to decide. */
export const UNSURE = 1;
export const YES = 3;

/** One for all rows, or one for each. The operations below may change and return an array that they are given. */
export type MatchMask = typeof NO | typeof UNSURE | typeof YES | Uint8Array;

const ONES = 0x01010101;

/** Its memory has whole words, so four rows are combined at a time. */
export const forRows = (rows: number, verdict: number = NO): Uint8Array =>
  new Uint8Array(new ArrayBuffer(4 * Math.ceil(rows / 4)), 0, rows).fill(verdict);

export const spread = (mask: MatchMask, rows: number): Uint8Array =>
  typeof mask === 'number' ? forRows(rows, mask) : mask;

export function copyOfMask(mask: Uint8Array): Uint8Array {
  const copy = forRows(mask.length);
  copy.set(mask);
  return copy;
}

/** The verdicts of four rows in each word. This is the mask's whole buffer, so a subarray would silently give other rows. */
export function wordsOf({ buffer, byteOffset, length }: Uint8Array): Int32Array {
  assert(
    byteOffset === 0 && buffer.byteLength === 4 * Math.ceil(length / 4),
    'a mask must come from forRows',
  );
  return new Int32Array(buffer);
}

/** The first row in [from, to) whose verdict is not NO, or else `to`. `words` is `wordsOf(mask)`. */
export function nextRow(mask: Uint8Array, words: Int32Array, from: number, to: number): number {
  let row = from;
  while (row < to && mask[row] === NO) row = words[row >>> 2] === 0 ? (row | 3) + 1 : row + 1;
  return Math.min(row, to);
}

export function both(one: MatchMask, other: MatchMask): MatchMask {
  if (typeof one === 'number')
    return typeof other === 'number' ? ((one & other) as MatchMask) : both(other, one);
  if (other === NO || other === YES) return other === NO ? NO : one;
  const words = wordsOf(one);
  const others = wordsOf(spread(other, one.length));
  for (let at = 0, { length } = words; at < length; at += 1) (words[at] as number) &= others[at] as number;
  return one;
}

export function either(one: MatchMask, other: MatchMask): MatchMask {
  if (typeof one === 'number')
    return typeof other === 'number' ? ((one | other) as MatchMask) : either(other, one);
  if (other === NO || other === YES) return other === YES ? YES : one;
  const words = wordsOf(one);
  const others = wordsOf(spread(other, one.length));
  for (let at = 0, { length } = words; at < length; at += 1) (words[at] as number) |= others[at] as number;
  return one;
}

export function opposite(mask: MatchMask): MatchMask {
  if (typeof mask === 'number') return mask === UNSURE ? UNSURE : mask === NO ? YES : NO;
  const words = wordsOf(mask);
  for (let at = 0, { length } = words; at < length; at += 1) {
    const flipped = ~(words[at] as number);
    words[at] = ((flipped >>> 1) & ONES) | ((flipped & ONES) << 1);
  }
  return mask;
}

/** Sets each UNSURE to YES. */
export function possible(mask: MatchMask): MatchMask {
  if (typeof mask === 'number') return mask === NO ? NO : YES;
  const words = wordsOf(mask);
  for (let at = 0, { length } = words; at < length; at += 1)
    (words[at] as number) |= ((words[at] as number) & ONES) << 1;
  return mask;
}

/** Sets each YES to NO. */
export function dropSure(mask: Uint8Array): void {
  const words = wordsOf(mask);
  for (let at = 0, { length } = words; at < length; at += 1)
    (words[at] as number) &= ONES & ~((words[at] as number) >>> 1);
}

/** AND or OR of the verdicts of some items. It asks no further once the result is decided. */
export function joined<Item>(
  isAll: boolean,
  items: readonly Item[],
  filterBlock: (item: Item) => MatchMask,
): MatchMask {
  let result: MatchMask = isAll ? YES : NO;
  for (const item of items) {
    result = (isAll ? both : either)(result, filterBlock(item));
    if (result === (isAll ? NO : YES)) break;
  }
  return result;
}
