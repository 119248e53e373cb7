// Lets patterns end in time, by counting only a part of each block once all would outlast the timeout. Unlike a search that times out, a sample
// covers the whole period.
import type { Block } from '../blocks/block.ts';
import { NO } from '../filter/match-mask.ts';
import type { Range } from '../protocol/types.ts';

/** At this stride, most pages of a block's dictionaries stay unread. A full volume has thousands of blocks, and time for no more. */
const STRIDE_MAX = 16_384;
/** Shares of the timeout. The pace is judged once it was measured for the first, and trusted from the second on. */
const SHARES = { warmUp: 1 / 6, trusted: 1 / 2 } as const;
/** A sample begins if the rest needs more than so many times the time that is left. A search often gains pace, and a sample is final. */
const TOLERATED = { early: 2, trusted: 0.95 } as const;
/** A sample aims to use this share of the time that is left at its start, since a thinned block still has its fixed costs. */
const GOAL_SHARE = 0.6;

/** The row of the candidate that follows so many others from `start` on. */
function candidateAt(mask: Uint8Array, start: number, others: number): number {
  for (let row = start, left = others; ; row += 1) {
    if (mask[row] === NO) continue;
    if (left === 0) return row;
    left -= 1;
  }
}

export class Sample {
  readonly #timeoutMs: number;
  /** One in so many candidates is kept. */
  #stride = 1;
  #recordsLeft: number;
  /** The records that the search has passed, without the share that it has dropped. */
  #examined = 0;
  /** The pace counts from the first block on. The newest records have no index, so they are slower and cannot be sampled. */
  #pacedFromMs = 0;
  #hasSeenBlock = false;
  /** When the sample aims to end. Null until one is needed. */
  #goalMs: number | null = null;
  /** The latest thinned block, and by row how many records each stands for. On the volume, a walk ends its block before the next begins. */
  #thinned: { readonly range: Range; readonly from: number; readonly weights: Uint16Array } | null = null;
  /** True once a row was dropped. */
  isUsed = false;

  constructor(timeoutMs: number, records: number) {
    this.#timeoutMs = timeoutMs;
    this.#recordsLeft = records;
  }

  /** Chooses the stride with which the rest ends in time, at the pace so far. */
  adapt(elapsedMs: number, recordsLeft: number): void {
    if (this.#hasSeenBlock) this.#examined += (this.#recordsLeft - recordsLeft) / this.#stride;
    else this.#pacedFromMs = elapsedMs;
    this.#recordsLeft = recordsLeft;
    const pacedMs = elapsedMs - this.#pacedFromMs;
    if (pacedMs < SHARES.warmUp * (this.#timeoutMs - this.#pacedFromMs) || this.#examined === 0) return;
    const neededMs = (recordsLeft * pacedMs) / this.#examined;
    if (this.#goalMs === null) {
      const untilTimeoutMs = this.#timeoutMs - elapsedMs;
      const tolerated = elapsedMs < SHARES.trusted * this.#timeoutMs ? TOLERATED.early : TOLERATED.trusted;
      if (neededMs <= tolerated * untilTimeoutMs) return;
      this.#goalMs = elapsedMs + GOAL_SHARE * untilTimeoutMs;
    }
    const leftMs = Math.max(1, this.#goalMs - elapsedMs);
    this.#stride = Math.max(1, Math.min(STRIDE_MAX, Math.ceil(neededMs / leftMs)));
  }

  /**
   * Keeps a random one of each group of consecutive candidates, which then counts for its group. No group reaches beyond its run of rows:
   * that would move records to another bucket of a trend.
   */
  thin(
    block: Block,
    mask: Uint8Array,
    runs: readonly (readonly [from: number, to: number, timeMs: number])[],
    range: Range,
  ): void {
    this.#hasSeenBlock = true;
    if (this.#stride === 1 || block.from < range.partition.localFirst) return;
    const weights = new Uint16Array(block.rows);
    for (const [from, to] of runs)
      for (let start = from, end = from; start < to; start = end) {
        let candidates = 0;
        for (; end < to && candidates < this.#stride; end += 1) if (mask[end] !== NO) candidates += 1;
        if (candidates === 0) continue;
        const kept = candidateAt(mask, start, Math.floor(Math.random() * candidates));
        mask.fill(NO, start, kept).fill(NO, kept + 1, end);
        weights[kept] = candidates;
        this.isUsed ||= candidates > 1;
      }
    this.#thinned = { range, from: block.from, weights };
  }

  /** How many records the one at this offset stands for. */
  weightAt(range: Range, offset: number): number {
    return this.#thinned?.range === range ? this.#thinned.weights[offset - this.#thinned.from] || 1 : 1;
  }
}
