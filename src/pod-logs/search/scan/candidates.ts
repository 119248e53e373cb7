// The records of one block that a walk has to read, and which of them are near enough to be read together.

import type { Block, OpenBlock } from '../blocks/block.ts';
import type { Span } from '../blocks/spans.ts';
import { has } from '../blocks/vectors.ts';
import { NO, nextRow, UNSURE, wordsOf } from '../filter/match-mask.ts';
import type { Period } from '../protocol/types.ts';
import type { Records } from '../records/records.ts';

const isIn = (timeMs: number, { sinceMs, untilMs }: Period): boolean => timeMs >= sinceMs && timeMs < untilMs;

export const isWithin = (
  { minMs, maxMs }: Pick<Block, 'minMs' | 'maxMs'>,
  { sinceMs, untilMs }: Period,
): boolean => minMs >= sinceMs && maxMs < untilMs;

export const isOutside = (
  { minMs, maxMs }: Pick<Block, 'minMs' | 'maxMs'>,
  { sinceMs, untilMs }: Period,
): boolean => maxMs < sinceMs || minMs >= untilMs;

/** Sets the rows outside of the period to NO. It reads the times of a part only if that has other verdicts. */
export function dropOutside(block: OpenBlock, period: Period, mask: Uint8Array): void {
  if (isWithin(block.head, period)) return;
  const words = wordsOf(mask);
  for (const part of block.timedParts) {
    if (isWithin(part, period)) continue;
    const { from, to } = part;
    if (isOutside(part, period)) mask.fill(NO, from, to);
    let timesMs: Float64Array | undefined;
    for (let row = nextRow(mask, words, from, to); row < to; row = nextRow(mask, words, row + 1, to)) {
      timesMs ??= part.timesMs();
      if (!isIn(timesMs[row - from] as number, period)) mask[row] = NO;
    }
  }
}

export class Candidates {
  readonly block: Block;
  /** What was applied. */
  period: Period;
  /** True if some row is unsure. Otherwise the prefilter is skipped. */
  readonly hasUnsure: boolean;
  /** A bit for each row, since a search may have a thousand walks. */
  readonly #bits: Int32Array;

  /** With `areMatches`, the unsure rows are known to match too. */
  constructor(block: Block, mask: Uint8Array, { sinceMs, untilMs }: Period, areMatches = false) {
    this.block = block;
    this.period = { sinceMs, untilMs };
    this.hasUnsure = !areMatches && has(mask, UNSURE);
    const bits = new Int32Array(Math.ceil(block.rows / 32));
    const words = wordsOf(mask);
    for (let at = 0, { length } = words; at < length; at += 1) {
      if (words[at] === 0) continue;
      for (let row = 4 * at; row < 4 * at + 4 && row < block.rows; row += 1)
        (bits[row >>> 5] as number) |= ((mask[row] as number) & 1) << (row & 31);
    }
    this.#bits = bits;
  }

  narrow(block: OpenBlock, { sinceMs, untilMs }: Period): void {
    this.period = { sinceMs, untilMs };
    const bits = this.#bits;
    for (const part of block.timedParts) {
      if (isWithin(part, this.period)) continue;
      const timesMs = isOutside(part, this.period) ? null : part.timesMs();
      for (let row = part.from; row < part.to; row += 1)
        if (timesMs === null || !isIn(timesMs[row - part.from] as number, this.period))
          (bits[row >>> 5] as number) &= ~(1 << (row & 31));
    }
  }

  has(offset: number): boolean {
    const row = offset - this.block.from;
    return row < this.block.rows && (((this.#bits[row >>> 5] as number) >>> (row & 31)) & 1) === 1;
  }

  /** The lowest wanted offset in [from, to), or the highest. Null if there is none. */
  firstIn(from: number, to: number, isBackward: boolean): number | null {
    const { block } = this;
    const low = Math.max(0, from - block.from);
    const high = Math.min(block.rows, to - block.from);
    for (let row = isBackward ? high - 1 : low; row >= low && row < high;) {
      const word = this.#bits[row >>> 5] as number;
      if ((word >>> (row & 31)) & 1) return block.from + row;
      if (word !== 0) row += isBackward ? -1 : 1;
      else row = isBackward ? (row & ~31) - 1 : (row | 31) + 1;
    }
    return null;
  }

  /** The next wanted offsets in [from, to), in at most `most` runs. A run has no long gap, and all together cover at most `offsets`. */
  runs({ from, to }: Span, isBackward: boolean, most: number, offsets: number, gapOffsets: number): Span[] {
    const runs: Span[] = [];
    for (let left = offsets; runs.length < most && left > 0;) {
      const first = this.firstIn(from, to, isBackward);
      if (first === null) break;
      const [low, high] = isBackward
        ? [Math.max(from, first + 1 - left), to]
        : [from, Math.min(to, first + left)];
      let last = first;
      for (let next: number | null = first; next !== null;) {
        last = next;
        next = isBackward
          ? this.firstIn(Math.max(low, last - gapOffsets), last, false)
          : this.firstIn(last + 1, Math.min(high, last + 1 + gapOffsets), true);
      }
      const run = { from: Math.min(first, last), to: Math.max(first, last) + 1 };
      runs.push(run);
      left -= run.to - run.from;
      if (isBackward) to = run.from;
      else from = run.to;
    }
    return runs;
  }
}

/** The indexes of the wanted records in a span of their batch, ascending. Without an index, all are wanted. */
export function recordIndexesIn(records: Records, { from, to }: Span, wanted: Candidates | null): number[] {
  const recordIndexes: number[] = [];
  for (let recordIndex = records.recordIndexOf(from), end = records.recordIndexOf(to); recordIndex < end;) {
    const offset = records.offsetAt(recordIndex);
    if (wanted === null || wanted.has(offset)) recordIndexes.push(recordIndex++);
    else {
      const next = wanted.firstIn(offset, to, false) ?? to;
      // Right unless compaction has left gaps.
      recordIndex += next - offset;
      if (recordIndex >= end || records.offsetAt(recordIndex) !== next)
        recordIndex = records.recordIndexOf(next);
    }
  }
  return recordIndexes;
}
