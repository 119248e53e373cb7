// Arithmetic and comparisons in templates. Integers have 64 bits. Floats are added and multiplied as decimals, so 0.1 + 0.2 is 0.3.
import { fail, toFloat, toInteger, typeOf, type Value } from './values.ts';

export const onIntegers =
  (combine: (one: bigint, other: bigint) => bigint) =>
  (...values: Value[]): bigint =>
    values.map(toInteger).reduce((one, other) => BigInt.asIntN(64, combine(one, other)));

const divisor = (value: bigint): bigint => (value === 0n ? fail('division by zero') : value);

export const INTEGERS = {
  add: (one, other) => one + other,
  subtract: (one, other) => one - other,
  multiply: (one, other) => one * other,
  divide: (one, other) => one / divisor(other),
  remainder: (one, other) => one % divisor(other),
  max: (one, other) => (one - other > 0n ? one : other),
  min: (one, other) => (one - other < 0n ? one : other),
} satisfies Record<string, (one: bigint, other: bigint) => bigint>;

/** digits × 10 ^ exponent */
type Decimal = readonly [digits: bigint, exponent: number];

const QUOTIENT_PLACES = 16;

function decimalOf(value: Value): Decimal {
  const float = toFloat(value);
  if (!Number.isFinite(float)) fail(`${float} is not a decimal number`);
  const [mantissa = '', exponent] = float.toExponential().split('e');
  return [BigInt(mantissa.replace('.', '')), Number(exponent) - (mantissa.split('.')[1]?.length ?? 0)];
}

const shifted = (digits: bigint, places: number): bigint => digits * 10n ** BigInt(Math.max(0, places));

export const DECIMALS = {
  add: ([one, at], [other, otherAt]) => [
    shifted(one, at - otherAt) + shifted(other, otherAt - at),
    Math.min(at, otherAt),
  ],
  subtract: (one, [other, at]): Decimal => DECIMALS.add(one, [-other, at]),
  multiply: ([one, at], [other, otherAt]) => [one * other, at + otherAt],
  /** Rounds a half away from zero. */
  divide([one, at], [other, otherAt]) {
    const places = at - otherAt + QUOTIENT_PLACES;
    const twice = shifted(2n * one, places) / shifted(divisor(other), -places);
    return [(twice + (twice < 0n ? -1n : 1n)) / 2n, -QUOTIENT_PLACES];
  },
} satisfies Record<string, (one: Decimal, other: Decimal) => Decimal>;

export const onDecimals =
  (combine: (one: Decimal, other: Decimal) => Decimal) =>
  (...values: Value[]): number =>
    Number(values.map(decimalOf).reduce(combine).join('e'));

/** Rounds up from the fraction `from`. A negative number is rounded down, as in Loki. */
export function round(value: Value, places: number, from: Value = 0.5): number {
  const scaled = toFloat(value) * 10 ** places;
  return (scaled % 1 >= toFloat(from) ? Math.ceil(scaled) : Math.floor(scaled)) / 10 ** places;
}

const incomparable = (one: Value, other: Value): never =>
  fail(`${typeOf(one)} cannot be compared with ${typeOf(other)}`);

/** Go converts nothing here: a label, which is a text, is not equal to a number but an error. */
export function isEqual(one: Value, other: Value): boolean {
  if (one === null || other === null) return one === other;
  return typeof one === typeof other && typeof one !== 'object' ? one === other : incomparable(one, other);
}

export function isLess(one: Value, other: Value): boolean {
  const isOrdered = typeof one === typeof other && typeof one !== 'object' && typeof one !== 'boolean';
  return isOrdered ? one < (other as typeof one) : incomparable(one, other);
}
