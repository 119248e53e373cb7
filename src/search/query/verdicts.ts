// What the index says of the records of a block. The bits are chosen so that AND and OR of verdicts are those of their bits.
export const NO = 0;
/** Only the record tells. */
export const UNSURE = 1;
export const YES = 3;

/** One for all rows, or one for each. The operations below may change and return an array that they are given. */
export type Verdicts = typeof NO | typeof UNSURE | typeof YES | Uint8Array;

const ONES = 0x01010101;

/** Its memory has whole words, so four rows are combined at a time. */
export const forRows = (rows: number, verdict: number = NO): Uint8Array =>
  new Uint8Array(new ArrayBuffer(4 * Math.ceil(rows / 4)), 0, rows).fill(verdict);

export const spread = (verdicts: Verdicts, rows: number): Uint8Array =>
  typeof verdicts === 'number' ? forRows(rows, verdicts) : verdicts;

const wordsOf = ({ buffer }: Uint8Array): Int32Array => new Int32Array(buffer);

export function both(one: Verdicts, other: Verdicts): Verdicts {
  if (typeof one === 'number')
    return typeof other === 'number' ? ((one & other) as Verdicts) : both(other, one);
  if (other === NO || other === YES) return other === NO ? NO : one;
  const [words, others] = [wordsOf(one), wordsOf(spread(other, one.length))];
  for (let at = 0; at < words.length; at += 1) (words[at] as number) &= others[at] as number;
  return one;
}

export function either(one: Verdicts, other: Verdicts): Verdicts {
  if (typeof one === 'number')
    return typeof other === 'number' ? ((one | other) as Verdicts) : either(other, one);
  if (other === NO || other === YES) return other === YES ? YES : one;
  const [words, others] = [wordsOf(one), wordsOf(spread(other, one.length))];
  for (let at = 0; at < words.length; at += 1) (words[at] as number) |= others[at] as number;
  return one;
}

export function opposite(verdicts: Verdicts): Verdicts {
  if (typeof verdicts === 'number') return verdicts === UNSURE ? UNSURE : verdicts === NO ? YES : NO;
  const words = wordsOf(verdicts);
  for (let at = 0; at < words.length; at += 1) {
    const flipped = ~(words[at] as number);
    words[at] = ((flipped >>> 1) & ONES) | ((flipped & ONES) << 1);
  }
  return verdicts;
}

/** Sets each YES to NO. */
export function dropSure(verdicts: Uint8Array): void {
  const words = wordsOf(verdicts);
  for (let at = 0; at < words.length; at += 1) (words[at] as number) &= ONES & ~((words[at] as number) >>> 1);
}

/** AND or OR of the verdicts of some items. It asks no further once the result is decided. */
export function joined<Item>(
  isAll: boolean,
  items: readonly Item[],
  sift: (item: Item) => Verdicts,
): Verdicts {
  let result: Verdicts = isAll ? YES : NO;
  for (const item of items) {
    result = (isAll ? both : either)(result, sift(item));
    if (result === (isAll ? NO : YES)) break;
  }
  return result;
}
