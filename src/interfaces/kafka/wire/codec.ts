// Reads and writes requests and responses as schema.ts declares them, in every version. It interprets the tables: decoding a
// Produce request takes about a microsecond, far less than checking the batch in it.
//
// Bytes after the last field of a request are ignored, because librdkafka 2.16 sends some (in version 13 of Metadata, when it
// asks for all topics).
import { ITEMS_PER_STEP, type Steps } from '../../../common/lib/turns.ts';
import { KAFKA_ELEMENTS_MAX } from '../../../common/limits.ts';
import { ByteReader, ByteWriter, EncodedArray, MalformedMessage, TooManyElements } from './bytes.ts';
import {
  type Api,
  type Decoded,
  type Encodable,
  type Field,
  type Fields,
  int16,
  int32,
  string,
} from './fields.ts';

/** As in Kafka, also where the encoding could express more. */
const STRING_MAX_BYTES = 0x7fff;

const API_VERSIONS_KEY = 18;

const REQUEST_HEADER = {
  key: int16(),
  version: int16(),
  correlationId: int32(),
  clientId: string({ nullable: true }),
};
const RESPONSE_HEADER = { correlationId: int32() };
/** Flexible headers end with tagged fields. None is defined. */
const HEADER_TAGS = {};
/** Headers have plain lengths in all versions, so that they can be read before the version is known. */
const HEADER: Encoding = { version: 0, isFlexible: false };

export interface Encoding {
  readonly version: number;
  /** Has compact lengths and tagged fields. */
  readonly isFlexible: boolean;
}

export const encodingOf = ({ flexibleSince }: Api, version: number): Encoding => ({
  version,
  isFlexible: version >= flexibleSince,
});

/** ApiVersions never has them: clients read that response before they know which versions the server has. */
const hasResponseTags = ({ key, flexibleSince }: Api, version: number): boolean =>
  key !== API_VERSIONS_KEY && version >= flexibleSince;

export interface RequestHeader extends Decoded<typeof REQUEST_HEADER> {
  /** The request after its header. */
  readonly body: Buffer;
}

/** Throws MalformedMessage. */
export function decodeHeader(frame: Buffer): RequestHeader {
  const reader = new ByteReader(frame);
  const header = new Decoder(reader, HEADER, 0).struct(REQUEST_HEADER) as Decoded<typeof REQUEST_HEADER>;
  return { ...header, body: reader.take(reader.bytesLeft) };
}

type Body = Pick<RequestHeader, 'version' | 'body'>;

function requestDecoder(api: Api, { version, body }: Body, elementsMax = KAFKA_ELEMENTS_MAX): Decoder {
  const encoding = encodingOf(api, version);
  const decoder = new Decoder(new ByteReader(body), encoding, elementsMax);
  if (encoding.isFlexible) decoder.struct(HEADER_TAGS);
  return decoder;
}

/** Record batches in the request are views of `body`. Throws MalformedMessage. */
export const decodeRequest = <Request extends Fields>(
  api: Api<Request, Fields>,
  body: Body,
  elementsMax?: number,
): Decoded<Request> => requestDecoder(api, body, elementsMax).struct(api.request) as Decoded<Request>;

/** As `decodeRequest`, in steps. After an error, `request` holds all that came before it. */
export function* requestSteps(
  api: Api,
  body: Body,
  request: Record<string, unknown> = {},
  elementsMax?: number,
): Steps<object> {
  yield* requestDecoder(api, body, elementsMax).structSteps(api.request, request);
  return request;
}

/** Decodes the first fields of a struct. Its tagged fields keep their defaults. */
export const decodeFields = (reader: ByteReader, fields: Fields, encoding: Encoding): object =>
  new Decoder(reader, encoding, 0).untagged(layoutOf(fields, encoding.version));

/** Returns a whole frame in chunks. Record batches are passed on as they are, without a copy. */
export function encodeResponse<Response extends Fields>(
  api: Api<Fields, Response>,
  header: Pick<RequestHeader, 'version' | 'correlationId'>,
  response: Encodable<Response>,
): readonly Buffer[] {
  return encodeFrame((writer) => {
    encodeResponseHeader(writer, api, header);
    encodeStruct(writer, api.response, response, encodingOf(api, header.version));
  });
}

/** As `encodeResponse`, in steps. */
export function* responseSteps<Response extends Fields>(
  api: Api<Fields, Response>,
  header: Pick<RequestHeader, 'version' | 'correlationId'>,
  response: Encodable<Response>,
): Steps<readonly Buffer[]> {
  const writer = beginFrame();
  encodeResponseHeader(writer, api, header);
  yield* structSteps(writer, api.response, response, encodingOf(api, header.version), new Pace());
  return endFrame(writer);
}

function encodeResponseHeader(
  writer: ByteWriter,
  api: Api<Fields, Fields>,
  { version, correlationId }: Pick<RequestHeader, 'version' | 'correlationId'>,
): void {
  encodeStruct(writer, RESPONSE_HEADER, { correlationId }, HEADER);
  if (hasResponseTags(api, version)) writer.unsignedVarint(0);
}

/** What clients do: returns a whole frame in chunks. */
export function encodeRequest<Request extends Fields>(
  api: Api<Request, Fields>,
  header: Omit<RequestHeader, 'key' | 'body'>,
  request: Encodable<Request>,
): readonly Buffer[] {
  const encoding = encodingOf(api, header.version);
  return encodeFrame((writer) => {
    encodeStruct(writer, REQUEST_HEADER, { key: api.key, ...header }, HEADER);
    if (encoding.isFlexible) writer.unsignedVarint(0);
    encodeStruct(writer, api.request, request, encoding);
  });
}

/** What clients do, with a frame without its length. Throws MalformedMessage. */
export function decodeResponse<Response extends Fields>(
  api: Api<Fields, Response>,
  version: number,
  frame: Buffer,
): { readonly correlationId: number; readonly response: Decoded<Response> } {
  const reader = new ByteReader(frame);
  const correlationId = reader.int32();
  const decoder = new Decoder(reader, encodingOf(api, version), Number.POSITIVE_INFINITY);
  if (hasResponseTags(api, version)) decoder.struct(HEADER_TAGS);
  return { correlationId, response: decoder.struct(api.response) as Decoded<Response> };
}

/** The fields of a struct as one version has them. */
interface Layout {
  readonly fields: readonly { readonly name: string; readonly field: Field; readonly inPlace: boolean }[];
  /** By ascending tag, the order in which they are written. */
  readonly tagged: readonly { readonly name: string; readonly field: Field; readonly tag: number }[];
}

const layouts = new WeakMap<Fields, Layout[]>();

function layoutOf(fields: Fields, version: number): Layout {
  const known = layouts.get(fields) ?? [];
  if (known.length === 0) layouts.set(fields, known);
  known[version] ??= makeLayout(fields, version);
  return known[version];
}

function makeLayout(fields: Fields, version: number): Layout {
  const all = Object.entries(fields).map(([name, field]) => {
    const exists = field.since <= version && version <= field.until;
    return { name, field, tag: field.tag ?? -1, exists, inPlace: exists && field.tag === null };
  });
  const tagged = all.filter(({ exists, inPlace }) => exists && !inPlace).sort((a, b) => a.tag - b.tag);
  return { fields: all, tagged };
}

/** Counts the elements of a message, at any depth, to cut it into steps. */
class Pace {
  #elements = 0;

  /** Call it after each element. */
  endsStep(): boolean {
    this.#elements += 1;
    return this.#elements % ITEMS_PER_STEP === 0;
  }
}

class Decoder {
  readonly #pace = new Pace();
  #reader: ByteReader;
  readonly #encoding: Encoding;
  #elementsLeft: number;
  readonly #elementsMax: number;

  constructor(reader: ByteReader, encoding: Encoding, elementsMax: number) {
    this.#elementsLeft = elementsMax;
    this.#elementsMax = elementsMax;
    this.#reader = reader;
    this.#encoding = encoding;
  }

  struct(fields: Fields): Record<string, unknown> {
    const layout = layoutOf(fields, this.#encoding.version);
    const value = this.untagged(layout);
    if (this.#encoding.isFlexible) this.#tagged(layout, value);
    return value;
  }

  untagged(layout: Layout): Record<string, unknown> {
    const value: Record<string, unknown> = {};
    for (const { name, field, inPlace } of layout.fields)
      value[name] = inPlace ? this.#value(field) : field.default;
    return value;
  }

  /** As `struct`. Fills `value` as it goes, so after an error it holds all that came before. */
  *structSteps(fields: Fields, value: Record<string, unknown>): Steps<void> {
    const layout = layoutOf(fields, this.#encoding.version);
    for (const { name, field, inPlace } of layout.fields) {
      if (!inPlace || field.element === null) {
        value[name] = inPlace ? this.#value(field) : field.default;
        continue;
      }
      const count = this.#length(field);
      const elements: unknown[] = [];
      value[name] = count === null ? null : elements;
      for (let left = this.#counted(count ?? 0, 'elements'); left > 0; left -= 1) {
        if (field.element.kind === 'struct') {
          const inner = {};
          elements.push(inner);
          yield* this.structSteps(field.element.fields, inner);
        } else elements.push(this.#value(field.element));
        if (this.#pace.endsStep()) yield;
      }
    }
    if (this.#encoding.isFlexible) this.#tagged(layout, value);
  }

  #counted(count: number, what: string): number {
    if (count > this.#reader.bytesLeft) throw new MalformedMessage(`${count} ${what} in fewer bytes`);
    this.#elementsLeft -= count;
    if (this.#elementsLeft < 0) throw new TooManyElements(`more than ${this.#elementsMax} ${what}`);
    return count;
  }

  /** Tags that the schema does not have are skipped. */
  #tagged({ tagged }: Layout, value: Record<string, unknown>): void {
    const outer = this.#reader;
    const count = this.#counted(outer.unsignedVarint(), 'tagged fields');
    for (let left = count; left > 0; left -= 1) {
      const tag = outer.unsignedVarint();
      const content = outer.take(outer.unsignedVarint());
      const known = tagged.find((one) => one.tag === tag);
      if (known === undefined) continue;
      this.#reader = new ByteReader(content);
      value[known.name] = this.#value(known.field);
      this.#reader = outer;
    }
  }

  #value(field: Field): unknown {
    const reader = this.#reader;
    switch (field.kind) {
      case 'bool':
        return reader.int8() !== 0;
      case 'string': {
        const length = this.#length(field);
        if (length === null) return null;
        if (length > STRING_MAX_BYTES) throw new MalformedMessage(`a string of ${length} bytes`);
        return length === 0 ? '' : reader.text(length, 'utf8');
      }
      case 'bytes':
      case 'records': {
        const length = this.#length(field);
        if (length === null) return null;
        // Groups keep their members' bytes for long, and a view would keep the whole request.
        return field.kind === 'bytes' ? Buffer.from(reader.take(length)) : reader.take(length);
      }
      case 'array':
        return this.#array(field);
      case 'struct':
        // Only a nullable one has a byte in front, which is negative for null.
        if (this.#encoding.version >= field.nullableSince && reader.int8() < 0) return null;
        return this.struct(field.fields);
      default:
        return reader[field.kind]();
    }
  }

  #array(field: Field): unknown[] | null {
    const count = this.#length(field);
    if (count === null) return null;
    return Array.from({ length: this.#counted(count, 'elements') }, () =>
      this.#value(field.element as Field),
    );
  }

  /** The length of a string, of bytes or of an array; null for null. */
  #length({ kind, nullableSince }: Field): number | null {
    const reader = this.#reader;
    const { version, isFlexible } = this.#encoding;
    const length = isFlexible
      ? reader.unsignedVarint() - 1
      : kind === 'string'
        ? reader.int16()
        : reader.int32();
    if (length >= 0) return length;
    if (length === -1 && version >= nullableSince) return null;
    throw new MalformedMessage(`a length of ${length}`);
  }
}

function encodeFrame(encode: (writer: ByteWriter) => void): readonly Buffer[] {
  const writer = beginFrame();
  encode(writer);
  return endFrame(writer);
}

/** The length of the frame comes first, and is known last. */
function beginFrame(): ByteWriter {
  const writer = new ByteWriter();
  writer.int32(0);
  return writer;
}

function endFrame(writer: ByteWriter): readonly Buffer[] {
  const chunks = writer.chunks();
  chunks[0]?.writeInt32BE(writer.sizeBytes - 4, 0);
  return chunks;
}

type Values = Readonly<Record<string, unknown>>;

export function encodeStruct(writer: ByteWriter, fields: Fields, value: Values, encoding: Encoding): void {
  const layout = layoutOf(fields, encoding.version);
  for (const { name, field, inPlace } of layout.fields)
    if (inPlace)
      encodeValue(writer, field, value[name] === undefined ? field.default : value[name], encoding);
  encodeTags(writer, layout, value, encoding);
}

function* structSteps(
  writer: ByteWriter,
  fields: Fields,
  value: Values,
  encoding: Encoding,
  pace: Pace,
): Steps<void> {
  const layout = layoutOf(fields, encoding.version);
  for (const { name, field, inPlace } of layout.fields) {
    if (!inPlace) continue;
    const inner = value[name] === undefined ? field.default : value[name];
    if (field.kind === 'struct' && inner !== null) {
      if (encoding.version >= field.nullableSince) writer.int8(1);
      yield* structSteps(writer, field.fields, inner as Values, encoding, pace);
    } else if (inner instanceof EncodedArray) {
      encodeLength(writer, field, inner.length, encoding);
      writer.append(inner.chunks);
    } else if (field.element !== null && Array.isArray(inner)) {
      encodeLength(writer, field, inner.length, encoding);
      for (const one of inner) {
        if (field.element.kind === 'struct')
          yield* structSteps(writer, field.element.fields, one, encoding, pace);
        else encodeValue(writer, field.element, one, encoding);
        if (pace.endsStep()) yield;
      }
    } else encodeValue(writer, field, inner, encoding);
  }
  encodeTags(writer, layout, value, encoding);
}

function encodeTags(writer: ByteWriter, layout: Layout, value: Values, encoding: Encoding): void {
  if (!encoding.isFlexible) return;
  const sent = layout.tagged.filter(({ name, field }) => !isDefault(value[name], field));
  writer.unsignedVarint(sent.length);
  for (const { name, field, tag } of sent) {
    const content = new ByteWriter();
    encodeValue(content, field, value[name], encoding);
    writer.unsignedVarint(tag);
    writer.unsignedVarint(content.sizeBytes);
    writer.append(content.chunks());
  }
}

/** Tagged fields with their default are not sent. */
const isDefault = (value: unknown, field: Field): boolean =>
  value === undefined || value === field.default || (Array.isArray(value) && value.length === 0);

function encodeValue(writer: ByteWriter, field: Field, value: unknown, encoding: Encoding): void {
  switch (field.kind) {
    case 'bool':
      writer.int8(value ? 1 : 0);
      break;
    case 'string':
      encodeBytes(writer, field, value === null ? null : [Buffer.from(value as string)], encoding);
      break;
    case 'bytes':
      encodeBytes(writer, field, value === null ? null : [value as Buffer], encoding);
      break;
    case 'records':
      encodeBytes(writer, field, value as readonly Buffer[], encoding);
      break;
    case 'array': {
      const elements = value as readonly unknown[] | null;
      encodeLength(writer, field, elements?.length ?? -1, encoding);
      for (const one of elements ?? []) encodeValue(writer, field.element as Field, one, encoding);
      break;
    }
    case 'struct':
      if (encoding.version >= field.nullableSince) writer.int8(value === null ? -1 : 1);
      if (value !== null) encodeStruct(writer, field.fields, value as Values, encoding);
      break;
    case 'bigint64':
      writer.bigint64(value as bigint);
      break;
    case 'uuid':
      writer.uuid(value as string);
      break;
    default:
      writer[field.kind](value as number);
  }
}

function encodeBytes(
  writer: ByteWriter,
  field: Field,
  chunks: readonly Buffer[] | null,
  encoding: Encoding,
): void {
  const sizeBytes = chunks === null ? -1 : chunks.reduce((sum, { length }) => sum + length, 0);
  encodeLength(writer, field, sizeBytes, encoding);
  writer.append(chunks ?? []);
}

/** -1 stands for null. */
function encodeLength(writer: ByteWriter, { kind }: Field, length: number, { isFlexible }: Encoding): void {
  if (isFlexible) writer.unsignedVarint(length + 1);
  else if (kind === 'string') writer.int16(length);
  else writer.int32(length);
}
