// Measures a log with packs for the rules of `DLOG_RETENTION_BYTES` in policy.ts. They count each record once, so the files can exceed
// the limit by the cleaner's copies until reclaiming frees those. Only a volume without room for that goes by the size of the files.

import { loopShare } from '../../common/lib/loop-share.ts';
import type { LogOffset, PartitionPlace, SegmentSpan, TopicOffset } from '../log/index.ts';
import type { Share } from './budgets.ts';
import type { CleanerParts } from './parts.ts';
import {
  type BeyondSize,
  beyondSize,
  type Due,
  excessOnTightVolume,
  type Holding,
  startsForRoom,
  sumOf,
} from './policy.ts';
import { paysToReclaim, wantedIn } from './reclaim.ts';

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
  const packed = unlimited.map((place) => ({ packs: parts.log.partition(place).committed.packs, ...place }));
  const forRoom = missingBytes === null ? null : startsForRoom(packed, most, missingBytes);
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
  const tables = partitions.map((one) => [one, log.partition(one.place).committed] as const);
  const holdings: Holding[] = [];
  for (const [{ place, hasLimits }, { start, packs, packedBelow }] of tables) {
    if (loopShare.spent()) await loopShare.turn();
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

/** Null if the volume has room, or if reclaiming will make room. */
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
  const wantedBySegment = weighed.map((one) => one.wantedBytes);
  return excessOnTightVolume(wantedBySegment, bytesAbove(due.bySizeBelow), roomBytes);
}
