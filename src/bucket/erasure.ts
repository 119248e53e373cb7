// Erasure in the bucket. An object stays as long as a backup names any part of it. So one backup copies the living records out of the
// objects that they may share with erased ones, and a sweep then deletes all earlier backups (bucket.ts).
import { Blocks } from './blocks.ts';
import { blocksFrom, childrenOf, type Extent } from './extents.ts';
import { isShared } from './keys.ts';
import { isDamage } from './store.ts';
import type { TidyParts } from './tidy.ts';

/** The same records in objects that have no ignored batches. A shared block is left to `tidy`. A damaged one stays, so backups go on. */
export async function rewrite(id: string, roots: readonly Extent[], parts: TidyParts): Promise<Extent[]> {
  const { objects, uploads, onDamage } = parts;
  const rewritten = async (extent: Extent): Promise<Extent> => {
    if (!extent.isPartial || isShared(extent.key)) return extent;
    if (extent.depth > 1) {
      const children: Extent[] = [];
      for (const child of await childrenOf(extent, objects.list)) children.push(await rewritten(child));
      return await uploads.index(id, children);
    }
    const blocks = new Blocks();
    for await (const block of blocksFrom([extent], 0, objects.list))
      blocks.addRange(await objects.read(block), block.from, block.to);
    return await uploads.own(id, blocks.list);
  };
  const result = [...roots];
  for (const [at, root] of roots.entries())
    try {
      result[at] = await rewritten(root);
    } catch (error) {
      if (!isDamage(error)) throw error;
      onDamage(root, error);
    }
  await uploads.finished();
  return result;
}
