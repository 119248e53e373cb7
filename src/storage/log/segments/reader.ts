// Reads from segment files what is no longer in memory. Each read has the open file to itself, so rolls, truncations and
// deletions need not wait for readers. A read that overlaps with a removal starts over. The index is only a hint: the
// bytes it points to are checked, and a wrong index only costs a walk through the segment.

import { LRUCache } from 'lru-cache';
import {
  batchProblem,
  batchSizeAt,
  continuationProblem,
  HEADER_SIZE_BYTES,
  readHeader,
} from '../../../common/batch/batch.ts';
import type { BatchHeader } from '../../../common/batch/index.ts';
import { LoggerError, messageOf } from '../../../common/errors.ts';
import { type Disk, type DiskFile, isMissing, isUnreadable } from '../disk/disk.ts';
import { readIndexFile, segmentFile } from '../disk/files.ts';
import { LogDamagedError } from '../failures.ts';
import type { EpochEntry, LogOffset, ReadLimits } from '../types.ts';
import type { Content } from './content.ts';
import { epochAt } from './epochs.ts';
import { ChunkReader } from './scan.ts';
import { type IndexEntry, OffsetIndex, type Segment } from './segments.ts';

/** Indexes of sealed segments kept in memory, each of at most 2 MiB. */
const INDEX_CACHE_MAX = 8;
/** Files that stay open for the next read. Opening and closing would each take a round trip to a thread, as the read does. */
const IDLE_FILES_MAX = 8;
/** Bytes read in addition, to get from an index entry to the wanted batch. */
export const APPROACH_BYTES = 16 * 1024;
/** Bytes per read when walking from header to header. */
const WALK_CHUNK_BYTES = 64 * 1024;
/** A read starts over when a truncation overlaps with it. Truncations are rare. */
const READ_ATTEMPTS_MAX = 5;

interface Found {
  readonly header: BatchHeader;
  readonly position: number;
}

export class LogReader {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #content: Content;
  readonly #onDamage: (error: Error) => void;
  /** The first damage that was found since the log was last known to be intact; null if none. */
  damage: string | null = null;
  /** The bases of the segments in which reads have met damage, for their repair. Null stands for an unknown segment. */
  readonly suspects = new Set<LogOffset | null>();
  /** The base of the segment whose file was in use when an error was thrown. */
  readonly #sources = new WeakMap<object, LogOffset>();
  /** A reset removes the files before it changes the content. What a read misses meanwhile is no damage. */
  isResetting = false;
  readonly #indexes = new LRUCache<Segment, OffsetIndex>({ max: INDEX_CACHE_MAX });
  /** Least recently used first. */
  readonly #idleFiles: { readonly segment: Segment; readonly file: DiskFile }[] = [];
  #isClosed = false;

  /** `onDamage` is called for the first damage found. */
  constructor(disk: Disk, directory: string, content: Content, onDamage: (error: Error) => void) {
    this.#disk = disk;
    this.#directory = directory;
    this.#content = content;
    this.#onDamage = onDamage;
  }

  /**
   * Implements `Log.read`. Returns one buffer with whole batches, or nothing if the first one ends above `below`.
   * Rejects with offset-gone, offset-out-of-range or log-damaged.
   */
  read(offset: LogOffset, limits: ReadLimits): Promise<Buffer[]> {
    return this.attempt(async () => {
      const recent = this.readRecent(offset, limits);
      if (recent !== null) return recent;
      const segment = this.#content.segments.holding(offset);
      return await this.withFile(segment, limits.maxBytes + APPROACH_BYTES, async (reader) => {
        const { position, header } = await this.locate(reader, segment, offset);
        if (header.baseOffset + header.count > limits.below) return [];
        const bytes = await reader.bytes(position, Math.max(header.sizeBytes, limits.maxBytes));
        const where = `segment ${segment.base} from ${position} on`;
        const { epochs } = this.#content;
        return [bytes.subarray(0, wholeBytes(bytes, header.baseOffset, limits.below, epochs, where))];
      });
    });
  }

  /** Implements `Log.readRecent`. */
  readRecent(offset: LogOffset, limits: ReadLimits): Buffer[] | null {
    const { first, end, recentBatches } = this.#content;
    if (offset < first) throw offsetGone(first);
    if (offset > end)
      throw new LoggerError('offset-out-of-range', `the log ends at ${end}`, { extra: { end } });
    return offset === end ? [] : recentBatches.collect(offset, limits);
  }

  /** Finds the batch that holds `offset`, which must be below the end, and its position. */
  async find(offset: number): Promise<Found & { readonly segment: Segment }> {
    const segment = this.#content.segments.holding(offset);
    const recent = this.#content.recentBatches.find(offset);
    if (recent) {
      return { header: readHeader(recent.bytes, 0), position: recent.position, segment: recent.segment };
    }
    return await this.withFile(segment, WALK_CHUNK_BYTES, async (reader) => ({
      ...(await this.locate(reader, segment, offset)),
      segment,
    }));
  }

  /** Implements `Log.offsetAt`. */
  offsetAt(timestampMs: number): Promise<number> {
    return this.attempt(async () => {
      const { segments, recentBatches, end } = this.#content;
      const segment = segments.list.find((one) => one.sizeBytes > 0 && one.maxTimestampMs >= timestampMs);
      if (!segment) return end;
      const recent = recentBatches.firstAt(timestampMs);
      if (recent && (recent.base > (recentBatches.base as number) || recent.base === segment.base))
        return recent.base;
      return await this.withFile(segment, WALK_CHUNK_BYTES, async (reader) => {
        const index = await this.#indexOf(segment);
        const found = await orFromBegin((hinted) => walkToTime(reader, hinted ? index : null, timestampMs));
        // If all batches in the file are older, it is the first one in memory.
        return found ?? (recent?.base as number);
      });
    });
  }

  /**
   * The index of a segment, from memory or its file. If it is unusable, an empty one, which leads to a walk from the
   * start.
   */
  async #indexOf(segment: Segment): Promise<OffsetIndex> {
    if (segment.index) return segment.index;
    const index =
      this.#indexes.get(segment) ?? (await this.loadIndex(segment)) ?? new OffsetIndex(segment.base);
    this.#indexes.set(segment, index);
    return index;
  }

  /** Reads the index of a sealed segment from its file. Null if it is missing, unreadable or invalid. */
  async loadIndex(segment: Segment): Promise<OffsetIndex | null> {
    const bytes = await readIndexFile(this.#disk, this.#directory, segment.base);
    return bytes && OffsetIndex.decode(segment.base, bytes, segment.sizeBytes);
  }

  /** Finds the batch that holds `offset` in the segment's file. */
  async locate(reader: ChunkReader, segment: Segment, offset: number): Promise<Found> {
    const index = await this.#indexOf(segment);
    const hint = index.entryFor(offset);
    const next = index.entryFrom(offset);
    // A walk over a large batch would read it for nothing. The entry after it is most likely the wanted one.
    const isFar = hint !== null && next !== null && next.position - hint.position > APPROACH_BYTES;
    return await orFromBegin(async (hinted) => {
      if (!hinted) return await walkTo(reader, segment.base, null, offset);
      const isNext =
        isFar && next.position < reader.limit && (await reader.header(next.position)).baseOffset <= offset;
      return await walkTo(reader, segment.base, isNext ? next : hint, offset);
    });
  }

  /** Opens the segment's file for `use`, with reads of at least `chunkBytes`. */
  async withFile<T>(
    segment: Segment,
    chunkBytes: number,
    use: (reader: ChunkReader) => Promise<T>,
  ): Promise<T> {
    const idle = this.#idleFiles;
    const at = idle.findLastIndex((one) => one.segment === segment);
    let surplus = at < 0 ? undefined : idle.splice(at, 1)[0]?.file;
    try {
      surplus ??= await this.#disk.open(`${this.#directory}/${segmentFile(segment.base, 'log')}`, 'read');
      const file = surplus;
      const result = await use(new ChunkReader(file, segment.writtenBytes, chunkBytes));
      if (!this.#isClosed && !this.isResetting && this.#content.segments.list.includes(segment))
        surplus = idle.push({ segment, file }) > IDLE_FILES_MAX ? idle.shift()?.file : undefined;
      return result;
    } catch (error) {
      if (error instanceof Error) this.#sources.set(error, segment.base);
      throw error;
    } finally {
      if (surplus) await surplus.close();
    }
  }

  /** Call it when segments have left the log: a removed file takes its space for as long as it is open. */
  async closeIdleFiles(): Promise<void> {
    await Promise.all(this.#idleFiles.splice(0).map(({ file }) => file.close()));
  }

  close(): Promise<void> {
    this.#isClosed = true;
    return this.closeIdleFiles();
  }

  #readError(error: unknown): unknown {
    if (!(error instanceof LogDamagedError || isMissing(error) || isUnreadable(error))) return error;
    if (this.isResetting) return new LoggerError('not-ready', "the log restarts from the leader's snapshot");
    this.suspects.add(this.#sources.get(error as Error) ?? null);
    this.noteDamage(error as Error);
    const hint = 'read from another logger, or again once this one has repaired it';
    return new LoggerError('log-damaged', `the log cannot be read here: ${hint}`, { cause: error });
  }

  noteDamage(error: Error): void {
    if (this.damage !== null) return;
    this.damage = messageOf(error);
    this.#onDamage(error);
  }

  /** Starts over if records were removed meanwhile; errors during such a read are ignored. */
  async attempt<T>(read: () => Promise<T>): Promise<T> {
    for (let truncations = 0; ;) {
      const { version, first } = this.#content;
      try {
        const result = await read();
        if (version === this.#content.version) return result;
      } catch (error) {
        if (version === this.#content.version) throw this.#readError(error);
      }
      // Retention may delete many segments in a row, and each time there is one less.
      if (first === this.#content.first && ++truncations === READ_ATTEMPTS_MAX)
        throw new LoggerError('internal', 'the log was truncated during each read');
    }
  }
}

export const offsetGone = (first: number): LoggerError =>
  new LoggerError('offset-gone', `the log begins at offset ${first}`, { extra: { first } });

/** Tries the position from the index first. If there is no batch, walks from the start of the segment. */
async function orFromBegin<T>(walk: (hinted: boolean) => Promise<T>): Promise<T> {
  try {
    return await walk(true);
  } catch (error) {
    if (!(error instanceof LogDamagedError)) throw error;
    return await walk(false);
  }
}

/** Walks from header to header to the batch that holds `offset`, starting at `hint` or at the start of the segment. */
async function walkTo(
  reader: ChunkReader,
  base: number,
  hint: IndexEntry | null,
  offset: number,
): Promise<Found> {
  let position = hint?.position ?? 0;
  let expected = hint === null ? base : hint.lastOffset + 1 - (await reader.header(position)).count;
  for (;;) {
    const header = await reader.header(position);
    if (header.baseOffset !== expected)
      throw new LogDamagedError(`position ${position}: offset ${header.baseOffset} instead of ${expected}`);
    if (header.baseOffset > offset)
      throw new LogDamagedError(`position ${position} lies behind offset ${offset}`);
    expected = header.baseOffset + header.count;
    if (expected > offset) return { header, position };
    position += header.sizeBytes;
  }
}

/**
 * The size of the whole batches at the start of `bytes` that end at or below `below`; the first one begins at offset
 * `base`. Checks their CRCs, and also offset and epoch, which the CRC does not cover.
 */
export function wholeBytes(
  bytes: Buffer,
  base: number,
  below: number,
  epochs: readonly EpochEntry[],
  where: string,
): number {
  let at = 0;
  let offset = base;
  while (bytes.length - at >= HEADER_SIZE_BYTES && batchSizeAt(bytes, at) <= bytes.length - at) {
    const header = readHeader(bytes, at);
    const problem =
      batchProblem(bytes, at) ??
      continuationProblem(header, offset, epochAt(epochs, offset), Number.NEGATIVE_INFINITY);
    if (problem !== null) throw new LogDamagedError(`${where}, byte ${at}: ${problem}`);
    offset += header.count;
    if (offset > below) break;
    at += header.sizeBytes;
  }
  // The caller knows that the first batch ends at or below `below`. Returning nothing would make a reader ask for the
  // same offset forever.
  if (at === 0) throw new LogDamagedError(`${where}: the batch is cut off`);
  return at;
}

/** Offset of the first batch in the file with this timestamp or a later one, or null. */
async function walkToTime(
  reader: ChunkReader,
  index: OffsetIndex | null,
  timestampMs: number,
): Promise<number | null> {
  let position = 0;
  let high = index?.length ?? 0;
  for (let low = 0; index && low < high;) {
    const middle = (low + high) >>> 1;
    const at = index.positionAt(middle);
    if (at >= reader.limit || (await reader.header(at)).maxTimestampMs >= timestampMs) {
      high = middle;
    } else {
      low = middle + 1;
      position = at;
    }
  }
  while (position < reader.limit) {
    const header = await reader.header(position);
    if (header.maxTimestampMs >= timestampMs) return header.baseOffset;
    position += header.sizeBytes;
  }
  return null;
}
