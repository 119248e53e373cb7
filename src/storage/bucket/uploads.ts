// Writes the objects of one backup, a few at a time. A call returns the extents as soon as its upload has begun, so they may be
// read or named only after `finished`.
import { crc32c } from 'node:zlib';
import { ITEMS_PER_STEP, inTurns, type Steps } from '../../common/lib/turns.ts';
import { type Account, MemoryBudget } from '../../common/memory/memory-budget.ts';
import { type Block, firstTimeOf, writeBlock } from './blocks.ts';
import { areExtents, type Extent, summaryOf } from './extents.ts';
import { partitionFolder, sharedFolder } from './keys.ts';
import { giveBack, takeBuffer } from './object-buffers.ts';
import type { Bytes } from './objects.ts';
import type { Store } from './store.ts';

const RUNNING_MAX = 8;
const COPY_STEP_BYTES = 2 * 1024 * 1024;

export class Uploads {
  readonly #store: Store;
  readonly #folder: string;
  readonly #stamp: string;
  readonly #running = new Set<Promise<void>>();
  readonly #memory: Account;
  readonly #keys: string[] = [];
  #failure: { readonly error: unknown } | null = null;

  constructor(store: Store, folder: string, stamp: string, memory = new MemoryBudget()) {
    this.#memory = memory.of('uploads');
    this.#store = store;
    this.#folder = folder;
    this.#stamp = stamp;
  }

  /** An object with consecutive blocks of one partition. If there are several, their list follows them. */
  async own(id: string, blocks: readonly Block[]): Promise<Extent> {
    const key = this.#key(partitionFolder(this.#folder, id), 'log');
    // Before the copy, which for the largest batches is as large as all running uploads.
    await this.#roomFor(blocks.reduce((sum, { size }) => sum + size, 0));
    const { bytes, extents } = await inTurns(layOut(key, blocks));
    const [first, second] = extents as [Extent, Extent?];
    if (second === undefined) {
      await this.#put(key, bytes.subarray(0, first.size), giveBack);
      return first;
    }
    const summary = summaryOf(extents);
    const at = summary.batchBytes;
    const size = bytes.write(listText(extents), at);
    const crc = crc32c(bytes.subarray(at, at + size));
    await this.#put(key, bytes.subarray(0, at + size), giveBack);
    return { ...summary, depth: 1, key, at, size, crc };
  }

  /** An object with small blocks of any partitions. Returns an extent for each. */
  async shared(blocks: readonly Block[]): Promise<Extent[]> {
    const key = this.#key(sharedFolder(this.#folder), 'log');
    const { bytes, extents } = await inTurns(layOut(key, blocks));
    const last = extents.at(-1) as Extent;
    await this.#put(key, bytes.subarray(0, last.at + last.size), giveBack);
    return extents;
  }

  /** An object with a list of extents. Returns the extent that stands for them. */
  async index(id: string, extents: readonly Extent[]): Promise<Extent> {
    const depth = Math.max(1, ...extents.map((extent) => extent.depth)) + 1;
    const key = this.#key(partitionFolder(this.#folder, id), 'json');
    return {
      ...summaryOf(extents),
      depth,
      ...(await this.#whole(key, Buffer.from(listText(extents)))),
    };
  }

  tables(snapshot: Buffer): Promise<Bytes> {
    return this.#whole(this.#key(sharedFolder(this.#folder), 'tables'), snapshot);
  }

  /** An object whose key has no number. Unlike the others, it is in the bucket when this resolves. */
  named(key: string, bytes: Buffer): Promise<void> {
    this.#keys.push(key);
    return this.#store.put(key, bytes);
  }

  /** Resolves once the bucket has confirmed every object so far. */
  async finished(): Promise<void> {
    await Promise.all(this.#running);
    if (this.#failure) throw this.#failure.error;
  }

  /**
   * Ends the uploads and deletes their objects, which no backup may name. The sweep does that only after a later backup, so attempts
   * that keep failing would fill the bucket. It gets what cannot be deleted now.
   */
  async discard(error: unknown): Promise<void> {
    this.#failure = { error };
    await Promise.all(this.#running);
    try {
      for (let at = 0; at < this.#keys.length; at += RUNNING_MAX)
        await Promise.all(this.#keys.slice(at, at + RUNNING_MAX).map((key) => this.#store.remove(key)));
    } catch {
      // The failure of the attempt is the one to report.
    }
  }

  #key(folder: string, ending: string): string {
    const key = `${folder}${this.#stamp}-${this.#keys.length + 1}.${ending}`;
    this.#keys.push(key);
    return key;
  }

  async #whole(key: string, bytes: Buffer): Promise<Bytes> {
    await this.#put(key, bytes);
    return { key, at: 0, size: bytes.length, crc: crc32c(bytes) };
  }

  async #roomFor(sizeBytes: number): Promise<void> {
    while (this.#running.size >= RUNNING_MAX || (this.#running.size > 0 && !this.#memory.hasRoom(sizeBytes)))
      await Promise.race(this.#running);
  }

  async #put(key: string, bytes: Buffer, onStored?: (bytes: Buffer) => void): Promise<void> {
    const sizeBytes = bytes.length;
    await this.#roomFor(sizeBytes);
    if (this.#failure) throw this.#failure.error;
    const upload = this.#store
      .put(key, bytes)
      .then(() => onStored?.(bytes))
      .catch((error: unknown) => {
        this.#failure ??= { error };
      })
      .finally(() => {
        this.#running.delete(upload);
        this.#memory.leave(sizeBytes);
      });
    this.#running.add(upload);
    this.#memory.add(sizeBytes);
  }
}

function listText(extents: readonly Extent[]): string {
  if (!areExtents(extents)) throw new Error(`a list of ${extents.length} extents could not be read again`);
  return JSON.stringify(extents);
}

/** An extent as JSON, without its key, is shorter. */
const EXTENT_MAX_BYTES = 256;

/** The buffer has room for the list of the extents. */
function* layOut(key: string, blocks: readonly Block[]): Steps<{ bytes: Buffer; extents: Extent[] }> {
  const bytes = takeBuffer(blocks.reduce((sum, { size }) => sum + size + EXTENT_MAX_BYTES + key.length, 0));
  const extents: Extent[] = [];
  let at = 0;
  for (const block of blocks) {
    const { from, to, size, timeMs } = block;
    const target = bytes.subarray(at, at + size);
    writeBlock(block, target);
    const firstMs = firstTimeOf(block);
    extents.push({
      from,
      to,
      batchBytes: size,
      timeMs,
      ...(firstMs !== undefined && { firstMs }),
      depth: 0,
      key,
      at,
      size,
      crc: crc32c(target),
    });
    const hasCopiedStep = Math.floor((at + size) / COPY_STEP_BYTES) > Math.floor(at / COPY_STEP_BYTES);
    if (hasCopiedStep || extents.length % ITEMS_PER_STEP === 0) yield;
    at += size;
  }
  return { bytes, extents };
}
