// Formats numbers and times for people.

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

/** @param {number} value */
const two = (value) => String(value).padStart(2, '0');
/** @param {number} ms */
export function clock(ms) {
  const date = new Date(ms);
  return `${two(date.getHours())}:${two(date.getMinutes())}:${two(date.getSeconds())}`;
}
/** @param {number} ms */
export const clockMs = (ms) => `${clock(ms)}.${String(new Date(ms).getMilliseconds()).padStart(3, '0')}`;
/** @param {Date} date */
const isToday = (date) => date.toDateString() === new Date().toDateString();
/** With the date, unless it is today. @param {number} ms */
export function moment(ms) {
  const date = new Date(ms);
  const day = `${date.getFullYear()}-${two(date.getMonth() + 1)}-${two(date.getDate())}`;
  return isToday(date) ? clock(ms) : `${day} ${clock(ms)}`;
}
const offsets = new Intl.DateTimeFormat('en', { timeZoneName: 'shortOffset' });
/** The zone in which the page shows this time, such as UTC+1. @param {number} ms */
export function zone(ms) {
  const name = offsets.formatToParts(ms).find(({ type }) => type === 'timeZoneName')?.value ?? '';
  return name.replace('GMT', 'UTC').replace(/\+0$/, '');
}
/** @param {number} ms */
export const momentMs = (ms) => `${moment(ms)}${clockMs(ms).slice(-4)}`;
/** @param {number} ms */
export const exactMoment = (ms) => `${momentMs(ms)} ${zone(ms)}`;
const dayOfYear = new Intl.DateTimeFormat('en-GB', { day: 'numeric', month: 'short' });
/** For narrow columns: the time if it is today, else the day and the minute. @param {number} ms */
export function shortMoment(ms) {
  const date = new Date(ms);
  return isToday(date) ? clock(ms) : `${dayOfYear.format(date)} ${clock(ms).slice(0, 5)}`;
}

/** A label on an axis whose labels are `stepMs` apart. @param {number} ms @param {number} stepMs */
export function tick(ms, stepMs) {
  const date = new Date(ms);
  const day = dayOfYear.format(date);
  if (stepMs >= 86_400_000) return `${day} ${date.getFullYear()}`;
  if (stepMs < 60_000) return stepMs < 1000 ? clockMs(ms) : clock(ms);
  return `${isToday(date) ? '' : `${day} `}${clock(ms).slice(0, 5)}`;
}
