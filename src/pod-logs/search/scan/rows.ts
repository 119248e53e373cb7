// Merges the matches of all partitions by log time, then topic, partition and offset. That order is the same on every logger.
import { binarySearch } from '../../../common/lib/binary-search.ts';
import type { Collector, Hit, Slice } from '../protocol/types.ts';
import { HIT_BYTES, type HitMaker, sizeOf, WAITING_BYTES_MAX } from './hits.ts';
import { type Sink, Walk, type WalkParts } from './walk.ts';

/** For the matches of one partition that wait for their turn. */
const RANGE_BYTES_MAX = 1024 * 1024;
/** There may be four times as many event streams as other searches, and all their clients may stall. */
const LIVE_WAITING_BYTES_MAX = WAITING_BYTES_MAX / 4;

/** A range first takes this many times its share of the limit. */
const FIRST_SHARES = 2;
/** So many rows cost about as much as another read. */
const QUOTA_MIN = 8;
const QUOTA_GROWTH = 8;

interface Match {
  readonly offset: number;
  readonly logMs: number;
  /** Null for a large record, which is read again when its turn comes. */
  readonly hit: Hit | null;
}

interface RangeWalk {
  /** Its index among the ranges, which orders equal log times. */
  readonly at: number;
  readonly parts: WalkParts;
  readonly walk: Walk;
  /** The next one last. */
  waiting: Match[];
  /** The matches that its next step may take. Among many ranges most give few rows, so it begins small and grows. */
  quota: number;
}

const frontierOf = ({ waiting, walk }: RangeWalk): number => waiting.at(-1)?.logMs ?? walk.frontierMs;

const matchesAll = ({ query: { syntax } }: WalkParts): boolean =>
  syntax?.kind === 'and' && syntax.operands.length === 0;

const hasMore = ({ waiting, walk }: RangeWalk): boolean => waiting.length > 0 || !walk.isDone;

export class RowSearch implements Collector {
  readonly #ranges: readonly RangeWalk[];
  /** The ranges that are not done. The one whose next match may come first is the last. */
  readonly #queue: RangeWalk[];
  readonly #isBackward: boolean;
  readonly #hitOf: HitMaker;
  readonly #horizonMs: number;
  #left: number;

  constructor(
    partitions: readonly WalkParts[],
    isBackward: boolean,
    limit: number,
    hitOf: HitMaker,
    horizonMs = isBackward ? -1 : Number.POSITIVE_INFINITY,
  ) {
    const quota = Math.max(QUOTA_MIN, Math.ceil((FIRST_SHARES * limit) / partitions.length));
    // With a condition, a match may take any number of records.
    this.#ranges = partitions.map((parts, at) => ({
      at,
      parts,
      walk: new Walk(matchesAll(parts) ? { ...parts, expectedRecords: quota } : parts),
      waiting: [],
      quota,
    }));
    this.#isBackward = isBackward;
    this.#hitOf = hitOf;
    this.#horizonMs = horizonMs;
    this.#left = limit;
    this.#queue = this.#ranges.filter(hasMore).sort((one, other) => this.#compare(other, one));
  }

  async next(isOver: () => boolean): Promise<Omit<Slice, 'readBytes'>> {
    const hits: Hit[] = [];
    let sizeBytes = 0;
    let hasFilled = false;
    for (let range = this.#first(); range !== null; range = this.#first()) {
      const match = range.waiting.at(-1);
      if (match === undefined) {
        if (hasFilled && isOver()) break;
        await this.#fill(range);
        hasFilled = true;
      } else {
        const hit = match.hit ?? (await this.#readAgain(range, match.offset));
        range.waiting.pop();
        if (hit === null) continue;
        hits.push({ ...hit, logMs: match.logMs });
        sizeBytes += sizeOf(hit);
        this.#left -= 1;
      }
      if (sizeBytes >= RANGE_BYTES_MAX) break;
    }
    const positions = this.#ranges.map(({ walk, waiting }) => {
      const match = waiting.at(-1);
      return match === undefined ? walk.position : match.offset + (this.#isBackward ? 1 : 0);
    });
    const first = this.#first();
    return {
      hits,
      positions,
      frontierMs: first === null ? undefined : frontierOf(first),
      isDone: first === null,
    };
  }

  /** Negative if the next match of `one` may come before that of `other`. */
  #compare(one: RangeWalk, other: RangeWalk): number {
    const order = frontierOf(one) - frontierOf(other) || one.at - other.at;
    return this.#isBackward ? -order : order;
  }

  /** The range whose next match may come first. Only the last result can have moved, so only that is sorted in again. */
  #first(): RangeWalk | null {
    const queue = this.#queue;
    const moved = queue.pop();
    if (moved !== undefined && hasMore(moved)) {
      const position = binarySearch(queue.length, (at) => this.#compare(queue[at] as RangeWalk, moved) < 0);
      queue.splice(position, 0, moved);
    }
    const first = queue.at(-1);
    if (first === undefined || this.#left <= 0) return null;
    const logMs = frontierOf(first);
    return (this.#isBackward ? logMs > this.#horizonMs : logMs < this.#horizonMs) ? first : null;
  }

  async #fill(range: RangeWalk): Promise<void> {
    const allBytes = Number.isFinite(this.#left) ? WAITING_BYTES_MAX : LIVE_WAITING_BYTES_MAX;
    const maxBytes = Math.min(RANGE_BYTES_MAX, allBytes / this.#ranges.length);
    const matches: Match[] = [];
    let sizeBytes = 0;
    await range.walk.step({
      take: (entry, records, recordIndex) => {
        const isLarge = this.#ranges.length > 1 && records.sizeAt(recordIndex) > maxBytes;
        const hit = isLarge ? null : this.#hitOf(range.parts.range, entry, records, recordIndex);
        matches.push({ offset: records.offsetAt(recordIndex), logMs: records.logMsAt(recordIndex), hit });
        sizeBytes += hit === null ? HIT_BYTES : sizeOf(hit);
        return sizeBytes < maxBytes && matches.length < Math.min(this.#left, range.quota);
      },
    });
    range.waiting = matches.reverse();
    if (matches.length > 0) range.quota *= QUOTA_GROWTH;
  }

  /** Null if the record was deleted meanwhile. */
  async #readAgain(range: RangeWalk, offset: number): Promise<Hit | null> {
    let hit: Hit | null = null;
    const walk = new Walk({ ...range.parts, range: { ...range.parts.range, low: offset, high: offset + 1 } });
    const take: Sink['take'] = (entry, records, recordIndex) => {
      hit = this.#hitOf(range.parts.range, entry, records, recordIndex);
      return true;
    };
    // A step may only fetch a part of an archived block.
    while (!walk.isDone) await walk.step({ take });
    return hit;
  }
}
