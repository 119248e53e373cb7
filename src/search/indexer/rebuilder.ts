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

/** A block that has failed waits for the first of these times, and then twice as long after each failure. */
const RETRY_MS = { first: 2000, max: 10 * 60_000 } as const;
/** Beside other work, a rebuild pauses so many times as long as it has worked. It never stops, since it makes searches faster. */
const PAUSE_FACTOR = 4;
const PAUSE_MS_MAX = 1000;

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
}

interface Outdated {
  readonly partition: PartitionState;
  readonly index: PartitionIndex;
  readonly block: Block;
}

export class Rebuilder {
  readonly #parts: RebuilderParts;
  readonly #retries = new WeakMap<Block, { readonly atMs: number; readonly waitMs: number }>();
  #latest: IndexUpdate | null = null;
  #working: Promise<void> | null = null;

  constructor(parts: RebuilderParts) {
    this.#parts = parts;
  }

  get isWorking(): boolean {
    return this.#working !== null;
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
    for (let update: IndexUpdate | null = null; update !== this.#latest; ) {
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

  async #attempt(outdated: Outdated, { reservedBytes }: IndexUpdate): Promise<boolean> {
    try {
      await this.#rebuild(outdated, reservedBytes);
      return true;
    } catch {
      const { block } = outdated;
      const waitMs = Math.min(RETRY_MS.max, 2 * (this.#retries.get(block)?.waitMs ?? RETRY_MS.first / 2));
      this.#retries.set(block, { atMs: performance.now() + waitMs, waitMs });
      return false;
    }
  }

  async #rebuild({ partition, index, block }: Outdated, reservedBytes?: number): Promise<void> {
    const { indexes, read, sizes } = this.#parts;
    if (!index.has(block)) return;
    const reader = new PartitionReader(read, partition);
    const built: { head: Head; bytes: Buffer }[] = [];
    // With more columns, the records may need a second block.
    for (let from = Math.max(block.from, partition.first); from < block.to; ) {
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
