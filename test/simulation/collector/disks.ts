// A node's log files and the collector's state directory, in memory.
import { basename, dirname } from 'node:path';
import { gzipSync } from 'node:zlib';
import { KUBELET_NAME } from '../../../src/pod-logs/collector/files.ts';
import { GzipFile } from '../../../src/pod-logs/collector/gzip.ts';

export class MemoryFiles {
  /** By path: `{ inode, bytes, modifiedMs }`. */
  paths = new Map();
  #open = new Set();
  #dateMs;

  constructor(dateMs = () => 0) {
    this.#dateMs = dateMs;
  }

  get openCount() {
    return this.#open.size;
  }

  get deletedOpenBytes() {
    const linked = new Set(this.paths.values());
    const deleted = new Set([...this.#open].map(({ node }) => node).filter((node) => !linked.has(node)));
    return [...deleted].reduce((sum, { bytes }) => sum + bytes.length, 0);
  }

  /** As ext4 does, it reuses the lowest free inode. */
  create(path, bytes = Buffer.alloc(0)) {
    const used = new Set(
      [...this.paths.values(), ...[...this.#open].map(({ node }) => node)].map(({ inode }) => inode),
    );
    let inode = 1;
    while (used.has(inode)) inode += 1;
    this.paths.set(path, { inode, bytes, modifiedMs: this.#dateMs() });
    return this.paths.get(path);
  }

  append(path, bytes) {
    const node = this.paths.get(path) ?? this.create(path);
    node.bytes = Buffer.concat([node.bytes, Buffer.from(bytes)]);
    node.modifiedMs = this.#dateMs();
  }

  rename(from, to) {
    this.paths.set(to, this.paths.get(from));
    this.paths.delete(from);
  }

  compress(path) {
    this.create(`${path}.gz`, gzipSync(this.paths.get(path).bytes, { level: 1 }));
    this.paths.delete(path);
  }

  removeAll(start) {
    for (const path of this.paths.keys()) if (path.startsWith(start)) this.paths.delete(path);
  }

  /** The collector's process has ended. */
  closeAll() {
    this.#open.clear();
  }

  list(directory) {
    const below = [...this.paths.keys()].filter((path) => path.startsWith(`${directory}/`));
    return [...new Set(below.map((path) => path.slice(directory.length + 1).split('/')[0]))];
  }

  stat(path) {
    const node = this.paths.get(path);
    return node ? { inode: node.inode, sizeBytes: node.bytes.length, modifiedMs: node.modifiedMs } : null;
  }

  open(path) {
    const node = this.paths.get(path);
    if (node === undefined) return null;
    const requireOpen = () => {
      if (!this.#open.has(file)) throw new Error(`${path} is used after it was closed`);
    };
    const file = {
      node,
      inode: node.inode,
      isCompressed: false,
      read(offset, length) {
        requireOpen();
        if (node.failure) throw node.failure;
        return node.bytes.subarray(offset, offset + length);
      },
      stat: () => {
        requireOpen();
        return { sizeBytes: node.bytes.length, isDeleted: ![...this.paths.values()].includes(node) };
      },
      close: () => {
        requireOpen();
        this.#open.delete(file);
      },
    };
    this.#open.add(file);
    return path.endsWith('.gz') ? new GzipFile(file) : file;
  }

  rotationsOf(path) {
    const times = this.list(dirname(path)).flatMap((name) => {
      const [, log, time] = KUBELET_NAME.exec(name) ?? [];
      return log === basename(path) && time ? time : [];
    });
    return [...new Set(times)].sort().map((time) => path + time);
  }
}

export class DiskError extends Error {}

/** `fate` decides for each change: `done`, `refused`, `unsynced` if it is done but fails, or `killed` before or after it is done. */
export class MemoryStore {
  files = new Map();
  fate = () => 'done';
  isKilled = false;
  #removed = new Map();

  /** A power cut may undo the latest removals. */
  reopen(undoes = () => false) {
    for (const [name, bytes] of this.#removed) if (undoes()) this.files.set(name, bytes);
    this.#removed.clear();
    this.isKilled = false;
  }

  names() {
    return [...this.files.keys()];
  }

  sizeOf(name) {
    return this.files.get(name).length;
  }

  read(name, offset, length) {
    return this.files.get(name).subarray(offset, offset + length);
  }

  write(name, bytes) {
    this.#change('write', () => {
      this.files.set(name, bytes);
      this.#removed.clear();
    });
  }

  truncate(name, sizeBytes) {
    this.#change('truncate', () => this.files.set(name, this.files.get(name).subarray(0, sizeBytes)));
  }

  remove(name) {
    this.#change('remove', () => {
      if (this.files.has(name)) this.#removed.set(name, this.files.get(name));
      this.files.delete(name);
    });
  }

  #change(kind, apply) {
    const fate = this.isKilled ? 'killed before' : this.fate(kind);
    if (fate !== 'refused' && fate !== 'killed before') apply();
    this.isKilled = fate.startsWith('killed');
    if (fate !== 'done') throw new DiskError(fate);
  }
}
