// Merges the matches of all partitions by log time, then topic, partition and offset. That order is the same on every logger.
import type { Hit, Slice, Work } from '../types.ts';
import { HIT_BYTES, type HitMaker, sizeOf, WAITING_BYTES_MAX } from './hits.ts';
import { Walk, type WalkParts } from './walk.ts';

/** For the matches of one partition that wait for their turn. */
const LANE_BYTES_MAX = 1024 * 1024;
/** There may be four times as many event streams as other searches, and all their clients may stall. */
const LIVE_WAITING_BYTES_MAX = WAITING_BYTES_MAX / 4;

interface Match {
  readonly offset: number;
  readonly logMs: number;
  /** Null for a large record, which is read again when its turn comes. */
  readonly hit: Hit | null;
}

interface Lane {
  readonly parts: WalkParts;
  readonly walk: Walk;
  /** The next one last. */
  waiting: Match[];
}

export class RowSearch implements Work {
  readonly #lanes: readonly Lane[];
  readonly #isBackward: boolean;
  readonly #hitOf: HitMaker;
  #left: number;

  constructor(partitions: readonly WalkParts[], isBackward: boolean, limit: number, hitOf: HitMaker) {
    this.#lanes = partitions.map((parts) => ({ parts, walk: new Walk(parts), waiting: [] }));
    this.#isBackward = isBackward;
    this.#hitOf = hitOf;
    this.#left = limit;
  }

  async next(isOver: () => boolean): Promise<Omit<Slice, 'readBytes'>> {
    const hits: Hit[] = [];
    let [sizeBytes, hasFilled] = [0, false];
    for (let lane = this.#first(); lane !== null; lane = this.#first()) {
      const match = lane.waiting.at(-1);
      if (match === undefined) {
        if (hasFilled && isOver()) break;
        await this.#fill(lane);
        hasFilled = true;
      } else {
        const hit = match.hit ?? (await this.#readAgain(lane, match.offset));
        lane.waiting.pop();
        if (hit === null) continue;
        hits.push(hit);
        sizeBytes += sizeOf(hit);
        this.#left -= 1;
      }
      if (sizeBytes >= LANE_BYTES_MAX) break;
    }
    const positions = this.#lanes.map(({ walk, waiting }) => {
      const match = waiting.at(-1);
      return match === undefined ? walk.position : match.offset + (this.#isBackward ? 1 : 0);
    });
    return { hits, positions, isDone: this.#first() === null };
  }

  /** The lane whose next match may come first. */
  #first(): Lane | null {
    let [first, firstMs] = [null as Lane | null, 0];
    for (const lane of this.#left > 0 ? this.#lanes : []) {
      const match = lane.waiting.at(-1);
      if (match === undefined && lane.walk.isDone) continue;
      const logMs = match?.logMs ?? lane.walk.frontierMs;
      if (first === null || (this.#isBackward ? logMs >= firstMs : logMs < firstMs))
        [first, firstMs] = [lane, logMs];
    }
    return first;
  }

  async #fill(lane: Lane): Promise<void> {
    const allBytes = Number.isFinite(this.#left) ? WAITING_BYTES_MAX : LIVE_WAITING_BYTES_MAX;
    const maxBytes = Math.min(LANE_BYTES_MAX, allBytes / this.#lanes.length);
    const matches: Match[] = [];
    let sizeBytes = 0;
    await lane.walk.step({
      take: (entry, records, place) => {
        const isLarge = this.#lanes.length > 1 && records.sizeAt(place) > maxBytes;
        const hit = isLarge ? null : this.#hitOf(lane.parts.range, entry, records, place);
        matches.push({ offset: records.offsetAt(place), logMs: records.logMs, hit });
        sizeBytes += hit === null ? HIT_BYTES : sizeOf(hit);
        return sizeBytes < maxBytes && matches.length < this.#left;
      },
    });
    lane.waiting = matches.reverse();
  }

  /** Null if the record was deleted meanwhile. */
  async #readAgain(lane: Lane, offset: number): Promise<Hit | null> {
    let hit: Hit | null = null;
    const walk = new Walk({ ...lane.parts, range: { ...lane.parts.range, low: offset, high: offset + 1 } });
    await walk.step({
      take: (entry, records, place) => {
        hit = this.#hitOf(lane.parts.range, entry, records, place);
        return true;
      },
    });
    return hit;
  }
}
