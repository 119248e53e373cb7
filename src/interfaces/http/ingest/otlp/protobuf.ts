// OTLP's binary encoding, by protobufjs. A collector repeats everything but times and lines, so those are also found without decoding.
import { isUtf8 } from 'node:buffer';
import protobuf from 'protobufjs/light.js';
import { messageOf } from '../../../../common/errors.ts';
import type { Steps } from '../../../../common/lib/turns.ts';
import {
  type Encoded,
  FIELDS_MAX,
  LISTS,
  Malformed,
  type OtlpEncoding,
  type SplitRecord,
  type Visitor,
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
const types = new Map(Object.keys(MESSAGES).map((name) => [name, root.lookupType(name).setup()]));
const typeOf = (name: MessageName): protobuf.Type => types.get(name) as protobuf.Type;

const [FIXED_64, LENGTH_DELIMITED, GROUP] = [1, 2, 3];
const FINGERPRINT_BYTES_MAX = 8 * 1024;
const STEP_FIELDS = 1024;
/** A line that needs no decoding takes less time than the end of a step, so a step has all items that end within so many bytes. */
const STEP_BYTES = 4096;
/** A byte of a varint below this is its last. */
const CONTINUES = 0x80;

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
  readonly #body: Buffer;
  readonly #end: number;
  /** The fields so far. */
  count = 0;
  tag = 0;
  /** Where the current field begins, where its content does, and where both end. */
  start = 0;
  from = 0;
  to = 0;

  constructor(body: Buffer, from: number, to: number) {
    this.#body = body;
    this.#end = to;
    this.to = from;
  }

  /** False after the last field. Throws Malformed. */
  next(): boolean {
    if (this.to >= this.#end) return false;
    this.count += 1;
    this.start = this.to;
    if (!this.#readUsual()) this.#readAny();
    return true;
  }

  /** False unless the field is whole, has a tag of one byte, and has 64 bits or a length of one or two bytes. */
  #readUsual(): boolean {
    const { start } = this;
    if (start + 2 > this.#end) return false;
    const tag = this.#body[start] as number;
    if (tag < 8 || tag >= CONTINUES) return false;
    this.tag = tag;
    if ((tag & 7) === FIXED_64) return this.#takeContent(start + 1, 8);
    if ((tag & 7) !== LENGTH_DELIMITED) return false;
    const low = this.#body[start + 1] as number;
    if (low < CONTINUES) return this.#takeContent(start + 2, low);
    const high = this.#body[start + 2] ?? CONTINUES;
    return high < CONTINUES && this.#takeContent(start + 3, low - CONTINUES + (high << 7));
  }

  /** False if it goes beyond the message. */
  #takeContent(from: number, length: number): boolean {
    this.from = from;
    this.to = from + length;
    return this.to <= this.#end;
  }

  #readAny(): void {
    const reader = new protobuf.Reader(this.#body);
    reader.pos = this.start;
    reader.len = this.#end;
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

/** What the messages of one request share. */
class Source {
  readonly body: Buffer;
  readonly maxBytes: number;
  readonly #memory: ArrayBufferLike;
  #stepFrom = 0;
  /** The last result of `repeatedText`, and where it is in the body. */
  #text = '';
  #textFrom = 0;

  constructor(body: Buffer, maxBytes: number) {
    this.body = body;
    this.maxBytes = maxBytes;
    this.#memory = body.buffer;
  }

  /** Cheaper than `subarray`, which asks V8 for the memory each time. */
  view(from: number, to: number): Uint8Array {
    return new Uint8Array(this.#memory, this.body.byteOffset + from, to - from);
  }

  /** The walk may go back, for the second name of a list. */
  endsStepAt(position: number): boolean {
    if (Math.abs(position - this.#stepFrom) < STEP_BYTES) return false;
    this.#stepFrom = position;
    return true;
  }

  /** These bytes in Latin-1. Most lines have the attributes of the line before, and then get the same string, whose hash V8 knows. */
  repeatedText(from: number, to: number): string {
    if (!this.#isLastText(from, to)) {
      this.#text = this.body.toString('latin1', from, to);
      this.#textFrom = from;
    }
    return this.#text;
  }

  #isLastText(from: number, to: number): boolean {
    const { body } = this;
    if (to - from !== this.#text.length) return false;
    for (let at = from, other = this.#textFrom; at < to; at += 1, other += 1)
      if (body[at] !== body[other]) return false;
    return true;
  }
}

class Message implements Encoded {
  readonly #source: Source;
  readonly #from: number;
  readonly #to: number;

  constructor(source: Source, from: number, to: number) {
    this.#source = source;
    this.#from = from;
    this.#to = to;
  }

  #fields(): FieldReader {
    return new FieldReader(this.#source.body, this.#from, this.#to);
  }

  *each(name: keyof typeof LISTS, visit: Visitor): Steps<void> {
    for (const listTag of LIST_TAGS[name]) {
      let hasItems = false;
      for (const field = this.#fields(); field.next();) {
        if (field.tag === listTag) {
          hasItems = true;
          const rest = visit(new Message(this.#source, field.from, field.to));
          if (rest !== null) yield* rest;
        }
        if (field.endsStep() || this.#source.endsStepAt(field.to)) yield;
      }
      if (hasItems) return;
    }
  }

  *decode<Name extends keyof Decoded>(name: Name): Steps<Decoded[Name] | null> {
    const bytes =
      name === 'LogRecord'
        ? this.#source.body.subarray(this.#from, this.#to)
        : yield* this.#withoutList(name);
    if (bytes === null || bytes.length > this.#source.maxBytes) return null;
    try {
      return typeOf(name).decode(new BoundedReader(bytes, this.#source.maxBytes)) as Decoded[Name];
    } catch (cause) {
      if (cause === TOO_LARGE || messageOf(cause) === 'max depth exceeded') return null;
      throw new Malformed(`${name}: ${messageOf(cause)}`, { cause });
    }
  }

  /** Fields may come in any order, also between the items of the list. Null if they are too many. */
  *#withoutList(name: keyof typeof LISTS): Steps<Buffer | null> {
    const others: Buffer[] = [];
    for (const field = this.#fields(); field.next();) {
      if (!LIST_TAGS[name].includes(field.tag))
        others.push(this.#source.body.subarray(field.start, field.to));
      if (others.length > FIELDS_MAX) return null;
      if (field.endsStep()) yield;
    }
    return Buffer.concat(others);
  }

  fingerprint(name: 'ResourceLogs' | 'ScopeLogs'): string | null {
    const listTags = LIST_TAGS[name];
    let fingerprint = '';
    for (const field = this.#fields(); field.next();) {
      if (field.endsStep()) return null;
      if (listTags.includes(field.tag)) continue;
      if (!this.#fitsFingerprint(fingerprint.length + field.to - field.start)) return null;
      fingerprint += this.#source.body.toString('latin1', field.start, field.to);
    }
    return fingerprint;
  }

  #fitsFingerprint(sizeBytes: number): boolean {
    return sizeBytes <= Math.min(FINGERPRINT_BYTES_MAX, this.#source.maxBytes);
  }

  split(): SplitRecord | null {
    if (this.#to - this.#from > this.#source.maxBytes) return null;
    let fingerprint = '';
    let value: Uint8Array | null = null;
    let timeAt = -1;
    for (const field = this.#fields(); field.next();) {
      if (field.tag === TIME_TAG) timeAt = field.from;
      else if (field.tag === BODY_TAG) {
        value = value === null ? this.#textIn(field) : null;
        if (value === null) return null;
      } else if (field.tag !== OBSERVED_TIME_TAG) {
        if (!this.#fitsFingerprint(fingerprint.length + field.to - field.start)) return null;
        fingerprint += this.#source.repeatedText(field.start, field.to);
      }
      if (field.endsStep()) return null;
    }
    if (value === null || timeAt < 0) return null;
    // A long division of the two halves. Each step is exact.
    const high = this.#source.body.readUInt32LE(timeAt + 4);
    const rest = (high % MILLION) * 2 ** 32 + this.#source.body.readUInt32LE(timeAt);
    const restMs = Math.floor(rest / MILLION);
    const timeMs = Math.floor(high / MILLION) * 2 ** 32 + restMs;
    return { timeMs, nanos: rest - restMs * MILLION, value, fingerprint };
  }

  /** Null unless this AnyValue is a string in UTF-8, and nothing else. */
  #textIn({ from, to }: FieldReader): Uint8Array | null {
    const field = new FieldReader(this.#source.body, from, to);
    if (!field.next() || field.tag !== STRING_TAG || field.to !== to) return null;
    const text = this.#source.view(field.from, to);
    return isUtf8(text) ? text : null;
  }
}

export const PROTOBUF_ENCODING: OtlpEncoding = {
  *open(body, maxBytes) {
    yield;
    return new Message(new Source(body, maxBytes), 0, body.length);
  },
  encode: (name, message) => Buffer.from(typeOf(name).encode(typeOf(name).fromObject(message)).finish()),
};
