// The file system operations that the log needs. Every byte that src/storage/log reads or writes goes through this interface,
// so a simulated disk can lose, tear, flip and refuse them. The log uses no clock and no randomness, so the order in
// which these calls complete determines everything it does.
//
// After a crash of the process or the machine, the log relies on this:
//   - Bytes covered by a completed `datasync` of their file are there, and so is the file's size.
//   - Names (created, renamed, removed) covered by a completed `syncDirectory` are there. Syncing a file does not make
//     its name durable, so a new file needs both.
//   - Any part of what was not synced may be there, torn at any byte. A rename happened either completely or not at
//     all.
//
// After a failed sync, the state of everything not synced before is unknown, and the log stops (see `onFatal`). The
// next process still sees those bytes: Linux marks pages that it could not write as clean and keeps them in its cache.
// Reads return them, and another sync, which only writes dirty pages, succeeds without storing them. Therefore a
// starting process rewrites everything it relies on before it syncs: the same bytes, a change of size, a change of
// names.

import type { DirectoryLock } from '../../../common/lib/directory-lock.ts';

export interface FileRange {
  readonly position: number;
  readonly sizeBytes: number;
}

/** An open file. Calls may overlap, but the log never has two overlapping writes to the same bytes. */
export interface DiskFile {
  /**
   * Fills `target` with the bytes at `at`. Resolves with their number, which is smaller only at the end of the file.
   */
  read(target: Uint8Array, at: number): Promise<number>;
  /** These ascending ranges, joined, if they are small and were just written. Otherwise null: `read` gets them, at a higher cost for each. */
  readRecent?(ranges: readonly FileRange[]): Promise<Buffer | null>;
  /**
   * Writes all `buffers` one after another, starting at `at`. If it rejects, any part of them may have been written.
   */
  write(buffers: readonly Uint8Array[], at: number): Promise<void>;
  /** fdatasync: resolves when all bytes written before the call are durable, and the file's size too. */
  datasync(): Promise<void>;
  /** Shortens the file to `sizeBytes`. */
  truncate(sizeBytes: number): Promise<void>;
  /**
   * Lengthens the file to `sizeBytes`. The new part reads as zeros. It uses no disk space, unless `allocate` asks for its
   * blocks now. That is only a hint: on a full disk the call still succeeds, and a later write may fail.
   */
  extend(sizeBytes: number, hint?: { readonly allocate: boolean }): Promise<void>;
  size(): Promise<number>;
  close(): Promise<void>;
}

/** `read` and `write` need an existing file. `create` makes an empty file, or empties an existing one. */
export type OpenMode = 'read' | 'write' | 'create';

/**
 * Paths are joined with `/`. Calls reject with an Error that has Node's `code`. The log handles ENOENT (no such file),
 * ENOSPC and EDQUOT (disk full) and EIO of a read; every other error ends the log.
 */
export interface Disk {
  open(path: string, mode: OpenMode): Promise<DiskFile>;
  /** Names of all files and directories in a directory, sorted. Empty when the directory does not exist. */
  list(directory: string): Promise<string[]>;
  /** Creates a directory and its parents, durably. Does nothing if it exists. */
  makeDirectory(path: string): Promise<void>;
  /** Moves a file, replacing an existing one, or a directory to an unused name. Atomic. */
  rename(from: string, to: string): Promise<void>;
  /** Removes a file if it exists. */
  remove(path: string): Promise<void>;
  /** Makes all earlier changes of names in `directory` durable. */
  syncDirectory(directory: string): Promise<void>;
  /** Free space for unprivileged users on the file system that holds `directory`. */
  freeBytes(directory: string): Promise<number>;
  /** Locks an existing directory against every other process. Rejects with DirectoryLockedError. */
  lock(directory: string): Promise<DirectoryLock>;
}

const hasCode = (error: unknown, codes: readonly string[]): boolean =>
  error instanceof Error && 'code' in error && codes.includes(String(error.code));

export const isNoSpace = (error: unknown): boolean => hasCode(error, ['ENOSPC', 'EDQUOT']);
export const isMissing = (error: unknown): boolean => hasCode(error, ['ENOENT']);
export const isBelowFile = (error: unknown): boolean => hasCode(error, ['ENOTDIR']);
export const isUnreadable = (error: unknown): boolean => hasCode(error, ['EIO']);

/** A sync failed, so the contents of the disk are unknown. Never retried, whatever the reason. */
class SyncFailedError extends Error {
  override readonly name = 'SyncFailedError';
}

/**
 * Awaits a sync. A full disk makes a write fail, which may be temporary. In a sync it means that accepted bytes were
 * dropped, so the error is wrapped to hide its code from `isNoSpace`.
 */
export async function vouched(sync: Promise<void>): Promise<void> {
  try {
    await sync;
  } catch (cause) {
    throw new SyncFailedError('a sync failed', { cause });
  }
}
