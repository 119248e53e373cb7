// The types that the handlers of Kafka's APIs use: the cluster as clients see it, and the connection that a
// request came from.

import type { OfferedLimits } from '../../common/batch/index.ts';
import type { ErrorCode } from '../../common/errors.ts';
import type { Steps, WorkQueue } from '../../common/lib/turns.ts';
import type { Need, Permissions } from '../../common/security/index.ts';
import type { Change } from '../../consensus/peers/index.ts';
import type { CommittedOffset } from '../../storage/groups/index.ts';
import type { LoggerService, LogOffset, PartitionLog, RecordSource } from '../../storage/operations/index.ts';
import type { ProduceOrder } from './produce-order.ts';
import type { ReadAhead } from './read-ahead.ts';
import type { FetchTopic } from './wire/fetch-parts.ts';
import type { ApiName, RequestOf, ResponseOf } from './wire/schema.ts';

/** A logger. Each is a replica of every partition. */
export interface KafkaReplica {
  readonly id: number;
  /** False once neither this logger nor the leader has been connected to it for a moment. */
  readonly isUp: boolean;
  /** The end of its log, if the leader knows it. */
  readonly end: LogOffset | null;
}

/** A logger, with the address that this client can reach. */
export interface KafkaNode extends KafkaReplica {
  readonly host: string;
  readonly port: number;
}

export interface KafkaLeader extends KafkaNode {
  readonly epoch: number;
}

/** What a batch of a client may hold. */
export interface KafkaLimits extends OfferedLimits {
  /** The largest batch as it is sent. A topic's `max.message.bytes` replaces this and `recordBytes`. */
  readonly batchBytes: number;
  /** That setting is honoured up to this size. */
  readonly messageBytes: number;
  /** What the records of a compressed batch may expand to. */
  readonly plainBytes: number;
}

export interface Outcome {
  readonly errorCode: number;
  readonly errorMessage: string | null;
}

/** What the handler of Fetch uses of idle-partitions.ts. */
export interface IdleInFetch {
  /** All partitions of the request, idle or not. */
  readonly namedCount: number;
  /** When the last response took the consumer to the end of all partitions, if it had records. The handler sets it. */
  caughtUpMs: number;
  /** Whether the request names this partition among its idle ones. */
  has(log: PartitionLog | null): boolean;
  /** The partitions of the request that are no longer idle. The handler must append their answers to its response. */
  takeDue(): Steps<FetchTopic[]>;
  readonly hasDue: boolean;
  /** Calls `listener` whenever `takeDue` has more, until the end of the request. */
  onDue(listener: () => void): void;
}

/** What a handler knows besides the request. */
export interface KafkaContext {
  readonly readAhead: ReadAhead;
  /** For ListOffsets: the time of a record is read with its whole batch, which may have megabytes. */
  readonly searches: WorkQueue;
  readonly cluster: string;
  /** Its errors are LoggerErrors; errors.ts translates their codes. */
  readonly service: LoggerService;
  readonly limits: KafkaLimits;
  /** The version of the API in which the request came and the response is sent. */
  readonly version: number;
  readonly clientId: string | null;
  /** Its IP address. */
  readonly clientHost: string;
  /** The name and version of its library, if it has sent them with ApiVersions; else empty. */
  readonly clientSoftware: string;
  /** All members, and this logger. */
  replicas(): readonly KafkaReplica[];
  /** The loggers whose address is known here, this one included. */
  nodes(): readonly KafkaNode[];
  /** This logger's id among them. */
  readonly nodeId: number;
  /** The established leader; null while none is known. For Metadata, and for the leader hints in errors (KIP-951). */
  leader(): KafkaLeader | null;
  /** Has the leader make a change, and waits briefly until it is visible here. Does not reject. */
  forward(change: Change): Promise<Outcome>;
  /** Counts an append, as the HTTP API does. */
  onAppend(sample: { code: ErrorCode | 'ok'; seconds: number; records: number; bytes: number }): void;
  /** Tells the operator what a client may not show. Repeats with the same `about` and `text` are left out for a while. */
  warn(about: string, fields: object, text: string): void;
  /** What the client's token allows; everything if no tokens are required. */
  readonly permissions: Permissions;
  /** `Session.review`, for topics that the request itself does not name. */
  readonly review?: (need: Need) => Promise<Permissions>;
  /**
   * Waits until this response may hold `sizeBytes` of log data in memory. It counts until the response is
   * sent, or until the next call, which replaces the size. Resolves with false at the deadline, or if the
   * connection is closed first.
   */
  hold(sizeBytes: number, source: RecordSource): Promise<boolean>;
  /** For a large Fetch: the partitions that were taken out of the request. */
  readonly idle?: IdleInFetch;
  /** For a large OffsetCommit: the checked offsets. If they are missing, the handler sets them. See last-commit.ts. */
  readonly checked?: { offsets?: readonly CommittedOffset[] };
  /** The order of this connection's batches. */
  readonly order: ProduceOrder;
  /** Aborted when the connection is closed. */
  readonly signal: AbortSignal;
}

/**
 * Answers requests of one API. Null stands for no answer (Produce with acks=0); an error that is thrown closes the connection.
 *
 * The requests of a connection are handled one after the other, except that a Produce request does not wait for the Produce requests
 * before it. It must therefore hand its batches to `order` before its first await, unless it is wide (produce-order.ts).
 * Each Produce request has a buffer
 * of its own, so the log may keep its batches without a copy.
 */
export type Handler<Name extends ApiName> = (
  request: RequestOf<Name>,
  context: KafkaContext,
) => ResponseOf<Name> | null | Promise<ResponseOf<Name> | null>;

export type Handlers = { readonly [Name in ApiName]: Handler<Name> };

/** Why a connection was closed. Also a metric label. */
export type CloseReason = (typeof CLOSE_REASONS)[number];
export const CLOSE_REASONS = [
  'client',
  'shutdown',
  'idle',
  'slow-sender',
  'slow-reader',
  'overloaded',
  'too-many',
  'malformed',
  'not-kafka',
  'too-large',
  'unsupported',
  'unauthenticated',
  'refused',
  'failed',
] as const;
