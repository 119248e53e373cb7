// Checks the partitions of a Fetch, and decides which of them this logger reads. fetch.ts reads them.

import { LoggerError } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { filterInTurns, inTurns } from '../../../common/lib/turns.ts';
import { PARTITIONS_MAX } from '../../../common/limits.ts';
import type { PartitionLog, TopicOffset } from '../../../storage/operations/index.ts';
import { errorCodeOf, KAFKA_ERRORS } from '../errors.ts';
import type { KafkaContext, KafkaNode } from '../types.ts';
import type { FetchPartition, FetchTopic } from '../wire/fetch-parts.ts';
import type { RequestOf } from '../wire/schema.ts';
import {
  epochError,
  findPartition,
  findReadable,
  isLeading,
  mapPartitions,
  onceOnly,
  partitionError,
} from './partition.ts';

/** Clients ask for up to 50 MiB at once. Their default for one partition is enough, and each response is held until it is sent. */
const MAX_RESPONSE_BYTES = 1024 * 1024;
/** librdkafka takes seconds for a response that names thousands of topics, so such a response may have more records. */
const RESPONSE_BYTES_PER_PARTITION = 256;

/** A partition of the request, and what has been found for it. */
export interface Wanted {
  readonly index: number;
  /** Null if there is no such partition. */
  readonly log: PartitionLog | null;
  errorCode: number;
  preferredReadReplica?: number;
  /** Where to continue. */
  next: TopicOffset;
  /** The commit offset before the read. */
  readonly knownCommit: TopicOffset;
  /** How much is read. The last batch may take it further, up to `allowedBytes`. */
  readonly maxBytes: number;
  /** The client's limit. Only the first batch of a response may exceed it. */
  readonly allowedBytes: number;
  sizeBytes: number;
  readonly records: Buffer[];
}

/** The partitions that the handler answers, checked and routed. */
export class Asked {
  readonly topics: (Omit<FetchTopic, 'partitions'> & { readonly partitions: Wanted[] })[] = [];
  readonly all: Wanted[] = [];
  readonly readable: Readable[] = [];
  readonly #refuseRepeated = onceOnly();
  readonly #request: RequestOf<'Fetch'>;
  readonly #context: KafkaContext;

  constructor(request: RequestOf<'Fetch'>, context: KafkaContext) {
    this.#request = request;
    this.#context = context;
  }

  /** Whether a partition has an error or is sent to a follower. The others must not delay that. */
  get isUrgent(): boolean {
    return this.readable.length < this.all.length;
  }

  /** Returns the readable ones. */
  async add(topics: readonly FetchTopic[]): Promise<Readable[]> {
    const before = this.all.length;
    await mapPartitions(
      topics,
      (topic, partition) => this.#addOne(topic, partition),
      ({ topic, topicId }, partitions) => this.topics.push({ topic, topicId, partitions }),
    );
    const added = this.all.slice(before).filter(isReadable);
    if (isLeading(this.#context)) await routeAsLeader(added, this.#request.rackId, this.#context);
    const readable = added.filter(isReadable);
    for (const one of readable) this.readable.push(one);
    return readable;
  }

  async addNoLongerIdle(): Promise<Readable[]> {
    const { idle } = this.#context;
    return idle ? this.add(await inTurns(idle.takeDue())) : [];
  }

  #addOne({ topic, topicId }: FetchTopic, partition: FetchPartition): Wanted {
    const context = this.#context;
    const asked = { name: topic, topicId, partition: partition.partition };
    const log = findReadable(asked, context);
    const errorCode =
      partitionError(asked, log, context, 'read') ||
      epochError(partition.currentLeaderEpoch, context) ||
      (context.idle?.has(findPartition(asked, context))
        ? KAFKA_ERRORS.INVALID_REQUEST
        : this.#refuseRepeated(log));
    const wanted = wantedOf(partition, log, errorCode, this.#request, context);
    this.all.push(wanted);
    return wanted;
  }
}

/** A client that asks for nothing still gets a batch, so that it makes progress. */
export function responseBytes(asked: number, partitions = 1): number {
  const wideBytes = RESPONSE_BYTES_PER_PARTITION * Math.min(partitions, PARTITIONS_MAX);
  return Math.max(1, Math.min(asked, Math.max(MAX_RESPONSE_BYTES, wideBytes)));
}

/**
 * A consumer may have its position from a topic that a pattern has deleted. While the new one has all its records, the offsets below them
 * are a gap: after OFFSET_OUT_OF_RANGE, most clients would skip to the end.
 */
const beginningOf = ({ origin, offsets }: PartitionLog, offset: TopicOffset): TopicOffset =>
  offset >= 0 && offset < origin && offsets.first === origin ? origin : offset;

function wantedOf(
  { partition, fetchOffset, partitionMaxBytes }: FetchPartition,
  log: PartitionLog | null,
  errorCode: number,
  { rackId, maxBytes }: RequestOf<'Fetch'>,
  context: KafkaContext,
): Wanted {
  const wanted: Wanted = {
    index: partition,
    log,
    errorCode,
    next: log === null ? fetchOffset : beginningOf(log, fetchOffset),
    knownCommit: log?.offsets.commit ?? 0,
    maxBytes: responseBytes(Math.min(maxBytes, partitionMaxBytes)),
    allowedBytes: partitionMaxBytes,
    sizeBytes: 0,
    records: [],
  };
  if (errorCode !== 0 || isLeading(context)) return wanted;
  const isServed = rackId !== '' && !context.service.cluster.isFarBehind;
  return isServed ? wanted : { ...wanted, errorCode: KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER };
}

/** Refuses offsets beyond the end, and sends clients with a rack to a follower. */
async function routeAsLeader(
  partitions: readonly Readable[],
  rackId: string,
  context: KafkaContext,
): Promise<void> {
  const beyond = await filterInTurns(partitions, ({ next, log }) => log.isBeyondEnd(next));
  if (beyond.length > 0) {
    // Clients drop their position after OFFSET_OUT_OF_RANGE, and a leader that was replaced may only lack the newest records.
    const errorCode = await context.service.cluster.confirmLeadership().then(
      () => KAFKA_ERRORS.OFFSET_OUT_OF_RANGE,
      () => KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER,
    );
    for (const partition of beyond) partition.errorCode = errorCode;
  }
  if (rackId === '') return;
  const followers = context.nodes().filter(({ id }) => id !== context.nodeId);
  for (const partition of partitions.filter(isReadable)) {
    if (loopShare.spent()) await loopShare.turn();
    try {
      const replica = await followerWith(partition, followers);
      if (replica !== null) partition.preferredReadReplica = replica;
    } catch (error) {
      if (!(error instanceof LoggerError)) throw error;
      partition.errorCode = errorCodeOf(error);
    }
  }
}

export type Readable = Wanted & { readonly log: PartitionLog };
export const isReadable = (wanted: Wanted): wanted is Readable =>
  wanted.log !== null && wanted.errorCode === 0 && wanted.preferredReadReplica === undefined;

/**
 * The node id of a follower that has this offset; null if there is none. Only clients that name their rack are sent there,
 * because some clients do not understand it. All followers are equal: the loggers do not know their racks.
 */
async function followerWith(
  { log, next }: Readable,
  followers: readonly KafkaNode[],
): Promise<number | null> {
  const able: number[] = [];
  for (const { id, end } of followers) if (end !== null && (await log.endAt(end)) >= next) able.push(id);
  return able[Math.floor(Math.random() * able.length)] ?? null;
}
