// The last step of an erasure in the bucket, and the survey for its plan. The newest backup names no object with erased records by now.
//
// A restored log has its older records in the folders of its origins. If an origin is lost, nobody else can erase there, so this is the
// one case in which a log deletes in another's folder. A person must name the origin as lost, because in the bucket an idle log looks
// the same. Only objects that may hold erased records are deleted.
import { LoggerError } from '../../common/errors.ts';
import {
  decodeOffsets,
  type ErasedTopic,
  type Erasure,
  requestedIn,
  spansOf,
  topicIdOf,
} from '../log/index.ts';
import { type Backup, partitionIn } from './backup.ts';
import { collectKeys } from './extents.ts';
import { backupsIn, intactBackup } from './find.ts';
import { copyKeyOf, folderOf, pinKey } from './keys.ts';
import { Objects } from './objects.ts';
import { keepsVersions, type Store, type Stores } from './store.ts';
import { removeIn, type Swept, sweep } from './sweep.ts';

/** A deposed leader's upload may arrive between two listings, so a second find is no failure yet. */
const LISTINGS_MAX = 3;

/** A log's newest backup, and where it is. */
interface Saved {
  readonly stores: Stores;
  readonly url: string;
  readonly head: Backup;
}

/** The folder of an origin that may hold erased records. */
interface Origin {
  readonly store: Store;
  readonly folder: string;
  /** Oldest first. */
  readonly backups: readonly string[];
}

export interface Survey {
  /** How many backups the erasure deletes in each folder, this log's own first. */
  readonly backups: readonly { readonly url: string; readonly count: number }[];
  readonly origins: Erasure['origins'];
  /** The copies that the erasure will not reach. */
  readonly remaining: readonly string[];
}

/** `lost` has the folders that a person has named as lost. Nothing but a name without an object is deleted. */
export async function survey(
  saved: Saved,
  topics: readonly ErasedTopic[],
  lost: readonly string[],
): Promise<Survey> {
  const { stores, url, head } = saved;
  const store = stores(url);
  const heir = folderOf(head.key);
  for (const folder of lost)
    if (!Object.hasOwn(head.sources, folder))
      throw new LoggerError('invalid-request', `this log was not restored from ${folder}`);
  const { origins, remaining } = await reachOf(saved, topics, ({ folder }) => lost.includes(folder));
  const folders = [{ store, folder: heir, backups: await backupsIn(store, heir) }, ...origins];
  const newest = Object.fromEntries(origins.map(({ folder, backups }) => [folder, backups.at(-1) ?? null]));
  return {
    backups: folders.map((one) => ({ url: `${one.store.url}/${one.folder}`, count: one.backups.length })),
    origins: origins.length > 0 ? { heir, newest } : undefined,
    remaining: [...remaining, ...(await probeVersions(store, heir))],
  };
}

async function probeVersions(store: Store, folder: string): Promise<string[]> {
  // Only the answer to a deletion shows versioning without a further permission.
  await store.remove(`${folder}/probe`);
  return await keepsVersions(store);
}

/** Deletes all earlier backups and the objects with erased records, and lists the folders again to see that they are gone. */
export async function sweepErased(saved: Saved, erasure: Erasure): Promise<Omit<Swept, 'removed'>> {
  const { stores, url, head } = saved;
  const topics = requestedIn(erasure);
  const { removed, missing, damage, ...own } = await sweep(stores, url, head, head.key);
  const sweepAgain = async () => (await sweep(stores, url, head, head.key)).removed;
  const remaining = [...own.remaining, ...(removed > 0 ? await untilGone(url, sweepAgain) : [])];
  remaining.push(...(await probeVersions(stores(url), folderOf(head.key))));
  // A log that is restored during an erasure inherits the request, but not the consent.
  const agreed = erasure.origins?.heir === folderOf(head.key) ? erasure.origins.newest : {};
  const isLost = ({ folder, backups }: Origin) => agreed[folder] === (backups.at(-1) ?? null);
  const reach = await reachOf(saved, topics, isLost);
  remaining.push(...reach.remaining);
  for (const origin of reach.origins)
    try {
      remaining.push(...(await untilGone(origin.store.url, () => sweepOrigin(saved, origin, topics))));
      remaining.push(...(await keepsVersions(origin.store)));
    } catch (error) {
      // The log may only be allowed to read there, which must not make its own bucket count as unusable.
      if (!(error instanceof LoggerError)) throw error;
      remaining.push(error.message);
    }
  return { missing, damage, remaining: [...new Set(remaining)] };
}

/** Repeats a sweep, which resolves with the number of its deletions, until it finds nothing. Resolves with what remains. */
async function untilGone(url: string, sweepOnce: () => Promise<number>): Promise<string[]> {
  for (let listing = 0; listing < LISTINGS_MAX; listing += 1) if ((await sweepOnce()) === 0) return [];
  return [`${url} still lists objects after their deletion`];
}

/** The origins in which the erasure must and may delete, and the other logs that may keep its records. */
async function reachOf(
  { stores, url, head }: Saved,
  topics: readonly ErasedTopic[],
  isLost: (origin: Origin) => boolean,
): Promise<{ origins: Origin[]; remaining: string[] }> {
  const origins: Origin[] = [];
  const remaining: string[] = [];
  const own = await pinsIn(stores(url), folderOf(head.key), head, topics);
  remaining.push(...own.remaining);
  // A log that still runs, or that was restored from one of these, reads in all earlier folders too.
  let isRead = own.count > 0;
  let heir = folderOf(head.key);
  for (const [folder, at] of Object.entries(head.sources).toReversed()) {
    const store = stores(at ?? url);
    const restored = await intactBackup(store, pinKey(folder, heir));
    heir = folder;
    if (restored === null && (await isEmpty(store, folder))) continue;
    const origin = { store, folder, backups: await backupsIn(store, folder) };
    const pins = await pinsIn(store, folder, head, topics);
    const mayRun = !isLost(origin);
    isRead ||= mayRun || pins.count > 0;
    if (restored !== null && !mayHold(restored, topics)) continue;
    remaining.push(...pins.remaining);
    if (mayRun)
      remaining.push(
        `${store.url}/${folder} belongs to a log that this one continues, and that may still run (if it is lost for good, erase again with --lost ${folder})`,
      );
    else if (isRead) remaining.push(`${store.url}/${folder} is also read by another log`);
    else origins.push(origin);
  }
  return { origins, remaining };
}

/** The pins of other logs than `head`'s and its origins. */
async function pinsIn(store: Store, folder: string, head: Backup, topics: readonly ErasedTopic[]) {
  const ours = [folderOf(head.key), ...Object.keys(head.sources)].map((holder) => pinKey(folder, holder));
  const pins = { count: 0, remaining: [] as string[] };
  for await (const name of store.list(`${folder}/pins/`)) {
    const key = `${folder}/pins/${name}`;
    if (ours.includes(key)) continue;
    pins.count += 1;
    const pinned = await intactBackup(store, key);
    if (pinned === null || mayHold(pinned, topics))
      pins.remaining.push(`${store.url}/${key} keeps an earlier backup for a restored log`);
  }
  return pins;
}

/** False if all erased records were appended after this backup. */
function mayHold(backup: Backup, topics: readonly ErasedTopic[]): boolean {
  const endOf = (id: string): number => partitionIn(backup, id)?.end ?? 0;
  return topics.some(
    (topic) =>
      topic.at > 0 ||
      topic.deleted?.some(({ createdAt }) => createdAt < backup.offset) ||
      Object.entries(spansOf(topic)).some(([id, spans]) => spans.some(({ from }) => from < endOf(id))) ||
      Object.entries(topic.lines ?? {}).some(([id, lines]) => (decodeOffsets(lines)[0] ?? 0) < endOf(id)) ||
      Object.keys(topic.tombstones ?? {}).some((id) => endOf(id) > 0),
  );
}

/**
 * Resolves with the number of deletions. The newest backup holds no records, and stays so that listings show who needs the folder. It
 * loses its tables, so a restore from it fails at once.
 */
async function sweepOrigin(
  { stores, url, head }: Saved,
  { store, folder, backups }: Origin,
  topics: readonly ErasedTopic[],
): Promise<number> {
  const newest = backups.at(-1) ?? '';
  const needed = new Set([newest, copyKeyOf(newest) ?? '']);
  const { list } = new Objects(stores, url, head);
  for (const { extents } of head.partitions) await collectKeys(extents, list, needed);
  const isErased = (id: string): boolean =>
    topics.some(
      (topic) =>
        id in spansOf(topic) ||
        id in { ...topic.tombstones, ...topic.lines } ||
        topic.deleted?.some((deleted) => deleted.id === topicIdOf(id)) ||
        (topic.at > 0 && !partitionIn(head, id)),
    );
  const paths = ['backups/', 'shared/'];
  for await (const name of store.list(`${folder}/partitions/`))
    if (name.endsWith('/') && isErased(name.slice(0, -1))) paths.push(`partitions/${name}`);
  let removed = 0;
  for (const path of paths) removed += await removeIn(store, `${folder}/${path}`, (key) => !needed.has(key));
  // An index is named VERSION/TOPIC_ID.PARTITION. The default topic has another id there, so its index always goes, and is built again.
  for await (const name of store.list(`${folder}/index/`, true)) {
    const id = /^[\d.]+\/([^./]+\.\d+)/.exec(name)?.[1]?.replace('.', '-');
    if (id === undefined || (partitionIn(head, id) && !isErased(id))) continue;
    await store.remove(`${folder}/index/${name}`);
    removed += 1;
  }
  return removed;
}

async function isEmpty(store: Store, folder: string): Promise<boolean> {
  for await (const name of store.list(`${folder}/`, true)) if (!name.endsWith('/')) return false;
  return true;
}
