// Finds the topic and the partition that a request names. The routes of the default topic and those of a named one have the same
// handlers: see `withTopics`.
import type { FastifyRequest } from 'fastify';
import { LoggerError } from '../../../common/errors.ts';
import { TOPIC_NAME } from '../../../common/lib/text.ts';
import type { LoggerService, PartitionLog, ServedTopic } from '../../../storage/operations/index.ts';
import { confirmLeadership } from '../leader/redirect.ts';
import { type Operation, parameter, whole } from '../openapi.ts';
import { wholeNumber } from './parameters.ts';

const ROOT = '/api/v1';
export const TOPIC_ROUTE = `${ROOT}/topics/:topic`;
export const TOPIC_NAME_PARAMETER = parameter('path', 'topic', 'The name of the topic', {
  type: 'string',
  pattern: '^[a-zA-Z0-9._-]{1,249}$',
});

/** A route below /api/v1 for the default topic, and the same for any topic by its name. */
export const withTopics = (path: string, operation: Operation): readonly (readonly [string, Operation])[] => [
  [`${ROOT}${path}`, operation],
  [
    `${TOPIC_ROUTE}${path}`,
    {
      ...operation,
      operationId: `${operation.operationId}InTopic`,
      summary: `${operation.summary}, in one topic`,
      mayRedirect: true,
      parameters: [TOPIC_NAME_PARAMETER, ...(operation.parameters ?? [])],
      errors: [...new Set([...(operation.errors ?? []), 'unknown-topic', 'not-ready'] as const)],
    },
  ],
];

/** As Kafka's protocol has them. */
const PARTITION_INDEX_MAX = 2 ** 31 - 1;

/** As `withTopics`, for a route that is about one partition. `unnamed` describes a request that names none. */
export const withPartitions = (
  path: string,
  operation: Operation,
  unnamed = 'Required if the topic has several partitions',
): ReturnType<typeof withTopics> =>
  withTopics(path, {
    ...operation,
    parameters: [
      ...(operation.parameters ?? []),
      parameter('query', 'partition', `The partition. ${unnamed}`, whole(0, PARTITION_INDEX_MAX)),
    ],
    errors: [...(operation.errors ?? []), 'unknown-partition'],
  });

/** The topic that the path names; the default one if it names none. Rejects with unknown-topic, and as `confirmLeadership`. */
export async function topicOf({ params }: FastifyRequest, service: LoggerService): Promise<ServedTopic> {
  const { topic: name } = params as { readonly topic?: string };
  const topic = name === undefined ? service.topics.default : service.topics.find({ name });
  if (topic !== undefined) return topic;
  // Clients give up after this answer. A follower may not have the newest topics yet, nor may a leader that was replaced.
  await confirmLeadership(service);
  return service.topics.named(name as string);
}

/** As `topicOf`, on the leader and for a producer: a missing topic is created, if this logger does that. */
export async function topicToWrite(name: string | undefined, service: LoggerService): Promise<ServedTopic> {
  const known = name === undefined ? service.topics.default : service.topics.find({ name });
  if (known !== undefined) return known;
  // A creation needs no confirmation, which would let later appends of a connection overtake this one.
  if (!service.topics.autoCreates) await confirmLeadership(service);
  if (!TOPIC_NAME.test(name as string)) return service.topics.named(name as string);
  const topic = await service.topics.autoCreate(name as string);
  if (topic === null) throw new LoggerError('not-ready', `the topic ${name} is being created`);
  return topic;
}

/** The index in the query parameter `partition`, if there is one. Throws invalid-request. */
export function partitionIndexOf({ query }: FastifyRequest): number | undefined {
  const { partition } = query as { readonly partition?: unknown };
  return partition === undefined
    ? undefined
    : wholeNumber('partition', String(partition), [0, PARTITION_INDEX_MAX]);
}

/** The refusal of a request that names no partition; null if the topic has only one. */
export function partitionRequired(
  { name, partitions }: ServedTopic,
  what = 'the request',
): LoggerError | null {
  const { length } = partitions;
  if (length === 1) return null;
  return new LoggerError('partition-required', `${name} has ${length} partitions, so ${what} must name one`, {
    extra: { partitions: length },
  });
}

/** The index that a request has named, or that of the only partition. Throws partition-required. */
export function indexIn(topic: ServedTopic, named: number | undefined): number {
  const refusal = named === undefined ? partitionRequired(topic) : null;
  if (refusal !== null) throw refusal;
  return named ?? 0;
}

/** Rejects with unknown-partition, which is as final as unknown-topic, and as `confirmLeadership`. */
export async function partitionIn(
  topic: ServedTopic,
  index: number,
  service: LoggerService,
): Promise<PartitionLog> {
  if (index >= topic.partitions.length && topic !== service.topics.default) await confirmLeadership(service);
  return topic.partition(index);
}

/** The partition that path and query name. Rejects with partition-required, and as `partitionIn`. */
export async function partitionOf(request: FastifyRequest, service: LoggerService): Promise<PartitionLog> {
  const named = partitionIndexOf(request);
  const topic = await topicOf(request, service);
  return partitionIn(topic, indexIn(topic, named), service);
}
