// The values of a template, with Go's rules for truth, conversion and printing.
import { LoggerError } from '../../../../common/errors.ts';
import type { LabelMap } from '../row.ts';
import { UNITS } from '../units.ts';
import { type Meter, OPERATION_STEPS, tooCostly } from './meter.ts';
import { Time } from './time.ts';

/** A bigint is Go's integer, and a number its float. Lists and objects come from `fromJson`. */
export type Value = string | bigint | number | boolean | null | Time | LabelMap | Value[] | JsonObject;
type JsonObject = { readonly [name: string]: Value };

/** A template cannot format this line, which then gets the label `__error__`. Not an Error, whose stack would be taken for each line. */
export class Failure {
  readonly message: string;

  constructor(message: string) {
    this.message = message;
  }
}

export function fail(message: string): never {
  throw new Failure(message);
}

/** For a construct that shows only when the template runs. A wrong text would go unnoticed, so the query fails. */
export const unsupportedNow = (what: string): LoggerError =>
  new LoggerError('invalid-query', `${what} is not in the supported subset of LogQL`);

const PRINTED_DEPTH_MAX = 64;

const isObject = (value: Value): value is JsonObject =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === Object.prototype;

export const isMap = (value: Value): value is LabelMap | JsonObject =>
  value instanceof Map || isObject(value);

/** A missing label is empty, and a missing member of JSON is nil. */
export function memberOf(value: Value, name: string): Value {
  if (value instanceof Map) return value.get(name)?.value ?? '';
  if (isObject(value)) return Object.hasOwn(value, name) ? (value[name] as Value) : null;
  if (value instanceof Time) throw unsupportedNow(`the method ${name} of a time`);
  return fail(`${typeOf(value)} has no field ${name}`);
}

/** Of a map in the order of the keys. */
export function entriesOf(value: LabelMap | JsonObject | Value[], meter: Meter): [string | bigint, Value][] {
  const keys = value instanceof Map ? [...value.keys()] : Object.keys(value);
  meter.spend(OPERATION_STEPS * keys.length);
  return Array.isArray(value)
    ? value.map((item, at) => [BigInt(at), item])
    : keys.sort().map((key) => [key, memberOf(value, key)]);
}

/** As Go names it in errors and in `printf`. */
export function typeOf(value: Value): string {
  if (value === null) return 'nil';
  if (typeof value === 'object') return value instanceof Time ? 'time' : isMap(value) ? 'map' : 'list';
  return { string: 'string', bigint: 'int', number: 'float64', boolean: 'bool' }[typeof value as 'string'];
}

export function isTrue(value: Value, meter: Meter): boolean {
  if (Array.isArray(value)) return value.length > 0;
  return isMap(value) ? entriesOf(value, meter).length > 0 : Boolean(value) || Number.isNaN(value);
}

/** Whole numbers are decimal, hexadecimal after 0x, and octal after 0. Null for other text. */
export function integerIn(text: string): bigint | null {
  const [, sign, digits] = /^([+-]?)(0x[\da-f]{1,16}|0[0-7]{0,22}|[1-9]\d{0,18})$/i.exec(text) ?? [];
  if (digits === undefined) return null;
  const integer = BigInt(digits.replace(/^0(?=\d)/, '0o')) * (sign === '-' ? -1n : 1n);
  return integer === BigInt.asIntN(64, integer) ? integer : null;
}

/** For arithmetic, in which a value that is no number counts as 0. */
export function toInteger(value: Value): bigint {
  if (typeof value === 'string') return integerIn(value.replace(/^([+-]?\d+)\.\d*$/, '$1')) ?? 0n;
  if (typeof value === 'number') return Number.isFinite(value) ? BigInt(Math.trunc(value)) : 0n;
  return typeof value === 'object' ? 0n : BigInt(value);
}

export function toFloat(value: Value): number {
  if (typeof value === 'string') return UNITS.number(value) ?? 0;
  return typeof value === 'object' ? 0 : Number(value);
}

/** Go writes at least two digits in an exponent. */
export const withLongExponent = (text: string): string => text.replace(/(e[+-])(\d)$/, '$10$2');

export function floatText(value: number): string {
  if (!Number.isFinite(value)) return Number.isNaN(value) ? 'NaN' : `${value < 0 ? '-' : '+'}Inf`;
  const size = Math.abs(value);
  if (size === 0) return Object.is(value, -0) ? '-0' : '0';
  return size < 1e-4 || size >= 1e6 ? withLongExponent(value.toExponential()) : String(value);
}

/** As Go's `%v`. */
export function textOf(value: Value, meter: Meter, depth = 0): string {
  if (typeof value === 'number') return floatText(value);
  if (value === null) return '<nil>';
  if (typeof value !== 'object' || value instanceof Time) return String(value);
  if (depth > PRINTED_DEPTH_MAX)
    throw tooCostly(`prints JSON that nests more than ${PRINTED_DEPTH_MAX} deep`);
  const items = entriesOf(value, meter).map(([key, item]) => {
    const text = (Array.isArray(value) ? '' : `${key}:`) + textOf(item, meter, depth + 1);
    meter.spend(text.length);
    return text;
  });
  return `${Array.isArray(value) ? '' : 'map'}[${items.join(' ')}]`;
}
