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

/** By zone and step of its clocks. Null for an unknown zone. */
const offsets = new Map<string, number | null>();

function namedOffsetOf(wallMs: number, zone: string): number | null {
  try {
    const wall = Temporal.Instant.fromEpochMilliseconds(wallMs).toZonedDateTimeISO('UTC').toPlainDateTime();
    return wallMs - wall.toZonedDateTime(zone, { disambiguation: 'earlier' }).epochMilliseconds;
  } catch {
    return null;
  }
}

/** The instant at which the clocks of a zone show `wallMs`; the earlier one in an hour that is repeated. Null for an unknown zone. */
export function zonedMs(wallMs: number, zone: string): number | null {
  const fixedMs = offsetOf(zone);
  if (fixedMs !== null) return wallMs - fixedMs;
  if (!zone.includes('/')) return null;
  const step = Math.floor(wallMs / STEP_MS);
  const key = `${zone} ${step}`;
  if (offsets.size >= REMEMBERED_MAX) offsets.clear();
  // The key is copied, because a part of a line would keep the whole line in memory.
  if (!offsets.has(key)) offsets.set(structuredClone(key), namedOffsetOf(step * STEP_MS, zone));
  const offsetMs = offsets.get(key) ?? null;
  return offsetMs === null ? null : wallMs - offsetMs;
}
