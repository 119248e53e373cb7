// Loads what the first leader of a restored log begins with: the tables of a backup, and no records. They stay in the bucket.

import type { Seed } from '../../consensus/replica/index.ts';
import { restoredTables } from '../log/index.ts';
import type { Found } from './find.ts';
import { folderOf } from './keys.ts';
import { Objects } from './objects.ts';
import type { Stores } from './store.ts';

export async function seedOf(stores: Stores, { url, backup }: Found): Promise<Seed> {
  const { key, offset, epoch, timeMs, tables } = backup;
  const snapshot = await new Objects(stores, url, backup).read(tables);
  // Without owners, the new log takes a folder of its own.
  const state = { url, folder: folderOf(key), owners: [], backup: key, savedBelow: offset, timeMs };
  const name = backup.partitions.find(({ isDefault }) => isDefault)?.topic ?? backup.cluster;
  return { first: offset, epochEntry: epoch, snapshot: await restoredTables(snapshot, state, name) };
}
