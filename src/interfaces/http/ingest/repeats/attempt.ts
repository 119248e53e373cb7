// One attempt to store a sender's request. It decides which records the log has already, and gives the others their receipts.
import type { OfferedBatch, PartitionLog } from '../../../../storage/operations/index.ts';
import { type InheritedLines, sourceOf } from './inherited.ts';
import {
  type InheritedReceipts,
  type Receipt,
  type RequestId,
  readReceipt,
  writeReceipt,
} from './receipts.ts';
import type { TimedText } from './signature.ts';

/**
 * Takes the records for one partition, in the request's order. `index` counts all records of the request. A record that is new must be
 * added to a batch, because the receipts count on that.
 */
export interface RepeatFilter {
  /** Whether a record with a time must go through `isNewLine`. */
  readonly compares: boolean;
  /** Null, or what must be awaited before `isNewLine`. */
  preparation(text: TimedText): (() => Promise<void>) | null;
  isNewLine(index: number, text: TimedText, containerCrc: number): boolean;
  /** For any other record. */
  isNew(index: number): boolean;
  /** For a record without a time. If its sender has no name, an equal request is then a new one. */
  noteUntimed(): void;
}

interface AttemptParts {
  readonly id: RequestId;
  /** The only one in which its decisions hold. */
  readonly epoch: number;
  /** The receipt of an earlier attempt, if one is known without reading the log. */
  readonly receiptIn: (log: PartitionLog) => Receipt | null;
  /** Only if the sender has no name. Gets the partitions that have taken batches with receipts, while these are their last ones. */
  readonly onProposed?: (logs: readonly PartitionLog[]) => void;
  readonly inherited: InheritedLines;
  readonly receipts: InheritedReceipts;
}

type PlacedBatch = OfferedBatch & { readonly log: PartitionLog };

export class Attempt {
  readonly parts: AttemptParts;
  hasUntimed = false;
  readonly #filters = new Map<PartitionLog, PartitionFilter>();

  constructor(parts: AttemptParts) {
    this.parts = parts;
  }

  filterOf(log: PartitionLog): PartitionFilter {
    let filter = this.#filters.get(log);
    if (filter === undefined) {
      filter = new PartitionFilter(this, log);
      this.#filters.set(log, filter);
    }
    return filter;
  }

  /** Hands the batches with their receipts to `store`, which must propose them before it returns. */
  propose<Batch extends PlacedBatch, Result>(
    batches: readonly Batch[],
    main: PartitionLog,
    store: (batches: readonly Batch[]) => Result,
  ): Result {
    const { onProposed } = this.parts;
    if (onProposed === undefined) return store(this.#withReceipts(batches, main));
    if (this.hasUntimed) {
      onProposed([]);
      return store(batches);
    }
    const logs = [...this.#filters.keys()];
    const ends = logs.map((log) => log.offsets.end);
    const result = store(this.#withReceipts(batches, main));
    // A partition that has taken no batch may be deleted, or end with another request's receipt.
    onProposed(logs.filter((log, at) => log.offsets.end !== ends[at]));
    return result;
  }

  /**
   * Returns the batches in the order for the log. Those of `main` come last: the next leader may send further namespaces there, so its
   * receipt must hold for their records too.
   */
  #withReceipts<Batch extends PlacedBatch>(batches: readonly Batch[], main: PartitionLog): Batch[] {
    for (const batch of batches)
      writeReceipt(batch, this.parts.id, this.filterOf(batch.log).advance(batch.count));
    return [...batches.filter(({ log }) => log !== main), ...batches.filter(({ log }) => log === main)];
  }
}

class PartitionFilter implements RepeatFilter {
  readonly #attempt: Attempt;
  readonly #log: PartitionLog;
  /** From the sender's last receipt. */
  readonly #storedBelow: number;
  /** From an older receipt. Null until the first line's time has told where to look for one. */
  #probablyStoredBelow: number | null = null;
  /** The indexes of the new records. */
  readonly #passed: number[] = [];
  #batched = 0;

  constructor(attempt: Attempt, log: PartitionLog) {
    this.#attempt = attempt;
    this.#log = log;
    this.#storedBelow = readReceipt(log, attempt.parts.receiptIn(log));
    if (this.#storedBelow > 0) this.#probablyStoredBelow = 0;
  }

  isNew(index: number): boolean {
    if (index < this.#storedBelow) return false;
    this.#passed.push(index);
    return true;
  }

  noteUntimed(): void {
    this.#attempt.hasUntimed = true;
  }

  get compares(): boolean {
    return this.#probablyStoredBelow !== 0;
  }

  preparation(text: TimedText): (() => Promise<void>) | null {
    const { inherited, receipts, id } = this.#attempt.parts;
    const log = this.#log;
    // The time tells how far back the log is read, and a sender may give any.
    const timeMs = Math.min(text.timeMs, Date.now());
    if (this.#probablyStoredBelow === null && !receipts.covers(log, timeMs))
      return async () => {
        await receipts.load(log, timeMs);
        await this.preparation(text)?.();
      };
    this.#probablyStoredBelow ??= receipts.read(log, id);
    if (!this.compares || inherited.covers(log, timeMs)) return null;
    return () => inherited.load(log, timeMs);
  }

  isNewLine(index: number, text: TimedText, containerCrc: number): boolean {
    const { inherited, id } = this.#attempt.parts;
    const mayBeStored = index < (this.#probablyStoredBelow ?? 0);
    if (mayBeStored && inherited.hasEqual(this.#log, sourceOf(id.sender, containerCrc), text)) return false;
    return this.isNew(index);
  }

  /** Returns the index of the first record that follows the next batch, or Infinity. */
  advance(count: number): number {
    this.#batched += count;
    return this.#passed[this.#batched] ?? Infinity;
  }
}
