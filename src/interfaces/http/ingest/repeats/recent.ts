/** A bounded map that forgets in two generations: an entry stays until at least half of `maxBytes` was set after it. */
export class Recent<Value> {
  readonly #maxBytes: number;
  readonly #sizeOf: (value: Value) => number;
  #young = new Map<string, Value>();
  #old = new Map<string, Value>();
  #youngBytes = 0;

  /** `sizeOf` estimates the memory of an entry, and must not change while the value is in the map. */
  constructor(maxBytes: number, sizeOf: (value: Value) => number) {
    this.#maxBytes = maxBytes;
    this.#sizeOf = sizeOf;
  }

  get(key: string): Value | undefined {
    return this.#young.get(key) ?? this.#old.get(key);
  }

  set(key: string, value: Value): void {
    const former = this.#young.get(key);
    this.#youngBytes += this.#sizeOf(value) - (former === undefined ? 0 : this.#sizeOf(former));
    this.#young.set(key, value);
    if (this.#youngBytes < this.#maxBytes / 2) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#youngBytes = 0;
  }
}
