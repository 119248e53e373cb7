// The segments of a log in memory, oldest first, and the sparse index of each. All segments but the last are sealed:
// complete, synced and never written again. Offsets have no gaps, so each segment ends where the next one begins.

import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { TopicRuns } from './topic-runs.ts';

export class Segment {
  /** Offset of its first record; also the name of its files. */
  readonly base: number;
  /** Bytes appended. Of these, `writtenBytes` have been written to the file. */
  sizeBytes = 0;
  writtenBytes = 0;
  /** Timestamp of its last record, 0 if it is empty. */
  maxTimestampMs = 0;
  /** Null for a sealed segment: its index is in a file. */
  index: OffsetIndex | null;
  /** Topic offsets at `base` by number; null if all records before are of the default topic. */
  topicStarts: Float64Array | null = null;
  /** Null for a sealed segment, and while all records up to its end are of the default topic. */
  runs: TopicRuns | null = null;
  /** The producer table at `base`, until it is saved when the segment gets its file; then null. */
  unsavedSnapshot: (() => Promise<Buffer>) | null;

  constructor(base: number, unsavedSnapshot: Segment['unsavedSnapshot']) {
    this.base = base;
    this.index = new OffsetIndex(base);
    this.unsavedSnapshot = unsavedSnapshot;
  }

  /** False for a segment that so far exists only in memory. */
  get hasFile(): boolean {
    return this.unsavedSnapshot === null;
  }
}

export class Segments {
  #list: readonly Segment[];

  /** At least one segment, in ascending order. */
  constructor(list: readonly Segment[]) {
    if (list.length === 0) throw new Error('a log has at least one segment');
    this.#list = list;
  }

  get list(): readonly Segment[] {
    return this.#list;
  }
  get first(): Segment {
    return this.#list[0] as Segment;
  }
  /** The last one, to which batches are appended. */
  get active(): Segment {
    return this.#list[this.#list.length - 1] as Segment;
  }
  get sizeBytes(): number {
    let sum = 0;
    for (const { sizeBytes } of this.#list) sum += sizeBytes;
    return sum;
  }
  /** Timestamp of the last record of the log, 0 for an empty log. */
  get maxTimestampMs(): number {
    return this.#list.findLast(({ sizeBytes }) => sizeBytes > 0)?.maxTimestampMs ?? 0;
  }

  /** The segment that contains `offset`. The end of the log belongs to the active one. */
  holding(offset: number): Segment {
    const after = binarySearch(this.#list.length, (at) => (this.#list[at] as Segment).base > offset);
    if (after === 0) throw new RangeError(`no segment holds offset ${offset}`);
    return this.#list[after - 1] as Segment;
  }

  /** Bytes from `offset` to `end`, an estimate: in a sealed segment it assumes records of equal size. */
  bytesFrom(offset: number, end: number): number {
    if (offset === end) return 0;
    const holder = this.holding(offset);
    let bytes = holder.sizeBytes;
    if (holder.index) bytes -= holder.index.positionFor(offset);
    else {
      const next = this.after(holder)?.base ?? end;
      bytes *= (next - offset) / (next - holder.base);
    }
    for (const { base, sizeBytes } of this.#list) if (base > holder.base) bytes += sizeBytes;
    return Math.round(bytes);
  }

  before(segment: Segment): Segment | undefined {
    return this.#list[this.#list.indexOf(segment) - 1];
  }
  after(segment: Segment): Segment | undefined {
    return this.#list[this.#list.indexOf(segment) + 1];
  }

  add(segment: Segment): void {
    this.#list = [...this.#list, segment];
  }
  remove(segment: Segment): void {
    this.#list = this.#list.filter((one) => one !== segment);
  }
  /** Replaces all segments with a new one. */
  restart(segment: Segment): void {
    this.#list = [segment];
  }
}

// The sparse index of a segment has an entry about every 4 KiB: the last offset of a batch and the position where that
// batch begins. A lookup finds a position at or before the batch, and the rest is a walk from header to header. The
// active segment's index is in memory; it is written when the segment is full, in Kafka's format (relative offset and
// position, 4 bytes each). It is only a hint, so the bytes at a position are always checked.

/** Bytes of log between two entries, like Kafka's `log.index.interval.bytes`. */
const INTERVAL_BYTES = 4096;
const ENTRY_SIZE_BYTES = 8;

export interface IndexEntry {
  /** The last offset of the batch at `position`. */
  readonly lastOffset: number;
  readonly position: number;
}

export class OffsetIndex {
  readonly #base: number;
  readonly #lastOffsets: number[] = [];
  readonly #positions: number[] = [];
  #bytesSinceEntry = 0;

  constructor(base: number) {
    this.#base = base;
  }

  get length(): number {
    return this.#positions.length;
  }

  /** Registers a batch, and adds an entry for it if the previous entry is far enough back. */
  add(lastOffset: number, position: number, sizeBytes: number): void {
    if (this.#bytesSinceEntry > INTERVAL_BYTES) {
      this.#lastOffsets.push(lastOffset);
      this.#positions.push(position);
      this.#bytesSinceEntry = 0;
    }
    this.#bytesSinceEntry += sizeBytes;
  }

  /** The last entry at or before the batch that holds `offset`; null if there is none. */
  entryFor(offset: number): IndexEntry | null {
    const after = binarySearch(this.#lastOffsets.length, (at) => (this.#lastOffsets[at] as number) > offset);
    return this.#entryAt(after - 1);
  }

  /** The first entry at or after the batch that holds `offset`; null if there is none. A batch after a large one always has an entry. */
  entryFrom(offset: number): IndexEntry | null {
    return this.#entryAt(binarySearch(this.length, (at) => (this.#lastOffsets[at] as number) >= offset));
  }

  #entryAt(at: number): IndexEntry | null {
    const [lastOffset, position] = [this.#lastOffsets[at], this.#positions[at]];
    return lastOffset === undefined || position === undefined ? null : { lastOffset, position };
  }

  /** A position at or before the batch that holds `offset`. */
  positionFor(offset: number): number {
    return this.entryFor(offset)?.position ?? 0;
  }

  positionAt(at: number): number {
    return this.#positions[at] as number;
  }

  /** Removes the entries from `position` on. */
  truncate(position: number): void {
    const kept = binarySearch(this.#positions.length, (at) => (this.#positions[at] as number) >= position);
    this.#lastOffsets.length = kept;
    this.#positions.length = kept;
    // Rather too high than too low: the next entry may come early, but none is missing.
    this.#bytesSinceEntry = INTERVAL_BYTES;
  }

  encode(): Buffer {
    const bytes = Buffer.allocUnsafe(this.length * ENTRY_SIZE_BYTES);
    for (let at = 0; at < this.length; at += 1) {
      bytes.writeInt32BE((this.#lastOffsets[at] as number) - this.#base, at * ENTRY_SIZE_BYTES);
      bytes.writeInt32BE(this.#positions[at] as number, at * ENTRY_SIZE_BYTES + 4);
    }
    return bytes;
  }

  /** Decodes an index. Null if the bytes cannot be the index of a segment of that size. */
  static decode(base: number, bytes: Buffer, segmentSizeBytes: number): OffsetIndex | null {
    if (bytes.length % ENTRY_SIZE_BYTES !== 0) return null;
    const index = new OffsetIndex(base);
    let lastOffset = -1;
    let lastPosition = 0;
    for (let at = 0; at < bytes.length; at += ENTRY_SIZE_BYTES) {
      const relative = bytes.readInt32BE(at);
      const position = bytes.readInt32BE(at + 4);
      if (relative <= lastOffset || position <= lastPosition || position >= segmentSizeBytes) return null;
      index.#lastOffsets.push(base + relative);
      index.#positions.push(position);
      lastOffset = relative;
      lastPosition = position;
    }
    index.#bytesSinceEntry = INTERVAL_BYTES;
    return index;
  }
}
