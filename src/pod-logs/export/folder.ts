// A table in a folder of this machine, with the guarantee of a bucket: a file appears whole or not at all.
import { randomUUID } from 'node:crypto';
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { dirname, join, relative } from 'node:path';
import type { Store } from '../../storage/bucket/index.ts';

/** Where a table is. */
export type Place = Store;

/** Engines skip folders whose names begin with an underscore. */
export const UNFINISHED = '_unfinished';
/** A younger file may belong to a worker that still runs. */
const ABANDONED_MS = 3_600_000;

function ifMissing(error: NodeJS.ErrnoException): null {
  if (error.code === 'ENOENT') return null;
  throw error;
}

/** Creates the folder, and removes what killed runs have left. */
export async function folderAt(root: string): Promise<Place> {
  const unfinished = join(root, UNFINISHED);
  await mkdir(unfinished, { recursive: true });
  for (const name of await readdir(unfinished)) {
    const found = await stat(join(unfinished, name)).catch(ifMissing);
    if (found && found.mtimeMs < Date.now() - ABANDONED_MS) await rm(join(unfinished, name), { force: true });
  }
  return {
    url: root,
    async put(key, bytes) {
      const [temporary, path] = [join(unfinished, randomUUID()), join(root, key)];
      try {
        await writeFile(temporary, bytes, { flush: true });
        await mkdir(dirname(path), { recursive: true });
        await rename(temporary, path);
      } finally {
        await rm(temporary, { force: true });
      }
    },
    async get(key, { at, size } = { at: 0, size: Infinity }) {
      const bytes = await readFile(join(root, key)).catch(ifMissing);
      return bytes?.subarray(at, at + size) ?? null;
    },
    remove: (key) => rm(join(root, key), { force: true }),
    async *list(folder, recursive = false) {
      const path = join(root, folder);
      for (const entry of (await readdir(path, { withFileTypes: true, recursive }).catch(ifMissing)) ?? []) {
        const name = relative(path, join(entry.parentPath, entry.name)).replaceAll('\\', '/');
        if (!entry.isDirectory()) yield name;
        else if (!recursive) yield `${name}/`;
      }
    },
  };
}
