// Decides which block of a partition is written next. New records come first, and then the gaps, from the newest to the oldest.
//
// Large blocks take less room and are searched faster, but new records should not wait for one. So those get small blocks, which a later
// block takes in from their columns. A record is parsed once, and no block stays in memory, however many partitions there are.

import type { Block } from '../blocks/block.ts';
import { FINAL_FILL, ROWS_MAX, type Sizes } from '../blocks/layout.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import type { Span } from '../blocks/spans.ts';
import type { PartitionState } from '../protocol/types.ts';

/** A block for as many of the records [from, to) as fit. */
export interface Plan extends Span {
  /** The small blocks that it takes in. They end at `from`. */
  readonly joined: readonly Block[];
  /** The small block before those, with which a later block will join this one. */
  readonly previous?: Block | undefined;
  /** No later block will take it in. */
  readonly isFinal: boolean;
}

export interface Indexed {
  readonly partition: PartitionState;
  readonly index: PartitionIndex;
}

/** Small blocks are joined when that makes the largest of them so many times as large. */
const GROWTH = 4;
/** An index that is further behind jumps to the newest records. */
const BACKLOG_ROWS_MAX = 16 * ROWS_MAX;
/** What fits into a block is estimated from its neighbour. Records beyond that would get a small block. */
const ESTIMATED_FILL = 0.97;
const HOUR_MS = 3_600_000;

/** Records below it are left to archiver.ts. */
export const lowOf = ({ partition, index }: Indexed): number =>
  Math.max(partition.first, partition.localFirst, index.floor);

export function lagOf(indexed: Indexed): number {
  const low = lowOf(indexed);
  const rows = indexed.index.blocks.reduce(
    (sum, { from, to }) => sum + Math.max(0, to - Math.max(from, low)),
    0,
  );
  return Math.max(0, indexed.partition.commit - low - rows);
}

const capacityOf = ({ from, to, fill }: Block): number => (to - from) / fill;

/** The small blocks that end at `offset`, as far as they fit into one. The oldest comes first. */
function runBefore(indexed: Indexed, offset: number): Block[] {
  const run: Block[] = [];
  for (let fill = 0; ;) {
    const block = indexed.index.list.at((run[0]?.from ?? offset) - 1);
    fill += block?.fill ?? 0;
    if (block === null || block.isFinal || block.from < lowOf(indexed) || fill > 1) return run;
    run.unshift(block);
  }
}

function isWorthJoining(run: readonly Block[], newRows: number, { tailBytes }: Sizes): boolean {
  const fills = run.map(({ fill }) => fill);
  const fill = fills.reduce((sum, one) => sum + one, newRows / capacityOf(run[0] as Block));
  return (
    fill >= Math.min(FINAL_FILL, GROWTH * Math.max(...fills)) ||
    run.reduce((sum, { plainBytes }) => sum + plainBytes, 0) < tailBytes
  );
}

/** For the records after the last block. `sizeBytes` estimates them; it is infinite if they should not wait for more. */
export function newestOf(indexed: Indexed, sizes: Sizes): (Plan & { readonly sizeBytes: number }) | null {
  const last = indexed.index.blocks.at(-1);
  const from = Math.max(lowOf(indexed), last?.to ?? 0);
  const to = indexed.partition.commit;
  if (from >= to) return null;
  if (last === undefined || to - from > BACKLOG_ROWS_MAX)
    return {
      from: Math.max(from, to - sizes.firstRows),
      to,
      joined: [],
      isFinal: false,
      sizeBytes: Infinity,
    };
  const joined = runBefore(indexed, from);
  let previous: Block | undefined;
  while (joined.length > 0 && !isWorthJoining(joined, to - from, sizes)) previous = joined.shift();
  const sizeBytes = ((to - from) * last.plainBytes) / last.records || Infinity;
  return { from, to, joined, previous, isFinal: false, sizeBytes };
}

/** For the end of the newest gap, which is at the log time `logMs`. */
export function olderOf(indexed: Indexed): (Plan & { readonly logMs: number }) | null {
  const { blocks } = indexed.index;
  const low = lowOf(indexed);
  const above = blocks.findLast(({ from }, at) => from > Math.max(low, blocks[at - 1]?.to ?? 0));
  if (above === undefined) return null;
  const { from: to, firstLogMs: logMs } = above;
  const start = Math.max(low, indexed.index.list.gapAt(to - 1).from);
  // A full block of a quiet partition reaches back for days, and would delay the last hour of the others.
  const growth = Math.max(GROWTH, HOUR_MS / Math.max(1, above.lastLogMs - logMs));
  const rows = Math.min(capacityOf(above), growth * (above.to - to));
  // Only a forward read skips the offsets that compaction has emptied.
  const isAll = to - start <= rows || to <= indexed.partition.gapsBelow;
  const from = isAll ? start : to - Math.ceil(ESTIMATED_FILL * rows);
  return { from, to, joined: runBefore(indexed, from), isFinal: true, logMs };
}
