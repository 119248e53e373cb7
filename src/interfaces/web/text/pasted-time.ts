// Finds the time in a text that was typed, or pasted from an alert or a line. Date.parse would accept February 30, and "error 5".

const { raw } = String;

const TEXT_CHARACTERS_MAX = 2000;
const MINUTE_MS = 60_000;
const HOUR_MS = 60 * MINUTE_MS;
const DAY_MS = 24 * HOUR_MS;
const MONTHS = 'Jan Feb Mar Apr May Jun Jul Aug Sep Oct Nov Dec'.split(' ');
/** CST and IST each mean several zones, so they count as none. */
const ZONE_HOURS: Record<string, number> = {
  Z: 0,
  UTC: 0,
  GMT: 0,
  BST: 1,
  CET: 1,
  CEST: 2,
  EET: 2,
  EEST: 3,
  JST: 9,
  KST: 9,
  EDT: -4,
  EST: -5,
  CDT: -5,
  MDT: -6,
  MST: -7,
  PDT: -7,
  PST: -8,
};

const YEAR = raw`(?<year>\d{4})`;
const MONTH_NAME = `(?<month>${MONTHS.join('|')})[a-z]{0,6}`;
const DAY = raw`(?<day>\d\d?)`;
const DATE = raw`${YEAR}[-/.](?<month>\d\d)[-/.]${DAY}`;
const OFFSET = raw`(?:UTC|GMT)?(?<sign>[+-])(?<zoneHours>[01]?\d)(?::?(?<zoneMinutes>[0-5]\d))?`;
const ZONE = raw`(?: ?\(?(?:${OFFSET}|(?<zone>${Object.keys(ZONE_HOURS).join('|')}))\b)?`;
const CLOCK = raw`(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d{1,12}))?)?(?!:?\d)(?:\s?(?<half>[AP]M|[ap]m)\b)?${ZONE}`;
const AND_CLOCK = `(?:[T:_]|,? {1,2}| at | @ | - )${CLOCK}`;

const FORMS = Object.values({
  'ISO 8601, Alertmanager and most lines': raw`(?<!\d)${DATE}${AND_CLOCK}`,
  'access logs and mail': raw`\b${DAY}[-/ ]${MONTH_NAME}(?:[-/ ]${YEAR})?${AND_CLOCK}`,
  'the command date': raw`\b${MONTH_NAME} {1,2}${DAY} ${CLOCK} (?=20)${YEAR}\b`,
  'syslog and chats': raw`\b${MONTH_NAME} {1,2}${DAY}(?:st|nd|rd|th)?(?:,? ${YEAR})?${AND_CLOCK}`,
  klog: raw`\b[IWEF](?<month>\d\d)${DAY} ${CLOCK}`,
  'seconds or smaller units since 1970': raw`(?:^|(?:time|timestamp|ts)"?[:=] ?"?)(?<epoch>[12]\d{9}(?:\d{3}){0,3}(?:\.\d+)?)\b`,
  'a day': `^${DATE}$`,
  // Elsewhere in a text, a clock may follow a date in an unknown order.
  'a time of day': raw`^\[?${CLOCK}`,
}).map((source) => new RegExp(source));

/**
 * The first time in a text, or null. NaN if the browser's zone skips that time, because its clocks are set forward. `defaults`: a time without a zone is in UTC or in the browser's zone. One
 * without a date is on the day of `dayMs`.
 */
export function timeIn(
  text: string,
  { isUtc, nowMs, dayMs = nowMs }: { isUtc: boolean; nowMs: number; dayMs?: number },
) {
  const start = text.trim().slice(0, TEXT_CHARACTERS_MAX);
  const found = FORMS.map((form) => form.exec(start)).filter((one) => one !== null);
  const parts = found.sort((one, other) => one.index - other.index)[0]?.groups;
  if (parts === undefined) return null;
  if (parts.epoch !== undefined) return Number(parts.epoch.replace('.', '').padEnd(13, '0').slice(0, 13));
  const offsetMs = offsetOf(parts) ?? (isUtc ? 0 : null);
  const ms = instantOf(parts, offsetMs, dayMs);
  if (ms === null || parts.year !== undefined) return ms;
  // Lines are from the past, so 23:50 in the morning was yesterday, and December in January was last year.
  if (parts.day === undefined) return ms > nowMs + HOUR_MS ? instantOf(parts, offsetMs, dayMs - DAY_MS) : ms;
  const year = String(new Date(dayMs).getFullYear() - 1);
  return ms > nowMs + DAY_MS ? instantOf({ ...parts, year }, offsetMs, dayMs) : ms;
}

function offsetOf({ zone, sign, zoneHours, zoneMinutes = '0' }: Record<string, string>) {
  if (zone !== undefined) return (ZONE_HOURS[zone] ?? 0) * HOUR_MS;
  if (sign === undefined) return null;
  return (sign === '-' ? -1 : 1) * (Number(zoneHours) * HOUR_MS + Number(zoneMinutes) * MINUTE_MS);
}

/** `month`: a name or a number. */
const monthIndexOf = (month: string) => (MONTHS.includes(month) ? MONTHS.indexOf(month) : Number(month) - 1);

/** Null if there is no such day or time. `offsetMs`: null for the browser's zone. */
function instantOf(parts: Record<string, string>, offsetMs: number | null, dayMs: number) {
  const today = new Date(dayMs + (offsetMs ?? -new Date(dayMs).getTimezoneOffset() * MINUTE_MS));
  const year = Number(parts.year ?? today.getUTCFullYear());
  const month = parts.month === undefined ? today.getUTCMonth() : monthIndexOf(parts.month);
  const day = Number(parts.day ?? today.getUTCDate());
  let hour = Number(parts.hour ?? 0);
  const minute = Number(parts.minute ?? 0);
  const second = Number(parts.second ?? 0);
  const ms = Number((parts.fraction ?? '').padEnd(3, '0').slice(0, 3));
  const isDay = year >= 1970 && year < 9999 && new Date(Date.UTC(year, month, day)).getUTCMonth() === month;
  if (!isDay || hour > 23 || minute > 59 || second > 60) return null;
  if (parts.half !== undefined) hour = (hour % 12) + (parts.half.toUpperCase() === 'PM' ? 12 : 0);
  if (offsetMs !== null) return Date.UTC(year, month, day, hour, minute, second, ms) - offsetMs;
  const local = new Date(year, month, day, hour, minute);
  // A day without a time begins when its clocks do.
  const isSkipped = parts.hour !== undefined && (local.getHours() !== hour || local.getMinutes() !== minute);
  return isSkipped ? Number.NaN : local.getTime() + 1000 * second + ms;
}
