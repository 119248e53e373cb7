// The functions of templates: Go's own, and those that Loki adds.

import type { Expression } from '../../../../common/regexp/expression.ts';
import { nanosOf, type Row } from '../row.ts';
import { UNITS } from '../units.ts';
import type { Meter } from './meter.ts';
import { DECIMALS, INTEGERS, isEqual, isLess, onDecimals, onIntegers, round } from './numbers.ts';
import { print, printf } from './printf.ts';
import {
  aligned,
  base64Decoded,
  bytesOf,
  expanded,
  indented,
  matchesOf,
  repeated,
  replaced,
  replaceMatches,
  sliced,
  trimmed,
  upper,
  urlDecoded,
  urlEncoded,
  withoutPrefix,
  withoutSuffix,
} from './texts.ts';
import { Time } from './time.ts';
import {
  entriesOf,
  fail,
  isMap,
  isTrue,
  memberOf,
  textOf,
  toFloat,
  toInteger,
  typeOf,
  type Value,
} from './values.ts';

export interface Context {
  readonly row: Row;
  readonly meter: Meter;
}

/** By the letter in a signature. An expression must be a constant, so that its size is known before the query runs. */
interface Kinds {
  s: string;
  i: number;
  t: Time;
  e: Expression;
  v: Value;
}
type Arguments<Signature> = Signature extends `${infer Kind extends keyof Kinds}${infer Rest}`
  ? [Kinds[Kind], ...Arguments<Rest>]
  : Signature extends '*'
    ? Value[]
    : [];

export interface TemplateFunction {
  /** A letter for each parameter. A final `*` stands for any further values. */
  readonly signature: string;
  readonly call: (context: Context, ...values: never[]) => Value;
}

const inContext = <Signature extends string>(
  signature: Signature,
  call: (context: Context, ...values: Arguments<Signature>) => Value,
): TemplateFunction => ({ signature, call: call as TemplateFunction['call'] });

const takes = <Signature extends string>(
  signature: Signature,
  call: (...values: Arguments<Signature>) => Value,
): TemplateFunction => inContext(signature, (_, ...values) => call(...values));

function fromJson(text: string): Value {
  try {
    return JSON.parse(text) as Value;
  } catch {
    return null;
  }
}

const placeOf = (value: Value): number =>
  typeof value === 'bigint' ? Number(value) : fail(`${typeOf(value)} is not a valid index`);

function itemOf(value: Value, key: Value): Value {
  if (isMap(value) && typeof key === 'string') return memberOf(value, key);
  if (typeof value !== 'string' && !Array.isArray(value)) return fail(`${typeOf(value)} has no such items`);
  const item = typeof value === 'string' ? Buffer.from(value)[placeOf(key)] : value[placeOf(key)];
  if (item === undefined) return fail('the index is out of range');
  return typeof value === 'string' ? BigInt(item as number) : item;
}

/** By the number of digits: days, seconds, milliseconds, microseconds, nanoseconds. */
const EPOCH_NANOS: Readonly<Record<number, bigint>> = {
  5: 86_400_000_000_000n,
  10: 1_000_000_000n,
  13: 1_000_000n,
  16: 1000n,
  19: 1n,
};
const SECONDS_MAX = 253_402_300_799n;
const now = (): Time => new Time(BigInt(Date.now()) * 1_000_000n);

/** An integer is seconds since 1970. As in Loki, any other value stands for now. */
function timeOf(value: Value): Time {
  if (typeof value !== 'bigint') return value instanceof Time ? value : now();
  return value < 0n || value > SECONDS_MAX
    ? fail('the time is out of range')
    : new Time(value * 1_000_000_000n);
}

const duration = takes('s', (text) => UNITS.duration(text) ?? fail('the text is not a duration'));
const lower = takes('s', (text) => text.toLowerCase());
const trim = takes('s', (text) => text.trim());

/** `and` and `or` are in run.ts, since they do not evaluate all their arguments. */
export const FUNCTIONS: Readonly<Record<string, TemplateFunction>> = {
  __line__: inContext('', ({ row }) => row.line),
  __timestamp__: inContext('', ({ row }) => new Time(nanosOf(row.entry))),

  not: inContext('v', ({ meter }, value) => !isTrue(value, meter)),
  eq: takes('vv*', (one, ...others) => others.some((other) => isEqual(one, other))),
  ne: takes('vv', (one, other) => !isEqual(one, other)),
  lt: takes('vv', isLess),
  le: takes('vv', (one, other) => isLess(one, other) || isEqual(one, other)),
  gt: takes('vv', (one, other) => isLess(other, one)),
  ge: takes('vv', (one, other) => !isLess(one, other)),
  default: inContext('v*', ({ meter }, fallback, value = null) => (isTrue(value, meter) ? value : fallback)),
  len: inContext('v', ({ meter }, value) => {
    if (typeof value === 'string') return BigInt(Buffer.byteLength(value));
    if (Array.isArray(value)) return BigInt(value.length);
    return isMap(value) ? BigInt(entriesOf(value, meter).length) : fail(`${typeOf(value)} has no length`);
  }),
  index: takes('v*', (value, ...keys) => keys.reduce(itemOf, value)),
  slice: inContext('v*', ({ meter }, value, ...places) => {
    const [from = 0, to] = places.map(placeOf);
    if (typeof value === 'string') return bytesOf(value, from, to);
    if (!Array.isArray(value)) return fail(`${typeOf(value)} cannot be sliced`);
    meter.spend(value.length);
    return sliced(value, from, to);
  }),
  fromJson: takes('s', fromJson),

  print: inContext('*', ({ meter }, ...values) => print(values, meter)),
  println: inContext(
    '*',
    ({ meter }, ...values) => `${values.map((value) => textOf(value, meter)).join(' ')}\n`,
  ),
  printf: inContext('s*', ({ meter }, format, ...values) => printf(format, values, meter)),

  contains: takes('ss', (part, text) => text.includes(part)),
  hasPrefix: takes('ss', (part, text) => text.startsWith(part)),
  hasSuffix: takes('ss', (part, text) => text.endsWith(part)),
  lower,
  upper: takes('s', upper),
  title: takes('s', (text) => text.replace(/(?<=^|\s|[^\w\P{ASCII}])\p{Ll}/gu, upper)),
  trim,
  trimAll: takes('ss', (cutset, text) => trimmed(text, cutset)),
  trimPrefix: takes('ss', (prefix, text) => withoutPrefix(text, prefix)),
  trimSuffix: takes('ss', (suffix, text) => withoutSuffix(text, suffix)),
  trunc: takes('is', (count, text) => {
    const size = Buffer.byteLength(text);
    return count < 0 ? bytesOf(text, Math.max(0, size + count)) : bytesOf(text, 0, Math.min(size, count));
  }),
  substr: takes('iis', (from, to, text) => {
    const isToEnd = from >= 0 && (to < 0 || to > Buffer.byteLength(text));
    return bytesOf(text, Math.max(0, from), isToEnd ? undefined : to);
  }),
  replace: inContext('sss', ({ meter }, old, fresh, text) => replaced(text, old, fresh, -1, meter)),
  repeat: inContext('is', ({ meter }, count, text) => repeated(text, count, meter)),
  indent: inContext('is', ({ meter }, count, text) => indented(count, text, meter).slice(1)),
  nindent: inContext('is', ({ meter }, count, text) => indented(count, text, meter)),
  alignLeft: inContext('is', ({ meter }, width, text) => aligned(width, text, true, meter)),
  alignRight: inContext('is', ({ meter }, width, text) => aligned(width, text, false, meter)),
  b64enc: takes('s', (text) => Buffer.from(text).toString('base64')),
  b64dec: takes('s', base64Decoded),
  urlencode: takes('s', urlEncoded),
  urldecode: takes('s', urlDecoded),

  // Loki's older names, which take the text first.
  ToLower: lower,
  ToUpper: takes('s', upper),
  TrimSpace: trim,
  Trim: takes('ss', (text, cutset) => trimmed(text, cutset)),
  TrimLeft: takes('ss', (text, cutset) => trimmed(text, cutset, 'left')),
  TrimRight: takes('ss', (text, cutset) => trimmed(text, cutset, 'right')),
  TrimPrefix: takes('ss', withoutPrefix),
  TrimSuffix: takes('ss', withoutSuffix),
  Replace: inContext('sssi', ({ meter }, text, old, fresh, most) => replaced(text, old, fresh, most, meter)),

  count: inContext('es', ({ meter }, expression, text) =>
    BigInt([...matchesOf(expression, text, meter)].length),
  ),
  regexReplaceAll: inContext('ess', ({ meter }, expression, text, replacement) =>
    replaceMatches(expression, text, meter, (match) => expanded(replacement, match, meter)),
  ),
  regexReplaceAllLiteral: inContext('ess', ({ meter }, expression, text, replacement) =>
    replaceMatches(expression, text, meter, () => replacement),
  ),

  int: takes('v', toInteger),
  float64: takes('v', toFloat),
  bytes: takes('s', (text) => UNITS.bytes(text) ?? fail('the text is not a size')),
  duration,
  duration_seconds: duration,
  add: takes('v*', onIntegers(INTEGERS.add)),
  sub: takes('vv', onIntegers(INTEGERS.subtract)),
  mul: takes('v*', onIntegers(INTEGERS.multiply)),
  div: takes('vv', onIntegers(INTEGERS.divide)),
  mod: takes('vv', onIntegers(INTEGERS.remainder)),
  max: takes('v*', onIntegers(INTEGERS.max)),
  min: takes('v*', onIntegers(INTEGERS.min)),
  addf: takes('v*', onDecimals(DECIMALS.add)),
  subf: takes('v*', onDecimals(DECIMALS.subtract)),
  mulf: takes('v*', onDecimals(DECIMALS.multiply)),
  divf: takes('v*', onDecimals(DECIMALS.divide)),
  maxf: takes('v*', (...values) => Math.max(...values.map(toFloat))),
  minf: takes('v*', (...values) => Math.min(...values.map(toFloat))),
  ceil: takes('v', (value) => Math.ceil(toFloat(value))),
  floor: takes('v', (value) => Math.floor(toFloat(value))),
  round: takes('vi*', (value, places, ...from) => round(value, places, from[0])),

  now: takes('', now),
  date: takes('sv', (layout, time) => timeOf(time).format(layout)),
  unixEpoch: takes('t', ({ nanos }) => String(nanos / 1_000_000_000n)),
  unixEpochMillis: takes('t', ({ nanos }) => String(nanos / 1_000_000n)),
  unixEpochNanos: takes('t', ({ nanos }) => String(nanos)),
  unixToTime: takes('s', (text) => {
    const unit = /^\d+$/.test(text) ? EPOCH_NANOS[text.length] : undefined;
    return unit === undefined ? fail('the text is not a time since 1970') : new Time(BigInt(text) * unit);
  }),
};
