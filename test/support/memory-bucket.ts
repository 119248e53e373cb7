// A bucket in memory that answers at once. It refuses to overwrite an object with other bytes.
import assert from 'node:assert/strict';
import type { Stores } from '../../src/storage/bucket/index.ts';

export class MemoryBucket {
  /** By their full URLs. */
  readonly objects = new Map<string, Buffer>();
  reads = 0;

  readonly stores: Stores = (url) => {
    const { objects } = this;
    return {
      url,
      async put(key, bytes) {
        assert.ok(objects.get(`${url}/${key}`)?.equals(bytes) ?? true, `${key} is overwritten`);
        objects.set(`${url}/${key}`, Buffer.from(bytes));
      },
      get: async (key, { at, size } = { at: 0, size: Infinity }) => {
        this.reads += 1;
        return objects.get(`${url}/${key}`)?.subarray(at, at + size) ?? null;
      },
      remove: async (key) => void objects.delete(`${url}/${key}`),
      async *list(folder, recursive = false) {
        const prefix = `${url}/${folder}`;
        const below = [...objects.keys()].filter((key) => key.startsWith(prefix));
        const paths = below.map((key) => key.slice(prefix.length));
        yield* recursive ? paths : new Set(paths.map((path) => path.replace(/\/.*/, '/')));
      },
    };
  };
}
