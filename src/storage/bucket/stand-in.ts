// What the next backup continues if neither copy of the last one can be read: an earlier backup, and the log on the volume. Records
// that neither has are not given up. An extent refers to the lost backup for them, so they are back once that is.
import { mapInTurns } from '../../common/lib/turns.ts';
import { type Cut, type CutPartition, type Erasure, localFirstOf } from '../log/index.ts';
import { type Backup, partitionIn, readBackup, type SavedPartition } from './backup.ts';
import { type Extent, within } from './extents.ts';
import { backupsIn } from './find.ts';
import { folderOf } from './keys.ts';
import { isDamage, type Store } from './store.ts';

const EARLIER_MAX = 16;
/** Above that of any extent in a backup. */
const REFERENCE_DEPTH = 32;

/** The newest readable backup before this one in its folder; null if there is none. */
export async function backupBefore(store: Store, key: string): Promise<Backup | null> {
  const keys = (await backupsIn(store, folderOf(key))).filter((other) => other < key);
  for (const other of keys.slice(-EARLIER_MAX).toReversed())
    try {
      return await readBackup(store, other);
    } catch (error) {
      if (!isDamage(error)) throw error;
    }
  return null;
}

/** The extents of what has left the volume, by partition id. `lost` is the last backup. */
export function standInExtents(
  cut: Cut,
  earlier: Backup | null,
  lost: { readonly key: string; readonly timeMs: number },
  erasure?: Erasure,
): Promise<Pick<SavedPartition, 'id' | 'extents'>[]> {
  // Once an erasure has swept the bucket, no backup with the text of its lines is left.
  const unswept = erasure?.topics.filter(({ isDone, request }) =>
    request === erasure.id ? erasure.remaining?.length !== 0 : !isDone,
  );
  const overwritten = new Set(unswept?.flatMap(({ lines = {} }) => Object.keys(lines)));
  return mapInTurns(cut.partitions, (partition: CutPartition) => {
    const { id, start, gapsBelow } = partition;
    const to = localFirstOf(partition);
    // An earlier state of a compacted partition could bring back a key whose tombstone has gone since.
    const known = gapsBelow <= start && !overwritten.has(id) ? earlier && partitionIn(earlier, id) : null;
    const from = Math.max(start, known?.end ?? 0);
    const rest: Extent = {
      ...lost,
      from,
      to,
      depth: REFERENCE_DEPTH,
      partition: id,
      batchBytes: 0,
      at: 0,
      size: 1,
      crc: 0,
    };
    return { id, extents: within([...(known?.extents ?? []), rest], start, to) };
  });
}
