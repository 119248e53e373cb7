// What both layouts of a merged batch have (merged.ts): its own header, and the headers of the original batches as a table of varlongs.
// Its header has the codec `MERGED`, the offsets and the count of all records, and the first and the last log time.
import { crc32c } from 'node:zlib';
import { binarySearch } from '../lib/binary-search.ts';
import type { Steps } from '../lib/turns.ts';
import {
  baseOffsetOf,
  codecAt,
  FIELD,
  HEADER_SIZE_BYTES,
  MAGIC,
  readLong,
  readSignedLong,
  writeHeader,
  writeLong,
} from './batch.ts';
import { MERGED } from './compression.ts';
import { spanAt } from './ranges.ts';
import { VARLONG_MAX_BYTES, type VarintReader } from './records.ts';
import { Encoding } from './writer.ts';

/** A batch's epoch, attributes, producer id and producer epoch. Few different ones occur, so the table lists each once. */
const KIND_PARTS = [
  [FIELD.leaderEpoch, FIELD.magic],
  [FIELD.attributes, FIELD.lastOffsetDelta],
  [FIELD.producerId, FIELD.baseSequence],
] as const;
const KIND_BYTES = 16;
/** Each holds one number of every batch. Most are differences to what the earlier batches predict, and so 0. */
const COLUMNS = ['kind', 'gap', 'count', 'missing', 'logTime', 'baseTime', 'sequence'] as const;
type Row = Record<(typeof COLUMNS)[number], number>;
const BATCHES_PER_STEP = 128;
/** Handing less to a thread costs about as much as compressing it. The simulation, which has no threads, stays below. */
export const INLINE_MAX_BYTES = 8 * 1024;

export const isMerged = (batches: Buffer, at = 0): boolean => codecAt(batches, at) === MERGED;

export const countOf = (batch: Buffer): number => batch.readInt32BE(FIELD.count);

export function withMergedHeader(body: Buffer, plains: readonly Buffer[]): Buffer {
  const first = plains[0] as Buffer;
  const last = plains.at(-1) as Buffer;
  const merged = Buffer.concat([Buffer.alloc(HEADER_SIZE_BYTES), body]);
  const count = plains.reduce((sum, plain) => sum + countOf(plain), 0);
  writeHeader(merged, count, { timestampMs: readLong(last, FIELD.maxTimestamp), producer: null });
  writeLong(merged, baseOffsetOf(first), FIELD.baseOffset);
  merged.writeUInt16BE(MERGED, FIELD.attributes);
  merged.writeInt32BE(baseOffsetOf(last) + spanAt(last, 0) - 1 - baseOffsetOf(first), FIELD.lastOffsetDelta);
  writeLong(merged, readLong(first, FIELD.maxTimestamp), FIELD.baseTimestamp);
  merged.writeUInt32BE(crc32c(merged.subarray(FIELD.attributes)), FIELD.crc);
  return merged;
}

/** The originals get new CRCs, so damage must be found before. */
export function requireIntact(merged: Buffer): void {
  if (crc32c(merged.subarray(FIELD.attributes)) !== merged.readUInt32BE(FIELD.crc))
    throw new RangeError(`merged batch ${baseOffsetOf(merged)} has a wrong CRC`);
}

export function* tableOf(plains: readonly Buffer[]): Steps<Encoding> {
  const first = plains[0] as Buffer;
  const kinds = new Map<string, number>();
  const sequences: number[] = [];
  const rows: Row[] = [];
  let offset = baseOffsetOf(first);
  let timeMs = readLong(first, FIELD.maxTimestamp);
  for (const plain of plains) {
    const text = KIND_PARTS.reduce((text, [from, to]) => text + plain.toString('latin1', from, to), '');
    const kind = kinds.getOrInsert(text, kinds.size);
    const count = countOf(plain);
    const logMs = readLong(plain, FIELD.maxTimestamp);
    const sequence = plain.readInt32BE(FIELD.baseSequence);
    rows.push({
      kind,
      gap: baseOffsetOf(plain) - offset,
      count,
      missing: spanAt(plain, 0) - count,
      logTime: logMs - timeMs,
      baseTime: readSignedLong(plain, FIELD.baseTimestamp) - logMs,
      sequence: sequence - (sequences[kind] ?? 0),
    });
    sequences[kind] = sequenceAfter(sequence, count);
    offset = baseOffsetOf(plain) + spanAt(plain, 0);
    timeMs = logMs;
    if (rows.length % BATCHES_PER_STEP === 0) yield;
  }
  const table = new Encoding(2 * VARLONG_MAX_BYTES + kinds.size * KIND_BYTES);
  table.addNumber(rows.length);
  table.addNumber(kinds.size);
  table.raw(Buffer.from([...kinds.keys()].join(''), 'latin1'));
  for (const column of COLUMNS) {
    for (const row of rows) table.addNumber(row[column]);
    yield;
  }
  return table;
}

/** Batches without a producer all have -1. */
const sequenceAfter = (sequence: number, count: number): number =>
  sequence < 0 ? sequence : sequence + count;

export interface Original {
  readonly offset: number;
  readonly span: number;
  readonly count: number;
  readonly logMs: number;
  readonly baseMs: number;
  readonly sequence: number;
  /** How many records come before it. */
  readonly place: number;
  readonly kinds: Uint8Array;
  readonly kindAt: number;
}

/** The table as it is read. A collector's batches have a few lines each, so an object for each would cost a search more than its text. */
export class Originals {
  readonly length: number;
  readonly #kinds: Uint8Array;
  /** With the numbers themselves in place of the differences: `gap` has the offset, and `count` the place. */
  readonly #columns: Readonly<Record<keyof Row, Float64Array>>;
  readonly #records: number;

  /** Leaves the reader after the table. */
  constructor(merged: Buffer, reader: VarintReader) {
    const [length, kinds] = [reader.next(), reader.next()];
    this.#kinds = reader.bytes.subarray(reader.skip(kinds * KIND_BYTES), reader.position);
    if (length < 1) throw malformed(merged);
    const numbers = reader.list(COLUMNS.length * length);
    this.length = length;
    this.#columns = Object.fromEntries(
      COLUMNS.map((name, at) => [name, numbers.subarray(at * length, (at + 1) * length)]),
    ) as Record<keyof Row, Float64Array>;
    this.#records = countOf(merged);
    this.#addUp(merged, kinds);
  }

  #addUp(merged: Buffer, kinds: number): void {
    const { kind: kindOf, gap, count: counts, missing, logTime, sequence } = this.#columns;
    const sequences = new Float64Array(kinds);
    let end = baseOffsetOf(merged);
    let records = 0;
    let logMs = readLong(merged, FIELD.baseTimestamp);
    for (let row = 0; row < this.length; row += 1) {
      const [kind, count] = [kindOf[row] as number, counts[row] as number];
      if (kind < 0 || kind >= kinds) throw new RangeError(`a merged batch has no kind ${kind}`);
      if ((gap[row] as number) < 0 || count < 1 || (missing[row] as number) < 0) throw malformed(merged);
      (gap[row] as number) += end;
      end = (gap[row] as number) + count + (missing[row] as number);
      counts[row] = records;
      records += count;
      logMs += logTime[row] as number;
      logTime[row] = logMs;
      (sequence[row] as number) += sequences[kind] as number;
      sequences[kind] = sequenceAfter(sequence[row] as number, count);
    }
    // Otherwise a reader would skip records, or never get past this batch.
    if (end !== baseOffsetOf(merged) + spanAt(merged, 0) || records !== this.#records)
      throw malformed(merged);
  }

  /** Of the original that has the record at this place. */
  indexAt(place: number): number {
    return binarySearch(this.length, (at) => (this.#columns.count[at] as number) > place) - 1;
  }

  at(index: number): Original {
    const { kind, gap, count: places, missing, logTime, baseTime, sequence } = this.#columns;
    const [place, logMs] = [places[index] as number, logTime[index] as number];
    const count = (places[index + 1] ?? this.#records) - place;
    return {
      offset: gap[index] as number,
      span: count + (missing[index] as number),
      count,
      logMs,
      baseMs: logMs + (baseTime[index] as number),
      sequence: sequence[index] as number,
      place,
      kinds: this.#kinds,
      kindAt: KIND_BYTES * (kind[index] as number),
    };
  }

  *[Symbol.iterator](): Generator<Original> {
    for (let index = 0; index < this.length; index += 1) yield this.at(index);
  }
}

export const malformed = (merged: Buffer): RangeError =>
  new RangeError(`the table of merged batch ${baseOffsetOf(merged)} does not match its header`);

/** Writes all of the header but its CRC. */
export function restoreHeader(
  { offset, span, count, logMs, baseMs, sequence, kinds, kindAt }: Original,
  batch: Buffer,
): void {
  let next = kindAt;
  for (const [from, to] of KIND_PARTS)
    for (let at: number = from; at < to; at += 1) batch[at] = kinds[next++] as number;
  writeLong(batch, offset, FIELD.baseOffset);
  batch.writeInt32BE(batch.length - FIELD.leaderEpoch, FIELD.length);
  batch[FIELD.magic] = MAGIC;
  batch.writeInt32BE(span - 1, FIELD.lastOffsetDelta);
  if (baseMs < 0) batch.writeBigInt64BE(BigInt(baseMs), FIELD.baseTimestamp);
  else writeLong(batch, baseMs, FIELD.baseTimestamp);
  writeLong(batch, logMs, FIELD.maxTimestamp);
  batch.writeInt32BE(sequence, FIELD.baseSequence);
  batch.writeInt32BE(count, FIELD.count);
}
