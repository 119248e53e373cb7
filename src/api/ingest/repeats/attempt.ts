// One attempt to store a collector's request. It decides which records the log has already, and gives the others their receipts.
import type { OfferedBatch, PartitionLog } from '../../../service/index.ts';
import type { Container } from './container.ts';
import { type InheritedLines, sourceOf } from './inherited.ts';
import { type InLog, Overlap, type Reading, type TimedText } from './overlap.ts';
import { type InheritedReceipts, type RequestId, readReceipt, writeReceipt } from './receipts.ts';

/** Takes the records for one partition, in the request's order. `index` counts all records of the request. */
export interface RepeatFilter {
  /** Whether a container's line must go through `newPartOf`. `reading` is null if a single reader sends it. */
  compares(reading: Reading | null): boolean;
  /** Null, or what must be awaited before `newPartOf`. */
  preparation(text: TimedText, reading: Reading | null): (() => Promise<void>) | null;
  newPartOf(index: number, text: TimedText, reading: Reading | null, container: Container): TimedText | null;
  /** For any other record. */
  isNew(index: number): boolean;
}

interface AttemptParts {
  readonly id: RequestId;
  /** The only one in which its decisions hold. */
  readonly epoch: number;
  /** False if no earlier attempt of the request can be in the log. */
  readonly mayBeStored: boolean;
  /** The `firstCopies` of this leader's last attempt of the request that offered batches. */
  readonly offeredBefore: ReadonlySet<number>;
  /** False if both readers' copies are stored. */
  readonly comparesLines: boolean;
  readonly inherited: InheritedLines;
  readonly receipts: InheritedReceipts;
  readonly overlapOf: (run: string) => Overlap | undefined;
}

export class Attempt {
  /** The changed copies, by run. */
  readonly overlaps = new Map<string, Overlap>();
  /** The indexes of the records of two readers that this leader stores, in this attempt or an earlier one. */
  readonly firstCopies: number[] = [];
  /** Whether its batches may have reached the log. */
  hasOffered = false;
  readonly parts: AttemptParts;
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

  overlapOf(run: string): Overlap {
    let overlap = this.overlaps.get(run);
    if (overlap === undefined) {
      overlap = new Overlap(this.parts.overlapOf(run));
      this.overlaps.set(run, overlap);
    }
    return overlap;
  }

  /**
   * Returns the batches in the order for the log. Those of `main` come last: the next leader may send further namespaces there, so its
   * receipt must hold for their records too.
   */
  withReceipts<Batch extends OfferedBatch & { readonly log: PartitionLog }>(
    batches: readonly Batch[],
    main: PartitionLog,
  ): Batch[] {
    this.hasOffered = true;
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
  /** The indexes of the records that have passed. One that is then rejected for its size makes the receipts too low, which is safe. */
  readonly #passed: number[] = [];
  #batched = 0;

  constructor(attempt: Attempt, log: PartitionLog) {
    this.#attempt = attempt;
    this.#log = log;
    this.#storedBelow = attempt.parts.mayBeStored ? readReceipt(log, attempt.parts.id) : 0;
    if (this.#storedBelow > 0) this.#probablyStoredBelow = 0;
  }

  isNew(index: number): boolean {
    if (index < this.#storedBelow) return false;
    this.#passed.push(index);
    return true;
  }

  compares(reading: Reading | null): boolean {
    return reading !== null || this.#probablyStoredBelow !== 0;
  }

  preparation(text: TimedText, reading: Reading | null): (() => Promise<void>) | null {
    const { inherited, receipts, id } = this.#attempt.parts;
    const log = this.#log;
    if (this.#probablyStoredBelow === null && !receipts.covers(log, text.timeMs))
      return async () => {
        await receipts.load(log, text.timeMs);
        await this.preparation(text, reading)?.();
      };
    this.#probablyStoredBelow ??= receipts.read(log, id);
    if (!this.compares(reading) || inherited.covers(log, text.timeMs)) return null;
    return () => inherited.load(log, text.timeMs);
  }

  newPartOf(index: number, text: TimedText, reading: Reading | null, container: Container): TimedText | null {
    const inLog = this.#inLog(index, text, reading, container);
    const isPaired = reading !== null && this.#attempt.parts.comparesLines;
    const part = isPaired ? this.#attempt.overlapOf(container.run).newPartOf(text, reading, inLog) : text;
    if (part === null || inLog === 'settled') return null;
    if (isPaired) this.#attempt.firstCopies.push(index);
    return this.isNew(index) ? part : null;
  }

  #inLog(index: number, text: TimedText, reading: Reading | null, container: Container): InLog {
    const { offeredBefore, inherited, id } = this.#attempt.parts;
    // What a failed attempt has stored is noted only now, because the other reader's copy may still come.
    if (index < this.#storedBelow) return offeredBefore.has(index) ? 'nothing' : 'settled';
    const source = sourceOf(id.sender, container.crc);
    if (index < (this.#probablyStoredBelow ?? 0) && inherited.hasEqual(this.#log, source, text))
      return 'settled';
    return reading !== null && inherited.hasOne(this.#log, source, reading, text) ? 'inherited' : 'nothing';
  }

  /** Returns the index of the first record that follows the next batch, or Infinity. */
  advance(count: number): number {
    this.#batched += count;
    return this.#passed[this.#batched] ?? Infinity;
  }
}
