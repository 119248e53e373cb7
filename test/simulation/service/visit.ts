// One request to one logger. A question sends it and judges the answer at once, by what the logger knew before and knows now.
import { type ErrorCode, LoggerError } from '../../../src/common/errors.ts';
import { errorNameOf, KAFKA_ERRORS } from '../../../src/interfaces/kafka/errors.ts';
import type { Random } from '../../support/random.ts';
import { type Checker, Violation } from '../checker.ts';
import { DEFAULT, endIn, type ModelTopic, namedIn, partitionsIn, type State, topicIn } from '../model.ts';
import type { Front } from './front.ts';
import type { View } from './view.ts';

export type Question = (visit: Visit) => Promise<void>;

/** The logger gave no answer, so the client would ask again or elsewhere. */
export class Unanswered extends Error {}

const RETRIABLE: readonly ErrorCode[] = [
  'not-leader',
  'no-leader',
  'not-ready',
  'outcome-unknown',
  'shutting-down',
  'overloaded',
  'disk-full',
];
const KAFKA_RETRIABLE: readonly number[] = [
  KAFKA_ERRORS.LEADER_NOT_AVAILABLE,
  KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER,
  KAFKA_ERRORS.NOT_CONTROLLER,
  KAFKA_ERRORS.REQUEST_TIMED_OUT,
  KAFKA_ERRORS.NOT_ENOUGH_REPLICAS,
  KAFKA_ERRORS.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  KAFKA_ERRORS.KAFKA_STORAGE_ERROR,
  KAFKA_ERRORS.OFFSET_NOT_AVAILABLE,
  KAFKA_ERRORS.NOT_COORDINATOR,
  KAFKA_ERRORS.COORDINATOR_NOT_AVAILABLE,
  KAFKA_ERRORS.COORDINATOR_LOAD_IN_PROGRESS,
];

export const isRetriable = (error: unknown): boolean =>
  error instanceof Unanswered || (error instanceof LoggerError && RETRIABLE.includes(error.code));

/** Resolves with the answer, or with an error that has one of these codes. */
export async function outcomeOf<Answer>(
  request: () => Promise<Answer>,
  ...codes: readonly ErrorCode[]
): Promise<Answer | LoggerError> {
  try {
    return await request();
  } catch (error) {
    if (error instanceof LoggerError && codes.includes(error.code)) return error;
    throw error;
  }
}

export class Visit {
  readonly front: Front;
  readonly checker: Checker;
  readonly random: Random;
  readonly before: View;
  /** How far any logger had committed when the request arrived. */
  readonly since: number;
  /** The partition that the request is about, as it was committed. The default one if the logger has none with the name. */
  readonly topic: ModelTopic;
  /** Where the topic ended when this leader began; 0 on a follower. The former leader may have reported all of that. */
  readonly inherited: number;

  constructor(front: Front, checker: Checker, random: Random, topic: string, index = 0) {
    this.front = front;
    this.checker = checker;
    this.random = random;
    this.before = front.view();
    this.since = checker.end;
    const partitions = partitionsIn(this.before.commit, topic);
    this.topic = partitions[index % partitions.length] ?? namedIn(this.before.commit, DEFAULT.name)!;
    const start = front.isLeader ? (this.before.epochs.at(-1)?.start ?? 0) : 0;
    this.inherited = endIn(this.before.at(start), this.topic.id);
  }

  get hasCreateTime(): boolean {
    return namedIn(this.before.commit, this.topic.name)?.createTime === true;
  }

  /** The next request of the same client. */
  again(): Visit {
    return new Visit(this.front, this.checker, this.random, this.topic.name, this.topic.index);
  }

  get now(): View {
    return this.front.view();
  }

  /** True if no truncation or reset overlaps the request. Only then did the end of the log stay between `before` and `now`. */
  get isSteady(): boolean {
    return this.before.upheavals % 2 === 0 && this.front.upheavals === this.before.upheavals;
  }

  /** True if the logger knows that the deletion of the topic is committed. */
  isGone({ id } = this.topic): boolean {
    return !topicIn(this.now.commit, id);
  }

  /** The committed states at which a linearizable answer may be given now. */
  get states(): readonly State[] {
    return this.checker.ledger.statesFrom(this.since);
  }

  /** How far any logger had committed a topic when the request arrived. A leader must not say that there is less. */
  acknowledged({ id } = this.topic): number {
    const { ledger } = this.checker;
    return topicIn(ledger.last, id) ? endIn(ledger.stateAt(this.since), id) : 0;
  }

  require(holds: boolean, otherwise: string): void {
    if (holds) return;
    const { first, commit, end } = this.now;
    throw new Violation(
      `${this.front.id} (log ${first.at}, ${commit.at}, ${end.at}), asked about ${this.topic.name}: ${otherwise}`,
    );
  }

  /** The lowest and the highest value that an offset of a topic had during the request. */
  range(which: 'first' | 'commit' | 'end', { id } = this.topic): readonly [low: number, high: number] {
    const { before, now } = this;
    const isOpen = this.isSteady && topicIn(before.end, id) && topicIn(now.end, id);
    if (which === 'end' && !isOpen) return [endIn(before.commit, id), Number.POSITIVE_INFINITY];
    const low = endIn(before[which], id);
    if (topicIn(now.commit, id)) return [low, endIn(now[which], id)];
    const last = this.checker.ledger.batchesOf(id).at(-1);
    return [low, last ? last.offset + last.end - last.base : 0];
  }

  requireOffset(what: string, actual: unknown, which: 'first' | 'commit' | 'end', topic = this.topic): void {
    const [low, high] = this.range(which, topic);
    const isWithin = typeof actual === 'number' && actual >= low && actual <= high;
    this.require(isWithin, `${what} of ${topic.name} is ${actual}, but its ${which} was ${low} to ${high}`);
  }

  /** Ends the question unless a response of Kafka's protocol has no error. */
  requireNoError(errorCode: number | undefined, topic = this.topic): void {
    if (!errorCode) return;
    const isGone = errorCode === KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION && this.isGone(topic);
    this.require(isGone || KAFKA_RETRIABLE.includes(errorCode), `it answered ${errorNameOf(errorCode)}`);
    throw new Unanswered(errorNameOf(errorCode));
  }
}
