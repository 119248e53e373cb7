// Chooses the partitions that a backup tidies (tidy.ts), and tidies them in groups. A group reads each shared object about once and writes
// one, so the number of requests depends on the bytes, and hardly on the number of partitions.
import { loopShare } from '../../common/lib/loop-share.ts';
import { filterInTurns } from '../../common/lib/turns.ts';
import { BACKUP_ROOTS_MAX, PARTITIONS_MAX } from '../../common/limits.ts';
import type { Block } from './blocks.ts';
import { rewrite } from './erasure.ts';
import { type Extent, withExtent } from './extents.ts';
import { isShared } from './keys.ts';
import { isUntidy, joinedBlocksOf, SHARED_MAX, type TidyParts, tidy } from './tidy.ts';
import type { Uploads } from './uploads.ts';

/** The roots that a partition keeps when the backup has too many, besides one shared block. */
const CROWDED_ROOTS_MAX = 2;
/** A partition that has become silent needs an upload. Thousands at once would delay the backup, so the others wait for the next ones. */
const AGED_MAX = PARTITIONS_MAX / 16;
const GROUP_MAX_BYTES = 8 * 1024 * 1024;
const GROUP_BLOCKS_MAX = 4096;
const TIDIED_AT_ONCE = 8;

/** A partition during a backup. */
export interface Rooted {
  readonly partition: { readonly id: string };
  extents: readonly Extent[];
}

export interface SmallBlock {
  readonly owner: Rooted;
  readonly block: Block;
}

export interface PlanParts extends TidyParts {
  readonly cut: { readonly timeMs: number };
  /** Throws once the backup can no longer be committed. */
  readonly assertWanted: () => void;
  /** For tests, in place of `BACKUP_ROOTS_MAX`. */
  readonly backupRootsMax?: number;
}

/** Whether the partition with this id has erased records. */
export type IsErased = (id: string) => boolean;

/** Saves the blocks in one object, and adds each to the roots of its owner. */
export async function saveShared(small: readonly SmallBlock[], uploads: Uploads): Promise<void> {
  if (small.length === 0) return;
  const extents = await uploads.shared(small.map(({ block }) => block));
  for (const [at, { owner }] of small.entries()) {
    if (loopShare.spent()) await loopShare.turn();
    owner.extents = withExtent(owner.extents, extents[at] as Extent);
  }
}

/**
 * Afterwards the partitions have at most `BACKUP_ROOTS_MAX` roots together. For an erasure every block leaves its shared object, because
 * nothing records whose blocks lie beside it.
 */
export async function tidyAll(all: readonly Rooted[], parts: PlanParts, isErased?: IsErased): Promise<void> {
  const { objects, uploads, cut } = parts;
  const crowded = crowdedAmong(all, parts.backupRootsMax ?? BACKUP_ROOTS_MAX);
  const due = isErased ? all : await dueAmong(all, crowded, cut.timeMs);
  if (due.length > 0) await uploads.finished();
  for (const { members, blocks } of groupsOf(due)) {
    const downloaded = await objects.readNeighbours(blocks);
    const small: SmallBlock[] = [];
    const mayShare = members.length > 1 && !isErased;
    const tidyOne = async (owner: Rooted): Promise<void> => {
      const { id } = owner.partition;
      if (isErased) owner.extents = await rewrite(id, owner.extents, parts, isErased(id));
      owner.extents = await tidy(id, owner.extents, parts, cut.timeMs, {
        downloaded,
        rootsMax: crowded.has(owner) ? CROWDED_ROOTS_MAX : undefined,
        share: mayShare ? (block) => small.push({ owner, block }) : undefined,
      });
    };
    for (let at = 0; at < members.length; at += TIDIED_AT_ONCE) {
      if (loopShare.spent()) await loopShare.turn();
      parts.assertWanted();
      await Promise.all(members.slice(at, at + TIDIED_AT_ONCE).map(tidyOne));
    }
    await saveShared(small, uploads);
  }
}

/** The partitions that must give up roots so that at most `rootsMax` are left: those that have the most. */
function crowdedAmong(all: readonly Rooted[], rootsMax: number): Set<Rooted> {
  const crowded = new Set<Rooted>();
  let roots = all.reduce((sum, { extents }) => sum + extents.length, 0);
  if (roots <= rootsMax) return crowded;
  for (const one of all.toSorted((a, b) => b.extents.length - a.extents.length)) {
    crowded.add(one);
    roots -= one.extents.length - (CROWDED_ROOTS_MAX + 1);
    if (roots <= rootsMax) break;
  }
  return crowded;
}

const sharedCountOf = ({ extents }: Rooted): number => extents.filter(({ key }) => isShared(key)).length;

/** The partitions to tidy now, in the order of their blocks in the shared objects. */
async function dueAmong(
  all: readonly Rooted[],
  crowded: ReadonlySet<Rooted>,
  nowMs: number,
): Promise<Rooted[]> {
  const untidy = await filterInTurns(all, ({ extents }) => isUntidy(extents, nowMs));
  // At the time 0 no block is old, so only the numbers of roots count.
  const full = new Set(await filterInTurns(untidy, ({ extents }) => isUntidy(extents, 0)));
  const aged = untidy.filter((one) => !full.has(one));
  // The start varies, because partitions with a damaged block stay untidy and must not hold up the others.
  const start = nowMs % Math.max(1, aged.length);
  const chosen = new Set([...aged.slice(start), ...aged.slice(0, start)].slice(0, AGED_MAX));
  // Partitions that are half full go along. So those that write steadily become due together, and share their downloads.
  const isJoining = [...full].some((one) => sharedCountOf(one) >= SHARED_MAX);
  const goesAlong = (one: Rooted): boolean => isJoining && sharedCountOf(one) >= SHARED_MAX / 2;
  return await filterInTurns(
    all,
    (one) => crowded.has(one) || full.has(one) || chosen.has(one) || goesAlong(one),
  );
}

/** Consecutive partitions whose small blocks fit into memory together. */
function* groupsOf(due: readonly Rooted[]): Generator<{ members: Rooted[]; blocks: Extent[] }> {
  for (let next = 0; next < due.length;) {
    const members: Rooted[] = [];
    const blocks: Extent[] = [];
    let sizeBytes = 0;
    while (
      next < due.length &&
      sizeBytes < GROUP_MAX_BYTES &&
      members.length + blocks.length < GROUP_BLOCKS_MAX
    ) {
      const member = due[next] as Rooted;
      next += 1;
      members.push(member);
      for (const block of joinedBlocksOf(member.extents)) {
        blocks.push(block);
        sizeBytes += block.size;
      }
    }
    yield { members, blocks };
  }
}
