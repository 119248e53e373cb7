// Time zones as logs name them: by an offset, an abbreviation, or a name such as Europe/Berlin.

/** In hours. CST and IST are missing, since each means several zones. */
const ABBREVIATIONS: ReadonlyMap<string, number> = new Map(
  Object.entries({
    ...{ Z: 0, UTC: 0, GMT: 0, WET: 0, WEST: 1, BST: 1, CET: 1, CEST: 2, EET: 2, EEST: 3, MSK: 3, SAST: 2 },
    ...{ EST: -5, EDT: -4, CDT: -5, MST: -7, MDT: -6, PST: -8, PDT: -7, AKST: -9, AKDT: -8, HST: -10 },
    ...{
      HKT: 8,
      SGT: 8,
      JST: 9,
      KST: 9,
      AWST: 8,
      ACST: 9.5,
      ACDT: 10.5,
      AEST: 10,
      AEDT: 11,
      NZST: 12,
      NZDT: 13,
    },
  }),
);

const SPELLINGS = [
  String.raw`(?:GMT|UTC)?[+-]\d\d:?\d\d`,
  // Hours alone may also be a number in the message.
  String.raw`(?<! )[+-]\d\d|[+-]\d\d(?= \[|$)`,
  '(?<! )Z',
  `(?:${[...ABBREVIATIONS.keys(), 'CST', 'IST'].filter((name) => name !== 'Z').join('|')})`,
  String.raw`(?:Africa|America|Asia|Atlantic|Australia|Europe|Indian|Pacific)/[\w/-]{3,30}`,
];

export const ANY_ZONE = SPELLINGS.join('|');
/** An optional zone after a time, as the group `zone`. */
export const ZONE = String.raw`(?: ?(?<zone>${ANY_ZONE})(?!\w))?`;

const MINUTE_MS = 60_000;
const DAY_MS = 86_400_000;
/** Zones change their offset only at a multiple of this. */
const STEP_MS = 15 * MINUTE_MS;
const REMEMBERED_MAX = 1000;

function offsetOf(text: string): number | null {
  const namedHours = ABBREVIATIONS.get(text);
  if (namedHours !== undefined) return namedHours * 60 * MINUTE_MS;
  const [, sign, hours, minutes = '0'] =
    /^(?:GMT|UTC)?([+-])(\d\d?)(?::?(\d\d))?(?::\d\d)?$/.exec(text) ?? [];
  if (sign === undefined) return null;
  return (sign === '-' ? -1 : 1) * (60 * Number(hours) + Number(minutes)) * MINUTE_MS;
}

function remembered<Value>(cache: Map<string, Value>, key: string, make: () => Value): Value {
  if (cache.size >= REMEMBERED_MAX) cache.clear();
  if (!cache.has(key)) cache.set(structuredClone(key), make());
  return cache.get(key) as Value;
}

const formats = new Map<string, Intl.DateTimeFormat | null>();
const offsets = new Map<string, number>();

/** Not Temporal, which lacks some names that topics may have as `search.timezone`, such as SystemV/EST5EDT. */
function formatOf(timeZone: string): Intl.DateTimeFormat | null {
  try {
    return new Intl.DateTimeFormat('en', { timeZone, timeZoneName: 'longOffset' });
  } catch {
    return null;
  }
}

/** The instant at which the clocks of a zone show `wallMs`; the earlier one in an hour that is repeated. Null for an unknown zone. */
export function zonedMs(wallMs: number, zone: string): number | null {
  const fixedMs = offsetOf(zone);
  if (fixedMs !== null) return wallMs - fixedMs;
  const format = zone.includes('/') ? remembered(formats, zone, () => formatOf(zone)) : null;
  if (format === null || Number.isNaN(wallMs)) return null;
  const offsetAt = (ms: number): number =>
    remembered(
      offsets,
      `${zone} ${Math.floor(ms / STEP_MS)}`,
      () => offsetOf(format.format(ms).split(' ').at(-1) ?? '') ?? 0,
    );
  const [beforeMs, afterMs] = [offsetAt(wallMs - DAY_MS), offsetAt(wallMs + DAY_MS)];
  return wallMs - (offsetAt(wallMs - beforeMs) === beforeMs ? beforeMs : afterMs);
}
