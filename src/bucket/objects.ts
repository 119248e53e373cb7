// Reads the bytes that a backup names, from whichever folder they are in, and checks them.
import { crc32c } from '@node-rs/crc32';
import { type Backup, readBackup } from './backup.ts';
import { areExtents, type Extent } from './extents.ts';
import { folderOf } from './keys.ts';
import { damaged, type Store, type Stores } from './store.ts';

export type Bytes = Backup['tables'];

export const FIRST_BYTE = { at: 0, size: 1 };

export class Objects {
  readonly #stores: Stores;
  readonly #url: string;
  readonly #sources: Backup['sources'];

  /** `url` is where the backup was found. */
  constructor(stores: Stores, url: string, { sources }: Pick<Backup, 'sources'>) {
    this.#stores = stores;
    this.#url = url;
    this.#sources = sources;
  }

  #storeOf(key: string): Store {
    const folder = folderOf(key);
    return this.#stores((Object.hasOwn(this.#sources, folder) && this.#sources[folder]) || this.#url);
  }

  /** Rejects with `bucket-damaged` or `bucket-unavailable`. */
  async read({ key, at, size, crc }: Bytes): Promise<Buffer> {
    if (size === 0) return Buffer.alloc(0);
    const store = this.#storeOf(key);
    const bytes = await store.get(key, { at, size });
    if (bytes === null) throw damaged(store, key, 'is missing');
    if (bytes.length !== size || crc32c(bytes) !== crc)
      throw damaged(store, key, `is damaged: bytes ${at} to ${at + size} do not match their checksum`);
    return bytes;
  }

  /** Rejects like `read` if the object is missing or ends before these bytes do. It downloads one byte. */
  async confirm({ key, at, size }: Bytes): Promise<void> {
    const store = this.#storeOf(key);
    const last = await store.get(key, { at: at + size - 1, size: 1 });
    if (last?.length !== 1) throw damaged(store, key, last ? 'is damaged: its end is cut off' : 'is missing');
  }

  /** The list in bytes that `read` has returned. */
  listIn({ key, depth }: Extent, bytes: Buffer): readonly Extent[] {
    try {
      const list: Extent[] = JSON.parse(bytes.toString());
      if (areExtents(list) && list.every((child) => child.depth < depth)) return list;
    } catch {
      // Reported below.
    }
    throw damaged(this.#storeOf(key), key, 'is damaged: it has no list of extents');
  }

  readonly list = async (extent: Extent): Promise<readonly Extent[]> => {
    if (extent.partition === undefined) return this.listIn(extent, await this.read(extent));
    const store = this.#storeOf(extent.key);
    const saved = (await readBackup(store, extent.key)).partitions.find(({ id }) => id === extent.partition);
    // Each reference leads to an earlier backup, so there is no circle.
    if (saved?.extents.every(({ partition, key }) => partition === undefined || key < extent.key))
      return saved.extents;
    throw damaged(store, extent.key, `is damaged: it lacks partition ${extent.partition}`);
  };
}
