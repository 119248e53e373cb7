// Divides a volume among the log, the search index, and the cache of the bucket's index. The leader's cleaner and each logger's search
// thread act on their own, so their thresholds must fit together. As the free space shrinks:
//   1. The volume is crowded: the log gives up what costs no record. That is saved segments, or the batches that merging has replaced.
//   2. If the log still grows, the oldest blocks of the index make room for it, and for new blocks.
//   3. Just before records are refused, the index and the cache get nothing.

const MiB = 1024 * 1024;

/** The chart gives pods' lines half of the volume, and their index is about half as large as they are. */
const INDEX_SHARE_MAX = 0.3;
/** The chart's alert and the status warn below this share of free space. A volume in its usual state must stay above it. */
const ALERT_FREE_SHARE = 0.15;
/**
 * Of the log's capacity, which excludes the index. Without a bucket, free space is paid for with copies, so it is only as much as the
 * alert needs beside the largest index.
 */
const FREE_SHARES = { withBucket: 1 / 4, withoutBucket: ALERT_FREE_SHARE / (1 - INDEX_SHARE_MAX) } as const;

/** These sizes hold from this size of the volume on, and shrink with a smaller one. */
const FULL_SCALE_BYTES = 8192 * MiB;
/** Left to the log, which may grow by this much before the index notices. */
const MARGIN_BYTES = 256 * MiB;
const CACHE_BYTES = 128 * MiB;
const ROOM_MIN_BYTES = 32 * MiB;
/** Where the room is too small for margin and cache, the index and the cache each get this share of it. */
const SCARCE_SHARE = 1 / 4;

export interface LogSpace {
  readonly sizeBytes: number;
  /** By how much the log could grow, with its headroom. */
  readonly freeBytes: number;
  /** The free space that records must leave for packs. */
  readonly headroomBytes: number;
}

/** Whether the log should free the space that costs it no record. */
export function isCrowded({ sizeBytes, freeBytes, headroomBytes }: LogSpace, hasBucket: boolean): boolean {
  const capacityBytes = sizeBytes + freeBytes;
  const share = hasBucket ? FREE_SHARES.withBucket : FREE_SHARES.withoutBucket;
  return freeBytes < Math.max(share * capacityBytes, headroomBytes + ALERT_FREE_SHARE * capacityBytes);
}

/** The largest sizes. */
export interface SearchShares {
  readonly indexBytes: number;
  readonly cacheBytes: number;
}

/** `roomBytes` is what the index and the cache have now, plus the free space that records could still use. */
export function searchShares(volumeBytes: number, roomBytes: number): SearchShares {
  const scale = Math.min(1, volumeBytes / FULL_SCALE_BYTES);
  if (roomBytes < scale * ROOM_MIN_BYTES) return { indexBytes: 0, cacheBytes: 0 };
  const scarceBytes = SCARCE_SHARE * roomBytes;
  const cacheBytes = Math.min(scale * CACHE_BYTES, scarceBytes);
  const restBytes = Math.max(roomBytes - cacheBytes - scale * MARGIN_BYTES, scarceBytes);
  return { indexBytes: Math.min(INDEX_SHARE_MAX * volumeBytes, restBytes), cacheBytes };
}
