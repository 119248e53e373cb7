// The node's real log files. The calls are synchronous: the files are nearly always in the page cache, and a thread
// pool would cost more than the reads.
import {
  closeSync,
  constants,
  fstatSync,
  openSync,
  readdirSync,
  readlinkSync,
  readSync,
  statSync,
} from 'node:fs';
import { basename, dirname, resolve } from 'node:path';
import { type Files, KUBELET_NAME, type OpenFile } from './files.ts';
import { GzipFile } from './gzip.ts';

/** A directory that has changed so recently may change again without getting a later time. */
const SETTLED_MS = 2000;
const LISTINGS_MAX = 20_000;
const MISSING: readonly unknown[] = ['ENOENT', 'ENOTDIR', 'EINVAL'];

function unlessMissing<T>(call: () => T): T | null {
  try {
    return call();
  } catch (error) {
    if (MISSING.includes((error as NodeJS.ErrnoException).code)) return null;
    throw error;
  }
}

/** Null unless the path is a link. */
function targetOf(path: string): string | null {
  const link = unlessMissing(() => readlinkSync(path));
  return link === null ? null : resolve(dirname(path), link);
}

export class NodeFiles implements Files {
  /** Listing a directory costs several times as much as checking its time. */
  readonly #listings = new Map<string, { readonly changedMs: number; readonly names: readonly string[] }>();

  list(directory: string): readonly string[] {
    const stats = unlessMissing(() => statSync(directory));
    const known = this.#listings.get(directory);
    if (known !== undefined && known.changedMs === stats?.ctimeMs) return known.names;
    if (!stats?.isDirectory()) return [];
    const names = unlessMissing(() => readdirSync(directory)) ?? [];
    if (this.#listings.size >= LISTINGS_MAX) this.#listings.clear();
    if (Date.now() - stats.ctimeMs > SETTLED_MS)
      this.#listings.set(directory, { changedMs: stats.ctimeMs, names });
    return names;
  }

  stat(path: string): ReturnType<Files['stat']> {
    const stats = statSync(path, { throwIfNoEntry: false });
    return stats ? { inode: stats.ino, sizeBytes: stats.size, modifiedMs: stats.mtimeMs } : null;
  }

  open(path: string): OpenFile | null {
    // Opening a named pipe would otherwise wait for its writer.
    const descriptor = unlessMissing(() => openSync(path, constants.O_RDONLY | constants.O_NONBLOCK));
    if (descriptor === null) return null;
    const file = new PlainFile(descriptor);
    return path.endsWith('.gz') ? new GzipFile(file) : file;
  }

  rotationsOf(path: string): readonly string[] {
    const target = targetOf(path);
    if (target !== null) return this.#rotationsOfDocker(target);
    const times = this.list(dirname(path)).flatMap((name) => {
      const [, log, time] = KUBELET_NAME.exec(name) ?? [];
      return log === basename(path) && time !== undefined ? time : [];
    });
    const rotated = [...new Set(times)].sort().map((time) => path + time);
    // The kubelet renames the link to a large file every 10 s, and renames it back when cri-dockerd refuses `ReopenContainerLog`.
    const renamed = rotated.length === 1 ? targetOf(rotated[0] as string) : null;
    return renamed === null ? rotated : [...this.#rotationsOfDocker(renamed), ...rotated];
  }

  /** Docker rotates the target of the link itself. The oldest file has the highest number. */
  #rotationsOfDocker(target: string): string[] {
    const numbers = this.list(dirname(target)).flatMap((name) => {
      const [, log, number] = /^(.+\.log)\.(\d+)(?:\.gz)?$/.exec(name) ?? [];
      return log === basename(target) ? Number(number) : [];
    });
    return [...new Set(numbers)].sort((one, other) => other - one).map((number) => `${target}.${number}`);
  }
}

let shared = Buffer.alloc(0);

class PlainFile implements OpenFile {
  readonly inode: number;
  readonly isCompressed = false;
  readonly #descriptor: number;

  constructor(descriptor: number) {
    this.#descriptor = descriptor;
    this.inode = fstatSync(descriptor).ino;
  }

  read(offset: number, length: number): Buffer {
    if (shared.length < length) shared = Buffer.alloc(length);
    return shared.subarray(0, readSync(this.#descriptor, shared, 0, length, offset));
  }

  stat(): ReturnType<OpenFile['stat']> {
    const { size, nlink } = fstatSync(this.#descriptor);
    return { sizeBytes: size, isDeleted: nlink === 0 };
  }

  close(): void {
    closeSync(this.#descriptor);
  }
}
