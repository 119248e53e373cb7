// Formats numbers, times and JSON for people.

const whole = new Intl.NumberFormat('en', { maximumFractionDigits: 0 });
const UNITS = ['B', 'kB', 'MB', 'GB', 'TB'];
const short = new Intl.NumberFormat('en', { notation: 'compact', maximumSignificantDigits: 3 });
const precise = new Intl.NumberFormat('en', { maximumSignificantDigits: 3 });

/** @param {number | null | undefined} value */
export const count = (value) => (value === null || value === undefined ? '–' : whole.format(value));
/** @param {number} value */
export const records = (value) => `${count(value)} ${value === 1 ? 'record' : 'records'}`;
/** @param {number} value */
export const rate = (value) => `${value < 10 ? Math.round(value * 10) / 10 : whole.format(value)}/s`;

/** @param {number} value */
function size(value) {
  let unit = 0;
  let amount = value;
  while (amount >= 1000 && unit < UNITS.length - 1) {
    amount /= 1000;
    unit += 1;
  }
  return `${amount < 10 && unit > 0 ? amount.toFixed(1) : amount.toFixed(0)} ${UNITS[unit]}`;
}
/** @param {number} value */
export const bytes = (value) => `${size(value)}/s`;

/** @param {number} value */
export function milliseconds(value) {
  if (value < 0.995) return `${whole.format(value * 1000)} µs`;
  if (value < 1000) return `${value < 10 ? value.toFixed(1) : value.toFixed(0)} ms`;
  return `${(value / 1000).toFixed(1)} s`;
}

/** @param {number} value */
export const compact = (value) => short.format(value);

/** @type {readonly [ms: number, name: string][]} */
const TIME_UNITS = [
  [86_400_000, 'd'],
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1000, 's'],
  [1, 'ms'],
];
/** A length of time in its largest unit. @param {number} ms */
export function span(ms) {
  const [unitMs, name] = TIME_UNITS.find(([one]) => ms >= one) ?? [0.001, 'µs'];
  return `${precise.format(ms / unitMs)} ${name}`;
}

/** A statistic. @param {number} value @param {string | null} unit As the API names it. @returns {string} */
export function measure(value, unit) {
  if (value <= 0) return value === 0 ? '0' : `-${measure(-value, unit)}`;
  if (unit === 'ms') return span(value);
  if (unit === 'bytes') return size(value);
  return (value < 100 ? precise : whole).format(value);
}

const localOffsets = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' });
const dayOfYear = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short', timeZone: 'UTC' });
let isUtc = false;
/** Chooses the zone of all times below: UTC, or the browser's. @param {boolean} wanted */
export function useUtc(wanted) {
  isUtc = wanted;
}
/** The zone in which the page shows this time, such as UTC+1. @param {number} ms */
export function zone(ms) {
  if (isUtc) return 'UTC';
  const name = localOffsets.formatToParts(ms).find(({ type }) => type === 'timeZoneName')?.value ?? '';
  return name.replace('GMT', 'UTC').replace(/\+0$/, '');
}
/** A date whose UTC parts are those of this time in the chosen zone. @param {number} ms */
export const shifted = (ms) => new Date(isUtc ? ms : ms - new Date(ms).getTimezoneOffset() * 60_000);

/** @param {number} value */
const two = (value) => String(value).padStart(2, '0');
/** @param {number} ms */
export function clock(ms) {
  const date = shifted(ms);
  return `${two(date.getUTCHours())}:${two(date.getUTCMinutes())}:${two(date.getUTCSeconds())}`;
}
/** @param {number} ms */
export const clockMs = (ms) => `${clock(ms)}.${String(new Date(ms).getMilliseconds()).padStart(3, '0')}`;
/** @param {number} ms */
function day(ms) {
  const date = shifted(ms);
  return `${date.getUTCFullYear()}-${two(date.getUTCMonth() + 1)}-${two(date.getUTCDate())}`;
}
/** @param {number} ms */
const isToday = (ms) => day(ms) === day(Date.now());
/** With the date, unless it is today. @param {number} ms */
export const moment = (ms) => (isToday(ms) ? clock(ms) : `${day(ms)} ${clock(ms)}`);
/** @param {number} ms */
export const momentMs = (ms) => `${moment(ms)}${clockMs(ms).slice(-4)}`;
/** @param {number} ms */
export const exactMoment = (ms) => `${momentMs(ms)} ${zone(ms)}`;
/** For narrow columns: the time if it is today, else the day and the minute. @param {number} ms */
export const shortMoment = (ms) =>
  isToday(ms) ? clock(ms) : `${dayOfYear.format(shifted(ms))} ${clock(ms).slice(0, 5)}`;

/** A label on an axis whose labels are `stepMs` apart. @param {number} ms @param {number} stepMs */
export function tick(ms, stepMs) {
  const date = shifted(ms);
  if (stepMs >= 86_400_000) return `${dayOfYear.format(date)} ${date.getUTCFullYear()}`;
  if (stepMs < 60_000) return stepMs < 1000 ? clockMs(ms) : clock(ms);
  return `${isToday(ms) ? '' : `${dayOfYear.format(date)} `}${clock(ms).slice(0, 5)}`;
}

/**
 * Indents a JSON object or array; null if the text is neither. Works on the text, since parsing and printing would change long numbers
 * and the order of keys.
 * @param {string | null | undefined} text
 */
export function laidOut(text) {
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
