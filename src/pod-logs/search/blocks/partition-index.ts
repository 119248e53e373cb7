// The index of one partition: a file for each block, named by its offsets. Files are never synced. One that is damaged or missing
// leaves a gap, which searches scan and the indexer fills.
import { mkdirSync, readdirSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { type Block, blockOf, type Head, readBlock, revisionOf } from './block.ts';
import { isOutdated } from './revision.ts';
import { type Span, SpanList } from './spans.ts';

/** Null if the call fails. The index is an aid: without it, a search only takes longer. */
export function attempt<Result>(call: () => Result): Result | null {
  try {
    return call();
  } catch {
    return null;
  }
}

export const removeFile = (path: string): unknown =>
  attempt(() => rmSync(path, { recursive: true, force: true }));

/** An index counts as searched for this long after a search. */
const SEARCHED_MS = 5 * 60_000;

export class PartitionIndex {
  readonly #directory: string;
  /** Without overlaps. */
  readonly list = new SpanList<Block>();
  /** Null after a change. The size of all partitions is asked for after each block of any. */
  #sizeBytes: number | null = null;
  /** Offsets below it are not indexed again: their blocks made room for newer ones. */
  floor = 0;
  /** When a search last began to use it, by `performance.now`. */
  searchedMs = Number.NEGATIVE_INFINITY;
  /** Like `searchedMs`, but without live tails. */
  #queriedMs = Number.NEGATIVE_INFINITY;

  constructor(directory: string) {
    this.#directory = directory;
  }

  get blocks(): readonly Block[] {
    return this.list.items;
  }

  get sizeBytes(): number {
    this.#sizeBytes ??= this.blocks.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    return this.#sizeBytes;
  }

  get offsets(): number {
    return this.blocks.reduce((sum, { from, to }) => sum + to - from, 0);
  }

  get outdatedBlocks(): number {
    return this.blocks.reduce((sum, block) => sum + Number(isOutdated(block)), 0);
  }

  get isSearched(): boolean {
    return performance.now() < this.searchedMs + SEARCHED_MS;
  }

  /** Whether a search other than a live tail has used it recently, so that more are likely to follow. */
  get isQueried(): boolean {
    return performance.now() < this.#queriedMs + SEARCHED_MS;
  }

  /** A live tail reads each new record once, before any logger has a block for it. */
  noteSearch(isTail: boolean): void {
    this.searchedMs = performance.now();
    if (!isTail) this.#queriedMs = this.searchedMs;
  }

  /** False once this very object has been removed or replaced. */
  has(block: Block): boolean {
    return this.list.at(block.from) === block;
  }

  #pathOf({ from, to }: Span): string {
    return `${this.#directory}/${String(from).padStart(16, '0')}-${to}.block`;
  }

  /** Reads the heads of all files, and deletes those that are of no use. */
  async load(): Promise<void> {
    const paths = (attempt(() => readdirSync(this.#directory)) ?? [])
      .sort()
      .map((name) => `${this.#directory}/${name}`);
    const blocks: Block[] = [];
    for (const path of paths) {
      const block = attempt(() => readBlock(path));
      if (block !== null && path === this.#pathOf(block) && block.from >= (blocks.at(-1)?.to ?? 0))
        blocks.push(block);
      else removeFile(path);
      if (loopShare.spent()) await loopShare.turn();
    }
    this.list.items = blocks;
  }

  /** It replaces the blocks that it overlaps. Throws the errors of the file system; if the volume is full, those blocks stay. */
  add(head: Head, bytes: Buffer): void {
    const path = this.#pathOf(head);
    const draft = `${path}.tmp`;
    try {
      mkdirSync(this.#directory, { recursive: true });
      writeFileSync(draft, bytes);
      for (const block of this.blocks) if (block.from < head.to && block.to > head.from) this.remove(block);
      renameSync(draft, path);
    } catch (error) {
      removeFile(draft);
      throw error;
    }
    this.#sizeBytes = null;
    this.list.add(blockOf(path, head, revisionOf(bytes)));
  }

  /** A walk may still have a block that was replaced, even by one with the same name. */
  remove(block: Block): void {
    if (!this.list.remove(block)) return;
    removeFile(block.path);
    this.#sizeBytes = null;
  }
}
