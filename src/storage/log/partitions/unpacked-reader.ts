// Reads the batches of a partition where they were appended. Its offsets at the start of each segment lead to a segment, and its runs (topic-runs.ts)
// to the batches. Little else is read, so a partition costs its own volume, not that of the log.

import { LRUCache } from 'lru-cache';
import {
  baseOffsetOf,
  batchSizeAt,
  clearWideTopic,
  endOffsetOf,
  FIELD,
  writeLong,
} from '../../../common/batch/batch.ts';
import { changesForConsumers } from '../../../common/batch/whole.ts';
import { LoggerError } from '../../../common/errors.ts';
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { free } from '../../../common/lib/buffers.ts';
import type { Disk } from '../disk/disk.ts';
import { readWhole, segmentFile } from '../disk/files.ts';
import { LogDamagedError } from '../failures.ts';
import { DEFAULT_TOPIC } from '../format/commands.ts';
import type { Content } from '../segments/content.ts';
import { APPROACH_BYTES, type LogReader, offsetGone, wholeBytes } from '../segments/reader.ts';
import type { ChunkReader } from '../segments/scan.ts';
import type { Segment } from '../segments/segments.ts';
import { type Run, TopicRuns } from '../segments/topic-runs.ts';
import type { LogOffset, PartitionPlace, ReadLimits, TopicOffset } from '../types.ts';
import { rebuildRuns } from './saved-tables.ts';

/** Runs of sealed segments kept in memory. */
const RUNS_CACHE_MAX = 4;
/** A read returns at most this many runs, which may be single small batches. */
const RUNS_PER_READ_MAX = 1024;
/** Runs that are read at the same time. */
const READS_AT_ONCE = 32;
/** Runs that begin this near to each other, as those of namespaces do, are read in one call. A call costs more than these bytes. */
const NEAR_BYTES = 32 * 1024;
const NEAR_RUNS_MIN = 3;

/** A run, or a part of one. */
type Part = Pick<Run, 'position' | 'sizeBytes' | 'logOffset'>;

export class UnpackedReader {
  readonly #disk: Disk;
  readonly #directory: string;
  readonly #content: Content;
  readonly #reader: LogReader;
  readonly #cache = new LRUCache<Segment, TopicRuns>({ max: RUNS_CACHE_MAX });
  /** The version of the content that the cache belongs to: a truncated segment gets other runs. */
  #version = 0;
  /** The last result of `#sharedCopyOf`. It is not kept alive. */
  #lastCopy: { readonly range: string; readonly bytes: WeakRef<Buffer> } | null = null;

  constructor(disk: Disk, directory: string, content: Content, reader: LogReader) {
    this.#disk = disk;
    this.#directory = directory;
    this.#content = content;
    this.#reader = reader;
  }

  /** Topic offset of the first record in the segments. Packs may hold earlier ones. */
  first(partition: PartitionPlace): TopicOffset {
    return startIn(this.#content.segments.first, partition);
  }

  /** Implements `StoredPartition.offsetAt`. */
  offsetAt(partition: PartitionPlace, logOffset: LogOffset): Promise<TopicOffset> {
    return this.#reader.attempt(async () => {
      const { segments, first, end } = this.#content;
      const { topics } = this.#content.tables;
      // Segments may also hold records of an earlier partition with the same number.
      if (logOffset <= Math.max(first, partition.createdAt)) return this.first(partition);
      if (logOffset >= end) return topics.endOf(partition.number);
      const segment = segments.holding(logOffset);
      const next = segments.after(segment);
      const runs = await this.runsOf(segment);
      if (runs === null) return partition.number === DEFAULT_TOPIC ? plainOffset(logOffset) : 0;
      const found = runs.offsetAt(partition.number, logOffset);
      return found ?? (next ? startIn(next, partition) : topics.endOf(partition.number));
    });
  }

  /**
   * Reads records that are not in packs. The caller knows that the partition has this record. Returns one buffer, or nothing if
   * the first batch ends above `below`.
   */
  read(partition: PartitionPlace, offset: TopicOffset, limits: ReadLimits): Promise<Buffer[]> {
    const { segments, tables } = this.#content;
    if (tables.topics.isPlain) return this.#reader.read(plainOffset(offset), limits);
    return this.#reader.attempt(async () => {
      this.#requireExisting(partition);
      // Retention may have deleted it during the last attempt.
      if (offset < this.first(partition)) throw offsetGone(this.first(partition));
      const segment = this.#holding(partition, offset);
      const runs = await this.runsOf(segment);
      // By now, the runs may be those of the next partition with this number.
      this.#requireExisting(partition);
      if (runs === null) {
        const below = Math.min(limits.below, segments.after(segment)?.base ?? limits.below);
        return await this.#reader.read(plainOffset(offset), { ...limits, below });
      }
      const found = runsFrom(runs, partition, offset, limits);
      const [first] = found;
      if (first === undefined || offset >= first.offset + first.count)
        throw new LogDamagedError(
          `segment ${segment.base} has no record ${offset} of partition ${partition.number}`,
        );
      const from = first.logOffset + offset - first.offset;
      const recent = this.#recent(found, from, limits);
      // Batches in memory are shared, so they are copied. Those from the file belong to this read.
      if (recent !== null && partition.number === DEFAULT_TOPIC) return this.#sharedCopyOf(recent, first);
      if (recent !== null) return renumbered(Buffer.concat(recent), first);
      const stored = await this.#stored(segment, found, from, limits);
      return renumbered(stored.length === 1 ? (stored[0] as Buffer) : Buffer.concat(stored), first);
    });
  }

  /**
   * Batches of the default topic with their topic offsets. Consumers at its end read the same ones after each commit, so they share a copy.
   * No caller changes them, because a plain log shares them too. `run` is the one that the first batch belongs to.
   */
  #sharedCopyOf(batches: readonly Buffer[], run: Run): Buffer[] {
    const [first, last] = [batches[0], batches.at(-1)];
    if (first === undefined || last === undefined) return [];
    // After a truncation, the same log offsets hold other batches.
    const range = `${this.#content.version} ${baseOffsetOf(first)} ${endOffsetOf(last)}`;
    const known = this.#lastCopy?.range === range ? this.#lastCopy.bytes.deref() : undefined;
    if (known !== undefined) return [known];
    const bytes = Buffer.concat(batches);
    this.#lastCopy = { range, bytes: new WeakRef(bytes) };
    return renumbered(bytes, run);
  }

  /** Implements `StoredPartition.recentBytes`, for records that are not in packs. */
  recentBytes(partition: PartitionPlace, offset: TopicOffset, limits: ReadLimits): number | null {
    const batches = this.#content.tables.topics.isPlain
      ? this.#content.recentBatches.collect(plainOffset(offset), limits)
      : this.#recentOf(partition, offset, limits);
    if (batches?.some(changesForConsumers)) return Number.POSITIVE_INFINITY;
    return batches?.length ? batches.reduce((sum, { length }) => sum + length, 0) : null;
  }

  /** Null also if the runs of the segment are not in memory. */
  #recentOf(partition: PartitionPlace, offset: TopicOffset, limits: ReadLimits): Buffer[] | null {
    const { runs } = this.#holding(partition, offset);
    const found = runs === null ? [] : runsFrom(runs, partition, offset, limits);
    const [first] = found;
    if (first === undefined || offset < first.offset) return null;
    return this.#recent(found, first.logOffset + offset - first.offset, limits);
  }

  /** Later segments know nothing of a deleted topic, which would look like damage. A truncation may still undo the deletion. */
  #requireExisting({ number, createdAt }: PartitionPlace): void {
    if (this.#content.tables.topics.placeOf(number).createdAt !== createdAt)
      throw new LoggerError('not-ready', 'the topic was deleted during the read');
  }

  /** The segment that holds a record of the partition. */
  #holding(partition: PartitionPlace, offset: TopicOffset): Segment {
    const { list } = this.#content.segments;
    const after = binarySearch(list.length, (at) => startIn(list[at] as Segment, partition) > offset);
    return list[Math.max(0, after - 1)] as Segment;
  }

  /** The runs of a segment; null if all records up to its end are of the default topic. */
  async runsOf(segment: Segment): Promise<TopicRuns | null> {
    const { segments, epochs } = this.#content;
    if (segment.runs !== null || !segments.after(segment)?.topicStarts) return segment.runs;
    const { version } = this.#content;
    if (version !== this.#version) this.#cache.clear();
    this.#version = version;
    const known = this.#cache.get(segment);
    const log = { disk: this.#disk, directory: this.#directory, segments: segments.list, epochs };
    const runs = known ?? (await this.#load(segment)) ?? (await rebuildRuns(log, segment));
    if (runs !== null && version === this.#content.version) this.#cache.set(segment, runs);
    return runs;
  }

  async #load(segment: Segment): Promise<TopicRuns | null> {
    const bytes = await readWhole(this.#disk, `${this.#directory}/${segmentFile(segment.base, 'topics')}`);
    return bytes && TopicRuns.decode(segment, bytes);
  }

  /** The batches of the runs, from memory. Null if the first one is no longer there. */
  #recent(runs: readonly Run[], from: LogOffset, { maxBytes, below }: ReadLimits): Buffer[] | null {
    const batches: Buffer[] = [];
    let size = 0;
    for (const { logOffset, count } of runs) {
      const end = logOffset + count;
      const limits = { maxBytes: maxBytes - size, below: Math.min(below, end) };
      const found = this.#content.recentBatches.collect(Math.max(from, logOffset), limits);
      if (found === null) return null;
      for (const batch of found) {
        if (size > 0 && size + batch.length > maxBytes) return batches;
        batches.push(batch);
        size += batch.length;
      }
      const last = found.at(-1);
      if (last === undefined || endOffsetOf(last) < end) break;
    }
    return batches;
  }

  /** The same from the segment's file: the rest of the first run, and others as long as they fit as a whole. */
  #stored(segment: Segment, runs: readonly Run[], from: LogOffset, limits: ReadLimits): Promise<Buffer[]> {
    const { maxBytes, below } = limits;
    const [first, ...others] = runs as [Run, ...Run[]];
    return this.#reader.withFile(segment, maxBytes + APPROACH_BYTES, async (reader) => {
      // The read that finds the first batch also brings the rest of its run.
      reader.aheadLimit = first.position + first.sizeBytes;
      const isStart = from === first.logOffset;
      const { position, header } = isStart
        ? { position: first.position, header: await reader.header(first.position) }
        : await this.#reader.locate(reader, segment, from);
      if (header.baseOffset + header.count > below) return [];
      // The end of the run may not be written yet.
      const restBytes = Math.min(first.position + first.sizeBytes, reader.limit) - position;
      const firstBytes = Math.min(restBytes, Math.max(header.sizeBytes, maxBytes));
      const parts = [{ position, sizeBytes: firstBytes, logOffset: header.baseOffset }];
      let size = firstBytes;
      for (const run of others) {
        const end = run.position + run.sizeBytes;
        if (size + run.sizeBytes > maxBytes || end > reader.limit || run.logOffset + run.count > below) break;
        parts.push(run);
        size += run.sizeBytes;
      }
      return await this.#readParts(reader, parts, below);
    });
  }

  /** The whole batches in each of the parts, which `joined` holds one after another. */
  #checked(joined: Buffer, parts: readonly Part[], below: number): Buffer[] {
    let end = 0;
    return parts.map((part) => {
      end += part.sizeBytes;
      return this.#whole(joined.subarray(end - part.sizeBytes, end), part, below);
    });
  }

  #whole(bytes: Buffer, { position, logOffset }: Part, below: number): Buffer {
    const sizeBytes = wholeBytes(bytes, logOffset, below, this.#content.epochs, `position ${position}`);
    return sizeBytes === bytes.length ? bytes : bytes.subarray(0, sizeBytes);
  }

  async #readParts(reader: ChunkReader, parts: readonly Part[], below: number): Promise<Buffer[]> {
    const batches: Buffer[] = [];
    for (let at = 0; at < parts.length; at += READS_AT_ONCE) {
      const group = parts.slice(at, at + READS_AT_ONCE);
      const recent = parts.length > 1 && (await reader.recentParts(group));
      if (recent) {
        batches.push(...this.#checked(recent, group, below));
        continue;
      }
      const from = group[0]?.position ?? 0;
      const spanBytes = Math.max(...group.map(({ position, sizeBytes }) => position + sizeBytes)) - from;
      const isNear = group.length >= NEAR_RUNS_MIN && spanBytes <= group.length * NEAR_BYTES;
      const span = isNear ? await reader.part(from, spanBytes) : null;
      const read = await Promise.all(
        group.map(async (part) => {
          const { position, sizeBytes } = part;
          const bytes =
            span?.subarray(position - from, position - from + sizeBytes) ??
            (await reader.part(position, sizeBytes));
          return this.#whole(bytes, part, below);
        }),
      );
      batches.push(...(span === null ? read : [Buffer.concat(read)]));
      // It is many times the size of the batches, and would soon cause a full collection.
      if (span !== null) free(span);
    }
    return batches;
  }
}

/** The runs for one read. */
function runsFrom(
  runs: TopicRuns,
  { number }: PartitionPlace,
  offset: TopicOffset,
  limits: ReadLimits,
): Run[] {
  const found: Run[] = [];
  // The first run may end soon after the offset, so only the others are counted.
  let othersBytes = 0;
  for (const run of runs.from(number, offset)) {
    if (run.logOffset >= limits.below || found.length === RUNS_PER_READ_MAX) break;
    if (found.length > 0) othersBytes += run.sizeBytes;
    if (othersBytes > limits.maxBytes) break;
    found.push(run);
  }
  return found;
}

/** Up to the first batch of another topic, the offsets of the default topic are those of the log. */
const plainOffset = (offset: LogOffset | TopicOffset): number => offset;

/** Topic offset of the partition's first record in a segment or after it. */
export function startIn({ base, topicStarts }: Segment, { number, createdAt }: PartitionPlace): TopicOffset {
  if (number === DEFAULT_TOPIC) return topicStarts?.[DEFAULT_TOPIC] ?? base;
  // An earlier partition may have had the same number.
  return base > createdAt ? (topicStarts?.[number] ?? 0) : 0;
}

/**
 * Gives batches of one partition their topic offsets, in place. `run` is the one that the first batch
 * belongs to. The CRC does not cover the offset.
 */
function renumbered(bytes: Buffer, run: Run): Buffer[] {
  if (bytes.length === 0) return [];
  let offset = run.offset + baseOffsetOf(bytes) - run.logOffset;
  for (let at = 0; at < bytes.length; at += batchSizeAt(bytes, at)) {
    writeLong(bytes, offset, at + FIELD.baseOffset);
    clearWideTopic(bytes, at);
    offset += bytes.readInt32BE(at + FIELD.count);
  }
  return [bytes];
}
