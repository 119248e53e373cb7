// The indexes of all partitions, in DATA/search/VERSION/TOPIC_ID.PARTITION, and the room that they may take.
import { hash } from 'node:crypto';
import { readdirSync, rmSync, statfsSync } from 'node:fs';
import { dirname } from 'node:path';
import { LoggerError } from '../../../common/errors.ts';
import { type SearchShares, searchShares } from '../../../common/lib/volume.ts';
import type { PartitionState } from '../protocol/types.ts';
import type { PartitionReader } from '../records/reader.ts';
import { INDEX_VERSION } from './block.ts';
import { FetchedFiles } from './fetched-files.ts';
import type { Sizes } from './layout.ts';
import { attempt, PartitionIndex } from './partition-index.ts';

export interface Volume {
  readonly sizeBytes: number;
  readonly freeBytes: number;
}

export interface IndexOptions {
  readonly directory: string;
  /** The other options are for tests. */
  readonly sizes?: Partial<Sizes>;
  readonly volume?: () => Volume;
}

/** Records that lost their blocks for lack of room are indexed again once the index may be this many times as large. */
const REGAINED_FACTOR = 1.25;

/** With other settings, lines have other levels and times. So the name changes, as after an erasure, and the former index is deleted. */
export function nameOf({ topicId, index, reading, erasedBelow, keysErasedBy }: PartitionState): string {
  const settings = reading === null ? '' : `.${hash('sha256', JSON.stringify(reading)).slice(0, 16)}`;
  const erased = `${erasedBelow ? `.from-${erasedBelow}` : ''}${keysErasedBy ? `.keys-${keysErasedBy}` : ''}`;
  return `${encodeURIComponent(topicId)}.${index}${settings}${erased}`;
}

export class Indexes {
  readonly #options: IndexOptions;
  readonly #root: string;
  readonly #opening = new Map<string, Promise<PartitionIndex>>();
  readonly #opened = new Map<string, PartitionIndex>();
  /** As of the last call of `makeRoom`. */
  #countedBytes = 0;
  #cacheBytes: number | undefined;
  /** The limit for which blocks were last deleted. */
  #shrunkToBytes = Number.POSITIVE_INFINITY;
  readonly fetched = new FetchedFiles();

  constructor(options: IndexOptions) {
    this.#options = options;
    this.#root = `${options.directory}/${INDEX_VERSION}`;
  }

  get sizeBytes(): number {
    let sum = 0;
    for (const index of this.#opened.values()) sum += index.sizeBytes;
    return sum;
  }

  get offsets(): number {
    let sum = 0;
    for (const index of this.#opened.values()) sum += index.offsets;
    return sum;
  }

  get outdatedBlocks(): number {
    let sum = 0;
    for (const index of this.#opened.values()) sum += index.outdatedBlocks;
    return sum;
  }

  directoryOf(name: string): string {
    return `${this.#root}/${name}`;
  }

  opened(name: string): PartitionIndex | undefined {
    return this.#opened.get(name);
  }

  /** For what searches fetch from the archive. */
  get cacheBytes(): number {
    if (this.#cacheBytes !== undefined) return this.#cacheBytes;
    const { sizeBytes, freeBytes } = this.#volume;
    return searchShares(sizeBytes, freeBytes).cacheBytes;
  }

  get #volume(): Volume {
    return this.#options.volume?.() ?? volumeOf(dirname(this.#options.directory));
  }

  of(partition: PartitionState, reader: PartitionReader): Promise<PartitionIndex> {
    const name = nameOf(partition);
    return this.#opening.getOrInsertComputed(name, () => this.#open(partition, reader));
  }

  /** Empty while the index cannot be checked because its last record is in a bucket that fails. A search may not need that bucket. */
  async forSearch(
    partition: PartitionState,
    reader: PartitionReader,
    isTail = false,
  ): Promise<PartitionIndex> {
    try {
      const index = await this.of(partition, reader);
      index.noteSearch(isTail);
      return index;
    } catch (error) {
      if (!(error instanceof LoggerError) || !['bucket-unavailable', 'bucket-damaged'].includes(error.code))
        throw error;
      return new PartitionIndex(this.directoryOf(nameOf(partition)));
    }
  }

  async #open(partition: PartitionState, reader: PartitionReader): Promise<PartitionIndex> {
    const name = nameOf(partition);
    const index = new PartitionIndex(this.directoryOf(name));
    await index.load();
    for (const block of index.blocks)
      if (block.to > partition.commit || block.to <= partition.first) index.remove(block);
    try {
      if (!(await belongsTo(index, partition, reader))) for (const block of index.blocks) index.remove(block);
    } catch (error) {
      this.#opening.delete(name);
      throw error;
    }
    this.#opened.set(name, index);
    return index;
  }

  /** Deletes what belongs to none of these partitions, or to another version. Returns the partitions that have a directory. */
  prune(partitions: readonly PartitionState[]): PartitionState[] {
    const states = new Map(partitions.map((partition) => [nameOf(partition), partition]));
    for (const [name, index] of this.#opened) {
      const first = states.get(name)?.first ?? Number.POSITIVE_INFINITY;
      for (const block of index.blocks) if (block.to <= first) index.remove(block);
      if (states.has(name)) continue;
      this.#opened.delete(name);
      this.#opening.delete(name);
    }
    keepOnly(this.#options.directory, (name) => name === String(INDEX_VERSION));
    return keepOnly(this.#root, (name) => states.has(name)).flatMap((name) => states.get(name) ?? []);
  }

  /** Whether the volume has no other indexes than those of these partitions. `prune` ignores a deletion that fails. */
  hasOnly(partitions: readonly PartitionState[]): boolean {
    const names = new Set(partitions.map(nameOf));
    return (
      namesIn(this.#options.directory).every((name) => name === String(INDEX_VERSION)) &&
      namesIn(this.#root).every((name) => names.has(name))
    );
  }

  /**
   * Deletes the oldest blocks while the index exceeds its share of the volume. Returns whether more may be written. `addedBytes`
   * are those since the last call, and spare it a pass over all partitions.
   */
  makeRoom(reservedBytes = 0, addedBytes = Number.POSITIVE_INFINITY): boolean {
    const { sizeBytes, freeBytes } = this.#volume;
    const sharesNow = (): SearchShares =>
      searchShares(sizeBytes, this.#countedBytes + this.fetched.sizeBytes + freeBytes - reservedBytes);
    this.#countedBytes += addedBytes;
    if (this.#countedBytes > sharesNow().indexBytes) this.#countedBytes = this.sizeBytes;
    const { indexBytes, cacheBytes } = sharesNow();
    this.#cacheBytes = cacheBytes;
    this.fetched.limitTo(cacheBytes);
    if (indexBytes > REGAINED_FACTOR * this.#shrunkToBytes) {
      for (const index of this.#opened.values()) index.floor = 0;
      this.#shrunkToBytes = Number.POSITIVE_INFINITY;
    }
    this.#shrinkTo(indexBytes);
    return indexBytes > 0;
  }

  #shrinkTo(maxBytes: number): void {
    while (this.#countedBytes > maxBytes) {
      const oldestMs = (index: PartitionIndex): number => index.blocks[0]?.lastLogMs ?? Number.MAX_VALUE;
      let index: PartitionIndex | undefined;
      for (const one of this.#opened.values()) if (!index || oldestMs(one) < oldestMs(index)) index = one;
      const block = index?.blocks[0];
      if (index === undefined || block === undefined) break;
      const beforeBytes = index.sizeBytes;
      index.remove(block);
      index.floor = block.to;
      this.#countedBytes -= beforeBytes - index.sizeBytes;
      this.#shrunkToBytes = maxBytes;
    }
  }
}

function volumeOf(path: string): Volume {
  const { bsize, blocks, bavail } = statfsSync(path);
  return { sizeBytes: bsize * blocks, freeBytes: bsize * bavail };
}

const namesIn = (directory: string): string[] => attempt(() => readdirSync(directory)) ?? [];

/** Returns the names that stay. */
function keepOnly(directory: string, stays: (name: string) => boolean): string[] {
  const names = namesIn(directory);
  for (const name of names)
    if (!stays(name)) attempt(() => rmSync(`${directory}/${name}`, { recursive: true, force: true }));
  return names.filter(stays);
}

/**
 * The default topic has the same id in a log that was begun again. If the last indexed record still has its log time, it is the same
 * record, and so are all before it. If compaction has removed it, nothing shows that.
 */
async function belongsTo(
  index: PartitionIndex,
  partition: PartitionState,
  reader: PartitionReader,
): Promise<boolean> {
  const last = index.blocks.at(-1);
  if (last === undefined) return true;
  // Otherwise each start would read from every silent partition, perhaps in a bucket.
  if (last.to === partition.commit && last.lastLogMs === partition.lastLogMs) return true;
  try {
    return (await reader.logMsFrom(last.to - 1)) === last.lastLogMs;
  } catch (error) {
    // Retention has deleted all indexed records meanwhile.
    if (error instanceof LoggerError && error.code === 'offset-gone') return false;
    throw error;
  }
}
