// The limits of a client's batch, and what the client learns about one that is refused. As in Kafka, sizes are those on the wire.
import {
  type Fault,
  inspectBatch,
  KEYS_PER_STEP,
  keyedRecordsOf,
  NO_TIME,
  type Offer,
  type OfferedLimits,
  readHeader,
} from '../../common/batch/index.ts';
import type { LoggerError } from '../../common/errors.ts';
import type { Steps } from '../../common/lib/turns.ts';
import type { TopicSettings } from '../../storage/operations/index.ts';
import { KAFKA_ERRORS } from './errors.ts';
import type { KafkaLimits, Outcome } from './types.ts';

/** Clients fail the other records of the batch too, with an error that blames another record. */
const RECORD_ERRORS_MAX = 1000;

export interface RecordError {
  readonly batchIndex: number;
  readonly batchIndexErrorMessage: string;
}

export interface BatchRefusal extends Outcome {
  readonly recordErrors?: readonly RecordError[];
}

/** The largest batch that a topic may have been sent with these settings. */
export const batchBytesOf = ({ maxMessageBytes }: TopicSettings, limits: KafkaLimits): number =>
  Math.min(limits.messageBytes, Math.max(maxMessageBytes ?? 0, limits.batchBytes));

/** A batch above its topic's own limit is left to the log, which knows whether it is a repeat. */
export function sizeRefusal(
  sizeBytes: number,
  settings: TopicSettings,
  limits: KafkaLimits,
): BatchRefusal | null {
  if (sizeBytes <= batchBytesOf(settings, limits)) return null;
  const { maxMessageBytes } = settings;
  const limit =
    sizeBytes > limits.messageBytes
      ? `no topic accepts more than ${limits.messageBytes}, regardless of its max.message.bytes`
      : maxMessageBytes === null
        ? `${limits.batchBytes} are allowed unless the topic has a higher max.message.bytes`
        : `max.message.bytes of the topic is ${maxMessageBytes}`;
  return tooLarge(`the batch has ${sizeBytes} bytes; ${limit}`);
}

/** For `judgeCompressed`. A record counts with no more than the size of its batch, so one that compresses well may be larger. */
export function contentLimits(
  sizeBytes: number,
  { maxMessageBytes }: TopicSettings,
  limits: KafkaLimits,
): OfferedLimits & { readonly plainBytes: number } {
  const isLimited = maxMessageBytes === null && sizeBytes > limits.recordBytes;
  return isLimited ? limits : { ...limits, recordBytes: Number.POSITIVE_INFINITY };
}

const tooLarge = (errorMessage: string): Outcome => ({
  errorCode: KAFKA_ERRORS.MESSAGE_TOO_LARGE,
  errorMessage,
});

const FAULTS: Readonly<Record<Fault, number>> = {
  corrupt: KAFKA_ERRORS.CORRUPT_MESSAGE,
  format: KAFKA_ERRORS.UNSUPPORTED_FOR_MESSAGE_FORMAT,
  codec: KAFKA_ERRORS.UNSUPPORTED_COMPRESSION_TYPE,
  transaction: KAFKA_ERRORS.INVALID_RECORD,
  records: KAFKA_ERRORS.INVALID_RECORD,
  'plain-size': KAFKA_ERRORS.MESSAGE_TOO_LARGE,
};

export function offerRefusal(offer: Exclude<Offer, { kind: 'good' }>, limits: KafkaLimits): BatchRefusal {
  switch (offer.kind) {
    case 'malformed': {
      const { fault, problem, record } = offer;
      const recordErrors =
        record === undefined ? [] : [{ batchIndex: record, batchIndexErrorMessage: problem }];
      return { errorCode: FAULTS[fault], errorMessage: problem, recordErrors };
    }
    case 'too-many':
      return tooLarge(`the batch has ${offer.count} records; ${limits.maxRecords} are allowed`);
    case 'record-too-large':
      // Without `recordErrors`, as in Kafka: with them, Java's client would report an invalid record instead of one that is too large.
      return tooLarge(
        `record ${offer.record + 1} has ${offer.sizeBytes} bytes; ${limits.recordBytes} are allowed unless the topic has a higher max.message.bytes`,
      );
  }
}

type Check = (key: Buffer | null, timeMs: number) => string | null;

/** The records for which the log has refused a batch. */
export async function recordErrorsOf(batch: Buffer, { code, extra }: LoggerError): Promise<RecordError[]> {
  const find = (check: Check) => inspectBatch(batch, (plain) => badRecords(plain, check));
  if (code === 'key-required')
    return find((key) => (key === null ? 'the topic is compacted, so every record needs a key' : null));
  if (code !== 'invalid-timestamp') return [];
  const [minMs, maxMs] = [Number(extra.minMs), Number(extra.maxMs)];
  return find((_, timeMs) =>
    timeMs === NO_TIME || (timeMs >= minMs && timeMs <= maxMs)
      ? null
      : `the timestamp ${timeMs} is not within [${minMs}, ${maxMs}]`,
  );
}

function* badRecords(plain: Buffer, check: Check): Steps<RecordError[]> {
  const { baseTimestampMs } = readHeader(plain, 0);
  const errors: RecordError[] = [];
  let batchIndex = 0;
  for (const { key, deltaMs } of keyedRecordsOf(plain)) {
    const problem = check(key, baseTimestampMs + deltaMs);
    if (problem !== null) errors.push({ batchIndex, batchIndexErrorMessage: problem });
    if (errors.length === RECORD_ERRORS_MAX) break;
    if (++batchIndex % KEYS_PER_STEP === 0) yield;
  }
  return errors;
}
