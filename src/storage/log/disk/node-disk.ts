// The real disk: implements the interface of disk.ts with Node's file system.

import { fdatasync, read, readSync, writevSync } from 'node:fs';
import { type FileHandle, mkdir, open, readdir, rename, rm, statfs } from 'node:fs/promises';
import { dirname, resolve } from 'node:path';
import { type DirectoryLock, lockDirectory } from '../../../common/lib/directory-lock.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { type Disk, type DiskFile, type FileRange, isMissing, isNoSpace, type OpenMode } from './disk.ts';
import { RecentWrites } from './recent-writes.ts';

const FLAGS = { read: 'r', write: 'r+', create: 'w+' } as const satisfies Record<OpenMode, string>;
/** The kernel's limit of buffers in one writev (IOV_MAX). */
const WRITEV_BUFFERS_MAX = 1024;
/**
 * Writes up to this size are synchronous: the kernel copies them into the page cache in at most some 200 microseconds. On a
 * busy machine a round trip to the thread pool takes as much processor time, and delays the fsync.
 */
const WRITE_DIRECTLY_BYTES_MAX = 256 * 1024;
/** The same for reads from the page cache. */
const READ_DIRECTLY_BYTES_MAX = 256 * 1024;

/** Gets the duration of each fdatasync. */
type OnSync = (seconds: number) => void;

class NodeFile implements DiskFile {
  readonly #handle: FileHandle;
  readonly #onSync: OnSync;
  readonly #path: string;
  readonly #recent: RecentWrites;

  constructor(handle: FileHandle, path: string, recent: RecentWrites, onSync: OnSync) {
    this.#path = path;
    this.#recent = recent;
    this.#handle = handle;
    this.#onSync = onSync;
  }

  async read(target: Uint8Array, at: number): Promise<number> {
    let done = 0;
    while (done < target.length) {
      // With a callback, which costs less than the promise API: a rare topic needs one read for each of its batches.
      const bytesRead = await new Promise<number>((resolve, reject) =>
        read(this.#handle.fd, target, done, target.length - done, at + done, (error, count) =>
          error === null ? resolve(count) : reject(error),
        ),
      );
      if (bytesRead === 0) break;
      done += bytesRead;
    }
    return done;
  }

  async readRecent(ranges: readonly FileRange[]): Promise<Buffer | null> {
    const size = ranges.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    const from = ranges[0]?.position ?? 0;
    if (size > READ_DIRECTLY_BYTES_MAX || !this.#recent.has(this.#path, from, performance.now())) return null;
    if (loopShare.spent()) await loopShare.turn();
    const bytes = Buffer.allocUnsafe(size);
    const beganMs = performance.now();
    let end = 0;
    for (const { position, sizeBytes } of ranges) {
      if (!this.#recent.noteRead(beganMs, performance.now())) return null;
      end += readSync(this.#handle.fd, bytes, end, sizeBytes, position);
    }
    this.#recent.noteRead(beganMs, performance.now());
    return end === size ? bytes : null;
  }

  async write(buffers: readonly Uint8Array[], at: number): Promise<void> {
    let position = at;
    let size = 0;
    for (const { length } of buffers) size += length;
    this.#recent.noteWrite(this.#path, at, size, performance.now());
    const isSmall = size <= WRITE_DIRECTLY_BYTES_MAX;
    for (let first = 0; first < buffers.length; first += WRITEV_BUFFERS_MAX) {
      // Skip empty buffers: a write of nothing succeeds with 0 bytes, which would otherwise look like a failure.
      let group = buffers.slice(first, first + WRITEV_BUFFERS_MAX).filter(({ length }) => length > 0);
      while (group.length > 0) {
        const bytesWritten = isSmall
          ? writevSync(this.#handle.fd, group, position)
          : (await this.#handle.writev(group, position)).bytesWritten;
        if (bytesWritten === 0) throw new Error('the file system wrote nothing and gave no reason');
        position += bytesWritten;
        group = dropBytes(group, bytesWritten);
      }
    }
  }

  datasync(): Promise<void> {
    // With a callback: the promise API of FileHandle costs several times as much, after every append.
    const startedMs = performance.now();
    return new Promise((resolve, reject) =>
      fdatasync(this.#handle.fd, (error) => {
        if (error !== null) return reject(error);
        this.#onSync((performance.now() - startedMs) / 1000);
        resolve();
      }),
    );
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#handle.truncate(sizeBytes);
  }

  async extend(sizeBytes: number, { allocate } = { allocate: false }): Promise<void> {
    const from = allocate ? await this.size() : sizeBytes;
    try {
      if (from < sizeBytes) return await this.write([Buffer.alloc(sizeBytes - from)], from);
    } catch (error) {
      if (!isNoSpace(error)) throw error;
    }
    await this.#handle.truncate(sizeBytes);
  }

  async size(): Promise<number> {
    return (await this.#handle.stat()).size;
  }

  close(): Promise<void> {
    return this.#handle.close();
  }
}

/** Returns what remains of `buffers` after a write that took only the first `count` bytes. */
function dropBytes(buffers: Uint8Array[], count: number): Uint8Array[] {
  let rest = count;
  let index = 0;
  for (; index < buffers.length; index += 1) {
    const { length } = buffers[index] as Uint8Array;
    if (length > rest) break;
    rest -= length;
  }
  const left = buffers.slice(index);
  if (rest > 0) left[0] = (left[0] as Uint8Array).subarray(rest);
  return left;
}

export class NodeDisk implements Disk {
  readonly #recent = new RecentWrites();
  readonly #onSync: OnSync;

  constructor(onSync: OnSync = () => {}) {
    this.#onSync = onSync;
  }

  async open(path: string, mode: OpenMode): Promise<DiskFile> {
    return new NodeFile(await open(path, FLAGS[mode]), path, this.#recent, this.#onSync);
  }

  async list(directory: string): Promise<string[]> {
    try {
      return (await readdir(directory)).sort();
    } catch (error) {
      if (isMissing(error)) return [];
      throw error;
    }
  }

  async makeDirectory(path: string): Promise<void> {
    const first = await mkdir(path, { recursive: true });
    if (first === undefined) return;
    for (let made = resolve(path); made.length >= resolve(first).length; made = dirname(made))
      await this.syncDirectory(dirname(made));
  }

  rename(from: string, to: string): Promise<void> {
    return rename(from, to);
  }

  remove(path: string): Promise<void> {
    return rm(path, { force: true });
  }

  async syncDirectory(directory: string): Promise<void> {
    const handle = await open(directory, 'r');
    try {
      await handle.sync();
    } finally {
      await handle.close();
    }
  }

  async freeBytes(directory: string): Promise<number> {
    const { bavail, bsize } = await statfs(directory);
    return bavail * bsize;
  }

  lock(directory: string): Promise<DirectoryLock> {
    return lockDirectory(directory);
  }
}
