// The index of one partition: a file for each block, named by its offsets. Files are never synced. One that is damaged or missing
// leaves a gap, which searches scan and the indexer fills.
import { mkdirSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { binarySearch } from '../../lib/binary-search.ts';
import { loopShare } from '../../lib/loop-share.ts';
import { type Block, blockOf, type Head, readBlock } from './block.ts';
import { type Span, Spans } from './spans.ts';

/** Null if the call fails. The index is an aid: without it, a search only takes longer. */
export function attempt<Result>(call: () => Result): Result | null {
  try {
    return call();
  } catch {
    return null;
  }
}

const removeFile = (path: string): unknown => attempt(() => rmSync(path, { recursive: true, force: true }));

export class PartitionIndex {
  readonly #directory: string;
  /** By offset, without overlaps. */
  #blocks: Block[] = [];
  /** Offsets below it are not indexed again: their blocks made room for newer ones. */
  floor = 0;
  /** What searches have read from a bucket without an index. Nothing else is fetched to be indexed. */
  readonly fetched = new Spans();

  constructor(directory: string) {
    this.#directory = directory;
  }

  get blocks(): readonly Block[] {
    return this.#blocks;
  }

  #pathOf({ from, to }: Span): string {
    return `${this.#directory}/${String(from).padStart(16, '0')}-${to}.block`;
  }

  /** Reads the heads of all files, and deletes those that are of no use. */
  async load(): Promise<void> {
    for (const name of attempt(() => readdirSync(this.#directory))?.sort() ?? []) {
      const path = `${this.#directory}/${name}`;
      const block = attempt(() => readBlock(path));
      if (block !== null && path === this.#pathOf(block) && block.from >= (this.#blocks.at(-1)?.to ?? 0))
        this.#blocks.push(block);
      else removeFile(path);
      if (loopShare.spent()) await loopShare.turn();
    }
  }

  /** The place of the first block that ends above `offset`. */
  #placeOf(offset: number): number {
    return binarySearch(this.#blocks.length, (at) => (this.#blocks[at] as Block).to > offset);
  }

  blockAt(offset: number): Block | null {
    const block = this.#blocks[this.#placeOf(offset)];
    return block !== undefined && block.from <= offset ? block : null;
  }

  /** The offsets without blocks around one that has none. */
  gapAt(offset: number): Span {
    const place = this.#placeOf(offset);
    return {
      from: this.#blocks[place - 1]?.to ?? 0,
      to: this.#blocks[place]?.from ?? Number.POSITIVE_INFINITY,
    };
  }

  /** It replaces the blocks that it overlaps. Throws the errors of the file system. */
  add(head: Head, bytes: Buffer): void {
    for (const block of this.#blocks) if (block.from < head.to && block.to > head.from) this.remove(block);
    const path = this.#pathOf(head);
    try {
      mkdirSync(this.#directory, { recursive: true });
      writeFileSync(path, bytes);
    } catch (error) {
      removeFile(path);
      throw error;
    }
    this.#blocks = this.#blocks.toSpliced(this.#placeOf(head.from), 0, blockOf(path, head));
  }

  /** A walk may still have a block that was replaced, even by one with the same name. */
  remove(block: Block): void {
    const place = this.#placeOf(block.from);
    if (this.#blocks[place] !== block) return;
    this.#blocks = this.#blocks.toSpliced(place, 1);
    removeFile(block.path);
  }

  removeAll(): void {
    for (const { path } of this.#blocks) removeFile(path);
    this.#blocks = [];
  }
}
