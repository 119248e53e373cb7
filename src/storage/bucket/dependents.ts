// Finds the logs that still need another log's folder. A restored log reads its older records there, until they have expired or
// were compacted, and until the last backup that names them has left its history.
import { readBackup } from './backup.ts';
import { collectKeys } from './extents.ts';
import { backupsIn, type Found } from './find.ts';
import { folderOf } from './keys.ts';
import { Objects } from './objects.ts';
import { isDamage, type Stores } from './store.ts';

/** `logs` has the newest backup of each log in one URL. Returns, for each of their folders, the folders of the logs that need it. */
export async function dependentsOf(
  stores: Stores,
  logs: readonly Found[],
): Promise<Map<string, Set<string>>> {
  const dependents = new Map(logs.map(({ backup }) => [folderOf(backup.key), new Set<string>()]));
  for (const log of logs) {
    const store = stores(log.url);
    const folder = folderOf(log.backup.key);
    // Later backups name only what the oldest names, and newer objects of their own folder.
    const [oldest = log.backup.key] = await backupsIn(store, folder);
    for (const source of await sourcesNamed(stores, log, oldest)) dependents.get(source)?.add(folder);
    for await (const name of store.list(`${folder}/pins/`)) {
      const holder = name.replace(/\.json\.gz$/, '');
      if (dependents.has(holder)) continue;
      // That log saves elsewhere, or has not saved yet. It may need all that it began with.
      const sources = await sourcesNamed(stores, log, `${folder}/pins/${name}`);
      for (const source of [folder, ...sources]) dependents.get(source)?.add(holder);
    }
  }
  return dependents;
}

/** The other folders whose objects one backup of a log names. If it is damaged, all that it could name. */
async function sourcesNamed(stores: Stores, { url, backup }: Found, key: string): Promise<string[]> {
  const sources = Object.keys(backup.sources);
  if (sources.length === 0) return [];
  const keys = new Set<string>();
  try {
    const { partitions } = await readBackup(stores(url), key);
    const { list } = new Objects(stores, url, backup);
    for (const { extents } of partitions) await collectKeys(extents, list, keys);
  } catch (error) {
    if (isDamage(error)) return sources;
    throw error;
  }
  const named = new Set(Array.from(keys, folderOf));
  return sources.filter((source) => named.has(source));
}
