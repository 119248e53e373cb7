// The lock of a data directory, which only one process may use. The lock must disappear with its holder, even after a
// crash, and must work between containers that share a volume, where process ids mean nothing. So it has to be a kernel
// lock. Node has no flock, but it includes SQLite, which takes fcntl locks on its file. The database stays empty; only
// its lock is used. A second file names the holder, for people only.
//
// SQLite opens a file that it may not write read-only, and BEGIN EXCLUSIVE then excludes nobody. Only a write reveals
// that. It stays in memory, because it is never committed.
import { readFile, writeFile } from 'node:fs/promises';
import { hostname } from 'node:os';
import { DatabaseSync } from 'node:sqlite';
import { messageOf } from '../errors.ts';

/** Held until released or until the process ends for any reason. */
export interface DirectoryLock {
  release(): Promise<void>;
}

/** Another process, or another log in this process, uses the directory. */
export class DirectoryLockedError extends Error {
  override readonly name = 'DirectoryLockedError';

  /** `holder` is such as "pid 123 on host", if known. */
  constructor(directory: string, holder: string | null) {
    super(
      `${directory} is in use by ${holder ?? 'another process'}: each logger needs a directory of its own`,
    );
  }
}

/** This user cannot lock the directory, so a second process could use it at the same time. */
export class DirectoryUnusableError extends Error {
  override readonly name = 'DirectoryUnusableError';

  constructor(path: string, cause: unknown) {
    const uid = process.getuid?.() ?? 'unknown';
    super(`uid ${uid} cannot lock ${path}, which it must be able to write: ${messageOf(cause)}`, { cause });
  }
}

const LOCK_FILE = 'lock';
const HOLDER_FILE = 'lock-holder';
const SQLITE_BUSY = 5;

const isBusy = (error: unknown): boolean =>
  error instanceof Error && 'errcode' in error && error.errcode === SQLITE_BUSY;

/**
 * Locks an existing directory. Rejects with DirectoryLockedError if any process, including this one, holds the lock,
 * and with DirectoryUnusableError if the directory cannot be locked.
 */
export async function lockDirectory(directory: string): Promise<DirectoryLock> {
  const file = `${directory}/${LOCK_FILE}`;
  let database: DatabaseSync | null = null;
  try {
    database = new DatabaseSync(file, { timeout: 0 });
    // No journal file: an empty database has nothing to roll back.
    database.exec('PRAGMA journal_mode=MEMORY; BEGIN EXCLUSIVE; PRAGMA user_version=1');
  } catch (error) {
    database?.close();
    if (isBusy(error)) throw new DirectoryLockedError(directory, await holderOf(directory));
    throw new DirectoryUnusableError(file, error);
  }
  const held = database;
  // Ignore failures to write the name: a full disk must not prevent a logger from starting.
  await writeFile(`${directory}/${HOLDER_FILE}`, `pid ${process.pid} on ${hostname()}\n`).catch(() => {});
  return {
    async release() {
      held.close();
    },
  };
}

/** Null if the name cannot be read: the disk was full, or the holder has not written it yet. */
async function holderOf(directory: string): Promise<string | null> {
  const text = await readFile(`${directory}/${HOLDER_FILE}`, 'utf8').catch(() => '');
  return text.trim() || null;
}
