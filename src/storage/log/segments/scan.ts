// Reads a segment file from front to back at start and checks each batch: its CRC, and that offset, epoch and timestamp
// continue from the batch before. recover.ts decides what to do about the first batch that fails.

import {
  batchProblem,
  batchSizeAt,
  continuationProblem,
  FIELD,
  HEADER_SIZE_BYTES,
  headerProblem,
  MAGIC,
  readHeader,
  readLong,
} from '../../../common/batch/batch.ts';
import type { BatchHeader } from '../../../common/batch/index.ts';
import { releasable } from '../../../common/lib/buffers.ts';
import { BATCH_MAX_SIZE_BYTES } from '../../../common/limits.ts';
import type { DiskFile, FileRange } from '../disk/disk.ts';
import { LogDamagedError } from '../failures.ts';
import { levelOfBatch } from '../format/commands.ts';
import { assertKnownAttributes, FORMAT } from '../format/levels.ts';
import type { EpochEntry } from '../types.ts';
import { epochAt } from './epochs.ts';

/** Bytes per read. */
export const SCAN_CHUNK_BYTES = 1024 * 1024;

export interface Scanned {
  /** Where the valid batches end. */
  readonly position: number;
  readonly offset: number;
  readonly timestampMs: number;
  /** The format level that they need. */
  readonly level: number;
  /** What is wrong with the bytes at `position`; null at the end of the file. */
  readonly problem: string | null;
}

/**
 * Passes every valid batch from the start of the segment to `take`, up to the first one that is not. Rejects with
 * UnknownFormatError at an intact batch of a later version.
 */
export async function scan(
  reader: ChunkReader,
  start: { readonly offset: number; readonly timestampMs: number },
  epochs: readonly EpochEntry[],
  take: (header: BatchHeader, bytes: Buffer, position: number) => void,
): Promise<Scanned> {
  let { offset, timestampMs } = start;
  let position = 0;
  let level: number = FORMAT.plain;
  while (position < reader.limit) {
    // No await for batches in memory: there can be hundreds of thousands of small ones, and awaiting each would double
    // the time.
    const bytes = reader.heldBatch(position) ?? (await wholeBatch(reader, position));
    const problem = batchProblem(bytes);
    if (problem !== null) {
      assertKnownAttributes(bytes);
      return { position, offset, timestampMs, level, problem };
    }
    const header = readHeader(bytes, 0);
    const misfit = continuationProblem(header, offset, epochAt(epochs, offset), timestampMs);
    if (misfit !== null) return { position, offset, timestampMs, level, problem: misfit };
    level = Math.max(level, levelOfBatch(bytes));
    take(header, bytes, position);
    offset += header.count;
    timestampMs = header.maxTimestampMs;
    position += bytes.length;
  }
  return { position, offset, timestampMs, level, problem: null };
}

/** The batch at `position` if its size is plausible; otherwise just the bytes of a header. */
export async function wholeBatch(reader: ChunkReader, position: number): Promise<Buffer> {
  const start = await reader.bytes(position, HEADER_SIZE_BYTES);
  if (start.length < HEADER_SIZE_BYTES) return start;
  const size = batchSizeAt(start, 0);
  return size > 0 && size <= BATCH_MAX_SIZE_BYTES ? await reader.bytes(position, size) : start;
}

/**
 * Finds the first valid batch with an offset above `offset` that begins after `position`. Every byte is tried, because a
 * damaged length must not hide it. A record value that contains such a batch gives a false positive, which is only
 * overcautious.
 */
export async function nextWholeBatch(
  reader: ChunkReader,
  position: number,
  offset: number,
): Promise<{ position: number; offset: number } | null> {
  for (let at = position + 1; reader.limit - at > HEADER_SIZE_BYTES;) {
    const chunk = await reader.bytes(at, Math.min(SCAN_CHUNK_BYTES, reader.limit - at));
    const last = chunk.length - HEADER_SIZE_BYTES;
    if (last < 0) return null;
    for (let index = 0; index <= last; index += 1) {
      if (chunk[index + FIELD.magic] !== MAGIC || readLong(chunk, index) <= offset) continue;
      if (batchProblem(await wholeBatch(reader, at + index)) === null)
        return { position: at + index, offset: readLong(chunk, index) };
    }
    at += last + 1;
  }
  return null;
}

/** The number of bytes after `position`, not counting zeros at the end of the file. */
export async function sizeWithoutZeros(reader: ChunkReader, position: number): Promise<number> {
  let size = 0;
  for (let at = position; at < reader.limit;) {
    const chunk = await reader.bytes(at, Math.min(SCAN_CHUNK_BYTES, reader.limit - at));
    if (chunk.length === 0) break;
    const last = chunk.findLastIndex((byte) => byte !== 0);
    if (last >= 0) size = at + last + 1 - position;
    at += chunk.length;
  }
  return size;
}

// Buffered reading of a segment file, mostly forwards. Each refill allocates a new buffer that is never changed
// afterwards, so views of it can be returned to callers.

/** A part is a view of the chunk only if it is this much of it. */
const KEPT_MIN_SHARE = 0.75;

export class ChunkReader {
  readonly #file: DiskFile;
  readonly #chunkSizeBytes: number;
  /** Reads stop at this position. */
  readonly limit: number;
  /** Beyond this position, only the bytes that are asked for are read. */
  aheadLimit = Number.POSITIVE_INFINITY;
  #chunk: Buffer = Buffer.alloc(0);
  #chunkAt = 0;

  constructor(file: DiskFile, limit: number, chunkSizeBytes: number) {
    this.#file = file;
    this.limit = limit;
    this.#chunkSizeBytes = chunkSizeBytes;
  }

  /** Returns a view of `length` bytes at `at`, or fewer at the end of the file. */
  async bytes(at: number, length: number): Promise<Buffer> {
    const wanted = Math.max(0, Math.min(length, this.limit - at));
    if (at < this.#chunkAt || at + wanted > this.#chunkAt + this.#chunk.length) await this.#fill(at, wanted);
    return this.#chunk.subarray(at - this.#chunkAt, at - this.#chunkAt + wanted);
  }

  /** Returns these bytes, or fewer at the end of the file. Unlike a result of `bytes`, they keep few others in memory. */
  async part(at: number, length: number): Promise<Buffer> {
    const from = at - this.#chunkAt;
    if (from >= 0 && from + length <= this.#chunk.length && length >= KEPT_MIN_SHARE * this.#chunk.length)
      return this.#chunk.subarray(from, from + length);
    const bytes = releasable(Buffer.allocUnsafe(length));
    return bytes.subarray(0, await this.#file.read(bytes, at));
  }

  /** See `DiskFile.readRecent`. */
  recentParts(ranges: readonly FileRange[]): Promise<Buffer | null> | undefined {
    return this.#file.readRecent?.(ranges);
  }

  /** Returns a view of the batch at `at` if it is completely in memory, else null. The batch is not checked. */
  heldBatch(at: number): Buffer | null {
    const from = at - this.#chunkAt;
    if (from < 0 || from + HEADER_SIZE_BYTES > this.#chunk.length) return null;
    const size = batchSizeAt(this.#chunk, from);
    if (size < HEADER_SIZE_BYTES || from + size > this.#chunk.length) return null;
    return this.#chunk.subarray(from, from + size);
  }

  async #fill(at: number, wanted: number): Promise<void> {
    const aheadBytes = Math.min(this.#chunkSizeBytes, this.aheadLimit - at);
    const target = Buffer.allocUnsafe(Math.min(Math.max(wanted, aheadBytes), this.limit - at));
    const count = await this.#file.read(target, at);
    this.#chunk = releasable(target).subarray(0, count);
    this.#chunkAt = at;
  }

  /** Reads the header of the batch at `at`. Rejects with LogDamagedError if there is no complete batch. */
  async header(at: number): Promise<BatchHeader> {
    const bytes = await this.bytes(at, HEADER_SIZE_BYTES);
    const problem = headerProblem(bytes, 0);
    if (problem !== null) throw new LogDamagedError(`position ${at}: ${problem}`);
    const header = readHeader(bytes, 0);
    if (header.sizeBytes > this.limit - at) throw new LogDamagedError(`position ${at}: the batch is cut off`);
    return header;
  }
}
