// Formats numbers, times and JSON for people.
import { UNITS_MS } from '../../common/lib/duration.ts';
import { isUtc } from './address.ts';

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const precise = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

export const count = (value: number | null | undefined) =>
  value === null || value === undefined ? '–' : whole.format(value);
/** Such as "1 line" and "2 lines". */
export const counted = (value: number, one: string, many = `${one}s`): string =>
  `${count(value)} ${value === 1 ? one : many}`;
export const rate = (value: number) => `${value < 10 ? Math.round(value * 10) / 10 : whole.format(value)}/s`;

export function size(value: number) {
  let unit = 0;
  let amount = value;
  while (amount >= 1000 && unit < UNITS.length - 1) {
    amount /= 1000;
    unit += 1;
  }
  return `${amount < 10 && unit > 0 ? amount.toFixed(1) : amount.toFixed(0)} ${UNITS[unit]}`;
}
export const bytes = (value: number) => `${size(value)}/s`;

export function milliseconds(value: number) {
  if (value < 0.995) return `${whole.format(value * 1000)} µs`;
  if (value < 1000) return `${value < 10 ? value.toFixed(1) : value.toFixed(0)} ms`;
  return `${(value / 1000).toFixed(1)} s`;
}

export const compact = (value: number) => short.format(value);

const TIME_UNITS: readonly [ms: number, name: string][] = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1000, 's'],
  [1, 'ms'],
];
/** A length of time in its largest unit. */
export function span(ms: number) {
  const [unitMs, name] = TIME_UNITS.find(([one]) => ms >= one) ?? [0.001, 'µs'];
  return `${precise.format(ms / unitMs)} ${name}`;
}

/** A statistic. `unit`: as the API names it. */
export function measure(value: number, unit: string | null): string {
  if (value <= 0) return value === 0 ? '0' : `-${measure(-value, unit)}`;
  if (unit === 'ms') return span(value);
  if (unit === 'bytes') return size(value);
  return (value < 100 ? precise : whole).format(value);
}

const localOffsets = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' });
const dayOfYear = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', timeZone: 'UTC' });

/** The zone in which the web UI shows this time, such as UTC+1. */
export function zone(ms: number): string {
  if (isUtc.value) return 'UTC';
  const name = localOffsets.formatToParts(ms).find(({ type }) => type === 'timeZoneName')?.value ?? '';
  return name.replace('GMT', 'UTC').replace(/\+0$/, '');
}
/** The zone of a period, or both if the clocks change in it. */
export const zones = (fromMs: number, toMs: number): string =>
  [...new Set([zone(fromMs), zone(toMs)])].join(' and ');

const offsetMsAt = (ms: number): number => (isUtc.value ? 0 : -new Date(ms).getTimezoneOffset() * 60_000);
/** A date whose UTC parts are those of this time in the chosen zone. */
const shifted = (ms: number): Date => new Date(ms + offsetMsAt(ms));

/** Whether the clocks show this time twice, because they are set back. */
function isAmbiguous(ms: number): boolean {
  const own = offsetMsAt(ms);
  return [ms - UNITS_MS.d, ms + UNITS_MS.d]
    .map(offsetMsAt)
    .some((other) => other !== own && offsetMsAt(ms + own - other) === other);
}
const unambiguous = (text: string, ms: number): string => (isAmbiguous(ms) ? `${text} ${zone(ms)}` : text);

/** For the fields From and To, which must read the same instant from it. */
export function fieldTime(ms: number, showsZone = false): string {
  const text = shifted(ms)
    .toISOString()
    .replace('T', ' ')
    .replace(/(?:\.000)?Z$/, '');
  return showsZone ? `${text} ${zone(ms)}` : unambiguous(text, ms);
}

const two = (value: number) => String(value).padStart(2, '0');
export function clock(ms: number) {
  const date = shifted(ms);
  return `${two(date.getUTCHours())}:${two(date.getUTCMinutes())}:${two(date.getUTCSeconds())}`;
}
const clockMs = (ms: number) => `${clock(ms)}.${String(new Date(ms).getMilliseconds()).padStart(3, '0')}`;
function day(ms: number) {
  const date = shifted(ms);
  return `${date.getUTCFullYear()}-${two(date.getUTCMonth() + 1)}-${two(date.getUTCDate())}`;
}
const isToday = (ms: number) => day(ms) === day(Date.now());
const dated = (ms: number, time: string): string => (isToday(ms) ? time : `${day(ms)} ${time}`);
/** With the date, unless it is today. */
export const moment = (ms: number): string => unambiguous(dated(ms, clock(ms)), ms);
export const momentMs = (ms: number): string => unambiguous(dated(ms, clockMs(ms)), ms);
export const exactMoment = (ms: number): string => `${dated(ms, clockMs(ms))} ${zone(ms)}`;
/** For narrow columns: the time if it is today, else the day and the minute. */
export const shortMoment = (ms: number): string =>
  unambiguous(isToday(ms) ? clock(ms) : `${dayOfYear.format(shifted(ms))} ${clock(ms).slice(0, 5)}`, ms);

export function periodText(fromMs: number, toMs: number): string {
  const [from, to] = [fromMs, toMs].map((ms) => dated(ms, clock(ms)));
  return `${from}${zone(fromMs) === zone(toMs) ? '' : ` ${zone(fromMs)}`} – ${to} ${zone(toMs)}`;
}

/** A label on an axis whose labels are `stepMs` apart. */
export function tick(ms: number, stepMs: number): string {
  const date = shifted(ms);
  if (stepMs >= UNITS_MS.d) return `${dayOfYear.format(date)} ${date.getUTCFullYear()}`;
  const time = stepMs < 1000 ? clockMs(ms) : clock(ms).slice(0, stepMs < UNITS_MS.m ? 8 : 5);
  // A label has no room for both the day and the offset.
  if (isAmbiguous(ms)) return `${time} ${zone(ms).replace(/^UTC(?=.)/, '')}`;
  return stepMs < UNITS_MS.m || isToday(ms) ? time : `${dayOfYear.format(date)} ${time}`;
}

/**
 * Indents a JSON object or array; null if the text is neither. Works on the text, since parsing and printing would change long numbers
 * and the order of keys.
 */
export function laidOut(text: string | null | undefined) {
  if (typeof text !== 'string') return null;
  try {
    const parsed = JSON.parse(text);
    if (parsed === null || typeof parsed !== 'object') return null;
  } catch {
    return null;
  }
  const tokens = text.match(/"(?:[^"\\]|\\.)*"|[[\]{},:]|[^\s[\]{},:"]+/g) ?? [];
  let depth = 0;
  const line = () => `\n${'  '.repeat(depth)}`;
  return tokens
    .map((token, at) => {
      const before = tokens[at - 1];
      if (token === '}' || token === ']') {
        depth -= 1;
        return before === '{' || before === '[' ? token : line() + token;
      }
      const start = before === '{' || before === '[' || before === ',' ? line() : '';
      if (token === '{' || token === '[') depth += 1;
      return start + (token === ':' ? ': ' : token);
    })
    .join('');
}
