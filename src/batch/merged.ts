// A merged batch: consecutive batches of one partition, compressed together. Only packs and the bucket hold it. Kafka's format has one log
// time, one epoch and one producer for a whole batch, so readers get the original batches back, without compression.
//
// Its header has the codec `MERGED`, the offsets and the count of all records, and the first and the last log time. Its zstd frame holds
// the original headers as a table of varlongs, and then the records unchanged. docs/reference/on-disk-format.md has the layout.

import { crc32c } from '@node-rs/crc32';
import { inTurns, type Share, type Steps } from '../lib/turns.ts';
import { BATCH_MAX_SIZE_BYTES } from '../limits.ts';
import {
  baseOffsetOf,
  batchSizeAt,
  codecAt,
  FIELD,
  HEADER_SIZE_BYTES,
  MAGIC,
  readLong,
  readSignedLong,
  writeHeader,
  writeLong,
} from './batch.ts';
import { zstdFrame } from './compress.ts';
import { CODEC, decompress, MERGED } from './compression.ts';
import { VARLONG_MAX_BYTES, VarintReader, writeVarlong } from './records.ts';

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
/** The difference of two such times is an exact varlong. */
const TIME_MAX_MS = 2 ** 50;
/** On log lines it saves a fourteenth against 6. Higher levels take twice as long and gain little. */
const ZSTD_LEVEL = 10;
const BATCHES_PER_STEP = 128;
const CACHED_MAX = 4;
const CACHED_MAX_BYTES = 512 * 1024;
/** Handing less to a thread costs about as much as compressing it. The simulation, which has no threads, stays below. */
const INLINE_MAX_BYTES = 8 * 1024;

export const isMerged = (batches: Buffer, at = 0): boolean => codecAt(batches, at) === MERGED;

const countOf = (batch: Buffer): number => batch.readInt32BE(FIELD.count);
const spanAt = (batches: Buffer, at: number): number => batches.readInt32BE(at + FIELD.lastOffsetDelta) + 1;

function skipRecords(reader: VarintReader, count: number): void {
  for (let left = count; left > 0; left -= 1) reader.skip(reader.next());
}

/** Whether a batch without compression would come back exactly. Earlier versions have stored malformed ones, and clients choose times. */
export function isMergeable(plain: Buffer): boolean {
  const times = [readSignedLong(plain, FIELD.baseTimestamp), readLong(plain, FIELD.maxTimestamp)];
  if (times.some((timeMs) => Math.abs(timeMs) > TIME_MAX_MS)) return false;
  const reader = new VarintReader(plain, FIELD.records, plain.length);
  try {
    skipRecords(reader, countOf(plain));
  } catch (error) {
    if (error instanceof RangeError) return false;
    throw error;
  }
  return reader.position === plain.length;
}

/** Takes one or more mergeable batches in the order of their offsets. Compresses in zlib's threads. */
export async function mergedBatch(plains: readonly Buffer[], share?: Share): Promise<Buffer> {
  const first = plains[0] as Buffer;
  const last = plains.at(-1) as Buffer;
  const frame = await zstdFrame(await inTurns(contentOf(plains), share), ZSTD_LEVEL, INLINE_MAX_BYTES);
  const merged = Buffer.concat([Buffer.alloc(HEADER_SIZE_BYTES), frame]);
  const count = plains.reduce((sum, plain) => sum + countOf(plain), 0);
  writeHeader(merged, count, { timestampMs: readLong(last, FIELD.maxTimestamp), producer: null });
  writeLong(merged, baseOffsetOf(first), FIELD.baseOffset);
  merged.writeUInt16BE(MERGED, FIELD.attributes);
  merged.writeInt32BE(baseOffsetOf(last) + spanAt(last, 0) - 1 - baseOffsetOf(first), FIELD.lastOffsetDelta);
  writeLong(merged, readLong(first, FIELD.maxTimestamp), FIELD.baseTimestamp);
  merged.writeUInt32BE(crc32c(merged.subarray(FIELD.attributes)), FIELD.crc);
  return merged;
}

function* contentOf(plains: readonly Buffer[]): Steps<Buffer> {
  const first = plains[0] as Buffer;
  const kinds = new Map<string, number>();
  const sequences: number[] = [];
  const rows: Row[] = [];
  let offset = baseOffsetOf(first);
  let timeMs = readLong(first, FIELD.maxTimestamp);
  let recordBytes = 0;
  for (const plain of plains) {
    const text = KIND_PARTS.reduce((text, [from, to]) => text + plain.toString('latin1', from, to), '');
    const kind = kinds.get(text) ?? kinds.size;
    kinds.set(text, kind);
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
    recordBytes += plain.length - HEADER_SIZE_BYTES;
    if (rows.length % BATCHES_PER_STEP === 0) yield;
  }
  const tableMaxBytes = (2 + COLUMNS.length * rows.length) * VARLONG_MAX_BYTES + kinds.size * KIND_BYTES;
  const content = Buffer.allocUnsafe(tableMaxBytes + recordBytes);
  let at = writeVarlong(content, kinds.size, writeVarlong(content, rows.length, 0));
  at += content.write([...kinds.keys()].join(''), at, 'latin1');
  for (const column of COLUMNS) for (const row of rows) at = writeVarlong(content, row[column], at);
  yield;
  for (const plain of plains) at += plain.copy(content, at, FIELD.records);
  return content.subarray(0, at);
}

/** Batches without a producer all have -1. */
const sequenceAfter = (sequence: number, count: number): number =>
  sequence < 0 ? sequence : sequence + count;

/**
 * Whole batches as a reader gets them: those that end above `from`, at least one, then up to `maxBytes`. The result is `stored` itself if
 * none is merged. Throws RangeError if a merged one is damaged.
 */
export async function unmerged(stored: Buffer, from = 0, maxBytes = Infinity): Promise<Buffer> {
  let first = 0;
  while (first < stored.length && !isMerged(stored, first)) first += batchSizeAt(stored, first);
  if (first >= stored.length) return stored;
  const output = new Output(from, maxBytes);
  for (let at = 0; at < stored.length && !output.isFull; at += batchSizeAt(stored, at)) {
    const batch = stored.subarray(at, at + batchSizeAt(stored, at));
    const end = baseOffsetOf(batch) + spanAt(batch, 0);
    if (!isMerged(batch)) {
      if (output.takes(end, batch.length)) output.parts.push(batch);
    } else if (end > from) await inTurns(restoring(await open(batch), output));
  }
  return output.parts.length === 1 ? (output.parts[0] as Buffer) : Buffer.concat(output.parts);
}

/** The offset of the first original batch with this log time or a later one. The merged batch must have one. */
export async function offsetSince(merged: Buffer, timeMs: number): Promise<number> {
  for (const { logMs, offset } of (await open(merged)).originals) if (logMs >= timeMs) return offset;
  throw new RangeError(`merged batch ${baseOffsetOf(merged)} ends before its time`);
}

class Output {
  readonly parts: Buffer[] = [];
  readonly #from: number;
  readonly #maxBytes: number;
  #sizeBytes = 0;
  isFull = false;

  constructor(from: number, maxBytes: number) {
    this.#from = from;
    this.#maxBytes = maxBytes;
  }

  /** Whether the next batch, which ends at this offset, belongs to the result. */
  takes(end: number, sizeBytes: number): boolean {
    if (end <= this.#from) return false;
    const isTaken = this.#sizeBytes === 0 || this.#sizeBytes + sizeBytes <= this.#maxBytes;
    this.#sizeBytes += sizeBytes;
    this.isFull = this.#sizeBytes >= this.#maxBytes;
    return isTaken;
  }
}

interface Opened {
  readonly merged: Buffer;
  readonly content: Buffer;
  readonly originals: readonly Original[];
}

/** Newest first. A search, or a reader with a small limit, asks for the same merged batch many times. */
const lastOpened: Opened[] = [];

async function open(merged: Buffer): Promise<Opened> {
  const known = lastOpened.find((one) => one.merged.equals(merged));
  if (known) return known;
  // The originals get new CRCs, so damage must be found here.
  if (crc32c(merged.subarray(FIELD.attributes)) !== merged.readUInt32BE(FIELD.crc))
    throw new RangeError(`merged batch ${baseOffsetOf(merged)} has a wrong CRC`);
  const content = await decompress(CODEC.zstd, merged.subarray(FIELD.records), BATCH_MAX_SIZE_BYTES);
  const opened = { merged: Buffer.from(merged), content, originals: [...originalsIn(merged, content)] };
  if (content.length <= CACHED_MAX_BYTES) lastOpened.unshift(opened);
  lastOpened.splice(CACHED_MAX);
  return opened;
}

interface Original {
  readonly offset: number;
  readonly span: number;
  readonly count: number;
  readonly logMs: number;
  readonly baseMs: number;
  readonly sequence: number;
  /** Positions in the content: of its kind, and of its records. */
  readonly kindAt: number;
  readonly from: number;
  readonly to: number;
}

function* originalsIn(merged: Buffer, content: Buffer): Generator<Original, void, void> {
  const reader = new VarintReader(content, 0, content.length);
  const rows = reader.next();
  const kinds = reader.next();
  const kindsAt = reader.skip(kinds * KIND_BYTES);
  const columns = Object.fromEntries(
    COLUMNS.map((name) => {
      const { position } = reader;
      for (let row = 0; row < rows; row += 1) reader.next();
      return [name, new VarintReader(content, position, reader.position)];
    }),
  ) as Record<keyof Row, VarintReader>;
  const sequences: number[] = [];
  let end = baseOffsetOf(merged);
  let records = 0;
  let logMs = readLong(merged, FIELD.baseTimestamp);
  for (let row = 0; row < rows; row += 1) {
    const kind = columns.kind.next();
    if (kind < 0 || kind >= kinds) throw new RangeError(`a merged batch has no kind ${kind}`);
    const offset = end + columns.gap.next();
    const count = columns.count.next();
    const span = count + columns.missing.next();
    if (offset < end || count < 1 || span < count) throw malformed(merged);
    records += count;
    const sequence = (sequences[kind] ?? 0) + columns.sequence.next();
    sequences[kind] = sequenceAfter(sequence, count);
    end = offset + span;
    logMs += columns.logTime.next();
    const baseMs = logMs + columns.baseTime.next();
    const from = reader.position;
    skipRecords(reader, count);
    const kindAt = kindsAt + kind * KIND_BYTES;
    yield { offset, span, count, logMs, baseMs, sequence, kindAt, from, to: reader.position };
  }
  // Otherwise a reader would skip records, or never get past this batch.
  const isWhole = end === baseOffsetOf(merged) + spanAt(merged, 0) && records === countOf(merged);
  if (rows < 1 || !isWhole || reader.position !== content.length) throw malformed(merged);
}

const malformed = (merged: Buffer): RangeError =>
  new RangeError(`the table of merged batch ${baseOffsetOf(merged)} does not match its header`);

const sizeOf = ({ from, to }: Original): number => HEADER_SIZE_BYTES + to - from;

function* restoring({ content, originals }: Opened, output: Output): Steps<void> {
  const taken: Original[] = [];
  for (const original of originals) {
    if (output.takes(original.offset + original.span, sizeOf(original))) taken.push(original);
    if (output.isFull) break;
  }
  const batches = Buffer.allocUnsafe(taken.reduce((sum, original) => sum + sizeOf(original), 0));
  let at = 0;
  for (const [row, original] of taken.entries()) {
    restore(original, content, batches.subarray(at, at + sizeOf(original)));
    at += sizeOf(original);
    if (row % BATCHES_PER_STEP === BATCHES_PER_STEP - 1) yield;
  }
  if (at > 0) output.parts.push(batches);
}

function restore(original: Original, content: Buffer, batch: Buffer): void {
  const { offset, span, count, logMs, baseMs, sequence } = original;
  let { kindAt } = original;
  for (const [from, to] of KIND_PARTS)
    for (let at: number = from; at < to; at += 1) batch[at] = content[kindAt++] as number;
  writeLong(batch, offset, FIELD.baseOffset);
  batch.writeInt32BE(batch.length - FIELD.leaderEpoch, FIELD.length);
  batch[FIELD.magic] = MAGIC;
  batch.writeInt32BE(span - 1, FIELD.lastOffsetDelta);
  if (baseMs < 0) batch.writeBigInt64BE(BigInt(baseMs), FIELD.baseTimestamp);
  else writeLong(batch, baseMs, FIELD.baseTimestamp);
  writeLong(batch, logMs, FIELD.maxTimestamp);
  batch.writeInt32BE(sequence, FIELD.baseSequence);
  batch.writeInt32BE(count, FIELD.count);
  content.copy(batch, FIELD.records, original.from, original.to);
  batch.writeUInt32BE(crc32c(batch.subarray(FIELD.attributes)), FIELD.crc);
}
