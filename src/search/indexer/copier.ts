// Fills gaps of the index with the blocks of other loggers. They describe the same committed records, and to copy a block takes a small
// part of the time that it takes to parse those.
import { type Block, decodeHead, type Head, INDEX_VERSION } from '../blocks/block.ts';
import { type Indexes, nameOf } from '../blocks/indexes.ts';
import { attempt, type PartitionIndex } from '../blocks/partition-index.ts';
import { SectionReader } from '../blocks/sections.ts';
import type { BlockPart, CopyBlock, WantedBlock } from '../protocol/types.ts';
import type { PartitionReader } from '../records/reader.ts';
import type { Indexed } from './plan.ts';

/** Replication waits behind each part. */
const PART_BYTES = 256 * 1024;

/** Compaction may have removed records here that the other logger still serves. */
const isWhole = ({ from, to, records }: Block): boolean => records === to - from;

/** For another logger, from the byte `at` on. Null if this one has no such block. */
export function blockPartOf(indexes: Indexes, wanted: WantedBlock, at: number): BlockPart | null {
  const block = wanted.version === INDEX_VERSION ? indexes.opened(wanted.name)?.list.at(wanted.offset) : null;
  if (!block || !isWhole(block) || at >= block.sizeBytes) return null;
  const { from, to, sizeBytes } = block;
  using file = new SectionReader(block.path);
  const bytes = attempt(() => file.unchecked(at, Math.min(PART_BYTES, sizeBytes - at)));
  return bytes && { from, to, sizeBytes, base64: bytes.toString('base64') };
}

export class Copier {
  readonly #copy: CopyBlock;
  readonly #gapOffsetsMin: number;
  /** Copies only go downwards. So a block that turns out to be damaged is built from its records, and not copied again. */
  readonly #copiedFrom = new WeakMap<PartitionIndex, number>();

  constructor(copy: CopyBlock, gapOffsetsMin: number) {
    this.#copy = copy;
    this.#gapOffsetsMin = gapOffsetsMin;
  }

  /** A block with the last offset of a gap. It may reach into the block above. Null if there is none. Rejects as the reader does. */
  async blockAt(
    { partition, index }: Indexed,
    reader: PartitionReader,
    offset: number,
  ): Promise<{ head: Head; bytes: Buffer } | null> {
    const gap = index.list.gapAt(offset);
    const isShort = offset - Math.max(gap.from, partition.first) < this.#gapOffsetsMin;
    if (isShort || offset >= (this.#copiedFrom.get(index) ?? Number.POSITIVE_INFINITY)) return null;
    const copy = await this.#copy({ version: INDEX_VERSION, name: nameOf(partition), offset });
    if (copy === null) return null;
    const bytes = Buffer.from(copy.buffer, copy.byteOffset, copy.length);
    const head = decodeHead(bytes);
    if (head === null || !(head.from <= offset && offset < head.to) || head.to > partition.commit)
      return null;
    // Replacing the block below would open the next gap, and so on through the whole index.
    if (head.from < gap.from) return null;
    // As when an index is opened: the same log time means the same record.
    if ((await reader.logMsFrom(head.to - 1)) !== head.lastLogMs) return null;
    this.#copiedFrom.set(index, head.from);
    return { head, bytes };
  }
}
