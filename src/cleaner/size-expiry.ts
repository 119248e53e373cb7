// What `DLOG_RETENTION_BYTES` takes from the packs of a merged log. Reclaiming moves packs, so the oldest segment may hold recent records,
// and a partition that lost all up to those could lose nearly everything at once. Instead, the oldest packs go until reclaiming pays.

import type { LogOffset, PartitionPlace, TopicOffset } from '../log/index.ts';
import type { CleanerParts } from './parts.ts';
import { PACK_OVERHEAD_BYTES, wantedIn } from './reclaim.ts';

/** Of the size that the log may have. Each appended byte then costs up to three in copies. */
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
  let excessBytes = await excessOf(parts, floor, dueBelow);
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

/** By how much the wanted bytes must shrink before reclaiming pays, and has room to copy those of the oldest segment. */
async function excessOf(parts: CleanerParts, floor: LogOffset, dueBelow: LogOffset): Promise<number> {
  const { log } = parts;
  const segments = log.layout.segments.filter(({ end }) => end > floor);
  const bytesAbove = (offset: LogOffset): number =>
    segments.reduce((sum, { end, sizeBytes }) => sum + (end > offset ? sizeBytes : 0), 0);
  // The segments below the floor are about to go.
  const roomBytes = Math.max(0, log.roomForPacksBytes + log.sizeBytes - bytesAbove(floor));
  const wanted = await wantedIn(parts, segments);
  const wantedBytes = [...wanted.values()].reduce((sum, one) => sum + one.wantedBytes, 0);
  const oldestBytes = wanted.get(segments[0]?.base ?? 0)?.wantedBytes ?? 0;
  return Math.max(wantedBytes - (1 - UNWANTED_SHARE) * bytesAbove(dueBelow), oldestBytes - roomBytes);
}
