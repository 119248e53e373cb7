// Decides when a follower asks the leader for the blocks of its *tails*, the records after the last block of each partition.
//
// The leader joins small blocks again and again, so a follower that asks rarely copies fewer versions. But a search scans all tails, and
// after a failover that search is the first. So their size is bounded in total, and the largest are copied first.
import type { Sizes } from '../blocks/layout.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import { type Indexed, newestOf } from './plan.ts';

/** Times `Sizes.tailBytes`. All tails together may be this large before the leader is asked. */
const TAILS_FACTOR = 64;
/** A small tail waits for so many updates, which come once a second. */
const WAITED_UPDATES = 300;
/** Of `Sizes.unindexedRows`. With more records in the tails, the leader is behind. */
const BEHIND_SHARE = 1 / 8;
/** The follower then builds for this long, since each return to the leader's blocks may cost it one of its own. */
const BEHIND_MS = 60_000;

export class Tails {
  readonly #sizes: Sizes;
  /** By partition: the updates since the leader was asked, when that was, and whether it has declined. */
  readonly #asked = new WeakMap<PartitionIndex, { waited: number; atMs: number; isDeclined: boolean }>();
  #isFollower = false;
  #behindUntilMs = 0;

  constructor(sizes: Sizes) {
    this.#sizes = sizes;
  }

  /** Where a copy would begin. Null for a tail that this logger builds without asking, such as the first block of an index. */
  copiedOf(served: Indexed): ReturnType<typeof newestOf> {
    if (!this.#isFollower || served.index.isQueried || performance.now() < this.#behindUntilMs) return null;
    const plan = newestOf(served, this.#sizes);
    return plan !== null && Number.isFinite(plan.sizeBytes) ? plan : null;
  }

  isLeftToLeader(served: Indexed): boolean {
    return this.copiedOf(served) !== null && !this.#asked.get(served.index)?.isDeclined;
  }

  /** Call it once for each update. Returns the partitions to ask for, the most urgent first. */
  dueOf<One extends Indexed>(all: readonly One[], isFollower: boolean, isQuiet: boolean): One[] {
    this.#isFollower = isFollower;
    const tails = all.flatMap((served) => {
      const plan = this.copiedOf(served);
      if (plan === null) return [];
      const asked = this.#asked.getOrInsert(served.index, { waited: 0, atMs: 0, isDeclined: false });
      asked.waited += 1;
      return { served, ...asked, rows: plan.to - plan.from, sizeBytes: plan.sizeBytes };
    });
    // Only a tail that the leader has been asked for shows that it is behind.
    const rows = tails.reduce((sum, tail) => sum + (tail.atMs > 0 ? tail.rows : 0), 0);
    if (rows > BEHIND_SHARE * this.#sizes.unindexedRows) this.#behindUntilMs = performance.now() + BEHIND_MS;
    let leftBytes = tails.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const due: One[] = [];
    tails.sort((one, other) => other.sizeBytes * other.waited - one.sizeBytes * one.waited);
    for (const { served, waited, atMs, sizeBytes } of tails) {
      const isLarge = leftBytes > TAILS_FACTOR * this.#sizes.tailBytes;
      if (isLarge || isQuiet || waited >= WAITED_UPDATES || served.index.searchedMs >= atMs) due.push(served);
      leftBytes -= sizeBytes;
    }
    return due;
  }

  noteAnswer({ index }: Indexed, isDeclined: boolean): void {
    this.#asked.set(index, { waited: 0, atMs: performance.now(), isDeclined });
  }
}
