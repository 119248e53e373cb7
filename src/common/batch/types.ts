// Records and batches, as clients, the log and its readers exchange them.

declare const space: unique symbol;
/**
 * A position in the whole log, which holds all topics and the commands. It cannot be passed as a TopicOffset, nor the reverse.
 * A plain number fits both, so neither needs a cast; but arithmetic gives a plain number, so declare the type of its result.
 */
export type LogOffset = number & { readonly [space]?: 'log' };
/** A position in one partition of a topic: the number of its records before that position. Clients see only these. */
export type TopicOffset = number & { readonly [space]?: 'topic' };

/**
 * Identifies a batch for exactly-once appends. A producer's batch has the sequences `sequence` to `sequence + count -
 * 1`.
 */
export interface ProducerStamp {
  readonly id: bigint;
  readonly epoch: number;
  readonly sequence: number;
  /**
   * Store the batch only if this is still the producer's last batch (null: no batch is known). Not stored in the log.
   */
  readonly after?: ProducerMark | null;
  /** If the log does not know the producer, store the batch whatever its sequence. Not stored in the log. */
  readonly mayBeFirst?: boolean;
}

/** The last batch of a producer: its epoch and last sequence. */
export interface ProducerMark {
  readonly epoch: number;
  readonly lastSequence: number;
}

export interface RecordInput {
  readonly key?: Uint8Array | null;
  /** Null is not the same as empty: Kafka's compacted topics delete a key with it. */
  readonly value: Uint8Array | null;
  readonly headers?: readonly { readonly key: string; readonly value: Uint8Array | null }[];
  /** The producer's time, in milliseconds since 1970. All records of a batch have one, or none has. */
  readonly createTimeMs?: number;
}

export interface LogRecord {
  readonly offset: number;
  /** Milliseconds since 1970, set by the leader. Never lower than the timestamp of the previous record. */
  readonly timestampMs: number;
  /** The producer's time, if the record was stored with CreateTime; NO_TIME if the producer gave none, or an impossible one. */
  readonly createTimeMs?: number;
  readonly epoch: number;
  readonly key: Buffer | null;
  readonly value: Buffer | null;
  readonly headers: readonly { readonly key: string; readonly value: Buffer | null }[];
}

/** The fields of the 61-byte batch header. */
export interface BatchHeader {
  readonly baseOffset: number;
  readonly sizeBytes: number;
  readonly epoch: number;
  readonly crc: number;
  readonly lastOffsetDelta: number;
  readonly baseTimestampMs: number;
  readonly maxTimestampMs: number;
  readonly producer: ProducerStamp | null;
  readonly count: number;
  /** The number of its topic (storage/log/tables/topic-table.ts); 0 for the default one. */
  readonly topic: number;
}

export interface ParsedBatch {
  readonly header: BatchHeader;
  readonly bytes: Buffer;
}
