// What waits where: the size of every queue in a logger, and how long a request may wait in it. docs/internals/storage.md#where-requests-wait explains them.
import { type ErrorCode, LoggerError } from '../errors.ts';
import { WorkQueue } from '../lib/turns.ts';

const seconds = 1000;

/** Requests and responses up to this size always have room. */
export const SMALL_BYTES = 64 * 1024;

/**
 * Resources that a request keeps while the logger waits for its client. arbiter.ts decides who gets them. `places` counts requests; the
 * others are bytes of memory-budget.ts.
 */
export const RESOURCES = {
  /** Kafka's requests wait this long. */
  appends: { waitMs: 30 * seconds },
  /** Kafka's Fetch requests that name thousands of partitions. */
  wideFetches: { waitMs: 30 * seconds },
  /** Kafka's responses, by where their records are. */
  newResponses: { waitMs: 10 * seconds },
  responses: { waitMs: 10 * seconds },
  bucketResponses: { waitMs: 10 * seconds },
  /** The kernel's buffers of clients' connections. Their writes wait in socket-memory.ts, until the connection's own timeouts. */
  sockets: { waitMs: 0 },
  /** Reads over HTTP, once for each source. */
  reads: { places: 256, waitMs: 10 * seconds },
  /** Event streams and long polls: DLOG_MAX_READERS. */
  liveReaders: { waitMs: 5 * seconds },
  /** The `spare` places come on top. They are for others than a caller who has all the rest. */
  searches: { places: 16, spare: 4, waitMs: 10 * seconds },
  liveSearches: { places: 64, waitMs: 5 * seconds },
  /**
   * Half of the searches. A dashboard sends all its queries at once, and does not repeat one after 429. So they wait until those before
   * them have become long searches, which leave their places.
   */
  lokiQueries: { places: 8, spare: 2, waitMs: 35 * seconds },
  /** Those with a form as their body, which is in memory while they wait. */
  lokiForms: { places: 256, waitMs: 5 * seconds },
} as const;

export type Resource = keyof typeof RESOURCES;

/** Bodies over HTTP that wait for `appends`. Each has some bytes in memory that are not counted yet. */
export const WAITING_BODIES = { max: 256, waitMs: 5 * seconds } as const;

/** Searches that open more partitions wait for room in the search thread: see pod-logs/search/host/open-ranges.ts. */
export const WIDE_SEARCHES = { partitions: 2048, waitMs: 20 * seconds } as const;

/** Continued aggregations that scan for long, and queries of Loki's API after 30 s: see pod-logs/search/thread/scheduler.ts. */
export const LONG_SEARCHES = { places: 12, ofCaller: 10 } as const;

/** Aggregations between two requests of their clients: see interfaces/http/search/paused.ts. */
export const PAUSED_SEARCHES = { max: 16, keptMs: 15 * seconds } as const;

export const SILENT_BUCKET = {
  /** Once the bucket has not answered for this long, only so many readers wait for it: see storage/bucket/silence.ts. */
  afterMs: 2 * seconds,
  afterMaxMs: 10 * seconds,
  readers: 2,
  /** For any reader. Kafka's clients give up after 30 s. */
  waitMs: 10 * seconds,
} as const;

interface QueueSize {
  readonly atOnce: number;
  /** Null if the caller has its own deadline, or is a background job that must not fail. */
  readonly deadline: readonly [waitMs: number, code: ErrorCode] | null;
}

const OF_APPENDS = [60 * seconds, 'overloaded'] as const;
const OF_READS = [120 * seconds, 'not-ready'] as const;

/** Work that needs memory while it runs. It waits for the processor, the volume or the bucket. */
const QUEUES = {
  /** Each decoder has buffers and a window of its own, which the size of its body does not show. */
  decodeBody: { atOnce: 8, deadline: OF_APPENDS },
  /** A body and its batch are both in memory while it is encoded. Encoding more at a time would not be faster. */
  encodeElements: { atOnce: 2, deadline: OF_APPENDS },
  /** Each body takes one of Node's four threads at a time. The disk needs the others. */
  encodeLines: { atOnce: 2, deadline: OF_APPENDS },
  /**
   * Decompression of batches: those that clients offer, stored ones, and for each kind those that turn out large. One of Node's four
   * threads stays free for the disk.
   */
  expandOffered: { atOnce: 3, deadline: null },
  expandStored: { atOnce: 2, deadline: null },
  expandLarge: { atOnce: 1, deadline: null },
  /** Reads over HTTP, once for each source, so that a slow volume or bucket delays only its own readers. */
  read: { atOnce: 4, deadline: OF_READS },
  readLarge: { atOnce: 1, deadline: OF_READS },
  /** Steps of searches, once for the volume and once for the bucket. */
  searchStep: { atOnce: 3, deadline: null },
  searchStepLarge: { atOnce: 1, deadline: null },
  /** Updates of the bounds of partitions' events. */
  timeBounds: { atOnce: 1, deadline: null },
  /** Matches that take long on one record. */
  slowMatch: { atOnce: 1, deadline: null },
  /** Kafka's ListOffsets: the time of a record is read with its whole batch. */
  listOffsets: { atOnce: 4, deadline: OF_READS },
  /** Lookups by CreateTime, for each partition. They extend one index. */
  timeSearch: { atOnce: 1, deadline: OF_READS },
  /** Kafka's Produce requests with thousands of batches, whose objects take many times their size. */
  wideProduce: { atOnce: 3, deadline: OF_APPENDS },
  /** Kafka's responses that take several times their size until they are encoded. */
  longResponse: { atOnce: 3, deadline: OF_READS },
  /** Calls to Kubernetes' API server about tokens that it has not accepted yet, about known identities, and about the many topics of a prefix. */
  reviewUnknown: { atOnce: 16, deadline: [5 * seconds, 'access-unavailable'] },
  reviewKnown: { atOnce: 32, deadline: [5 * seconds, 'access-unavailable'] },
  reviewBacklog: { atOnce: 48, deadline: null },
  /** Downloads from the bucket. */
  download: { atOnce: 12, deadline: [30 * seconds, 'bucket-unavailable'] },
  /** Those of the search index: the usual small ones, and those that may be a whole block. */
  downloadIndex: { atOnce: 32, deadline: [30 * seconds, 'bucket-unavailable'] },
  downloadIndexLarge: { atOnce: 6, deadline: [30 * seconds, 'bucket-unavailable'] },
} as const satisfies Record<string, QueueSize>;

export type QueueName = keyof typeof QUEUES;

export const atOnceOf = (name: QueueName): number => QUEUES[name].atOnce;

export function queueOf(name: QueueName): WorkQueue {
  const { atOnce, deadline }: QueueSize = QUEUES[name];
  if (deadline === null) return new WorkQueue(atOnce);
  const [waitMs, code] = deadline;
  const error = () => new LoggerError(code, `the request has waited ${waitMs} ms in the queue ${name}`);
  return new WorkQueue(atOnce, undefined, { waitMs, error });
}
