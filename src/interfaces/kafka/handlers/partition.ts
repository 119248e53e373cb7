// The checks that requests for the log have in common: that they name a topic and a partition, that the client has
// the required role, and that this logger leads.

import { loopShare } from '../../../common/lib/loop-share.ts';
import { filterInTurns, ITEMS_PER_STEP, inTurns, type Steps } from '../../../common/lib/turns.ts';
import type { AccessRole } from '../../../common/security/index.ts';
import type { PartitionLog, ServedTopic, TopicKey } from '../../../storage/operations/index.ts';
import { KAFKA_ERRORS } from '../errors.ts';
import type { KafkaContext } from '../types.ts';

export interface AskedTopic {
  /** Requests name the topic or its id, depending on their version. The other is '' or zero. */
  readonly name: string;
  readonly topicId?: string;
}

export interface AskedPartition extends AskedTopic {
  readonly partition: number;
}

const keyOf = ({ name, topicId = '' }: AskedTopic): TopicKey => (name === '' ? { id: topicId } : { name });

export const findTopic = (
  asked: AskedTopic,
  { service }: Pick<KafkaContext, 'service'>,
): ServedTopic | null => service.topics.find(keyOf(asked)) ?? null;

export const findPartition = (
  asked: AskedPartition,
  context: Pick<KafkaContext, 'service'>,
): PartitionLog | null => findTopic(asked, context)?.partitions[asked.partition] ?? null;

/** The partition with only those lines that the client may read. */
export function findReadable(asked: AskedPartition, context: KafkaContext): PartitionLog | null {
  const topic = findTopic(asked, context);
  return topic?.since(context.permissions.sinceMsOf(topic.name)).partitions[asked.partition] ?? null;
}

/** The error for a client that asks for a topic or partition that does not exist, or lacks the role; 0 if there is none. */
export function partitionError(
  asked: AskedPartition,
  log: PartitionLog | null,
  context: KafkaContext,
  role: AccessRole,
): number {
  if (!mayUse(log ?? asked, context, [role])) return KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED;
  return log === null ? unknownTopic(asked, context, KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER) : KAFKA_ERRORS.NONE;
}

/** Ask this first, so that the answer for a name does not reveal whether it exists. */
export function mayUse(asked: AskedTopic, context: KafkaContext, roles: readonly AccessRole[]): boolean {
  const name = asked.name || findTopic(asked, context)?.name;
  return name === undefined ? context.permissions.somewhere(roles) : context.permissions.onTopic(roles, name);
}

/** The topics for which the client has one of the roles. */
export const usableTopics = (
  { service, permissions }: KafkaContext,
  roles: readonly AccessRole[],
): Promise<ServedTopic[]> =>
  filterInTurns(service.topics.all, ({ name }) => permissions.onTopic(roles, name));

export const DESCRIBING: readonly AccessRole[] = ['read', 'operate'];

/** For what concerns no topic. */
export const mayDescribe = ({ permissions }: KafkaContext): boolean => permissions.somewhere(DESCRIBING);

/**
 * The error for a topic or partition that this logger does not have. Some clients give up after UNKNOWN_TOPIC_OR_PARTITION, so a logger that may
 * only be behind answers `retriable`: the error after which clients of this API ask again.
 */
export function unknownTopic(asked: AskedTopic, { service }: KafkaContext, retriable: number): number {
  const key = keyOf(asked);
  if (service.topics.mayMiss(key)) return retriable;
  return 'id' in key && service.topics.find(key) === undefined
    ? KAFKA_ERRORS.UNKNOWN_TOPIC_ID
    : KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION;
}

/**
 * For each request: returns the error for naming a partition a second time, which no client does. A small request could
 * otherwise ask for gigabytes.
 */
export function onceOnly(): (log: PartitionLog | null) => number {
  const named = new Set<PartitionLog | null>();
  return (log) => {
    if (named.has(log)) return KAFKA_ERRORS.INVALID_REQUEST;
    named.add(log);
    return KAFKA_ERRORS.NONE;
  };
}

/** Maps all partitions of these topics, over several turns of the event loop if there are many. `join` makes each topic's result. */
export function mapPartitions<Topic extends { readonly partitions: readonly unknown[] }, Answer, Joined>(
  topics: Iterable<Topic>,
  answerOf: (topic: Topic, partition: Topic['partitions'][number]) => Answer,
  join: (topic: Topic, answers: Answer[]) => Joined,
): Joined[] | Promise<Joined[]> {
  function* steps(): Steps<Joined[]> {
    const joined: Joined[] = [];
    let count = 0;
    for (const topic of topics) {
      // An array that grows reserves 17 places, and most topics have one partition.
      const answers = new Array<Answer>(topic.partitions.length);
      for (let at = 0; at < answers.length; at += 1) {
        answers[at] = answerOf(topic, topic.partitions[at]);
        if (++count % ITEMS_PER_STEP === 0) yield;
      }
      joined.push(join(topic, answers));
      if (++count % ITEMS_PER_STEP === 0) yield;
    }
    return joined;
  }
  return inTurns(steps());
}

/** Answers the partitions of a request one after another. */
export async function eachPartition<Topic extends { readonly partitions: readonly unknown[] }, Answer>(
  topics: readonly Topic[],
  answerOf: (topic: Topic, partition: Topic['partitions'][number]) => Promise<Answer>,
): Promise<(Omit<Topic, 'partitions'> & { readonly partitions: Answer[] })[]> {
  const answers = [];
  for (const topic of topics) {
    const partitions: Answer[] = [];
    for (const partition of topic.partitions) {
      if (loopShare.spent()) await loopShare.turn();
      partitions.push(await answerOf(topic, partition));
    }
    answers.push({ ...topic, partitions });
  }
  return answers;
}

export const isLeading = ({ service }: KafkaContext): boolean => service.cluster.leadership().leading;

/** The error for a client that knows another epoch than this logger; 0 if it knows the same, or none. */
export function epochError(currentLeaderEpoch: number, { service }: KafkaContext): number {
  if (currentLeaderEpoch === -1 || currentLeaderEpoch === service.cluster.epoch) return KAFKA_ERRORS.NONE;
  return currentLeaderEpoch < service.cluster.epoch
    ? KAFKA_ERRORS.FENCED_LEADER_EPOCH
    : KAFKA_ERRORS.UNKNOWN_LEADER_EPOCH;
}

// Responses with one of these errors also name the leader, which saves clients a request (KIP-951). Without
// it, some clients continue only seconds after a transfer of leadership.
const CHANGES_LEADER: readonly number[] = [
  KAFKA_ERRORS.NOT_LEADER_OR_FOLLOWER,
  KAFKA_ERRORS.FENCED_LEADER_EPOCH,
];

/** For the response to one partition. */
export function currentLeader(
  errorCode: number,
  context: KafkaContext,
): { readonly leaderId: number; readonly leaderEpoch: number } | undefined {
  const leader = CHANGES_LEADER.includes(errorCode) ? context.leader() : null;
  return leader === null ? undefined : { leaderId: leader.id, leaderEpoch: leader.epoch };
}

/** For the whole response: the address of the leader that `currentLeader` names. */
export function nodeEndpoints(
  errorCodes: readonly number[],
  context: KafkaContext,
): readonly { readonly nodeId: number; readonly host: string; readonly port: number }[] {
  const leader = errorCodes.some((code) => CHANGES_LEADER.includes(code)) ? context.leader() : null;
  return leader === null ? [] : [{ nodeId: leader.id, host: leader.host, port: leader.port }];
}
