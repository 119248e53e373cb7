// A simulated disk that keeps exactly the promises of the interface. A crash may lose or tear what was not synced;
// names and contents are synced separately; space is limited; and any operation can be made to fail, to wait, or to be
// the last one before a crash. It is deterministic: randomness is passed in as a function, and the caller determines
// the order.

import { type DirectoryLock, DirectoryLockedError } from '../../src/common/lib/directory-lock.ts';
import type { Disk, DiskFile, OpenMode } from '../../src/storage/log/disk/disk.ts';
import { MemoryDirectory, MemoryFile } from './memory-nodes.ts';

export interface Operation {
  readonly kind: keyof Omit<Disk, 'lock'> | keyof DiskFile;
  readonly path: string;
}

/** Which unsynced changes survive a crash of the machine; see memory-nodes.ts. */
export interface Survival {
  readonly random: () => number;
  /**
   * `none`: nothing. `prefix`: the first changes of each file and directory, the last of them torn, as with a
   * journaling file system. `any`: any of the written sectors and changed names, in any order.
   */
  readonly keeps: 'none' | 'prefix' | 'any';
}

/**
 * Called before each operation, which takes effect when this resolves. If it throws or rejects, the operation fails
 * without effect; for a partial write, use `capacityBytes`. A failed sync behaves as on Linux: its changes can be read
 * until power fails, and later syncs do not store them unless they are made again.
 */
export type Hook = (operation: Operation) => Promise<void> | void;

const never = (): Promise<never> => new Promise(() => {});

const failure = (code: string, text: string): Error => Object.assign(new Error(`${code}: ${text}`), { code });

export class MemoryDisk implements Disk {
  readonly #root = new MemoryDirectory();
  readonly #locked = new Set<string>();
  readonly hooks = new Set<Hook>();
  capacityBytes = Number.POSITIVE_INFINITY;
  /** The number of operations so far. */
  operations = 0;
  /** The machine stops before this operation: it and all later ones never complete, until `crash`. */
  stopAt = Number.POSITIVE_INFINITY;
  /** A crash also ends the processes, so their running operations never complete. */
  #boot = 0;

  get stopped(): boolean {
    return this.operations >= this.stopAt;
  }

  /** The process dies; the machine and its page cache continue. */
  kill(): void {
    this.#boot += 1;
    this.#locked.clear();
    this.stopAt = Number.POSITIVE_INFINITY;
  }

  /** The machine loses power. */
  crash(survival: Survival): void {
    this.kill();
    this.#root.crash(survival);
  }

  get usedBytes(): number {
    return this.#root.sizeBytes;
  }

  /** The contents of a file, to inspect or to damage. Changes are durable immediately. */
  content(path: string): Buffer {
    const { content, usedBytes } = this.#file(path);
    return content.subarray(0, usedBytes);
  }

  /** The length of a file, including its extension. */
  sizeOf(path: string): number {
    return this.#file(path).content.length;
  }

  /** Replaces the contents of a file, durably, without its user knowing. */
  overwrite(path: string, content: Buffer): void {
    this.#file(path).overwrite(content);
  }

  flipBit(path: string, byte: number, bit = 0): void {
    const content = Buffer.from(this.content(path));
    content[byte] = (content[byte] as number) ^ (1 << bit);
    this.overwrite(path, content);
  }

  names(directory: string): string[] {
    const node = this.#root.find(directory);
    return node instanceof MemoryDirectory ? [...node.names.keys()].sort() : [];
  }

  #file(path: string): MemoryFile {
    const node = this.#root.find(path);
    if (!(node instanceof MemoryFile)) throw failure('ENOENT', path);
    return node;
  }

  /** Performs an operation in one step, or never completes it if the machine has stopped or crashed meanwhile. */
  async perform<T>(operation: Operation, boot: number, effect: () => T): Promise<T> {
    if (boot === this.#boot) this.operations += 1;
    if (boot !== this.#boot || this.stopped) return await never();
    // As on a real disk, nothing takes effect before the caller continues.
    await null;
    for (const hook of [...this.hooks]) await hook(operation);
    return boot === this.#boot ? effect() : await never();
  }

  #perform<T>(kind: Operation['kind'], path: string, effect: () => T): Promise<T> {
    return this.perform({ kind, path }, this.#boot, effect);
  }

  open(path: string, mode: OpenMode): Promise<DiskFile> {
    const boot = this.#boot;
    return this.#perform('open', path, () => {
      if (mode !== 'create') return new OpenFile(this, this.#file(path), path, boot);
      const [directory, name] = this.#parentOf(path);
      const existing = directory.names.get(name);
      const file = existing instanceof MemoryFile ? existing : new MemoryFile();
      if (existing === file) file.change({ kind: 'truncate', sizeBytes: 0 });
      else directory.change({ kind: 'add', name, node: file });
      return new OpenFile(this, file, path, boot);
    });
  }

  list(directory: string): Promise<string[]> {
    return this.#perform('list', directory, () => this.names(directory));
  }

  makeDirectory(path: string): Promise<void> {
    return this.#perform('makeDirectory', path, () => this.#root.make(path));
  }

  rename(from: string, to: string): Promise<void> {
    return this.#perform('rename', to, () => {
      const [directory, name] = this.#parentOf(from);
      const [target, newName] = this.#parentOf(to);
      if (target !== directory) throw new Error('only renames within one directory are simulated');
      if (!directory.names.has(name)) throw failure('ENOENT', from);
      directory.change({ kind: 'rename', name, to: newName });
    });
  }

  remove(path: string): Promise<void> {
    return this.#perform('remove', path, () => {
      const [directory, name] = this.#parentOf(path);
      if (directory.names.has(name)) directory.change({ kind: 'remove', name });
    });
  }

  async syncDirectory(path: string): Promise<void> {
    const node = this.#root.find(path);
    const covered = node instanceof MemoryDirectory ? node.pending : 0;
    const sync = this.#perform('syncDirectory', path, () => {
      if (!(node instanceof MemoryDirectory)) throw failure('ENOENT', path);
      node.sync(covered);
    });
    await sync.catch((error: Error) => {
      if (node instanceof MemoryDirectory) node.lose(covered);
      throw error;
    });
  }

  freeBytes(directory: string): Promise<number> {
    return this.#perform('freeBytes', directory, () => Math.max(0, this.capacityBytes - this.usedBytes));
  }

  async lock(directory: string): Promise<DirectoryLock> {
    if (this.#locked.has(directory)) throw new DirectoryLockedError(directory, 'another log');
    this.#locked.add(directory);
    const boot = this.#boot;
    return {
      release: async () => {
        if (boot === this.#boot) this.#locked.delete(directory);
      },
    };
  }

  #parentOf(path: string): [MemoryDirectory, string] {
    const at = path.lastIndexOf('/');
    const directory = this.#root.find(path.slice(0, at));
    if (!(directory instanceof MemoryDirectory)) throw failure('ENOENT', path);
    return [directory, path.slice(at + 1)];
  }
}

class OpenFile implements DiskFile {
  readonly #disk: MemoryDisk;
  readonly #file: MemoryFile;
  readonly #path: string;
  readonly #boot: number;
  #closed = false;

  constructor(disk: MemoryDisk, file: MemoryFile, path: string, boot: number) {
    this.#disk = disk;
    this.#file = file;
    this.#path = path;
    this.#boot = boot;
  }

  async #perform<T>(kind: keyof DiskFile, effect: () => T): Promise<T> {
    if (this.#closed) throw failure('EBADF', `${kind} of ${this.#path}`);
    return await this.#disk.perform({ kind, path: this.#path }, this.#boot, effect);
  }

  read(target: Uint8Array, at: number): Promise<number> {
    return this.#perform('read', () => {
      const { content } = this.#file;
      return at < content.length ? content.copy(target, 0, at) : 0;
    });
  }

  write(buffers: readonly Uint8Array[], at: number): Promise<void> {
    return this.#perform('write', () => {
      const bytes = Buffer.concat(buffers);
      const growth = Math.max(0, at + bytes.length - this.#file.usedBytes);
      const missing = growth - Math.max(0, this.#disk.capacityBytes - this.#disk.usedBytes);
      const fits = missing > 0 ? bytes.subarray(0, Math.max(0, bytes.length - missing)) : bytes;
      if (fits.length > 0) this.#file.change({ kind: 'write', at, bytes: fits });
      if (missing > 0) throw failure('ENOSPC', `${missing} bytes missing for ${this.#path}`);
    });
  }

  datasync(): Promise<void> {
    const covered = this.#file.pending;
    return this.#perform('datasync', () => this.#file.sync(covered)).catch((error: Error) => {
      this.#file.lose(covered);
      throw error;
    });
  }

  truncate(sizeBytes: number): Promise<void> {
    return this.#perform('truncate', () => this.#file.change({ kind: 'truncate', sizeBytes }));
  }

  extend(sizeBytes: number): Promise<void> {
    return this.#perform('extend', () => this.#file.change({ kind: 'extend', sizeBytes }));
  }

  size(): Promise<number> {
    return this.#perform('size', () => this.#file.content.length);
  }

  close(): Promise<void> {
    return this.#perform('close', () => {
      this.#closed = true;
    });
  }
}
