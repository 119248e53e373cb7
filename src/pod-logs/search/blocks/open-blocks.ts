// Keeps blocks decoded between the scans of the trouble list. To decode the same columns, times and dictionaries again, and to collect
// them as garbage, costs more than a scan for one workload's rows.
import { type Block, OpenBlock } from './block.ts';

export class OpenBlocks {
  readonly #maxBytes: number;
  /** The least recently used first. */
  readonly #kept = new Map<Block, { block: OpenBlock; user: object; sizeBytes: number }>();
  #sizeBytes = 0;

  constructor(maxBytes: number) {
    this.#maxBytes = maxBytes;
  }

  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /**
   * No file stays open. The blocks of the same `user` do not give way, or scans of more blocks than fit would evict each before its
   * next use. A block is not kept if its file may change: when `work` throws, or if it is archived and so fetched in parts.
   */
  use<Result>(head: Block, user: object, work: (block: OpenBlock) => Result): Result {
    using block = this.#kept.get(head)?.block ?? new OpenBlock(head);
    this.#delete(head);
    const result = work(block);
    const { sizeBytes } = block;
    if (head.key !== undefined || sizeBytes > this.#maxBytes) return result;
    for (const [other, entry] of this.#kept) {
      if (this.#sizeBytes + sizeBytes <= this.#maxBytes) break;
      if (entry.user === user) return result;
      this.#delete(other);
    }
    this.#kept.set(head, { block, user, sizeBytes });
    this.#sizeBytes += sizeBytes;
    return result;
  }

  #delete(head: Block): void {
    this.#sizeBytes -= this.#kept.get(head)?.sizeBytes ?? 0;
    this.#kept.delete(head);
  }

  clear(): void {
    this.#kept.clear();
    this.#sizeBytes = 0;
  }
}

/** All lists share it. The end of any list clears it. */
export const openBlocks = new OpenBlocks(16 * 1024 * 1024);
