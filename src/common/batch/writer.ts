// Encodes a batch record by record, for input that is parsed as it is written. No object per record or header outlives its step.

import { concatInSteps } from '../lib/buffers.ts';
import type { Steps } from '../lib/turns.ts';
import { type BatchOptions, HEADER_SIZE_BYTES, writeHeader } from './batch.ts';
import { type Line, type LineLabels, lineSize, ownAfter, writeLine } from './lines.ts';
import {
  ABSENT,
  blobSize,
  VARLONG_MAX_BYTES,
  varintSize,
  varlongSize,
  writeVarint,
  writeVarlong,
} from './records.ts';

const NO_BYTES = Buffer.alloc(0);

/** Varints and blobs, in a buffer that grows as needed. */
export class Encoding {
  bytes: Buffer;
  end = 0;

  constructor(expectedBytes: number) {
    this.bytes = expectedBytes === 0 ? NO_BYTES : Buffer.allocUnsafe(expectedBytes);
  }

  /** Makes room for what is written next. */
  reserve(sizeBytes: number): void {
    if (this.end + sizeBytes <= this.bytes.length) return;
    const grown = Buffer.allocUnsafe(Math.ceil(1.5 * (this.end + sizeBytes)));
    this.bytes.copy(grown, 0, 0, this.end);
    this.bytes = grown;
  }

  get written(): Buffer {
    return this.bytes.subarray(0, this.end);
  }

  addNumber(value: number): void {
    this.reserve(VARLONG_MAX_BYTES);
    this.end = writeVarlong(this.bytes, value, this.end);
  }

  addBlob(blob: Uint8Array | null): void {
    this.reserve(blobSize(blob));
    this.blob(blob);
  }

  // These need their room reserved.

  varint(value: number): void {
    this.end = writeVarint(this.bytes, value, this.end);
  }

  blob(blob: Uint8Array | null): void {
    this.varint(blob === null ? ABSENT : blob.length);
    if (blob !== null) this.raw(blob);
  }

  raw(bytes: Uint8Array): void {
    this.bytes.set(bytes, this.end);
    this.end += bytes.length;
  }
}

/** As `encodeBatch` for one record that has only a value. */
export function* encodeLargeValue(value: Buffer, options: BatchOptions): Steps<Buffer> {
  const head = new Encoding(HEADER_SIZE_BYTES);
  head.end = HEADER_SIZE_BYTES;
  // Attributes, time, offset and key take a byte each, and so does the number of headers after the value.
  for (const field of [5 + blobSize(value), 0, 0, 0, ABSENT, value.length]) head.addNumber(field);
  const batch = yield* concatInSteps([head.written, value, Buffer.of(0)]);
  writeHeader(batch, 1, options);
  return batch;
}

/** The headers of one record. */
export class HeaderWriter {
  readonly #encoding = new Encoding(0);
  count = 0;
  /** The size of their keys and values. */
  contentBytes = 0;

  add(key: Uint8Array, value: Uint8Array | null): void {
    this.#encoding.reserve(blobSize(key) + blobSize(value));
    this.#encoding.blob(key);
    this.#encoding.blob(value);
    this.count += 1;
    this.contentBytes += key.length + (value?.length ?? 0);
  }

  get encoded(): Uint8Array {
    return this.count === 0 ? NO_BYTES : this.#encoding.written;
  }

  clear(): void {
    this.#encoding.end = 0;
    this.count = 0;
    this.contentBytes = 0;
  }
}

/** Gives the same bytes as `encodeBatch`, so a repeated append is recognized whichever of them encoded it. */
export class BatchWriter {
  readonly #encoding: Encoding;
  /** That of the first record. */
  #createTimeMs: number | undefined;
  /** Those of the last record, if it is a compact line. */
  #labels: LineLabels | null = null;
  count = 0;

  constructor(expectedBytes: number) {
    this.#encoding = new Encoding(HEADER_SIZE_BYTES + expectedBytes);
    this.#encoding.end = HEADER_SIZE_BYTES;
  }

  /** All records of a batch have a time, or none has. */
  accepts(createTimeMs: number | undefined): boolean {
    return this.count === 0 || (createTimeMs === undefined) === (this.#createTimeMs === undefined);
  }

  add(key: Uint8Array | null, value: Uint8Array | null, headers: HeaderWriter, createTimeMs?: number): void {
    if (this.count === 0) this.#createTimeMs = createTimeMs;
    const deltaMs = (createTimeMs ?? 0) - (this.#createTimeMs ?? 0);
    const { encoded } = headers;
    const headerBytes = varintSize(headers.count) + encoded.length;
    const length =
      1 + varlongSize(deltaMs) + varintSize(this.count) + blobSize(key) + blobSize(value) + headerBytes;
    const encoding = this.#encoding;
    encoding.reserve(varintSize(length) + length);
    encoding.varint(length);
    encoding.varint(0); // the attributes
    encoding.end = writeVarlong(encoding.bytes, deltaMs, encoding.end);
    encoding.varint(this.count);
    encoding.blob(key);
    encoding.blob(value);
    encoding.varint(headers.count);
    if (headers.count > 0) encoding.raw(encoded);
    this.#labels = null;
    this.count += 1;
  }

  /** Adds a compact line, and returns the size of its record. */
  addLine(line: Line): number {
    const encoding = this.#encoding;
    const own = ownAfter(this.#labels, line.labels);
    const sizeBytes = lineSize(line, own, this.count);
    encoding.reserve(sizeBytes);
    encoding.end = writeLine(encoding.bytes, encoding.end, line, own, this.count);
    this.#labels = line.labels;
    this.count += 1;
    return sizeBytes;
  }

  /** The batch. It needs at least one record. */
  finish(options: BatchOptions): Buffer {
    const { bytes, end } = this.#encoding;
    const written = bytes.subarray(0, end);
    // The log counts the size of a batch, but a view keeps its whole buffer in memory.
    const batch = bytes.length > 1.25 * end ? Buffer.from(written) : written;
    writeHeader(batch, this.count, { ...options, createTimeMs: this.#createTimeMs });
    return batch;
  }

  /** As `finish`, but the batch is always a copy. The writer is then empty, and keeps its memory for the next one. */
  finishForReuse(options: BatchOptions): Buffer {
    const batch = Buffer.from(this.#encoding.written);
    writeHeader(batch, this.count, { ...options, createTimeMs: this.#createTimeMs });
    this.#encoding.end = HEADER_SIZE_BYTES;
    this.#createTimeMs = undefined;
    this.#labels = null;
    this.count = 0;
    return batch;
  }

  get memoryBytes(): number {
    return this.#encoding.bytes.length;
  }
}
