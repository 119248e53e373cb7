// Keeps the roots of a partition few, and its objects large. Small blocks are first saved in an object that all partitions share.
// When a partition has many of them, they are joined, and many roots are replaced by an index. tidy-plan.ts chooses the partitions.
import type { OffsetSpan } from '../log/index.ts';
import { type Block, Blocks } from './blocks.ts';
import { childrenOf, type Extent } from './extents.ts';
import { isShared } from './keys.ts';
import type { Bytes, Objects } from './objects.ts';
import { type Damage, isDamage } from './store.ts';
import type { Uploads } from './uploads.ts';

/** Less than this is not worth an object. */
export const SMALL_BYTES = 256 * 1024;
export const SHARED_MAX = 16;
/** One block keeps a whole shared object, with the expired or deleted records of other partitions. */
const SHARED_MAX_MS = 24 * 60 * 60 * 1000;
const ROOTS_MAX = 32;
const INDEX_EXTENTS = 16;
/** Every backup repeats the roots of every partition, and thousands may be silent. */
const SILENT_ROOTS_MAX = 4;

const isOld = ({ timeMs }: Pick<Extent, 'timeMs'>, nowMs: number): boolean => timeMs < nowMs - SHARED_MAX_MS;

const rootsMaxOf = (extents: readonly Extent[], nowMs: number): number =>
  extents.every((extent) => isOld(extent, nowMs)) ? SILENT_ROOTS_MAX : ROOTS_MAX;

export function isUntidy(extents: readonly Extent[], nowMs: number): boolean {
  const shared = extents.filter(({ key }) => isShared(key));
  return (
    shared.length >= SHARED_MAX ||
    extents.length - shared.length > rootsMaxOf(extents, nowMs) ||
    shared.some((block) => isOld(block, nowMs))
  );
}

export interface TidyParts {
  readonly objects: Objects;
  readonly uploads: Uploads;
  /** Throws, unless the block may stay as it is. */
  readonly onDamage: (block: Extent, error: Damage) => void;
}

export interface TidyOptions {
  /** A lower limit than the usual one. */
  readonly rootsMax?: number | undefined;
  /** Blocks that are downloaded already. */
  readonly downloaded?: ReadonlyMap<Bytes, Buffer>;
  /** Takes the last block if it is small and may still grow. The roots then lack it, and the caller saves it in a shared object. */
  readonly share?: ((block: Block) => void) | undefined;
}

/** The same records in at most `ROOTS_MAX` extents. Only damaged blocks stay in their shared object, where they can be put back. */
export async function tidy(
  id: string,
  extents: readonly Extent[],
  parts: TidyParts,
  nowMs = 0,
  { rootsMax = rootsMaxOf(extents, nowMs), downloaded, share }: TidyOptions = {},
): Promise<Extent[]> {
  const { objects, uploads } = parts;
  const read = (block: Extent) => downloaded?.get(block) ?? unlessDamaged(objects.read(block), block, parts);
  const roots: Extent[] = [];
  for (const run of smallRuns(extents)) {
    const contents = hasShared(run) ? await Promise.all(run.map(read)) : [];
    const readable = new Map(run.map((extent, at) => [extent, contents[at]]));
    for (const part of smallRuns(run, (extent) => Boolean(readable.get(extent)))) {
      if (!hasShared(part) || !readable.get(part[0] as Extent)) {
        roots.push(...part);
        continue;
      }
      const blocks = new Blocks();
      for (const extent of part) blocks.addRange(readable.get(extent) as Buffer, extent.from, extent.to);
      const block = blocks.list[0] as Block;
      const mayGrow = blocks.list.length === 1 && part.at(-1) === extents.at(-1) && !isOld(block, nowMs);
      if (share && mayGrow) share(block);
      else roots.push(await uploads.own(id, blocks.list));
    }
  }
  if (rootsMax < ROOTS_MAX && roots.length > rootsMax) return [await singleRoot(id, roots, parts)];
  return await indexed(id, roots, uploads);
}

function unlessDamaged<T>(reading: Promise<T>, extent: Extent, { onDamage }: TidyParts): Promise<T | null> {
  return reading.catch((error: unknown) => {
    if (!isDamage(error)) throw error;
    onDamage(extent, error);
    return null;
  });
}

/** Replaces groups of extents by indexes, until at most `ROOTS_MAX` are left. */
async function indexed(id: string, extents: readonly Extent[], uploads: Uploads): Promise<Extent[]> {
  const roots = [...extents];
  while (roots.length > ROOTS_MAX) {
    const at = shallowest(roots);
    roots.splice(at, INDEX_EXTENTS, await uploads.index(id, roots.slice(at, at + INDEX_EXTENTS)));
  }
  return roots;
}

/**
 * One index for all roots. If one index is deeper than the others, as the last such root is, the new one takes in its list. Otherwise
 * each would be deeper than the last, and soon exceed the depth that readers accept.
 */
async function singleRoot(id: string, roots: readonly Extent[], parts: TidyParts): Promise<Extent> {
  const deepest = roots.reduce((one, other) => (other.depth > one.depth ? other : one));
  const isIndex = deepest.depth > 1 && deepest.partition === undefined;
  // Compaction may have cut it into several roots.
  const isAlone = roots.every(({ key, depth }) => key === deepest.key || depth < deepest.depth);
  const extents: Extent[] = [];
  for (const root of roots) {
    const isTakenIn = isIndex && isAlone && root.key === deepest.key;
    const list = isTakenIn ? await unlessDamaged(childrenOf(root, parts.objects.list), root, parts) : null;
    extents.push(...(list ?? [root]));
  }
  return await parts.uploads.index(id, await indexed(id, extents, parts.uploads));
}

/** The blocks that `tidy` reads. */
export const joinedBlocksOf = (extents: readonly Extent[]): Extent[] =>
  smallRuns(extents).filter(hasShared).flat();

const hasShared = (extents: readonly Extent[]): boolean => extents.some(({ key }) => isShared(key));
const isSmall = ({ depth, size }: Extent): boolean => depth === 0 && size < SMALL_BYTES;

/** Groups ranges that follow each other, as far as `takes` allows. */
export function runsOf<T extends OffsetSpan>(all: readonly T[], takes?: (run: T[], next: T) => boolean) {
  const runs: T[][] = [];
  for (const one of all) {
    const run = runs.at(-1) ?? [];
    if (run.at(-1)?.to === one.from && (takes?.(run, one) ?? true)) run.push(one);
    else runs.push([one]);
  }
  return runs;
}

/** Groups small extents. Every other extent is a group of its own. */
const smallRuns = (extents: readonly Extent[], mayJoin = isSmall): Extent[][] =>
  runsOf(extents, (run, next) => mayJoin(run[0] as Extent) && mayJoin(next) && run.length < ROOTS_MAX);

/** Where the first of the groups begins whose index would be least deep. So the depth grows with the logarithm of the size. */
function shallowest(roots: readonly Extent[]): number {
  const depths = roots
    .slice(INDEX_EXTENTS - 1)
    .map((_, at) => Math.max(1, ...roots.slice(at, at + INDEX_EXTENTS).map(({ depth }) => depth)));
  return depths.indexOf(Math.min(...depths));
}
