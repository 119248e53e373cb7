// What `DLOG_RETENTION_BYTES` takes from a log with packs. It counts each record once (`beyondSize` in policy.ts), so the files can exceed
// the limit by the cleaner's copies until reclaiming frees those. Only a volume without room for that goes by the size of the files.

import type { LogOffset, PartitionPlace, SegmentSpan, TopicOffset } from '../log/index.ts';
import type { Share } from './budgets.ts';
import type { CleanerParts } from './parts.ts';
import { type BeyondSize, beyondSize, type Due, type Holding, olderFirst, sumOf } from './policy.ts';
import { PACK_OVERHEAD_BYTES, paysToReclaim, wantedIn } from './reclaim.ts';

/** Of the size that the log may have. Each appended byte then costs up to three in copies. */
const UNWANTED_SHARE = 1 / 4;

export interface Sized extends Pick<Holding, 'hasLimits'> {
  readonly place: PartitionPlace;
  /** Set if the partition is in a budget. */
  readonly share: Share | undefined;
}

/** The segments as of the call, and those of them that are due by the size of the files. */
interface Look extends Due {
  readonly segments: readonly SegmentSpan[];
  readonly maxBytes: number;
}

/** Where a partition starts if it loses what was appended below `below`, the end of one of the segments. */
export function startAfter(
  { log }: CleanerParts,
  place: PartitionPlace,
  segments: readonly SegmentSpan[],
  below: LogOffset,
): TopicOffset {
  if (below === 0) return 0;
  return segments.find(({ base }) => base >= below)?.startOf(place) ?? log.tables.commitOf(place.number);
}

/** Resolves with the end of the segments that are beyond the log's size, and with a start for each partition without limits. */
export async function expiryBySize(
  parts: CleanerParts,
  partitions: readonly Sized[],
  look: Look,
): Promise<BeyondSize> {
  const { packs, bucket } = parts.log.tables.committed;
  if (bucket !== null || look.bySizeBelow <= packs.floor.offset)
    return { below: look.bySizeBelow, starts: new Map() };
  // The segments below the floor are about to go, and what is wanted of them is in packs.
  const segments = look.segments.filter(({ end }) => end > packs.floor.offset);
  const unlimited = partitions.flatMap(({ place, hasLimits }) => (hasLimits ? [] : place));
  const most = new Map(
    unlimited.map((place) => [place.number, startAfter(parts, place, segments, look.bySizeBelow)]),
  );
  // A budget counts with what it keeps, not with what was appended to it. Otherwise a flood would push out the topics without limits.
  const budgetedBytes = sumOf(partitions.map(({ share }) => share?.keptBytes ?? 0));
  const unbudgeted = partitions.filter(({ share }) => share === undefined);
  const holdings = await holdingsOf(parts, unbudgeted, segments);
  const due = segments.filter(({ end }) => end <= look.bySizeBelow);
  const counted = beyondSize(holdings, due, look.maxBytes - budgetedBytes);
  const missingBytes = await missingRoomBytes(parts, segments, look);
  const forRoom = missingBytes === null ? null : startsForRoom(parts, unlimited, most, missingBytes);
  const startOf = (place: PartitionPlace): TopicOffset =>
    Math.max(
      startAfter(parts, place, segments, counted.below),
      counted.starts.get(place.number) ?? 0,
      forRoom?.get(place.number) ?? 0,
    );
  return {
    below: forRoom === null ? counted.below : look.bySizeBelow,
    starts: new Map(unlimited.map((place) => [place.number, startOf(place)])),
  };
}

async function holdingsOf(
  { log }: CleanerParts,
  partitions: readonly Sized[],
  segments: readonly SegmentSpan[],
): Promise<Holding[]> {
  const oldest = segments[0] as SegmentSpan;
  // Taken before the first wait. Otherwise a record that is moved meanwhile could count twice.
  const tables = partitions.map((one) => ({ ...one, ...log.partition(one.place).committed }));
  const holdings: Holding[] = [];
  for (const { place, hasLimits, start, packs, packedBelow } of tables) {
    const appendedBytes = await log.layout.bytesFrom(place, 0);
    for (const base of appendedBytes.keys()) if (base < oldest.base) appendedBytes.delete(base);
    const movedBelow = oldest.startOf(place);
    const moved: Holding['moved'][number][] = [];
    for (const [at, pack] of packs.entries()) {
      if (Math.max(start, pack.from) >= movedBelow) break;
      let { sizeBytes } = pack;
      if (pack.to > movedBelow) {
        // The rest of this pack counts where it was appended.
        const laterBytes = sumOf(packs.slice(at + 1).map((later) => later.sizeBytes));
        const unpackedBytes = sumOf((await log.layout.bytesFrom(place, packedBelow)).values());
        sizeBytes = Math.max(0, sizeBytes + laterBytes + unpackedBytes - sumOf(appendedBytes.values()));
      }
      // A pack that compaction has emptied has no time. One that has partly expired has no known size.
      if (pack.sizeBytes > 0)
        moved.push({
          ...pack,
          to: Math.min(pack.to, movedBelow),
          sizeBytes: pack.from < start ? 0 : sizeBytes,
        });
    }
    holdings.push({ number: place.number, hasLimits, appendedBytes, moved });
  }
  return holdings;
}

/**
 * Null if the volume has room, or if reclaiming will make room. Otherwise, by how much the wanted bytes must shrink before reclaiming pays,
 * and has room to copy those of the oldest segment.
 */
async function missingRoomBytes(
  parts: CleanerParts,
  segments: readonly SegmentSpan[],
  due: Due,
): Promise<number | null> {
  const { log, sizes } = parts;
  if (!log.isTight) return null;
  const bytesAbove = (offset: LogOffset): number =>
    sumOf(segments.map(({ end, sizeBytes }) => (end > offset ? sizeBytes : 0)));
  const roomBytes = Math.max(0, log.roomForPacksBytes + log.sizeBytes - bytesAbove(0));
  const wanted = await wantedIn(parts, segments);
  const weighed = segments.map((one) => ({ ...one, wantedBytes: wanted.get(one.base)?.wantedBytes ?? 0 }));
  const oldestBytes = weighed[0]?.wantedBytes ?? 0;
  const pressure = { ...due, bySizeBelow: 0, isTight: true, reclaimMinBytes: sizes.reclaimMinBytes };
  if (!log.full && oldestBytes <= roomBytes && paysToReclaim(weighed, pressure)) return null;
  const wantedBytes = sumOf(weighed.map((one) => one.wantedBytes));
  return Math.max(wantedBytes - (1 - UNWANTED_SHARE) * bytesAbove(due.bySizeBelow), oldestBytes - roomBytes);
}

/**
 * A start for each of the partitions, by number, and none above `most`. Reclaiming moves packs, so the oldest segment may hold recent
 * records, and a partition that lost all up to those could lose nearly everything at once. Instead, its oldest packs go.
 */
function startsForRoom(
  { log }: CleanerParts,
  places: readonly PartitionPlace[],
  most: ReadonlyMap<number, TopicOffset>,
  missingBytes: number,
): ReadonlyMap<number, TopicOffset> {
  const starts = new Map(most);
  const packs = places.flatMap((place) => {
    const { packs } = log.partition(place).committed;
    if (packs.length > 0) starts.set(place.number, 0);
    const isDue = ({ to, sizeBytes }: (typeof packs)[number]): boolean =>
      sizeBytes > 0 && to <= (most.get(place.number) ?? 0);
    return packs.filter(isDue).map((pack) => ({ ...pack, ...place }));
  });
  let excessBytes = missingBytes;
  for (const { number, to, sizeBytes } of packs.sort(olderFirst)) {
    if (excessBytes <= 0) break;
    starts.set(number, to);
    excessBytes -= sizeBytes + PACK_OVERHEAD_BYTES;
  }
  return excessBytes <= 0 ? starts : most;
}
