// Sum, extremes and percentiles of numbers. It counts each different number, so percentiles are exact until the numbers are rounded.
import type { SearchHint } from '../../../common/contract/search.ts';
import { grouped } from '../../../common/lib/text.ts';
import { type Quantity, quantityOf, unitOfField } from '../query/quantities.ts';

/** The significant digits that numbers are rounded to in turn, and the relative error after each rounding. */
export const PRECISIONS = [
  { digits: null, error: 0 },
  { digits: 3, error: 0.005 },
  { digits: 2, error: 0.056 },
] as const;
export type Digits = (typeof PRECISIONS)[number]['digits'];

export type ByKind<Value> = Record<Quantity['kind'], Value>;

export const UNITS = { number: null, duration: 'ms', size: 'bytes' } as const;

/** Numbers, durations and sizes are never mixed: a result uses only this kind. */
export function mostFrequentKind(counts: ByKind<number>): Quantity['kind'] {
  const kinds = ['number', 'duration', 'size'] as const;
  return kinds.reduce((best, kind) => (counts[kind] > counts[best] ? kind : best));
}

const KIND_NAMES = { number: 'plain numbers', duration: 'durations', size: 'sizes' } as const;

/** `other` is what the values were to be compared with. */
export function notComparedHint(field: string, count: number, other: string, isExact = true): SearchHint {
  const values = `${isExact ? '' : 'At least '}${grouped(count)} ${count === 1 ? 'value' : 'values'} of ${field}`;
  const detail = `${values} could not be compared with ${other}, because the unit differs or is missing.`;
  return { code: 'not-compared', detail };
}

/** Says how many values a result leaves out, because it uses only the most frequent kind. */
export function omissionsOf(field: string, counts: ByKind<number>): { hints?: SearchHint[] } {
  const kind = mostFrequentKind(counts);
  const omitted = counts.number + counts.duration + counts.size - counts[kind];
  return omitted === 0
    ? {}
    : { hints: [notComparedHint(field, omitted, `the ${KIND_NAMES[kind]} in this result`)] };
}

/** JSON has no Infinity. */
const finite = (number: number): number => Math.max(-Number.MAX_VALUE, Math.min(Number.MAX_VALUE, number));
const rounded = (number: number, digits: Digits | 15): number =>
  digits === null ? number : finite(Number(number.toPrecision(digits)));

/** Reads the values of a field. A name such as `duration_ms` gives its unit to plain numbers. */
export function quantityReaderOf(field: string): (value: string) => Quantity | null {
  const unit = unitOfField(field);
  return (value) => {
    const quantity = quantityOf(value);
    if (unit === null || quantity?.kind !== 'number') return quantity;
    return {
      kind: unit.kind,
      value: unit.value === 1 ? quantity.value : rounded(quantity.value * unit.value, 15),
    };
  };
}

export class Measure {
  count = 0;
  #sum = 0;
  #min = Number.POSITIVE_INFINITY;
  #max = Number.NEGATIVE_INFINITY;
  #counts = new Map<number, number>();

  /** The different numbers that it holds. */
  get size(): number {
    return this.#counts.size;
  }

  add(number: number, digits: Digits, count: number): void {
    this.#cover(count, finite(count * number), number, number);
    this.#countAs(rounded(number, digits), count);
  }

  merge(other: Measure): void {
    this.#cover(other.count, other.#sum, other.#min, other.#max);
    for (const [number, count] of other.#counts) this.#countAs(number, count);
  }

  round(digits: Digits): void {
    const fine = this.#counts;
    this.#counts = new Map();
    for (const [number, count] of fine) this.#countAs(rounded(number, digits), count);
  }

  #cover(count: number, sum: number, min: number, max: number): void {
    this.count += count;
    this.#sum = finite(this.#sum + sum);
    this.#min = Math.min(this.#min, min);
    this.#max = Math.max(this.#max, max);
  }

  #countAs(number: number, count: number): void {
    this.#counts.set(number, (this.#counts.get(number) ?? 0) + count);
  }

  /** Needs a number. Fifteen digits hide that 0.1 + 0.2 is not 0.3. */
  get summary(): { sum: number; avg: number; min: number; max: number } {
    const sum = Number.isSafeInteger(this.#sum) ? this.#sum : rounded(this.#sum, 15);
    return { sum, avg: rounded(this.#sum / this.count, 15), min: this.#min, max: this.#max };
  }

  /** Needs a number. By nearest rank: for each percent, the lowest number that at least this share of all does not exceed. */
  percentiles(percents: readonly number[]): number[] {
    const sorted = Float64Array.from(this.#counts.keys()).sort();
    return percents.map((percent) => {
      let left = Math.ceil(rounded((percent * this.count) / 100, 15));
      const found = sorted.find((number) => {
        left -= this.#counts.get(number) as number;
        return left <= 0;
      });
      return Math.max(this.#min, Math.min(this.#max, found as number));
    });
  }
}
