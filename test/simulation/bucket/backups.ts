// Checks that a backup is one state of the committed log, and that a log which is restored from it would find its records.
import assert from 'node:assert/strict';
import { endOffsetOf, plainBatches, recordsOf, unmerged } from '../../../src/common/batch/index.ts';
import type { Found } from '../../../src/storage/bucket/find.ts';
import { Reader, type Stores, seedOf } from '../../../src/storage/bucket/index.ts';
import { localFirstOf } from '../../../src/storage/log/index.ts';
import { partitionIdIn } from '../../../src/storage/log/partitions/cut.ts';
import { decodeSnapshot } from '../../../src/storage/log/tables/snapshot.ts';
import type { Shelf } from '../packs/shelf.ts';

export async function checkBackup(stores: Stores, { url, backup }: Found, shelf: Shelf): Promise<void> {
  if (backup.offset > shelf.end) throw new Error(`${backup.key} holds what is not committed`);
  await checkRestore(stores, { url, backup });
  const reader = new Reader(stores);
  for (const { id, partition, isDefault, start, end } of backup.partitions) {
    const row = isDefault ? shelf.rows[0]! : shelf.find(id.replace(/-\d+$/, ''), partition)!;
    if (start > row.mayStart) throw new Error(`${row.name} starts at ${start}, not by ${row.mayStart}`);
    const found = new Set<number>();
    for (let from = start; from < end;) {
      const stored = await reader.read({ url, backup: backup.key }, id, { from, to: end }, Infinity);
      if (stored.length === 0) break;
      for (const { offset, value, epoch } of recordsOf(
        await plainBatches([await unmerged(stored)], Infinity),
        from,
      )) {
        const known = row.records[offset];
        if ((value && String(value)) !== known?.value || epoch !== known.epoch)
          throw new Error(`${row.name} has ${value} at ${offset}`);
        found.add(offset);
        from = offset + 1;
      }
      from = Math.max(from, endOffsetOf(stored));
    }
    const last = new Map(row.records.slice(0, end).map(({ key }, offset) => [key, offset]));
    for (let offset = start; offset < end; offset += 1) {
      const { key, value, mayBeGone } = row.records[offset]!;
      const lastOfKey = last.get(key)!;
      const isNeeded = !mayBeGone || (lastOfKey === offset && value !== null);
      if (isNeeded && !found.has(offset)) throw new Error(`${row.name} lacks offset ${offset} of key ${key}`);
      if (key !== null && found.has(offset) && !found.has(lastOfKey))
        throw new Error(`key ${key} of ${row.name} is back with its value of ${offset}`);
    }
  }
}

/** A log that begins with the backup has its partitions, and looks for all their records in the bucket. */
async function checkRestore(stores: Stores, { url, backup }: Found): Promise<void> {
  const { first, snapshot } = await seedOf(stores, { url, backup });
  const { topics } = decodeSnapshot(snapshot)!;
  const restored = Array.from(topics.places(), (place) => {
    const held = topics.packs.of(place);
    return [
      partitionIdIn(topics, place),
      [held.start, localFirstOf(held), topics.endOf(place.number, first)],
    ];
  });
  assert.deepEqual(
    Object.fromEntries(restored),
    Object.fromEntries(backup.partitions.map(({ id, start, end }) => [id, [start, end, end]])),
  );
  assert.ok(!topics.packs.isIncomplete, 'a restored log would wait for packs');
}
