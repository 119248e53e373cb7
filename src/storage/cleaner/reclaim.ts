// Frees the space of records that are no longer wanted: copies the others out of the oldest segment, then allows its deletion.

import { LoggerError } from '../../common/errors.ts';
import { binarySearch } from '../../common/lib/binary-search.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { isCrowded } from '../../common/lib/volume.ts';
import { erasureIn, type LogOffset, type SegmentSpan, type TopicOffset } from '../log/index.ts';
import type { Pace } from './pace.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, type Partition, partitionsOf, SupersededError } from './parts.ts';
import { type Due, type LogRetention, PACK_OVERHEAD_BYTES, sumOf } from './policy.ts';

/** About what a pack takes in the snapshot of each later segment. */
const PACK_LISTED_BYTES = 100;
/** When space is short, this many bytes are copied to free one. Otherwise only one. */
const COPIES_MAX = 7;
/**
 * Merging leaves unwanted bytes all over the log, and with one copy they double its size. So a merged log also gets `COPIES_MAX`, as long
 * as its copies average no more than this. That holds only on a crowded volume, or while clients pause: under steady appends it would
 * write each byte eight times, and send it to every follower.
 */
const LEISURE_BYTES_PER_MS = 2 * 1024;
const PAUSE_MS = 10_000;
/** While a merged log is above its size. Copies do not count towards that, so only reclaiming brings the files back below it. */
const COPIES_WHEN_MERGED = 3;
/** Files that are this many times the log's size get `COPIES_MAX`, which pays before they reach 8/7 of it. */
const FILL_MAX = 9 / 8;
/** This many bytes are copied to free one once the volume is full: no other append gets through then. */
const COPIES_MAX_WHEN_FULL = 1000;
/** Small packs of different partitions share their wait for the disk. */
const PARTITIONS_AT_ONCE = 16;

export interface Weighed extends Pick<SegmentSpan, 'end' | 'sizeBytes'> {
  readonly wantedBytes: number;
}

export interface Pressure extends Due {
  /** The volume is nearly full. */
  readonly isTight: boolean;
  /** This much may be copied as if it were. */
  readonly leisureBytes?: number;
  /** The size of the segments after the oldest, as a multiple of the log's limit. */
  readonly fill?: number;
  readonly reclaimMinBytes: number;
}

/** Whether it pays to free the first of these segments, perhaps only for what can be freed after it. */
export function paysToReclaim(segments: readonly Weighed[], pressure: Pressure): boolean {
  const [oldest] = segments;
  const isOverSize = oldest !== undefined && oldest.end <= pressure.bySizeBelow;
  const { isTight, leisureBytes = 0, fill = 0 } = pressure;
  const isUrgent = isOverSize || isTight || fill > FILL_MAX;
  const usualCopies = fill >= 1 ? COPIES_WHEN_MERGED : 1;
  let wantedBytes = 0;
  let freedBytes = 0;
  return segments.some((segment) => {
    wantedBytes += segment.wantedBytes;
    freedBytes += segment.sizeBytes - segment.wantedBytes;
    const minBytes = isOverSize || segment.end <= pressure.byAgeBelow ? 1 : pressure.reclaimMinBytes;
    const copies = isUrgent || wantedBytes <= leisureBytes ? COPIES_MAX : usualCopies;
    return freedBytes >= minBytes && wantedBytes <= copies * freedBytes;
  });
}

/** What is wanted of a segment, and the number of packs that it makes. */
interface Wanted {
  readonly wantedBytes: number;
  readonly packs: number;
}

const NOTHING_WANTED: Wanted = { wantedBytes: 0, packs: 0 };

/**
 * The same for a volume that is full, where a small gain must do. So it counts what moving costs, and refuses if that would use up
 * `roomBytes` before the gain is reached.
 */
export function paysWhenFull(
  segments: readonly (Weighed & Wanted)[],
  { roomBytes, reclaimMinBytes }: { readonly roomBytes: number; readonly reclaimMinBytes: number },
): boolean {
  let copiedBytes = 0;
  let freedBytes = 0;
  let listed = 0;
  for (const { sizeBytes, wantedBytes, packs } of segments) {
    if (wantedBytes > Math.max(0, roomBytes + freedBytes)) return false;
    copiedBytes += wantedBytes;
    listed += packs;
    // One more is the command that deletes the segment.
    freedBytes += sizeBytes - wantedBytes - (packs + 1) * PACK_OVERHEAD_BYTES - listed * PACK_LISTED_BYTES;
    if (freedBytes >= reclaimMinBytes && copiedBytes <= COPIES_MAX_WHEN_FULL * freedBytes) return true;
  }
  return false;
}

/** By the base of the segment. */
export async function wantedIn(
  parts: CleanerParts,
  segments: readonly SegmentSpan[],
  packBytes = parts.sizes.packBytes,
): Promise<Map<LogOffset, Wanted>> {
  const { log } = parts;
  const wanted = new Map<LogOffset, Wanted>();
  const count = (base: LogOffset, sizeBytes: number): void => {
    const { wantedBytes, packs } = wanted.get(base) ?? NOTHING_WANTED;
    const more = Math.max(1, Math.round(sizeBytes / packBytes));
    wanted.set(base, { wantedBytes: wantedBytes + sizeBytes, packs: packs + more });
  };
  const baseOf = (offset: LogOffset): LogOffset =>
    segments[binarySearch(segments.length, (at) => (segments[at] as SegmentSpan).base > offset) - 1]?.base ??
    0;
  for (const { place } of partitionsOf(parts)) {
    if (loopShare.spent()) await loopShare.turn();
    const { packs, packedBelow } = log.partition(place).committed;
    for (const pack of packs) count(baseOf(pack.logOffset), pack.sizeBytes + PACK_OVERHEAD_BYTES);
    for (const [base, sizeBytes] of await log.layout.bytesFrom(place, packedBelow)) count(base, sizeBytes);
  }
  return wanted;
}

/** By number, also for those that no partition has. */
function endsBefore(segment: SegmentSpan, partitions: readonly Partition[]): TopicOffset[] {
  const ends: TopicOffset[] = [];
  for (const { place } of partitions) ends[place.number] = segment.startOf(place);
  return Array.from(ends, (end) => end ?? 0);
}

export class Reclaimer {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  /** Where the log ended when the volume was last full. The work goes on up to there, or the first free bytes would end it. */
  #fullAt: LogOffset = 0;
  /** As of the last step. With a bucket it is not measured. */
  unwantedBytes = 0;
  /** The log time of the last append of a client. */
  appendedMs = Number.NEGATIVE_INFINITY;

  constructor(parts: CleanerParts, packer: Packer) {
    this.#parts = parts;
    this.#packer = packer;
  }

  /** Frees one segment with wanted records, or all up to the first of those. Resolves with false if there is nothing to do now. */
  async step(due: Due, { maxBytes }: LogRetention, pace: Pace, isShort: boolean): Promise<boolean> {
    const { log, replicated, appends } = this.#parts;
    // As of the look at the segments: what was not committed then may be truncated during the step, and replaced.
    const { commit } = replicated;
    const floor = log.tables.committed.packs.floor.offset;
    const segments = log.layout.segments.filter(({ end }) => end > floor);
    // An erasure needs the segments below this offset to go, whatever that costs.
    const erasedBelow = erasureIn(log.tables.committed)?.below ?? 0;
    // It lies inside a segment if other appends were waiting ahead of the erasure's `newSegment`, as during a transfer that fails.
    const erasedEnd = segments.findLast(({ base }) => base < erasedBelow)?.end ?? 0;
    const dueBelow = Math.max(due.bySizeBelow, due.byAgeBelow, erasedEnd);
    if (log.tables.committed.bucket !== null) return await this.#dropSaved(segments, dueBelow);
    const wanted = await wantedIn(this.#parts, segments, this.#packer.packBytes);
    this.#packer.expect([...wanted.values()].reduce((sum, { wantedBytes }) => sum + wantedBytes, 0));
    const weighed = segments.map((segment) => ({
      ...segment,
      ...(wanted.get(segment.base) ?? NOTHING_WANTED),
    }));
    this.unwantedBytes = weighed.reduce((sum, one) => sum + Math.max(0, one.sizeBytes - one.wantedBytes), 0);
    if (floor >= erasedBelow && !this.#pays(weighed, due, maxBytes, isShort)) return false;
    // Copies that cannot be completed would free nothing, and take the last space from groups and tombstones.
    if ((weighed[0]?.wantedBytes ?? 0) > Math.max(0, log.roomForPacksBytes)) return false;
    const firstKept = weighed.find(({ wantedBytes }, at) => at > 0 && wantedBytes > 0) ?? weighed.at(-1);
    if (firstKept === undefined || firstKept === weighed[0]) {
      await appends.command({ newSegment: true });
      return true;
    }
    // The partitions must be those that existed there.
    if (firstKept.base > commit) return false;
    await this.#deleteBelow(firstKept, pace);
    return log.tables.committed.packs.floor.offset > floor;
  }

  /** Once the log has only these segments. Those before them are about to go. */
  #isCrowded(segments: readonly SegmentSpan[]): boolean {
    const { log } = this.#parts;
    const { headroomBytes } = log;
    const sizeBytes = sumOf(segments.map((segment) => segment.sizeBytes));
    // The spare bytes are those beyond twice the headroom.
    const freeBytes = log.spareBytes + 2 * headroomBytes + log.sizeBytes - sizeBytes;
    return isCrowded({ sizeBytes, freeBytes, headroomBytes }, log.tables.committed.bucket !== null);
  }

  #pays(segments: readonly (SegmentSpan & Wanted)[], due: Due, maxBytes: number, isTight: boolean): boolean {
    const { log, replicated, sizes } = this.#parts;
    const { reclaimMinBytes } = sizes;
    const restedMs = replicated.time.now() - (segments[0]?.maxTimestampMs ?? 0);
    const isPaused = replicated.time.now() - this.appendedMs >= PAUSE_MS;
    const leisureBytes = isPaused || this.#isCrowded(segments) ? restedMs * LEISURE_BYTES_PER_MS : 0;
    if (log.isNearlyFull) this.#fullAt = log.end;
    // Each step appends a command with all ends. If that looked like space to be won, reclaiming could go on for ever.
    const last = segments.at(-1);
    const ends = last === undefined ? [] : endsBefore(last, partitionsOf(this.#parts));
    const commandBytes = PACK_OVERHEAD_BYTES + ends.join().length;
    const net = segments.map((one, at) =>
      at === 0 || one.wantedBytes > 0 ? { ...one, sizeBytes: one.sizeBytes - commandBytes } : one,
    );
    const old = segments.filter(({ base }) => base < this.#fullAt);
    const fill = maxBytes && segments.slice(1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) / maxBytes;
    const pressure = { ...due, isTight, leisureBytes, fill };
    return (
      paysToReclaim(net, { ...pressure, reclaimMinBytes }) ||
      paysWhenFull(old, { roomBytes: log.roomForPacksBytes, reclaimMinBytes })
    );
  }

  /** With a bucket nothing is copied: segments go when they are due and saved, and one goes when the volume is crowded. */
  async #dropSaved(segments: readonly SegmentSpan[], below: LogOffset): Promise<boolean> {
    const { log, appends } = this.#parts;
    const {
      bucket,
      packs: { floor },
    } = log.tables.committed;
    const [oldest] = segments;
    // Until the last segment that was allowed to go is gone, it still counts as used.
    const isShort = log.isTight && oldest?.base === log.first;
    const dueBelow = Math.max(below, isShort || this.#isCrowded(segments) ? (oldest?.end ?? 0) : 0);
    const firstKept = segments
      .slice(1)
      .findLast(({ base }) => base <= Math.min(dueBelow, bucket?.savedBelow ?? 0));
    if (firstKept === undefined) {
      if (segments.length === 1 && dueBelow >= log.end) await appends.command({ newSegment: true });
      return false;
    }
    const deleteBelow = { offset: firstKept.base, ends: endsBefore(firstKept, partitionsOf(this.#parts)) };
    await log.confirmSaved(deleteBelow.offset, deleteBelow.ends).catch((error: unknown) => {
      // During an outage, what the bucket has confirmed once goes before appends are refused.
      if (!(log.isTight && error instanceof LoggerError && error.code === 'bucket-unavailable')) throw error;
    });
    await appends.command({ deleteBelow });
    return log.tables.committed.packs.floor.offset > floor.offset;
  }

  async #deleteBelow(firstKept: SegmentSpan, pace: Pace): Promise<void> {
    const partitions = partitionsOf(this.#parts);
    const ends = endsBefore(firstKept, partitions);
    const offset = firstKept.base;
    const small: Promise<void>[] = [];
    for (const partition of partitions) {
      const end = ends[partition.place.number] as TopicOffset;
      if (this.#firstBelow(partition, offset, end) === null) continue;
      if (!(await this.#isSmall(partition))) await this.#move(partition, offset, end, pace);
      else small.push(this.#move(partition, offset, end, pace));
      // Awaited below, but it may fail before that.
      small.at(-1)?.catch(() => {});
      if (small.length === PARTITIONS_AT_ONCE) await Promise.all(small.splice(0));
    }
    await Promise.all(small);
    await this.#parts.appends.command({ deleteBelow: { offset, ends } });
  }

  async #isSmall({ place }: Partition): Promise<boolean> {
    return (
      (await this.#parts.log.partition(place).bytesFrom(0)) * PARTITIONS_AT_ONCE <= this.#packer.packBytes
    );
  }

  /** The first offset of the partition that is only in the log below `offset`, where it ends at `end`; null if there is none. */
  #firstBelow({ place }: Partition, offset: LogOffset, end: TopicOffset): TopicOffset | null {
    const { packs, packedBelow } = this.#parts.log.partition(place).committed;
    return packs.find((pack) => pack.logOffset < offset)?.from ?? (packedBelow < end ? packedBelow : null);
  }

  /** Each pack is filled with the records that follow, so a quiet partition is not copied once for every segment, unless space is short. */
  async #move(partition: Partition, offset: LogOffset, end: TopicOffset, pace: Pace): Promise<void> {
    const { log } = this.#parts;
    const { place } = partition;
    for (;;) {
      const from = this.#firstBelow(partition, offset, end);
      if (from === null) return;
      const needed = Math.max(end, from + 1, log.partition(place).committed.start + 1);
      const until = Math.min(log.isTight ? needed : Infinity, log.tables.commitOf(place.number));
      const isSmall = !log.isTight;
      const to = await this.#packer.pack(partition, { from, until, isSmall });
      // A deleted partition has no packs and no records, and would be moved for ever.
      if (to <= from) throw new SupersededError();
      await pace.rest();
    }
  }
}
