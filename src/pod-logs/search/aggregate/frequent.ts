// The most frequent values of one field.
import type { SearchValues } from '../../../common/contract/search.ts';
import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { type Entry, readerOf } from '../fields/entry.ts';
import type { Aggregation, OutputOf, Period } from '../protocol/types.ts';
import { keysOf, valueAt } from '../summaries/coded.ts';
import { Selection } from '../summaries/selection.ts';
import type { Summary } from '../summaries/summary.ts';
import type { AddCell } from '../summaries/tally.ts';
import { type Aggregator, copyOf, labelOf, labelsOf } from './aggregator.ts';

/** With more different values of a field, the rarer half is forgotten. */
const VALUES_MAX = 10_000;
/** What each takes of V8's heap, roughly. */
const BYTES = { value: 80, character: 2 } as const;

export const bytesOf = (text: string): number => BYTES.value + BYTES.character * text.length;

export class Counter {
  #counts = new Map<string, number>();
  sizeBytes = 0;
  isExact = true;

  get size(): number {
    return this.#counts.size;
  }

  add(value: string, count: number): void {
    const before = this.#counts.get(value);
    this.#counts.set(before === undefined ? copyOf(value) : value, (before ?? 0) + count);
    if (before === undefined) this.sizeBytes += bytesOf(value);
    if (this.size > VALUES_MAX) this.halve();
  }

  halve(): void {
    const kept = [...this.#counts].sort(([, a], [, b]) => b - a).slice(0, this.size >> 1);
    this.#counts = new Map(kept);
    this.sizeBytes = kept.reduce((sum, [value]) => sum + bytesOf(value), 0);
    this.isExact = false;
  }

  top(limit: number): SearchValues['values'] {
    const best: { value: string; count: number }[] = [];
    this.#counts.forEach((count, value) => {
      const beats = (at: number): boolean => {
        const other = best[at];
        return other === undefined || count > other.count || (count === other.count && value < other.value);
      };
      if (!beats(limit - 1)) return;
      best.splice(binarySearch(best.length, beats), 0, { value, count });
      if (best.length > limit) best.pop();
    });
    return best;
  }
}

export class FrequentValues implements Aggregator {
  readonly #output: OutputOf<'values'>;
  readonly #read: (entry: Entry) => readonly string[];
  readonly #counter = new Counter();
  #matches = 0;

  constructor(output: OutputOf<'values'>) {
    this.#output = output;
    this.#read = readerOf(output.field);
  }

  get sizeBytes(): number {
    return this.#counter.sizeBytes;
  }

  take(entry: Entry): boolean {
    this.#matches += 1;
    for (const value of labelsOf(this.#read(entry))) this.#counter.add(value, 1);
    return true;
  }

  #adderOf(value: string | null): AddCell {
    return (_, count) => {
      if (value !== null) this.#counter.add(labelOf(value), count);
      this.#matches += count;
    };
  }

  takeStreams(summary: Summary, mask: Uint8Array, period: Period): boolean {
    const field = summary.coded(this.#output.field);
    if (field === null) return false;
    const tally = summary.tally(mask, keysOf(mask, [field]), period);
    tally?.handOver((stream) => this.#adderOf(valueAt(field, stream)));
    return tally !== null;
  }

  takeRows(block: OpenBlock, mask: Uint8Array): void {
    const selection = new Selection(block, mask);
    const field = selection.field(this.#output.field);
    selection.count(keysOf(selection.mask, [field]), (place) => this.#adderOf(valueAt(field, place)));
  }

  shrink(): void {
    this.#counter.halve();
  }

  result(): Aggregation {
    return {
      values: this.#counter.top(this.#output.limit),
      exact: this.#counter.isExact,
      matches: this.#matches,
    };
  }
}
