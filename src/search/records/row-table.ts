// A batch in Kafka's format. It is one page, and each record is a cell.

import { FIELD, hasCreateTime } from '../../batch/batch.ts';
import { CODEC, CODEC_MASK, decompress } from '../../batch/compression.ts';
import { Expansions } from '../../batch/expansion.ts';
import {
  type BatchHeader,
  HEADER_SIZE_BYTES,
  NO_TIME,
  readBlob,
  VarintReader,
  varintSize,
  writeVarint,
} from '../../batch/index.ts';
import { type LineLabels, LineReader, standaloneLine } from '../../batch/lines.ts';
import { declaredBytes, unzstd } from '../../lib/zstd.ts';
import { BATCH_MAX_SIZE_BYTES } from '../../limits.ts';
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
  for (let place = 1, at = 0; place <= count; place += 1) {
    let folded = 0;
    for (let shift = 0, byte = 0x80; byte >= 0x80; shift += 7) {
      byte = body[at++] as number;
      folded |= (byte & 0x7f) << shift;
    }
    at += folded >>> 1;
    starts[place] = at;
  }
  if (starts[count] !== body.length) throw new RangeError('the records do not fill their batch');
  return starts;
}

/** By place, for the compact lines. */
interface Lines {
  readonly labels: LineLabels[];
  readonly timesMs: number[];
  readonly nanos: number[];
}

function linesIn(body: Buffer): Lines {
  const lines: Lines = { labels: [], timesMs: [], nanos: [] };
  const reader = new LineReader(body, 0);
  for (let place = 0; reader.next(); place += 1) {
    if (reader.labels === null) continue;
    lines.labels[place] = reader.labels;
    lines.timesMs[place] = reader.timeMs;
    lines.nanos[place] = reader.nanos;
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
  #enter(place: number): VarintReader {
    const reader = this.#reader;
    reader.position = this.#page.startOf(place);
    reader.next();
    reader.byte();
    return reader;
  }

  offsetAt(place: number): number {
    const { baseOffset, lastOffsetDelta, count } = this.#header;
    if (lastOffsetDelta === count - 1) return baseOffset + place;
    const reader = this.#enter(place);
    reader.next();
    return baseOffset + reader.next();
  }

  logMsAt(): number {
    return this.#header.maxTimestampMs;
  }

  createMsAt(place: number): number {
    return hasCreateTime(this.#head) ? this.#header.baseTimestampMs + this.#enter(place).next() : NO_TIME;
  }

  pageAt(): RecordPage {
    return this.#page;
  }

  cellAt(place: number): number {
    return place;
  }

  #enterKey(place: number): VarintReader {
    const reader = this.#enter(place);
    reader.next();
    reader.next();
    return reader;
  }

  keyAt(place: number): Buffer | null {
    return readBlob(this.#enterKey(place));
  }

  valueAt(place: number): Buffer | null {
    this.keyAt(place);
    return readBlob(this.#reader);
  }

  /** Leaves the reader after the value. */
  valueFrom(place: number): number {
    const reader = this.#enterKey(place);
    reader.skip(Math.max(0, reader.next()));
    return reader.skip(Math.max(0, reader.next()));
  }

  valueTo(place: number): number {
    this.valueFrom(place);
    return this.#reader.position;
  }

  get #allLines(): Lines {
    this.#lines ??= linesIn(this.#body);
    return this.#lines;
  }

  labelsAt(place: number): LineLabels | null {
    // A record without headers ends with their count. The headers of a compact line end with a digit or a brace.
    const hasNoHeaders = this.#body[this.#page.startOf(place + 1) - 1] === 0;
    return hasNoHeaders ? null : (this.#allLines.labels[place] ?? null);
  }

  timeMsAt(place: number): number {
    return this.#allLines.timesMs[place] as number;
  }

  nanosAt(place: number): number {
    return this.#allLines.nanos[place] as number;
  }

  headersAt(place: number): Headers | null {
    const reader = this.#enterKey(place);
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

  recordAt(place: number): Buffer {
    const labels = this.labelsAt(place);
    if (labels !== null) {
      const value = this.valueAt(place) as Buffer;
      const line = { labels, value, timeMs: this.timeMsAt(place), nanos: this.nanosAt(place) };
      return standaloneLine(line, 0, this.#enter(place).next());
    }
    const reader = this.#enter(place);
    const timeAt = reader.position;
    reader.next();
    const time = this.#body.subarray(timeAt - 1, reader.position);
    reader.next();
    const rest = this.#body.subarray(reader.position, this.#page.startOf(place + 1));
    const length = time.length + varintSize(0) + rest.length;
    const record = Buffer.allocUnsafe(varintSize(length) + length);
    const at = writeVarint(record, length, 0);
    record.set(time, at);
    record.set(rest, writeVarint(record, 0, at + time.length));
    return record;
  }
}
