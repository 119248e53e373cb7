// A merged batch: consecutive batches of one partition, compressed together. Only packs and the bucket hold it. Kafka's format has one log
// time, one epoch and one producer for a whole batch, so readers get the original batches back, without compression.
//
// It has one of two layouts. By row, one zstd frame holds the table of the originals, and then their records unchanged. Compact lines are
// laid out by column (columns/), and searches read those in place. README.md has both.

import { crc32c } from 'node:zlib';
import { inTurns, type Share, type Steps } from '../lib/turns.ts';
import { BATCH_MAX_SIZE_BYTES } from '../limits.ts';
import { baseOffsetOf, batchSizeAt, FIELD, HEADER_SIZE_BYTES, readLong, readSignedLong } from './batch.ts';
import { Columns, hasColumns } from './columns/reader.ts';
import { zstdFrame } from './compress.ts';
import { CODEC, decompress } from './compression.ts';
import {
  countOf,
  INLINE_MAX_BYTES,
  isMerged,
  malformed,
  type Original,
  Originals,
  requireIntact,
  restoreHeader,
  tableOf,
  withMergedHeader,
} from './originals.ts';
import { spanAt } from './ranges.ts';
import { VarintReader } from './records.ts';

export { isMerged };

/** The difference of two such times is an exact varlong. */
const TIME_MAX_MS = 2 ** 50;
/** On log lines it saves a fourteenth against 6. Higher levels take twice as long and gain little. */
const ZSTD_LEVEL = 10;
const RECORDS_PER_STEP = 256;
const CACHED_MAX = 4;
const CACHED_MAX_BYTES = 512 * 1024;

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
  const table = await inTurns(tableOf(plains), share);
  const content = Buffer.concat([table.written, ...plains.map((plain) => plain.subarray(FIELD.records))]);
  return withMergedHeader(await zstdFrame(content, { level: ZSTD_LEVEL }, INLINE_MAX_BYTES), plains);
}

/**
 * Whole batches as a reader gets them: those that end above `from`, at least one, then up to `maxBytes`. The result is `stored` itself if
 * none is merged. Throws RangeError if a merged one is damaged. With `keepsColumns`, those with columns stay merged.
 */
export async function unmerged(
  stored: Buffer,
  from = 0,
  maxBytes = Infinity,
  keepsColumns = false,
): Promise<Buffer> {
  const stays = (at: number): boolean =>
    !isMerged(stored, at) || (keepsColumns && hasColumns(stored.subarray(at)));
  let first = 0;
  while (first < stored.length && stays(first)) first += batchSizeAt(stored, first);
  if (first >= stored.length) return stored;
  const output = new Output(from, maxBytes);
  for (let at = 0; at < stored.length && !output.isFull; at += batchSizeAt(stored, at)) {
    const batch = stored.subarray(at, at + batchSizeAt(stored, at));
    const end = baseOffsetOf(batch) + spanAt(batch, 0);
    if (stays(at)) {
      if (output.takes(end, batch.length)) output.parts.push(batch);
    } else if (end > from) await inTurns(restoring(await open(batch), from, output));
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
  readonly originals: Originals;
  readonly isCached: boolean;
  /** Does in steps what the first `recordsOf` would do at once. */
  prepare?(): Steps<void>;
  recordsOf(original: Original, index: number): Buffer;
}

/** Newest first. A search, or a reader with a small limit, asks for the same merged batch many times. */
const lastOpened: Opened[] = [];

async function open(stored: Buffer): Promise<Opened> {
  const known = lastOpened.find((one) => one.merged.equals(stored));
  if (known) return known;
  const merged = Buffer.from(stored);
  const opened = hasColumns(merged) ? openColumns(merged) : await openRows(merged);
  if (opened.isCached) lastOpened.unshift(opened);
  lastOpened.splice(CACHED_MAX);
  return opened;
}

async function openRows(merged: Buffer): Promise<Opened> {
  requireIntact(merged);
  const content = await decompress(CODEC.zstd, merged.subarray(FIELD.records), BATCH_MAX_SIZE_BYTES);
  const reader = new VarintReader(content, 0, content.length);
  const originals = new Originals(merged, reader);
  const starts = [reader.position];
  for (const { count } of originals) {
    skipRecords(reader, count);
    starts.push(reader.position);
  }
  if (reader.position !== content.length) throw malformed(merged);
  return {
    merged,
    originals,
    isCached: content.length <= CACHED_MAX_BYTES,
    recordsOf: (_, index) => content.subarray(starts[index], starts[index + 1]),
  };
}

function openColumns(merged: Buffer): Opened {
  const columns = new Columns(merged);
  return {
    merged,
    originals: columns.originals,
    isCached: true,
    *prepare() {
      for (let page = 0; page < columns.pageCount; page += 1) {
        columns.textOf(page);
        yield;
      }
    },
    recordsOf: ({ place, count, span }) => columns.recordsAt(place, count, span - count),
  };
}

function* restoring({ originals, prepare, recordsOf }: Opened, from: number, output: Output): Steps<void> {
  if (prepare) yield* prepare();
  let restored = 0;
  for (let index = 0; index < originals.length && !output.isFull; index += 1) {
    const original = originals.at(index);
    const end = original.offset + original.span;
    if (end <= from) continue;
    const records = recordsOf(original, index);
    if (!output.takes(end, HEADER_SIZE_BYTES + records.length)) return;
    const batch = Buffer.allocUnsafe(HEADER_SIZE_BYTES + records.length);
    restoreHeader(original, batch);
    batch.set(records, FIELD.records);
    batch.writeUInt32BE(crc32c(batch.subarray(FIELD.attributes)), FIELD.crc);
    output.parts.push(batch);
    restored += original.count;
    if (restored < RECORDS_PER_STEP) continue;
    restored = 0;
    yield;
  }
}
