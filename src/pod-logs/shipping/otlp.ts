// Writes and reads the OTLP requests that the collectors send. interfaces/http/ingest/otlp/messages.ts lists the fields.
import { constants, zstdCompressSync, zstdDecompressSync } from 'node:zlib';
import protobuf from 'protobufjs/minimal.js';

/** One log record. */
export interface Entry {
  /** From `encodeResource`. Consecutive entries with the same object share it in the request. */
  readonly resource: Uint8Array;
  /** From `encodeAttribute`. */
  readonly attributes: readonly Uint8Array[];
  readonly seconds: number;
  readonly nanos: number;
  readonly text: string;
}

/** A request as it is sent. A retry must have the same bytes, because the loggers recognize it by their hash. */
export interface Request {
  /** Compressed with zstd. */
  readonly body: Buffer;
  readonly plainBytes: number;
  readonly count: number;
}

/** nginx accepts 1 MiB by default, and the loggers a record of 1 MiB as JSON. The rest is for a resource. */
const REQUEST_MAX_BYTES = 900_000;
/** JSON takes at most six bytes for a character, so this many always fit. */
const PIECE_CHARS = 128 * 1024;
const RECORD_OVERHEAD_BYTES = 64;
/** A stored record may repeat its resource, so each record counts a part of that too. */
const RESOURCE_SHARE = 16;
const ZSTD = { chunkSize: 128 * 1024, params: { [constants.ZSTD_c_compressionLevel]: 1 } };

const FIXED64 = 1;
const BYTES = 2;
export const tag = (field: number, type = BYTES): number => (field << 3) | type;
const RESOURCE_LOGS = tag(1);
const RESOURCE = tag(1);
const SCOPE_LOGS = tag(2);
const LOG_RECORD = tag(2);
const TIME = tag(1, FIXED64);
const BODY = tag(5);
const RECORD_ATTRIBUTE = tag(6);
const OBSERVED_TIME = tag(11, FIXED64);
const RESOURCE_ATTRIBUTE = tag(1);
const KEY = tag(1);
const VALUE = tag(2);
const STRING = tag(1);

const writeString = (writer: protobuf.Writer, field: number, text: string): void =>
  void writer.uint32(field).fork().uint32(STRING).string(text.toWellFormed()).ldelim();

export function encodeAttribute(key: string, value: string): Uint8Array {
  const writer = protobuf.Writer.create().uint32(KEY).string(key);
  writeString(writer, VALUE, value);
  return Uint8Array.from(writer.finish());
}

/** Leaves out the attributes without a value. */
export function encodeResource(attributes: Readonly<Record<string, string | undefined>>): Uint8Array {
  const writer = protobuf.Writer.create();
  for (const [key, value] of Object.entries(attributes))
    if (value !== undefined) writer.uint32(RESOURCE_ATTRIBUTE).bytes(encodeAttribute(key, value));
  // A copy, because a part of Node's buffer pool would keep all of that in memory.
  return Uint8Array.from(writer.finish());
}

/** What an entry adds to a request, at most. */
export const sizeOf = ({ resource, text }: Entry, previous: Entry | undefined): number =>
  Buffer.byteLength(text) +
  RECORD_OVERHEAD_BYTES +
  (resource === previous?.resource ? resource.length / RESOURCE_SHARE : resource.length);

/** The size that the loggers compare with their limit for a record, roughly. */
export const storedSizeOf = ({ resource, text }: Pick<Entry, 'resource' | 'text'>): number =>
  Buffer.byteLength(JSON.stringify(text)) + resource.length;

/** Cuts a text that is too large for one record, as a long line of control characters is. */
export function piecesOf(text: string): string[] {
  if (text.length <= PIECE_CHARS || Buffer.byteLength(JSON.stringify(text)) <= REQUEST_MAX_BYTES)
    return [text];
  const pieces: string[] = [];
  for (let from = 0; from < text.length;) {
    const endsInPair = (text.codePointAt(from + PIECE_CHARS - 1) ?? 0) > 0xffff;
    const to = from + PIECE_CHARS + (endsInPair ? 1 : 0);
    pieces.push(text.slice(from, to));
    from = to;
  }
  return pieces;
}

/** Makes as few requests as the size limit allows. `nowMs` becomes the records' observed time. */
export function encodeRequests(entries: readonly Entry[], nowMs: number): Request[] {
  const requests: Request[] = [];
  let from = 0;
  let sizeBytes = 0;
  for (const [at, entry] of entries.entries()) {
    sizeBytes += sizeOf(entry, entries[at - 1]);
    if (sizeBytes <= REQUEST_MAX_BYTES || at === from) continue;
    requests.push(encodeRequest(entries.slice(from, at), nowMs));
    from = at;
    sizeBytes = sizeOf(entry, undefined);
  }
  if (from < entries.length) requests.push(encodeRequest(entries.slice(from), nowMs));
  return requests;
}

/** Goes into the nanoseconds of the observed time. Otherwise the loggers could take a request with equal lines for a retry. */
let requestsMade = 0;

function encodeRequest(entries: readonly Entry[], nowMs: number): Request {
  requestsMade += 1;
  const observedSeconds = Math.floor(nowMs / 1000);
  const observedNanos = Math.floor(nowMs % 1000) * 1e6 + (requestsMade % 1e6);
  const writer = protobuf.Writer.create();
  let resource: Uint8Array | undefined;
  for (const entry of entries) {
    if (entry.resource !== resource) {
      if (resource !== undefined) writer.ldelim().ldelim();
      resource = entry.resource;
      writer.uint32(RESOURCE_LOGS).fork().uint32(RESOURCE).bytes(resource).uint32(SCOPE_LOGS).fork();
    }
    writer.uint32(LOG_RECORD).fork();
    writeTime(writer.uint32(TIME), entry.seconds, entry.nanos);
    writeString(writer, BODY, entry.text);
    for (const attribute of entry.attributes) writer.uint32(RECORD_ATTRIBUTE).bytes(attribute);
    writeTime(writer.uint32(OBSERVED_TIME), observedSeconds, observedNanos);
    writer.ldelim();
  }
  const plain = writer.ldelim().ldelim().finish();
  return { body: zstdCompressSync(plain, ZSTD), plainBytes: plain.length, count: entries.length };
}

function writeTime(writer: protobuf.Writer, seconds: number, nanos: number): void {
  const time = BigInt(seconds) * 1_000_000_000n + BigInt(nanos);
  writer.fixed32(Number(BigInt.asUintN(32, time))).fixed32(Number(BigInt.asUintN(32, time >> 32n)));
}

/** The fields of a message that have this tag. Throws if the message is malformed. */
export function fieldsOf(message: Uint8Array | undefined, wanted: number): Uint8Array[] {
  const found: Uint8Array[] = [];
  for (const reader = protobuf.Reader.create(message ?? new Uint8Array()); reader.pos < reader.len;) {
    const next = reader.uint32();
    if (next === wanted && (next & 7) === BYTES) found.push(reader.bytes());
    else if (next === wanted) found.push(reader.buf.subarray(reader.pos, reader.skipType(next & 7).pos));
    else reader.skipType(next & 7);
  }
  return found;
}

const textOf = (bytes: Uint8Array | undefined): string => Buffer.from(bytes ?? []).toString();

/** Reads the entries of an uncompressed request. */
export function decodeEntries(plain: Uint8Array): Entry[] {
  return fieldsOf(plain, RESOURCE_LOGS).flatMap((logs) => {
    const [resource = new Uint8Array()] = fieldsOf(logs, RESOURCE);
    const records = fieldsOf(logs, SCOPE_LOGS).flatMap((scope) => fieldsOf(scope, LOG_RECORD));
    return records.map((record) => {
      const [timeBytes = new Uint8Array(8)] = fieldsOf(record, TIME);
      const time = Buffer.from(timeBytes).readBigUInt64LE();
      return {
        resource,
        attributes: fieldsOf(record, RECORD_ATTRIBUTE),
        seconds: Number(time / 1_000_000_000n),
        nanos: Number(time % 1_000_000_000n),
        text: textOf(fieldsOf(fieldsOf(record, BODY)[0], STRING)[0]),
      };
    });
  });
}

/** Whether `decodeEntries` gives the body of each record. It reads only strings. */
export const isPlainText = (plain: Uint8Array): boolean =>
  fieldsOf(plain, RESOURCE_LOGS)
    .flatMap((logs) => fieldsOf(logs, SCOPE_LOGS))
    .flatMap((scope) => fieldsOf(scope, LOG_RECORD))
    .every((record) => fieldsOf(record, BODY).every((body) => body.length === 0 || body[0] === STRING));

export const keyOf = (attribute: Uint8Array): string => textOf(fieldsOf(attribute, KEY)[0]);

/** A value that is no string is empty. */
export function resourceAttributesOf(resource: Uint8Array): Map<string, string> {
  return new Map(
    fieldsOf(resource, RESOURCE_ATTRIBUTE).map((pair) => [
      keyOf(pair),
      textOf(fieldsOf(fieldsOf(pair, VALUE)[0], STRING)[0]),
    ]),
  );
}

export const entriesOf = ({ body }: Pick<Request, 'body'>): Entry[] =>
  decodeEntries(zstdDecompressSync(body));

/** The number of rejected records in an ExportLogsServiceResponse. */
export function rejectedIn(response: Uint8Array): number {
  const [partialSuccess] = fieldsOf(response, tag(1));
  if (partialSuccess === undefined) return 0;
  const reader = protobuf.Reader.create(partialSuccess);
  return reader.len > 0 && reader.uint32() === tag(1, 0) ? reader.uint32() : 0;
}

/** The message of a google.rpc.Status. */
export const messageIn = (status: Uint8Array): string => textOf(fieldsOf(status, tag(2))[0]);
