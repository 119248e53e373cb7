// Keeps what was decoded of the blocks that searches have used last. It holds nothing that depends on a query.

/** An entry that was used so recently does not give way. Otherwise a search of more blocks than fit would evict each before its next use. */
const RECENT_MS = 60_000;

interface Entry<Value> {
  readonly value: Value;
  readonly sizeBytes: number;
  usedMs: number;
}

const caches: BlockCache<unknown>[] = [];

/** For when memory is short. */
export function trimBlockCaches(): void {
  for (const cache of caches) cache.trim();
}

/** By the head of a block, which is a new object whenever its records change. */
export class BlockCache<Value> {
  maxBytes: number;
  /** The least recently used first. */
  readonly #entries = new Map<object, Entry<Value>>();
  #sizeBytes = 0;

  constructor(maxBytes: number) {
    this.maxBytes = maxBytes;
    caches.push(this);
  }

  get(head: object): Value | undefined {
    const entry = this.#entries.get(head);
    if (entry === undefined) return undefined;
    entry.usedMs = performance.now();
    this.#entries.delete(head);
    this.#entries.set(head, entry);
    return entry.value;
  }

  /** Returns the value, which is kept only if there is room. */
  set(head: object, value: Value, sizeBytes: number): Value {
    const usedMs = performance.now();
    this.#delete(head);
    while (this.#sizeBytes + sizeBytes > this.maxBytes) {
      const [oldest] = this.#entries;
      if (oldest === undefined || oldest[1].usedMs > usedMs - RECENT_MS) return value;
      this.#delete(oldest[0]);
    }
    this.#entries.set(head, { value, sizeBytes, usedMs });
    this.#sizeBytes += sizeBytes;
    return value;
  }

  #delete(head: object): void {
    this.#sizeBytes -= this.#entries.get(head)?.sizeBytes ?? 0;
    this.#entries.delete(head);
  }

  trim(): void {
    for (const [head, { usedMs }] of this.#entries)
      if (usedMs < performance.now() - RECENT_MS) this.#delete(head);
  }
}
