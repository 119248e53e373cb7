// Finds, from the index alone, the time beyond which a search by time has enough matches. Records beyond it are then never read.

import type { OpenBlock } from '../blocks/block.ts';
import { has } from '../blocks/vectors.ts';
import { NO, YES } from '../filter/match-mask.ts';
import { allowanceOf } from '../filter/pace.ts';
import { isOutside } from './candidates.ts';
import { Walk, type WalkParts } from './walk.ts';

/** More matches are not counted: their times would take too long to sort. */
export const CUTOFF_ROWS_MAX = 20_000;
/** For `newestCutoffMs`, which does not pause. */
const FILTERING_MS = 200;

/** So many times the needed matches may lie before the cutoff. */
const SLACK = 1.2;

/** Times are multiplied by the sign of the order, so the lowest comes first. */
export class Cutoff {
  readonly #sign: number;
  readonly #needed: number;
  readonly #after: number;
  #times: number[] = [];
  #last = Number.POSITIVE_INFINITY;

  /** Matches up to the millisecond `afterMs` may have been sent, and do not count. */
  constructor(sign: number, needed: number, afterMs: number | null) {
    this.#sign = sign;
    this.#needed = needed;
    this.#after = afterMs === null ? Number.NEGATIVE_INFINITY : sign * afterMs;
  }

  /** The needed matches are at this time or before it in the order. Null while too few are known. */
  get timeMs(): number | null {
    return Number.isFinite(this.#last) ? this.#sign * this.#last : null;
  }

  /**
   * Counts the rows with YES. Returns the last of their times in the order, or a later one. Throws DamagedBlock, perhaps after counting
   * some. If those are counted again, the search only needs another pass.
   */
  add(block: OpenBlock, mask: Uint8Array): number {
    const sign = this.#sign;
    let reach = Number.NEGATIVE_INFINITY;
    for (const { from, to, minMs, maxMs, timesMs: decode } of sign > 0
      ? block.timedParts
      : block.timedParts.toReversed()) {
      const [first, last] = sign > 0 ? [minMs, maxMs] : [-maxMs, -minMs];
      const own = mask.subarray(from, to);
      if (first > this.#last || !has(own, YES)) continue;
      reach = Math.max(reach, last);
      const timesMs = decode();
      for (let at = own.indexOf(YES); at >= 0; at = own.indexOf(YES, at + 1)) {
        const time = sign * (timesMs[at] as number);
        if (time > this.#after && time < this.#last) this.#times.push(time);
      }
      if (this.#times.length >= 2 * this.#needed) this.#trim();
    }
    // Each sort must be paid for by new times, since a thousand blocks may each add a few.
    if (this.#times.length >= this.#needed * (this.timeMs === null ? 1 : SLACK)) this.#trim();
    return sign * reach;
  }

  #trim(): void {
    this.#times = Array.from(new Float64Array(this.#times).sort().subarray(0, this.#needed));
    this.#last = this.#times.at(-1) as number;
  }
}

/** A time since which the partitions have so many matches. Null if their newest blocks do not show one. */
export function newestCutoffMs(partitions: readonly WalkParts[], needed: number): number | null {
  if (needed > CUTOFF_ROWS_MAX) return null;
  const cutoff = new Cutoff(-1, needed, null);
  const takeRows = (block: OpenBlock, mask: Uint8Array): void => {
    cutoff.add(block, mask);
    mask.fill(NO);
  };
  const isOver = allowanceOf(FILTERING_MS);
  const blocks = partitions.flatMap((parts) =>
    parts.index.local.blocks
      .filter((block) => !isOutside(block, parts.request))
      .map((block) => ({ parts, block })),
  );
  for (const { parts, block } of blocks.sort((one, other) => other.block.maxMs - one.block.maxMs)) {
    if (block.maxMs < (cutoff.timeMs ?? 0) || isOver()) break;
    const low = Math.max(parts.range.low, block.from);
    const high = Math.min(parts.range.high, block.to);
    if (low < high) new Walk({ ...parts, range: { ...parts.range, low, high } }).filter({ takeRows });
  }
  return cutoff.timeMs;
}
