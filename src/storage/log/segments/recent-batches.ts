// Recent batches in memory: all that are not written yet, and as many written ones as fit into a limit. Followers that
// keep up and live readers are served from here without the disk. The newest are the buffers that were appended; older
// written ones are packed together (written-batches.ts).

import { binarySearch } from '../../../common/lib/binary-search.ts';
import { share } from '../../../common/lib/buffers.ts';
import { type Entry, isBeyond, type Limits, WrittenBatches } from './written-batches.ts';

/** This many written batches stay unpacked: most are read once more, for a follower, and then never again. */
const FRESH_MAX = 32;

export class RecentBatches {
  readonly #boundBytes: number;
  readonly #packed: WrittenBatches;
  /** The newest batches. Those from index `#unwritten` on are not in a file yet. */
  #entries: Entry[] = [];
  #unwritten = 0;
  #sizeBytes = 0;
  #unwrittenBytes = 0;

  /** `boundBytes` limits the written batches. Unwritten ones are always kept. */
  constructor(boundBytes: number) {
    this.#boundBytes = boundBytes;
    this.#packed = new WrittenBatches(boundBytes);
  }

  get unwrittenBytes(): number {
    return this.#unwrittenBytes;
  }
  /** The lowest offset in memory, or null. */
  get base(): number | null {
    return this.#packed.base ?? this.#entries[0]?.base ?? null;
  }
  /** The lowest offset that is not in a file yet, or null. */
  get unwrittenBase(): number | null {
    return this.#entries[this.#unwritten]?.base ?? null;
  }

  push(entry: Entry): void {
    share(entry.bytes);
    this.#entries.push(entry);
    this.#sizeBytes += entry.bytes.length;
    this.#unwrittenBytes += entry.bytes.length;
    this.#forget();
  }

  /** The oldest unwritten batches of one segment, up to about `maxBytes` and `maxCount`. */
  nextToWrite(maxBytes: number, maxCount: number): Entry[] {
    const first = this.#entries[this.#unwritten];
    const group: Entry[] = [];
    let size = 0;
    for (let at = this.#unwritten; at < this.#entries.length && group.length < maxCount; at += 1) {
      const entry = this.#entries[at] as Entry;
      if (entry.segment !== first?.segment || (size > 0 && size + entry.bytes.length > maxBytes)) break;
      group.push(entry);
      size += entry.bytes.length;
    }
    return group;
  }

  /** Marks the first `count` unwritten batches as written. */
  written(count: number): void {
    for (let step = 0; step < count; step += 1) {
      this.#unwrittenBytes -= (this.#entries[this.#unwritten] as Entry).bytes.length;
      this.#unwritten += 1;
    }
    if (this.#unwritten >= 2 * FRESH_MAX) this.#pack(this.#unwritten - FRESH_MAX);
    this.#forget();
  }

  #pack(count: number): void {
    for (const entry of this.#entries.splice(0, count)) this.#sizeBytes -= this.#packed.push(entry);
    this.#unwritten -= count;
  }

  /** Drops batches below `first`, which are no longer part of the log. */
  forgetBelow(first: number): void {
    while (this.#hasWritten && this.#oldestEnd <= first) this.#forgetOldest();
  }

  get #hasWritten(): boolean {
    return !this.#packed.isEmpty || this.#unwritten > 0;
  }
  get #oldestEnd(): number {
    return this.#packed.isEmpty ? (this.#entries[0] as Entry).end : this.#packed.oldestEnd;
  }

  #forgetOldest(): void {
    if (this.#packed.isEmpty) {
      this.#sizeBytes -= (this.#entries.shift() as Entry).bytes.length;
      this.#unwritten -= 1;
    } else this.#sizeBytes -= this.#packed.forgetOldest();
  }

  #forget(): void {
    while (this.#sizeBytes > this.#boundBytes && this.#hasWritten) this.#forgetOldest();
  }

  /** Drops all batches from `end` on, written or not. `end` must be the start of a batch. */
  truncate(end: number): void {
    for (let last = this.#entries.at(-1); last && last.base >= end; last = this.#entries.at(-1)) {
      this.#entries.pop();
      this.#sizeBytes -= last.bytes.length;
      if (this.#unwritten > this.#entries.length) this.#unwritten = this.#entries.length;
      else this.#unwrittenBytes -= last.bytes.length;
    }
    this.#sizeBytes -= this.#packed.truncate(end);
  }

  clear(): void {
    this.#packed.clear();
    this.#entries = [];
    this.#unwritten = 0;
    this.#sizeBytes = 0;
    this.#unwrittenBytes = 0;
  }

  /** The batch that holds `offset`, if it is in memory. */
  find(offset: number): Entry | undefined {
    if (offset < this.#packed.end) return this.#packed.find(offset);
    const entry = this.#entries[this.#indexOf(offset)];
    return entry && entry.base <= offset ? entry : undefined;
  }

  /** The first batch with this timestamp or a later one. */
  firstAt(timestampMs: number): Entry | undefined {
    const timestampOf = (at: number): number => (this.#entries[at] as Entry).timestampMs;
    return (
      this.#packed.firstAt(timestampMs) ??
      this.#entries[binarySearch(this.#entries.length, (at) => timestampOf(at) >= timestampMs)]
    );
  }

  /**
   * Batches from the one that holds `offset`, all ending at or below `below`: at least one if there is one, then up to
   * `maxBytes`. Null if `offset` is no longer in memory.
   */
  collect(offset: number, limits: Limits): Buffer[] | null {
    const { base } = this;
    if (base === null || offset < base) return null;
    const batches: Buffer[] = [];
    let size: number | null = 0;
    if (offset < this.#packed.end) size = this.#packed.collect(offset, limits, batches);
    if (size === null) return batches;
    for (let at = this.#indexOf(offset); at < this.#entries.length; at += 1) {
      const { end, bytes } = this.#entries[at] as Entry;
      if (isBeyond(limits, size, end, bytes.length)) break;
      batches.push(bytes);
      size += bytes.length;
    }
    return batches;
  }

  /** Index of the first entry that ends above `offset`. */
  #indexOf(offset: number): number {
    return binarySearch(this.#entries.length, (at) => (this.#entries[at] as Entry).end > offset);
  }
}
