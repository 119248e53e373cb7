// OTLP's binary encoding, by protobufjs. A collector repeats everything but times and lines, so those are also found without decoding.
import { isUtf8 } from 'node:buffer';
import protobuf from 'protobufjs/light.js';
import { messageOf } from '../../../errors.ts';
import type { Steps } from '../../../lib/turns.ts';
import {
  type Encoded,
  FIELDS_MAX,
  LISTS,
  Malformed,
  type OtlpEncoding,
  type SplitRecord,
} from './encoding.ts';
import { type Decoded, fieldsOf, MESSAGES, type MessageName } from './messages.ts';

const root = protobuf.Root.fromJSON({
  nested: Object.fromEntries(
    Object.entries(MESSAGES).map(([name, fields]) => [
      name,
      { fields, ...(name === 'AnyValue' && { oneofs: { value: { oneof: Object.keys(fields) } } }) },
    ]),
  ),
});
const types = new Map(Object.keys(MESSAGES).map((name) => [name, root.lookupType(name)]));
const typeOf = (name: MessageName): protobuf.Type => types.get(name) as protobuf.Type;

const [FIXED_64, LENGTH_DELIMITED, GROUP] = [1, 2, 3];
const FINGERPRINT_BYTES_MAX = 8 * 1024;
const STEP_FIELDS = 1024;

/** The most that one byte of a string takes in JSON, as in \u0001. */
const ESCAPE_BYTES = 6;

const TOO_LARGE = new Error(`more than ${FIELDS_MAX} fields, or too much text`);

/**
 * Stops at too many fields, and at strings whose escapes alone exceed `maxBytes`: writing them as JSON would take tens of milliseconds.
 * Keeps the bytes of a string that is not UTF-8, for which protobufjs would refuse the message.
 */
class BoundedReader extends protobuf.BufferReader {
  fields = 0;
  #escapesLeft: number;

  constructor(bytes: Buffer, maxBytes = Number.POSITIVE_INFINITY) {
    super(bytes);
    this.#escapesLeft = maxBytes / ESCAPE_BYTES;
  }

  override tag(): number {
    this.fields += 1;
    if (this.fields > FIELDS_MAX) throw TOO_LARGE;
    return super.tag();
  }

  override stringVerify(): string {
    const from = this.pos;
    const text = this.string();
    if (text.includes('\ufffd')) {
      this.pos = from;
      const bytes = this.bytes();
      if (!isUtf8(bytes)) return bytes as unknown as string;
    }
    // The usual message is too small for that.
    if (this.buf.length > this.#escapesLeft) this.#escapesLeft -= longEscapesIn(text);
    if (this.#escapesLeft < 0) throw TOO_LARGE;
    return text;
  }
}

/** By character code below that of a space. */
const HAS_LONG_ESCAPE = Uint8Array.from({ length: 0x20 }, (_, code) =>
  Number(!'\b\t\n\f\r'.includes(String.fromCharCode(code))),
);

function longEscapesIn(text: string): number {
  let count = 0;
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code < HAS_LONG_ESCAPE.length) count += HAS_LONG_ESCAPE[code] as number;
  }
  return count;
}

const tagOf = (name: MessageName, field: string, wireType = LENGTH_DELIMITED): number =>
  ((fieldsOf(name)[field]?.id ?? 0) << 3) | wireType;

const listTagsOf = (name: keyof typeof LISTS): number[] => LISTS[name].map((list) => tagOf(name, list));

const LIST_TAGS = {
  ExportLogsServiceRequest: listTagsOf('ExportLogsServiceRequest'),
  ResourceLogs: listTagsOf('ResourceLogs'),
  ScopeLogs: listTagsOf('ScopeLogs'),
};
const TIME_TAG = tagOf('LogRecord', 'timeUnixNano', FIXED_64);
const OBSERVED_TIME_TAG = tagOf('LogRecord', 'observedTimeUnixNano', FIXED_64);
const BODY_TAG = tagOf('LogRecord', 'body');
const STRING_TAG = tagOf('AnyValue', 'stringValue');

/** Goes through the fields of one message, without a copy or a view of any. */
class FieldReader {
  readonly #reader: protobuf.Reader;
  /** The fields so far. */
  count = 0;
  tag = 0;
  /** Where the current field begins, where its content does, and where both end. */
  start = 0;
  from = 0;
  to = 0;

  constructor(body: Buffer, from: number, to: number) {
    this.#reader = new protobuf.Reader(body);
    this.#reader.pos = from;
    this.#reader.len = to;
  }

  /** False after the last field. Throws Malformed. */
  next(): boolean {
    const reader = this.#reader;
    if (reader.pos >= reader.len) return false;
    this.count += 1;
    this.start = reader.pos;
    try {
      this.tag = reader.tag();
      const wireType = this.tag & 7;
      const length = wireType === LENGTH_DELIMITED && this.tag >= 8 ? reader.uint32() : null;
      this.from = reader.pos;
      if (length !== null) reader.skip(length);
      else if (wireType !== GROUP) reader.skipType(wireType, 0, this.tag >>> 3);
      else this.#skipGroup(reader);
    } catch (cause) {
      throw new Malformed(messageOf(cause), { cause });
    }
    this.to = reader.pos;
    return true;
  }

  /** It has no length, so its fields are read, and must be counted. */
  #skipGroup(reader: protobuf.Reader): void {
    const group = new BoundedReader(reader.buf.subarray(reader.pos, reader.len) as Buffer);
    group.skipType(GROUP, 0, this.tag >>> 3);
    reader.pos += group.pos;
    this.count += group.fields;
  }

  endsStep(): boolean {
    if (this.count < STEP_FIELDS) return false;
    this.count = 0;
    return true;
  }
}

const MILLION = 1e6;

class Message implements Encoded {
  readonly #body: Buffer;
  readonly #from: number;
  readonly #to: number;
  readonly #maxBytes: number;

  constructor(body: Buffer, from: number, to: number, maxBytes: number) {
    this.#body = body;
    this.#from = from;
    this.#to = to;
    this.#maxBytes = maxBytes;
  }

  #fields(): FieldReader {
    return new FieldReader(this.#body, this.#from, this.#to);
  }

  *each(name: keyof typeof LISTS, visit: (item: Encoded) => Steps<void>): Steps<void> {
    for (const listTag of LIST_TAGS[name]) {
      let hasItems = false;
      for (const field = this.#fields(); field.next(); ) {
        hasItems ||= field.tag === listTag;
        if (field.tag === listTag)
          yield* visit(new Message(this.#body, field.from, field.to, this.#maxBytes));
        if (field.endsStep()) yield;
      }
      if (hasItems) return;
    }
  }

  *decode<Name extends keyof Decoded>(name: Name): Steps<Decoded[Name] | null> {
    const bytes =
      name === 'LogRecord' ? this.#body.subarray(this.#from, this.#to) : yield* this.#withoutList(name);
    if (bytes === null || bytes.length > this.#maxBytes) return null;
    try {
      return typeOf(name).decode(new BoundedReader(bytes, this.#maxBytes)) as Decoded[Name];
    } catch (cause) {
      if (cause === TOO_LARGE || messageOf(cause) === 'max depth exceeded') return null;
      throw new Malformed(`${name}: ${messageOf(cause)}`, { cause });
    }
  }

  /** Fields may come in any order, also between the items of the list. Null if they are too many. */
  *#withoutList(name: keyof typeof LISTS): Steps<Buffer | null> {
    const others: Buffer[] = [];
    for (const field = this.#fields(); field.next(); ) {
      if (!LIST_TAGS[name].includes(field.tag)) others.push(this.#body.subarray(field.start, field.to));
      if (others.length > FIELDS_MAX) return null;
      if (field.endsStep()) yield;
    }
    return Buffer.concat(others);
  }

  fingerprint(name: 'ResourceLogs' | 'ScopeLogs'): string | null {
    let fingerprint: string | null = '';
    for (const field = this.#fields(); fingerprint !== null && field.next(); ) {
      if (field.endsStep()) return null;
      if (!LIST_TAGS[name].includes(field.tag)) fingerprint = this.#extended(fingerprint, field);
    }
    return fingerprint;
  }

  #extended(fingerprint: string, { start, to }: FieldReader): string | null {
    const fits = fingerprint.length + to - start <= Math.min(FINGERPRINT_BYTES_MAX, this.#maxBytes);
    return fits ? fingerprint + this.#body.toString('latin1', start, to) : null;
  }

  split(): SplitRecord | null {
    if (this.#to - this.#from > this.#maxBytes) return null;
    let fingerprint: string | null = '';
    let value: Uint8Array | null = null;
    let timeAt = -1;
    for (const field = this.#fields(); field.next(); ) {
      if (field.tag === TIME_TAG) timeAt = field.from;
      else if (field.tag === BODY_TAG) {
        value = value === null ? this.#textIn(field) : null;
        if (value === null) return null;
      } else if (field.tag !== OBSERVED_TIME_TAG) fingerprint = this.#extended(fingerprint, field);
      if (fingerprint === null || field.endsStep()) return null;
    }
    if (value === null || timeAt < 0) return null;
    // A long division of the two halves. Each step is exact.
    const high = this.#body.readUInt32LE(timeAt + 4);
    const rest = (high % MILLION) * 2 ** 32 + this.#body.readUInt32LE(timeAt);
    const restMs = Math.floor(rest / MILLION);
    const timeMs = Math.floor(high / MILLION) * 2 ** 32 + restMs;
    return { timeMs, nanos: rest - restMs * MILLION, value, fingerprint };
  }

  /** Null unless this AnyValue is a string in UTF-8, and nothing else. */
  #textIn({ from, to }: FieldReader): Uint8Array | null {
    const field = new FieldReader(this.#body, from, to);
    if (!field.next() || field.tag !== STRING_TAG || field.to !== to) return null;
    const text = this.#body.subarray(field.from, to);
    return isUtf8(text) ? text : null;
  }
}

export const PROTOBUF_ENCODING: OtlpEncoding = {
  *open(body, maxBytes) {
    yield;
    return new Message(body, 0, body.length, maxBytes);
  },
  encode: (name, message) => Buffer.from(typeOf(name).encode(typeOf(name).fromObject(message)).finish()),
};
