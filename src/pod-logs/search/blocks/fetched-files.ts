// The cache of the archive: sparse files on the volume, with the sections that searches have fetched.
import { closeSync, constants, mkdirSync, openSync, writeSync } from 'node:fs';
import { dirname } from 'node:path';
import { LRUCache } from 'lru-cache';
import type { Block } from './block.ts';
import { attempt, removeFile } from './partition-index.ts';

/** So the words of expired records leave the volume too. */
const CACHED_MS = 60 * 60_000;

export class FetchedFiles {
  /** By path, the bytes that were fetched. Its own limit cannot change, so `limitTo` evicts. */
  readonly #files = new LRUCache<string, { sizeBytes: number }>({
    maxSize: Number.MAX_SAFE_INTEGER,
    sizeCalculation: ({ sizeBytes }) => sizeBytes,
    dispose: (_, evicted) => removeFile(evicted),
    noDisposeOnSet: true,
    ttl: CACHED_MS,
    ttlAutopurge: true,
  });

  get sizeBytes(): number {
    return this.#files.calculatedSize;
  }

  /** Deletes the files that were written longest ago. */
  limitTo(maxBytes: number): void {
    while (this.sizeBytes > maxBytes) this.#files.pop();
  }

  /** False if the file system refuses. */
  write({ path, sizeBytes: fileBytes }: Block, bytes: Uint8Array, at: number): boolean {
    const sizeBytes = Math.min(fileBytes, (this.#files.get(path)?.sizeBytes ?? 0) + bytes.length);
    this.#files.set(path, { sizeBytes: Math.max(1, sizeBytes) });
    return attempt(() => writeAt(path, bytes, at)) !== null;
  }
}

function writeAt(path: string, bytes: Uint8Array, at: number): void {
  mkdirSync(dirname(path), { recursive: true });
  const descriptor = openSync(path, constants.O_WRONLY | constants.O_CREAT);
  try {
    writeSync(descriptor, bytes, 0, bytes.length, at);
  } finally {
    closeSync(descriptor);
  }
}
