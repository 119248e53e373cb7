// Counts the rows of a block, and the bytes of their lines, by labels and buckets of time. It reads no record.
import { codedOf, forEachRun, keepKnown, keysOf, RowCounter, valueAt } from '../aggregate/rows.ts';
import { LINE_BYTES_MAX, type OpenBlock } from '../blocks/block.ts';
import type { Labels } from '../protocol/logql.ts';
import { NO, spread, UNSURE, YES } from '../query/match-mask.ts';
import { compileAll } from '../query/query.ts';
import type { LabelFields } from './labels.ts';
import { sorted } from './row.ts';
import { any } from './terms.ts';

/** Adds rows to one series. False leaves them to the scan. */
type Add = (bucket: number, count: number, bytes: number | undefined) => boolean;

/** Works as `Sink.takeRows`. */
export type BlockCounter = (block: OpenBlock, mask: Uint8Array, seriesOf: (labels: Labels) => Add) => void;

function leave(mask: Uint8Array, from: number, to: number, isLeft: (row: number) => boolean): void {
  for (let row = from; row < to; row += 1) if (mask[row] === YES && isLeft(row)) mask[row] = UNSURE;
}

/** Null if the fields of a label are not known. */
export function blockCounterOf(
  indexed: readonly (readonly [string, LabelFields | null])[],
  bucketOf: (timeMs: number) => number,
  measuresBytes: boolean,
): BlockCounter | null {
  const labels = indexed.flatMap(([name, fields]) => (fields === null ? [] : { name, ...fields }));
  if (labels.length < indexed.length) return null;
  const exceptions = compileAll(any(labels.flatMap(({ exception }) => exception ?? [])), '');
  return (block, mask, seriesOf) => {
    const { rows, minMs, maxMs } = block.head;
    const columns = labels.map(({ fields }) => fields.map((field) => codedOf(block, field)));
    const parts = bucketOf(minMs) === bucketOf(maxMs) ? null : block.timedParts;
    const sizes = measuresBytes ? block.lineBytes : null;
    const excepted = exceptions.filterBlock({ block, isOver: () => false });
    if (excepted !== NO) {
      const verdicts = spread(excepted, rows);
      leave(mask, 0, rows, (row) => verdicts[row] !== NO);
    }
    if (sizes !== null) leave(mask, 0, rows, (row) => sizes[row] === LINE_BYTES_MAX);
    for (const column of columns.flat()) keepKnown(mask, column);
    const { keys, size } = keysOf(mask, columns.flat());
    const counter = new RowCounter(mask, { keys, size });
    const sums = sizes && new Float64Array(size);
    const series = new Map<number, Add>();
    const labelsAt = (row: number): Labels =>
      sorted(
        labels.map(({ name, fallback }, at) => [
          name,
          columns[at]?.map((column) => valueAt(column, row)).find((value) => value) ?? fallback,
        ]),
      );
    const takeRun = (from: number, to: number, timeMs: number): void => {
      for (let row = from; sums !== null && row < to; row += 1)
        if (mask[row] === YES) (sums[keys[row] as number] as number) += sizes?.[row] as number;
      const left = new Set<number>();
      counter.count(from, to, (row, count) => {
        const key = keys[row] as number;
        const add = series.get(key) ?? seriesOf(labelsAt(row));
        series.set(key, add);
        if (!add(bucketOf(timeMs), count, sums?.[key])) left.add(key);
        sums?.fill(0, key, key + 1);
      });
      if (left.size > 0) leave(mask, from, to, (row) => left.has(keys[row] as number));
    };
    if (parts === null) takeRun(0, rows, minMs);
    else forEachRun(parts, mask, bucketOf, takeRun);
    counter.settle();
  };
}
