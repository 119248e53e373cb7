// The files of the queue on the node's disk. Each change is complete and durable when its call returns.
import {
  closeSync,
  fdatasyncSync,
  fsyncSync,
  ftruncateSync,
  openSync,
  readdirSync,
  readSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';

export interface Store {
  names(): string[];
  sizeOf(name: string): number;
  read(name: string, offset: number, length: number): Buffer;
  /** After a crash or an error, the file has either its former or its new content. */
  write(name: string, bytes: Buffer): void;
  /** Needs no free space. */
  truncate(name: string, sizeBytes: number): void;
  /** The only change that a crash may undo. */
  remove(name: string): void;
}

const INCOMING = 'incoming';

/** `onDeleted` is called if somebody has deleted the directory or a file that is still needed. */
export function storeIn(directory: string, onDeleted: () => void): Store {
  const pathOf = (name: string): string => join(directory, name);
  function withFile<T>(path: string, flags: string, use: (descriptor: number) => T): T {
    let descriptor: number | undefined;
    try {
      descriptor = openSync(path, flags, 0o600);
      return use(descriptor);
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') onDeleted();
      throw error;
    } finally {
      if (descriptor !== undefined) closeSync(descriptor);
    }
  }
  // The former process may have been killed between a rename and its sync.
  withFile(directory, 'r', fsyncSync);
  return {
    names: () => readdirSync(directory),
    sizeOf: (name) => statSync(pathOf(name)).size,
    read(name, offset, length) {
      const bytes = Buffer.allocUnsafe(length);
      const count = withFile(pathOf(name), 'r', (file) => readSync(file, bytes, 0, length, offset));
      return bytes.subarray(0, count);
    },
    write(name, bytes) {
      withFile(pathOf(INCOMING), 'w', (file) => {
        writeFileSync(file, bytes);
        fdatasyncSync(file);
      });
      renameSync(pathOf(INCOMING), pathOf(name));
      withFile(directory, 'r', fsyncSync);
    },
    truncate(name, sizeBytes) {
      withFile(pathOf(name), 'r+', (file) => {
        ftruncateSync(file, sizeBytes);
        fdatasyncSync(file);
      });
    },
    remove: (name) => rmSync(pathOf(name), { force: true }),
  };
}
