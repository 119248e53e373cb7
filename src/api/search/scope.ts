// The topics that a search covers: that of its path, the default one, or those that the parameter `topic` selects. The token must be
// allowed to read each topic that is named. A pattern leaves out the others, so it does not reveal that they exist.
import type { FastifyRequest } from 'fastify';
import { LoggerError } from '../../errors.ts';
import { TOPIC_NAME } from '../../lib/text.ts';
import { type CursorScope, type Positions, topicTagOf } from '../../search/index.ts';
import type { LoggerService, ServedTopic } from '../../service/index.ts';
import { confirmLeadership } from '../leader/redirect.ts';
import { forbidden, permissionsOf } from '../request/access.ts';
import { choiceOf } from '../request/parameters.ts';
import { topicOf } from '../request/topics.ts';
import { CONSISTENCY } from '../routes/read-operations.ts';

export type Scope = CursorScope & { readonly topics: readonly ServedTopic[] };

/** A cursor has a position for each partition, and must fit into a URL. */
const TOPICS_MAX = 256;
const PARTITIONS_MAX = 1024;
const READ = ['read'] as const;

const invalid = (detail: string): LoggerError => new LoggerError('invalid-request', detail);
const isPrefix = (pattern: string): boolean => pattern.endsWith('*');

/** The values of a parameter that may repeat, and may have several with commas between them. */
export const listOf = (given: string | readonly string[]): string[] =>
  [given].flat().flatMap((one) => one.split(','));

function patternsOf({ query, params }: FastifyRequest): string[] | null {
  const { topic } = query as { readonly topic?: string | string[] };
  if (topic === undefined) return null;
  if ('topic' in (params as object)) throw invalid('the path names a topic: use `topic` with /api/v1/search');
  const patterns = [...new Set(listOf(topic))].sort();
  const wrong = patterns.find((one) => !TOPIC_NAME.test(one) && !/^[\w.-]{0,249}\*$/.test(one));
  if (wrong !== undefined)
    throw invalid(`topic is ${JSON.stringify(wrong)}: expected a name, a prefix with *, or * for all topics`);
  if (patterns.length > TOPICS_MAX) throw invalid(`topic has more than ${TOPICS_MAX} names`);
  return patterns;
}

/** Rejects with invalid-request, forbidden, unknown-topic, and as `confirmLeadership`. */
export async function scopeOf(request: FastifyRequest, service: LoggerService): Promise<Scope> {
  const patterns = patternsOf(request);
  const { consistency = 'committed' } = request.query as { readonly consistency?: unknown };
  if (choiceOf('consistency', String(consistency), CONSISTENCY) === 'linearizable')
    await confirmLeadership(service);
  if (patterns === null) {
    const topic = await topicOf(request, service);
    // An answer says that it is complete, or that an event stream begins now.
    await service.cluster.caughtUp();
    return { topicId: topic.topicId, topics: [topic] };
  }
  const names = patterns.filter((one) => !isPrefix(one));
  const hidden = names.find((name) => !permissionsOf(request).onTopic(READ, name));
  if (hidden !== undefined) throw forbidden(READ, `for the topic ${JSON.stringify(hidden)}`);
  await service.cluster.caughtUp();
  if (names.some((name) => service.topics.find({ name }) === undefined)) await confirmLeadership(service);
  return scopeNow({ patterns, topics: [] }, request, service);
}

/** With the topics that its patterns select by now. Throws invalid-request, unknown-topic. */
export function scopeNow(scope: Scope, request: FastifyRequest, service: LoggerService): Scope {
  if ('topicId' in scope) return scope;
  const { patterns } = scope;
  const permissions = permissionsOf(request);
  const prefixes = patterns.filter(isPrefix).map((one) => one.slice(0, -1));
  const named = patterns.filter((one) => !isPrefix(one));
  const selected = service.topics.all
    .filter(({ name }) => !named.includes(name) && prefixes.some((prefix) => name.startsWith(prefix)))
    .filter(({ name }) => permissions.onTopic(READ, name));
  const topics = [...named.map((name) => service.topics.named(name)), ...selected];
  const partitions = topics.reduce((sum, topic) => sum + topic.partitions.length, 0);
  if (topics.length > TOPICS_MAX || (topics.length > 1 && partitions > PARTITIONS_MAX))
    throw invalid(
      `topic selects ${topics.length} topics with ${partitions} partitions: a search covers at most ${TOPICS_MAX} and ${PARTITIONS_MAX}`,
    );
  return { patterns, topics };
}

const commitsOf = ({ partitions }: Scope['topics'][number]): number[] =>
  partitions.map(({ offsets }) => offsets.commit);
/** Changes with each commit, and when a topic joins or leaves. */
export const stateOf = ({ topics }: Scope): string =>
  topics.map((topic) => [topic.topicId, commitsOf(topic)]).join();
export const nowOf = ({ topics }: Scope): Positions =>
  new Map(topics.map((topic) => [topicTagOf(topic.topicId), commitsOf(topic)]));
