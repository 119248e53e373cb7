// The contents of the log in memory, including batches that are not on disk yet. An append takes effect here
// immediately, and the writer stores it in the background. All this state is a function of the batches in their order.

import { batchesOf, continuationProblem } from '../../../common/batch/batch.ts';
import type { BatchHeader, ParsedBatch } from '../../../common/batch/index.ts';
import { segmentSizeOf } from '../../../common/limits.ts';
import { RefusedError } from '../failures.ts';
import { beginsSegment } from '../format/commands.ts';
import type { Snapshot } from '../tables/snapshot.ts';
import type { Tables } from '../tables/tables.ts';
import type { EpochEntry, LogOffset } from '../types.ts';
import { lastEpoch } from './epochs.ts';
import type { RecentBatches } from './recent-batches.ts';
import { type OffsetIndex, Segment, type Segments } from './segments.ts';
import { addToRuns, startRuns, type TopicRuns } from './topic-runs.ts';

/** Kafka's index stores offsets relative to the segment in 31 bits. */
export const SEGMENT_OFFSETS_MAX = 2 ** 31 - 1;

export class Content {
  readonly segments: Segments;
  readonly recentBatches: RecentBatches;
  readonly #ownSegmentSizeBytes: number;
  #segmentSizeBytes: number;
  readonly #retentionBytes: number;
  end: LogOffset;
  lastTimestampMs: number;
  epochs: readonly EpochEntry[];
  readonly tables: Tables;
  /** Incremented when records are removed. A read that spans such a change starts over. */
  version = 0;

  constructor(parts: {
    readonly segments: Segments;
    readonly recentBatches: RecentBatches;
    readonly segmentSizeBytes: number;
    readonly retentionBytes: number;
    readonly end: number;
    readonly epochs: readonly EpochEntry[];
    readonly tables: Tables;
  }) {
    this.segments = parts.segments;
    this.recentBatches = parts.recentBatches;
    this.#ownSegmentSizeBytes = parts.segmentSizeBytes;
    this.#segmentSizeBytes = parts.segmentSizeBytes;
    this.#retentionBytes = parts.retentionBytes;
    this.end = parts.end;
    this.lastTimestampMs = parts.segments.maxTimestampMs;
    this.epochs = parts.epochs;
    this.tables = parts.tables;
  }

  get first(): LogOffset {
    return this.segments.first.base;
  }

  get epoch(): number {
    return lastEpoch(this.epochs);
  }

  fitSegmentsTo(retentionBytes: number): void {
    this.#segmentSizeBytes = segmentSizeOf({ segmentSizeBytes: this.#ownSegmentSizeBytes, retentionBytes });
  }

  /**
   * Free space that clients must leave for packs: one segment for the copies, and one because a follower's segments may begin at other
   * offsets, so that it deletes later. A log without packs needs it too, because the deletion of a topic brings them.
   */
  headroomBytes(capacityBytes: number): number {
    return this.tables.topics.atEnd.hasOnlyDefaultTopic ? 0 : this.headroomWithTopicsBytes(capacityBytes);
  }

  /** The same once the log has more than the records of the default topic. */
  headroomWithTopicsBytes(capacityBytes: number): number {
    // Such a retention keeps the volume from filling up, but only as long as the log does without the headroom.
    const spareBytes = this.#retentionBytes > 0 ? capacityBytes - this.#retentionBytes : -1;
    const fitsOnlyWithout = spareBytes >= 0 && spareBytes < 3 * this.#segmentSizeBytes;
    if (!this.tables.topics.guardsDeletion && fitsOnlyWithout) return 0;
    return Math.min(2 * this.#segmentSizeBytes, this.segments.sizeBytes);
  }

  /** Parses batches before an append. Throws RangeError if they do not continue the log. Changes nothing. */
  parse(buffers: readonly Buffer[]): ParsedBatch[] {
    const batches: ParsedBatch[] = [];
    let offset = this.end;
    let timestampMs = this.lastTimestampMs;
    for (const buffer of buffers) {
      for (const batch of batchesOf(buffer)) {
        const problem = continuationProblem(batch.header, offset, this.epoch, timestampMs);
        if (problem !== null) throw new RefusedError(`the batch does not continue the log: ${problem}`);
        batches.push(batch);
        offset += batch.header.count;
        timestampMs = batch.header.maxTimestampMs;
      }
    }
    return batches;
  }

  /** Appends the result of `parse`. Nothing may change in between. */
  append(batches: readonly ParsedBatch[]): void {
    for (const { header, bytes } of batches) {
      const segment = this.#segmentFor(header, bytes);
      const end = header.baseOffset + header.count;
      const position = segment.sizeBytes;
      segment.index?.add(end - 1, position, bytes.length);
      segment.sizeBytes += bytes.length;
      segment.maxTimestampMs = header.maxTimestampMs;
      this.recentBatches.push({
        base: header.baseOffset,
        end,
        timestampMs: header.maxTimestampMs,
        bytes,
        segment,
        position,
      });
      addToRuns(segment, header, { position, topicOffset: this.tables.apply(header, bytes) });
      this.end = end;
      this.lastTimestampMs = header.maxTimestampMs;
    }
  }

  /** The active segment, or a new one if the batch does not fit or asks for one. */
  #segmentFor({ baseOffset, lastOffsetDelta }: BatchHeader, batch: Buffer): Segment {
    const { active } = this.segments;
    const fits =
      !beginsSegment(batch) &&
      active.sizeBytes + batch.length <= this.#segmentSizeBytes &&
      baseOffset + lastOffsetDelta - active.base <= SEGMENT_OFFSETS_MAX;
    return fits || active.sizeBytes === 0 ? active : this.roll();
  }

  /** Starts a new segment at the end of the log. It has no file yet. */
  roll(): Segment {
    const next = new Segment(this.end, this.tables.snapshot(this.end));
    startRuns(next, this.tables.topics.atEnd);
    this.segments.add(next);
    return next;
  }

  /**
   * Removes everything from `end` on. `last` describes the segment that will then be the last: its size (`position`),
   * its index and runs, and the timestamp of the last remaining record. The caller updates the epoch entries and the producer
   * table.
   */
  truncate(
    end: number,
    last: {
      segment: Segment;
      position: number;
      index: OffsetIndex;
      runs: TopicRuns | null;
      timestampMs: number;
    },
  ): void {
    const { segment, position, index, runs, timestampMs } = last;
    this.version += 1;
    this.recentBatches.truncate(end);
    for (const other of this.segments.list) if (other.base > segment.base) this.segments.remove(other);
    segment.sizeBytes = position;
    segment.writtenBytes = Math.min(segment.writtenBytes, position);
    segment.maxTimestampMs = position === 0 ? 0 : timestampMs;
    index.truncate(position);
    segment.index = index;
    runs?.truncate(position, end);
    segment.runs = runs;
    this.tables.topics.truncate(end);
    this.end = end;
    this.lastTimestampMs = timestampMs;
  }

  /** Removes the oldest segment; the next one begins at `first`. An empty log has no last timestamp. */
  removeOldest(first: number): void {
    this.version += 1;
    this.segments.remove(this.segments.first);
    this.recentBatches.forgetBelow(first);
    if (this.first === this.end) this.lastTimestampMs = 0;
  }

  /** Removes everything and continues, empty, at `first`. */
  restart(first: number, epochs: readonly EpochEntry[], snapshot: Snapshot): void {
    this.version += 1;
    this.recentBatches.clear();
    const segment = new Segment(first, null);
    startRuns(segment, snapshot.topics);
    this.segments.restart(segment);
    this.end = first;
    this.lastTimestampMs = 0;
    this.epochs = epochs;
    this.tables.restore(snapshot);
  }
}
