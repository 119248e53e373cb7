// Decides what is kept. Every deletion that no client has asked for follows from these pure functions:
//   1. `agreedRetention`: the log's retention, from the settings of all members. No single logger can shorten it.
//   2. `limitsOf`: how much of a topic stays readable. expiry.ts and saved-expiry.ts find the offsets, and raise the starts.
//   3. `budgetsInForce`, `fairShareOf`: how much stays of the topics that share a budget. allowances.ts limits what a flood takes.
//   4. `dueOf`: which segments the log's retention is done with. They cost a topic without limits its records, unless there is a bucket.
//      The rule itself is `dueSegments` in storage/log/retention.ts, because a log without packs applies it without the cleaner.
//   5. `packsBeyondAge`, `beyondSize`: the same once there are packs. Each record counts once, however many copies the log holds.
//   6. `excessOnTightVolume`, `startsForRoom`: what the log's size takes when the volume has no room for those copies.
//   7. `takesBucket`, `leavesBucket`: whether the log has a bucket. Leaving gives up the records that only the bucket has.
// Compaction (compactor.ts) removes only what a later record with the same key replaces.

import { grouped } from '../../common/lib/text.ts';
import { majorityOf } from '../../consensus/replica/index.ts';
import {
  dueSegments,
  hasOwnRetention,
  type LogOffset,
  type Pack,
  type SegmentSpan,
  type TopicOffset,
  type TopicSettings,
} from '../log/index.ts';

/** `DLOG_RETENTION_BYTES` and `DLOG_RETENTION_MS`. 0 means no limit. */
export interface LogRetention {
  readonly maxBytes: number;
  readonly maxAgeMs: number;
}

export interface Retention extends LogRetention {
  /** `DLOG_BUCKET_RETENTION_MS`. 0 means no limit. */
  readonly bucketAgeMs: number;
  /** `DLOG_BUCKET_HISTORY_MS`. Infinity keeps every backup. */
  readonly historyMs: number;
}

/** What one logger's variables say. */
export interface KeepSettings extends Retention {
  readonly bucket: 'none' | 'set' | 'off';
  /** A digest of its bucket's URL and endpoint. */
  readonly store?: string;
}

/** `unheard`: not connected since this logger started. */
export type MemberSettings = KeepSettings | 'unheard';

const KEEP_ALL: Retention = { maxBytes: 0, maxAgeMs: 0, bucketAgeMs: 0, historyMs: Infinity };

/** For each limit, the lowest value by which a majority of the members would delete. `members` includes this logger. */
export function agreedRetention(members: readonly MemberSettings[], hasBucket: boolean): Retention {
  const wishOf = (member: MemberSettings): Retention => {
    if (member === 'unheard') return KEEP_ALL;
    // With a bucket, the limits are meant for the volume alone. Until the log has that bucket, they would delete records.
    return member.bucket === 'set' && !hasBucket ? KEEP_ALL : member;
  };
  const wishes = members.map(wishOf);
  const agreed = (limitOf: (wish: Retention) => number): number =>
    wishes.map(limitOf).sort((one, other) => one - other)[majorityOf(wishes.length) - 1] ?? Infinity;
  const limit = (name: keyof Retention): number => {
    const value = agreed((wish) => wish[name] || Infinity);
    return value === Infinity ? 0 : value;
  };
  return {
    maxBytes: limit('maxBytes'),
    maxAgeMs: limit('maxAgeMs'),
    bucketAgeMs: limit('bucketAgeMs'),
    historyMs: agreed(({ historyMs }) => historyMs),
  };
}

/**
 * Records then leave every volume, so a majority must have a bucket, and no majority may have another one. Members
 * may each have their own endpoint for one store.
 */
export function takesBucket(own: KeepSettings, members: readonly MemberSettings[]): boolean {
  const isMajority = (has: (member: MemberSettings) => boolean): boolean =>
    members.filter(has).length >= majorityOf(members.length);
  const storeOf = (member: MemberSettings): string | undefined =>
    member === 'unheard' ? undefined : member.store;
  const others = members.map(storeOf).filter((store) => store !== undefined && store !== own.store);
  return (
    isMajority((member) => member !== 'unheard' && member.bucket === 'set') &&
    !others.some((store) => isMajority((member) => member === 'unheard' || storeOf(member) === store))
  );
}

/** It takes every member, because nothing brings those records back. */
export const leavesBucket = (members: readonly MemberSettings[]): boolean =>
  members.length > 0 && members.every((member) => member !== 'unheard' && member.bucket === 'off');

/** False if this logger may be the odd one out, whose bucket only looks emptied. */
export const sharesStore = (own: KeepSettings, members: readonly MemberSettings[]): boolean =>
  members.filter((member) => member !== 'unheard' && member.store === own.store).length >=
  majorityOf(members.length);

/** Infinity means no limit. */
export interface Limits {
  readonly ageMs: number;
  readonly bytes: number;
}

export const orUnlimited = (value: number | null): number => (value === null || value < 0 ? Infinity : value);

/** The limits of each partition of a topic. Null if it has none of its own, and loses its records with the log's segments. */
export function limitsOf(topic: TopicSettings, retention: Retention, hasBucket: boolean): Limits | null {
  if (!hasOwnRetention(topic) && !hasBucket) return null;
  if (!topic.deletes) return { ageMs: Infinity, bytes: Infinity };
  // As a broker's default does in Kafka. But the last value of a key goes only if the topic's settings say so.
  const defaultMs = topic.compacts ? 0 : hasBucket ? retention.bucketAgeMs : retention.maxAgeMs;
  return {
    ageMs: orUnlimited(topic.retentionMs ?? (defaultMs || null)),
    bytes: orUnlimited(topic.retentionBytes),
  };
}

/** Merged records outlive the log's age by at most this share of it. Each new start costs a command. */
export const AGE_SLACK = 1 / 16;
/** A partition may exceed its share of a budget by this part. Shares change with every append, and each cut reads a pack. */
export const SHARE_SLACK = 1 / 64;

const AGE_SLACK_MAX_MS = 10 * 60_000;

/** How long records may outlive `ageMs`. A budget has hundreds of topics, which must not all be read and cut every second. */
export const ageSlackMsOf = ({ budgetTopic }: TopicSettings, ageMs: number): number =>
  budgetTopic === null ? 0 : Math.min(AGE_SLACK_MAX_MS, AGE_SLACK * ageMs);

/** Of `DLOG_RETENTION_BYTES`, for all budgets together. It is below the share at which other topics are refused (cleaner.ts). */
const BUDGETS_SHARE = 0.4;
const NAMED_MAX = 5;

/** Topics in a budget are never refused, so all budgets must fit into the log. With a bucket, its size only bounds the volumes. */
export const budgetRoomOf = ({ maxBytes }: LogRetention, hasBucket: boolean): number =>
  maxBytes === 0 || hasBucket ? Infinity : BUDGETS_SHARE * maxBytes;

/** The size of each budget. Those that do not fit together share the room by their use, so an empty one takes nothing. */
export function budgetsInForce(
  budgets: readonly { readonly budgetBytes: number; readonly usedBytes: number }[],
  roomBytes: number,
): number[] {
  const wanted = budgets.map(({ budgetBytes, usedBytes }) => Math.min(budgetBytes, usedBytes));
  const maxBytes = fairShareOf(wanted, roomBytes);
  return budgets.map(({ budgetBytes }) => Math.min(budgetBytes, maxBytes));
}

/** Why the budgets of these topics may keep less than they say; null if they fit. One without a limit asks for all the room. */
export function budgetProblemOf(
  topics: readonly { readonly name: string; readonly settings: Pick<TopicSettings, 'budgetBytes'> }[],
  roomBytes: number,
): string | null {
  const owners = topics.filter(({ settings }) => settings.budgetBytes !== null);
  const sizes = owners.map(({ settings: { budgetBytes } }) =>
    budgetBytes === -1 ? roomBytes : (budgetBytes ?? 0),
  );
  if (sumOf(sizes) <= Math.ceil(roomBytes)) return null;
  const names = owners
    .slice(0, NAMED_MAX)
    .map(({ name }) => name)
    .join(', ');
  return `the budgets of ${names}${owners.length > NAMED_MAX ? ' and others' : ''} need more than the ${grouped(Math.floor(roomBytes))} bytes that DLOG_RETENTION_BYTES leaves for budgets`;
}

/**
 * Max-min fairness: the size to which the largest are cut so that all fit into the budget; Infinity if they fit already. It is never less
 * than an equal part of the budget, and does not fall when those above it grow.
 */
export function fairShareOf(sizes: readonly number[], budgetBytes: number): number {
  let leftBytes = budgetBytes;
  for (const [at, sizeBytes] of sizes.toSorted((one, other) => one - other).entries()) {
    const shareBytes = leftBytes / (sizes.length - at);
    if (sizeBytes > shareBytes) return Math.ceil(shareBytes);
    leftBytes -= sizeBytes;
  }
  return Infinity;
}

/** The ends of the segments that are beyond the log's retention; 0 if none is. */
export interface Due {
  readonly bySizeBelow: LogOffset;
  readonly byAgeBelow: LogOffset;
}

export interface Volume {
  readonly segments: readonly SegmentSpan[];
  readonly commit: LogOffset;
  readonly isFull: boolean;
  /** Free space that is left for packs. */
  readonly heldBackBytes: number;
}

/** `nowMs` is a time that has certainly been reached. */
export function dueOf(
  { segments, commit, isFull, heldBackBytes }: Volume,
  retention: LogRetention,
  nowMs: number,
): Due {
  const endOfDue = (maxBytes: number, maxAgeMs: number): LogOffset =>
    dueSegments(segments, { maxBytes, maxAgeMs, nowMs, commit }, isFull).at(-1)?.end ?? 0;
  // A full log cannot grow into the space that is left for packs, so it might never reach its size without that.
  const maxBytes =
    isFull && retention.maxBytes > 0
      ? Math.max(retention.maxBytes / 2, retention.maxBytes - heldBackBytes)
      : retention.maxBytes;
  return { bySizeBelow: endOfDue(maxBytes, 0), byAgeBelow: endOfDue(0, retention.maxAgeMs) };
}

/** The end of the last pack that lies in the log below `below`, or is older than `oldMs`; 0 if there is none. */
export function packsBeyondAge(packs: readonly Pack[], below: LogOffset, oldMs: number): TopicOffset {
  // A pack that compaction has emptied has no time.
  const lastDue = packs.findLast(
    (pack) => pack.logOffset < below || (pack.sizeBytes > 0 && pack.maxTimestampMs < oldMs),
  );
  return lastDue?.to ?? 0;
}

/** The records of one partition, each in one place. */
export interface Holding {
  readonly number: number;
  /** True if the topic's own settings decide about its records. They count towards the log's size, but do not go by it. */
  readonly hasLimits: boolean;
  /** The size of its batches where clients appended them, by the base of the segment. It includes those that are copied or expired. */
  readonly appendedBytes: ReadonlyMap<LogOffset, number>;
  /** The packs of records whose own segments are deleted, in the order of their offsets. */
  readonly moved: readonly Pick<Pack, 'to' | 'sizeBytes' | 'maxTimestampMs'>[];
}

export interface BeyondSize {
  /** Partitions without limits lose what was appended below this offset. */
  readonly below: LogOffset;
  /** By number, the end of the last moved pack that such a partition loses. */
  readonly starts: ReadonlyMap<number, TopicOffset>;
}

/**
 * A record goes only if newer records, and older ones that their topics keep, take `maxBytes`. So it would also have gone from a log that
 * is never rewritten. `due` are the segments that `dueOf` finds too much; the others stay in any case.
 */
export function beyondSize(
  holdings: readonly Holding[],
  due: readonly Pick<SegmentSpan, 'base' | 'end'>[],
  maxBytes: number,
): BeyondSize {
  let excessBytes = -maxBytes;
  for (const { hasLimits, appendedBytes, moved } of holdings) {
    for (const sizeBytes of appendedBytes.values()) excessBytes += sizeBytes;
    // A partition's oldest pack may begin with records of any age, so it must not push out those of other partitions.
    for (const { sizeBytes } of hasLimits ? moved : moved.slice(1)) excessBytes += sizeBytes;
  }
  const packs = holdings.flatMap(({ number, hasLimits, moved }) =>
    hasLimits ? [] : moved.map((pack, at) => ({ ...pack, number, nextBytes: moved[at + 1]?.sizeBytes ?? 0 })),
  );
  const starts = new Map<number, TopicOffset>();
  // Moved records are older than all that are still in their own segments.
  for (const { number, to, nextBytes } of packs.sort(olderFirst)) {
    if (excessBytes < 0) break;
    starts.set(number, to);
    excessBytes -= nextBytes;
  }
  let below = 0;
  for (const { base, end } of due) {
    for (const { appendedBytes } of holdings) excessBytes -= appendedBytes.get(base) ?? 0;
    if (excessBytes < 0) break;
    below = end;
  }
  return { below, starts };
}

/** About what a pack takes besides its batches. It counts as wanted, or small packs would look like space to be won. */
export const PACK_OVERHEAD_BYTES = 256;
/** Of the size that the log may have. Each appended byte then costs up to three in copies. */
const UNWANTED_SHARE = 1 / 4;

/** By how much the wanted bytes must shrink before reclaiming pays within `allowedBytes`, and can copy those of the oldest segment. */
export const excessOnTightVolume = (
  wantedBySegment: readonly number[],
  allowedBytes: number,
  roomBytes: number,
): number =>
  Math.max(
    sumOf(wantedBySegment) - (1 - UNWANTED_SHARE) * allowedBytes,
    (wantedBySegment[0] ?? 0) - roomBytes,
  );

/**
 * A start for each of the partitions, by number, and none above `most`. Reclaiming moves packs, so the oldest segment may hold recent
 * records, and a partition that lost all up to those could lose nearly everything at once. Instead, its oldest packs go.
 */
export function startsForRoom(
  partitions: readonly { readonly number: number; readonly packs: readonly Pack[] }[],
  most: ReadonlyMap<number, TopicOffset>,
  missingBytes: number,
): ReadonlyMap<number, TopicOffset> {
  const starts = new Map(most);
  const packs = partitions.flatMap(({ number, packs }) => {
    if (packs.length > 0) starts.set(number, 0);
    const isDue = ({ to, sizeBytes }: Pack): boolean => sizeBytes > 0 && to <= (most.get(number) ?? 0);
    return packs.filter(isDue).map((pack) => ({ ...pack, number }));
  });
  let excessBytes = missingBytes;
  for (const { number, to, sizeBytes } of packs.sort(olderFirst)) {
    if (excessBytes <= 0) break;
    starts.set(number, to);
    excessBytes -= sizeBytes + PACK_OVERHEAD_BYTES;
  }
  return excessBytes <= 0 ? starts : most;
}

const olderFirst = (one: Pick<Pack, 'maxTimestampMs'>, other: Pick<Pack, 'maxTimestampMs'>): number =>
  one.maxTimestampMs - other.maxTimestampMs;

/**
 * Whether the log may grow by a copy that frees nothing at once. On a tight volume the size of the files counts (size-expiry.ts), so the
 * copy must leave the volume its room, or else keep the files within their size.
 */
export function hasRoomForCopy(
  { segments, spareBytes }: Pick<Volume, 'segments'> & { readonly spareBytes: number },
  { maxBytes }: LogRetention,
  copyBytes: number,
): boolean {
  const newerBytes = segments.slice(1).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  return maxBytes === 0 || copyBytes <= spareBytes || newerBytes + copyBytes < maxBytes;
}

/** About two seconds of the highest rate. With fewer partitions than 256, each gets an object of its own. */
const BACKUP_MAX_BYTES = 64 * 1024 * 1024;

/** A backup begins when this much is unsaved: the oldest segment must be saved before it is due. */
export const backupBytesOf = (maxBytes: number): number =>
  Math.min(BACKUP_MAX_BYTES, maxBytes / 4 || Infinity);

export const sumOf = (values: Iterable<number>): number => [...values].reduce((sum, value) => sum + value, 0);
