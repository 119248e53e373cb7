// Stores the batches of clients as they were sent, and gives idempotent producers their ids. As in Kafka, a
// producer that the log does not know may begin with any sequence; ../produce-order.ts keeps that safe.
//
// Versions: Produce 0-13, InitProducerId 0-5.
// Deviations from Kafka:
//   - Produce 0 to 2 are offered, but refused: see ../wire/schema-log.ts.
//   - acks=1 waits for the commit, as acks=-1 does.
//   - Transactions are refused.
//   - InitProducerId always gives a new random id, never a higher epoch of an old one.

import { randomBytes } from 'node:crypto';
import {
  createTimeRange,
  HEADER_SIZE_BYTES,
  inspectBatch,
  isCompressed,
  judgeCompressed,
  type Offer,
  readHeader,
  type TimeRange,
} from '../../../common/batch/index.ts';
import { type ErrorCode, LoggerError } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import {
  contentLimits,
  offerRefusal,
  type RecordError,
  recordErrorsOf,
  sizeRefusal,
} from '../batch-limits.ts';
import { errorCodeOf, errorNameOf, KAFKA_ERRORS, Refusal } from '../errors.ts';
import { NARROW_ELEMENTS_MAX } from '../produce-order.ts';
import { refuseTransaction } from '../transactions.ts';
import type { Handlers, KafkaContext } from '../types.ts';
import type { RequestOf, ResponseOf } from '../wire/schema.ts';
import { currentLeader, findPartition, isLeading, nodeEndpoints, partitionError } from './partition.ts';

/** 1 means the same as -1 here: some clients default to it, and their users do not expect to lose records. */
const ACKS: readonly number[] = [-1, 0, 1];
/** Older versions of the request are offered, but not served: see schema-log.ts. */
const PRODUCE_MIN_VERSION = 3;

/** Of a wide request. They share a commit, which answers them all in one turn of the event loop. */
const BATCHES_AT_ONCE = 256;

type TopicData = RequestOf<'Produce'>['topicData'][number];
type PartitionAnswer = ResponseOf<'Produce'>['responses'][number]['partitionResponses'][number];
type Produced = Omit<PartitionAnswer, 'index' | 'recordErrors'> & {
  readonly recordErrors?: readonly RecordError[];
};

export const produceHandlers = {
  async Produce(request, context) {
    const { topicData } = request;
    const count = topicData.reduce((sum, { partitionData }) => sum + partitionData.length, 0);
    const isWide = topicData.length + count > NARROW_ELEMENTS_MAX;
    const responses = [];
    const errorCodes: number[] = [];
    const pending: Promise<void>[] = [];
    // Nothing is awaited between the batches of a narrow request, so the requests of a connection keep their order.
    for (const topic of topicData) {
      const partitionResponses = new Array<PartitionAnswer>(topic.partitionData.length);
      responses.push({ name: topic.name, topicId: topic.topicId, partitionResponses });
      for (const [at, partition] of topic.partitionData.entries()) {
        const keep = (answer: PartitionAnswer): void => {
          partitionResponses[at] = answer;
          errorCodes.push(answer.errorCode);
        };
        pending.push(answerOf(request, topic, partition, count > 1, context).then(keep));
        if (!isWide || pending.length < BATCHES_AT_ONCE) continue;
        await Promise.all(pending.splice(0));
        // Refused batches have waited for nothing.
        if (loopShare.spent()) await loopShare.turn();
      }
    }
    await Promise.all(pending);
    if (request.acks !== 0) return { responses, nodeEndpoints: nodeEndpoints(errorCodes, context) };
    // The client reads no response. As in Kafka, closing the connection is the only way to report an error.
    const failure = errorCodes.find((code) => code !== 0);
    if (failure !== undefined)
      throw new Refusal('refused', `its append with acks=0 ended with ${errorNameOf(failure)}`);
    return null;
  },

  /**
   * Every call returns a new id, whatever the request contains: some clients ask with the producer id 0 when they have none.
   * Random ids need no agreement between the loggers, so any of them answers.
   */
  InitProducerId({ transactionalId }, context) {
    const errorCode =
      transactionalId !== null
        ? refuseTransaction(context).errorCode
        : context.permissions.somewhere(['produce'])
          ? KAFKA_ERRORS.NONE
          : KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED;
    if (errorCode !== 0) return { errorCode, producerId: -1n, producerEpoch: -1 };
    return { errorCode, producerId: randomBytes(8).readBigUInt64BE() >> 1n || 1n, producerEpoch: 0 };
  },
} satisfies Partial<Handlers>;

async function answerOf(
  request: RequestOf<'Produce'>,
  { name, topicId }: TopicData,
  { index, records }: TopicData['partitionData'][number],
  isOneOfMany: boolean,
  context: KafkaContext,
): Promise<PartitionAnswer> {
  const stamp = records && records.length >= HEADER_SIZE_BYTES ? readHeader(records, 0).producer : null;
  const noted = stamp && context.order.note(name || topicId, index, stamp);
  const asked = { name, topicId, partition: index };
  const log = findPartition(asked, context);
  const errorCode = requestError(request, context) || partitionError(asked, log, context, 'produce');
  const produced =
    errorCode || log === null
      ? refused(errorCode)
      : await produce(records, { isOneOfMany, mayBeFirst: noted?.mayBeFirst ?? true }, log, context);
  if (produced.errorCode === KAFKA_ERRORS.NONE) noted?.acknowledge();
  return { index, recordErrors: [], currentLeader: currentLeader(produced.errorCode, context), ...produced };
}

function requestError({ transactionalId, acks }: RequestOf<'Produce'>, context: KafkaContext): number {
  if (context.version < PRODUCE_MIN_VERSION) return KAFKA_ERRORS.UNSUPPORTED_VERSION;
  if (transactionalId !== null) return refuseTransaction(context).errorCode;
  return ACKS.includes(acks) ? KAFKA_ERRORS.NONE : KAFKA_ERRORS.INVALID_REQUIRED_ACKS;
}

const refused = (errorCode: number, errorMessage: string | null = null): Produced => ({
  errorCode,
  errorMessage,
  baseOffset: -1,
});

function produce(
  sent: Buffer | null,
  { isOneOfMany, mayBeFirst }: { readonly isOneOfMany: boolean; readonly mayBeFirst: boolean },
  log: PartitionLog,
  context: KafkaContext,
): Produced | Promise<Produced> {
  const { limits, order } = context;
  if (!isLeading(context)) return refused(KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER);
  if (sent === null) return refused(KAFKA_ERRORS.INVALID_RECORD, 'there is no batch');
  if (sent.length < HEADER_SIZE_BYTES)
    return refused(KAFKA_ERRORS.CORRUPT_MESSAGE, `${sent.length} bytes are not a batch`);
  const { settings } = log;
  const tooLarge = sizeRefusal(sent.length, settings, limits);
  if (tooLarge !== null) return { ...tooLarge, baseOffset: -1 };
  let own = sent;
  const judge = (): Offer | Promise<Offer> => {
    own = detached(sent);
    return judgeCompressed(own, contentLimits(own.length, settings, limits));
  };
  // A small batch can take milliseconds to decompress, and a client may send a hundred batches at once.
  const takesLong = isOneOfMany || (sent.length > HEADER_SIZE_BYTES && isCompressed(sent));
  const offer = takesLong && loopShare.spent() ? loopShare.turn().then(judge) : judge();
  if (settings.timestampLimits === null)
    return order.enqueue(offer, (judged) => append({ bytes: own, mayBeFirst }, judged, log, context));
  const prepare = async (): Promise<readonly [Batch, Offer]> => {
    const judged = await offer;
    if (judged.kind !== 'good') return [{ bytes: own, mayBeFirst }, judged];
    return [{ bytes: own, mayBeFirst, createTimes: await inspectBatch(own, createTimeRange) }, judged];
  };
  return order.enqueue(prepare(), ([batch, judged]) => append(batch, judged, log, context));
}

interface Batch {
  readonly bytes: Buffer;
  /** Whether it may be the first that the log knows of its producer, whatever its sequence. */
  readonly mayBeFirst: boolean;
  readonly createTimes?: TimeRange | undefined;
}

/** A batch keeps a request of at most this many times its size in memory. A copy takes memory too, until the request is answered. */
const KEPT_MAX_FACTOR = 4;

/** The log keeps recent batches by their size, but a view would keep its whole request in memory. */
const detached = (batch: Buffer): Buffer =>
  batch.buffer.byteLength <= KEPT_MAX_FACTOR * batch.length ? batch : Buffer.from(batch);

async function append(
  batch: Batch,
  offer: Offer,
  log: PartitionLog,
  context: KafkaContext,
): Promise<Produced> {
  if (offer.kind !== 'good') return { ...offerRefusal(offer, context.limits), baseOffset: -1 };
  const { count, isKeyed, isTombstones } = offer;
  const producer = offer.producer && { ...offer.producer, mayBeFirst: batch.mayBeFirst };
  const startedMs = performance.now();
  const onEnd = (code: ErrorCode | 'ok'): void => {
    const seconds = (performance.now() - startedMs) / 1000;
    context.onAppend({ code, seconds, records: count, bytes: batch.bytes.length });
  };
  try {
    const { bytes, createTimes } = batch;
    const { offset, epoch } = await log.appendBatch({
      bytes,
      count,
      producer,
      isKeyed,
      isTombstones,
      createTimes,
    });
    onEnd('ok');
    const stored = readHeader(bytes, 0);
    const hasLogTime = log.settings.timestampType === 'LogAppendTime';
    return {
      errorCode: KAFKA_ERRORS.NONE,
      baseOffset: offset,
      // A batch that was sent again is not stored again, so it has no epoch, and the time of the first one is not known here.
      logAppendTimeMs: hasLogTime && stored.epoch === epoch ? stored.maxTimestampMs : -1,
      logStartOffset: log.offsets.first,
    };
  } catch (error) {
    if (!(error instanceof LoggerError)) throw error;
    onEnd(error.code);
    if (error.code === 'unknown-topic') return refused(errorCodeOf(error), error.message);
    // After any other error the topic may be gone.
    const isProducerKnown =
      producer === null || error.code !== 'sequence-gap' || log.producer(producer.id) !== null;
    const errorCode = errorCodeOf(error, { isProducerKnown });
    const logStartOffset = log.offsets.first;
    const recordErrors = await recordErrorsOf(batch.bytes, error);
    return { ...refused(errorCode, error.message), logStartOffset, recordErrors };
  }
}
