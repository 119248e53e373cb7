// Where the search index is kept in the bucket. Only src/pod-logs/search knows what the objects hold.

import { ARCHIVED_BLOCKS_MAX } from '../../common/limits.ts';
import { queueOf } from '../../common/memory/queues.ts';
import type { Backup } from './backup.ts';
import { originsOf } from './find.ts';
import { folderOf } from './keys.ts';
import type { Pointer } from './reader.ts';
import { type Stores, unavailable } from './store.ts';

/** Of all folders together. The search thread keeps each in memory. The leader uploads new blocks before it deletes old ones. */
const LISTED_MAX = ARCHIVED_BLOCKS_MAX + 1000;
const USUAL_READ_BYTES = 256 * 1024;

/** The last backup. `isWriter` if this logger leads, and has saved it into its own folder. */
type Last = Pointer & { readonly timeMs: number; readonly isWriter: boolean };

export class IndexObjects {
  readonly #stores: Stores;
  readonly #last: () => Last | null;
  readonly #load: (pointer: Pointer) => Promise<Backup>;
  readonly #queues = { usual: queueOf('downloadIndex'), large: queueOf('downloadIndexLarge') };
  /** By folder, as of the last listing. */
  readonly #urls = new Map<string, string>();
  /** Set while this log has as many objects as it may keep. */
  overflow: string | null = null;

  constructor(stores: Stores, last: () => Last | null, load: (pointer: Pointer) => Promise<Backup>) {
    this.#stores = stores;
    this.#last = last;
    this.#load = load;
  }

  readonly place = (): { folder: string; untilMs: number; isWriter: boolean } | undefined => {
    const last = this.#last();
    return last === null
      ? undefined
      : { folder: folderOf(last.backup), untilMs: last.timeMs, isWriter: last.isWriter };
  };

  /** The objects of this log, and then of those that it was restored from. It shares their records only up to the time of that backup. */
  readonly listArchive = async (): Promise<
    { folder: string; untilMs: number; keys: string[]; isComplete: boolean }[]
  > => {
    const last = this.#last();
    if (last === null) return [];
    const backup = await this.#load(last);
    const listings = [];
    let left = LISTED_MAX;
    for (const { key, timeMs } of [backup, ...(await originsOf(this.#stores, { url: last.url, backup }))]) {
      const [folder, keys] = [folderOf(key), [] as string[]];
      const url = backup.sources[folder] ?? last.url;
      this.#urls.set(folder, url);
      for await (const name of this.#stores(url).list(`${folder}/index/`, true))
        if (keys.push(name) >= left) break;
      left -= keys.length;
      listings.push({ folder, untilMs: timeMs, keys, isComplete: left > 0 });
    }
    this.overflow =
      (listings[0]?.keys.length ?? 0) < ARCHIVED_BLOCKS_MAX
        ? null
        : `The search index in the bucket has reached its limit of ${ARCHIVED_BLOCKS_MAX} objects, for ${backup.partitions.length} partitions. The oldest records lose their index, so searches of them become slower`;
    return listings;
  };

  readonly readArchive = async (
    folder: string,
    key: string,
    at: number,
    size: number,
  ): Promise<Uint8Array | null> => {
    const store = this.#stores(this.#urls.get(folder) as string);
    const queue = this.#queues[size > USUAL_READ_BYTES ? 'large' : 'usual'];
    const bytes = await queue.run(() => store.get(`${folder}/index/${key}`, { at, size }));
    // A copy with its own memory, which moves to the thread.
    return bytes && new Uint8Array(bytes);
  };

  /** Null deletes the object. */
  readonly writeArchive = async (folder: string, key: string, bytes: Uint8Array | null): Promise<void> => {
    const last = this.#last();
    if (!last?.isWriter || folderOf(last.backup) !== folder)
      throw unavailable(`this logger no longer writes to ${folder}`);
    const [store, path] = [this.#stores(last.url), `${folder}/index/${key}`];
    this.#urls.set(folder, last.url);
    await (bytes === null
      ? store.remove(path)
      : store.put(path, Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)));
  };
}
