// OTLP's binary encoding, by protobufjs.
import { isUtf8 } from 'node:buffer';
import protobuf from 'protobufjs/light.js';
import { messageOf } from '../../../errors.ts';
import type { Steps } from '../../../lib/turns.ts';
import { type Encoded, FIELDS_MAX, LISTS, Malformed, type OtlpEncoding } from './encoding.ts';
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

const LENGTH_DELIMITED = 2;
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

class Message implements Encoded {
  readonly #bytes: Buffer;
  readonly #maxBytes: number;

  constructor(bytes: Buffer, maxBytes: number) {
    this.#bytes = bytes;
    this.#maxBytes = maxBytes;
  }

  *each(name: keyof typeof LISTS, visit: (item: Encoded) => Steps<void>): Steps<void> {
    for (const listTag of listTagsOf(name)) {
      const reader = new BoundedReader(this.#bytes);
      let hasItems = false;
      while (reader.pos < reader.len) {
        const item = passField(reader, [listTag]);
        hasItems ||= item !== null;
        if (item !== null) yield* visit(new Message(item, this.#maxBytes));
        if (endsStep(reader)) yield;
      }
      if (hasItems) return;
    }
  }

  *decode<Name extends keyof Decoded>(name: Name): Steps<Decoded[Name] | null> {
    const bytes = name === 'LogRecord' ? this.#bytes : yield* this.#withoutList(name);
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
    const reader = new BoundedReader(this.#bytes);
    const listTags = listTagsOf(name);
    const fields: Buffer[] = [];
    while (reader.pos < reader.len) {
      const from = reader.pos;
      if (passField(reader, listTags) === null) fields.push(this.#bytes.subarray(from, reader.pos));
      if (fields.length > FIELDS_MAX) return null;
      if (endsStep(reader)) yield;
    }
    return Buffer.concat(fields);
  }
}

const listTagsOf = (name: keyof typeof LISTS): number[] =>
  LISTS[name].map((list) => ((fieldsOf(name)[list]?.id ?? 0) << 3) | LENGTH_DELIMITED);

function endsStep(reader: BoundedReader): boolean {
  if (reader.fields < STEP_FIELDS) return false;
  reader.fields = 0;
  return true;
}

/** Returns the content of the next field if it has one of these tags. */
function passField(reader: BoundedReader, wanted: readonly number[]): Buffer | null {
  try {
    const tag = reader.tag();
    if (wanted.includes(tag)) return reader.bytes() as Buffer;
    reader.skipType(tag & 7, 0, tag >>> 3);
    return null;
  } catch (cause) {
    throw new Malformed(messageOf(cause), { cause });
  }
}

export const PROTOBUF_ENCODING: OtlpEncoding = {
  *open(body, maxBytes) {
    yield;
    return new Message(body, maxBytes);
  },
  encode: (name, message) => Buffer.from(typeOf(name).encode(typeOf(name).fromObject(message)).finish()),
};
