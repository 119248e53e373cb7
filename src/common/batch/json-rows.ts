// Records as rows of JSON, the same in NDJSON and in event streams:
// `{"offset","timestamp","epoch","createTime"?,"key"?,"value","headers"?}`, with `keyBase64` or `base64` if the bytes are not UTF-8.
//
// A row can be twelve times as large as its record. So rows are written in chunks of a limited size, and a chunk may end inside a row.
// The position at which to continue consists of numbers: a reader that waits for its client keeps no batch in memory.
import { isUtf8 } from 'node:buffer';
import { LoggerError } from '../errors.ts';
import { ESCAPE_MAX_BYTES, JsonWriter } from './json-writer.ts';
import { NO_TIME, readBlob, type StoredRecord, storedRecordsOf } from './records.ts';

export interface RowFormat {
  readonly prefixOf: (offset: number) => string;
  readonly end: string;
}

export const LINES: RowFormat = { prefixOf: () => '', end: '}\n' };
/** The id is the offset, so a reader that reconnects continues there. A row has no line breaks. */
export const SERVER_SENT_EVENTS: RowFormat = { prefixOf: (offset) => `id: ${offset}\ndata: `, end: '}\n\n' };

export interface Position {
  readonly offset: number;
  /** How much of that row is written; null if nothing is. */
  readonly inRow: InRow | null;
}

interface InRow extends InField {
  /** The key, the value, and then the key and the value of each header, counted from 0. */
  readonly field: number;
  /** The size of the encoded headers before that field. */
  readonly headerBytes: number;
}

interface InField {
  /** Null if the field has not begun. */
  readonly form: Form | null;
  readonly writtenBytes: number;
}

/** Stored data: earlier versions accepted a header's key that is not UTF-8, which `repaired` is for. Readers need a `key`; `keyBase64` follows it. */
type Form = 'text' | 'base64' | 'repaired';

export interface Chunk {
  /** The offset of the first record. */
  readonly from: number;
  /** Rows or server-sent events, ready to send. */
  readonly bytes: Buffer;
  readonly next: Position;
}

/** What is written before the opening quote of a field. */
interface Names {
  readonly text: string;
  readonly base64: string;
}

const KEY: Names = { text: ',"key":', base64: ',"keyBase64":' };
const VALUE: Names = { text: ',"value":', base64: ',"base64":' };
const FIRST_HEADER: Names = { ...KEY, text: ',"headers":[{"key":' };
const LATER_HEADER: Names = { ...KEY, text: '},{"key":' };
const KEY_FIELD = 0;
const VALUE_FIELD = 1;
const FIRST_HEADER_FIELD = 2;
const NO_BYTES = Buffer.alloc(0);
const NOT_BEGUN: InField = { form: null, writtenBytes: 0 };
/** Base64 encodes three bytes at a time, so only the last slice of a field may have a rest. */
const BASE64_GROUP_BYTES = 3;
/** Smaller rows are never split. */
const SPLIT_MIN_BYTES = 16 * 1024;

/** Shared, because a chunk is written without a pause. */
const json = new JsonWriter(0);
/** The records of a batch share these. */
let stamp = { timestampMs: -1, epoch: -1, members: NO_BYTES };

/**
 * Writes the rows from `from` on and below `below`, which `batches` must hold without compression. The chunk ends with the first row that
 * takes it to `maxBytes`, or inside a row at about twice that.
 */
export function chunkOf(
  batches: readonly Buffer[],
  from: Position,
  below: number,
  format: RowFormat,
  maxBytes: number,
): Chunk {
  const splitBytes = Math.max(2 * maxBytes, SPLIT_MIN_BYTES);
  let { offset, inRow } = from;
  const chunk = (): Chunk => ({ from: from.offset, bytes: json.take(), next: { offset, inRow } });
  try {
    for (const record of storedRecordsOf(batches, offset, below)) {
      if (inRow !== null && record.offset !== offset) break;
      ({ offset } = record);
      if (inRow === null) {
        json.ascii(format.prefixOf(offset));
        writeNumbers(record);
      }
      inRow = writeFields(record, inRow, splitBytes);
      if (inRow !== null) return chunk();
      json.ascii(format.end);
      offset += 1;
      if (json.sizeBytes >= maxBytes) return chunk();
    }
    if (inRow !== null)
      throw new LoggerError('not-ready', `compaction has removed record ${offset} while it was sent`);
  } catch (error) {
    json.take();
    throw error;
  }
  // Compaction may have removed the last records.
  offset = below;
  return chunk();
}

/** The whole row of a small record without its closing brace, with one character for each byte. */
export function openRowOf(record: StoredRecord): string {
  try {
    writeNumbers(record);
    writeFields(record, null, Number.MAX_SAFE_INTEGER);
  } catch (error) {
    json.take();
    throw error;
  }
  return json.takeAsLatin1();
}

function writeNumbers({ offset, timestampMs, epoch, createTimeMs = NO_TIME }: StoredRecord): void {
  if (timestampMs !== stamp.timestampMs || epoch !== stamp.epoch)
    stamp = { timestampMs, epoch, members: Buffer.from(`,"timestamp":${timestampMs},"epoch":${epoch}`) };
  json.ascii('{"offset":');
  json.whole(offset);
  json.raw(stamp.members);
  if (createTimeMs !== NO_TIME) json.ascii(`,"createTime":${createTimeMs}`);
}

/** Returns where to continue; null after the last field. */
function writeFields(
  { key, value, headerCount, headers }: StoredRecord,
  from: InRow | null,
  splitBytes: number,
): InRow | null {
  const start = headers.position;
  headers.position += from?.headerBytes ?? 0;
  let inField: InField = from ?? NOT_BEGUN;
  const first = from?.field ?? (key === null ? VALUE_FIELD : KEY_FIELD);
  for (let field = first; field < FIRST_HEADER_FIELD + 2 * headerCount; field += 1) {
    const headerBytes = headers.position - start;
    const bytes = field === KEY_FIELD ? key : field === VALUE_FIELD ? value : readBlob(headers);
    const rest = writeField(bytes, namesOf(field), inField, splitBytes);
    if (rest !== null) return { ...rest, field, headerBytes };
    inField = NOT_BEGUN;
  }
  if (headerCount > 0) json.ascii('}]');
  return null;
}

function namesOf(field: number): Names {
  if (field % 2 === 1) return VALUE;
  return field === KEY_FIELD ? KEY : field === FIRST_HEADER_FIELD ? FIRST_HEADER : LATER_HEADER;
}

/** Returns where to continue; null if the field is complete. */
function writeField(given: Buffer | null, names: Names, from: InField, splitBytes: number): InField | null {
  if (json.sizeBytes >= splitBytes) return from;
  if (given === null && names === VALUE) {
    json.ascii(names.text);
    json.ascii('null');
    return null;
  }
  const bytes = given ?? NO_BYTES;
  const form = from.form ?? begin(names, formOf(bytes, names));
  const rest = writeString(bytes, form, from.writtenBytes, splitBytes);
  if (rest !== null || form !== 'repaired') return rest;
  return writeString(bytes, begin(names, 'base64'), 0, splitBytes);
}

function formOf(bytes: Buffer, names: Names): Form {
  if (bytes.length === 0 || isUtf8(bytes)) return 'text';
  return names === KEY || names === VALUE ? 'base64' : 'repaired';
}

function begin(names: Names, form: Form): Form {
  json.ascii(form === 'base64' ? names.base64 : names.text);
  json.ascii('"');
  return form;
}

/** Writes the bytes from `from` on, and the closing quote. Returns where to continue if the chunk is full before that. */
function writeString(bytes: Buffer, form: Form, from: number, splitBytes: number): InField | null {
  for (let at = from; at < bytes.length;) {
    const room = splitBytes - json.sizeBytes;
    if (room <= 0) return { form, writtenBytes: at };
    const sliceBytes = BASE64_GROUP_BYTES * Math.ceil(room / ESCAPE_MAX_BYTES / BASE64_GROUP_BYTES);
    const slice = at === 0 && bytes.length <= sliceBytes ? bytes : bytes.subarray(at, at + sliceBytes);
    if (form === 'base64') json.base64(slice);
    else json.escaped(form === 'text' ? slice : Buffer.from(slice.toString('utf8')));
    at += slice.length;
  }
  json.ascii('"');
  return null;
}
