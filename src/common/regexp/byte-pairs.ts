// The pairs of neighbouring bytes that a match can have. A match of n bytes has n - 1 pairs, so a search for it needs to look at only one
// pair in so many. V8's expressions and an automaton take several times as long, since each of their steps waits for the one before.

export const PAIRS_BYTES = 8192;

export class BytePairs {
  /** No match is shorter. At least 2. */
  readonly matchBytes: number;
  /** A bit for each pair. */
  readonly #bits = new Int32Array(PAIRS_BYTES / 4);
  size = 0;

  constructor(matchBytes: number) {
    this.matchBytes = matchBytes;
  }

  /** Each of `firsts` may come before each of `seconds`. */
  add(firsts: readonly number[], seconds: readonly number[]): void {
    for (const first of firsts)
      for (const second of seconds) {
        if (!isSet(this.#bits, first, second)) this.size += 1;
        (this.#bits[(first << 3) | (second >> 5)] as number) |= 1 << second;
      }
  }

  /** For the bytes at `at` and after it. */
  hasAt(bytes: Uint8Array, at: number): boolean {
    return isSet(this.#bits, bytes[at] as number, bytes[at + 1] as number);
  }

  /** The position of a pair in [from, to), or -1 if no match is there. A match that begins before that pair contains it. */
  find(bytes: Uint8Array, from: number, to: number): number {
    const bits = this.#bits;
    const stride = this.matchBytes - 1;
    for (let at = from + stride; at < to; at += stride)
      if (isSet(bits, bytes[at - 1] as number, bytes[at] as number)) return at - 1;
    return -1;
  }
}

/** A shift takes only the low five bits of its count. */
const isSet = (bits: Int32Array, first: number, second: number): boolean =>
  (((bits[(first << 3) | (second >> 5)] as number) >>> second) & 1) === 1;
