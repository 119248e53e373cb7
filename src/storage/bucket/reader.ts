// Reads the partitions of a backup, through a cache. It fetches ahead for a reader that goes forward.
import { batchSizeAt, logTimeAt } from '../../common/batch/batch.ts';
import { isMerged, unmerged } from '../../common/batch/merged.ts';
import { baseAt, batchesBetween } from '../../common/batch/ranges.ts';
import { type Clock, realClock } from '../../common/lib/clock.ts';
import { type Account, MemoryBudget } from '../../common/memory/memory-budget.ts';
import { queueOf } from '../../common/memory/queues.ts';
import { PARTITIONS_MAX, type OffsetSpan as Span } from '../log/index.ts';
import { type Backup, partitionIn, readBackup, type SavedPartition } from './backup.ts';
import {
  blockAt,
  blocksFrom,
  bytesBetween,
  type Extent,
  offsetKeeping,
  type ReadList,
  within,
} from './extents.ts';
import { Objects } from './objects.ts';
import { Silence, silent } from './silence.ts';
import { type Damage, type Store, type Stores, unavailable } from './store.ts';

/** What an entry of the cache costs at least. */
const ENTRY_BYTES = 4096;
const AHEAD_BYTES = 4 * 1024 * 1024;
const AHEAD_BLOCKS = 8;
const ENDS_MAX = 1024;
const FOUND_MAX = 2 * PARTITIONS_MAX;
const FETCHES_MAX = 1024;

/** Where a backup is. */
export interface Pointer {
  readonly url: string;
  readonly backup: string;
}

interface Entry {
  /** What it counts as memory: nothing until its bytes have arrived. */
  size: number;
  readonly bytes: Promise<Buffer>;
}

export class Reader {
  readonly #stores: Stores;
  /** Least recently used first. */
  readonly #cache = new Map<string, Entry>();
  readonly #memory: Account;
  readonly #queue = queueOf('download');
  readonly #silence: Silence;
  #fetches = 0;
  /** Where the blocks that were read lately end. */
  readonly #ends = new Set<string>();
  #last: (Pointer & { readonly loaded: Promise<Backup>; hasArrived: boolean }) | null = null;

  /** The last answer of `offsetAt` for each partition, and the times that have the same answer in that block. */
  readonly #found = new Map<string, Found>();
  readonly #onDamage: ((damage: Damage) => void) | undefined;

  /** `onDamage` is called for a backup of which only the second copy can be read. */
  constructor(
    stores: Stores,
    onDamage?: (damage: Damage) => void,
    memory = new MemoryBudget(),
    clock: Pick<Clock, 'now' | 'after'> = realClock,
  ) {
    this.#silence = new Silence(clock, () => memory.arbiters.onSilentBucket());
    this.#memory = memory.of('blocks');
    this.#memory.onExceeded(() => this.#trim());
    this.#onDamage = onDamage;
    this.#stores = stores;
  }

  /** The last one is kept. */
  backup({ url, backup }: Pointer): Promise<Backup> {
    if (this.#last?.backup === backup && this.#last.url === url) return this.#last.loaded;
    // Only the download is watched. A busy logger takes seconds to parse thousands of partitions, while the bucket is well.
    const get: Store['get'] = (key) => this.#silence.watch(this.#stores(url).get(key));
    const loaded = readBackup({ url, get }, backup, this.#onDamage);
    const last = { url, backup, loaded, hasArrived: false };
    this.#last = last;
    loaded.then(
      () => {
        last.hasArrived = true;
      },
      () => {
        if (this.#last === last) this.#last = null;
      },
    );
    return loaded;
  }

  /** Saves the download of a backup that this logger has written. */
  remember(url: string, backup: Backup): void {
    this.#last = { url, backup: backup.key, loaded: Promise.resolve(backup), hasArrived: true };
  }

  async #open(pointer: Pointer, id: string): Promise<Opened | null> {
    const loaded = this.backup(pointer);
    const backup = await (this.#last?.hasArrived ? loaded : this.#silence.wait(loaded));
    const saved = partitionIn(backup, id);
    if (saved === undefined) return null;
    const objects = new Objects(this.#stores, pointer.url, backup);
    return {
      saved,
      read: (extent) => this.#cached(extent, objects),
      readAhead: (extent) => void (this.#silence.isFull || this.#entryOf(extent, objects)),
      list: (extent) => this.list(extent, objects),
    };
  }

  async list(extent: Extent, objects: Objects): Promise<readonly Extent[]> {
    if (extent.partition === undefined) return objects.listIn(extent, await this.#cached(extent, objects));
    if (this.#silence.isFull && !this.#silence.takeProbe()) throw silent();
    return await this.#silence.wait(this.#silence.watch(objects.list(extent)));
  }

  /**
   * Whole batches that have offsets between `from` and `to`: at least one, unless compaction has left none, then up to `maxBytes`.
   * The bytes are shared with other readers.
   */
  async read(pointer: Pointer, id: string, { from, to }: Span, maxBytes: number): Promise<Buffer> {
    const opened = await this.#open(pointer, id);
    if (opened === null || from < opened.saved.start || to > opened.saved.end)
      throw unavailable(`offset ${from} is not in the last backup that this logger knows`);
    const extents = within(opened.saved.extents, from, to);
    for await (const block of blocksFrom(extents, from, opened.list)) {
      const bytes = opened.read(block);
      if (this.#goesForward(id, block)) fetchAhead(opened, extents, block.to).catch(() => {});
      const batches = batchesBetween(await bytes, block.from, block.to, maxBytes);
      if (batches.length > 0) return batches;
    }
    return Buffer.alloc(0);
  }

  /** The size of the batches between two offsets. A block counts as a whole. */
  async sizeOf(pointer: Pointer, id: string, { from, to }: Span): Promise<number> {
    const opened = await this.#open(pointer, id);
    return opened === null ? 0 : await bytesBetween(opened.saved.extents, from, to, opened.list);
  }

  /** The offset of the first batch with this log time or a later one; null if the backup has none. */
  async offsetAt(pointer: Pointer, id: string, timeMs: number): Promise<number | null> {
    const opened = await this.#open(pointer, id);
    for (let from = 0; opened !== null;) {
      const block = await blockAt(within(opened.saved.extents, from, Infinity), timeMs, opened.list);
      if (block === null) break;
      const offset = await this.#offsetIn(opened, id, block, timeMs);
      if (offset < block.to) return Math.max(block.from, offset);
      // A pack has replaced the end of the block, whose time the extent still has.
      from = block.to;
    }
    return null;
  }

  async #offsetIn(opened: Opened, id: string, block: Extent, timeMs: number): Promise<number> {
    // Retention and compaction ask again and again, and the blocks of all partitions do not fit into the cache.
    const name = `${block.key}@${block.at}:${block.to}`;
    let found = this.#found.get(id);
    if (found?.name !== name || timeMs <= found.afterMs || timeMs > found.untilMs) {
      found = { name, ...(await firstSince(batchesBetween(await opened.read(block), 0, block.to), timeMs)) };
      if (this.#found.size >= FOUND_MAX) this.#found.clear();
      this.#found.set(id, found);
    }
    return found.offset;
  }

  /** Implements `OldRecords.startWithin`. By size it keeps less than a block too much. */
  async startWithin(pointer: Pointer, id: string, sinceMs: number, bytes: number): Promise<number> {
    const opened = await this.#open(pointer, id);
    if (opened === null) return 0;
    const bySize = bytes === Infinity ? 0 : await offsetKeeping(opened.saved.extents, bytes, opened.list);
    const mayBeOlder = sinceMs > (opened.saved.extents[0]?.firstMs ?? 0);
    const byAge = mayBeOlder ? ((await this.offsetAt(pointer, id, sinceMs)) ?? opened.saved.end) : 0;
    return Math.max(bySize, byAge);
  }

  /** True if the block before this one was read lately. A search that jumps, or goes backward, would waste what is fetched ahead. */
  #goesForward(id: string, { from, to }: Extent): boolean {
    if (this.#ends.size >= ENDS_MAX) this.#ends.clear();
    this.#ends.add(`${id}@${to}`);
    return this.#ends.delete(`${id}@${from}`);
  }

  #cached(extent: Extent, objects: Objects): Promise<Buffer> {
    if (this.#silence.isFull && !this.#cache.has(nameOf(extent))) {
      if (this.#silence.takeProbe()) this.#entryOf(extent, objects);
      return Promise.reject(silent());
    }
    const { size, bytes } = this.#entryOf(extent, objects);
    return size > 0 ? bytes : this.#silence.wait(bytes);
  }

  #entryOf(extent: Extent, objects: Objects): Entry {
    const name = nameOf(extent);
    const known = this.#cache.get(name);
    const entry = known ?? { size: 0, bytes: this.#fetch(extent, objects) };
    this.#cache.delete(name);
    this.#cache.set(name, entry);
    if (known) return known;
    entry.bytes.then(
      () => {
        entry.size = Math.max(extent.size, ENTRY_BYTES);
        this.#memory.add(entry.size);
        this.#trim();
      },
      () => this.#cache.delete(name),
    );
    return entry;
  }

  #trim(): void {
    for (const [name, { size }] of this.#cache) {
      if (this.#memory.hasRoom()) break;
      if (size === 0) continue;
      this.#cache.delete(name);
      this.#memory.leave(size);
    }
  }

  async #fetch(extent: Extent, objects: Objects): Promise<Buffer> {
    if (this.#fetches >= FETCHES_MAX) throw unavailable(`${FETCHES_MAX} reads wait for the bucket`);
    this.#fetches += 1;
    try {
      return await this.#queue.run(() => this.#silence.watch(objects.read(extent)));
    } finally {
      this.#fetches -= 1;
    }
  }
}

const nameOf = ({ key, at, size }: Extent): string => `${key}@${at}+${size}`;

/** `offset` is the answer for all times above `afterMs` and up to `untilMs`. */
interface Found {
  readonly name: string;
  readonly afterMs: number;
  readonly untilMs: number;
  readonly offset: number;
}

async function firstSince(
  batches: Buffer,
  timeMs: number,
  beforeMs = -Infinity,
): Promise<Omit<Found, 'name'>> {
  let afterMs = beforeMs;
  for (let at = 0; at < batches.length; at += batchSizeAt(batches, at)) {
    const untilMs = logTimeAt(batches, at);
    if (untilMs >= timeMs && isMerged(batches, at))
      return await firstSince(
        await unmerged(batches.subarray(at, at + batchSizeAt(batches, at))),
        timeMs,
        afterMs,
      );
    if (untilMs >= timeMs) return { afterMs, untilMs, offset: baseAt(batches, at) };
    afterMs = untilMs;
  }
  return { afterMs, untilMs: Infinity, offset: Infinity };
}

interface Opened {
  readonly saved: SavedPartition;
  readonly read: (extent: Extent) => Promise<Buffer>;
  readonly readAhead: (extent: Extent) => void;
  readonly list: ReadList;
}

/** A failure is left to the read that needs the block. */
async function fetchAhead(
  { readAhead, list }: Opened,
  extents: readonly Extent[],
  offset: number,
): Promise<void> {
  let bytes = 0;
  let count = 0;
  for await (const block of blocksFrom(extents, offset, list)) {
    readAhead(block);
    bytes += block.size;
    count += 1;
    if (bytes >= AHEAD_BYTES || count === AHEAD_BLOCKS) return;
  }
}
