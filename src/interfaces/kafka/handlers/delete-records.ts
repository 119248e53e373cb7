// Raises the first offset of partitions. The leader answers, once that is committed.
//
// Versions: DeleteRecords 0-2.
// Deviations from Kafka:
//   - The response waits for the commit, whatever the request's time-out.

import { LoggerError } from '../../../common/errors.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import { errorCodeOf, KAFKA_ERRORS } from '../errors.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import { eachPartition, findPartition, isLeading, onceOnly, partitionError } from './partition.ts';

/** Stands for the commit. */
const HIGH_WATERMARK = -1;

const refused = (errorCode: number) => ({ errorCode, lowWatermark: -1 });

export const deleteRecordsHandlers = {
  async DeleteRecords({ topics }, context) {
    const refuseRepeated = onceOnly();
    return {
      topics: await eachPartition(topics, async ({ name }, { partitionIndex, offset }) => {
        const asked = { name, partition: partitionIndex };
        const log = findPartition(asked, context);
        const errorCode = partitionError(asked, log, context, 'operate') || refuseRepeated(log);
        const result =
          errorCode || log === null ? refused(errorCode) : await deleteBelow(offset, log, context);
        return { partitionIndex, ...result };
      }),
    };
  },
} satisfies Partial<Handlers>;

async function deleteBelow(offset: number, log: PartitionLog, context: KafkaContext) {
  if (!isLeading(context)) return refused(KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER);
  if (!log.settings.deletes) return refused(KAFKA_ERRORS.POLICY_VIOLATION);
  if (offset < HIGH_WATERMARK) return refused(KAFKA_ERRORS.OFFSET_OUT_OF_RANGE);
  try {
    await context.service.cluster.caughtUp();
    const lowWatermark = await log.deleteBelow(offset === HIGH_WATERMARK ? log.offsets.commit : offset);
    return { errorCode: KAFKA_ERRORS.NONE, lowWatermark };
  } catch (error) {
    if (!(error instanceof LoggerError)) throw error;
    // A deletion can be repeated, and admin clients repeat it after this code.
    const isTransient = error.code === 'not-ready' || error.code === 'outcome-unknown';
    return refused(isTransient ? KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER : errorCodeOf(error));
  }
}
