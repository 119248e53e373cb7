// A batch in Kafka's format. It is one page, and each record is a cell.

import { FIELD, hasCreateTime } from '../../../common/batch/batch.ts';
import { CODEC, CODEC_MASK, decompress } from '../../../common/batch/compression.ts';
import { Expansions } from '../../../common/batch/expansion.ts';
import {
  type BatchHeader,
  HEADER_SIZE_BYTES,
  NO_TIME,
  readBlob,
  VarintReader,
  varintSize,
  writeVarint,
} from '../../../common/batch/index.ts';
import { type LineLabels, LineReader, standaloneLine } from '../../../common/batch/lines.ts';
import { unzstd } from '../../../common/lib/zstd.ts';
import { declaredBytes } from '../../../common/lib/zstd-frame.ts';
import { BATCH_MAX_SIZE_BYTES } from '../../../common/limits.ts';
import { Headers } from '../fields/labels.ts';
import { RecordPage, SEARCHED_BYTES_MAX } from './page.ts';
import type { Table } from './table.ts';

const SEARCHED_HEADERS_MAX = 1000;

const decompressing = new Expansions('expandStored');

/** Zstd is decompressed in this thread, at its low priority. */
export function plainOf(stored: Buffer): Buffer | Promise<Buffer> {
  const codec = stored.readUInt16BE(FIELD.attributes) & CODEC_MASK;
  const body = stored.subarray(HEADER_SIZE_BYTES);
  if (codec === CODEC.none) return body;
  if (codec !== CODEC.zstd)
    return decompressing.run(BATCH_MAX_SIZE_BYTES, (maxBytes, chunkBytes) =>
      decompress(codec, body, maxBytes, 'log', chunkBytes),
    );
  return unzstd(body, declaredBytes(body), BATCH_MAX_SIZE_BYTES);
}

/** Where each record begins, and where the last one ends. Their lengths were checked when they were appended. */
function startsOf(body: Buffer, count: number): Int32Array {
  const starts = new Int32Array(count + 1);
  for (let recordIndex = 1, at = 0; recordIndex <= count; recordIndex += 1) {
    let folded = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = body[at++] as number;
      folded |= (byte & 0x7f) << shift;
    }
    at += folded >>> 1;
    starts[recordIndex] = at;
  }
  if (starts[count] !== body.length) throw new RangeError('the records do not fill their batch');
  return starts;
}

/** By record, for the compact lines. */
interface Lines {
  readonly labels: LineLabels[];
  readonly timesMs: number[];
  readonly nanos: number[];
}

function linesIn(body: Buffer): Lines {
  const lines: Lines = { labels: [], timesMs: [], nanos: [] };
  const reader = new LineReader(body, 0);
  for (let recordIndex = 0; reader.next(); recordIndex += 1) {
    if (reader.labels === null) continue;
    lines.labels[recordIndex] = reader.labels;
    lines.timesMs[recordIndex] = reader.timeMs;
    lines.nanos[recordIndex] = reader.nanos;
  }
  return lines;
}

export class RowTable implements Table {
  readonly #head: Buffer;
  readonly #header: BatchHeader;
  readonly #body: Buffer;
  readonly #page: RecordPage;
  readonly #reader: VarintReader;
  #lines: Lines | undefined;

  constructor(stored: Buffer, header: BatchHeader, body: Buffer) {
    this.#head = stored.subarray(0, HEADER_SIZE_BYTES);
    this.#header = header;
    this.#body = body;
    this.#reader = new VarintReader(body, 0, body.length);
    this.#page = new RecordPage(body, startsOf(body, header.count), this);
  }

  [Symbol.dispose](): void {
    const { buffer, length } = this.#body;
    if (buffer !== this.#head.buffer && length > Buffer.poolSize) (buffer as ArrayBuffer).transfer(0);
  }

  /** The reader, at the timestamp delta of a record. */
  #enter(recordIndex: number): VarintReader {
    const reader = this.#reader;
    reader.position = this.#page.startOf(recordIndex);
    reader.next();
    reader.byte();
    return reader;
  }

  offsetAt(recordIndex: number): number {
    const { baseOffset, lastOffsetDelta, count } = this.#header;
    if (lastOffsetDelta === count - 1) return baseOffset + recordIndex;
    const reader = this.#enter(recordIndex);
    reader.next();
    return baseOffset + reader.next();
  }

  logMsAt(): number {
    return this.#header.maxTimestampMs;
  }

  createMsAt(recordIndex: number): number {
    return hasCreateTime(this.#head)
      ? this.#header.baseTimestampMs + this.#enter(recordIndex).next()
      : NO_TIME;
  }

  pageAt(): RecordPage {
    return this.#page;
  }

  cellAt(recordIndex: number): number {
    return recordIndex;
  }

  #enterKey(recordIndex: number): VarintReader {
    const reader = this.#enter(recordIndex);
    reader.next();
    reader.next();
    return reader;
  }

  keyAt(recordIndex: number): Buffer | null {
    return readBlob(this.#enterKey(recordIndex));
  }

  valueAt(recordIndex: number): Buffer | null {
    this.keyAt(recordIndex);
    return readBlob(this.#reader);
  }

  /** Leaves the reader after the value. */
  valueFrom(recordIndex: number): number {
    const reader = this.#enterKey(recordIndex);
    reader.skip(Math.max(0, reader.next()));
    return reader.skip(Math.max(0, reader.next()));
  }

  valueTo(recordIndex: number): number {
    this.valueFrom(recordIndex);
    return this.#reader.position;
  }

  get #allLines(): Lines {
    this.#lines ??= linesIn(this.#body);
    return this.#lines;
  }

  labelsAt(recordIndex: number): LineLabels | null {
    // A record without headers ends with their count. The headers of a compact line end with a digit or a brace.
    const hasNoHeaders = this.#body[this.#page.startOf(recordIndex + 1) - 1] === 0;
    return hasNoHeaders ? null : (this.#allLines.labels[recordIndex] ?? null);
  }

  timeMsAt(recordIndex: number): number {
    return this.#allLines.timesMs[recordIndex] as number;
  }

  nanosAt(recordIndex: number): number {
    return this.#allLines.nanos[recordIndex] as number;
  }

  headersAt(recordIndex: number): Headers | null {
    const reader = this.#enterKey(recordIndex);
    const key = this.#text(reader);
    reader.skip(Math.max(0, reader.next()));
    const end = reader.position + SEARCHED_BYTES_MAX;
    let left = Math.min(reader.next(), SEARCHED_HEADERS_MAX);
    if (key === null && left <= 0) return null;
    const headers = new Headers(key);
    for (; left > 0 && reader.position < end; left -= 1)
      headers.add(this.#text(reader) ?? '', this.#text(reader) ?? '');
    return headers;
  }

  #text(reader: VarintReader): string | null {
    const length = reader.next();
    if (length < 0) return null;
    const from = reader.skip(length);
    return this.#body.toString('utf8', from, from + Math.min(length, SEARCHED_BYTES_MAX));
  }

  headAt(): Buffer {
    return this.#head;
  }

  recordAt(recordIndex: number): Buffer {
    const labels = this.labelsAt(recordIndex);
    if (labels !== null) {
      const value = this.valueAt(recordIndex) as Buffer;
      const line = { labels, value, timeMs: this.timeMsAt(recordIndex), nanos: this.nanosAt(recordIndex) };
      return standaloneLine(line, 0, this.#enter(recordIndex).next());
    }
    const reader = this.#enter(recordIndex);
    const timeAt = reader.position;
    reader.next();
    const time = this.#body.subarray(timeAt - 1, reader.position);
    reader.next();
    const rest = this.#body.subarray(reader.position, this.#page.startOf(recordIndex + 1));
    const length = time.length + varintSize(0) + rest.length;
    const record = Buffer.allocUnsafe(varintSize(length) + length);
    const at = writeVarint(record, length, 0);
    record.set(time, at);
    record.set(rest, writeVarint(record, 0, at + time.length));
    return record;
  }
}
