// Reads the bytes that a backup names, from whichever folder they are in, and checks them.
import { crc32c } from 'node:zlib';
import { type Backup, partitionIn, readBackup } from './backup.ts';
import { areExtents, type Extent } from './extents.ts';
import { folderOf } from './keys.ts';
import { damaged, type Store, type Stores } from './store.ts';

export type Bytes = Backup['tables'];

export const FIRST_BYTE = { at: 0, size: 1 };
/** Fewer unwanted bytes between two blocks cost less than a second request, even across regions. */
const GAP_MAX_BYTES = 16 * 1024;
const RANGE_MAX_BYTES = 1024 * 1024;
const RANGES_AT_ONCE = 8;

/** Blocks of one object that a single request reads. */
interface Neighbours {
  readonly key: string;
  readonly at: number;
  end: number;
  readonly blocks: Bytes[];
}

function neighboursIn(blocks: readonly Bytes[]): Neighbours[] {
  const ranges: Neighbours[] = [];
  for (const [key, some] of Map.groupBy(blocks, (block) => block.key)) {
    let range: Neighbours | undefined;
    for (const block of some.sort((one, other) => one.at - other.at)) {
      const end = block.at + block.size;
      if (!range || block.at - range.end > GAP_MAX_BYTES || end - range.at > RANGE_MAX_BYTES) {
        range = { key, at: block.at, end, blocks: [] };
        ranges.push(range);
      }
      range.end = Math.max(range.end, end);
      range.blocks.push(block);
    }
  }
  return ranges.filter((range) => range.blocks.length > 1 && range.end > range.at);
}

export class Objects {
  readonly #stores: Stores;
  readonly #url: string;
  readonly #sources: Backup['sources'];
  /** The last backup that an extent has referred to. Every partition may refer to the same one. */
  #referred: Backup | undefined;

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

  /** Downloads the blocks that lie close to each other, in few requests. Lone and damaged blocks are left to `read`. */
  async readNeighbours(blocks: readonly Bytes[]): Promise<Map<Bytes, Buffer>> {
    const found = new Map<Bytes, Buffer>();
    const download = async (range: Neighbours): Promise<void> => {
      const { key, at, end } = range;
      const bytes = await this.#storeOf(key).get(key, { at, size: end - at });
      for (const block of range.blocks) {
        const part = bytes?.subarray(block.at - at, block.at - at + block.size);
        // A copy, which does not keep the gaps in memory.
        if (part?.length === block.size && crc32c(part) === block.crc) found.set(block, Buffer.from(part));
      }
    };
    const ranges = neighboursIn(blocks);
    for (let at = 0; at < ranges.length; at += RANGES_AT_ONCE)
      await Promise.all(ranges.slice(at, at + RANGES_AT_ONCE).map(download));
    return found;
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
    if (this.#referred?.key !== extent.key) this.#referred = await readBackup(store, extent.key);
    const saved = partitionIn(this.#referred, extent.partition);
    // Each reference leads to an earlier backup, so there is no circle.
    if (saved?.extents.every(({ partition, key }) => partition === undefined || key < extent.key))
      return saved.extents;
    throw damaged(store, extent.key, `is damaged: it lacks partition ${extent.partition}`);
  };
}
