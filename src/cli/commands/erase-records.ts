// What dlog erase --matching sees in a stored record: whether it is erased, and where it has the secret.
import type { ReadRecord } from '../../client/index.ts';
import { ERASED_TEXT } from '../../common/contract/erasure.ts';
import { ENTRY_HEADERS } from '../../common/contract/loki.ts';
import { isObject, membersIn } from '../../common/lib/shapes.ts';
import type { TextOrBytes } from '../../common/lib/text.ts';
import type { Contains } from './erase-secret.ts';

/** The members that an erasure keeps of a record in OTLP's JSON form, besides the attribute for the stream. */
const KEPT_MEMBERS = ['time', 'observedTime', 'severityNumber', 'service', 'message', 'resource', 'scope'];

/** The times that a logger has written. A secret of digits is in some of them by chance. */
const TIME_HEADERS: readonly string[] = ['otlp.time', ENTRY_HEADERS.time];
const TIME_MEMBERS = /"(?:time|observedTime)":"\d{4}-\d\d-\d\dT[\d:.]+Z"/g;

const TIME_FIELD = /^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{9}Z$/;

/** For the value and the fields of a table's row. */
export const besidesTimes =
  (contains: Contains): Contains =>
  (text) =>
    !TIME_FIELD.test(text) && contains(text.replace(TIME_MEMBERS, ''));

/** The headers that it keeps of a compact line and of a Loki entry. */
const isOfSource = (header: string): boolean =>
  TIME_HEADERS.includes(header) || header === 'otlp.resource' || header.startsWith(ENTRY_HEADERS.label);

const textOf = (stored: TextOrBytes | null): string =>
  typeof stored === 'string' ? stored : Buffer.from(stored ?? []).toString();

const hasOnly = (json: string, kept: readonly string[]): boolean =>
  Object.entries(membersIn(json)).every(([name, value]) =>
    name === 'attributes'
      ? isObject(value) && Object.keys(value).every((one) => one === 'log.iostream')
      : kept.includes(name),
  );

/** A line that merely says `[erased]`, and has other fields, is not erased. */
export function isErased({ value, headers }: ReadRecord): boolean {
  // A tombstone has no text to overwrite.
  if (value === null) return true;
  const text = textOf(value);
  if (!text.includes(ERASED_TEXT)) return false;
  const hasFields = headers.some(
    ({ key, value }) => !isOfSource(key) && (key !== 'otlp.fields' || !hasOnly(textOf(value), [])),
  );
  if (hasFields || text === ERASED_TEXT) return !hasFields;
  // The value of a compact line is the program's own JSON.
  if (headers.some(({ key }) => key === 'otlp.fields')) return false;
  const { message, resource } = membersIn(text);
  return message === ERASED_TEXT && isObject(resource) && hasOnly(text, KEPT_MEMBERS);
}

const textsOfHeaders = (headers: ReadRecord['headers']): string[] =>
  headers.flatMap(({ key, value }) => [key, textOf(value)]);

/** The text and the fields of a line, without the times that a logger has written. */
export const textsOf = ({ value, headers }: ReadRecord): string[] => [
  headers.length === 0 ? textOf(value).replace(TIME_MEMBERS, '') : textOf(value),
  ...textsOfHeaders(headers.filter(({ key }) => !isOfSource(key))),
];

/** `source` if the secret is only in what an erasure keeps. Null if the record does not have it. */
export function placeOfSecret(record: ReadRecord, contains: Contains): 'line' | 'source' | null {
  if (textsOf(record).some(contains)) return isErased(record) ? 'source' : 'line';
  const ofSource = record.headers.filter(({ key }) => isOfSource(key) && !TIME_HEADERS.includes(key));
  return [textOf(record.key), ...textsOfHeaders(ofSource)].some(contains) ? 'source' : null;
}
