// Finds out whether a folder holds a history that its log does not have. A log must then save into a new folder, because its sweep
// would delete the only copy of those records (docs/internals/proofs.md).
import type { EpochEntry } from '../log/index.ts';
import { type Backup, readBackup } from './backup.ts';
import { backupsIn } from './find.ts';
import { folderOf } from './keys.ts';
import type { BucketParts } from './parts.ts';
import { isDamage } from './store.ts';

/**
 * True after a rebuild from a member that was behind, after all volumes were rolled back, and if a copy of all volumes runs elsewhere.
 * A backup that a deposed leader has written but not committed is no rival: it continues the last one, with records of this log.
 */
export async function hasRival({
  settings,
  stores,
  log,
}: Pick<BucketParts, 'settings' | 'stores' | 'log'>): Promise<boolean> {
  const folder = log.tables.atEnd.bucket?.folder;
  if (folder === undefined) return false;
  const store = stores(settings.url);
  const last = (): string | null => log.tables.atEnd.bucket?.backup ?? null;
  const isKnown = (key: string): boolean => folderOf(last() ?? '') === folder && key <= (last() ?? '');
  const newest = (await backupsIn(store, folder)).at(-1);
  if (newest === undefined || isKnown(newest)) return false;
  const backup = await readBackup(store, newest).catch((error: unknown) => {
    if (!isDamage(error)) throw error;
  });
  // This log may have committed it meanwhile.
  if (isKnown(newest)) return false;
  return backup === undefined || backup.parent !== last() || !contains(log, backup);
}

/** One leader writes all records of an epoch, so a log that has this epoch up to the cut has the same records. */
function contains(
  { epochs, end }: { readonly epochs: readonly EpochEntry[]; readonly end: number },
  { epoch: cut, offset }: Backup,
): boolean {
  const at = epochs.findIndex(({ epoch, start }) => epoch === cut.epoch && start === cut.start);
  return at >= 0 && (epochs[at + 1]?.start ?? end) >= offset;
}
