// Remembers the ranges that have met a value of another unit, as `took:>1000` does in `1500ms`. Only those pay for the search that counts
// such values. This outlasts a search, because the next one may use cached verdicts and test no value.
import { quantityOf } from '../query/quantities.ts';
import type { Term } from '../query/syntax.ts';

export type RangeTerm = Extract<Term, { kind: 'range' }>;

const RANGES_MAX = 256;
/** The least recently used comes first. */
const met = new Set<string>();

const keyOf = ({ field, low, high }: RangeTerm): string => JSON.stringify([field, low?.value, high?.value]);

function remember(key: string): void {
  met.delete(key);
  met.add(key);
  if (met.size > RANGES_MAX) met.delete(met.values().next().value as string);
}

/** The same scale, which also notes a quantity that has no place on it. */
export function watched<Place>(term: RangeTerm, scale: (text: string) => Place | null): typeof scale {
  let hasMet = false;
  return (text) => {
    const place = scale(text);
    if (place === null && !hasMet && quantityOf(text) !== null) {
      hasMet = true;
      remember(keyOf(term));
    }
    return place;
  };
}

export function hasMetOtherUnit(term: RangeTerm): boolean {
  const key = keyOf(term);
  if (met.has(key)) remember(key);
  return met.has(key);
}
