// The responses that clients need first: the supported APIs, the addresses of the loggers, the topics and their leader.
// Every logger answers them.
//
// Versions: ApiVersions 0-4, Metadata 0-13, DescribeTopicPartitions 0, DescribeCluster 0-2.
// Deviations from Kafka:
//   - All partitions have the same leader, which is also the controller. The replicas in sync are the loggers that are up.
//   - Metadata waits for a topic that it creates. For a client without the produce role, a missing topic is just unknown.
//   - A logger that may be behind answers LEADER_NOT_AVAILABLE for a topic that it lacks. One that knows that
//     it is behind closes the connection if it is asked for all topics.

import { LoggerError, messageOf } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { TOPIC_NAME } from '../../../common/lib/text.ts';
import { mapInTurns } from '../../../common/lib/turns.ts';
import { type AccessRole, ROLES } from '../../../common/security/index.ts';
import type { ServedTopic } from '../../../storage/operations/index.ts';
import { KAFKA_ERRORS, Refusal } from '../errors.ts';
import { failed } from '../outcome.ts';
import type { Handlers, KafkaContext, KafkaNode } from '../types.ts';
import { APIS, type RequestOf, type ResponseOf } from '../wire/schema.ts';
import { NOT_ASKED } from '../wire/schema-cluster.ts';
import { NO_TOPIC } from '../wire/schema-topics.ts';
import {
  type AskedTopic,
  findTopic,
  mapPartitions,
  mayUse,
  unknownTopic,
  usableTopics,
} from './partition.ts';

const BROKERS = 1;
/** For one request. Clients ask again for the others. */
const CREATIONS_MAX = 32;

/** `errorCode` is UNSUPPORTED_VERSION if the client used a newer version than ours. */
export const offeredApis = (errorCode: number): ResponseOf<'ApiVersions'> => ({
  errorCode,
  apiKeys: Object.values(APIS).map(({ key, versions: [minVersion, maxVersion] }) => ({
    apiKey: key,
    minVersion,
    maxVersion,
  })),
});

export const metadataHandlers = {
  ApiVersions: () => offeredApis(KAFKA_ERRORS.NONE),

  async Metadata(request, context) {
    const found = await askedTopics(request, context);
    const placement = placementOf(context);
    return {
      brokers: brokersOf(context).map(({ id, host, port }) => ({ nodeId: id, host, port })),
      clusterId: context.cluster,
      controllerId: placement.leaderId,
      topics: await mapPartitions(
        found,
        (_, { index }) => ({ partitionIndex: index, ...placement }),
        (topic, partitions) => ({
          topicAuthorizedOperations: request.includeTopicAuthorizedOperations
            ? operationsOn(topic, context)
            : NOT_ASKED,
          ...topic,
          partitions,
        }),
      ),
      clusterAuthorizedOperations: clusterOperations(request.includeClusterAuthorizedOperations, context),
      errorCode: KAFKA_ERRORS.NONE,
    };
  },

  async DescribeTopicPartitions({ topics, responsePartitionLimit, cursor }, context) {
    const asked = topics.length === 0 ? await allTopics(context) : topics;
    const names = [...new Set(asked.map(({ name }) => name))]
      .filter((name) => name >= (cursor?.topicName ?? ''))
      .sort();
    // Java's client fails on null for these.
    const placement = { ...placementOf(context), eligibleLeaderReplicas: [], lastKnownElr: [] };
    const answers = [];
    let room = Math.max(1, responsePartitionLimit);
    for (const name of names) {
      if (loopShare.spent()) await loopShare.turn();
      const { partitions, ...topic } = lookUp({ name }, context);
      const from = name === cursor?.topicName ? Math.max(0, cursor.partitionIndex) : 0;
      const page = partitions
        .slice(from, from + room)
        .map(({ index }) => ({ ...placement, partitionIndex: index }));
      const topicAuthorizedOperations = operationsOn(topic, context);
      if (room > 0) answers.push({ ...topic, partitions: page, topicAuthorizedOperations });
      if (room === 0 || from + room < partitions.length)
        return { topics: answers, nextCursor: { topicName: name, partitionIndex: from + room } };
      room -= page.length;
    }
    return { topics: answers };
  },

  DescribeCluster({ endpointType, includeFencedBrokers, includeClusterAuthorizedOperations }, context) {
    const listed = brokersOf(context);
    const isKnown = endpointType === BROKERS;
    return {
      errorCode: isKnown ? KAFKA_ERRORS.NONE : KAFKA_ERRORS.UNSUPPORTED_ENDPOINT_TYPE,
      errorMessage: isKnown ? null : 'This cluster has no separate controllers',
      endpointType,
      clusterId: context.cluster,
      controllerId: context.leader()?.id ?? -1,
      brokers: (includeFencedBrokers ? context.nodes() : listed).map(({ id, host, port }) => ({
        brokerId: id,
        host,
        port,
        isFenced: !listed.some((node) => node.id === id),
      })),
      clusterAuthorizedOperations: clusterOperations(includeClusterAuthorizedOperations, context),
    };
  },
} satisfies Partial<Handlers>;

/**
 * Some calls of clients go to every broker, and wait for one that is down until their time-out. A logger without a leader lists all,
 * because it may be the one that is cut off, and its clients would know no other.
 */
export function brokersOf({ nodes, leader }: KafkaContext): readonly KafkaNode[] {
  const leading = leader();
  return nodes().filter(({ id, isUp }) => isUp || leading === null || id === leading.id);
}

interface Found extends Pick<ServedTopic, 'topicId' | 'partitions'> {
  readonly errorCode: number;
  readonly name: string | null;
  /** Clients leave such topics out of patterns and mirrors. */
  readonly isInternal?: boolean;
}

const present = ({ name, topicId, partitions, settings }: ServedTopic): Found => ({
  errorCode: KAFKA_ERRORS.NONE,
  isInternal: settings.isAudit,
  name,
  topicId,
  partitions,
});

function lookUp(asked: AskedTopic, context: KafkaContext): Found {
  const isAllowed = mayUse(asked, context, ROLES);
  const topic = isAllowed ? findTopic(asked, context) : null;
  if (topic !== null) return present(topic);
  const { name, topicId } = asked;
  const missing =
    topicId === undefined && !TOPIC_NAME.test(name)
      ? KAFKA_ERRORS.INVALID_TOPIC_EXCEPTION
      : unknownTopic(asked, context, KAFKA_ERRORS.LEADER_NOT_AVAILABLE);
  const errorCode = isAllowed ? missing : KAFKA_ERRORS.TOPIC_AUTHORIZATION_FAILED;
  // A response has room for a null name only from version 12 on.
  const hasName = topicId === undefined || context.version < 12;
  return { errorCode, name: hasName ? name : null, topicId: topicId ?? NO_TOPIC, partitions: [] };
}

/** The list has no error code, and clients take a topic that it lacks for deleted. After a closed connection they ask again. */
async function allTopics(context: KafkaContext): Promise<readonly ServedTopic[]> {
  await context.service.cluster.caughtUp().catch((error: unknown) => {
    throw new Refusal('refused', `it asked for all topics, but ${messageOf(error)}`);
  });
  return usableTopics(context, ROLES);
}

/** Version 0 has no null, and asks for all topics with an empty list. */
export const asksForAllTopics = (
  { topics }: Pick<RequestOf<'Metadata'>, 'topics'>,
  version: number,
): boolean => topics === null || (version === 0 && topics.length === 0);

async function askedTopics(
  { topics, allowAutoTopicCreation }: RequestOf<'Metadata'>,
  context: KafkaContext,
): Promise<readonly Found[]> {
  if (asksForAllTopics({ topics }, context.version)) return mapInTurns(await allTopics(context), present);
  // As in Kafka, a topic that is named twice is answered once. Java's client sends an empty name with an id.
  const distinct = new Map<string, AskedTopic>();
  for (const { name, topicId } of topics ?? [])
    if (name === null || (name === '' && topicId !== NO_TOPIC))
      distinct.set(` ${topicId}`, { name: '', topicId });
    else distinct.set(name, { name });
  const found: Found[] = [];
  for (const asked of distinct.values()) {
    if (found.length > 0 && loopShare.spent()) await loopShare.turn();
    found.push(lookUp(asked, context));
  }
  if (!allowAutoTopicCreation) return found;
  const missing = found.filter(
    ({ errorCode, name }) =>
      errorCode === KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION &&
      context.permissions.onTopic(['produce'], name ?? ''),
  );
  const created = new Map<Found, Found>();
  await Promise.all(
    missing.slice(0, CREATIONS_MAX).map(async (one) => created.set(one, await autoCreate(one, context))),
  );
  return found.map((one) => created.get(one) ?? one);
}

/** After these, asking again does not help. */
const FINAL: readonly number[] = [KAFKA_ERRORS.UNKNOWN_TOPIC_OR_PARTITION, KAFKA_ERRORS.POLICY_VIOLATION];

async function autoCreate(missing: Found, context: KafkaContext): Promise<Found> {
  const name = missing.name as string;
  const { errorCode } = await context.service.topics.autoCreate(name).then(
    () => ({ errorCode: KAFKA_ERRORS.NONE }),
    (error) =>
      error instanceof LoggerError && error.code === 'not-leader'
        ? context.forward({ kind: 'auto-create', topic: name })
        : failed(error),
  );
  const topic = findTopic({ name }, context);
  if (topic !== null) return present(topic);
  return { ...missing, errorCode: FINAL.includes(errorCode) ? errorCode : KAFKA_ERRORS.LEADER_NOT_AVAILABLE };
}

/** The same for all partitions. The leader is the first replica, so tools see no need for an election. */
function placementOf(context: KafkaContext) {
  const leader = context.leader();
  const leaderId = leader?.id ?? -1;
  const replicas = context
    .replicas()
    .toSorted((a, b) => Number(b.id === leaderId) - Number(a.id === leaderId) || a.id - b.id);
  const idsOf = (some: typeof replicas): number[] => some.map(({ id }) => id);
  return {
    errorCode: leader === null ? KAFKA_ERRORS.LEADER_NOT_AVAILABLE : KAFKA_ERRORS.NONE,
    leaderId,
    leaderEpoch: leader?.epoch ?? -1,
    replicaNodes: idsOf(replicas),
    isrNodes: idsOf(replicas.filter(({ id, isUp }) => isUp || id === leaderId)),
    offlineReplicas: idsOf(replicas.filter(({ id, isUp }) => !isUp && id !== leaderId)),
  };
}

/** Kafka's numbers for operations. */
const [READ, WRITE, CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS, IDEMPOTENT_WRITE] = [
  3, 4, 5, 6, 7, 8, 10, 11, 12,
];

const OPERATIONS: Readonly<Record<'topic' | 'cluster', Record<AccessRole, readonly number[]>>> = {
  topic: {
    read: [READ, DESCRIBE_CONFIGS],
    produce: [WRITE],
    operate: [CREATE, DELETE, ALTER, DESCRIBE_CONFIGS, ALTER_CONFIGS],
  },
  cluster: { read: [DESCRIBE_CONFIGS], produce: [IDEMPOTENT_WRITE], operate: [CREATE, DESCRIBE_CONFIGS] },
};

/** What the client may do, with a bit for each operation. */
const bitsOf = (resource: keyof typeof OPERATIONS, has: (role: AccessRole) => boolean): number =>
  ROLES.filter(has)
    .flatMap((role) => OPERATIONS[resource][role])
    .reduce((bits, operation) => bits | (1 << operation), 1 << DESCRIBE);

const operationsOn = ({ name }: Pick<Found, 'name'>, { permissions }: KafkaContext): number =>
  bitsOf('topic', (role) => permissions.onTopic([role], name ?? ''));

const clusterOperations = (isAsked: boolean, { permissions }: KafkaContext): number =>
  isAsked ? bitsOf('cluster', (role) => permissions.somewhere([role])) : NOT_ASKED;
