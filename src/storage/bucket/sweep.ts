// Deletes what no backup needs any more, in the log's own folder only. All backups from a committed one on, the horizon, are kept. Each
// of them names only objects of the horizon and objects with a later stamp. So it is enough to walk the horizon, and a deposed
// leader may finish its sweep (docs/internals/proofs.md).
import { messageOf } from '../../common/errors.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { type Backup, type Milestone, partitionIn, readBackup } from './backup.ts';
import { collectKeys, type Extent, type ReadList } from './extents.ts';
import { backupsIn } from './find.ts';
import { copyKeyOf, folderOf, isShared, partitionFolder, sharedFolder, stampOf } from './keys.ts';
import { Objects } from './objects.ts';
import { type Damage, isDamage, type Store, type Stores } from './store.ts';

const REMOVALS_AT_ONCE = 8;
const MISSING_MAX = 10;

/** The newest backup that is at least `historyMs` old; null if there is none. */
export const horizonOf = (head: Backup, nowMs: number, historyMs: number): Milestone | null =>
  [...head.milestones, head].findLast(({ timeMs }) => timeMs <= nowMs - historyMs) ?? null;

/** For the backup after `parent`: the horizon, and one backup for each half of the history since. */
export function milestonesAfter(parent: Backup, nowMs: number, historyMs: number): Milestone[] {
  const horizon = horizonOf(parent, nowMs, historyMs);
  const kept = parent.milestones.filter(({ key }) => horizon === null || key >= horizon.key);
  const isDue = parent.timeMs - (kept.at(-1)?.timeMs ?? -Infinity) >= historyMs / 2 || horizon === parent;
  return isDue ? [...kept, { key: parent.key, timeMs: parent.timeMs }] : kept;
}

export interface Swept {
  /** Some keys that the newest backup names, but the bucket lacks. */
  readonly missing: readonly string[];
  /** About an object that could not be read; null if all could. */
  readonly damage: Damage | null;
  /** The number of objects that it deleted. */
  readonly removed: number;
  /** Why objects that no backup needs may remain. */
  readonly remaining: readonly string[];
}

/** `head` is a committed backup, and `horizonKey` names it or one of its milestones. */
export async function sweep(stores: Stores, url: string, head: Backup, horizonKey: string): Promise<Swept> {
  const store = stores(url);
  const folder = folderOf(head.key);
  const limit = stampOf(horizonKey) as string;
  // An earlier leader may have had a shorter history.
  if (!(await backupsIn(store, folder)).includes(horizonKey))
    return { missing: [], damage: null, removed: 0, remaining: [`${url} does not list ${horizonKey}`] };
  const horizon = await readBackup(store, horizonKey);
  const isOld = (key: string, stamp: string): boolean => stamp < limit && !head.lost?.includes(key);
  let removed = await removeIn(store, `${folder}/backups/`, isOld);
  // Only now: a restore writes its pin and then checks that its backup is still there. One of the two sees the other.
  const kept = [horizon];
  for await (const name of store.list(`${folder}/pins/`))
    kept.push(await readBackup(store, `${folder}/pins/${name}`));
  const copies = new Set([...kept.map(({ key }) => key), ...(head.lost ?? [])].map(copyKeyOf));
  const objects = new Objects(stores, url, head);
  const missing: string[] = [];
  const remaining: string[] = [];
  let damage: Damage | null = null;
  const noteDamage = (error: unknown): void => {
    if (!isDamage(error)) throw error;
    damage ??= error;
  };

  const sweepFolder = async (
    path: string,
    collect: (backup: Backup, list: ReadList) => Promise<Set<string>>,
    listed?: readonly string[],
  ): Promise<void> => {
    // A damaged list may be put back. It names nothing with a later stamp than its own, so only that can go meanwhile.
    let unknownUpTo = '';
    const list: ReadList = (extent) =>
      objects.list(extent).catch((error: unknown) => {
        noteDamage(error);
        if (remaining.length === 0) remaining.push(messageOf(error));
        const stamp = stampOf(extent.key) ?? limit;
        if (stamp > unknownUpTo) unknownUpTo = stamp;
        return [];
      });
    const keysOf = (backup: Backup): Promise<Set<string>> => collect(backup, list);
    const needed = [copies, ...(await Promise.all(kept.map(keysOf)))];
    const unseen = await keysOf(head);
    for (const key of unseen) if (!key.startsWith(path)) unseen.delete(key);
    const isUnneeded = (key: string, stamp: string): boolean => {
      unseen.delete(key);
      return stamp <= limit && stamp > unknownUpTo && !needed.some((keys) => keys.has(key));
    };
    removed += await removeIn(store, path, isUnneeded, listed);
    if (unseen.size === 0 || missing.length === MISSING_MAX) return;
    // `listed` may be only a part of the folder.
    if (listed) for await (const name of store.list(path)) unseen.delete(path + name);
    for (const key of unseen) if (missing.length < MISSING_MAX && !missing.includes(key)) missing.push(key);
  };

  await sweepFolder(sharedFolder(folder), async ({ tables, partitions }, list) => {
    const shared = new Set([tables.key]);
    for (const { extents } of partitions) {
      // A damaged block stays in its shared object, also below an index.
      const keys = new Set<string>();
      await collectKeys(extents, list, keys);
      for (const key of keys) if (isShared(key)) shared.add(key);
    }
    return shared;
  });
  for await (const { id, names } of partitionFolders(store, head)) {
    const collect = async (backup: Backup, list: ReadList): Promise<Set<string>> => {
      const keys = new Set<string>();
      await collectKeys(partitionIn(backup, id)?.extents ?? [], list, keys);
      return keys;
    };
    await sweepFolder(partitionFolder(folder, id), collect, names);
  }
  // The folders that a restored log began with are not listed. One read of each shows if somebody has deleted it.
  for (const source of Object.keys(head.sources)) {
    if (loopShare.spent()) await loopShare.turn();
    const isSample = ({ key, size }: Extent): boolean => size > 0 && key.startsWith(source);
    const sample = head.partitions.find(({ extents }) => extents.some(isSample))?.extents.find(isSample);
    if (sample) await objects.read(sample).catch(noteDamage);
  }
  return { missing, damage, removed, remaining };
}

/**
 * The names in each partition's folder, also for the partitions of `head` that have none. One listing serves all, because a request for a
 * listing costs as much as an upload. If the store does not sort its keys, a folder comes in several parts.
 */
async function* partitionFolders(
  store: Store,
  head: Backup,
): AsyncGenerator<{ id: string; names: string[] }> {
  const unlisted = new Set(head.partitions.map(({ id }) => id));
  let part: { id: string; names: string[] } | undefined;
  for await (const path of store.list(`${folderOf(head.key)}/partitions/`, true)) {
    const [id, name, ...deeper] = path.split('/');
    if (!id || !name || deeper.length > 0) continue;
    if (part?.id !== id) {
      if (part) yield part;
      part = { id, names: [] };
      unlisted.delete(id);
    }
    part.names.push(name);
  }
  if (part) yield part;
  for (const id of unlisted) yield { id, names: [] };
}

/** Resolves with the number of deletions. Objects that a logger did not write stay. */
export async function removeIn(
  store: Store,
  path: string,
  isUnneeded: (key: string, stamp: string) => boolean,
  names: Iterable<string> | AsyncIterable<string> = store.list(path),
): Promise<number> {
  const keys: string[] = [];
  let removed = 0;
  const remove = async (): Promise<void> => {
    removed += keys.length;
    await Promise.all(keys.splice(0).map((key) => store.remove(key)));
  };
  for await (const name of names) {
    const stamp = stampOf(name);
    if (stamp !== null && isUnneeded(path + name, stamp)) keys.push(path + name);
    if (keys.length === REMOVALS_AT_ONCE) await remove();
  }
  await remove();
  return removed;
}
