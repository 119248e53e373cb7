// Keeps the volumes from dropping the last copy of a record. Before segments go, the leader checks that the bucket still has their
// records. After any damage it checks the same for all that the volume holds, and the next backup uploads that again if something lacks.

import { loopShare } from '../../common/lib/loop-share.ts';
import type { LogOffset, TopicOffset } from '../log/index.ts';
import { partitionIn, readBackup } from './backup.ts';
import { type Extent, type ReadList, within } from './extents.ts';
import { type Bytes, Objects } from './objects.ts';
import type { BucketParts } from './parts.ts';
import type { Pointer, Reader } from './reader.ts';
import { type Damage, isDamage } from './store.ts';

const KNOWN_MAX = 4096;
const CHECKS_AT_ONCE = 12;

/** Bounds the wait for a request. */
export type Waiting = <T>(request: () => Promise<T>) => Promise<T>;

export class Repair {
  readonly #parts: Pick<BucketParts, 'log' | 'stores'>;
  readonly #reader: Reader;
  /** The damaged objects, by key, oldest first. */
  readonly #known = new Map<string, Damage>();
  /** The key of the last backup that was read back from the bucket. */
  #readBack = '';
  /** The last damage since the start; null if there was none. */
  last: Damage | null = null;
  /** Damage that no backup has followed yet. */
  pending: Damage | null = null;

  constructor(parts: Pick<BucketParts, 'log' | 'stores'>, reader: Reader) {
    this.#parts = parts;
    this.#reader = reader;
  }

  /** Damage that lasts is found again and again, but is reason for a backup only once. */
  note(damage: Damage): void {
    this.last = damage;
    if (!this.#known.delete(damage.key)) this.pending = damage;
    this.#known.set(damage.key, damage);
    if (this.#known.size > KNOWN_MAX) this.#known.delete(this.#known.keys().next().value as string);
  }

  /** Rejects with `bucket-damaged` unless a restore from the bucket alone would find the log below `offset`. `ends` are by number. */
  async confirm(
    pointer: Pointer,
    offset: LogOffset,
    ends: readonly TopicOffset[],
    waiting: Waiting,
  ): Promise<void> {
    if (this.#readBack !== pointer.backup)
      await waiting(() => readBackup(this.#parts.stores(pointer.url), pointer.backup));
    this.#readBack = pointer.backup;
    await this.#check(pointer, offset, ends, waiting);
  }

  /** True if the backup lacks records that the volume still has. False also if it cannot be read: the saver deals with that. */
  async lacksLocal(pointer: Pointer): Promise<boolean> {
    try {
      await this.#reader.backup(pointer);
    } catch (error) {
      if (isDamage(error)) return false;
      throw error;
    }
    try {
      await this.#check(pointer, Infinity, [], (request) => request());
      return false;
    } catch (error) {
      if (isDamage(error)) return true;
      throw error;
    }
  }

  async #check(
    pointer: Pointer,
    offset: LogOffset,
    ends: readonly TopicOffset[],
    waiting: Waiting,
  ): Promise<void> {
    const { log, stores } = this.#parts;
    // Taken in this turn, so that they are those of the backup's time or later.
    const held = log.partitions().map((partition) => {
      const { packs, packedBelow } = log.tables.committed.packs.of(partition);
      return { id: partition.id, number: partition.number, packs, packedBelow };
    });
    const backup = await waiting(() => this.#reader.backup(pointer));
    const objects = new Objects(stores, pointer.url, backup);
    const lastBytes = new Map<string, Bytes>();
    const list: ReadList = (extent) => waiting(() => this.#reader.list(extent, objects));
    for (const { id, number, packs, packedBelow } of held) {
      if (loopShare.spent()) await loopShare.turn();
      const saved = partitionIn(backup, id)?.extents ?? [];
      const unpacked = { from: packedBelow, to: ends[number] ?? Infinity };
      for (const { from, to } of [...packs.filter(({ logOffset }) => logOffset < offset), unpacked])
        await collect(within(saved, from, to), list, lastBytes);
    }
    const all = [...lastBytes.values()];
    for (const { key } of all) if (this.#known.has(key)) throw this.#known.get(key);
    for (let at = 0; at < all.length; at += CHECKS_AT_ONCE)
      await waiting(() =>
        Promise.all(all.slice(at, at + CHECKS_AT_ONCE).map((bytes) => objects.confirm(bytes))),
      );
  }
}

/** Adds the last bytes that the extents need of each object. A list of depth 1 follows its blocks in their object. */
async function collect(
  extents: readonly Extent[],
  list: ReadList,
  lastBytes: Map<string, Bytes>,
): Promise<void> {
  for (const extent of extents) {
    if (extent.size > 0 && extent.at >= (lastBytes.get(extent.key)?.at ?? 0) && !extent.partition)
      lastBytes.set(extent.key, extent);
    if (extent.depth > 1) await collect(within(await list(extent), extent.from, extent.to), list, lastBytes);
  }
}
