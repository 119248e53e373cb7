// The records inside a batch: encoding and decoding. Encoding takes two passes, the first for the size, so that a batch
// costs one allocation. A batch is encoded once per append and never again.

import { isUtf8 } from 'node:buffer';
import { BATCH_MAX_SIZE_BYTES } from '../limits.ts';
import {
  type BatchOptions,
  batchesOf,
  FIELD,
  HEADER_SIZE_BYTES,
  hasCreateTime,
  isCompressed,
  PRODUCER_EPOCH_MAX,
  PRODUCER_ID_MAX,
  SEQUENCE_MODULUS,
  writeHeader,
} from './batch.ts';
import type { BatchHeader, LogRecord, ProducerStamp, RecordInput } from './types.ts';

/** The length of an absent key or header value. */
export const ABSENT = -1;
/** Kafka's timestamp of a record that has none. */
export const NO_TIME = -1;
/** The difference of two times is still exact when it is encoded. */
export const CREATE_TIME_MAX_MS = 2 ** 52 - 2;

/**
 * Encodes one or more records as a batch with base offset 0 and epoch 0; `stampBatch` sets them later. Throws
 * RangeError for no records, for a batch above `BATCH_MAX_SIZE_BYTES`, and for producer fields out of range.
 */
export function encodeBatch(records: readonly RecordInput[], options: BatchOptions): Buffer {
  if (records.length === 0) throw new RangeError('a batch has at least one record');
  if (options.producer) assertProducer(options.producer);
  const createTimeMs = records[0]?.createTimeMs;
  const bodies = records.map((record, delta) => bodySize(record, delta, timeDelta(record, createTimeMs)));
  let size: number = HEADER_SIZE_BYTES;
  for (const body of bodies) size += varintSize(body) + body;
  if (size > BATCH_MAX_SIZE_BYTES) throw new RangeError(`a batch of ${size} bytes is too large`);

  const batch = Buffer.allocUnsafe(size);
  let position: number = HEADER_SIZE_BYTES;
  for (let delta = 0; delta < records.length; delta += 1) {
    position = writeVarint(batch, bodies[delta] as number, position);
    const record = records[delta] as RecordInput;
    batch[position] = 0;
    position = writeVarlong(batch, timeDelta(record, createTimeMs), position + 1);
    position = writeFields(batch, record, writeVarint(batch, delta, position));
  }
  writeHeader(batch, records.length, createTimeMs === undefined ? options : { ...options, createTimeMs });
  return batch;
}

function timeDelta({ createTimeMs }: RecordInput, baseMs: number | undefined): number {
  if (createTimeMs === baseMs) return 0;
  if (createTimeMs === undefined || baseMs === undefined)
    throw new RangeError('all records of a batch have a time, or none has');
  return createTimeMs - baseMs;
}

function assertProducer({ id, epoch, sequence }: ProducerStamp): void {
  if (id < 0n || id > PRODUCER_ID_MAX) throw new RangeError(`producer id ${id} is not a 63-bit number`);
  if (!Number.isInteger(epoch) || epoch < 0 || epoch > PRODUCER_EPOCH_MAX)
    throw new RangeError(`producer epoch ${epoch} is not a whole number from 0 to ${PRODUCER_EPOCH_MAX}`);
  if (!Number.isInteger(sequence) || sequence < 0 || sequence >= SEQUENCE_MODULUS)
    throw new RangeError(`sequence ${sequence} is not a whole number from 0 to ${SEQUENCE_MODULUS - 1}`);
}

export const blobSize = (blob: Uint8Array | null | undefined): number =>
  blob ? varintSize(blob.length) + blob.length : varintSize(ABSENT);

function bodySize({ key, value, headers }: RecordInput, delta: number, deltaMs: number): number {
  let size = 1 + varlongSize(deltaMs) + varintSize(delta) + blobSize(key) + blobSize(value);
  if (!headers) return size + varintSize(0);
  size += varintSize(headers.length);
  for (const header of headers) {
    const name = Buffer.byteLength(header.key);
    size += varintSize(name) + name + blobSize(header.value);
  }
  return size;
}

export function writeBlob(batch: Buffer, blob: Uint8Array | null | undefined, at: number): number {
  if (!blob) return writeVarint(batch, ABSENT, at);
  const position = writeVarint(batch, blob.length, at);
  batch.set(blob, position);
  return position + blob.length;
}

function writeFields(batch: Buffer, { key, value, headers }: RecordInput, at: number): number {
  let position = writeBlob(batch, key, at);
  position = writeBlob(batch, value, position);
  if (!headers) return writeVarint(batch, 0, position);
  position = writeVarint(batch, headers.length, position);
  for (const header of headers) {
    position = writeVarint(batch, Buffer.byteLength(header.key), position);
    position += batch.write(header.key, position);
    position = writeBlob(batch, header.value, position);
  }
  return position;
}

// Decoding is lazy: one record object at a time, with keys and values as views of the batch. Only readers decode
// records; appending, storing and replicating treat a batch as opaque bytes.

/** A record of a stored batch. Its headers, of which there may be millions, are left as they are encoded. */
export interface StoredRecord extends Omit<LogRecord, 'headers'> {
  readonly headerCount: number;
  /** Positioned at the first header, and limited to the record. */
  readonly headers: VarintReader;
}

/**
 * Iterates over the records with offsets in [from, below). Each buffer holds one or more whole batches, as `Log.read`
 * returns them; `plainBatches` decompresses them first. Keys and values are views: copy what must outlive the buffers.
 */
export function* storedRecordsOf(
  batches: readonly Buffer[],
  from = 0,
  below = Number.POSITIVE_INFINITY,
): Generator<StoredRecord, void, undefined> {
  for (const buffer of batches) {
    for (const { header, bytes } of batchesOf(buffer)) {
      if (header.baseOffset >= below) return;
      if (header.baseOffset + header.lastOffsetDelta < from) continue;
      if (isCompressed(bytes)) throw new RangeError(`batch ${header.baseOffset} is compressed`);
      const reader = new VarintReader(bytes, FIELD.records, bytes.length);
      if (header.lastOffsetDelta >= header.count) {
        yield* thinnedRecords(reader, header, from, below);
        continue;
      }
      const end = Math.min(below, header.baseOffset + header.count);
      for (let offset = header.baseOffset; offset < end; offset += 1)
        if (offset >= from) yield readRecord(reader, header, offset);
        else reader.skip(reader.next());
    }
  }
}

/** The records of a batch with gaps: only they themselves know their offsets. */
function* thinnedRecords(
  reader: VarintReader,
  header: BatchHeader,
  from: number,
  below: number,
): Generator<StoredRecord, void, undefined> {
  for (let left = header.count; left > 0; left -= 1) {
    const { position } = reader;
    const end = reader.next() + reader.position;
    reader.byte();
    reader.next();
    const offset = header.baseOffset + reader.next();
    if (offset >= below) return;
    reader.position = offset >= from ? position : end;
    if (offset >= from) yield readRecord(reader, header, offset);
  }
}

/** How many records from `from` on the batches have, at most `most`, and the offset after the last of those. */
export function countRecords(
  batches: readonly Buffer[],
  from: number,
  most: number,
): { readonly count: number; readonly next: number } {
  let count = 0;
  let next = from;
  for (const buffer of batches)
    for (const { header, bytes } of batchesOf(buffer)) {
      if (count === most) return { count, next };
      const end = header.baseOffset + header.lastOffsetDelta + 1;
      if (header.baseOffset >= from && count + header.count <= most) {
        count += header.count;
        next = end;
        continue;
      }
      for (const { offset } of storedRecordsOf([bytes], from)) {
        next = offset + 1;
        if (++count === most) break;
      }
    }
  return { count, next };
}

/** As `storedRecordsOf`, with an object for each header. Not for a logger's own work on the records of clients. */
export function* recordsOf(
  batches: readonly Buffer[],
  from = 0,
  below = Number.POSITIVE_INFINITY,
): Generator<LogRecord, void, undefined> {
  for (const { headerCount, headers: reader, ...record } of storedRecordsOf(batches, from, below)) {
    const headers: { key: string; value: Buffer | null }[] = [];
    while (headers.length < headerCount)
      headers.push({ key: readBlob(reader)?.toString('utf8') ?? '', value: readBlob(reader) });
    if (reader.position !== reader.limit)
      throw new RangeError(`record ${record.offset} is longer than its fields`);
    yield { ...record, headers };
  }
}

function readRecord(reader: VarintReader, header: BatchHeader, offset: number): StoredRecord {
  const length = reader.next();
  const from = reader.skip(length);
  const inner = new VarintReader(reader.bytes, from, from + length);
  inner.byte();
  const deltaMs = inner.next();
  if (header.baseOffset + inner.next() !== offset)
    throw new RangeError(`record ${offset} has another offset`);
  const key = readBlob(inner);
  const value = readBlob(inner);
  const headerCount = inner.next();
  if (headerCount < 0 || headerCount > length) throw new RangeError(`${headerCount} headers in one record`);
  const record = {
    offset,
    timestampMs: header.maxTimestampMs,
    epoch: header.epoch,
    key,
    value,
    headerCount,
    headers: inner,
  };
  if (!hasCreateTime(reader.bytes as Buffer)) return record;
  const timeMs = header.baseTimestampMs + deltaMs;
  return Object.assign(record, {
    createTimeMs: timeMs >= 0 && timeMs <= CREATE_TIME_MAX_MS ? timeMs : NO_TIME,
  });
}

const NO_BYTES = Buffer.alloc(0);

/** Reads a length and that many bytes: a key or a value, of a record or of a header. */
export function readBlob(reader: VarintReader): Buffer | null {
  const length = reader.next();
  if (length === ABSENT) return null;
  if (length === 0) return NO_BYTES;
  const from = reader.skip(length);
  return (reader.bytes as Buffer).subarray(from, from + length);
}

/** For longer texts, a call of `isUtf8` is faster than a loop. */
const LOOPED_MAX_BYTES = 32;

/** True if the bytes in [from, to) are UTF-8. */
export function isText(bytes: Buffer, from: number, to: number): boolean {
  let at = from;
  if (to - from <= LOOPED_MAX_BYTES) while (at < to && (bytes[at] as number) < 0x80) at += 1;
  return at === to || isUtf8(bytes.subarray(at, to));
}

// Kafka's variable-length integers, the same as in Protocol Buffers: seven bits per byte, lowest first, with zigzag
// encoding so that small negative numbers stay short. They use numbers instead of BigInt: record fields are below 2^31,
// and the only 64-bit field, the timestamp delta, is exact up to 2^52.

const CONTINUES = 0x80;
const PAYLOAD = 0x7f;
/** Encodings up to this size fit into 32 bits. */
const SHORT_BYTES = 4;
/** The longest encoding of a 64-bit number. Anything longer is invalid. */
export const VARLONG_MAX_BYTES = 10;

/** The size of a signed 32-bit number when encoded. */
export function varintSize(value: number): number {
  const folded = ((value << 1) ^ (value >> 31)) >>> 0;
  if (folded < 0x80) return 1;
  if (folded < 0x4000) return 2;
  if (folded < 0x20_0000) return 3;
  return folded < 0x1000_0000 ? 4 : 5;
}

/** Writes a signed 32-bit number and returns the position after it. */
export function writeVarint(target: Uint8Array, value: number, at: number): number {
  let rest = ((value << 1) ^ (value >> 31)) >>> 0;
  let position = at;
  while (rest >= CONTINUES) {
    target[position] = (rest & PAYLOAD) | CONTINUES;
    position += 1;
    rest >>>= 7;
  }
  target[position] = rest;
  return position + 1;
}

const foldedLong = (value: number): number => (value < 0 ? -2 * value - 1 : 2 * value);

/** As `varintSize`, for numbers up to 2^52. */
export function varlongSize(value: number): number {
  let size = 1;
  for (let rest = foldedLong(value); rest >= CONTINUES; rest = Math.floor(rest / CONTINUES)) size += 1;
  return size;
}

/** As `writeVarint`, for numbers up to 2^52. */
export function writeVarlong(target: Uint8Array, value: number, at: number): number {
  let rest = foldedLong(value);
  let position = at;
  for (; rest >= CONTINUES; rest = Math.floor(rest / CONTINUES)) {
    target[position] = (rest % CONTINUES) | CONTINUES;
    position += 1;
  }
  target[position] = rest;
  return position + 1;
}

/** Reads a buffer from front to back. Throws RangeError when the bytes end early or do not form a valid number. */
export class VarintReader {
  readonly bytes: Uint8Array;
  position: number;
  readonly limit: number;

  constructor(bytes: Uint8Array, position: number, limit: number) {
    this.bytes = bytes;
    this.position = position;
    this.limit = limit;
  }

  /** Reads a signed number of up to 64 bits, exact up to 2^52. */
  next(): number {
    // Most numbers are short, and integer arithmetic is faster.
    let folded = 0;
    for (let shift = 0; shift < 7 * SHORT_BYTES; shift += 7) {
      const byte = this.byte();
      folded |= (byte & PAYLOAD) << shift;
      if (byte < CONTINUES) return (folded >>> 1) ^ -(folded & 1);
    }
    return this.#long(folded);
  }

  /** Reads so many numbers. It is fastest for those of one byte. */
  list(length: number): Float64Array {
    const { bytes, limit } = this;
    if (length < 0 || length > limit - this.position) throw new RangeError(`a list has ${length} numbers`);
    const numbers = new Float64Array(length);
    let { position } = this;
    for (let at = 0; at < length; at += 1) {
      const byte = position < limit ? (bytes[position] as number) : CONTINUES;
      if (byte < CONTINUES) {
        position += 1;
        // Most lists are mostly zeros.
        if (byte !== 0) numbers[at] = (byte >>> 1) ^ -(byte & 1);
      } else {
        this.position = position;
        numbers[at] = this.next();
        position = this.position;
      }
    }
    this.position = position;
    return numbers;
  }

  #long(low: number): number {
    let folded = low;
    let scale = 2 ** (7 * SHORT_BYTES);
    for (let count = SHORT_BYTES; count < VARLONG_MAX_BYTES; count += 1) {
      const byte = this.byte();
      folded += (byte & PAYLOAD) * scale;
      if (byte < CONTINUES) return folded % 2 === 0 ? folded / 2 : -(folded + 1) / 2;
      scale *= 0x80;
    }
    throw new RangeError('a number is longer than 64 bits');
  }

  byte(): number {
    if (this.position >= this.limit) throw new RangeError('the bytes end inside a record');
    const byte = this.bytes[this.position] as number;
    this.position += 1;
    return byte;
  }

  /** Skips `length` bytes and returns the position where they start. */
  skip(length: number): number {
    const from = this.position;
    if (length < 0 || length > this.limit - from) throw new RangeError('a length points beyond the record');
    this.position = from + length;
    return from;
  }
}
