// The topics that a search covers: that of its path, the default one, or those that the parameter `topic` selects. The token must be
// allowed to read each topic that is named. A pattern leaves out the others, so it does not reveal that they exist.
import type { FastifyRequest } from 'fastify';
import { LoggerError } from '../../errors.ts';
import { TOPIC_NAME } from '../../lib/text.ts';
import { type CursorScope, type Positions, topicTagOf } from '../../search/index.ts';
import type { LoggerService, ServedTopic } from '../../service/index.ts';
import { confirmLeadership } from '../leader/redirect.ts';
import { forbiddenTopic, permissionsOf, sinceMsOf } from '../request/access.ts';
import { noteForAudit } from '../request/audit.ts';
import { choiceOf } from '../request/parameters.ts';
import { topicOf } from '../request/topics.ts';
import { CONSISTENCY } from '../routes/read-operations.ts';

export type Scope = CursorScope & {
  readonly topics: readonly ServedTopic[];
  /** The time of the first lines that the caller may read in a topic. */
  readonly sinceMsOf: (topic: string) => number;
};

/** More than a log can have. */
const TOPICS_MAX = 512;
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
  return checkedPatterns('topic', listOf(topic));
}

/** `field` is where the request has them. */
function checkedPatterns(field: string, given: readonly string[]): string[] {
  const patterns = [...new Set(given)].sort();
  const wrong = patterns.find((one) => !TOPIC_NAME.test(one) && !/^[\w.-]{0,249}\*$/.test(one));
  if (wrong !== undefined)
    throw invalid(
      `${field} is ${JSON.stringify(wrong)}: expected a name, a prefix with *, or * for all topics`,
    );
  if (patterns.length > TOPICS_MAX) throw invalid(`${field} has more than ${TOPICS_MAX} names`);
  return patterns;
}

/** The patterns that are names. Throws forbidden, whether or not the topic exists. */
function readableNamesOf(patterns: readonly string[], request: FastifyRequest): string[] {
  const names = patterns.filter((one) => !isPrefix(one));
  const hidden = names.find((name) => !permissionsOf(request).onTopic(READ, name));
  if (hidden !== undefined) throw forbiddenTopic(request, READ, hidden);
  return names;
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
    return scopeOfTopic(topic, request);
  }
  const names = readableNamesOf(patterns, request);
  await service.cluster.caughtUp();
  if (names.some((name) => service.topics.find({ name }) === undefined)) await confirmLeadership(service);
  return selectedBy(patterns, request, service);
}

function scopeOfTopic(topic: ServedTopic, request: FastifyRequest): Scope {
  const sinceMs = sinceMsOf(request, topic.name);
  return { topicId: topic.topicId, topics: [topic], sinceMsOf: () => sinceMs };
}

/**
 * For Loki's API, whose tenant is a name, a prefix with `*`, or several with `|` between them. Rejects with invalid-request, forbidden,
 * not-ready, and unknown-topic: an empty answer would hide the mistake, and silence alerts.
 */
export async function scopeOfTenant(
  tenant: string,
  request: FastifyRequest,
  service: LoggerService,
): Promise<Scope> {
  const patterns = /[|*]/.test(tenant) ? checkedPatterns('X-Scope-OrgID', tenant.split('|')) : null;
  readableNamesOf(patterns ?? [tenant], request);
  await service.cluster.caughtUp();
  if (patterns !== null) return selectedBy(patterns, request, service);
  return scopeOfTopic(service.topics.named(tenant), request);
}

/** With the topics that its patterns select by now. Throws unknown-topic. */
export const scopeNow = (scope: Scope, request: FastifyRequest, service: LoggerService): Scope =>
  'topicId' in scope ? scope : selectedBy(scope.patterns, request, service);

function selectedBy(patterns: readonly string[], request: FastifyRequest, service: LoggerService): Scope {
  const permissions = permissionsOf(request);
  const prefixes = patterns.filter(isPrefix).map((one) => one.slice(0, -1));
  const named = patterns.filter((one) => !isPrefix(one));
  const selected = service.topics.all
    .filter(({ name }) => !named.includes(name) && prefixes.some((prefix) => name.startsWith(prefix)))
    .filter(({ name }) => permissions.onTopic(READ, name));
  const topics = [...named.map((name) => service.topics.named(name)), ...selected];
  noteForAudit(request, { topics });
  return { patterns, topics, sinceMsOf: (name) => permissions.sinceMsOf(name) };
}

const commitsOf = ({ partitions }: Scope['topics'][number]): number[] =>
  partitions.map(({ offsets }) => offsets.commit);
/** Changes with each commit, and when a topic joins or leaves. */
export const stateOf = ({ topics }: Scope): string =>
  topics.map((topic) => [topic.topicId, commitsOf(topic)]).join();
export const nowOf = ({ topics }: Scope): Positions =>
  new Map(topics.map((topic) => [topicTagOf(topic.topicId), commitsOf(topic)]));
