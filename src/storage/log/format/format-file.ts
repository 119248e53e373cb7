// The format level of a data directory. It is durable before the first byte that needs it, and it never falls. A directory
// at level 1 has no file. Stored data: neither has any directory of 0.1.0, whose level recovery finds in the log.

import { crc32c } from 'node:zlib';
import { type Disk, isNoSpace } from '../disk/disk.ts';
import { FORMAT_FILE, readWhole, writeWhole } from '../disk/files.ts';
import { assertKnownLevel, FORMAT } from './levels.ts';

const FILE_MAX_BYTES = 64;

/**
 * Only reads. Rejects with UnknownFormatError for a higher level. A damaged file counts as missing: recovery finds the level
 * in the log.
 */
export async function readFormat(disk: Disk, directory: string): Promise<number> {
  const bytes = await readWhole(disk, `${directory}/${FORMAT_FILE}`, FILE_MAX_BYTES);
  const [line = '', crc] = bytes?.toString('latin1').split('\n') ?? [];
  if (!/^[1-9]\d*$/.test(line) || crc !== String(crc32c(line))) return FORMAT.plain;
  assertKnownLevel(Number(line), directory);
  return Number(line);
}

export class FormatFile {
  readonly #disk: Disk;
  readonly #directory: string;
  #level: number;
  #inFile: number;
  /** Called before anything of the new level is written or sent. */
  onRaise: () => void = () => {};

  /** `level` is the result of `readFormat`. */
  constructor(disk: Disk, directory: string, level: number) {
    this.#disk = disk;
    this.#directory = directory;
    this.#level = level;
    this.#inFile = level;
  }

  get level(): number {
    return this.#level;
  }

  /** While this is false, nothing may be written to the log. */
  get isStored(): boolean {
    return this.#inFile === this.#level;
  }

  raise(level: number): void {
    if (level <= this.#level) return;
    this.#level = level;
    this.onRaise();
  }

  /** Makes the level durable. Calls must not overlap. */
  async store(): Promise<void> {
    const level = this.#level;
    if (level === this.#inFile) return;
    const text = `${level}\n${crc32c(String(level))}\n`;
    await writeWhole(this.#disk, this.#directory, FORMAT_FILE, Buffer.from(text));
    this.#inFile = level;
  }

  /** Like `store`, but on a full disk it leaves that to the next write. */
  async storeIfRoom(): Promise<void> {
    try {
      await this.store();
    } catch (error) {
      if (!isNoSpace(error)) throw error;
    }
  }
}
