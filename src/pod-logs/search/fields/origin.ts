// What the labels of a compact line (common/batch/lines.ts) say. They are the members of OTLP's JSON form, and are read as that is, but only once.
import { crc32c } from 'node:zlib';
import type { LineLabels } from '../../../common/batch/index.ts';
import type { Level } from '../../../common/contract/search.ts';
import { BoundedCache } from '../../../common/lib/bounded-cache.ts';
import { FNV_BASIS, hashStep } from '../words.ts';
import type { Fields } from './json.ts';
import { rolesOf, WITHOUT_TIME } from './roles.ts';
import { addWrappingFields } from './shipped.ts';
import type { Source } from './source.ts';
import { envelopeOf } from './wrappings.ts';

/** The fields of a line's wrapping, without its time and its message. Lines with equal labels mostly share this object. */
export interface Origin extends Fields {
  readonly source: Source;
  /** The severity that the sender gave. */
  readonly level: Level | null;
  /** Its values together have no more. */
  readonly chars: number;
}

const CACHE_BYTES_MAX = 8 * 1024 * 1024;
/** What each takes of V8's heap, roughly. The first includes a source. */
const BYTES = { origin: 2000, field: 50, character: 4 } as const;
const HASHED_BYTES_MAX = 48;

/** By a CRC of the labels. Each small batch repeats them, and to hash them as a text takes as long as to parse a line. */
const cache = new BoundedCache<{ fields: Uint8Array; resource: Uint8Array; origin: Origin | null }>(
  CACHE_BYTES_MAX,
);

/** The members of a JSON object, each after a comma. */
const membersOf = (object: Buffer): string =>
  object.length > 2 ? `,${object.toString('utf8', 1, object.length - 1)}` : '';

/** By `slotOf`, the key in `cache` that such labels last had. This spares the two native calls for the CRC. */
const likelyKeys = new Array<string>(4096).fill('');

/** The record's key names its container, and the end of the fields mostly names its stream. */
function slotOf({ key, fields }: LineLabels): number {
  return hashOfEnd(fields, key === null ? FNV_BASIS : hashOfEnd(key, FNV_BASIS)) & (likelyKeys.length - 1);
}

function hashOfEnd(bytes: Buffer, basis: number): number {
  let hash = basis;
  for (let { length } = bytes, at = Math.max(0, length - HASHED_BYTES_MAX); at < length; at += 1)
    hash = hashStep(hash, bytes[at] as number);
  return hash;
}

function cached(key: string, { resource, fields }: LineLabels): Origin | null | undefined {
  const known = cache.get(key);
  return known && resource.equals(known.resource) && fields.equals(known.fields) ? known.origin : undefined;
}

export const sizeOfOrigin = ({ names, chars }: Pick<Origin, 'names' | 'chars'>): number =>
  BYTES.origin + BYTES.field * names.length + BYTES.character * chars;

/** Null if the labels name no source. */
export function originOf(labels: LineLabels): Origin | null {
  const slot = slotOf(labels);
  const likely = cached(likelyKeys[slot] as string, labels);
  if (likely !== undefined) return likely;
  const key = String(crc32c(labels.resource, crc32c(labels.fields)) >>> 2);
  likelyKeys[slot] = key;
  const known = cached(key, labels);
  if (known !== undefined) return known;
  const members = membersOf(labels.fields) + membersOf(labels.resource);
  const fields: Fields = { names: [], values: [] };
  const shipped = addWrappingFields(`{${members.slice(1)}}`, fields);
  const envelope = shipped === false ? null : envelopeOf(fields, 0, shipped);
  const source = envelope?.isOtlp ? envelope.source : null;
  const origin = source && {
    ...fields,
    source,
    level: rolesOf(fields, 0, WITHOUT_TIME).level,
    chars: members.length,
  };
  cache.set(
    key,
    { fields: new Uint8Array(labels.fields), resource: new Uint8Array(labels.resource), origin },
    sizeOfOrigin({ ...fields, chars: members.length }),
  );
  return origin;
}

/** For a line without an origin. Without attributes of a resource, only `observedTime` shows that this is OTLP. */
export const jsonFormOf = ({ fields, resource }: LineLabels, time: string, line: string): string =>
  `{"time":"${time}","message":${JSON.stringify(line)}${membersOf(fields)},"observedTime":""${membersOf(resource)}}`;

const HOUR_MS = 3_600_000;
const TWO_DIGITS = Array.from({ length: 60 }, (_, number) => String(number).padStart(2, '0'));
/** To write a date takes a fifth of the time to parse a line, and the lines of a quiet pod are seconds apart. */
let latest = { hour: Number.NaN, text: '' };

/** As the JSON form has it. */
export function timeTextOf(timeMs: number, nanos: number): string {
  const hour = Math.floor(timeMs / HOUR_MS);
  if (hour !== latest.hour)
    latest = { hour, text: new Date(timeMs).toISOString().slice(0, -'00:00.000Z'.length) };
  const inHourMs = timeMs - HOUR_MS * hour;
  const clock = `${TWO_DIGITS[Math.floor(inHourMs / 60_000)]}:${TWO_DIGITS[Math.floor(inHourMs / 1000) % 60]}`;
  return `${latest.text}${clock}.${String((inHourMs % 1000) * 1e6 + nanos).padStart(9, '0')}Z`;
}
