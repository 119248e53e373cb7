// One record in JSON, as clients send it: a string, or an object with `value` or `base64`. Input that a reader could not get back
// unchanged is refused, never repaired. The first token that has no place in an element ends the reading, so nesting costs nothing.
// Separate from index.ts, because that loads the server, which dlog does not need.

import { CREATE_TIME_MAX_MS, type RecordInput } from '../batch/index.ts';
import { LoggerError } from '../errors.ts';
import { atOnce, type Steps } from '../lib/turns.ts';
import { HEADERS_PER_RECORD_MAX } from '../limits.ts';
import { HalfSurrogate, JsonReader, NotJson, TOKEN } from './json-reader.ts';

export interface Element {
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly createTimeMs?: number | undefined;
}

export interface ElementContext {
  /** Where the element is in the input, for error messages: `line 3` or `element 2`, counted from 1. */
  readonly place: () => string;
  /** Takes the headers, one by one. */
  readonly headers: { add(key: Buffer, value: Buffer | null): void };
  /** Further fields that are allowed, with a string or a number. */
  readonly ignored?: readonly string[];
}

export const malformed = (place: string, what: string): LoggerError =>
  new LoggerError('invalid-record', `${place} ${what}`);

const FIELDS = ['value', 'base64', 'key', 'keyBase64', 'headers', 'createTime'] as const;
const HEADER_FIELDS = ['key', 'value', 'base64'] as const;
const HEADERS_PER_STEP = 256;
/** Of an unknown field, in an error message. */
const NAME_MAX_BYTES = 200;

/** The fields of an object so far. Only `value` may be null, and those without bytes: `headers`, `createTime` and ignored ones. */
type Fields = Map<string, Buffer | null>;
type Place = ElementContext['place'];

/** Reads the next element. Throws invalid-record or NotJson. */
export function* readElement(json: JsonReader, context: ElementContext): Steps<Element> {
  const { place, ignored = [] } = context;
  if (json.peek() === TOKEN.string) return { key: null, value: textIn(json, place) };
  if (!json.take(TOKEN.object)) throw misplaced(json, place, 'is neither a string nor an object');
  const fields: Fields = new Map();
  let createTimeMs: number | undefined;
  for (let more = !json.take(TOKEN.objectEnd); more; more = json.hasMore(TOKEN.objectEnd)) {
    const name = nameIn(json, fields, place);
    fields.set(name, null);
    if (name === 'headers') yield* readHeaders(json, context);
    else if (name === 'createTime') createTimeMs = timeIn(json, place);
    else if (!ignored.includes(name)) fields.set(name, fieldIn(json, name, FIELDS, place));
    else if (json.peek() === TOKEN.string) textIn(json, place);
    else json.literal();
  }
  return {
    key: eitherOf(fields, 'key', 'keyBase64', place) ?? null,
    value: valueIn(fields, place),
    createTimeMs,
  };
}

function* readHeaders(json: JsonReader, { place, headers }: ElementContext): Steps<void> {
  if (!json.take(TOKEN.array)) throw misplaced(json, place, 'has "headers" that are not an array');
  let count = 0;
  const where = (): string => `${place()}, header ${count}`;
  for (let more = !json.take(TOKEN.arrayEnd); more; more = json.hasMore(TOKEN.arrayEnd)) {
    count += 1;
    if (count > HEADERS_PER_RECORD_MAX)
      throw malformed(place(), `has more than ${HEADERS_PER_RECORD_MAX} headers`);
    if (!json.take(TOKEN.object)) throw misplaced(json, where, 'is not an object with a "key"');
    const fields: Fields = new Map();
    for (
      let moreFields = !json.take(TOKEN.objectEnd);
      moreFields;
      moreFields = json.hasMore(TOKEN.objectEnd)
    ) {
      const name = nameIn(json, fields, where);
      fields.set(name, fieldIn(json, name, HEADER_FIELDS, where));
    }
    const key = fields.get('key');
    if (!key) throw malformed(where(), 'is not an object with a "key"');
    headers.add(key, valueIn(fields, where));
    if (count % HEADERS_PER_STEP === 0) yield;
  }
}

/** The error for a value of the wrong kind. Throws NotJson if there is no value at all. */
function misplaced(json: JsonReader, place: Place, what: string): LoggerError {
  json.expectValue();
  return malformed(place(), what);
}

/** Reads the name of a member and its colon. */
function nameIn(json: JsonReader, fields: Fields, place: Place): string {
  const name = textIn(json, place).toString('utf8', 0, NAME_MAX_BYTES);
  json.expect(TOKEN.colon);
  if (fields.has(name)) throw malformed(place(), 'has a duplicate field');
  return name;
}

function fieldIn(json: JsonReader, name: string, known: readonly string[], place: Place): Buffer | null {
  if (!known.includes(name))
    throw malformed(place(), `has the unknown field ${JSON.stringify(name)}: expected ${known.join(', ')}`);
  const token = json.peek();
  if (token === TOKEN.string) {
    const text = textIn(json, place);
    return name === 'base64' || name === 'keyBase64' ? fromBase64(text, name, place) : text;
  }
  // Null is a value of its own: Kafka's clients send it, and rows have it.
  const isNull = token !== TOKEN.object && token !== TOKEN.array && json.literal() === 'null';
  if (isNull && name === 'value') return null;
  throw malformed(place(), `has a "${name}" that is not a string`);
}

function timeIn(json: JsonReader, place: Place): number {
  const token = json.peek();
  const literal =
    token === TOKEN.string || token === TOKEN.object || token === TOKEN.array ? '' : json.literal();
  if (/^\d+$/.test(literal) && Number(literal) <= CREATE_TIME_MAX_MS) return Number(literal);
  throw malformed(place(), 'has a "createTime" that is not a whole number of milliseconds since 1970');
}

function textIn(json: JsonReader, place: Place): Buffer {
  try {
    return json.string();
  } catch (error) {
    throw error instanceof HalfSurrogate ? malformed(place(), 'holds half of a surrogate pair') : error;
  }
}

/** Node's decoder skips invalid characters, so compare with what the result encodes to. */
function fromBase64(encoded: Buffer, name: string, place: Place): Buffer {
  const text = encoded.toString('latin1');
  const bytes = Buffer.from(text, 'base64');
  if (bytes.toString('base64') !== text)
    throw malformed(place(), `has a "${name}" that is not canonical base64`);
  return bytes;
}

function eitherOf(fields: Fields, text: string, base64: string, place: Place): Buffer | null | undefined {
  if (!fields.has(base64)) return fields.get(text);
  if (fields.has(text)) throw malformed(place(), `has both "${text}" and "${base64}"`);
  return fields.get(base64);
}

function valueIn(fields: Fields, place: Place): Buffer | null {
  const value = eitherOf(fields, 'value', 'base64', place);
  if (value === undefined) throw malformed(place(), 'has neither "value" nor "base64"');
  return value;
}

/** Reads the element that fills a line of NDJSON, which ends at `json.end`. Throws invalid-record. */
export function* readLine(json: JsonReader, context: ElementContext): Steps<Element> {
  try {
    const element = yield* readElement(json, context);
    json.expect(TOKEN.end);
    return element;
  } catch (cause) {
    if (!(cause instanceof NotJson)) throw cause;
    throw new LoggerError('invalid-record', `${context.place()} is not JSON`, { cause });
  }
}

/** The record in a line of NDJSON, which must be UTF-8. Throws invalid-record. */
export function recordOfLine(line: Buffer, place: string, ignored: readonly string[]): RecordInput {
  const headers: { key: string; value: Buffer | null }[] = [];
  const add = (key: Buffer, value: Buffer | null): void =>
    void headers.push({ key: key.toString('utf8'), value });
  const { key, value, createTimeMs } = atOnce(
    readLine(new JsonReader(line), { place: () => place, headers: { add }, ignored }),
  );
  return {
    value,
    ...(key !== null && { key }),
    ...(headers.length > 0 && { headers }),
    ...(createTimeMs !== undefined && { createTimeMs }),
  };
}
