// The blocks that one search has for a partition: those on the volume, and where the records have left it, those of the archive.
import type { Archive, Archived, ArchivedLists } from './archive.ts';
import type { Block } from './block.ts';
import type { PartitionIndex } from './partition-index.ts';
import { isOutdated } from './revision.ts';
import type { DamagedBlock } from './sections.ts';
import type { Span, SpanList } from './spans.ts';

/** Each fetch of a block takes twice as much around the missing section as the one before, and this one takes the whole block. */
const WHOLE_FETCH = 8;
const FIRST_FETCH_BYTES = 2048;

export class SearchedIndex {
  readonly local: PartitionIndex;
  readonly #archive: Archive | undefined;
  readonly #lists: ArchivedLists | undefined;
  /** The archive is used only below it. */
  readonly #localFirst: number;
  /** By path, for the blocks that this search has found incomplete. */
  readonly #fetches = new Map<string, number>();

  constructor(local: PartitionIndex, localFirst: number, archive?: Archive, lists?: ArchivedLists) {
    this.local = local;
    this.#archive = archive;
    this.#lists = lists;
    this.#localFirst = lists === undefined ? 0 : localFirst;
  }

  #archivedAt(offset: number): Archived | null {
    if (this.#lists === undefined || offset >= this.#localFirst) return null;
    const { current, outdated, other } = this.#lists;
    return current.at(offset) ?? outdated.at(offset) ?? other.at(offset);
  }

  blockAt(offset: number): Block | null {
    const local = this.local.list.at(offset);
    const archived = local === null ? this.#archivedAt(offset) : null;
    return archived === null ? local : (this.#archive as Archive).blockOf(archived);
  }

  /** The offsets without blocks around one that has none. */
  gapAt(offset: number): Span {
    const gap = this.local.list.gapAt(offset);
    if (this.#lists === undefined || offset >= this.#localFirst)
      return { ...gap, from: Math.max(gap.from, this.#localFirst) };
    const { current, outdated, other } = this.#lists;
    const gaps = [gap, current.gapAt(offset), outdated.gapAt(offset), other.gapAt(offset)];
    return { from: Math.max(...gaps.map(({ from }) => from)), to: Math.min(...gaps.map(({ to }) => to)) };
  }

  /** Cuts the offsets at the edges of blocks and gaps. The last comes first. */
  *piecesOf({ from: low, to: high }: Span): Generator<Span & { readonly block: Block | null }> {
    for (let to = high; to > low;) {
      const block = this.blockAt(to - 1);
      const from = Math.max(low, (block ?? this.gapAt(to - 1)).from);
      yield { from, to, block };
      to = from;
    }
  }

  /** The object of a block of this version of the index. */
  #objectOf(block: Block): Archived | null {
    const object = this.#listOf(block)?.at(block.to - 1);
    return object && object.key === block.key ? object : null;
  }

  #listOf(block: Block): SpanList<Archived> | undefined {
    return isOutdated(block) ? this.#lists?.outdated : this.#lists?.current;
  }

  /** False if only the times of a block are of use. */
  isReadable(block: Block): boolean {
    // The replacement of a block may have its name, and sections at the same positions.
    if (block.key === undefined) return this.local.has(block);
    return this.#objectOf(block) !== null && (this.#fetches.get(block.path) ?? 0) <= WHOLE_FETCH + 1;
  }

  /** Returns what fetches the bytes that an archived block lacks. Null for one on the volume, which is deleted. */
  mend(block: Block, { at, sizeBytes }: DamagedBlock): (() => Promise<void>) | null {
    const object = this.#objectOf(block);
    if (object === null) {
      this.local.remove(block);
      return null;
    }
    const { footerAt, wordsAt } = block;
    const [from, to] = at >= footerAt && at < wordsAt ? [footerAt, wordsAt] : [at, at + sizeBytes];
    return async () => {
      const fetches = this.#fetches.get(block.path) ?? 0;
      const around = fetches >= WHOLE_FETCH ? block.sizeBytes : FIRST_FETCH_BYTES * (2 ** fetches - 1);
      const isFetched =
        fetches <= WHOLE_FETCH && (await this.#archive?.fetch(object, from - around, to + around));
      this.#fetches.set(block.path, isFetched ? fetches + 1 : Number.POSITIVE_INFINITY);
      // The leader then writes it again.
      if (fetches > WHOLE_FETCH) this.#listOf(block)?.remove(object);
    };
  }
}
