// Where a consumer starts, and whether the log still contains what it has read.
//
// Versions: ListOffsets 1-11, OffsetForLeaderEpoch 2-4.
// Deviations from Kafka:
//   - Only the leader answers, whatever the replica id.
//   - There is no tiered storage: the timestamps that ask about it find nothing.

import { LoggerError } from '../../../common/errors.ts';
import type { PartitionLog, TimedOffset } from '../../../storage/operations/index.ts';
import { errorCodeOf, KAFKA_ERRORS } from '../errors.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import type { ResponseOf } from '../wire/schema.ts';
import { eachPartition, epochError, findReadable, isLeading, onceOnly, partitionError } from './partition.ts';

/** Special timestamps. */
const LATEST = -1;
const EARLIEST = -2;
const MAX_TIMESTAMP = -3;
const EARLIEST_LOCAL = -4;
/** Both ask about tiered storage, which does not exist here. */
const LATEST_TIERED = -5;
const EARLIEST_PENDING_UPLOAD = -6;

/** Older clients do not know OFFSET_NOT_AVAILABLE. */
const NOT_AVAILABLE_SINCE = 5;

type Listed = Omit<ResponseOf<'ListOffsets'>['topics'][number]['partitions'][number], 'partitionIndex'>;

export const offsetHandlers = {
  async ListOffsets({ topics }, context) {
    const refuseRepeated = onceOnly();
    return {
      topics: await eachPartition(
        topics,
        async ({ name }, { partitionIndex, currentLeaderEpoch, timestamp }) => {
          const asked = { name, partition: partitionIndex, currentLeaderEpoch };
          const log = findReadable(asked, context);
          const errorCode = leaderError(asked, log, context) || refuseRepeated(log);
          const found =
            errorCode || log === null
              ? { errorCode }
              : await list(timestamp, log, context).catch((error) => refused(error, context));
          return { partitionIndex, ...found };
        },
      ),
    };
  },

  async OffsetForLeaderEpoch({ topics }, context) {
    return {
      topics: await eachPartition(
        topics,
        async ({ topic }, { partition, currentLeaderEpoch, leaderEpoch }) => {
          const asked = { name: topic, partition, currentLeaderEpoch };
          const log = findReadable(asked, context);
          const errorCode = leaderError(asked, log, context);
          const none = { errorCode, partition, leaderEpoch: -1, endOffset: -1 };
          if (errorCode || log === null) return none;
          try {
            // The last epoch ends where the log ends, committed or not: a consumer may have read more than a new
            // leader knows to be committed, and would conclude that records were lost.
            const found = await log.endOfEpoch(leaderEpoch);
            return found === null ? none : { ...none, leaderEpoch: found.epoch, endOffset: found.end };
          } catch (error) {
            return { ...none, errorCode: refused(error, context).errorCode };
          }
        },
      ),
    };
  },
} satisfies Partial<Handlers>;

function leaderError(
  asked: { readonly name: string; readonly partition: number; readonly currentLeaderEpoch: number },
  log: PartitionLog | null,
  context: KafkaContext,
): number {
  const errorCode =
    partitionError(asked, log, context, 'read') || epochError(asked.currentLeaderEpoch, context);
  if (errorCode) return errorCode;
  return isLeading(context) ? KAFKA_ERRORS.NONE : KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER;
}

/** Records may be deleted, and files may prove unreadable, during a request. */
function refused(error: unknown, { version }: KafkaContext): Listed {
  if (!(error instanceof LoggerError)) throw error;
  if (error.code === 'not-ready' && version < NOT_AVAILABLE_SINCE)
    return { errorCode: KAFKA_ERRORS.LEADER_NOT_AVAILABLE };
  return { errorCode: errorCodeOf(error) };
}

const NOTHING: Listed = { errorCode: KAFKA_ERRORS.NONE, offset: -1, timestamp: -1, leaderEpoch: -1 };

async function list(
  timestamp: number,
  log: PartitionLog,
  { service, searches }: KafkaContext,
): Promise<Listed> {
  const { first, commit } = log.offsets;
  switch (timestamp) {
    case EARLIEST:
    case EARLIEST_LOCAL:
      return { ...NOTHING, offset: first };
    case LATEST:
    case MAX_TIMESTAMP:
      // The commit of a new leader may lag behind that of the former one until it has reached the start of its epoch.
      if (commit < ((await log.endOfEpoch(service.cluster.epoch - 1))?.end ?? first))
        throw new LoggerError('not-ready');
      if (timestamp === LATEST) return { ...NOTHING, offset: commit, leaderEpoch: service.cluster.epoch };
      return listed(await searches.run(() => log.latestByTime()));
    case LATEST_TIERED:
    case EARLIEST_PENDING_UPLOAD:
      return NOTHING;
  }
  if (timestamp < 0) return { ...NOTHING, errorCode: KAFKA_ERRORS.INVALID_REQUEST };
  return listed(await searches.run(() => log.firstAtOrAfter(timestamp)));
}

const listed = (found: TimedOffset | null): Listed =>
  found === null
    ? NOTHING
    : { ...NOTHING, offset: found.offset, timestamp: found.timestampMs, leaderEpoch: found.epoch };
