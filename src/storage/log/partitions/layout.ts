// What the cleaner must know of the segments: where they end, and how many bytes of them belong to a partition. Packs do not count here.

import { binarySearch } from '../../../common/lib/binary-search.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { DEFAULT_TOPIC } from '../format/commands.ts';
import type { Content } from '../segments/content.ts';
import type { LogReader } from '../segments/reader.ts';
import type { Segment } from '../segments/segments.ts';
import { TopicRuns } from '../segments/topic-runs.ts';
import type { LogLayout, LogOffset, PartitionPlace, SegmentSpan, TopicOffset } from '../types.ts';
import { startIn, type UnpackedReader } from './unpacked-reader.ts';

const MANY_PARTITIONS = 1024;

export interface LayoutParts {
  readonly content: Content;
  readonly reader: LogReader;
  readonly unpackedReader: UnpackedReader;
  readonly writer: { readonly commit: LogOffset };
}

/** The bytes of a partition in a segment before one of its records. */
interface Skipped {
  readonly segment: Segment;
  readonly createdAt: LogOffset;
  readonly offset: TopicOffset;
  readonly sizeBytes: number;
}

export class Layout implements LogLayout {
  readonly #parts: LayoutParts;
  /** Bytes by number, of the segments that can no longer change. */
  readonly #totals = new WeakMap<Segment, ReadonlyMap<number, number>>();
  /** The last answer for each number. Most partitions start at the same offset for long. */
  readonly #skipped = new Map<number, Skipped>();

  constructor(parts: LayoutParts) {
    this.#parts = parts;
  }

  get segments(): readonly SegmentSpan[] {
    const { segments, end } = this.#parts.content;
    return segments.list.map((segment, at) => ({
      base: segment.base,
      end: segments.list[at + 1]?.base ?? end,
      sizeBytes: segment.sizeBytes,
      maxTimestampMs: segment.maxTimestampMs,
      startOf: (partition) => startIn(segment, partition),
    }));
  }

  async bytesFrom(partition: PartitionPlace, from: TopicOffset): Promise<Map<LogOffset, number>> {
    const { content, reader } = this.#parts;
    // Callers measure all partitions in a row, which mostly needs no read, and appends would wait for the whole pass.
    if (content.tables.topics.atEnd.partitionCount > MANY_PARTITIONS && loopShare.spent())
      await loopShare.turn();
    return await reader.attempt(async () => {
      const sizes = new Map<LogOffset, number>();
      const { list } = content.segments;
      // A silent partition is in few segments, and there may be thousands of such partitions.
      const lowest = Math.max(from, startIn(list[0] as Segment, partition));
      const after = binarySearch(list.length, (at) => startIn(list[at] as Segment, partition) > lowest);
      for (let at = after - 1; at < list.length; at += 1) {
        const [segment, next] = [list[at] as Segment, list[at + 1]];
        const start = startIn(segment, partition);
        if (Math.max(start, from) >= content.tables.topics.endOf(partition.number)) break;
        const end = next ? startIn(next, partition) : content.tables.topics.endOf(partition.number);
        if (end <= Math.max(start, from)) continue;
        const totalBytes = this.#totals.get(segment)?.get(partition.number);
        const skippedBytes = from > start ? await this.#bytesBefore(segment, partition, from) : 0;
        sizes.set(segment.base, (totalBytes ?? (await this.#total(segment, partition))) - skippedBytes);
      }
      return sizes;
    });
  }

  async offsetKeeping(partition: PartitionPlace, from: TopicOffset, keptBytes: number): Promise<TopicOffset> {
    const { content, reader } = this.#parts;
    let missingBytes = keptBytes;
    for (const [base, sizeBytes] of [...(await this.bytesFrom(partition, from))].toReversed()) {
      const spareBytes = sizeBytes - missingBytes;
      missingBytes -= sizeBytes;
      if (spareBytes < 0) continue;
      return await reader.attempt(async () => {
        if (base < content.first) return from;
        const segment = content.segments.holding(base);
        const skippedBytes =
          from > startIn(segment, partition) ? await this.#bytesBefore(segment, partition, from) : 0;
        return Math.max(from, await this.#offsetAtByte(segment, partition, skippedBytes + spareBytes));
      });
    }
    return from;
  }

  /** Topic offset of the batch that holds this one of the partition's bytes in the segment, or of its last batch there. */
  async #offsetAtByte(segment: Segment, { number }: PartitionPlace, byte: number): Promise<TopicOffset> {
    const found = (await this.#runsOf(segment)).holdingByte(number, byte);
    if (found === null) return 0;
    const { run, bytesBefore } = found;
    let low = run.logOffset;
    for (let high = run.logOffset + run.count; high - low > 1;) {
      const middle = Math.floor((low + high) / 2);
      const { position } = await this.#parts.reader.find(middle);
      if (bytesBefore + position - run.position <= byte) low = middle;
      else high = middle;
    }
    const { header } = await this.#parts.reader.find(low);
    return run.offset + header.baseOffset - run.logOffset;
  }

  async #total(segment: Segment, { number }: PartitionPlace): Promise<number> {
    const { content, writer } = this.#parts;
    const isFinal = (content.segments.after(segment)?.base ?? Infinity) <= writer.commit;
    const runs = await this.#runsOf(segment);
    if (isFinal) this.#totals.set(segment, runs.totals());
    return runs.bytesOf(number);
  }

  async #bytesBefore(segment: Segment, partition: PartitionPlace, offset: TopicOffset): Promise<number> {
    const { number, createdAt } = partition;
    const known = this.#skipped.get(number);
    if (known?.segment === segment && known.createdAt === createdAt && known.offset === offset)
      return known.sizeBytes;
    const runs = await this.#runsOf(segment);
    const [run] = runs.from(number, offset);
    // The partition was deleted meanwhile.
    if (run === undefined || offset >= run.offset + run.count) return 0;
    const { position } = await this.#parts.reader.find(run.logOffset + offset - run.offset);
    const sizeBytes = runs.bytesOf(number, run.offset) + position - run.position;
    this.#skipped.set(number, { segment, createdAt, offset, sizeBytes });
    return sizeBytes;
  }

  /** A segment without runs is one run of the default topic. */
  async #runsOf(segment: Segment): Promise<TopicRuns> {
    const { content, unpackedReader } = this.#parts;
    const stored = await unpackedReader.runsOf(segment);
    if (stored !== null) return stored;
    const { base, sizeBytes } = segment;
    const count = (content.segments.after(segment)?.base ?? content.end) - base;
    const runs = new TopicRuns();
    runs.add(DEFAULT_TOPIC, { offset: base, logOffset: base, count, position: 0, sizeBytes });
    return runs;
  }
}
