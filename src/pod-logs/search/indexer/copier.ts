// Takes blocks from other loggers. They describe the same committed records, and to copy a block takes a small part of the time that it
// takes to parse those. A logger copies a block that it can get, waits for one that the leader will write, and builds any other.
import { type Block, decodeHead, type Head, INDEX_VERSION, revisionOf } from '../blocks/block.ts';
import { type Indexes, nameOf } from '../blocks/indexes.ts';
import { attempt, type PartitionIndex } from '../blocks/partition-index.ts';
import { isOutdated, PARSER_REVISION } from '../blocks/revision.ts';
import { SectionReader } from '../blocks/sections.ts';
import { type Span, SpanList } from '../blocks/spans.ts';
import type { BlockPart, CopyBlock, Later, WantedBlock } from '../protocol/types.ts';
import type { PartitionReader } from '../records/reader.ts';
import type { Indexed } from './plan.ts';

/** Replication waits behind each part. */
const PART_BYTES = 256 * 1024;
/** After the leader has sent a block that is of no use, it is not asked for that partition for this long. */
const PAUSE_MS = 5 * 60_000;

export interface IndexedPartition extends Indexed {
  readonly reader: PartitionReader;
}

/** Null if this logger must build the block. */
export type Copy = { readonly head: Head; readonly bytes: Buffer } | Later | null;

/** Compaction may have removed records here that the other logger still serves. */
const isWhole = ({ from, to, records }: Block): boolean => records === to - from;

/** For another logger, from the byte `at` on. `willWrite` says whether a missing or outdated block is only a matter of time. */
export function blockPartOf(
  indexes: Indexes,
  { version, name, offset, commit, revision }: WantedBlock,
  at: number,
  willWrite: (index: PartitionIndex, outdated: Block | null) => boolean,
): BlockPart | Later | null {
  const index = indexes.opened(name);
  if (!index || version !== INDEX_VERSION || (revision ?? PARSER_REVISION) !== PARSER_REVISION) return null;
  const block = index.list.at(offset);
  if (block !== null && !isWhole(block)) return null;
  if (block === null || (revision !== undefined && isOutdated(block)))
    return commit !== undefined && willWrite(index, block) ? 'later' : null;
  const { from, to, sizeBytes } = block;
  if (to > (commit ?? to)) return 'later';
  if (at >= sizeBytes) return null;
  using file = new SectionReader(block.path);
  const bytes = attempt(() => file.unchecked(at, Math.min(PART_BYTES, sizeBytes - at)));
  return bytes && { from, to, sizeBytes, base64: bytes.toString('base64') };
}

/** Its methods reject as the reader does. */
export class Copier {
  readonly #copy: CopyBlock;
  readonly #gapOffsetsMin: number;
  /** These offsets are built if they lose their block. So a block that turns out to be damaged is not copied again. */
  readonly #spent = new WeakMap<PartitionIndex, SpanList<Span>>();
  readonly #pausedMs = new WeakMap<PartitionIndex, number>();

  constructor(copy: CopyBlock, gapOffsetsMin: number) {
    this.#copy = copy;
    this.#gapOffsetsMin = gapOffsetsMin;
  }

  /** Any logger's block with the last offset of a gap. It may reach into the block above. */
  async forGap(served: IndexedPartition, offset: number, isFollower: boolean): Promise<Copy> {
    const { partition, index } = served;
    const gap = index.list.gapAt(offset);
    const isShort = offset - Math.max(gap.from, partition.first) < this.#gapOffsetsMin;
    if ((isShort && !isFollower) || this.#isSpent(index, offset)) return null;
    const copy = await this.#fetch(served, offset, isFollower ? { commit: partition.commit } : {});
    if (copy === 'later') return isFollower ? copy : null;
    // Replacing the block below would open the next gap, and so on through the whole index.
    if (copy === null || copy === 'useless' || copy.head.from < gap.from) return null;
    // The same goes for the block above, so the rest of that one is built, unless it needs replacing anyway.
    const above = index.list.at(copy.head.to - 1);
    this.#spend(served, { from: copy.head.from, to: above && !isOutdated(above) ? above.to : copy.head.to });
    return copy;
  }

  /** The leader's block with this offset, of the current revision. It may overlap any others. */
  async fromLeader(served: IndexedPartition, offset: number): Promise<Copy> {
    const { partition, index } = served;
    if (this.#isSpent(index, offset) || performance.now() < (this.#pausedMs.get(index) ?? 0)) return null;
    const copy = await this.#fetch(served, offset, { commit: partition.commit, revision: PARSER_REVISION });
    if (copy === null || copy === 'later') return copy;
    if (copy === 'useless' || revisionOf(copy.bytes) !== PARSER_REVISION) {
      this.#pausedMs.set(index, performance.now() + PAUSE_MS);
      return null;
    }
    this.#spend(served, copy.head);
    return copy;
  }

  async #fetch(
    { partition, reader }: IndexedPartition,
    offset: number,
    conditions: Pick<WantedBlock, 'commit' | 'revision'>,
  ): Promise<Copy | 'useless'> {
    const copy = await this.#copy({ version: INDEX_VERSION, name: nameOf(partition), offset, ...conditions });
    if (copy === null || copy === 'later') return copy;
    const bytes = Buffer.from(copy.buffer, copy.byteOffset, copy.length);
    const head = decodeHead(bytes);
    if (head === null || !(head.from <= offset && offset < head.to) || head.to > partition.commit)
      return 'useless';
    // As when an index is opened: the same log time means the same record.
    return (await reader.logMsFrom(head.to - 1)) === head.lastLogMs ? { head, bytes } : 'useless';
  }

  #isSpent(index: PartitionIndex, offset: number): boolean {
    return Boolean(this.#spent.get(index)?.at(offset));
  }

  #spend({ partition, index }: Indexed, { from, to }: Span): void {
    const spent = this.#spent.get(index) ?? new SpanList();
    this.#spent.set(index, spent);
    spent.items = spent.items.filter((span) => span.to > partition.first);
    spent.add({ from, to });
  }
}
