// Replaces the outdated blocks on the volume (blocks/revision.ts), the newest first. Searches use each block until its replacement is
// complete, and the blocks themselves show what is left. So a failure only delays the work, and is no problem for the logger's health.
import { setTimeout as sleep } from 'node:timers/promises';
import type { Block, Head } from '../blocks/block.ts';
import { type Indexes, nameOf } from '../blocks/indexes.ts';
import type { Sizes } from '../blocks/layout.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import { isOutdated } from '../blocks/revision.ts';
import type { IndexUpdate, PartitionState, ReadBatches } from '../protocol/types.ts';
import { PartitionReader } from '../records/reader.ts';
import { buildBlock } from './build.ts';
import type { Copier } from './copier.ts';
import { lowOf } from './plan.ts';

/** A block that has failed waits for the first of these times, and then twice as long after each failure. */
const RETRY_MS = { first: 2000, max: 10 * 60_000 } as const;
/** Beside other work, a rebuild pauses so many times as long as it has worked. It never stops, since it makes searches faster. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 1000;
const AWAITED_MS = 5000;

/** A reader that lets other work go first. Its caller works between two reads. */
export function givingWay(read: ReadBatches, isBusy: () => boolean): ReadBatches {
  let readMs = Number.POSITIVE_INFINITY;
  return async (...place) => {
    const pauseMs = Math.min(PAUSE_MS_MAX, PAUSE_FACTOR * (performance.now() - readMs));
    if (pauseMs > 0 && isBusy()) await sleep(pauseMs);
    const batches = await read(...place);
    readMs = performance.now();
    return batches;
  };
}

export interface RebuilderParts {
  readonly indexes: Indexes;
  readonly read: ReadBatches;
  readonly sizes: Sizes;
  /** Whether blocks that are missing are being written. They come first. */
  readonly isIndexing: () => boolean;
  readonly copier: Copier;
}

interface Outdated {
  readonly partition: PartitionState;
  readonly index: PartitionIndex;
  readonly block: Block;
}

export class Rebuilder {
  readonly #parts: RebuilderParts;
  readonly #retries = new WeakMap<Block, { readonly atMs: number; readonly waitMs: number }>();
  /** Until when a follower leaves a partition to the leader, before it asks again. */
  readonly #awaitedMs = new WeakMap<PartitionIndex, number>();
  #latest: IndexUpdate | null = null;
  #working: Promise<void> | null = null;

  constructor(parts: RebuilderParts) {
    this.#parts = parts;
  }

  get isWorking(): boolean {
    return this.#working !== null;
  }

  /** Whether a follower may wait for the replacement of this outdated block. */
  willRebuild(block: Block): boolean {
    return !this.#latest?.isFollower && !this.#latest?.isStrained && !this.#retries.has(block);
  }

  /** Resolves when nothing more is due. Does not reject. */
  async update(update: IndexUpdate): Promise<void> {
    if (update.isPartial) return;
    this.#latest = update;
    if (this.#working === null && this.#dueIn(update).length === 0) return;
    this.#working ??= this.#work().finally(() => {
      this.#working = null;
    });
    await this.#working;
  }

  async #work(): Promise<void> {
    for (let update: IndexUpdate | null = null; update !== this.#latest;) {
      update = this.#latest as IndexUpdate;
      for (const outdated of this.#dueIn(update)) {
        // After a failure, the next block probably fails too. So it waits for the next update.
        const isRebuilt = await this.#attempt(outdated, update);
        if (!isRebuilt || update !== this.#latest) break;
      }
    }
  }

  /** The newest first. */
  #dueIn({ partitions, isStrained }: IndexUpdate): Outdated[] {
    const { indexes, isIndexing } = this.#parts;
    if (isStrained || indexes.outdatedBlocks === 0 || isIndexing()) return [];
    const nowMs = performance.now();
    const isDue = (block: Block): boolean =>
      isOutdated(block) && (this.#retries.get(block)?.atMs ?? 0) <= nowMs;
    return partitions
      .flatMap((partition) => {
        const index = indexes.opened(nameOf(partition));
        return index?.blocks.filter(isDue).map((block) => ({ partition, index, block })) ?? [];
      })
      .sort((one, other) => other.block.lastLogMs - one.block.lastLogMs || other.block.to - one.block.to);
  }

  async #attempt(outdated: Outdated, update: IndexUpdate): Promise<boolean> {
    try {
      if (!(await this.#isLeftToLeader(outdated, update)))
        await this.#rebuild(outdated, update.reservedBytes);
      return true;
    } catch {
      const { block } = outdated;
      const waitMs = Math.min(RETRY_MS.max, 2 * (this.#retries.get(block)?.waitMs ?? RETRY_MS.first / 2));
      this.#retries.set(block, { atMs: performance.now() + waitMs, waitMs });
      return false;
    }
  }

  /**
   * The leader's blocks may be cut at other offsets, so a copy opens a gap, whose copy opens the next one. A follower therefore waits until
   * the leader has replaced the partition's oldest block, which is its last. It copies that one, and the indexer fills the gaps.
   */
  async #isLeftToLeader({ partition, index, block }: Outdated, update: IndexUpdate): Promise<boolean> {
    const { indexes, read, copier } = this.#parts;
    if (!update.isFollower || index.isQueried) return false;
    if (performance.now() < (this.#awaitedMs.get(index) ?? 0)) return true;
    const low = lowOf({ partition, index });
    const oldest = index.blocks.find((one) => isOutdated(one) && one.to > low);
    if (oldest === undefined || block.to <= low || !update.wanted.includes(partition.topicId)) return false;
    const reader = new PartitionReader(read, partition);
    const copy = await copier.fromLeader({ partition, index, reader }, Math.max(low, oldest.from));
    if (copy === null) return false;
    if (copy !== 'later' && index.has(oldest)) {
      const beforeBytes = index.sizeBytes;
      index.add(copy.head, copy.bytes);
      indexes.makeRoom(update.reservedBytes, index.sizeBytes - beforeBytes);
      // Without a gap, the next block can follow at once.
      if (index.list.at(copy.head.to) !== null) return true;
    }
    this.#awaitedMs.set(index, performance.now() + AWAITED_MS);
    return true;
  }

  async #rebuild({ partition, index, block }: Outdated, reservedBytes?: number): Promise<void> {
    const { indexes, read, sizes } = this.#parts;
    if (!index.has(block)) return;
    const reader = new PartitionReader(read, partition);
    const built: { head: Head; bytes: Buffer }[] = [];
    // With more columns, the records may need a second block.
    for (let from = Math.max(block.from, partition.first); from < block.to;) {
      const plan = { from, to: block.to, joined: [], isFinal: block.isFinal === 1 };
      const one = await buildBlock(partition, reader, plan, sizes);
      built.push(one);
      from = one.head.to;
    }
    // A join, retention or an erasure may have removed the block meanwhile.
    if (!index.has(block)) return;
    const beforeBytes = index.sizeBytes;
    for (const { head, bytes } of built) index.add(head, bytes);
    indexes.makeRoom(reservedBytes, index.sizeBytes - beforeBytes);
  }
}
