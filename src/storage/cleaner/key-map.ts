// The last offset of each key, in 20 bytes per slot whatever the key's size. Keys count as equal if 128 bits of their SHA-256 are: a
// collision would lose a value, so a weaker hash will not do.

import { hash } from 'node:crypto';

const DIGEST_WORDS = 4;
/** The digest, and the offset above `base` plus 1. That is 0 in a free slot. */
const SLOT_WORDS = DIGEST_WORDS + 1;
const LOAD_MAX = 0.75;
const SPAN_MAX = 2 ** 32 - 1;

export class KeyMap {
  readonly #words: Uint32Array;
  readonly #slots: number;
  readonly #base: number;
  readonly #digest = new Uint32Array(DIGEST_WORDS);
  #room: number;

  /** For up to `keysMax` keys at offsets from `base` on. */
  constructor(keysMax: number, base: number) {
    this.#slots = Math.ceil(keysMax / LOAD_MAX) + 1;
    this.#words = new Uint32Array(this.#slots * SLOT_WORDS);
    this.#room = keysMax;
    this.#base = base;
  }

  /** Returns false, with nothing changed, if the map has no room for it. */
  set(key: Buffer, offset: number): boolean {
    const at = this.#slotOf(key);
    const isNew = this.#words[at + DIGEST_WORDS] === 0;
    if ((isNew && this.#room === 0) || offset - this.#base >= SPAN_MAX) return false;
    if (isNew) this.#room -= 1;
    this.#words.set(this.#digest, at);
    this.#words[at + DIGEST_WORDS] = offset - this.#base + 1;
    return true;
  }

  /** -1 for an unknown key. */
  get(key: Buffer): number {
    const stored = this.#words[this.#slotOf(key) + DIGEST_WORDS] as number;
    return stored === 0 ? -1 : this.#base + stored - 1;
  }

  /** The index of the key's slot, or of the free one that it would get. Leaves its digest in `#digest`. */
  #slotOf(key: Buffer): number {
    const words = this.#words;
    const digest = this.#digest;
    // A short text costs less than a buffer.
    const text = hash('sha256', key, 'binary');
    for (let byte = 0; byte < DIGEST_WORDS * 4; byte += 1)
      digest[byte >> 2] = ((digest[byte >> 2] as number) << 8) | text.charCodeAt(byte);
    for (let slot = (digest[0] as number) % this.#slots; ; slot = (slot + 1) % this.#slots) {
      const at = slot * SLOT_WORDS;
      if (words[at + DIGEST_WORDS] === 0) return at;
      let same = 0;
      while (same < DIGEST_WORDS && words[at + same] === digest[same]) same += 1;
      if (same === DIGEST_WORDS) return at;
    }
  }
}
