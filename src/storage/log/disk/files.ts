// The names of the files in a data directory, and how small files are read and replaced. Segment files are named as in
// Kafka: the first offset with twenty digits.

import { crc32c } from 'node:zlib';
import { type Disk, isBelowFile, isMissing, isNoSpace, isUnreadable, vouched } from './disk.ts';

/** In the data directory: */
export const LOG_DIRECTORY = 'log';
export const STATE_FILE = 'state';
/** Written by `dlog restore --from`: the URL of the backup that a new log begins with. */
export const RESTORE_FILE = 'restore-from';
export const FORMAT_FILE = 'format';
export const QUARANTINE_PREFIX = 'quarantine-';
/** The log that made way for one from quarantine. */
export const REPLACED_PREFIX = 'replaced-';
export const isSetAside = (name: string): boolean => /^(quarantine|replaced)-/.test(name);

/**
 * Stored data: up to 0.11.0, loggers put fences into both directories, at which 0.1.0 fails. They have this name, and the log directory also
 * has `RESET_FILE` as a link to a path below that file, which `readWhole` takes for a missing file.
 */
const FENCE_FILE = 'names.tmp';

/** In the log directory: */
export const CHECKPOINT_FILE = 'leader-epoch-checkpoint';
export const MARK_FILE = 'recovery-mark';
export const RESET_FILE = 'reset';

const DIGITS = 20;
const SEGMENT_FILE = /^(\d{20})\.(log|index|producers|topics)$/;

export type SegmentFileKind = 'log' | 'index' | 'producers' | 'topics';

export const segmentFile = (base: number, kind: SegmentFileKind): string =>
  `${String(base).padStart(DIGITS, '0')}.${kind}`;

/** Parses the name of a segment file; null for other files. */
export function parseSegmentFile(name: string): { base: number; kind: SegmentFileKind } | null {
  const match = SEGMENT_FILE.exec(name);
  return match ? { base: Number(match[1]), kind: match[2] as SegmentFileKind } : null;
}

// Small files are written whole, replaced atomically, and protected by a CRC. Only segment files grow.

/**
 * The most that is read. The largest of these files, an index or a producer table, has a few MiB. A file that became
 * much longer through a fault must not be read whole: Node aborts the process at reads of 2 GiB or more.
 */
export const SMALL_FILE_MAX_BYTES = 64 * 1024 * 1024;
const TEMPORARY_SUFFIX = '.tmp';
const CRC_SIZE_BYTES = 4;

export const isTemporary = (name: string): boolean => name.endsWith(TEMPORARY_SUFFIX) && name !== FENCE_FILE;

/** Reads a file, or its first `maxBytes`. Null if it does not exist. */
export async function readWhole(
  disk: Disk,
  path: string,
  maxBytes = SMALL_FILE_MAX_BYTES,
): Promise<Buffer | null> {
  try {
    const file = await disk.open(path, 'read');
    try {
      const bytes = Buffer.allocUnsafe(Math.min(await file.size(), maxBytes));
      return bytes.subarray(0, await file.read(bytes, 0));
    } finally {
      await file.close();
    }
  } catch (error) {
    if (isMissing(error) || isBelowFile(error)) return null;
    throw error;
  }
}

/** The index of a segment is only a hint, so one that the disk cannot read counts as missing. */
export const readIndexFile = (disk: Disk, directory: string, base: number): Promise<Buffer | null> =>
  readWhole(disk, `${directory}/${segmentFile(base, 'index')}`).catch((error: unknown) => {
    if (isUnreadable(error)) return null;
    throw error;
  });

/** Creates or replaces a file. The new content is durable when it resolves; until then the old content remains. */
export async function writeWhole(disk: Disk, directory: string, name: string, bytes: Buffer): Promise<void> {
  await writeTemporary(disk, directory, name, bytes);
  await putInPlace(disk, directory, name);
}

/** The first half of `writeWhole`: stores the content durably under a temporary name. */
export async function writeTemporary(
  disk: Disk,
  directory: string,
  name: string,
  bytes: Buffer,
): Promise<void> {
  const path = `${directory}/${name}${TEMPORARY_SUFFIX}`;
  const file = await disk.open(path, 'create');
  try {
    await file.write([bytes], 0);
    await vouched(file.datasync());
  } finally {
    await file.close();
  }
}

/** The second half: renames the temporary file. */
export async function putInPlace(disk: Disk, directory: string, name: string): Promise<void> {
  await disk.rename(`${directory}/${name}${TEMPORARY_SUFFIX}`, `${directory}/${name}`);
  await vouched(disk.syncDirectory(directory));
}

/**
 * Makes the names that an earlier process left in a directory durable, even if its sync failed. Creating and removing a
 * name gives the sync something to store (see disk.ts). On a full disk, only the sync happens.
 */
export async function storeNames(disk: Disk, directory: string): Promise<void> {
  const path = `${directory}/sync${TEMPORARY_SUFFIX}`;
  try {
    const file = await disk.open(path, 'create');
    await file.close();
  } catch (error) {
    if (!isNoSpace(error)) throw error;
  }
  await disk.remove(path);
  await vouched(disk.syncDirectory(directory));
}

/** Appends the CRC-32C of `bytes`. */
export function withCrc(bytes: Buffer): Buffer {
  const guarded = Buffer.allocUnsafe(bytes.length + CRC_SIZE_BYTES);
  bytes.copy(guarded);
  guarded.writeUInt32BE(crc32c(bytes), bytes.length);
  return guarded;
}

/** Removes the CRC that `withCrc` appended. Null if it does not match. */
export function withoutCrc(guarded: Buffer): Buffer | null {
  const length = guarded.length - CRC_SIZE_BYTES;
  if (length < 0) return null;
  const bytes = guarded.subarray(0, length);
  return crc32c(bytes) === guarded.readUInt32BE(length) ? bytes : null;
}
