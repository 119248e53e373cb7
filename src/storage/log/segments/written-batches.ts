// Recent batches that are already in a file, oldest first. Keeping thousands of new objects per second for several
// seconds makes V8 collect the whole heap every few seconds, which delays appends (docs/internals/architecture.md).
// Therefore small batches are copied into one ring buffer and copied out when they are read, so no caller ever holds
// memory of the ring. Large batches are few and keep their own buffers.

import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { Segment } from './segments.ts';

/** A batch and its place in the log. */
export interface Entry {
  readonly base: number;
  /** Offset after its last record. */
  readonly end: number;
  readonly timestampMs: number;
  readonly bytes: Buffer;
  readonly segment: Segment;
  /** Position of the batch in the segment's file. */
  readonly position: number;
}

const COPIED_BYTES_MAX = 16 * 1024;
const FIRST_CAPACITY = 1024;
/** The `starts` value of a large batch, which is not in the ring. */
const NOWHERE = -1;

/** `starts` and `sizes` locate a batch in the ring. */
const NUMBERS = ['bases', 'ends', 'timesMs', 'positions', 'starts', 'sizes'] as const;
type Numbers = (typeof NUMBERS)[number];

/** The fields of each batch, one array per field, used as a ring. The capacity is a power of two. */
class Columns implements Record<Numbers, Float64Array> {
  readonly capacity: number;
  readonly bases: Float64Array;
  readonly ends: Float64Array;
  readonly timesMs: Float64Array;
  readonly positions: Float64Array;
  readonly starts: Float64Array;
  readonly sizes: Float64Array;
  readonly segments: (Segment | undefined)[];
  /** The buffer of a large batch. */
  readonly large: (Buffer | undefined)[];

  constructor(capacity: number) {
    this.capacity = capacity;
    this.bases = new Float64Array(capacity);
    this.ends = new Float64Array(capacity);
    this.timesMs = new Float64Array(capacity);
    this.positions = new Float64Array(capacity);
    this.starts = new Float64Array(capacity);
    this.sizes = new Float64Array(capacity);
    this.segments = new Array(capacity).fill(undefined);
    this.large = new Array(capacity).fill(undefined);
  }

  slot(number: number): number {
    return number & (this.capacity - 1);
  }

  /** A copy with twice the capacity, holding the batches from `from` to `to` (exclusive). */
  grown(from: number, to: number): Columns {
    const wider = new Columns(this.capacity * 2);
    for (let number = from; number < to; number += 1) wider.#take(this, number);
    return wider;
  }

  #take(other: Columns, number: number): void {
    const [to, from] = [this.slot(number), other.slot(number)];
    for (const column of NUMBERS) this[column][to] = other[column][from] as number;
    this.segments[to] = other.segments[from];
    this.large[to] = other.large[from];
  }
}

export interface Limits {
  readonly maxBytes: number;
  readonly below: number;
}

/** Whether a batch exceeds the limits, given the `size` of those before it. The first batch may have any size. */
export function isBeyond({ maxBytes, below }: Limits, size: number, end: number, bytes: number): boolean {
  return end > below || (size > 0 && size + bytes > maxBytes);
}

export class WrittenBatches {
  readonly #ringBytes: number;
  #ring: Buffer | null = null;
  /** Position in the ring for the next batch. */
  #next = 0;
  #columns = new Columns(FIRST_CAPACITY);
  /**
   * Batches are numbered in order. These are the numbers of the oldest batch, the oldest one in the ring, and the next
   * one.
   */
  #from = 0;
  #fromCopied = 0;
  #to = 0;

  /** Holds at least `boundBytes` of batches. */
  constructor(boundBytes: number) {
    this.#ringBytes = boundBytes + COPIED_BYTES_MAX;
  }

  get isEmpty(): boolean {
    return this.#from === this.#to;
  }
  /** Offset of the first record here, or null. */
  get base(): number | null {
    return this.isEmpty ? null : this.#at('bases', this.#from);
  }
  /** Offset after the last record here, or 0. */
  get end(): number {
    return this.isEmpty ? 0 : this.#at('ends', this.#to - 1);
  }
  /** Offset after the last record of the oldest batch, or 0. */
  get oldestEnd(): number {
    return this.isEmpty ? 0 : this.#at('ends', this.#from);
  }

  #at(column: Numbers, number: number): number {
    return this.#columns[column][this.#columns.slot(number)] as number;
  }

  #isLarge(number: number): boolean {
    return this.#at('starts', number) === NOWHERE;
  }

  /** Adds a batch. Returns the size of the older batches that were dropped to make space. */
  push({ base, end, timestampMs, bytes, segment, position }: Entry): number {
    const isLarge = bytes.length > COPIED_BYTES_MAX;
    const forgotten = isLarge ? 0 : this.#copyIn(bytes);
    if (this.#to - this.#from === this.#columns.capacity)
      this.#columns = this.#columns.grown(this.#from, this.#to);
    const columns = this.#columns;
    const slot = columns.slot(this.#to);
    columns.bases[slot] = base;
    columns.ends[slot] = end;
    columns.timesMs[slot] = timestampMs;
    columns.positions[slot] = position;
    columns.starts[slot] = isLarge ? NOWHERE : this.#next - bytes.length;
    columns.sizes[slot] = bytes.length;
    columns.segments[slot] = segment;
    columns.large[slot] = isLarge ? bytes : undefined;
    this.#to += 1;
    return forgotten;
  }

  /** Copies a batch into the ring so that it ends at `#next`. Returns the size of the batches dropped to make space. */
  #copyIn(bytes: Buffer): number {
    let forgotten = 0;
    let start = this.#placeFor(bytes.length);
    for (; start === null; start = this.#placeFor(bytes.length)) forgotten += this.forgetOldest();
    // Allocated once and in one piece, on first use: V8 counts it, and lets the heap grow accordingly before it
    // collects.
    this.#ring ??= Buffer.allocUnsafeSlow(this.#ringBytes);
    this.#ring.set(bytes, start);
    this.#next = start + bytes.length;
    return forgotten;
  }

  /** Finds a position in the ring, without a gap if possible. Null when older batches are in the way. */
  #placeFor(sizeBytes: number): number | null {
    while (this.#fromCopied < this.#to && this.#isLarge(this.#fromCopied)) this.#fromCopied += 1;
    if (this.#fromCopied === this.#to) return 0;
    const oldest = this.#at('starts', this.#fromCopied);
    const next = this.#next;
    // The ring has wrapped, and may have reached the oldest batch.
    if (next <= oldest) return next + sizeBytes <= oldest ? next : null;
    if (next + sizeBytes <= this.#ringBytes) return next;
    return sizeBytes <= oldest ? 0 : null;
  }

  /** Returns the size of the dropped batch. */
  forgetOldest(): number {
    const size = this.#at('sizes', this.#from);
    this.#clear(this.#from);
    this.#from += 1;
    this.#fromCopied = Math.max(this.#fromCopied, this.#from);
    return size;
  }

  /** Drops the batches from `end` on, which must be the start of a batch. Returns their size. */
  truncate(end: number): number {
    let size = 0;
    while (this.end > end) {
      this.#to -= 1;
      size += this.#at('sizes', this.#to);
      this.#clear(this.#to);
    }
    this.#fromCopied = Math.min(this.#fromCopied, this.#to);
    return size;
  }

  clear(): void {
    while (!this.isEmpty) this.forgetOldest();
  }

  #clear(number: number): void {
    const slot = this.#columns.slot(number);
    this.#columns.segments[slot] = undefined;
    this.#columns.large[slot] = undefined;
  }

  /** The batch that holds `offset`, which must be below `end`. Undefined if it is no longer here. */
  find(offset: number): Entry | undefined {
    return offset < (this.base ?? 0) ? undefined : this.#entry(this.#holding(offset));
  }

  /** The first batch with this timestamp or a later one. */
  firstAt(timestampMs: number): Entry | undefined {
    const number = this.#first('timesMs', (time) => time >= timestampMs);
    return number === this.#to ? undefined : this.#entry(number);
  }

  #entry(number: number): Entry {
    const batches: Buffer[] = [];
    this.#copy(number, number + 1, batches);
    return {
      base: this.#at('bases', number),
      end: this.#at('ends', number),
      timestampMs: this.#at('timesMs', number),
      bytes: batches[0] as Buffer,
      segment: this.#columns.segments[this.#columns.slot(number)] as Segment,
      position: this.#at('positions', number),
    };
  }

  #holding(offset: number): number {
    return this.#first('ends', (end) => end > offset);
  }

  #first(column: 'ends' | 'timesMs', isPast: (value: number) => boolean): number {
    return (
      this.#from + binarySearch(this.#to - this.#from, (at) => isPast(this.#at(column, this.#from + at)))
    );
  }

  /**
   * Adds batches to `into`, starting with the one that holds `offset` (which must be here) and stopping at the limits.
   * Returns their size, or null if a limit was reached.
   */
  collect(offset: number, limits: Limits, into: Buffer[]): number | null {
    const first = this.#holding(offset);
    let number = first;
    let size = 0;
    let ended = false;
    for (; number < this.#to; number += 1) {
      const bytes = this.#at('sizes', number);
      ended = isBeyond(limits, size, this.#at('ends', number), bytes);
      if (ended) break;
      size += bytes;
    }
    this.#copy(first, number, into);
    return ended ? null : size;
  }

  /** Copies batches to `into`. Neighbours in the ring share one copy. */
  #copy(from: number, to: number, into: Buffer[]): void {
    for (let number = from; number < to;) {
      const large = this.#columns.large[this.#columns.slot(number)];
      if (large !== undefined) {
        into.push(large);
        number += 1;
        continue;
      }
      const start = this.#at('starts', number);
      let end = start;
      let after = number;
      while (after < to && this.#at('starts', after) === end) {
        end += this.#at('sizes', after);
        after += 1;
      }
      const copied = Buffer.from((this.#ring as Buffer).subarray(start, end));
      for (; number < after; number += 1) {
        const at = this.#at('starts', number) - start;
        into.push(copied.subarray(at, at + this.#at('sizes', number)));
      }
    }
  }
}
