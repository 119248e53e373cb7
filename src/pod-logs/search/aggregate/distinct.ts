// Counts different values by their 53-bit hashes. Beyond its capacity, a set keeps only the hashes in the lower half of its range, as
// often as needed, and scales its size up (Wegman's adaptive sampling). The result does not depend on the order of the values, and the
// union of two sets is the set of all their values. Hashes can collide: one in two million counts of 100,000 values is too low.
import { SEARCH_PARAMETERS } from '../../../common/contract/search.ts';

const HASHES = 2 ** 53;
/** A table with linear probing gets slow if it is fuller. */
const LOAD_MAX = 0.8;
const SLOTS_MIN = 8;
/** The reported error is this many standard deviations, which 99.7% of estimates stay within. */
const DEVIATIONS = 3;

export const CAPACITY = { max: SEARCH_PARAMETERS.distinct.exact, min: 150 } as const;

/** The final mix of MurmurHash3. */
function mixed(hash: number): number {
  const first = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  const second = Math.imul(first ^ (first >>> 13), 0xc2b2ae35);
  return second ^ (second >>> 16);
}

/** Above 0 and below HASHES. A column stores a lone surrogate as U+FFFD, so the hash does the same. */
export function hashOf(value: string): number {
  const text = value.toWellFormed();
  let low = text.length;
  let high = 0x9e3779b9 | 0;
  for (let at = 0; at < text.length; at += 1) {
    low = Math.imul(low ^ text.charCodeAt(at), 0xcc9e2d51);
    high = Math.imul(high ^ (low >>> 15) ^ (low << 17), 0x1b873593);
    low ^= high >>> 13;
  }
  const lower = mixed(low ^ mixed(high));
  return (mixed(high ^ lower) >>> 11) * 2 ** 32 + (lower >>> 0) || 1;
}

let tables = 0;

export class Distinct {
  /** An empty slot is 0. */
  #slots = new Float64Array(SLOTS_MIN);
  /** Each table has its own order. If two shared one, copying between them would fill long runs of slots. */
  readonly #multiplier = mixed(++tables) | 1;
  #size = 0;
  /** Only lower hashes are kept. */
  #below = HASHES;

  get sizeBytes(): number {
    return this.#slots.byteLength;
  }

  get count(): number {
    return this.#size * (HASHES / this.#below);
  }

  /** Relative to `count`, and 0 if that is exact. */
  get error(): number {
    const variance = (1 - this.#below / HASHES) / Math.max(1, this.#size);
    return Math.ceil(1000 * DEVIATIONS * Math.sqrt(variance)) / 1000;
  }

  add(hash: number, capacity: number): void {
    if (hash >= this.#below || !this.#insert(hash)) return;
    if (this.#size > capacity) this.limitTo(capacity);
    else if (this.#size > LOAD_MAX * this.#slots.length) this.#rebuild(this.#size);
  }

  merge(other: Distinct): void {
    if (other.#below < this.#below) {
      this.#below = other.#below;
      this.#rebuild(this.#size);
    }
    for (const hash of other.#slots) if (hash !== 0) this.add(hash, CAPACITY.max);
  }

  limitTo(capacity: number): void {
    while (this.#size > capacity) {
      this.#below /= 2;
      this.#rebuild(this.#slots.reduce((kept, hash) => kept + Number(hash !== 0 && hash < this.#below), 0));
    }
  }

  /** False if the table has it already. */
  #insert(hash: number): boolean {
    const slots = this.#slots;
    const last = slots.length - 1;
    let slot = Math.imul(hash, this.#multiplier) >>> Math.clz32(last);
    for (; slots[slot] !== 0; slot = (slot + 1) & last) if (slots[slot] === hash) return false;
    slots[slot] = hash;
    this.#size += 1;
    return true;
  }

  /** Moves the hashes that are kept to the smallest table with room for `size`. */
  #rebuild(size: number): void {
    const former = this.#slots;
    this.#slots = new Float64Array(Math.max(SLOTS_MIN, 2 ** Math.ceil(Math.log2(size / LOAD_MAX))));
    this.#size = 0;
    for (const hash of former) if (hash !== 0 && hash < this.#below) this.#insert(hash);
  }
}
