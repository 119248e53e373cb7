// Appends through the service and through Produce. Producers look at the log that they write to, so they can repeat a batch that is not
// committed yet, and know which answer is right.
import { contentCrc, encodeBatch, type ProducerStamp } from '../../../src/common/batch/index.ts';
import { type ErrorCode, LoggerError } from '../../../src/common/errors.ts';
import { KAFKA_ERRORS } from '../../../src/interfaces/kafka/errors.ts';
import { gzipped, withAttributes } from '../../support/kafka-batches.ts';
import { appendTo } from '../../support/service.ts';
import { sizeOf } from '../client.ts';
import { type ModelProducer, type Placed, producerKey } from '../model.ts';
import type { Question, Visit } from './visit.ts';

/** Other than those of client.ts. */
const PRODUCER_IDS = [101n, 102n, 103n];
/** The model knows only log time, so no batch brings times of its own. */
const GZIP_WITH_LOG_TIME = 0x09;

interface Offer {
  readonly values: readonly string[];
  readonly producer: ProducerStamp | null;
  /** The batch that it repeats. */
  readonly repeats?: Placed;
  /** The only right answer. */
  readonly refusal?: ErrorCode;
}

const recordsOf = ({ values }: Offer) => values.map((value) => ({ value: Buffer.from(value) }));
const encode = (offer: Offer): Buffer =>
  encodeBatch(recordsOf(offer), { timestampMs: 0, producer: offer.producer });

function offerOf({ random, checker, before, topic }: Visit): Offer {
  const name = `record-${checker.sent.size}`;
  const size = random.chance(0.5) ? sizeOf(random) : 0;
  const values = Array.from({ length: random.whole(1, 3) }, (_, at) => `${name}.${at}`.padEnd(size, '.'));
  if (random.chance(0.2)) return { values, producer: null };
  // The last one is rare, so it expires.
  const id = PRODUCER_IDS[Math.floor(random.skewed(0, PRODUCER_IDS.length))]!;
  const known = before.end.producers.get(producerKey(id, topic.id));
  if (!known) return { values, producer: { id, epoch: 0, sequence: 0 } };
  const { epoch, next, batches } = known;
  const draw = random.next();
  if (draw < 0.55) return { values, producer: { id, epoch, sequence: next } };
  if (draw < 0.85) {
    const repeats = random.chance(0.6) ? batches.at(-1)! : random.pick(batches);
    return { values: checker.sent.get(repeats.crc)!, producer: repeats.producer, repeats };
  }
  const others: Omit<Offer, 'values'>[] = [
    { producer: { id, epoch: epoch + 1, sequence: 0 } },
    { producer: { id, epoch, sequence: next + 1 }, refusal: 'sequence-gap' },
    { producer: batches[0]!.producer, refusal: 'sequence-conflict' },
    { producer: { id, epoch: epoch + 1, sequence: 0, after: null }, refusal: 'producer-moved' },
  ];
  if (epoch > 0) others.push({ producer: { id, epoch: 0, sequence: next }, refusal: 'producer-fenced' });
  return { values, ...random.pick(others) };
}

/** What the log knew of the producer throughout the request. Null if that changed, as it can while an append is held for a transfer. */
function unchanged(visit: Visit, { producer }: Offer): ModelProducer | 'unknown' | null {
  if (!producer) return 'unknown';
  const key = producerKey(producer.id, visit.topic.id);
  const [before, now] = [visit.before, visit.now].map(({ end }) => end.producers.get(key));
  const isSame = visit.isSteady && before?.batches.at(-1)?.base === now?.batches.at(-1)?.base;
  return isSame ? (now ?? 'unknown') : null;
}

function acknowledged(visit: Visit, offer: Offer, crc: number, offset: number, floor: number): Placed {
  const { checker, topic } = visit;
  const { values, repeats } = offer;
  const name = `${visit.front.id}: ${repeats ? 'the repeat of ' : ''}${values[0]!.slice(0, 20)} in ${topic.name}`;
  return checker.acknowledged({ offset, count: values.length, crc, floor: repeats ? 0 : floor, name, topic });
}

const REFUSALS: readonly ErrorCode[] = [
  'sequence-gap',
  'sequence-conflict',
  'producer-fenced',
  'producer-moved',
];

async function appendRecords(visit: Visit, offer: Offer, crc: number): Promise<void> {
  const floor = visit.checker.ackedEnd;
  try {
    const topic = visit.front.service.topics.named(visit.topic.name).partition(visit.topic.index);
    const { offset, count, epoch } = await appendTo(topic, recordsOf(offer), offer.producer);
    const stored = acknowledged(visit, offer, crc, offset, floor);
    const isRight = count === offer.values.length && epoch === stored.epoch;
    visit.require(isRight, `${count} records of epoch ${epoch} were acknowledged at ${offset}`);
  } catch (error) {
    if (!(error instanceof LoggerError)) throw error;
    if (error.kind.outcome !== 'unknown' && !offer.repeats) visit.checker.refused.add(crc);
    if (!REFUSALS.includes(error.code)) throw error;
    const known = unchanged(visit, offer);
    if (known === null) return;
    visit.require(error.code === offer.refusal, `${error.code} instead of ${offer.refusal ?? 'an offset'}`);
    if (error.code !== 'producer-moved' || known === 'unknown') return;
    const { offset, base, end } = known.batches.at(-1)!;
    const told = error.extra?.lastOffset;
    visit.require(told === offset + end - base - 1, `a producer's last offset is said to be ${told}`);
  }
}

const KAFKA_REFUSALS: readonly number[] = [
  KAFKA_ERRORS.OUT_OF_ORDER_SEQUENCE_NUMBER,
  KAFKA_ERRORS.INVALID_PRODUCER_EPOCH,
];
/** After these, clients conclude that nothing was stored. */
const NOT_STORED = [...KAFKA_REFUSALS, KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER, KAFKA_ERRORS.NOT_ENOUGH_REPLICAS];

async function produce(visit: Visit, offer: Offer, records: Buffer): Promise<void> {
  const [crc, floor] = [contentCrc(records), visit.checker.ackedEnd];
  const { responses } = await visit.front.kafka('Produce', {
    transactionalId: null,
    acks: visit.random.pick([-1, 1]),
    topicData: [
      { name: visit.topic.name, topicId: '', partitionData: [{ index: visit.topic.index, records }] },
    ],
  });
  const { errorCode, baseOffset, logAppendTimeMs, logStartOffset } = responses[0]!.partitionResponses[0]!;
  if (NOT_STORED.includes(errorCode) && !offer.repeats) visit.checker.refused.add(crc);
  if (KAFKA_REFUSALS.includes(errorCode)) {
    const isRight = offer.refusal !== undefined || unchanged(visit, offer) === null;
    return visit.require(isRight, `a producer's batch was refused with ${errorCode}`);
  }
  visit.requireNoError(errorCode);
  const { timestampMs } = acknowledged(visit, offer, crc, baseOffset, floor);
  const expectedMs = visit.hasCreateTime ? -1 : timestampMs;
  const isTimeRight = logAppendTimeMs === expectedMs || (offer.repeats && logAppendTimeMs === -1);
  visit.require(isTimeRight === true, `a batch of ${timestampMs} is said to be of ${logAppendTimeMs}`);
  if (!visit.isGone()) visit.requireOffset('logStartOffset', logStartOffset, 'first');
}

export const append: Question = (visit) => {
  const { random, checker } = visit;
  const offer = offerOf(visit);
  const plain = encode(offer);
  // Kafka's protocol has no `after`.
  const isHttp = offer.producer?.after !== undefined;
  const isCompressed = offer.repeats
    ? offer.repeats.crc !== contentCrc(plain)
    : !isHttp && random.chance(0.2);
  const batch = isCompressed ? withAttributes(gzipped(plain), GZIP_WITH_LOG_TIME) : plain;
  checker.sent.set(contentCrc(batch), offer.values);
  if (isCompressed || (!isHttp && random.chance(0.5))) return produce(visit, offer, batch);
  return appendRecords(visit, offer, contentCrc(batch));
};
