// Erasure in the bucket. An object stays as long as a backup names any part of it. So one backup copies the living records out of the
// objects that they may share with erased ones, and a sweep then deletes all earlier backups (erasure-sweep.ts).
import { Blocks } from './blocks.ts';
import { blocksFrom, childrenOf, type Extent } from './extents.ts';
import { isShared } from './keys.ts';
import { isDamage } from './store.ts';
import type { TidyParts } from './tidy.ts';

/**
 * The same records without shared objects below an index, where damage has once left them. Shared roots are left to `tidy`. If the
 * partition `hasErased` records, also without objects that have ignored batches. A damaged object stays, so backups go on.
 */
export async function rewrite(
  id: string,
  roots: readonly Extent[],
  { objects, uploads, onDamage }: TidyParts,
  hasErased: boolean,
): Promise<Extent[]> {
  const copied = async (extent: Extent): Promise<Extent> => {
    const blocks = new Blocks();
    for await (const block of blocksFrom([extent], 0, objects.list))
      blocks.addRange(await objects.read(block), block.from, block.to);
    return await uploads.own(id, blocks.list);
  };
  const rewritten = async (extent: Extent, root: Extent): Promise<Extent> => {
    try {
      if (extent.depth <= 1)
        return isShared(extent.key) || (hasErased && extent.isPartial) ? await copied(extent) : extent;
      const before = await childrenOf(extent, objects.list);
      const after: Extent[] = [];
      for (const child of before) after.push(await rewritten(child, root));
      return after.every((child, at) => child === before[at]) ? extent : await uploads.index(id, after);
    } catch (error) {
      if (!isDamage(error)) throw error;
      onDamage(root, error);
      return extent;
    }
  };
  const result: Extent[] = [];
  for (const root of roots) result.push(isShared(root.key) ? root : await rewritten(root, root));
  await uploads.finished();
  return result;
}
