// The index of one partition: a file for each block, named by its offsets. Files are never synced. One that is damaged or missing
// leaves a gap, which searches scan and the indexer fills.
import { randomUUID } from 'node:crypto';
import { mkdirSync, readdirSync, rmSync, truncateSync, writeFileSync } from 'node:fs';
import { binarySearch } from '../../lib/binary-search.ts';
import { loopShare } from '../../lib/loop-share.ts';
import type { Steps } from '../../lib/turns.ts';
import { type Block, blockOf, type Head, OpenBlock, readBlock } from './block.ts';
import { encodeSharedWords, readSharedWords, type SharedWords } from './shared-words.ts';
import { type Span, Spans } from './spans.ts';
import { endOfBuckets } from './word-table.ts';

/** Null if the call fails. The index is an aid: without it, a search only takes longer. */
export function attempt<Result>(call: () => Result): Result | null {
  try {
    return call();
  } catch {
    return null;
  }
}

const removeFile = (path: string): unknown => attempt(() => rmSync(path, { recursive: true, force: true }));

const SHARED = '.words';
/** Tables of more bytes are shared by fewer blocks, since all are in memory when their file is written. */
const SHARED_BYTES_MAX = 4 * 1024 * 1024;

export class PartitionIndex {
  readonly #directory: string;
  /** By offset, without overlaps. */
  #blocks: Block[] = [];
  /** With the number of their blocks that are left. */
  readonly #shared = new Map<SharedWords, number>();
  /** Null after a change. The size of all partitions is asked for after each block of any. */
  #sizeBytes: number | null = null;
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

  get sizeBytes(): number {
    this.#sizeBytes ??= [
      ...this.#blocks.map(({ sizeBytes }) => sizeBytes),
      ...Array.from(this.#shared.keys(), endOfBuckets),
    ].reduce((sum, one) => sum + one, 0);
    return this.#sizeBytes;
  }

  #pathOf({ from, to }: Span): string {
    return `${this.#directory}/${String(from).padStart(16, '0')}-${to}.block`;
  }

  /** Reads the heads of all files, and deletes those that are of no use. */
  async load(): Promise<void> {
    const paths = (attempt(() => readdirSync(this.#directory)) ?? [])
      .sort()
      .map((name) => `${this.#directory}/${name}`);
    const sharedById = new Map<number, SharedWords>();
    for (const path of paths.filter((one) => one.endsWith(SHARED))) {
      const shared = attempt(() => readSharedWords(path));
      if (shared === null) removeFile(path);
      else {
        this.#shared.set(shared, 0);
        for (const id of shared.ids) sharedById.set(id, shared);
      }
    }
    for (const path of paths.filter((one) => !one.endsWith(SHARED))) {
      const block = attempt(() => readBlock(path, sharedById));
      if (block !== null && path === this.#pathOf(block) && block.from >= (this.#blocks.at(-1)?.to ?? 0))
        this.#blocks.push(block);
      else removeFile(path);
      if (loopShare.spent()) await loopShare.turn();
    }
    for (const { shared } of this.#blocks) this.#countBlocks(shared, 1);
    for (const shared of this.#shared.keys()) this.#countBlocks(shared, 0);
  }

  /** A shared table goes with its last block. */
  #countBlocks(shared: SharedWords | null, more: number): void {
    this.#sizeBytes = null;
    if (shared === null) return;
    const count = (this.#shared.get(shared) ?? 0) + more;
    this.#shared.set(shared, count);
    if (count > 0) return;
    this.#shared.delete(shared);
    removeFile(shared.path);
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
    this.#write(path, bytes);
    this.#sizeBytes = null;
    this.#blocks = this.#blocks.toSpliced(this.#placeOf(head.from), 0, blockOf(path, head));
  }

  #write(path: string, bytes: Buffer): void {
    try {
      mkdirSync(this.#directory, { recursive: true });
      writeFileSync(path, bytes);
    } catch (error) {
      removeFile(path);
      throw error;
    }
  }

  /** Moves the tables of words of `count` final blocks into one file, if there are so many. Throws the errors of the file system. */
  *shareWords(count: number): Steps<void> {
    const own = this.#blocks.filter(
      ({ isFinal, buckets, shared }) => isFinal && buckets > 0 && shared === null,
    );
    if (own.length < count) return;
    const members: { block: Block; id: number; buckets: Buffer[] }[] = [];
    let sizeBytes = 0;
    for (const block of own.filter(({ buckets }) => buckets === own[0]?.buckets).slice(0, count)) {
      if (sizeBytes > SHARED_BYTES_MAX) break;
      using open = new OpenBlock(block);
      const buckets = attempt(() => Array.from({ length: block.buckets }, (_, at) => open.readBucket(at)));
      if (buckets === null) return this.remove(block);
      members.push({ block, id: block.id, buckets });
      sizeBytes += block.sizeBytes - block.contentsAt;
      yield;
    }
    const path = `${this.#directory}/shared-${randomUUID()}${SHARED}`;
    this.#write(path, yield* encodeSharedWords(members));
    const shared = readSharedWords(path);
    // A search may have found damage meanwhile.
    const left = members.filter(({ block }) => this.blockAt(block.from) === block);
    this.#countBlocks(shared, left.length);
    for (const { block } of left) {
      Object.assign(block, blockOf(block.path, block, shared));
      attempt(() => truncateSync(block.path, block.sizeBytes));
    }
  }

  /** A walk may still have a block that was replaced, even by one with the same name. */
  remove(block: Block): void {
    const place = this.#placeOf(block.from);
    if (this.#blocks[place] !== block) return;
    this.#blocks = this.#blocks.toSpliced(place, 1);
    removeFile(block.path);
    this.#countBlocks(block.shared, -1);
  }

  removeAll(): void {
    for (const { path } of [...this.#blocks, ...this.#shared.keys()]) removeFile(path);
    this.#shared.clear();
    this.#sizeBytes = null;
    this.#blocks = [];
  }
}
