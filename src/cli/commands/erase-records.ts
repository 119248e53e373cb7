// What dlog erase --matching sees in a stored record: whether it is erased, and where it has the secret.
import type { ReadRecord } from '../../client/index.ts';
import { ERASED_TEXT } from '../../contract/erasure.ts';
import { isObject } from '../../lib/shapes.ts';
import type { TextOrBytes } from '../../lib/text.ts';
import type { Contains } from './erase-secret.ts';

/** The headers of a compact line that an erasure keeps. */
const SOURCE_HEADERS = ['otlp.time', 'otlp.resource'];
/** The members that it keeps of a record in OTLP's JSON form and of a Loki entry, besides the attribute for the stream. */
const SOURCE_MEMBERS = ['time', 'observedTime', 'service', 'resource', 'scope', 'labels'];

const textOf = (stored: TextOrBytes | null): string =>
  typeof stored === 'string' ? stored : Buffer.from(stored ?? []).toString();

function membersOf(json: string): Readonly<Record<string, unknown>> | null {
  try {
    const value: unknown = JSON.parse(json);
    return isObject(value) ? value : null;
  } catch {
    return null;
  }
}

const isBare = (members: Readonly<Record<string, unknown>> | null): boolean =>
  members !== null &&
  Object.entries(members).every(([name, value]) =>
    name === 'attributes'
      ? isObject(value) && Object.keys(value).every((one) => one === 'log.iostream')
      : value === ERASED_TEXT || value === 0 || SOURCE_MEMBERS.includes(name),
  );

/** A line that merely says `[erased]`, and has other fields, is not erased. */
export function isErased({ value, headers }: ReadRecord): boolean {
  const text = textOf(value);
  if (!text.includes(ERASED_TEXT)) return false;
  const others = headers.filter(({ key }) => !SOURCE_HEADERS.includes(key));
  if (text === ERASED_TEXT)
    return others.every(({ key, value }) => key === 'otlp.fields' && isBare(membersOf(textOf(value))));
  // The value of a compact line is the program's own JSON.
  const members = headers.length === 0 ? membersOf(text) : null;
  return isBare(members) && members?.message === ERASED_TEXT;
}

/** `source` if the secret is only in what an erasure keeps. Null if the record does not have it. */
export function placeOfSecret(record: ReadRecord, contains: Contains): 'line' | 'source' | null {
  const { key, value, headers } = record;
  const isInHeaders = (ofSource: boolean): boolean =>
    headers.some(
      (header) =>
        SOURCE_HEADERS.includes(header.key) === ofSource &&
        ((!ofSource && contains(header.key)) || contains(textOf(header.value))),
    );
  if (contains(textOf(value)) || isInHeaders(false)) return isErased(record) ? 'source' : 'line';
  return contains(textOf(key)) || isInHeaders(true) ? 'source' : null;
}
