// Creates, widens and deletes topics. The leader answers: clients find it as the controller.
//
// Versions: CreateTopics 2-7, CreatePartitions 0-3, DeleteTopics 1-6.
// Deviations from Kafka:
//   - Every partition is on all members. A replication factor or an assignment is checked as in Kafka, and then has no effect.
//     A factor of up to 3 is accepted with fewer members.
//   - Names that differ only in dots and underscores do not collide.
//   - The default topic keeps one partition, and cannot be deleted.
//   - The response waits for the commit, whatever the request's time-out.

import { TOPIC_NAME } from '../../../common/lib/text.ts';
import { reservedNameProblem } from '../../../storage/operations/index.ts';
import { KAFKA_ERRORS } from '../errors.ts';
import { DONE, eachOnce, failed, outcome, warnIfDeferred } from '../outcome.ts';
import { type AdminSource, describeTopic } from '../settings.ts';
import type { Handlers, KafkaContext, Outcome } from '../types.ts';
import type { RequestOf, ResponseOf } from '../wire/schema.ts';
import { type AskedTopic, findTopic, isLeading, mayUse, unknownTopic } from './partition.ts';

type Wish = RequestOf<'CreateTopics'>['topics'][number];
type Created = Omit<ResponseOf<'CreateTopics'>['topics'][number], 'name'>;
type Widening = RequestOf<'CreatePartitions'>['topics'][number];

/** Leaves a number to the cluster. */
const DEFAULT = -1;

/** What most programs ask for. They must also run on a single logger. */
const USUAL_FACTOR = 3;

const byName = ({ name }: { readonly name: string }): string => name;

export const topicHandlers = (source: AdminSource) =>
  ({
    async CreateTopics({ topics, validateOnly }, context) {
      const toAll = await refusalToAll(context);
      return {
        topics: await eachOnce(topics, byName, async (wish, duplicate) => ({
          name: wish.name,
          ...(toAll ??
            duplicate ??
            denial(wish, context) ??
            refusalOf(wish, context) ??
            warnIfDeferred(await create(wish, validateOnly, source, context).catch(failed), context)),
        })),
      };
    },

    async CreatePartitions({ topics, validateOnly }, context) {
      const toAll = await refusalToAll(context);
      return {
        results: await eachOnce(topics, byName, async (wish, duplicate) => ({
          name: wish.name,
          ...(toAll ??
            duplicate ??
            denial(wish, context) ??
            warnIfDeferred(await widen(wish, validateOnly, context).catch(failed), context)),
        })),
      };
    },

    async DeleteTopics({ topics, topicNames }, context) {
      const toAll = await refusalToAll(context);
      const asked = [...topics, ...topicNames.map((name) => ({ name, topicId: '' }))];
      const responses = await eachOnce(
        asked,
        ({ name, topicId }) => name ?? ` ${topicId}`,
        async ({ name, topicId }, duplicate) => {
          const topic = { name: name ?? '', topicId };
          const denied = denial(topic, context);
          const given = {
            name: denied ? name : (findTopic(topic, context)?.name ?? name),
            ...(topicId !== '' && { topicId }),
          };
          return {
            ...given,
            ...(toAll ?? duplicate ?? denied ?? (await remove(topic, context).catch(failed))),
          };
        },
      );
      return { responses };
    },
  }) satisfies Partial<Handlers>;

async function refusalToAll(context: KafkaContext): Promise<Outcome | null> {
  if (!context.permissions.somewhere(['operate'])) return outcome(KAFKA_ERRORS.CLUSTER_AUTHORIZATION_FAILED);
  if (!isLeading(context)) return outcome(KAFKA_ERRORS.NOT_CONTROLLER);
  // A new leader may not have committed the latest creations and deletions yet.
  return context.service.cluster.caughtUp().then(() => null, failed);
}

const denial = (topic: AskedTopic, context: KafkaContext): Outcome | null =>
  mayUse(topic, context, ['operate']) ? null : outcome(KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED);

const existing = (name: string): Outcome =>
  outcome(KAFKA_ERRORS.TOPIC_ALREADY_EXISTS, `Topic '${name}' already exists.`);

function refusalOf(wish: Wish, context: KafkaContext): Outcome | null {
  const { name, numPartitions, replicationFactor, assignments, configs } = wish;
  if (!TOPIC_NAME.test(name))
    return outcome(
      KAFKA_ERRORS.INVALID_TOPIC_EXCEPTION,
      'A topic name must have 1 to 249 letters, digits, dots, dashes and underscores',
    );
  if (findTopic({ name }, context) !== null) return existing(name);
  const reserved = reservedNameProblem(name);
  if (reserved !== null) return outcome(KAFKA_ERRORS.INVALID_TOPIC_EXCEPTION, reserved);
  if (configs.some(({ value }) => value === null))
    return outcome(KAFKA_ERRORS.INVALID_CONFIG, 'The value of a setting must not be null');
  if (assignments.length > 0) {
    if (numPartitions !== DEFAULT || replicationFactor !== DEFAULT)
      return outcome(
        KAFKA_ERRORS.INVALID_REQUEST,
        'With an assignment, partitions and replication factor must be -1',
      );
    const indexes = new Set(assignments.map(({ partitionIndex }) => partitionIndex));
    if (assignments.some((_, index) => !indexes.has(index)))
      return outcome(
        KAFKA_ERRORS.INVALID_REPLICA_ASSIGNMENT,
        'The partitions must be numbered from 0, each once',
      );
    return assignmentRefusal(assignments, context);
  }
  const maxFactor = Math.max(USUAL_FACTOR, context.replicas().length);
  if (replicationFactor !== DEFAULT && (replicationFactor < 1 || replicationFactor > maxFactor))
    return outcome(
      KAFKA_ERRORS.INVALID_REPLICATION_FACTOR,
      `The replication factor is ${replicationFactor}: expected -1, or 1 to ${maxFactor}`,
    );
  if (numPartitions !== DEFAULT && numPartitions < 1)
    return outcome(KAFKA_ERRORS.INVALID_PARTITIONS, 'A topic must have at least one partition');
  return null;
}

function assignmentRefusal(
  assignments: readonly { readonly brokerIds: readonly number[] }[],
  context: KafkaContext,
): Outcome | null {
  const members = context.replicas().map(({ id }) => id);
  const factor = assignments[0]?.brokerIds.length;
  const isPossible = ({ brokerIds }: (typeof assignments)[number]): boolean =>
    brokerIds.length > 0 &&
    brokerIds.length === factor &&
    new Set(brokerIds).size === factor &&
    brokerIds.every((id) => members.includes(id));
  if (assignments.every(isPossible)) return null;
  return outcome(
    KAFKA_ERRORS.INVALID_REPLICA_ASSIGNMENT,
    `All partitions need the same number of different brokers, out of ${members.join(', ')}`,
  );
}

async function create(
  { name, numPartitions, replicationFactor, assignments, configs }: Wish,
  validateOnly: boolean,
  source: AdminSource,
  context: KafkaContext,
): Promise<Created> {
  const { id, isNew, partitions, settings } = await context.service.topics.create(name, {
    partitions:
      assignments.length ||
      (numPartitions === DEFAULT ? context.service.topics.defaultPartitions : numPartitions),
    settings: Object.fromEntries(configs.map((config) => [config.name, config.value ?? ''])),
    validateOnly,
  });
  if (!isNew) return existing(name);
  const members = context.replicas().length;
  if (replicationFactor > members && !validateOnly)
    context.warn(
      'replication factor',
      { event: 'kafka-fewer-replicas', clientId: context.clientId, topic: name, replicationFactor, members },
      'A new topic has fewer replicas than its client asked for: one on each logger',
    );
  return {
    ...DONE,
    ...(id !== '' && { topicId: id }),
    numPartitions: partitions,
    replicationFactor: members,
    configs: describeTopic(settings, source, context),
  };
}

async function widen(
  { name, count, assignments }: Widening,
  validateOnly: boolean,
  context: KafkaContext,
): Promise<Outcome> {
  const present = findTopic({ name }, context)?.partitions.length;
  if (present === undefined) return outcome(unknownTopic({ name }, context, KAFKA_ERRORS.NOT_CONTROLLER));
  const enough = (partitions: number): Outcome =>
    outcome(KAFKA_ERRORS.INVALID_PARTITIONS, `Topic already has ${partitions} partition(s).`);
  if (count <= present) return enough(present);
  // sarama sends an empty list for none.
  if (assignments !== null && assignments.length > 0) {
    if (assignments.length !== count - present)
      return outcome(
        KAFKA_ERRORS.INVALID_REPLICA_ASSIGNMENT,
        `${count - present} new partitions need as many assignments`,
      );
    const refusal = assignmentRefusal(assignments, context);
    if (refusal !== null) return refusal;
  }
  return (await context.service.topics.addPartitions(name, count, { validateOnly })) ? DONE : enough(count);
}

async function remove(asked: AskedTopic, context: KafkaContext): Promise<Outcome> {
  const topic = findTopic(asked, context);
  if (topic === null) return outcome(unknownTopic(asked, context, KAFKA_ERRORS.NOT_CONTROLLER));
  await context.service.topics.delete(topic.name);
  return DONE;
}
