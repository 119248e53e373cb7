// The records of one batch, by their place in it. Parsing a record takes a hundred times as long as looking for a text in its bytes, so
// `mayMatch` rules out most records first, with one pass over the whole batch for each needle.
import { zstdDecompressSync } from 'node:zlib';
import { FIELD, LOG_APPEND_TIME, writeLong } from '../../batch/batch.ts';
import { CODEC, CODEC_MASK, decompress } from '../../batch/compression.ts';
import { Expansions } from '../../batch/expansion.ts';
import {
  type BatchHeader,
  HEADER_SIZE_BYTES,
  readBlob,
  VarintReader,
  varintSize,
  writeVarint,
} from '../../batch/index.ts';
import { binarySearch } from '../../lib/binary-search.ts';
import { BATCH_MAX_SIZE_BYTES } from '../../limits.ts';
import { type Entry, entryOf, skimmedEntryOf } from '../fields/entry.ts';
import { Headers } from '../fields/labels.ts';
import type { Reading } from '../fields/reading.ts';
import type { Skimmed } from '../fields/skim.ts';
import { AHEAD_MS_MAX } from '../protocol/types.ts';
import type { Needle, Prefilter } from './prefilter.ts';

/** Of a longer key or value, only this much is searched. */
const SEARCHED_BYTES_MAX = 1024 * 1024;
const SEARCHED_HEADERS_MAX = 1000;
/** A batch is made into text in pieces of about this size. V8 allocates larger texts three times as slowly. */
const PIECE_BYTES = 96 * 1024;

/** What can hide a needle: the escape of one of its characters or of a backslash, and the colours that are removed from a line. */
const HIDING_ESCAPE = /\\u00(?:1b|(?!2[267bf]|3[cde]|60)[2-7])/iy;

const patterns = new WeakMap<Needle, RegExp>();

/** A literal, so V8 never backtracks far. */
function patternOf(needle: Needle): RegExp {
  const pattern = patterns.get(needle) ?? new RegExp(needle.text.replace(/[$()*.?[\]^{|}]/g, '\\$&'), 'gi');
  patterns.set(needle, pattern);
  return pattern;
}

const isAlphanumeric = (byte: number): boolean =>
  (byte >= 0x30 && byte <= 0x39) || ((byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a);

const CHUNK_BYTES_MIN = 64;
const CHUNK_BYTES_MAX = 8 * 1024 * 1024;

/** The size of the content, if a zstd frame without a dictionary gives it in four bytes (RFC 8878, 3.1.1.1). */
function declaredBytes(frame: Buffer): number | null {
  const descriptor = frame[4] ?? 0;
  const at = descriptor & 0x20 ? 5 : 6;
  return (descriptor & 0xc3) === 0x80 && frame.length >= at + 4 ? frame.readUInt32LE(at) : null;
}

const decompressing = new Expansions('expandStored');

/** Zstd is decompressed in this thread, at its low priority. A chunk that holds the whole result saves a copy. */
function plainOf(stored: Buffer): Buffer | Promise<Buffer> {
  const codec = stored.readUInt16BE(FIELD.attributes) & CODEC_MASK;
  const body = stored.subarray(HEADER_SIZE_BYTES);
  if (codec === CODEC.none) return body;
  if (codec !== CODEC.zstd)
    return decompressing.run(BATCH_MAX_SIZE_BYTES, (maxBytes, chunkBytes) =>
      decompress(codec, body, maxBytes, 'log', chunkBytes),
    );
  const chunkSize = Math.min(CHUNK_BYTES_MAX, CHUNK_BYTES_MIN + (declaredBytes(body) ?? 8 * body.length));
  return zstdDecompressSync(body, { chunkSize, maxOutputLength: BATCH_MAX_SIZE_BYTES });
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

/** Consecutive records as text, and which of them contain each needle. */
interface Piece {
  readonly from: number;
  readonly to: number;
  readonly text: string;
  readonly hiding: ReadonlySet<number>;
  readonly marks: Map<Needle, Uint8Array>;
}

export class Records implements Disposable {
  readonly #head: Buffer;
  readonly #header: BatchHeader;
  readonly #body: Buffer;
  readonly #starts: Int32Array;
  readonly #reader: VarintReader;
  readonly #reading: Reading;
  #piece: Piece | null = null;

  static async of(stored: Buffer, header: BatchHeader, reading: Reading): Promise<Records> {
    return new Records(stored, header, await plainOf(stored), reading);
  }

  private constructor(stored: Buffer, header: BatchHeader, body: Buffer, reading: Reading) {
    this.#reading = reading;
    this.#head = stored.subarray(0, HEADER_SIZE_BYTES);
    this.#header = header;
    this.#body = body;
    this.#reader = new VarintReader(body, 0, body.length);
    this.#starts = startsOf(body, header.count);
  }

  /** Frees what was decompressed. Left to the collector, it takes a third of a scan. */
  [Symbol.dispose](): void {
    const { buffer, length } = this.#body;
    if (buffer !== this.#head.buffer && length > Buffer.poolSize) (buffer as ArrayBuffer).transfer(0);
  }

  get count(): number {
    return this.#header.count;
  }

  get logMs(): number {
    return this.#header.maxTimestampMs;
  }

  #startOf(place: number): number {
    return this.#starts[place] as number;
  }

  /** The reader, at the timestamp delta of a record. */
  #enter(place: number): VarintReader {
    const reader = this.#reader;
    reader.position = this.#startOf(place);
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

  /** The place of the first record at `offset` or above. */
  placeOf(offset: number): number {
    return binarySearch(this.count, (place) => this.offsetAt(place) >= offset);
  }

  /** The time of a record whose line has none. */
  recordMsAt(place: number): number {
    const createMs = this.#header.baseTimestampMs + this.#enter(place).next();
    const isCreateTime = ((this.#head[FIELD.attributes + 1] as number) & LOG_APPEND_TIME) === 0;
    return isCreateTime && createMs >= 0 && createMs <= this.logMs + AHEAD_MS_MAX ? createMs : this.logMs;
  }

  /** With `skimmed`, the entry is good for the index only: see `skimmedEntryOf`. */
  entryAt(place: number, skimmed?: Skimmed): Entry {
    // This leaves the reader at the offset delta.
    const recordMs = this.recordMsAt(place);
    const reader = this.#reader;
    reader.next();
    const key = this.#text(reader);
    const latestMs = this.logMs + AHEAD_MS_MAX;
    const length = Math.max(0, reader.next());
    const from = reader.skip(length);
    const to = from + Math.min(length, SEARCHED_BYTES_MAX);
    const headers = this.#headers(key);
    const entry =
      skimmed === undefined
        ? entryOf(this.#body.toString('utf8', from, to), recordMs, this.#reading, headers)
        : skimmedEntryOf(this.#body, from, to, recordMs, skimmed, this.#reading, headers);
    if (entry.timeMs > latestMs) entry.timeMs = recordMs;
    return entry;
  }

  /** The reader must be after the value. Null if the record has neither a key nor headers. */
  #headers(key: string | null): Headers | null {
    const reader = this.#reader;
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

  plainBytesAt(place: number): number {
    return this.#startOf(place + 1) - this.#startOf(place);
  }

  /** Of `batchAt`. */
  sizeAt(place: number): number {
    return HEADER_SIZE_BYTES + this.plainBytesAt(place);
  }

  /** A batch of this record alone. Its CRC is not set. */
  batchAt(place: number): Buffer {
    const offset = this.offsetAt(place);
    const reader = this.#enter(place);
    const timeAt = reader.position;
    reader.next();
    const time = this.#body.subarray(timeAt - 1, reader.position);
    reader.next();
    const rest = this.#body.subarray(reader.position, this.#startOf(place + 1));
    const length = time.length + varintSize(0) + rest.length;
    const batch = Buffer.allocUnsafe(HEADER_SIZE_BYTES + varintSize(length) + length);
    batch.set(this.#head);
    writeLong(batch, offset, FIELD.baseOffset);
    batch.writeInt32BE(batch.length - FIELD.leaderEpoch, FIELD.length);
    batch.writeUInt16BE(batch.readUInt16BE(FIELD.attributes) & ~CODEC_MASK, FIELD.attributes);
    batch.writeInt32BE(0, FIELD.lastOffsetDelta);
    batch.writeInt32BE(1, FIELD.count);
    const at = writeVarint(batch, length, HEADER_SIZE_BYTES);
    batch.set(time, at);
    batch.set(rest, writeVarint(batch, 0, at + time.length));
    return batch;
  }

  /** False only if the record cannot match. */
  mayMatch(place: number, prefilter: Prefilter): boolean {
    if (typeof prefilter === 'boolean') return prefilter;
    if (prefilter.kind === 'needle') return this.#mayHave(place, prefilter);
    const decisive = prefilter.kind === 'any';
    for (const part of prefilter.parts) if (this.mayMatch(place, part) === decisive) return decisive;
    return !decisive;
  }

  #mayHave(place: number, needle: Needle): boolean {
    // A word may end where the searched part does.
    if (this.sizeAt(place) > SEARCHED_BYTES_MAX) return true;
    const last = this.#piece;
    const piece = last !== null && place >= last.from && place < last.to ? last : this.#pieceAt(place);
    return (piece.marks.get(needle) ?? this.#mark(piece, needle))[place - piece.from] === 1;
  }

  /** The place of the record that holds this byte. */
  #holding(position: number): number {
    return binarySearch(this.count, (place) => this.#startOf(place + 1) > position);
  }

  /** The records that begin in the same PIECE_BYTES. */
  #pieceAt(place: number): Piece {
    const edge = PIECE_BYTES * Math.floor(this.#startOf(place) / PIECE_BYTES);
    const [from, to] = [edge, edge + PIECE_BYTES].map((at) =>
      binarySearch(this.count, (one) => this.#startOf(one) >= at),
    ) as [number, number];
    const start = this.#startOf(from);
    const text = this.#body.toString(
      'latin1',
      start,
      Math.min(this.#startOf(to), edge + PIECE_BYTES + SEARCHED_BYTES_MAX),
    );
    const hiding = new Set<number>();
    const hide = (at: number): number => {
      const found = this.#holding(start + at);
      hiding.add(found);
      return this.#startOf(found + 1) - start;
    };
    for (let at = text.indexOf('\\u00'); at >= 0; ) {
      HIDING_ESCAPE.lastIndex = at;
      at = text.indexOf('\\u00', HIDING_ESCAPE.test(text) ? hide(at) : at + 1);
    }
    for (let at = text.indexOf('\u001b['); at >= 0; ) at = text.indexOf('\u001b[', hide(at));
    this.#piece = { from, to, text, hiding, marks: new Map() };
    return this.#piece;
  }

  #mark(piece: Piece, needle: Needle): Uint8Array {
    const marks = new Uint8Array(piece.to - piece.from);
    for (const place of piece.hiding) marks[place - piece.from] = 1;
    const start = this.#startOf(piece.from);
    const pattern = patternOf(needle);
    // A topic's pattern may cut a value out of a word, such as 12 out of 12ms.
    const endsWord = needle.endsWord && this.#reading.match === null;
    pattern.lastIndex = 0;
    for (let place = piece.from; pattern.test(piece.text); ) {
      const end = start + pattern.lastIndex;
      while (this.#startOf(place + 1) < end) place += 1;
      const continues = endsWord && isAlphanumeric(this.#body[end] ?? 0) && this.#isInValue(place, end);
      if (!continues) marks[place - piece.from] = 1;
      // The next one may overlap this one.
      pattern.lastIndex = continues
        ? pattern.lastIndex - needle.text.length + 1
        : this.#startOf(place + 1) - start;
    }
    piece.marks.set(needle, marks);
    return marks;
  }

  /** Outside of the value, a byte that looks like a letter may be a length. */
  #isInValue(place: number, position: number): boolean {
    const reader = this.#enter(place);
    reader.next();
    reader.next();
    readBlob(reader);
    const length = reader.next();
    return position > reader.position && position < reader.position + length;
  }
}
