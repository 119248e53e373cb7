// The parameters of a request: query, content type, producer header fields, JSON commands. All are read strictly. Anything unknown,
// repeated or malformed is refused, so a misspelt `ofset=5` is an error and does not return the whole log.

import { isUtf8 } from 'node:buffer';
import type { IncomingHttpHeaders } from 'node:http';
import {
  PRODUCER_EPOCH_MAX,
  PRODUCER_ID_MAX,
  type ProducerStamp,
  SEQUENCE_MAX,
} from '../../../common/batch/index.ts';
import { EVENTS, NDJSON } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { isObject } from '../../../common/lib/shapes.ts';
import { ID } from '../../../common/lib/text.ts';
import { withoutMark } from '../../../common/lib/text-input.ts';
import { codingOf } from './body.ts';

export const invalid = (detail: string, cause?: unknown): LoggerError =>
  new LoggerError('invalid-request', detail, { cause });

// Query

export type Query<Name extends string> = Readonly<Partial<Record<Name, string>>>;

/** The query parameters by name. Throws invalid-request for one that is not among `names` or is given twice. */
export function readQuery<const Names extends readonly string[]>(
  query: unknown,
  names: Names,
): Query<Names[number]> {
  const values: Partial<Record<Names[number], string>> = {};
  for (const [name, value] of Object.entries(query as Record<string, string | string[]>)) {
    if (!isOneOf(names, name)) {
      const takes = names.length === 0 ? 'expected none' : `expected ${names.join(', ')}`;
      throw invalid(`unknown query parameter ${JSON.stringify(name)}: ${takes}`);
    }
    if (typeof value !== 'string') throw invalid(`query parameter ${name} occurs more than once`);
    values[name] = value;
  }
  return values;
}

const isOneOf = <const Names extends readonly string[]>(names: Names, name: string): name is Names[number] =>
  names.includes(name);

/** A whole number in decimal digits, from `low` to `high`. Throws `code` for anything else. */
export function wholeNumber(
  name: string,
  text: string,
  [low, high]: readonly [number, number],
  code: 'invalid-request' | 'invalid-offset' = 'invalid-request',
): number {
  const value = /^\d{1,16}$/.test(text) ? Number(text) : Number.NaN;
  if (value >= low && value <= high) return value;
  throw new LoggerError(
    code,
    `${name} is ${JSON.stringify(text)}: expected a whole number from ${low} to ${high}`,
  );
}

/** Milliseconds from `250`, `250ms` or `5s`. */
export function duration(name: string, text: string, maxMs: number): number {
  const match = /^(\d{1,9})(ms|s)?$/.exec(text);
  const value = match ? Number(match[1]) * (match[2] === 's' ? 1000 : 1) : Number.NaN;
  if (value <= maxMs) return value;
  throw invalid(
    `${name} is ${JSON.stringify(text)}: expected milliseconds or seconds such as 250ms or 5s, ${maxMs / 1000}s at most`,
  );
}

export function choiceOf<const C extends readonly string[]>(
  name: string,
  text: string,
  choices: C,
): C[number] {
  if (isOneOf(choices, text)) return text;
  throw invalid(`${name} is ${JSON.stringify(text)}: expected ${choices.join(' or ')}`);
}

// Content types (RFC 9110, 8.3 and 12.5.1)

/** `curl --data` sends this type for any body, so it means nothing. Forms of web pages are refused by their origin. */
export const FORM_TYPE = 'application/x-www-form-urlencoded';

/** Other names of NDJSON, which has no registered type. */
const NDJSON_ALIASES: readonly string[] = ['application/ndjson', 'application/jsonl'];

/** The media type without its parameters. */
export function essence(value: string): string {
  const type = (value.split(';', 1)[0] ?? '').trim().toLowerCase();
  return NDJSON_ALIASES.includes(type) ? NDJSON : type;
}

/**
 * The media type of a body; `missing` if the client names none. Its parameters are ignored, since bytes are stored as received. Throws
 * unsupported-media-type if it is not one of `taken`, or for an unknown content coding.
 */
export function contentType<const T extends readonly string[]>(
  headers: IncomingHttpHeaders,
  taken: T,
  missing: T[number],
): T[number] {
  codingOf(headers);
  const given = headers['content-type'];
  if (given === undefined || given === FORM_TYPE) return missing;
  const type = essence(String(given));
  if (isOneOf(taken, type)) return type;
  const list = taken.join(', ');
  throw new LoggerError(
    'unsupported-media-type',
    `content type ${JSON.stringify(given)} is not supported: send ${list}`,
    { extra: { acceptPost: list } },
  );
}

/** True if the client accepts event streams and does not prefer NDJSON. Wildcards get NDJSON, which any client can read. */
export function wantsEvents(accept: string | undefined): boolean {
  if (accept === undefined) return false;
  const events = quality(accept, EVENTS);
  return events > 0 && events >= quality(accept, NDJSON);
}

function quality(accept: string, type: string): number {
  for (const part of accept.split(',')) {
    if (essence(part) !== type) continue;
    const q = /;\s*q\s*=\s*([\d.]+)/i.exec(part)?.[1];
    return q === undefined ? 1 : Number(q) || 0;
  }
  return 0;
}

// Producers. Ids have 63 bits, more than a JavaScript number holds: they are strings in HTTP and bigint in the program.

const invalidProducer = (detail: string): LoggerError => new LoggerError('invalid-producer', detail);

export function producerId(text: string): bigint {
  const id = /^[1-9]\d{0,18}$/.test(text) ? BigInt(text) : 0n;
  if (id >= 1n && id <= PRODUCER_ID_MAX) return id;
  throw invalidProducer(
    `producer id ${JSON.stringify(text)}: expected a whole number from 1 to ${PRODUCER_ID_MAX}`,
  );
}

const PRODUCER_FIELDS = ['producer-id', 'producer-epoch', 'producer-seq'] as const;

/** The producer header fields; null if there are none. Throws invalid-producer if one is missing or malformed. */
export function stampOf(headers: IncomingHttpHeaders): ProducerStamp | null {
  const given = PRODUCER_FIELDS.filter((name) => headers[name] !== undefined);
  if (given.length === 0) return null;
  const missing = PRODUCER_FIELDS.find((name) => headers[name] === undefined);
  if (missing !== undefined)
    throw invalidProducer(
      `the request has ${given.join(' and ')} but not ${missing}: send all three headers`,
    );
  return {
    id: producerId(String(headers['producer-id'])),
    epoch: producerNumber('producer-epoch', headers, PRODUCER_EPOCH_MAX),
    sequence: producerNumber('producer-seq', headers, SEQUENCE_MAX),
  };
}

function producerNumber(
  name: (typeof PRODUCER_FIELDS)[number],
  headers: IncomingHttpHeaders,
  high: number,
): number {
  const text = String(headers[name]);
  const value = /^\d{1,10}$/.test(text) ? Number(text) : Number.NaN;
  if (value <= high) return value;
  throw invalidProducer(`${name} is ${JSON.stringify(text)}: expected a whole number from 0 to ${high}`);
}

/**
 * Adds `Producer-After`: the last batch that the log must hold of this producer. Throws invalid-producer if the field is malformed, or
 * the batch is not the first one of a later epoch.
 */
export function stampAfter(stamp: ProducerStamp | null, headers: IncomingHttpHeaders): ProducerStamp | null {
  const text = headers['producer-after'];
  if (text === undefined) return stamp;
  const parts = /^(\d{1,5})\/(\d{1,10})$/.exec(String(text));
  if (text !== 'none' && parts === null)
    throw invalidProducer(
      `producer-after is ${JSON.stringify(text)}: expected <epoch>/<last sequence> or none`,
    );
  if (stamp === null)
    throw invalidProducer(
      'the header producer-after requires the headers producer-id, producer-epoch and producer-seq',
    );
  const after = parts && { epoch: Number(parts[1]), lastSequence: Number(parts[2]) };
  if (stamp.sequence !== 0 || (after !== null && after.epoch >= stamp.epoch))
    throw invalidProducer(
      'the header producer-after is allowed only on the first batch of an epoch, and must name an earlier epoch',
    );
  return { ...stamp, after };
}

/** Each record of a batch takes one sequence. Throws invalid-producer if they exceed the largest one. */
export function requireSequences(stamp: ProducerStamp | null, count: number): void {
  if (stamp !== null && stamp.sequence + count - 1 > SEQUENCE_MAX)
    throw invalidProducer(
      `${count} records from sequence ${stamp.sequence} would exceed the highest sequence, ${SEQUENCE_MAX}: begin a new epoch`,
    );
}

// JSON commands

/** The value of the only field that a JSON command has; undefined if it is missing. Throws invalid-request. */
export const fieldOf = (body: Buffer, field: string): unknown => fieldsOf(body, [field], 0)[field];

/** A JSON command with some of these fields, and objects in it down to `depth`. Throws invalid-request. */
export function fieldsOf(
  body: Buffer,
  fields: readonly string[],
  depth = 1,
): Readonly<Record<string, unknown>> {
  if (!isUtf8(body)) throw invalid('the body is not UTF-8');
  const text = withoutMark(body).toString('utf8');
  let given: unknown;
  try {
    given = JSON.parse(text);
  } catch (cause) {
    throw invalid('the body is not JSON', cause);
  }
  if (!isObject(given)) throw invalid('the body is not a JSON object');
  const unknown = Object.keys(given).find((name) => !fields.includes(name));
  if (unknown !== undefined)
    throw invalid(`unknown field ${JSON.stringify(unknown)}: expected ${fields.join(', ')}`);
  if (memberCountIn(text) > memberCountOf(given, depth))
    throw invalid('the body has a duplicate field or a nested object');
  return given;
}

const memberCountOf = (value: unknown, depth: number): number =>
  depth >= 0 && isObject(value)
    ? Object.values(value).reduce((count: number, member) => count + 1 + memberCountOf(member, depth - 1), 0)
    : 0;

/** Counts the members of all objects in valid JSON. JSON.parse keeps only the last of several members with one name. */
const memberCountIn = (json: string): number => json.replace(/"(?:[^"\\]|\\.)*"/g, '').split(':').length - 1;

export const isLoggerId = (value: unknown): value is string => typeof value === 'string' && ID.test(value);
