// Sizes that depend on each other, from a request body to the memory of a follower. Each is derived from the ones above it, so a record of
// the largest size fits everywhere. Only the API applies the configured limits. A follower accepts what any leader may send, because
// loggers may be configured differently.

const KiB = 1024;
const MiB = 1024 * KiB;

/** Upper bound of `DLOG_BODY_LIMIT_BYTES` and `DLOG_RECORD_LIMIT_BYTES`. */
export const BODY_MAX_BYTES = 64 * MiB;
export const RECORDS_PER_APPEND_MAX = 65_536;
/** Headers of a record that is appended. They count towards its size only with their keys and values, which may be empty. */
export const HEADERS_PER_RECORD_MAX = 1_000_000;
/** Batches remembered per producer to recognize repeats, and thus the most it may have in flight. As in Kafka. */
export const BATCHES_PER_PRODUCER = 5;
/** Members in the register, and in any message about them. */
export const MEMBERS_MAX = 100;

/** Of all topics besides the default one. The format has more numbers, but each partition costs memory. */
export const PARTITIONS_MAX = 16_000;
/**
 * Array elements and tagged fields of a request on Kafka's port, each of which takes far more memory than its bytes. A request may name
 * every partition with its topic and a tagged field, and some that are gone.
 */
export const KAFKA_ELEMENTS_MAX = 3 * PARTITIONS_MAX + 2_000;
/**
 * The roots that a backup lists for all partitions together (storage/bucket/tidy-plan.ts). Each logger keeps the list in memory, and the releases
 * read at most 64 MiB of it.
 */
export const BACKUP_ROOTS_MAX = 6 * PARTITIONS_MAX;

/** The header of a record batch v2. */
export const BATCH_HEADER_BYTES = 61;
/** The largest overhead of one record's encoding without headers: its lengths, its offset and two fixed bytes. */
const RECORD_OVERHEAD_MAX_BYTES = 3 * 5 + 3 + 2 + 1;
/** A pack wraps a batch in a command and another batch. */
const PACK_WRAPPING_BYTES = KiB;
/** The largest body, as one encoded batch in a pack. Also limits how much a reader allocates because of a damaged length field. */
export const BATCH_MAX_SIZE_BYTES =
  BODY_MAX_BYTES +
  BATCH_HEADER_BYTES +
  RECORDS_PER_APPEND_MAX * RECORD_OVERHEAD_MAX_BYTES +
  PACK_WRAPPING_BYTES;

/** A topic's `max.message.bytes` is honoured up to this size of a batch as it is sent. */
export const MESSAGE_MAX_BYTES = 20 * MiB;
/** Whether a topic's batches may be so large that its readers must take turns. */
export const hasLargeBatches = (settings: { readonly maxMessageBytes: number | null }): boolean =>
  (settings.maxMessageBytes ?? 0) > 4 * MiB;
/** What the records of a compressed batch may expand to. Every reader but Kafka's clients holds them in memory. */
export const EXPANDED_MAX_BYTES = 32 * MiB;
/** More than a batch of Kafka's default size can hold without compression. */
export const KAFKA_RECORDS_PER_BATCH_MAX = 262_144;

/** Approximate size of a message to a follower, which always has at least one batch. */
export const CHUNK_BYTES = 1 * MiB;
/** The binary part of a frame: a chunk and one batch of the largest size. */
export const PAYLOAD_BYTES_MAX = BATCH_MAX_SIZE_BYTES + CHUNK_BYTES;
/** A stream sends its next message while fewer bytes than this are unacknowledged. */
export const WINDOW_BYTES = 8 * MiB;
/** Entries that a receiver keeps while its log changes. A sender that respects its window never has more in flight. */
export const INBOX_MAX_BYTES = WINDOW_BYTES + PAYLOAD_BYTES_MAX;
/** Unsent bytes of one link: those of a stream, and of the previous one if it has just ended. A link with more is closed. */
export const SEND_BUFFER_BYTES_MAX = 2 * INBOX_MAX_BYTES;
/** Appended but not written yet. Bounds the memory if the disk is too slow. */
export const UNWRITTEN_MAX_BYTES = 256 * MiB;
/**
 * Recent batches kept in memory for followers and live readers. Older ones come from the page cache. With more, batches
 * outlive V8's young generation, and only full collections free them (see engine.ts).
 */
export const RECENT_BYTES = 4 * MiB;
/** Free space that appends do not use. It is for promises, epoch entries, snapshots and indexes. */
export const RESERVE_BYTES = 16 * MiB;

/** Of the search index in the bucket. Beyond it, the oldest blocks make room for new ones. */
export const ARCHIVED_BLOCKS_MAX = 99_000;
/** The default. */
export const SEGMENT_SIZE_BYTES = 128 * MiB;
export const SEGMENT_MIN_BYTES = MiB;
/** Retention deletes whole segments, so a log with a size limit needs at least this many. */
const SEGMENTS_MIN = 4;
/** Memory of a logger without records: Node with its heap, as measured. `npm run bench -- idle` prints it. */
const BASE_MEMORY_BYTES = 128 * MiB;
/** The chart's limit of memory, and the default of DLOG_MAX_PENDING_BYTES, which it is made for. */
export const USUAL_MEMORY_BYTES = 512 * MiB;
const USUAL_PENDING_BYTES = 64 * MiB;
/** An append is in memory as a body, as a batch, and as garbage. */
export const COPIES = 3;
/** Node, the heaps of its threads with full tables, and the log's own buffers. */
const UNBUDGETED_BYTES = 256 * MiB;
const BUDGET_MIN_BYTES = 48 * MiB;

/** `limitBytes` is that of the container, or Infinity. Far more than a logger needs would only fill its caches. */
export function plannedMemoryOf(maxPendingBytes: number, limitBytes: number): number {
  const neededBytes = USUAL_MEMORY_BYTES + COPIES * Math.max(0, maxPendingBytes - USUAL_PENDING_BYTES);
  return Number.isFinite(limitBytes) ? Math.min(limitBytes, 2 * neededBytes) : neededBytes;
}

/** The size of the budget for records in flight: see common/memory/memory-budget.ts. The rest is for their copies and for garbage. */
export const budgetOf = (plannedBytes: number): number =>
  Math.max(BUDGET_MIN_BYTES, Math.floor(((plannedBytes - UNBUDGETED_BYTES) * 3) / 8));
export const USUAL_BUDGET_BYTES = budgetOf(USUAL_MEMORY_BYTES);

interface ConfiguredLimits {
  readonly bodyLimitBytes: number;
  readonly maxPendingBytes: number;
}

/** Raises the limit of pending bytes to that of a body, because a larger body would get 503 however often it is sent. */
export function adjustLimits<T extends ConfiguredLimits>(given: T): { config: T; warnings: string[] } {
  const { bodyLimitBytes, maxPendingBytes } = given;
  if (maxPendingBytes >= bodyLimitBytes) return { config: given, warnings: [] };
  return {
    config: { ...given, maxPendingBytes: bodyLimitBytes },
    warnings: [
      `DLOG_MAX_PENDING_BYTES is ${maxPendingBytes}: using ${bodyLimitBytes}, so that the largest body fits. To keep it, lower DLOG_BODY_LIMIT_BYTES too`,
    ],
  };
}

/** A warning if the configured limits may need more memory than there is; otherwise null. */
export function memoryWarning({ maxPendingBytes }: ConfiguredLimits, availableBytes: number): string | null {
  // Each pending append is in memory twice, as a body and as a batch. Readers make room for them.
  const neededBytes = BASE_MEMORY_BYTES + RECENT_BYTES + 2 * maxPendingBytes;
  if (neededBytes <= availableBytes) return null;
  return `DLOG_MAX_PENDING_BYTES is ${maxPendingBytes}: full queues need about ${neededBytes} bytes of memory, but only ${availableBytes} are available`;
}

interface ConfiguredRetention {
  readonly segmentSizeBytes: number;
  /** 0 keeps all. */
  readonly retentionBytes: number;
}

/** The size at which a new segment begins. */
export function segmentSizeOf({ segmentSizeBytes, retentionBytes }: ConfiguredRetention): number {
  if (retentionBytes === 0) return segmentSizeBytes;
  return Math.min(segmentSizeBytes, Math.max(SEGMENT_MIN_BYTES, Math.floor(retentionBytes / SEGMENTS_MIN)));
}

/** Warnings about a retention that does not fit the segments or the volume, one line each. `hasPacks`: two segments must stay free. */
export function retentionWarnings(
  configured: ConfiguredRetention,
  volumeSizeBytes: number,
  hasPacks = false,
): string[] {
  const { segmentSizeBytes, retentionBytes } = configured;
  if (retentionBytes === 0) return [];
  const warnings: string[] = [];
  const size = segmentSizeOf(configured);
  if (retentionBytes < segmentSizeBytes)
    warnings.push(
      `DLOG_RETENTION_BYTES is ${retentionBytes}, below DLOG_SEGMENT_SIZE_BYTES (${segmentSizeBytes}): segments are ${size} bytes instead, because only whole segments can be deleted`,
    );
  if (retentionBytes + size + RESERVE_BYTES > volumeSizeBytes)
    warnings.push(
      `DLOG_RETENTION_BYTES is ${retentionBytes}: together with one more segment (${size} bytes) and the reserve (${RESERVE_BYTES} bytes), this exceeds the volume of ${volumeSizeBytes} bytes, which will be full before old segments are deleted`,
    );
  else if (hasPacks && retentionBytes + 3 * size + RESERVE_BYTES > volumeSizeBytes)
    warnings.push(
      `DLOG_RETENTION_BYTES is ${retentionBytes}: together with one more segment (${size} bytes), the two that topics' own retention or a bucket keep free, and the reserve (${RESERVE_BYTES} bytes), this exceeds the volume of ${volumeSizeBytes} bytes, so appends can get disk-full until old segments are deleted`,
    );
  return warnings;
}

/** The nodes that a remote cluster may list. Kubernetes supports this many. */
export const REMOTE_NODES_MAX = 5000;
