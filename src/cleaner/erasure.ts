// The first step of an erasure. A trim may end inside a batch, which every later copy would carry along, so the rest of that batch is
// packed alone. All erased records then lie in the present segments, which reclaim.ts deletes whether or not that pays.

import { baseOffsetOf, endOffsetOf, thinned } from '../batch/index.ts';
import { erasedBelow, erasureIn, noteErasure, partitionIdIn } from '../log/index.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, partitionsOf, readStored } from './parts.ts';

export async function beginErasure(parts: CleanerParts, packer: Packer): Promise<void> {
  const { log, appends } = parts;
  const erasure = erasureIn(log.tables.committed);
  if (erasure === undefined || erasure.below !== undefined) return;
  for (const partition of partitionsOf(parts)) {
    const { place } = partition;
    const start = erasedBelow(erasure, partitionIdIn(log.tables.committed, place));
    const from = log.partition(place).first;
    if (start === 0 || from >= log.tables.commitOf(place.number)) continue;
    const first = await readStored(parts, place, from, 1);
    const thin = (batch: Buffer) => thinned(batch, ({ offset }) => offset >= start);
    if (baseOffsetOf(first) < start) await packer.pack(partition, { from, until: endOffsetOf(first), thin });
  }
  const below = log.end;
  await appends.command({ newSegment: true });
  await appends.command(noteErasure('progress', { id: erasure.id, below }));
}
