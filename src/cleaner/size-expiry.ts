// What `DLOG_RETENTION_BYTES` takes from the packs of a merged log. Reclaiming moves packs, so the oldest segment may hold recent records,
// and a partition that lost all up to those could lose nearly everything at once. Instead, the oldest packs go until reclaiming pays.

import type { LogOffset, PartitionPlace, TopicOffset } from '../log/index.ts';
import { type CleanerParts, partitionsOf } from './parts.ts';
import { PACK_OVERHEAD_BYTES } from './reclaim.ts';

/** Of the log. Each appended byte then costs up to three in copies. */
const UNWANTED_SHARE = 1 / 4;

/** A partition with packs and without limits of its own. It starts at `most` if it loses all up to its last record in the due segments. */
export interface Moved {
  readonly place: PartitionPlace;
  readonly most: TopicOffset;
}

/** A start for each of the partitions, by number. None is above its `most`. The segments below `dueBelow` are beyond the log's size. */
export async function startsBySize(
  parts: CleanerParts,
  moved: readonly Moved[],
  dueBelow: LogOffset,
): Promise<Map<number, TopicOffset>> {
  const { log } = parts;
  const starts = new Map(moved.map(({ place }) => [place.number, 0]));
  const floor = log.tables.committed.packs.floor.offset;
  if (moved.length === 0 || dueBelow <= floor) return starts;
  const all = new Map(moved.map(({ place, most }) => [place.number, most]));
  const segments = log.layout.segments.filter(({ end }) => end > floor);
  // Without room for copies, only a segment that holds nothing can be freed.
  if (log.roomForPacksBytes < (segments[0]?.sizeBytes ?? 0)) return all;
  const logBytes = segments.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  let excessBytes = (await wantedBytes(parts)) - (1 - UNWANTED_SHARE) * logBytes;
  const packs = moved.flatMap(({ place, most }) =>
    log.partition(place).committed.packs.flatMap((pack) => (pack.to <= most ? { ...pack, ...place } : [])),
  );
  for (const { number, to, sizeBytes } of packs.sort(
    (one, other) => one.maxTimestampMs - other.maxTimestampMs,
  )) {
    if (excessBytes <= 0) break;
    starts.set(number, Math.max(to, starts.get(number) ?? 0));
    excessBytes -= sizeBytes + PACK_OVERHEAD_BYTES;
  }
  return excessBytes <= 0 ? starts : all;
}

async function wantedBytes(parts: CleanerParts): Promise<number> {
  let sum = 0;
  for (const { place } of partitionsOf(parts)) {
    const partition = parts.log.partition(place);
    sum += partition.committed.packs.length * PACK_OVERHEAD_BYTES + (await partition.bytesFrom(0));
  }
  return sum;
}
