// OTLP's JSON encoding: that of protobuf, but with hexadecimal ids, and unknown fields ignored. Like the Collector, this also reads
// what the specification forbids to send, such as names in snake case and severities by name. JSON.parse gets only parts whose size and
// depth the scanner has measured.
import { NotJson, TOKEN } from '../../../../common/contract/json-reader.ts';
import { JsonScanner } from '../../../../common/contract/json-scanner.ts';
import { isObject } from '../../../../common/lib/shapes.ts';
import { withoutMark } from '../../../../common/lib/text-input.ts';
import type { Steps } from '../../../../common/lib/turns.ts';
import { type Encoded, FIELDS_MAX, LISTS, Malformed, type OtlpEncoding, type Visitor } from './encoding.ts';
import {
  type Decoded,
  type Field,
  fieldsOf,
  LEVELS,
  MESSAGES,
  type MessageName,
  NUMBERS_PER_LEVEL,
} from './messages.ts';

/** About the 100 nested messages that protobuf allows: lists count here too. */
const DEPTH_MAX = 132;
/** No field has a longer name, even if all its letters are escaped. */
const NAME_MAX_BYTES = 256;

interface Measured {
  readonly from: number;
  readonly to: number;
  readonly values: number;
  readonly depth: number;
  readonly longIntegers: readonly number[];
}

interface Source {
  readonly text: Buffer;
  readonly json: JsonScanner;
  readonly maxBytes: number;
}

function* measure({ json }: Source): Steps<Measured> {
  json.peek();
  const from = json.position;
  yield* json.passValue();
  return { from, to: json.position, values: json.values, depth: json.depth, longIntegers: json.longIntegers };
}

class Message implements Encoded {
  readonly #source: Source;
  readonly #place: Measured;
  #members: Map<string, Measured> | null = null;

  constructor(source: Source, place: Measured) {
    this.#source = source;
    this.#place = place;
  }

  *each(name: keyof typeof LISTS, visit: Visitor): Steps<void> {
    const { json } = this.#source;
    const members = yield* this.#membersOf(name);
    for (const field of LISTS[name]) {
      const list = members.get(field);
      if (list === undefined) continue;
      json.position = list.from;
      if (json.peek() === NULL_START) continue;
      if (!json.take(TOKEN.array)) throw new Malformed(`${field} is not an array`);
      if (json.take(TOKEN.arrayEnd)) continue;
      do {
        const item = yield* measure(this.#source);
        const rest = visit(new Message(this.#source, item));
        if (rest !== null) yield* rest;
        yield;
        json.position = item.to;
      } while (json.hasMore(TOKEN.arrayEnd));
      return;
    }
  }

  *decode<Name extends keyof Decoded>(name: Name): Steps<Decoded[Name] | null> {
    let given: unknown;
    if (name === 'LogRecord') given = this.#parse(this.#place);
    else {
      const members = [...(yield* this.#membersOf(name))].filter(
        ([field]) => fieldsOf(name)[field]?.rule !== 'repeated',
      );
      const parsed = members.map(([field, place]) => [field, this.#parse(place)]);
      given = parsed.some(([, value]) => value === undefined) ? undefined : Object.fromEntries(parsed);
    }
    return given === undefined ? null : (messageOf(name, given) as Decoded[Name]);
  }

  /** Where its known fields are. */
  *#membersOf(name: MessageName): Steps<Map<string, Measured>> {
    if (this.#members !== null) return this.#members;
    const { json, text } = this.#source;
    const members = new Map<string, Measured>();
    json.position = this.#place.from;
    if (json.peek() === NULL_START) return members;
    if (!json.take(TOKEN.object)) throw new Malformed(`${name} is not an object`);
    for (let more = !json.take(TOKEN.objectEnd); more; more = json.hasMore(TOKEN.objectEnd)) {
      json.peek();
      const from = json.position;
      json.passString();
      const key =
        json.position - from > NAME_MAX_BYTES ? '' : JSON.parse(text.toString('utf8', from, json.position));
      json.expect(TOKEN.colon);
      const place = yield* measure(this.#source);
      const field = FIELDS.get(name)?.get(key)?.name;
      if (field === undefined) continue;
      if (members.has(field)) throw new Malformed(`${name} has ${field} twice`);
      members.set(field, place);
    }
    this.#members = members;
    return members;
  }

  /** Undefined if the value is beyond the bounds. */
  #parse({ from, to, values, depth, longIntegers }: Measured): unknown {
    const { text, maxBytes } = this.#source;
    if (to - from > maxBytes || values > FIELDS_MAX || depth > DEPTH_MAX) return undefined;
    // 64-bit integers may be sent as numbers, which JSON.parse would round. They get quotes.
    const parts = [...longIntegers, to].map((end, index) =>
      text.toString('utf8', longIntegers[index - 1] ?? from, end),
    );
    return JSON.parse(parts.join('"'));
  }
}

const NULL_START = 'n'.charCodeAt(0);

const snakeCase = (name: string): string => name.replace(/[A-Z]/g, (capital) => `_${capital.toLowerCase()}`);

/** Fields that JSON writes differently from others of their type. */
const JSON_TYPES: Readonly<Record<string, string>> = {
  traceId: 'hex',
  spanId: 'hex',
  severityNumber: 'severity',
};

/** For each message, its fields under both of their names. */
const FIELDS = new Map(
  Object.entries(MESSAGES).map(([message, fields]) => [
    message,
    new Map(
      Object.entries<Field>(fields).flatMap(([name, { type, rule }]) =>
        [name, snakeCase(name)].map((key) => [key, { name, type: JSON_TYPES[name] ?? type, rule }] as const),
      ),
    ),
  ]),
);

function messageOf(name: string, given: unknown): Record<string, unknown> {
  if (given === null) return {};
  if (!isObject(given)) throw new Malformed(`${name} is not an object`);
  const fields = FIELDS.get(name);
  let message: Record<string, unknown> = {};
  for (const key in given) {
    const field = fields?.get(key);
    const value = given[key];
    if (field === undefined || value === null) continue;
    // It has one value: the last.
    if (name === 'AnyValue') message = {};
    if (field.rule === undefined) message[field.name] = fieldValue(key, field.type, value);
    else if (Array.isArray(value))
      message[field.name] = value.map((item) => fieldValue(key, field.type, item));
    else throw new Malformed(`${key} is not an array`);
  }
  return message;
}

function fieldValue(key: string, type: string, given: unknown): unknown {
  const scalarOf = SCALARS[type];
  if (scalarOf === undefined) return messageOf(type, given);
  const value = scalarOf(given);
  if (value === undefined) throw new Malformed(`${key} is not of the type ${type}`);
  return value;
}

const INTEGER = /^[+-]?\d{1,40}$/;
const DOUBLE = /^[+-]?(?:\d+(?:\.\d*)?|\.\d+)(?:e[+-]?\d+)?$/i;
const INFINITY = /^[+-]?inf(?:inity)?$/i;

function doubleOf(given: unknown): number | undefined {
  if (typeof given === 'number' || matches(DOUBLE, given)) return Number(given);
  if (matches(INFINITY, given)) return given.startsWith('-') ? -Infinity : Infinity;
  return matches(/^nan$/i, given) ? Number.NaN : undefined;
}

/** The names of the enum, such as SEVERITY_NUMBER_WARN2. */
const SEVERITIES = new Map<unknown, number>(
  [
    'unspecified',
    ...LEVELS.flatMap((level) =>
      Array.from({ length: NUMBERS_PER_LEVEL }, (_, at) => (at === 0 ? level : `${level}${at + 1}`)),
    ),
  ].map((name, number) => [`SEVERITY_NUMBER_${name.toUpperCase()}`, number]),
);

function integerOf(given: unknown, low: bigint, limit: bigint): bigint | undefined {
  const isInteger = typeof given === 'string' ? INTEGER.test(given) : Number.isInteger(given);
  const value = isInteger ? BigInt(given as string | number) : limit;
  return value >= low && value < limit ? value : undefined;
}

const smallOf = (low: bigint, limit: bigint) => (given: unknown) => {
  const value = integerOf(given, low, limit);
  return value === undefined ? undefined : Number(value);
};

const int32Of = smallOf(-(2n ** 31n), 2n ** 31n);

const matches = (pattern: RegExp, given: unknown): given is string =>
  typeof given === 'string' && pattern.test(given);

/** Each returns undefined for a value of another type. */
const SCALARS: Readonly<Record<string, (given: unknown) => unknown>> = {
  string: (given) => (typeof given === 'string' ? given : undefined),
  bool: (given) => (typeof given === 'boolean' ? given : undefined),
  double: doubleOf,
  severity: (given) => SEVERITIES.get(given) ?? int32Of(given),
  uint32: smallOf(0n, 2n ** 32n),
  fixed32: smallOf(0n, 2n ** 32n),
  int64: (given) => integerOf(given, -(2n ** 63n), 2n ** 63n),
  fixed64: (given) => integerOf(given, 0n, 2n ** 64n),
  bytes: (given) => (matches(/^[\w+/-]*={0,2}$/, given) ? Buffer.from(given, 'base64') : undefined),
  hex: (given) =>
    matches(/^[\da-f]*$/i, given) && given.length % 2 === 0 ? Buffer.from(given, 'hex') : undefined,
};

/** Names, quotes and base64 make a message larger than its record. */
const SIZE_FACTOR = 4;

export const JSON_ENCODING: OtlpEncoding = {
  *open(body, maxBytes) {
    const text = withoutMark(body);
    const source = { text, json: new JsonScanner(text, FIELDS_MAX), maxBytes: SIZE_FACTOR * maxBytes };
    try {
      const place = yield* measure(source);
      source.json.expect(TOKEN.end);
      return new Message(source, place);
    } catch (cause) {
      throw cause instanceof NotJson ? new Malformed(cause.message, { cause }) : cause;
    }
  },
  encode: (_name, message) => Buffer.from(JSON.stringify(message)),
};
