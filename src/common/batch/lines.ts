// Compact lines: OpenTelemetry's log records in a topic with `otlp.format=line`. Each is an ordinary record, whose value is the line and
// whose key names its source. Its headers are, in this order:
//
//   otlp.time      nanoseconds since 1970, in 19 digits
//   otlp.resource  a JSON object with the service, the resource and the scope
//   otlp.fields    a JSON object with the level, the attributes and the ids
//
// A line omits the last two, or only the resource, if the record before it in the batch has the same key and the same values. So a batch
// never depends on another, and code that removes records from a batch must give their headers to the next line. Readers get all three
// headers on every line (whole.ts).
import {
  ABSENT,
  blobSize,
  VarintReader,
  varintSize,
  varlongSize,
  writeBlob,
  writeVarint,
  writeVarlong,
} from './records.ts';

/** What consecutive lines share. */
export interface LineLabels {
  readonly key: Buffer | null;
  readonly resource: Buffer;
  readonly fields: Buffer;
}

export interface Line {
  readonly labels: LineLabels;
  /** At least LINE_TIME_MIN_MS, and below ten times that. */
  readonly timeMs: number;
  /** Beyond the millisecond. */
  readonly nanos: number;
  readonly value: Uint8Array;
}

/** Which labels a line has in its own headers. Each number is also its count of headers. */
export const OWN = { none: 1, fields: 2, all: 3 } as const;
export type Own = (typeof OWN)[keyof typeof OWN];

export const LINE_TIME_MIN_MS = 1e12;
/** For the resource, and for the fields. A search gives them to each line, so larger ones would make a small batch cost minutes. */
export const LABEL_MAX_BYTES = 16 * 1024;
const TIME_DIGITS = 19;
const MILLION = 1e6;
const ZERO = 0x30;

/** With its length, as a record has it. */
const encodedName = (name: string): Buffer => Buffer.from([2 * name.length, ...Buffer.from(name)]);
const TIME = Buffer.from([...encodedName('otlp.time'), 2 * TIME_DIGITS]);
const RESOURCE = encodedName('otlp.resource');
const FIELDS = encodedName('otlp.fields');

/** The count of headers, and the beginning of the first one. */
const OMITTING = [OWN.none, OWN.fields].map((own) => Buffer.from([2 * own, ...TIME]));

/** False if no line of these batches omits labels. It cannot see into compressed ones. */
export const mayOmitLabels = (batches: Buffer): boolean =>
  batches.includes(TIME) && OMITTING.some((start) => batches.includes(start));

const areEqual = (one: Buffer | null, other: Buffer | null): boolean =>
  one === other || (one !== null && one.length === other?.length && one.equals(other));

/** What a line needs after a record with the labels `before`. */
export function ownAfter(before: LineLabels | null, labels: LineLabels): Own {
  if (before === labels) return OWN.none;
  const { key, resource, fields } = labels;
  if (before === null || !areEqual(before.key, key) || !areEqual(before.resource, resource)) return OWN.all;
  return areEqual(before.fields, fields) ? OWN.none : OWN.fields;
}

/** The size of a line's key and headers. */
export function labelBytesOf({ key, resource, fields }: LineLabels, own: Own): number {
  let size = blobSize(key) + varintSize(own) + TIME.length + TIME_DIGITS;
  if (own === OWN.all) size += RESOURCE.length + blobSize(resource);
  return own === OWN.none ? size : size + FIELDS.length + blobSize(fields);
}

const lengthOf = ({ labels, value }: Line, own: Own, offsetDelta: number, deltaMs: number): number =>
  1 + varlongSize(deltaMs) + varintSize(offsetDelta) + blobSize(value) + labelBytesOf(labels, own);

/** The size of what `writeLine` writes. */
export function lineSize(line: Line, own: Own, offsetDelta: number, deltaMs = 0): number {
  const length = lengthOf(line, own, offsetDelta, deltaMs);
  return varintSize(length) + length;
}

function writeBytes(target: Buffer, bytes: Uint8Array, at: number): number {
  target.set(bytes, at);
  return at + bytes.length;
}

function writeDigits(target: Buffer, value: number, digits: number, at: number): number {
  for (let digit = digits - 1, rest = value | 0; digit >= 0; digit -= 1, rest = (rest / 10) | 0)
    target[at + digit] = ZERO + (rest % 10);
  return at + digits;
}

/** Writes a whole record, and returns the position after it. */
export function writeLine(
  target: Buffer,
  from: number,
  line: Line,
  own: Own,
  offsetDelta: number,
  deltaMs = 0,
): number {
  const { labels, value } = line;
  let at = writeVarint(target, lengthOf(line, own, offsetDelta, deltaMs), from);
  target[at] = 0; // the attributes
  at = writeVarint(target, offsetDelta, writeVarlong(target, deltaMs, at + 1));
  at = writeBlob(target, value, writeBlob(target, labels.key, at));
  return writeHeaders(target, writeVarint(target, own, at), line, own);
}

function writeHeaders(target: Buffer, from: number, { labels, timeMs, nanos }: Line, own: Own): number {
  let at = writeBytes(target, TIME, from);
  // In parts of 32 bits, which divide far faster.
  const millions = Math.floor(timeMs / MILLION);
  at = writeDigits(target, millions, 7, at);
  at = writeDigits(target, timeMs - millions * MILLION, 6, at);
  at = writeDigits(target, nanos, 6, at);
  if (own === OWN.all) at = writeBlob(target, labels.resource, writeBytes(target, RESOURCE, at));
  return own === OWN.none ? at : writeBlob(target, labels.fields, writeBytes(target, FIELDS, at));
}

/** A record that depends on no other. */
export function standaloneLine(line: Line, offsetDelta: number, deltaMs = 0): Buffer {
  const record = Buffer.allocUnsafe(lineSize(line, OWN.all, offsetDelta, deltaMs));
  writeLine(record, 0, line, OWN.all, offsetDelta, deltaMs);
  return record;
}

/** All three headers of a line, as `StoredRecord` has them. */
export function headersOfLine(line: Line): VarintReader {
  const bytes = Buffer.allocUnsafe(labelBytesOf(line.labels, OWN.all));
  return new VarintReader(bytes, 0, writeHeaders(bytes, 0, line, OWN.all));
}

// A bare record has a value, and neither key nor headers. Those in OTLP's JSON form stand between compact lines.

const bareLengthOf = (value: Uint8Array, offsetDelta: number): number =>
  4 + varintSize(offsetDelta) + blobSize(value);

export function bareRecordSize(value: Uint8Array, offsetDelta: number): number {
  const length = bareLengthOf(value, offsetDelta);
  return varintSize(length) + length;
}

export function writeBareRecord(
  target: Buffer,
  from: number,
  value: Uint8Array,
  offsetDelta: number,
): number {
  // The attributes and the timestamp delta are 0.
  const at = target.writeUInt16BE(0, writeVarint(target, bareLengthOf(value, offsetDelta), from));
  const valueAt = writeBlob(target, null, writeVarint(target, offsetDelta, at));
  return writeVarint(target, 0, writeBlob(target, value, valueAt));
}

/** NaN unless all are digits. */
function readDigits(bytes: Buffer, from: number, to: number): number {
  let value = 0;
  for (let at = from; at < to; at += 1) {
    const digit = (bytes[at] as number) - ZERO;
    if (digit < 0 || digit > 9) return Number.NaN;
    value = 10 * value + digit;
  }
  return value;
}

function isAt(bytes: Buffer, at: number, wanted: Buffer): boolean {
  for (let index = 0, { length } = wanted; index < length; index += 1)
    if (bytes[at + index] !== wanted[index]) return false;
  return true;
}

/** Goes through the records of one batch, of any form. Its fields describe the current record. */
export class LineReader {
  readonly #bytes: Buffer;
  readonly #reader: VarintReader;
  /** Where the record is, with its length. */
  from: number;
  to: number;
  offsetDelta = 0;
  valueFrom = 0;
  valueTo = 0;
  /** Its attributes and its timestamp delta are 0. */
  isUntimed = false;
  isBare = false;
  /** Null unless it is a compact line. Lines that omit their labels have the same object as the line before. Its buffers are views. */
  labels: LineLabels | null = null;
  // Only for a compact line.
  own: Own = OWN.all;
  timeMs = 0;
  nanos = 0;

  /** The records begin at `from`, and end with `bytes`. */
  constructor(bytes: Buffer, from: number) {
    this.#bytes = bytes;
    this.#reader = new VarintReader(bytes, from, bytes.length);
    this.from = from;
    this.to = from;
  }

  get line(): Line | null {
    const { labels, timeMs, nanos } = this;
    return labels && { labels, timeMs, nanos, value: this.#bytes.subarray(this.valueFrom, this.valueTo) };
  }

  /** Whether the record is a compact line or bare, is untimed, and encodes no number longer than it needs to be. */
  get isMinimal(): boolean {
    const { labels } = this;
    if (!this.isUntimed || (labels === null && !this.isBare)) return false;
    const valueBytes = this.valueTo - this.valueFrom;
    // Attributes and timestamp delta take a byte each, and so do a bare record's key and count of headers.
    const labelBytes = labels === null ? 2 : labelBytesOf(labels, this.own);
    const length = 2 + varintSize(this.offsetDelta) + varintSize(valueBytes) + valueBytes + labelBytes;
    return this.to - this.from === varintSize(length) + length;
  }

  /** False after the last record. Throws RangeError if a record's length is wrong. */
  next(): boolean {
    const reader = this.#reader;
    if (this.to === reader.limit) return false;
    this.from = reader.position = this.to;
    const start = reader.skip(reader.next());
    this.valueFrom = this.valueTo = this.to = reader.position;
    reader.position = start + 1;
    this.isUntimed = this.#bytes[start] === 0 && this.#bytes[start + 1] === 0;
    this.isBare = false;
    try {
      this.labels = this.#read(reader);
    } catch (error) {
      // Earlier versions have stored malformed records.
      if (!(error instanceof RangeError)) throw error;
      this.labels = null;
    }
    return true;
  }

  #read(reader: VarintReader): LineLabels | null {
    const bytes = this.#bytes;
    reader.next();
    this.offsetDelta = reader.next();
    const keyBytes = reader.next();
    const keyFrom = reader.skip(Math.max(0, keyBytes));
    const valueBytes = reader.next();
    this.valueFrom = reader.skip(Math.max(0, valueBytes));
    this.valueTo = reader.position;
    const own = reader.next();
    this.isBare = keyBytes === ABSENT && valueBytes >= 0 && own === 0 && reader.position === this.to;
    if (keyBytes < ABSENT || valueBytes < 0 || own < OWN.none || own > OWN.all || !this.#readTime(reader))
      return null;
    this.own = own as Own;
    const before = this.labels;
    const resource = own === OWN.all ? this.#header(reader, RESOURCE) : before?.resource;
    const fields = own === OWN.none ? before?.fields : this.#header(reader, FIELDS);
    if (resource === undefined || fields === undefined || reader.position !== this.to) return null;
    if (own === OWN.all)
      return { key: keyBytes < 0 ? null : bytes.subarray(keyFrom, keyFrom + keyBytes), resource, fields };
    // A program that copies records may have left some out. Their labels must not go to the lines of another source.
    const { key } = before as LineLabels;
    if (key === null ? keyBytes >= 0 : keyBytes !== key.length || !isAt(bytes, keyFrom, key)) return null;
    return own === OWN.none ? before : { key, resource, fields };
  }

  #readTime(reader: VarintReader): boolean {
    if (!isAt(this.#bytes, reader.position, TIME)) return false;
    const from = reader.skip(TIME.length + TIME_DIGITS) + TIME.length;
    const nanosFrom = reader.position - 6;
    this.timeMs = readDigits(this.#bytes, from, nanosFrom);
    this.nanos = readDigits(this.#bytes, nanosFrom, reader.position);
    return this.timeMs >= LINE_TIME_MIN_MS && this.nanos >= 0;
  }

  #header(reader: VarintReader, name: Buffer): Buffer | undefined {
    if (!isAt(this.#bytes, reader.position, name)) return undefined;
    reader.skip(name.length);
    const length = reader.next();
    return length < 0 || length > LABEL_MAX_BYTES
      ? undefined
      : this.#bytes.subarray(reader.skip(length), reader.position);
  }
}
