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
  zipf<T>(from: readonly T[]): T {
    return from[Math.floor((from.length + 1) ** (this.below(2 ** 24) / 2 ** 24)) - 1] as T;
  }

  /** Eight digits. */
  hex(): string {
    return this.below(2 ** 32)
      .toString(16)
      .padStart(8, '0');
  }

  /** A whole number from `low` to `high`, both included. */
  whole(low: number, high: number): number {
    return low + Math.floor(this.next() * (high - low + 1));
  }

  /** From `low` to `high`, mostly near `low`. */
  skewed(low: number, high: number): number {
    return low + (high - low) * this.next() ** 4;
  }

  /** Each choice with a chance in proportion to its weight. */
  weighted<T>(choices: readonly (readonly [weight: number, T])[]): T {
    let at = this.next() * choices.reduce((sum, [weight]) => sum + weight, 0);
    const found = choices.find(([weight]) => {
      at -= weight;
      return at < 0;
    });
    return (found ?? choices[0]!)[1];
  }

  uuid(): string {
    const hex = (): string => this.whole(0, 0xffff).toString(16).padStart(4, '0');
    return `${hex()}${hex()}-${hex()}-4${hex().slice(1)}-8${hex().slice(1)}-${hex()}${hex()}${hex()}`;
  }

  bytes(size: number): Buffer {
    return Buffer.from(Array.from({ length: size }, () => this.below(256)));
  }
}
