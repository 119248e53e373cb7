// Numbers the different values of a column. It works on bytes, since to make a string of each value takes longer than all the rest.
import { free } from '../../../common/lib/buffers.ts';
import { areSame, ByteView, commonBytes, copy, hashOf } from '../byte-view.ts';

/** Beyond these, no value is added. The size is what a full block may keep of one column (fields-writer.ts). */
const BYTES_MAX = 5 * 1024 * 1024;
const ENTRIES_MAX = 65_000;

/** A key of `sortedEntries` has four bytes of its entry, how many that has left, and its number. These 51 bits fit into a double. */
const KEY_BYTES = 4;
const KEY_SIZES = 8;
const KEY_ENTRIES = 2 ** 16;
/** For fewer keys, the call of the built-in sort costs more than the work. */
const INSERTED_KEYS_MAX = 24;

/** The entries at [from, to) of an order, whose first `depth` bytes are the same. */
interface Run {
  readonly from: number;
  readonly to: number;
  readonly depth: number;
}

function sortKeys(keys: Float64Array, from: number, to: number): void {
  if (to - from > INSERTED_KEYS_MAX) {
    keys.subarray(from, to).sort();
    return;
  }
  for (let next = from + 1; next < to; next += 1) {
    const key = keys[next] as number;
    let at = next;
    for (; at > from && (keys[at - 1] as number) > key; at -= 1) keys[at] = keys[at - 1] as number;
    keys[at] = key;
  }
}

export class Dictionary {
  /** The entries, one after another. */
  entries = new ByteView(Buffer.allocUnsafe(64));
  /** Where each entry begins in `entries`, and where the next one will. */
  readonly starts = [0];
  readonly #hashes: number[] = [];
  /** An open table of entries plus one. */
  #slots = new Uint16Array(8);
  #lastSlot = this.#slots.length - 1;
  /** The entry that was last asked for. Most columns repeat it in the next row. */
  #latest = -1;

  get count(): number {
    return this.#hashes.length;
  }

  get sizeBytes(): number {
    return this.starts[this.count] as number;
  }

  /** The entry of this value, which is added if it is new. -1 if there is no room. */
  entryOf({ view }: ByteView, from: number, to: number): number {
    if (this.#latest < 0 || !this.#equals(this.#latest, view, from, to))
      this.#latest = this.#find(view, from, to);
    return this.#latest;
  }

  #equals(entry: number, view: DataView, from: number, to: number): boolean {
    const start = this.starts[entry] as number;
    return (
      this.starts[entry + 1] === start + to - from && areSame(this.entries.view, start, view, from, to - from)
    );
  }

  #find(view: DataView, from: number, to: number): number {
    const hash = hashOf(view, from, to);
    const slots = this.#slots;
    let slot = hash & this.#lastSlot;
    for (; slots[slot] !== 0; slot = (slot + 1) & this.#lastSlot) {
      const entry = (slots[slot] as number) - 1;
      if (this.#hashes[entry] === hash && this.#equals(entry, view, from, to)) return entry;
    }
    if (this.sizeBytes > BYTES_MAX || this.count === ENTRIES_MAX) return -1;
    this.#append(view, from, to);
    slots[slot] = this.#hashes.push(hash);
    if (2 * this.count > this.#lastSlot + 1) this.#grow();
    return this.count - 1;
  }

  /** Returns the position after the copy. */
  copyEntry(entry: number, target: ByteView, at: number): number {
    const start = this.starts[entry] as number;
    const size = (this.starts[entry + 1] as number) - start;
    copy(this.entries.view, start, target.view, at, size);
    return at + size;
  }

  /** The entries in the order of their bytes. It sorts by the first four, and then each run of equal keys by the next four. */
  sortedEntries(): Uint16Array {
    const { count } = this;
    const order = new Uint16Array(count);
    for (let entry = 0; entry < count; entry += 1) order[entry] = entry;
    const keys = new Float64Array(count);
    const runs = count > 1 ? [{ from: 0, to: count, depth: 0 }] : [];
    for (let run = runs.pop(); run !== undefined; run = runs.pop()) this.#sortRun(run, order, keys, runs);
    return order;
  }

  /** Adds the runs that are left within it to `runs`. */
  #sortRun(run: Run, order: Uint16Array, keys: Float64Array, runs: Run[]): void {
    const { from, to } = run;
    const depth = this.#commonBytes(order, run);
    for (let at = from; at < to; at += 1) keys[at] = this.#keyOf(order[at] as number, depth);
    sortKeys(keys, from, to);
    for (let at = from; at < to;) {
      const first = at;
      const base = KEY_ENTRIES * Math.floor((keys[at] as number) / KEY_ENTRIES);
      for (; at < to && (keys[at] as number) - base < KEY_ENTRIES; at += 1)
        order[at] = (keys[at] as number) - base;
      if (at - first > 1) runs.push({ from: first, to: at, depth: depth + KEY_BYTES });
    }
  }

  /** How many bytes the entries of a run begin with alike, in steps of four. */
  #commonBytes(order: Uint16Array, { from, to, depth }: Run): number {
    const { starts } = this;
    const { view } = this.entries;
    const first = starts[order[from] as number] as number;
    let common = (starts[(order[from] as number) + 1] as number) - first;
    for (let at = from + 1; at < to && common > depth; at += 1) {
      const start = starts[order[at] as number] as number;
      const most = Math.min(common, (starts[(order[at] as number) + 1] as number) - start);
      common = depth + commonBytes(view, first + depth, start + depth, most - depth);
    }
    return common;
  }

  #keyOf(entry: number, depth: number): number {
    const { view } = this.entries;
    const start = (this.starts[entry] as number) + depth;
    const size = Math.min(KEY_BYTES, (this.starts[entry + 1] as number) - start);
    let bytes = 0;
    for (let at = 0; at < size; at += 1) bytes |= view.getUint8(start + at) << (24 - 8 * at);
    return ((bytes >>> 0) * KEY_SIZES + size) * KEY_ENTRIES + entry;
  }

  #append(view: DataView, from: number, to: number): void {
    const start = this.sizeBytes;
    const end = start + to - from;
    if (end > this.entries.size) {
      const larger = Buffer.allocUnsafe(2 * end);
      larger.set(this.entries.bytes);
      free(this.entries.bytes);
      this.entries = new ByteView(larger);
    }
    copy(view, from, this.entries.view, start, to - from);
    this.starts.push(end);
  }

  #grow(): void {
    const slots = new Uint16Array(4 * this.#slots.length);
    const lastSlot = slots.length - 1;
    for (let entry = 0; entry < this.count; entry += 1) {
      let slot = (this.#hashes[entry] as number) & lastSlot;
      while (slots[slot] !== 0) slot = (slot + 1) & lastSlot;
      slots[slot] = entry + 1;
    }
    this.#slots = slots;
    this.#lastSlot = lastSlot;
  }
}
