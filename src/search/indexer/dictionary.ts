// Numbers the different values of a column. It works on bytes, since to make a string of each value takes longer than all the rest.
import { areSame, ByteView, hashOf } from '../byte-view.ts';

/** Beyond these, no value is added. */
const BYTES_MAX = 2 * 1024 * 1024;
const ENTRIES_MAX = 65_000;

export class Dictionary {
  /** The entries, one after another. */
  entries = new ByteView(Buffer.allocUnsafe(64));
  /** Of each entry in `entries`, and of the next one. */
  readonly starts = [0];
  readonly #hashes: number[] = [];
  /** An open table of entries plus one. */
  #slots = new Uint16Array(8);
  #lastSlot = this.#slots.length - 1;

  get count(): number {
    return this.#hashes.length;
  }

  get sizeBytes(): number {
    return this.starts[this.count] as number;
  }

  /** The entry of this value, which is added if it is new. -1 if there is no room. */
  entryOf(source: ByteView, from: number, to: number): number {
    const hash = hashOf(source.view, from, to);
    const slots = this.#slots;
    let slot = hash & this.#lastSlot;
    for (; slots[slot] !== 0; slot = (slot + 1) & this.#lastSlot) {
      const entry = (slots[slot] as number) - 1;
      const start = this.starts[entry] as number;
      const mayBeSame = this.#hashes[entry] === hash && this.starts[entry + 1] === start + to - from;
      if (mayBeSame && areSame(this.entries.view, start, source.view, from, to - from)) return entry;
    }
    if (this.sizeBytes > BYTES_MAX || this.count === ENTRIES_MAX) return -1;
    this.#append(source.bytes, from, to);
    slots[slot] = this.#hashes.push(hash);
    if (2 * this.count > slots.length) this.#grow();
    return this.count - 1;
  }

  /** A character for each byte. */
  get texts(): string[] {
    const all = this.entries.bytes.toString('latin1', 0, this.sizeBytes);
    return Array.from({ length: this.count }, (_, entry) =>
      all.slice(this.starts[entry], this.starts[entry + 1]),
    );
  }

  #append(bytes: Uint8Array, from: number, to: number): void {
    const shift = this.sizeBytes - from;
    if (to + shift > this.entries.bytes.length)
      this.entries = new ByteView(Buffer.concat([this.entries.bytes], 2 * (to + shift)));
    const own = this.entries.bytes;
    for (let at = from; at < to; at += 1) own[at + shift] = bytes[at] as number;
    this.starts.push(to + shift);
  }

  #grow(): void {
    const slots = new Uint16Array(4 * this.#slots.length);
    for (let entry = 0; entry < this.count; entry += 1) {
      let slot = (this.#hashes[entry] as number) & (slots.length - 1);
      while (slots[slot] !== 0) slot = (slot + 1) & (slots.length - 1);
      slots[slot] = entry + 1;
    }
    this.#slots = slots;
    this.#lastSlot = slots.length - 1;
  }
}
