// A consumer that catches up asks for the next batches only when it has processed the last ones. Reading them meanwhile
// saves it the wait for the file. Committed batches never change, so what was read ahead stays valid.
import type { Clock } from '../../common/lib/clock.ts';

/** Bounds the memory. Further consumers are served without reading ahead. */
const READS_MAX = 8;
const KEEP_MS = 1000;

interface Partition {
  readonly topicId: string;
  readonly index: number;
  readonly sinceMs?: number;
  readonly offsets: { readonly first: number; readonly commit: number };
  readBatches(offset: number, maxBytes: number): Promise<readonly Buffer[]>;
}

const keyOf = ({ topicId, index, sinceMs }: Partition, offset: number, maxBytes: number): string =>
  `${topicId} ${index} ${sinceMs} ${offset} ${maxBytes}`;

/** A timer that does not keep the process running. */
function inBackground(ms: number, run: () => void): () => void {
  const timer = setTimeout(run, ms).unref();
  return () => clearTimeout(timer);
}

export class ReadAhead {
  readonly #reads = new Map<
    string,
    { batches: Promise<readonly Buffer[] | null>; cancelExpiry: () => void }
  >();
  readonly #after: Clock['after'];

  constructor(after: Clock['after'] = inBackground) {
    this.#after = after;
  }

  /** Begins a read that is expected soon. */
  begin(partition: Partition, offset: number, maxBytes: number): void {
    const key = keyOf(partition, offset, maxBytes);
    if (offset >= partition.offsets.commit || this.#reads.size === READS_MAX || this.#reads.has(key)) return;
    this.#reads.set(key, {
      // After a failure `read` tries again, and reports the error.
      batches: partition.readBatches(offset, maxBytes).catch(() => null),
      cancelExpiry: this.#after(KEEP_MS, () => this.#reads.delete(key)),
    });
  }

  /** As `partition.readBatches`. */
  async read(partition: Partition, offset: number, maxBytes: number): Promise<readonly Buffer[]> {
    const key = keyOf(partition, offset, maxBytes);
    const begun = this.#reads.get(key);
    this.#reads.delete(key);
    begun?.cancelExpiry();
    // Retention may have deleted the records since.
    const batches = begun && offset >= partition.offsets.first ? await begun.batches : null;
    // Lines that the reader may see can have followed the hidden ones.
    return batches?.length ? batches : partition.readBatches(offset, maxBytes);
  }
}
