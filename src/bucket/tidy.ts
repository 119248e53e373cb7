// Keeps the roots of a partition few, and its objects large. Small blocks are first saved in an object that all partitions share.
// When a partition has many of them, they move into one object of its own, and many roots are replaced by an index.
import type { OffsetSpan } from '../log/index.ts';
import { Blocks } from './blocks.ts';
import type { Extent } from './extents.ts';
import { isShared } from './keys.ts';
import type { Objects } from './objects.ts';
import { type Damage, isDamage } from './store.ts';
import type { Uploads } from './uploads.ts';

/** Less than this is not worth an object. */
export const SMALL_BYTES = 256 * 1024;
const SHARED_MAX = 16;
/** One block keeps a whole shared object, with the expired or deleted records of other partitions. */
const SHARED_MAX_MS = 24 * 60 * 60 * 1000;
const ROOTS_MAX = 32;
const INDEX_EXTENTS = 16;
/** Every backup repeats the roots of every partition, and thousands may be silent. */
const SILENT_ROOTS_MAX = 4;
/** With so few roots, each index is deeper than the last. A backlog of old records would soon exceed the depth that readers accept. */
const SILENT_DEPTH_MAX = 4;

const rootsMaxOf = (extents: readonly Extent[], nowMs: number): number =>
  extents.every(({ timeMs, depth }) => timeMs < nowMs - SHARED_MAX_MS && depth < SILENT_DEPTH_MAX)
    ? SILENT_ROOTS_MAX
    : ROOTS_MAX;

export function isUntidy(extents: readonly Extent[], nowMs: number): boolean {
  const shared = extents.filter(({ key }) => isShared(key));
  return (
    shared.length >= SHARED_MAX ||
    extents.length - shared.length > rootsMaxOf(extents, nowMs) ||
    shared.some(({ timeMs }) => timeMs < nowMs - SHARED_MAX_MS)
  );
}

export interface TidyParts {
  readonly objects: Objects;
  readonly uploads: Uploads;
  /** Throws, unless the block may stay as it is. */
  readonly onDamage: (block: Extent, error: Damage) => void;
}

/** The same records in at most `ROOTS_MAX` extents. Only damaged blocks stay in a shared object, where they can be put back. */
export async function tidy(
  id: string,
  extents: readonly Extent[],
  { objects, uploads, onDamage }: TidyParts,
  nowMs = 0,
): Promise<Extent[]> {
  const read = (block: Extent): Promise<Buffer | null> =>
    objects.read(block).catch((error: unknown) => {
      if (!isDamage(error)) throw error;
      onDamage(block, error);
      return null;
    });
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
      roots.push(await uploads.own(id, blocks.list));
    }
  }
  while (roots.length > rootsMaxOf(roots, nowMs)) {
    const at = Math.max(0, shallowest(roots));
    roots.splice(at, INDEX_EXTENTS, await uploads.index(id, roots.slice(at, at + INDEX_EXTENTS)));
  }
  return roots;
}

export const hasShared = (extents: readonly Extent[]): boolean => extents.some(({ key }) => isShared(key));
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
