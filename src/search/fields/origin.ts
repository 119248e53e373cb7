// What the labels of a compact line (batch/lines.ts) say. They are the members of OTLP's JSON form, and are read as that is, but only once.
import { crc32c } from '@node-rs/crc32';
import type { LineLabels } from '../../batch/index.ts';
import type { Level } from '../../contract/search.ts';
import { BoundedCache } from '../../lib/bounded-cache.ts';
import type { Fields } from './json.ts';
import { rolesOf } from './roles.ts';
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
const WITHOUT_TIME = { nearMs: 0, zone: null, isTimeFixed: true };

/** By a CRC of the labels. Each small batch repeats them, and to hash them as a text takes as long as to parse a line. */
const cache = new BoundedCache<{ fields: Uint8Array; resource: Uint8Array; origin: Origin | null }>(
  CACHE_BYTES_MAX,
);

/** The members of a JSON object, each after a comma. */
const membersOf = (object: Buffer): string =>
  object.length > 2 ? `,${object.toString('utf8', 1, object.length - 1)}` : '';

/** Null if the labels name no source. */
export function originOf(labels: LineLabels): Origin | null {
  const key = String(crc32c(labels.resource, crc32c(labels.fields)) >>> 2);
  const known = cache.get(key);
  if (known && labels.resource.equals(known.resource) && labels.fields.equals(known.fields))
    return known.origin;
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
    BYTES.origin + BYTES.field * fields.names.length + BYTES.character * members.length,
  );
  return origin;
}

/** For a line without an origin. Without attributes of a resource, only `observedTime` shows that this is OTLP. */
export const jsonFormOf = ({ fields, resource }: LineLabels, time: string, line: string): string =>
  `{"time":"${time}","message":${JSON.stringify(line)}${membersOf(fields)},"observedTime":""${membersOf(resource)}}`;

let latest = { second: 0, text: '' };

/** As the JSON form has it. */
export function timeTextOf(timeMs: number, nanos: number): string {
  const second = Math.floor(timeMs / 1000);
  if (second !== latest.second)
    latest = { second, text: new Date(timeMs).toISOString().slice(0, -'000Z'.length) };
  return `${latest.text}${String((timeMs - 1000 * second) * 1e6 + nanos).padStart(9, '0')}Z`;
}
