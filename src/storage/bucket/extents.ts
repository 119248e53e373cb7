// The index of a partition in the bucket: a tree of extents, whose roots are in the backup and whose other nodes are in objects. A
// backup adds roots and shares the rest with the one before, so its size does not depend on that of the bucket.
import { binarySearch } from '../../common/lib/binary-search.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { type FieldsOf, flag, listOf, object, optional, text, whole } from '../../common/lib/shapes.ts';
import { BATCH_MAX_SIZE_BYTES } from '../../common/limits.ts';

/** A range of a partition's offsets, and the bytes that hold it. */
export interface Extent {
  /** The bytes may hold further offsets, which have expired or were replaced. They do not count. */
  readonly from: number;
  readonly to: number;
  /** 0: the bytes are record batches. 1: they are a list of such extents in the same object. More: a list of any extents. */
  readonly depth: number;
  /** Of all batches below it: their size and their latest log time. */
  readonly batchBytes: number;
  readonly timeMs: number;
  /** No batch below it is older. It may be absent. */
  readonly firstMs?: number | undefined;
  /** Set if `batchBytes` includes batches that no longer count. */
  readonly isPartial?: true;
  /** If set, `key` names a backup, and the list is that of the partition with this id there. */
  readonly partition?: string;
  readonly key: string;
  readonly at: number;
  readonly size: number;
  /** CRC-32C of the bytes. */
  readonly crc: number;
}

/** Reads the list that an extent points to. */
export type ReadList = (extent: Extent) => Promise<readonly Extent[]>;

const LIST_MAX = 4096;
const DEPTH_MAX = 64;

const EXTENT: FieldsOf<Extent> = {
  from: whole,
  to: whole,
  depth: (depth) => whole(depth) && depth <= DEPTH_MAX,
  batchBytes: whole,
  timeMs: whole,
  firstMs: optional(whole),
  isPartial: optional(flag),
  partition: optional(text),
  key: text,
  at: whole,
  // A block is larger than usual only if it is a single batch or pack.
  size: (size) => whole(size) && size <= BATCH_MAX_SIZE_BYTES,
  crc: whole,
};

export const areExtents = listOf(object(EXTENT), LIST_MAX);

/** The extents as far as they lie between `from` and `to`. */
export const within = (extents: readonly Extent[], from: number, to: number): Extent[] =>
  extents
    .filter((extent) => Math.max(extent.from, from) < Math.min(extent.to, to))
    .map((extent) =>
      extent.from >= from && extent.to <= to
        ? extent
        : { ...extent, from: Math.max(extent.from, from), to: Math.min(extent.to, to), isPartial: true },
    );

/** Adds an extent, in place of whatever held its offsets. */
export const withExtent = (extents: readonly Extent[], added: Extent): Extent[] => [
  ...within(extents, 0, added.from),
  added,
  ...within(extents, added.to, Infinity),
];

/** The first offset from `from` to `to` that no extent holds; null if there is none. */
export function firstHole(extents: readonly Extent[], from: number, to: number): number | null {
  let next = from;
  for (const extent of extents) if (extent.from <= next) next = Math.max(next, extent.to);
  return next < to ? next : null;
}

/** What an extent says about the list that it points to. */
export const summaryOf = (
  list: readonly Extent[],
): Omit<Extent, 'key' | 'at' | 'size' | 'crc' | 'depth'> => ({
  from: (list[0] as Extent).from,
  to: (list.at(-1) as Extent).to,
  batchBytes: list.reduce((sum, { batchBytes }) => sum + batchBytes, 0),
  timeMs: Math.max(...list.map(({ timeMs }) => timeMs)),
  ...(list[0]?.firstMs !== undefined && { firstMs: list[0].firstMs }),
  ...(list.some(({ isPartial }) => isPartial) && { isPartial: true }),
});

export const childrenOf = async (extent: Extent, readList: ReadList): Promise<Extent[]> =>
  within(await readList(extent), extent.from, extent.to);

/** The extents of batches that end above `offset`, in order. */
export async function* blocksFrom(
  extents: readonly Extent[],
  offset: number,
  readList: ReadList,
): AsyncGenerator<Extent, void, void> {
  const first = binarySearch(extents.length, (at) => (extents[at] as Extent).to > offset);
  for (const extent of extents.slice(first)) {
    if (extent.depth === 0) yield extent;
    else yield* blocksFrom(await childrenOf(extent, readList), offset, readList);
  }
}

/** The first extent of batches that has this log time or a later one. Null if there is none. */
export async function blockAt(
  extents: readonly Extent[],
  timeMs: number,
  readList: ReadList,
): Promise<Extent | null> {
  for (const extent of extents) {
    if (extent.timeMs < timeMs) continue;
    const block =
      extent.depth === 0 ? extent : await blockAt(await childrenOf(extent, readList), timeMs, readList);
    if (block !== null) return block;
  }
  return null;
}

/** The highest offset at which an extent begins and from which on there are certainly `bytes`. 0 if there are fewer. */
export async function offsetKeeping(
  extents: readonly Extent[],
  bytes: number,
  readList: ReadList,
): Promise<number> {
  let wanted = bytes;
  const find = async (list: readonly Extent[]): Promise<number | null> => {
    for (const extent of list.toReversed()) {
      const { depth, batchBytes, isPartial } = extent;
      if (depth > 0 && (isPartial || batchBytes >= wanted)) {
        const offset = await find(await childrenOf(extent, readList));
        if (offset !== null) return offset;
      } else if (!isPartial) {
        if (batchBytes >= wanted) return extent.from;
        wanted -= batchBytes;
      }
    }
    return null;
  };
  return (await find(extents)) ?? 0;
}

/** Too much if a block at either end counts only in part. */
export async function bytesBetween(
  extents: readonly Extent[],
  from: number,
  to: number,
  readList: ReadList,
): Promise<number> {
  let bytes = 0;
  for (const extent of extents) {
    if (extent.to <= from || extent.from >= to) continue;
    const isWhole = extent.depth === 0 || (!extent.isPartial && extent.from >= from && extent.to <= to);
    bytes += isWhole
      ? extent.batchBytes
      : await bytesBetween(await childrenOf(extent, readList), from, to, readList);
  }
  return bytes;
}

/** Adds the keys of all objects that the extents need. */
export async function collectKeys(
  extents: readonly Extent[],
  readList: ReadList,
  keys: Set<string>,
): Promise<void> {
  // Callers go through all partitions, most of which need no download.
  if (loopShare.spent()) await loopShare.turn();
  for (const extent of extents) {
    keys.add(extent.key);
    if (extent.depth > 1) await collectKeys(await childrenOf(extent, readList), readList, keys);
  }
}
