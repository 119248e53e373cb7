// Counts the lines of a block, and their bytes, by labels and buckets of time: from its summary, or else from its columns.

import type { OpenBlock } from '../blocks/block.ts';
import { both, either, type MatchMask, NO, opposite, UNSURE } from '../filter/match-mask.ts';
import { compileAll } from '../filter/query.ts';
import type { Period } from '../protocol/types.ts';
import { areKnown, type Coded, keysOf, valueAt } from '../summaries/coded.ts';
import { streamFilterOf } from '../summaries/filter-streams.ts';
import { knownSizes, Selection } from '../summaries/selection.ts';
import type { Summary } from '../summaries/summary.ts';
import type { AddCell, BucketOf } from '../summaries/tally.ts';
import type { LabelFields } from './labels.ts';
import { memberOf } from './parser-columns.ts';
import { any } from './terms.ts';

/** A summary is taken whole, so its streams times the labels must be few enough for the memory. */
const SUMMARY_VALUES_MAX = 32 * 1024;

/** Turns YES into UNSURE where an exception may hold. */
const leave = (mask: Uint8Array, excepted: MatchMask): unknown =>
  excepted !== NO && both(mask, either(opposite(excepted), UNSURE));

export class BlockCounter {
  readonly #labels: readonly LabelFields[];
  readonly #exceptions: ReturnType<typeof compileAll>;
  readonly #bucketOf: BucketOf;
  readonly #measuresBytes: boolean;

  constructor(labels: readonly LabelFields[], bucketOf: BucketOf, measuresBytes: boolean) {
    this.#labels = labels;
    this.#exceptions = compileAll(any(labels.flatMap(({ exception }) => exception ?? [])), '');
    this.#bucketOf = bucketOf;
    this.#measuresBytes = measuresBytes;
  }

  #valuesAt(columns: readonly (readonly Coded[])[], row: number): string[] {
    return this.#labels.map(({ fallback }, at) => {
      for (const column of columns[at] as Coded[]) {
        const value = valueAt(column, row);
        if (value) return value;
      }
      return fallback;
    });
  }

  /** Works as `Sink.takeStreams`. `seriesOf` gets the value of each label. */
  takeStreams(
    summary: Summary,
    mask: Uint8Array,
    period: Period,
    seriesOf: (values: string[]) => AddCell,
  ): boolean {
    if (summary.size * this.#labels.length > SUMMARY_VALUES_MAX) return false;
    leave(mask, streamFilterOf(this.#exceptions.syntax).filter(summary));
    const columns = this.#labels.map(({ fields }) => fields.map((field) => summary.coded(field)));
    if (mask.includes(UNSURE) || !columns.every(areKnown)) return false;
    const keys = keysOf(mask, columns.flat());
    const tally = summary.tally(mask, keys, period, this.#bucketOf, this.#measuresBytes);
    tally?.handOver((stream) => seriesOf(this.#valuesAt(columns, stream)));
    return tally !== null;
  }

  /** Works as `Sink.takeRows`. If `seriesOf` returns null, the rows of that series are left to the scan. */
  takeRows(block: OpenBlock, mask: Uint8Array, seriesOf: (values: string[]) => AddCell | null): void {
    const sizes = this.#measuresBytes ? knownSizes(block, mask) : null;
    leave(mask, this.#exceptions.filterBlock({ block, isOver: () => false }));
    const selection = new Selection(block, mask);
    const columns = this.#labels.map(({ fields, member }) => [
      ...fields.map((field) => selection.field(field)),
      ...(member === undefined ? [] : [selection.known(memberOf(block, ...member, selection.rows))]),
    ]);
    const keys = keysOf(selection.mask, columns.flat());
    selection.count(keys, (place) => seriesOf(this.#valuesAt(columns, place)), this.#bucketOf, sizes);
  }
}
