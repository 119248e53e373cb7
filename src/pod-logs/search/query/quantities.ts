// Reads a value as a number, a duration or a size. Ranges and statistics share these rules.
import { UNITS_MS } from '../../../common/lib/duration.ts';
import { bytesPer } from '../../../common/lib/units.ts';

export interface Quantity {
  readonly kind: 'number' | 'duration' | 'size';
  /** Milliseconds of a duration, bytes of a size. Always finite. */
  readonly value: number;
}

export const NUMBER = /^-?\d+(?:\.\d+)?(?:[eE][+-]?\d+)?$/;
const QUANTITY_CHARS_MAX = 64;

const unitsOf = (spellings: Readonly<Record<string, number>>): ReadonlyMap<string, number> =>
  new Map(Object.entries(spellings).flatMap(([all, factor]) => all.split(' ').map((one) => [one, factor])));

const DURATIONS_MS = unitsOf({
  'ns nsec nanos nanosecond nanoseconds': UNITS_MS.ns,
  'us \u00b5s \u03bcs usec micros microsecond microseconds': UNITS_MS.us,
  'ms msec msecs millis millisecond milliseconds': UNITS_MS.ms,
  's sec secs second seconds': UNITS_MS.s,
  'm min mins minute minutes': UNITS_MS.m,
  'h hr hrs hour hours': UNITS_MS.h,
  'd day days': UNITS_MS.d,
  'w week weeks': UNITS_MS.w,
});

const SIZES_BYTES = unitsOf({
  'b byte bytes': 1,
  ...Object.fromEntries(
    [...'kmgtp'].flatMap((prefix) => [
      [`${prefix} ${prefix}b`, bytesPer(prefix, false)],
      [`${prefix}i ${prefix}ib`, bytesPer(prefix, true)],
    ]),
  ),
});

/** Without the rounding, 1.1s would be more than 1100ms. */
function quantity(kind: Quantity['kind'], value: number): Quantity | null {
  if (!Number.isFinite(value)) return null;
  return { kind, value: Number.isInteger(value) ? value : Number(value.toPrecision(15)) };
}

function withUnit(amount: number, unit: string): Quantity | null {
  // As in Kubernetes, M is mega. The lower case is minutes.
  const factorMs = unit === 'M' ? undefined : DURATIONS_MS.get(unit.toLowerCase());
  if (factorMs !== undefined) return quantity('duration', amount * factorMs);
  const factorBytes = SIZES_BYTES.get(unit.toLowerCase());
  if (factorBytes !== undefined) return quantity('size', amount * factorBytes);
  return unit === '%' ? quantity('number', amount) : null;
}

/** Logfmt in prose leaves the comma of `took=12ms, size=3KB` on the value. */
const WITH_UNIT = /^([+-]?(?:\d+\.?\d*|\.\d+)(?:[eE][+-]?\d+)?) ?([A-Za-z\u00b5\u03bc%]*)[,;]?$/;
/** Go's 1h2m3.5s. */
const PARTS = /^-?(?:\d+(?:\.\d+)? ?[a-z\u00b5\u03bc]+ ?){2,}$/;
/** Days, hours, minutes and seconds: ISO 8601 as Java writes it, and the clock of .NET and Python. */
const SPANS = [
  /^P(?=.*\d)(?:(\d+)D)?(?:T(?:(\d+)H)?(?:(\d+)M)?(?:(\d+(?:\.\d+)?)S)?)?$/,
  /^(?:(\d+)\.)?(\d+):([0-5]\d):([0-5]\d(?:\.\d+)?)$/,
];

function durationOf(text: string): Quantity | null {
  if (PARTS.test(text)) {
    let sumMs = 0;
    for (const [, amount, unit = ''] of text.matchAll(/([\d.]+) ?([^\d ]+)/g))
      sumMs += Number(amount) * (DURATIONS_MS.get(unit) ?? Number.NaN);
    return quantity('duration', text[0] === '-' ? -sumMs : sumMs);
  }
  for (const span of SPANS) {
    const [whole, days = 0, hours = 0, minutes = 0, seconds = 0] = span.exec(text) ?? [];
    if (whole === undefined) continue;
    const wholeMinutes = 60 * (24 * Number(days) + Number(hours)) + Number(minutes);
    return quantity('duration', 60_000 * wholeMinutes + 1000 * Number(seconds));
  }
  return null;
}

/** Reads `12`, `1.5s`, `1h30m`, `PT2S`, `00:00:02`, `20MB` or `3 KiB`. Null for anything else. */
export function quantityOf(text: string): Quantity | null {
  if (text.length > QUANTITY_CHARS_MAX || !/^[\d.P+-]/.test(text)) return null;
  if (/^\d+$/.test(text)) return { kind: 'number', value: Number(text) };
  const [, amount, unit] = WITH_UNIT.exec(text) ?? [];
  if (amount === undefined) return durationOf(text);
  if (unit) return withUnit(Number(amount), unit);
  return Number.isFinite(Number(amount)) ? { kind: 'number', value: Number(amount) } : null;
}

/** The unit that a name such as `duration_ms` or `heapMB` gives to the plain numbers in its field. */
export function unitOfField(name: string): Quantity | null {
  const [, unit = ''] = /(?:^|[._-]|(?<=[a-z])(?=[A-Z]))([A-Z]?[a-z]+|[A-Z]+|[KMGT]iB)$/.exec(name) ?? [];
  // `latency_min` is a minimum.
  return unit.length < 2 || unit.toLowerCase() === 'min' ? null : withUnit(1, unit);
}
