// Random numbers that can be replayed from a seed: mulberry32, which is short and good enough to generate
// test cases.

/** Tests are the same on every run, unless `SEED` in the environment asks for other cases. */
export const SEED = Number(process.env.SEED ?? 1);

export class Random {
  readonly seed: number;
  #state: number;

  constructor(seed: number) {
    this.seed = seed >>> 0;
    this.#state = this.seed;
  }

  /** In [0, 1). */
  next(): number {
    this.#state = (this.#state + 0x6d2b79f5) >>> 0;
    let mixed = this.#state;
    mixed = Math.imul(mixed ^ (mixed >>> 15), mixed | 1);
    mixed ^= mixed + Math.imul(mixed ^ (mixed >>> 7), mixed | 61);
    return ((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32;
  }

  /** An integer from 0 to `below` - 1. */
  below(below: number): number {
    return Math.floor(this.next() * below);
  }

  chance(probability: number): boolean {
    return this.next() < probability;
  }

  pick<T>(from: readonly T[]): T {
    const picked = from[this.below(from.length)];
    if (picked === undefined) throw new RangeError('nothing to pick from');
    return picked;
  }

  /** Prefers the first items, as Zipf's law does, and reaches all. */
  skewed<T>(from: readonly T[]): T {
    return from[Math.floor((from.length + 1) ** (this.below(2 ** 24) / 2 ** 24)) - 1] as T;
  }

  /** Eight digits. */
  hex(): string {
    return this.below(2 ** 32)
      .toString(16)
      .padStart(8, '0');
  }

  bytes(size: number): Buffer {
    return Buffer.from(Array.from({ length: size }, () => this.below(256)));
  }
}
