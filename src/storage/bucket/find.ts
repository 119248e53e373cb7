// Finds the backup that a URL means, for a restore or an export. It never guesses between logs.
import { LoggerError } from '../../common/errors.ts';
import { type Backup, readBackup } from './backup.ts';
import { folderOf, isFolder, pinKey, sourceOf, stampOf } from './keys.ts';
import { choicesOf, heirsOf, isBlank, recordsEverIn } from './lineage.ts';
import { isDamage, type Store, type Stores, unavailable } from './store.ts';

const FOLDERS_MAX = 200;
const LISTED_MAX = 60;
/** How many backups of a log are tried if its newest is damaged. */
const TRIED_MAX = 10;

export interface Found {
  /** Of the prefix that holds the logs' folders. */
  readonly url: string;
  readonly backup: Backup;
  /** Set if the log has a newer backup, which is damaged. */
  readonly damage?: Error;
}

/** The keys of a log's backups, oldest first. */
export async function backupsIn(store: Store, folder: string): Promise<string[]> {
  const keys: string[] = [];
  for await (const name of store.list(`${folder}/backups/`))
    if (stampOf(name) !== null) keys.push(`${folder}/backups/${name}`);
  return keys.sort();
}

export async function foldersIn(store: Store): Promise<string[]> {
  const folders: string[] = [];
  for await (const name of store.list('')) {
    if (isFolder(name.slice(0, -1))) folders.push(name.slice(0, -1));
    if (folders.length > FOLDERS_MAX)
      throw unavailable(`${store.url} holds more than ${FOLDERS_MAX} logs: add the folder of one to the URL`);
  }
  return folders.sort();
}

/** The last of these backups that is intact; null if there are no keys. Rejects if all that it tries are damaged. */
async function lastIntact(store: Store, keys: readonly string[]): Promise<Found | null> {
  let damage: Error | undefined;
  for (const key of keys.slice(-TRIED_MAX).reverse()) {
    try {
      return { url: store.url, backup: await readBackup(store, key), ...(damage && { damage }) };
    } catch (error) {
      if (!isDamage(error)) throw error;
      damage ??= error;
    }
  }
  if (damage) throw damage;
  return null;
}

/** The keys of the backups that a URL names, for each log. */
async function keysByLog(stores: Stores, from: string): Promise<string[][]> {
  const { url, folder, backup } = sourceOf(from);
  if (backup !== null) return [[backup]];
  const logs: string[][] = [];
  for (const one of folder === null ? await foldersIn(stores(url)) : [folder])
    logs.push(await backupsIn(stores(url), one));
  return logs;
}

/** One for each log that the URL names. */
export async function newestBackups(stores: Stores, from: string): Promise<Found[]> {
  const all: Found[] = [];
  for (const keys of await keysByLog(stores, from)) {
    const found = await lastIntact(stores(sourceOf(from).url), keys);
    if (found) all.push(found);
  }
  return all;
}

/**
 * For people: the newest backup of each log or, if the URL names a log, some of its backups from the oldest to the newest. With
 * `beforeMs`, the last backup of each log before that time. A damaged one does not hide the others, which are needed most then.
 */
export async function listBackups(
  stores: Stores,
  from: string,
  beforeMs?: number,
): Promise<{ readonly all: Found[]; readonly damage: Error | null }> {
  const { url, folder } = sourceOf(from);
  const store = stores(url);
  const logs = await keysByLog(stores, from);
  const rows = folder !== null && beforeMs === undefined ? someOf(logs.flat()).map((key) => [key]) : logs;
  const all: Found[] = [];
  let damage: Error | null = null;
  for (const keys of rows) {
    try {
      const found = await lastIntact(
        store,
        beforeMs === undefined ? keys : await before(store, keys, beforeMs),
      );
      if (found) all.push(found);
      damage = found?.damage ?? damage;
    } catch (error) {
      if (!isDamage(error)) throw error;
      damage = error;
    }
  }
  return { all, damage };
}

/** Evenly spread, with the last one. */
function someOf(keys: readonly string[]): string[] {
  const step = Math.ceil(keys.length / LISTED_MAX);
  return keys.filter((_, at) => (keys.length - 1 - at) % step === 0);
}

/** A binary search, because keys have no time. A damaged backup counts with the intact one before it. */
async function before(store: Store, keys: readonly string[], timeMs: number): Promise<string[]> {
  let [low, high] = [0, keys.length];
  while (low < high) {
    const middle = Math.floor((low + high) / 2);
    const { backup } = (await lastIntact(store, keys.slice(0, middle + 1))) as Found;
    if (backup.timeMs < timeMs) low = middle + 1;
    else high = middle;
  }
  return keys.slice(0, low);
}

/**
 * Rejects with `bucket-unavailable` if there is no backup, or if the user must choose. A restored log does not replace its origin
 * here: in the bucket, a trial beside an idle log looks the same as the successor of a lost one.
 */
export async function findBackup(stores: Stores, from: string): Promise<Found> {
  const all = await newestBackups(stores, from);
  const spoiled = all.find(({ damage }) => damage);
  // A person is at hand, who may be able to repair it.
  if (spoiled)
    throw new LoggerError(
      'bucket-damaged',
      `${spoiled.damage?.message}; the last intact backup is ${spoiled.url}/${spoiled.backup.key}`,
    );
  const origins = new Set(all.flatMap(({ backup }) => Object.keys(backup.sources)));
  // The others come from installations that lacked the restore value.
  const used = all.filter(({ backup }) => !isBlank(backup) || origins.has(folderOf(backup.key)));
  const choices = used.length > 0 ? used : all;
  if (choices.length > 1)
    throw unavailable(`${from} holds several logs; name one of them: ${choices.map(described).join(', ')}`);
  const [found] = choices;
  if (found === undefined) throw unavailable(`there is no backup in ${from}`);
  return found;
}

/**
 * The backup that a setting names for a new log of `cluster` in `url`. Rejects if that cluster has restored it before: the setting
 * may have been forgotten since, and the records after that restore would be dropped.
 */
export async function findUnrestored(
  stores: Stores,
  from: string,
  url: string,
  cluster: string,
): Promise<Found> {
  const found = await findBackup(stores, from);
  const restored = await restoredFrom(stores(found.url), folderOf(found.backup.key), sourceOf(from).backup);
  if (restored.size === 0) return found;
  // A log without an intact backup cannot be continued, and must not block the restore that replaces it.
  const { all } = await listBackups(stores, url);
  const later = all
    .map(({ backup }) => backup)
    .filter(({ key, sources }) => [folderOf(key), ...Object.keys(sources)].some((one) => restored.has(one)));
  const heirs = heirsOf(cluster, later).map((backup) => described({ url, backup }));
  if (heirs.length === 0) return found;
  throw unavailable(
    `${from} was restored before, and is continued by ${heirs.join(', ')}. To keep the later records, restore that log instead. To begin again without them, use another bucket URL or cluster name`,
  );
}

/** The folders of the logs that were restored from this backup, or from any in `folder` if it is null. Each has left a pin. */
async function restoredFrom(store: Store, folder: string, backup: string | null): Promise<Set<string>> {
  const holders = new Set<string>();
  for await (const name of store.list(`${folder}/pins/`)) {
    const pinned = backup === null ? null : await intactBackup(store, `${folder}/pins/${name}`);
    if (pinned === null || pinned.key === backup) holders.add(name.replace(/\.json\.gz$/, ''));
  }
  return holders;
}

/** Null if it is missing or damaged. */
export const intactBackup = (store: Store, key: string): Promise<Backup | null> =>
  readBackup(store, key).catch((error: unknown) => (isDamage(error) ? null : Promise.reject(error)));

/** The newest intact backup of each log that a new log of `cluster` could continue. Empty only if the bucket has no log of that name. */
export async function choicesIn(stores: Stores, url: string, cluster: string): Promise<Found[]> {
  const all = await selectedIn(stores, url, (backups) => choicesOf(cluster, backups));
  const choices: Found[] = [];
  for (const found of all) if (!(await hasDescendant(stores(url), found.backup, all))) choices.push(found);
  return choices;
}

/** Whether one of `others` descends from this backup through a log whose folder was deleted. That log's pin remains. */
async function hasDescendant(store: Store, { key }: Backup, others: readonly Found[]): Promise<boolean> {
  const folder = folderOf(key);
  for (const { backup } of others) {
    if (!Object.hasOwn(backup.sources, folder)) continue;
    for (const holder of Object.keys(backup.sources))
      if (holder !== folder && (await intactBackup(store, pinKey(folder, holder)))?.key === key) return true;
  }
  return false;
}

export const heirsIn = (stores: Stores, url: string, cluster: string): Promise<Found[]> =>
  selectedIn(stores, url, (all) => heirsOf(cluster, all));

async function selectedIn(
  stores: Stores,
  url: string,
  select: (all: Backup[]) => Backup[],
): Promise<Found[]> {
  const all = await newestBackups(stores, url);
  const selected = select(all.map(({ backup }) => backup));
  return all.filter(({ backup }) => selected.includes(backup));
}

/** The backups that a log and its origins were restored from, the latest first, as far as their pins still exist. */
export async function originsOf(stores: Stores, { url, backup }: Found): Promise<Backup[]> {
  const origins: Backup[] = [];
  for (let heir = backup; heir.origin !== null && origins.length < FOLDERS_MAX; origins.push(heir)) {
    const folder = folderOf(heir.origin);
    try {
      heir = await readBackup(stores(backup.sources[folder] ?? url), pinKey(folder, folderOf(heir.key)));
    } catch (error) {
      if (isDamage(error) && error.isMissing) break;
      throw error;
    }
  }
  return origins;
}

export function described({ url, backup }: Found): string {
  const { key, cluster, timeMs } = backup;
  const records = `${recordsEverIn(backup)} records until ${new Date(timeMs).toISOString()}`;
  return `${url}/${folderOf(key)} (cluster ${cluster}, ${records}${originText(backup)})`;
}

export const describedBackup = ({ url, backup }: Found, age: string): string =>
  `${url}/${backup.key} (taken ${age}, record count ${recordsEverIn(backup)}${originText(backup)})`;

const originText = ({ origin }: Backup): string =>
  origin === null ? '' : `, restored from ${folderOf(origin)}`;
