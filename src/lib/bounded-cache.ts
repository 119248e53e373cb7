// A cache of values that are cheap to make again. It is emptied when it is full, so a hit needs no bookkeeping.

export class BoundedCache<Value> {
  readonly #maxBytes: number;
  readonly #values = new Map<string, Value>();
  #sizeBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get(key: string): Value | undefined {
    return this.#values.get(key);
  }

  /** Returns the value. `sizeBytes` estimates its memory with that of the key. One that would displace many others is not kept. */
  set(key: string, value: Value, sizeBytes: number): Value {
    if (sizeBytes > this.#maxBytes / 16) return value;
    if (this.#sizeBytes + sizeBytes > this.#maxBytes) {
      this.#values.clear();
      this.#sizeBytes = 0;
    }
    this.#sizeBytes += sizeBytes;
    this.#values.set(key, value);
    return value;
  }
}
