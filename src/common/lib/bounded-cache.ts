// Caches of values that are cheap to make again.

/** Computes a result once for each object, and keeps it as long as that object lives. */
export function remembered<Key extends object, Result>(compute: (key: Key) => Result): (key: Key) => Result {
  const results = new WeakMap<Key, Result>();
  return (key) => {
    const known = results.get(key);
    if (known !== undefined) return known;
    const result = compute(key);
    results.set(key, result);
    return result;
  };
}

/** The same for each text. The caller bounds their number. */
export function memoized<Result>(compute: (key: string) => Result): (key: string) => Result {
  const results = new Map<string, Result>();
  return (key) => results.get(key) ?? (results.set(key, compute(key)).get(key) as Result);
}

/** It is emptied when it is full, so a hit needs no bookkeeping. */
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
