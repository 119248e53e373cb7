// Makes backups, as the leader: it cuts the log, uploads what is new, and commits a command that names the backup. Only that command
// lets the volumes drop records. A large backup is made in steps, each with a command that names its progress, so that any leader can
// continue it. A step that fails deletes its objects, or leaves them to the sweep.
import { LoggerError, messageOf } from '../../common/errors.ts';
import {
  type BucketState,
  type Cut,
  type Erasure,
  erasedBelow,
  erasureIn,
  rewrittenBy,
} from '../log/index.ts';
import { type Backup, encodeBackup, encodeChecked, LOST_MAX, readBackup, versionAt } from './backup.ts';
import type { Extent } from './extents.ts';
import { backupKey, copyKeyOf, folderOf, newFolder, newStamp, pinKey, progressKey } from './keys.ts';
import { FIRST_BYTE, Objects } from './objects.ts';
import type { BucketParts } from './parts.ts';
import type { Pointer, Reader } from './reader.ts';
import { fromTheVolume, type Progress, savePartitions } from './save.ts';
import { backupBefore, standInExtents } from './stand-in.ts';
import { type Damage, damaged, isDamage, unavailable } from './store.ts';
import { milestonesAfter } from './sweep.ts';
import { Uploads } from './uploads.ts';

const COMMIT_POLL_MS = 10;
/** A step, as a multiple of `backupBytes`. The usual backup is a single one. */
const STEP_BACKUPS = 4;

export class Saver {
  readonly #parts: BucketParts;
  readonly #reader: Reader;
  readonly #ending: AbortSignal;
  #attempts = 0;
  /** The key of a progress that names a damaged block, or that began before damage was found. */
  #spoiled: string | undefined;
  #isRedoing = false;
  /** A backup whose last upload has failed. It may still appear, and a restore would take it, so its objects must stay. */
  #unconfirmed: { readonly epoch: number; readonly backup: Backup; readonly bytes: Buffer } | null = null;
  readonly #onDamage: (damage: Damage) => void;

  /** `onDamage` is called for damage that a backup has gone on beside. */
  constructor(
    parts: BucketParts,
    reader: Reader,
    ending: AbortSignal,
    onDamage: (damage: Damage) => void = () => {},
  ) {
    this.#onDamage = onDamage;
    this.#parts = parts;
    this.#reader = reader;
    this.#ending = ending;
  }

  /** Members change one at a time, so a log that has none of those of its last backup is a copy, and the original may still run. */
  owns({ owners }: BucketState): boolean {
    return this.#parts.replicated.members.some(({ uid }) => owners.includes(uid));
  }

  /** The next backup uploads all that the volume holds, also what the last one names. Do not call it during a backup. */
  redo(): void {
    if (this.#isRedoing) return;
    this.#isRedoing = true;
    this.#spoiled = this.#parts.log.tables.atEnd.bucket?.progress;
    this.#parts.note('The bucket lacks records that the volumes still have, so they are uploaded again');
  }

  /** Gives the log a new folder. What it has saved so far stays where it is. */
  async takeFolder(): Promise<void> {
    const { settings, log, replicated, command, random, note } = this.#parts;
    const timeMs = replicated.time.now();
    const folder = newFolder(timeMs, random());
    const before = log.tables.atEnd.bucket ?? { url: settings.url, backup: null, savedBelow: 0, timeMs };
    const { url, backup, savedBelow } = before;
    await command({
      bucket: { url, backup, savedBelow, timeMs: before.timeMs, folder, owners: this.#owners() },
    });
    note(`This log is saved to ${settings.url}/${folder}${backup ? `, and continues ${url}/${backup}` : ''}`);
  }

  /**
   * Call it only for a log that owns its folder. Resolves with an object that stays in the bucket because its records could not be copied,
   * or with null. Rejects with `not-leader` if the leadership ends.
   */
  async save(erasure?: Erasure): Promise<Damage | null> {
    const { settings, stores, log, replicated, command, random, defaultTopic } = this.#parts;
    const { url } = settings;
    const { epoch } = replicated.role;
    const state = log.tables.atEnd.bucket;
    if (state === null) return null;
    const cut = log.cut(defaultTopic(), replicated.time.now());
    let { at } = state;
    const assertWanted = (): void => {
      const { role } = replicated;
      const isSame = role.kind === 'leader' && role.epoch === epoch && log.tables.atEnd.bucket?.at === at;
      if (!isSame || this.#ending.aborted) throw new LoggerError('not-leader');
    };
    for (assertWanted(); replicated.commit < cut.offset; assertWanted())
      await new Promise<void>((resolve) => this.#parts.clock.after(COMMIT_POLL_MS, resolve));

    // The bucket may have been emptied since the last attempt, and a restore would take a backup without objects.
    if (this.#unconfirmed !== null && !(await this.#exists(url, this.#unconfirmed.backup.tables.key)))
      this.#unconfirmed = null;
    await this.#writeUnconfirmed(epoch, state.folder);
    const { parent, lineage } = await this.#parentOf(state, cut);
    const objects = new Objects(stores, url, lineage);
    const head = { ...versionAt(cut.format), timeMs: cut.timeMs, cluster: settings.cluster, ...lineage };
    const stepBytes = settings.backupBytes * STEP_BACKUPS;
    let damage: Damage | null = null;
    let uncopied: Damage | null = null;
    let parentKeys: Set<string> | undefined;
    const onDamage = ({ key }: Extent, error: Damage): void => {
      parentKeys ??= rootKeysOf(parent);
      // The volumes still have the records of a newer block, so those are uploaded again.
      if (!parentKeys.has(key)) throw error;
      damage = error;
      if (!error.isMissing) uncopied = error;
    };
    const isErased =
      erasure && ((id: string) => erasedBelow(erasure, id) > 0 || rewrittenBy(erasure, id) > 0);
    const parts = { log, cut, objects, stepBytes, assertWanted, onDamage, isErased };
    let done =
      (await this.#progressOf(state, cut)) ??
      (this.#isRedoing ? fromTheVolume(cut, parent.partitions) : parent);
    let tables: Backup['tables'] | undefined;
    for (;;) {
      this.#attempts += 1;
      const stamp = newStamp(epoch, this.#attempts, random());
      const uploads = new Uploads(stores(url), state.folder, stamp, this.#parts.memory);
      let backup: Backup;
      try {
        tables ??= await uploads.tables(await cut.tables());
        const step = await savePartitions({ ...parts, parent: done, uploads });
        // A restore takes the newest backup that it finds, committed or not. So it is written last.
        await uploads.finished();
        // Uploads succeed into a bucket that was emptied meanwhile, too.
        if (!(await this.#exists(url, tables.key))) {
          // A successor sweeps what a deposed leader has uploaded.
          await replicated.confirmLeadership();
          throw unavailable(`${url}/${tables.key} disappeared during the backup`);
        }
        const keyOf = step.offset >= cut.offset ? backupKey : progressKey;
        backup = { ...head, key: keyOf(state.folder, stamp), epoch: cut.epoch, tables, ...step };
        const bytes = await encodeChecked(backup);
        // Nobody finds a progress or a second copy by itself, so they can still be discarded.
        const copyKey = copyKeyOf(backup.key);
        await uploads.named(copyKey ?? backup.key, bytes);
        if (copyKey !== null) this.#unconfirmed = { epoch, backup, bytes };
      } catch (error) {
        if (isDamage(error)) this.#spoiled = log.tables.atEnd.bucket?.progress;
        void uploads.discard(error);
        throw error;
      }
      done = backup;
      const isWhole = done.offset >= cut.offset;
      const { key } = backup;
      await this.#writeUnconfirmed(epoch, state.folder);
      assertWanted();
      const { at: _, progress: __, ...before } = state;
      const saved = { url, owners: this.#owners(), backup: key, savedBelow: cut.offset, timeMs: cut.timeMs };
      const committed = command({ bucket: { ...before, ...(isWhole ? saved : { progress: key }) } });
      at = log.tables.atEnd.bucket?.at ?? at;
      await committed;
      if (damage !== null) this.#onDamage(damage);
      if (!isWhole) continue;
      this.#isRedoing = false;
      this.#reader.remember(url, backup);
      return uncopied;
    }
  }

  /** No further attempt begins until this succeeds, because each would leave its uploads behind. */
  async #writeUnconfirmed(epoch: number, folder: string): Promise<void> {
    const { settings, stores } = this.#parts;
    const last = this.#unconfirmed;
    if (last?.epoch === epoch && folderOf(last.backup.key) === folder)
      await stores(settings.url).put(last.backup.key, last.bytes);
    this.#unconfirmed = null;
  }

  /** Null if the backup must begin anew. */
  async #progressOf({ progress }: BucketState, cut: Cut): Promise<Progress | null> {
    const { settings, stores } = this.#parts;
    if (progress === undefined || progress === this.#spoiled) return null;
    try {
      const done = await readBackup(stores(settings.url), progress);
      return done.offset < cut.first ? null : done;
    } catch (error) {
      if (isDamage(error)) return null;
      throw error;
    }
  }

  async #parentOf(state: BucketState, cut: Cut): Promise<Continued> {
    const nowMs = cut.timeMs;
    const { url } = this.#parts.settings;
    if (state.backup === null) return { parent: fromTheVolume(cut, []), lineage: NO_LINEAGE };
    const pointer = await this.#locate(state, state.backup);
    let parent: Backup;
    try {
      parent = await this.#reader.backup(pointer);
    } catch (error) {
      if (!isDamage(error) || folderOf(state.backup) !== state.folder) throw error;
      return await this.#standIn(state, cut, error);
    }
    const { key, sources } = parent;
    if (folderOf(key) === state.folder) {
      // The parent may come from memory. If only its own object is lost, the next backup replaces it.
      if (!(await this.#exists(url, key)) && !(await this.#exists(url, parent.tables.key))) {
        await this.#parts.replicated.confirmLeadership();
        this.#onDamage(damaged(this.#parts.stores(url), key, 'is missing'));
        this.redo();
      }
      return { parent, lineage: this.#lineageAfter(parent, nowMs) };
    }
    await this.#pin(pointer, parent, state.folder);
    const folders = Object.entries({ ...sources, [folderOf(key)]: null }).map(([folder, at]) => {
      const found = at ?? pointer.url;
      return [folder, found === url ? null : found];
    });
    return {
      parent,
      lineage: {
        parent: key,
        origin: key,
        beganMs: nowMs,
        sources: Object.fromEntries(folders),
        milestones: [],
      },
    };
  }

  #lineageAfter(parent: Backup, nowMs: number): Lineage {
    const { key, origin, beganMs, sources, lost } = parent;
    const milestones = milestonesAfter(parent, nowMs, this.#parts.historyMs());
    return { parent: key, origin, beganMs, sources, milestones, ...(lost && { lost }) };
  }

  /** For a last backup that cannot be read. */
  async #standIn(state: BucketState, cut: Cut, damage: Damage): Promise<Continued> {
    const { settings, stores, replicated, isSharedStore } = this.#parts;
    const key = state.backup as string;
    const earlier = await backupBefore(stores(settings.url), key);
    if (earlier === null && !isSharedStore()) throw damage;
    // A deposed leader's last backup may just have been swept.
    await replicated.confirmLeadership();
    this.#onDamage(damage);
    // With another parent, a successor would take this backup for a rival's if it is not committed.
    const lineage = { ...(earlier ? this.#lineageAfter(earlier, cut.timeMs) : NO_LINEAGE), parent: key };
    // The volume has all that came after it.
    if (earlier !== null && earlier.offset >= cut.first) return { parent: earlier, lineage };
    const saved = await standInExtents(
      cut,
      earlier,
      { key, timeMs: state.timeMs },
      erasureIn(this.#parts.log.tables.atEnd),
    );
    const isReferred = saved.some(({ extents }) => extents.some((extent) => extent.key === key));
    const lost = [...(lineage.lost ?? []), key].slice(-LOST_MAX);
    return { parent: fromTheVolume(cut, saved), lineage: isReferred ? { ...lineage, lost } : lineage };
  }

  /** The objects may have been copied to the configured URL. If they were not, only a restored log continues there. */
  async #locate(state: BucketState, backup: string): Promise<Pointer> {
    const { url } = this.#parts.settings;
    if (url === state.url || (await this.#exists(url, backup))) return { url, backup };
    if (folderOf(backup) !== state.folder) return { url: state.url, backup };
    throw unavailable(
      `this log is saved in ${state.url}, not in ${url}: correct the URL, or copy the objects`,
    );
  }

  /** Keeps the other log's sweep away from the objects that this log begins with: see sweep.ts. */
  async #pin({ url, backup }: Pointer, parent: Backup, folder: string): Promise<void> {
    const store = this.#parts.stores(url);
    const key = pinKey(folderOf(backup), folder);
    try {
      await store.put(key, await encodeBackup(parent));
    } catch (error) {
      // Somebody who may write there can do it instead.
      const copied = await readBackup(store, key).catch(() => null);
      if (copied?.key !== backup)
        throw unavailable(
          `this restored log cannot be backed up until it has protected its source backup from deletion: allow s3:PutObject on ${url}/${key}, or copy ${url}/${backup} there (${messageOf(error)})`,
        );
    }
    if (!(await this.#exists(url, backup))) throw damaged(store, backup, 'is missing');
  }

  async #exists(url: string, key: string): Promise<boolean> {
    return (await this.#parts.stores(url).get(key, FIRST_BYTE)) !== null;
  }

  #owners(): string[] {
    return this.#parts.replicated.members.map(({ uid }) => uid);
  }
}

function rootKeysOf({ partitions }: Progress): Set<string> {
  const keys = new Set<string>();
  for (const { extents } of partitions) for (const { key } of extents) keys.add(key);
  return keys;
}

type Lineage = Pick<Backup, 'parent' | 'origin' | 'beganMs' | 'sources' | 'milestones' | 'lost'>;

const NO_LINEAGE: Lineage = { parent: null, origin: null, sources: {}, milestones: [] };

/** What the next backup continues. */
interface Continued {
  readonly parent: Progress;
  readonly lineage: Lineage;
}
