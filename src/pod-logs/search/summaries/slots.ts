// Counts the lines of a summary's streams over time. A bucket mostly has hundreds of slots, which one tight loop adds up.
import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { Block, OpenBlock } from '../blocks/block.ts';
import { type SlotsLayout, slotStartMs } from '../blocks/summary-layout.ts';
import { decodeTimes } from '../blocks/times.ts';
import { YES } from '../filter/match-mask.ts';
import type { Period } from '../protocol/types.ts';
import type { BucketOf, Tally } from './tally.ts';

/** In place of the bucket of a time outside the period. */
const BEFORE = Number.NEGATIVE_INFINITY;
const AFTER = Number.POSITIVE_INFINITY;

/** Reads the slots once, in order. */
export class Slots {
  readonly #head: Block;
  readonly #widthMs: number;
  readonly #numbers: Float64Array;
  readonly #cells: Uint8Array;
  #position = 0;

  /** Throws DamagedBlock. */
  constructor(block: OpenBlock, { widthMs, count, numbers, cells }: SlotsLayout) {
    this.#head = block.head;
    this.#widthMs = widthMs;
    this.#cells = block.read(cells);
    this.#numbers = decodeTimes(block.read(numbers), count);
  }

  /** Adds the streams with YES. False if the edge of a bucket or of the period cuts a slot with their lines. */
  addTo(tally: Tally, mask: Uint8Array, { sinceMs, untilMs }: Period, bucketOf: BucketOf): boolean {
    const placeOf: BucketOf = (timeMs) =>
      timeMs < sinceMs ? BEFORE : timeMs >= untilMs ? AFTER : bucketOf(timeMs);
    const lines = new Int32Array(mask.length);
    for (let slot = 0, { length } = this.#numbers; slot < length;) {
      const firstMs = Math.max(this.#head.minMs, slotStartMs(this.#numbers[slot] as number, this.#widthMs));
      const place = placeOf(firstMs);
      if (place === AFTER) break;
      const whole = this.#slotsWithin(slot, (timeMs) => placeOf(timeMs) === place);
      const taken = Math.max(1, whole);
      for (const stream of this.#sum(taken, lines)) {
        if (mask[stream] === YES && whole === 0) return false;
        if (mask[stream] === YES && place !== BEFORE)
          tally.add(stream, place, firstMs, lines[stream] as number, 0);
        lines[stream] = 0;
      }
      slot += taken;
    }
    return true;
  }

  /** How many slots from `first` on end at a time that passes. */
  #slotsWithin(first: number, passes: (timeMs: number) => boolean): number {
    const endsBeyond = (step: number): boolean => {
      const nextMs = slotStartMs((this.#numbers[first + step] as number) + 1, this.#widthMs);
      return !passes(Math.min(this.#head.maxMs, nextMs - 1));
    };
    const left = this.#numbers.length - first;
    // Narrow buckets then take few tests too.
    let reach = 1;
    while (reach < left && !endsBeyond(reach)) reach *= 4;
    return binarySearch(Math.min(reach, left), endsBeyond);
  }

  /** Adds the next slots to `lines`, which is by stream and has only zeros. Returns the streams with lines. */
  #sum(slots: number, lines: Int32Array): number[] {
    const cells = this.#cells;
    const streams: number[] = [];
    let at = this.#position;
    for (let left = slots, stream = 0, { length } = cells; left > 0 && at < length; at += 2) {
      const step = cells[at] as number;
      const count = cells[at + 1] as number;
      stream += step;
      if (count !== 0) {
        if (lines[stream] === 0) streams.push(stream);
        (lines[stream] as number) += count;
      } else if (step === 0) {
        left -= 1;
        stream = 0;
      }
    }
    this.#position = at;
    return streams;
  }
}
