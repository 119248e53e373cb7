// Times as people and programs write them. Date.parse is not used: it accepts February 30, and reads "error 5" as a date.
import { parseDurationMs } from './duration.ts';

/** The zone of a date or time that names none. */
export type Zone = 'utc' | 'local';

const DATE_TIME =
  /^(\d{4})[-/](\d\d)[-/](\d\d)(?:[Tt ](\d\d):(\d\d)(?::(\d\d)(?:[.,](\d{1,12}))?)? ?([Zz]|UTC|[+-]\d\d(?::?\d\d)?)?)?$/;
const COMPACT_DATE = /^((?:19|20)\d\d)(\d\d)(\d\d)$/;
/** Seconds, milliseconds, microseconds or nanoseconds, of the years 2001 to 2286. */
const EPOCH = /^[1-9]\d{9}(?:\d{3}){0,3}(?:\.\d+)?$/;
const EPOCH_SECONDS_DIGITS = 10;
const EPOCH_MS_DIGITS = 13;
const MINUTE_MS = 60_000;

/** Milliseconds since 1970 of a count of seconds or of smaller units, which the number of digits tells apart. Null for anything else. */
export function epochMs(text: string): number | null {
  if (!EPOCH.test(text)) return null;
  if (text.length === EPOCH_MS_DIGITS && text[EPOCH_SECONDS_DIGITS] !== '.') return Number(text);
  return Number(text.replace('.', '').slice(0, EPOCH_MS_DIGITS).padEnd(EPOCH_MS_DIGITS, '0'));
}

/** Milliseconds since 1970 of a date with an optional time and zone. NaN if there is no such day or time, null for other text. */
export function dateMs(text: string, zone: Zone): number | null {
  const parts = DATE_TIME.exec(text);
  if (parts === null) return null;
  const at = (index: number): number => Number(parts[index] ?? 0);
  const [year, month, day, hour, minute, second] = [at(1), at(2) - 1, at(3), at(4), at(5), at(6)];
  const isDay = year >= 1000 && month >= 0 && month < 12 && day >= 1 && day <= daysIn(year, month);
  // 24:00 is the end of the day, and 60 is a leap second.
  const isHour = hour < 24 || (hour === 24 && minute + second + at(7) === 0);
  if (!isDay || !isHour || minute > 59 || second > 60) return Number.NaN;
  const ms = Number((parts[7] ?? '').slice(0, 3).padEnd(3, '0'));
  if (parts[8] === undefined && zone === 'local')
    return new Date(year, month, day, hour, minute, second, ms).getTime();
  return Date.UTC(year, month, day, hour, minute, second, ms) - offsetMs(parts[8] ?? 'Z');
}

const daysIn = (year: number, month: number): number =>
  (Date.UTC(year, month + 1) - Date.UTC(year, month)) / (24 * 60 * MINUTE_MS);

function offsetMs(zone: string): number {
  if (zone[0] !== '+' && zone[0] !== '-') return 0;
  const hours = Number(zone.slice(1, 3));
  const minutes = zone.length > 3 ? Number(zone.slice(-2)) : 0;
  if (hours > 23 || minutes > 59) return Number.NaN;
  return (zone[0] === '-' ? -1 : 1) * (60 * hours + minutes) * MINUTE_MS;
}

export interface MomentOptions {
  readonly nowMs: number;
  readonly zone: Zone;
  /** A number that is neither a date nor a time since 1970 is an age in seconds. Otherwise only 0 is taken, as 1970. */
  readonly bareSeconds?: boolean;
}

/** `problem` begins in lower case and has no full stop. */
export type Moment = { readonly ms: number } | { readonly problem: string };

/** A time that a user gives: `now`, an age, a date with or without time and zone, or a time since 1970. Never before 1970. */
export function parseMoment(text: string, { nowMs, zone, bareSeconds = false }: MomentOptions): Moment {
  if (text === 'now') return { ms: nowMs };
  const ms = epochMs(text) ?? dateMs(text.replace(COMPACT_DATE, '$1-$2-$3'), zone);
  if (ms !== null && !Number.isNaN(ms)) return { ms: Math.max(0, ms) };
  const isNumber = /^\d+$/.test(text);
  // Kibana and Grafana write an age as now-15m.
  const age = text.replace(/^now-(?=[\d.]+[a-z])/, '');
  const ageMs = parseDurationMs(isNumber && bareSeconds ? `${age}s` : age);
  if (ageMs !== null) return { ms: Math.max(0, Math.round(nowMs - ageMs)) };
  if (Number.isNaN(ms)) return { problem: 'there is no such date or time' };
  if (text === '0') return { ms: 0 };
  if (isNumber)
    return {
      problem: 'a time since 1970 has 10 digits (seconds) or 13 (milliseconds), and an age has a unit',
    };
  if (/:\d\d(\.\d+)? \d\d:?\d\d$/.test(text))
    return { problem: 'the zone has no sign; in a URL, + is written as %2B' };
  return { problem: 'expected an age such as 10m, or a date such as 2026-01-31 or 2026-01-31T12:00:00Z' };
}
