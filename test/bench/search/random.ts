// Mulberry32, so that the same lines are written each time.
export class Random {
  #state = 1;

  below(count: number): number {
    this.#state = (this.#state + 0x6d2b79f5) | 0;
    let mixed = Math.imul(this.#state ^ (this.#state >>> 15), 1 | this.#state);
    mixed = (mixed + Math.imul(mixed ^ (mixed >>> 7), 61 | mixed)) ^ mixed;
    return Math.floor((((mixed ^ (mixed >>> 14)) >>> 0) / 2 ** 32) * count);
  }

  pick<Item>(list: readonly Item[]): Item {
    return list[this.below(list.length)] as Item;
  }

  /** Prefers the first items, as Zipf's law does, and reaches all. */
  skewed<Item>(list: readonly Item[]): Item {
    return list[Math.floor((list.length + 1) ** (this.below(2 ** 24) / 2 ** 24)) - 1] as Item;
  }

  /** Eight digits. */
  hex(): string {
    return this.below(2 ** 32)
      .toString(16)
      .padStart(8, '0');
  }
}
