// How programs write a time, and what is assumed where they leave out the year, the date or the zone.
import { dateMs, epochMs } from '../../../common/lib/moments.ts';
import { AHEAD_MS_MAX } from '../protocol/types.ts';
import { ANY_ZONE, ZONE, zonedMs } from './zones.ts';

/** What is known besides the text. */
export interface Surroundings {
  /** The time of the line's wrapping, or else of its record. */
  readonly nearMs: number;
  /** The topic's zone, for times that name none. */
  readonly zone: string | null;
}

/** The named groups of a match. */
export type Groups = Readonly<Record<string, string | undefined>>;

/** The groups that make up a time. */
export const TIME_PARTS = 'year month day hour minute second fraction millis half zone'.split(' ');

const MONTHS = 'jan feb mar apr may jun jul aug sep oct nov dec'.split(' ');
const MONTH = '(?<month>[A-Z][A-Za-z]{2,8})';
const WEEKDAY = '(?:(?:Mon|Tue|Wed|Thu|Fri|Sat|Sun)[a-z]{0,6},? )?';
const FRACTION = String.raw`(?:[.,](?<fraction>\d{1,12})|:(?<millis>\d{1,3}))?(?!\d)`;
export const CLOCK = String.raw`(?<hour>\d\d?):(?<minute>\d\d?):(?<second>\d\d?)${FRACTION}(?: ?(?<half>[AP]M)\b)?`;
const ZONED = `${CLOCK}${ZONE}`;

interface Spelling {
  readonly pattern: RegExp;
  /** What the groups a, b and c may mean. */
  readonly orders?: readonly string[];
  /** The first order is the usual one. Otherwise an ambiguous date is none. */
  readonly hasUsualOrder?: boolean;
}

const spelling = (source: string, more: Omit<Spelling, 'pattern'> = {}): Spelling => ({
  pattern: new RegExp(source, 'y'),
  ...more,
});

const SPELLINGS: readonly Spelling[] = [
  // 2026-01-31T12:00:00Z, 2026/01/31 12:00:00
  spelling(String.raw`(?<year>\d{4})[-/.](?<month>\d\d?)[-/.](?<day>\d\d?)(?:[T_-]|,? {1,2})${ZONED}`),
  // Jan 31 12:00:00, Sat Jan 31 12:00:00 2026, Jan 31, 2026 12:00:00 PM
  spelling(
    String.raw`${WEEKDAY}${MONTH} {1,2}(?<day>\d\d?),? (?:(?<year>\d{4}),? )?${ZONED}(?: (?<lastYear>(?:19|20)\d\d)(?![^\s\]:]))?`,
  ),
  // 31/Jan/2026:12:00:00 +0000, 31-Jan-2026 12:00:00 UTC, Sat, 31 Jan 2026 12:00:00 GMT
  spelling(String.raw`${WEEKDAY}(?<day>\d\d?)[-/ ]${MONTH}(?:[-/ ](?<year>\d{4}))?[: ]${ZONED}`),
  // 20260131-12:00:00:000, 260131 120000, 20260131T120000Z
  spelling(String.raw`(?<year>(?:20)?\d\d)(?<month>\d\d)(?<day>\d\d)(?:[T-]| {1,2})${ZONED}`),
  spelling(
    String.raw`(?<year>(?:20)?\d\d)(?<month>\d\d)(?<day>\d\d)[T ](?<hour>\d\d)(?<minute>\d\d)(?<second>\d\d)${FRACTION}${ZONE}`,
  ),
  // 31.01.2026 12:00:00, 01/31/2026 12:00:00, 26/01/31 12:00:00, 01-31 12:00:00
  spelling(String.raw`(?<day>\d\d?)\.(?<month>\d\d?)\.(?<year>\d{4}),? ${ZONED}`),
  spelling(String.raw`(?<a>\d\d?)[-/](?<b>\d\d?)[-/](?<c>\d{4})(?:,| -)? ${ZONED}`, {
    orders: ['dmy', 'mdy'],
  }),
  spelling(String.raw`(?<a>\d\d)[-/.](?<b>\d\d)[-/.](?<c>\d\d) ${ZONED}`, {
    orders: ['ymd', 'dmy', 'mdy'],
    hasUsualOrder: true,
  }),
  spelling(String.raw`(?<a>\d\d)[-/.](?<b>\d\d) ${ZONED}`, { orders: ['md', 'dm'], hasUsualOrder: true }),
  spelling(ZONED),
];

const DAY_MS = 86_400_000;
const ZONE_STEP_MS = 30 * 60_000;
const ZONE_MAX_MS = 14 * 60 * 60_000;
const SHIPPING_MS = 10_000;
/** Between two leap years. */
const YEARS_BACK_MAX = 8;

/** Python and Go write local time without a zone. If the line was stored just after that time in some zone, it is that zone. */
function localMs(wallMs: number, { nearMs, zone }: Surroundings): number {
  if (zone !== null) return zonedMs(wallMs, zone) ?? wallMs;
  const zoneMs = Math.round((wallMs - nearMs) / ZONE_STEP_MS) * ZONE_STEP_MS;
  const isLocal = Math.abs(zoneMs) <= ZONE_MAX_MS && Math.abs(wallMs - zoneMs - nearMs) <= SHIPPING_MS;
  return isLocal ? wallMs - zoneMs : wallMs;
}

/** Milliseconds since midnight, or NaN. 60 is a leap second. */
function clockMs({ hour, minute = '0', second = '0', fraction = '', millis, half }: Groups): number {
  const hours = half ? (Number(hour) % 12) + (/^p/i.test(half) ? 12 : 0) : Number(hour);
  const [minutes, seconds] = [Number(minute), Number(second)];
  const ms = Number(millis ?? fraction.slice(0, 3).padEnd(3, '0'));
  const isValid = hours < 24 && minutes < 60 && seconds <= 60 && ms < 1000;
  return isValid ? Math.round(1000 * (60 * (60 * hours + minutes) + seconds) + ms) : Number.NaN;
}

/** Midnight in UTC, or NaN if there is no such day. */
function dayMs(year: number, month: string, day: string): number {
  const index = MONTHS.indexOf(month.slice(0, 3).toLowerCase());
  const monthIndex = index >= 0 ? index : Number(month) - 1;
  const ms = Date.UTC(year, monthIndex, Number(day));
  return new Date(ms).getUTCMonth() === monthIndex && Number(day) <= 31 && year <= 9999 ? ms : Number.NaN;
}

/** The time that these groups describe. Without a year or date, it is the latest that is not in the future. */
export function timeOfParts(groups: Groups, around: Surroundings): number | null {
  const { month, day, zone } = groups;
  const year = groups.year ?? groups.lastYear;
  const sinceMidnightMs = clockMs(groups);
  if (Number.isNaN(sinceMidnightMs)) return null;
  const on = (midnightMs: number): number => {
    const wallMs = midnightMs + sinceMidnightMs;
    return (zone ? zonedMs(wallMs, zone) : null) ?? localMs(wallMs, around);
  };
  let ms = Number.NaN;
  if (month === undefined || day === undefined) {
    const tomorrowMs = DAY_MS * (Math.floor(around.nearMs / DAY_MS) + 1);
    for (let back = 0; back <= 3 && !(ms <= around.nearMs + SHIPPING_MS); back += 1)
      ms = on(tomorrowMs - back * DAY_MS);
  } else if (year === undefined) {
    const latestMs = around.nearMs + AHEAD_MS_MAX;
    const latestYear = new Date(latestMs).getUTCFullYear();
    for (let back = 0; back <= YEARS_BACK_MAX && !(ms <= latestMs); back += 1)
      ms = on(dayMs(latestYear - back, month, day));
  } else ms = on(dayMs(Number(year) + (year.length === 2 ? 2000 : 0), month, day));
  return ms >= 0 ? ms : null;
}

function timeOfMatch(
  { orders, hasUsualOrder }: Spelling,
  groups: Groups,
  around: Surroundings,
): number | null {
  if (orders === undefined) return timeOfParts(groups, around);
  const numbers = [groups.a, groups.b, groups.c];
  const readings = orders.flatMap((order) => {
    const [year, month, day] = [...'ymd'].map((part) => numbers[order.indexOf(part)]);
    const ms = timeOfParts({ ...groups, year, month, day }, around);
    return ms !== null && ms <= around.nearMs + AHEAD_MS_MAX ? [ms] : [];
  });
  const recent = readings.find((ms) => ms >= around.nearMs - 2 * DAY_MS);
  return recent ?? (hasUsualOrder || new Set(readings).size === 1 ? (readings[0] ?? null) : null);
}

export interface FoundTime {
  readonly ms: number;
  readonly end: number;
  readonly hasDate: boolean;
}

/** NaN unless all are digits. */
function digitsAt(text: string, from: number, count: number): number {
  let number = 0;
  for (let at = from; at < from + count; at += 1) {
    const digit = text.charCodeAt(at) - 0x30;
    number = digit >= 0 && digit <= 9 ? 10 * number + digit : Number.NaN;
  }
  return number;
}

/** In UTC, or followed by nothing that could be a zone. */
const USUAL = new RegExp(
  String.raw`2\d{3}-(?:0[1-9]|1[0-2])-(?:0[1-9]|[12]\d|3[01])[T ](?:[01]\d|2[0-3]):[0-5]\d:[0-5]\d(?:[.,]\d{3,9})?` +
    String.raw`(?:Z(?!\w)|(?![.,:]?\d| ?(?:[AP]M|${ANY_ZONE})))`,
  'y',
);
const SECONDS_END = '2026-01-31T12:00:00'.length;

/** The month of the last such time. `Date.UTC` takes longer than all the rest. */
let latest = { year: 0, month: 0, fromMs: 0, toMs: 0 };

/** The first spelling as most programs write it, in a fifth of the time that its groups take. */
function usualTimeAt(text: string, from: number, around: Surroundings): FoundTime | null {
  USUAL.lastIndex = from;
  if (!USUAL.test(text)) return null;
  const end = USUAL.lastIndex;
  const two = (at: number): number => digitsAt(text, from + at, 2);
  const year = digitsAt(text, from, 4);
  const month = two(5) - 1;
  const day = two(8);
  const fractionMs = end > from + SECONDS_END + 1 ? digitsAt(text, from + SECONDS_END + 1, 3) : 0;
  if (latest.year !== year || latest.month !== month)
    latest = { year, month, fromMs: Date.UTC(year, month), toMs: Date.UTC(year, month + 1) };
  const wallMs =
    latest.fromMs + (day - 1) * DAY_MS + 1000 * (60 * (60 * two(11) + two(14)) + two(17)) + fractionMs;
  if (wallMs >= latest.toMs) return null;
  return { ms: text[end - 1] === 'Z' ? wallMs : localMs(wallMs, around), end, hasDate: true };
}

/** Rules out most text at once. */
const MAY_BE_TIME = /(?:[A-Z][A-Za-z]{2,8},? {1,2}){0,2}\d/y;

/** The time that begins at `from`. */
export function timeAt(text: string, from: number, around: Surroundings): FoundTime | null {
  const usual = usualTimeAt(text, from, around);
  MAY_BE_TIME.lastIndex = from;
  if (usual !== null || !MAY_BE_TIME.test(text)) return usual;
  for (const one of SPELLINGS) {
    one.pattern.lastIndex = from;
    const groups = one.pattern.exec(text)?.groups;
    const ms = groups === undefined ? null : timeOfMatch(one, groups, around);
    if (ms !== null) return { ms, end: one.pattern.lastIndex, hasDate: one !== SPELLINGS.at(-1) };
  }
  return null;
}

const TIME_CHARS_MIN = 10;
const TIME_CHARS_MAX = 64;
const DATE_CHARS = '2026-01-31'.length;
const EPOCH_MS_DIGITS = 13;
/** Go and Java name the zone again after its offset, and Go adds its monotonic clock. */
const AFTER_VALUE = /^(?: [A-Z]{3,5}|\[[\w/+-]+\])?(?: m=\S+)?$/;

/** The time that a field's value stands for. It needs a date, since `00:00:01.5` may be a duration. */
export function timeOf(text: string, around: Surroundings): number | null {
  if (text.length < TIME_CHARS_MIN || text.length > TIME_CHARS_MAX) return null;
  const wholeMs =
    text.length === EPOCH_MS_DIGITS && text[0] !== '0' ? digitsAt(text, 0, EPOCH_MS_DIGITS) : -1;
  if (wholeMs > 0) return wholeMs;
  const usual = usualTimeAt(text, 0, around);
  if (usual?.end === text.length) return usual.ms;
  const counted = epochMs(text);
  if (counted !== null || text.length === DATE_CHARS) return counted;
  const ms = dateMs(text, 'utc');
  if (ms === null) {
    const found = timeAt(text, 0, around);
    return found?.hasDate && AFTER_VALUE.test(text.slice(found.end)) ? found.ms : null;
  }
  if (!(ms >= 0)) return null;
  return /[Zz]$|UTC$|:.*[+-]/.test(text) ? ms : Math.max(0, localMs(ms, around));
}
