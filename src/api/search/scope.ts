// The topics that a search covers: that of its path, the default one, or those that the parameter `topic` selects. The token must be
// allowed to read each topic that is named. A pattern leaves out the others, so it does not reveal that they exist.
import type { FastifyRequest } from 'fastify';
import { PODS_TOPIC } from '../../contract/rbac.ts';
import { LoggerError } from '../../errors.ts';
import { TOPIC_NAME } from '../../lib/text.ts';
import { type CursorScope, type Positions, topicTagOf } from '../../search/index.ts';
import { type LoggerService, type ServedTopic, takesRoutedLines } from '../../service/index.ts';
import { confirmLeadership } from '../leader/redirect.ts';
import { forbiddenTopic, permissionsOf, reviewAgain, sinceMsOf } from '../request/access.ts';
import { noteForAudit } from '../request/audit.ts';
import { choiceOf } from '../request/parameters.ts';
import { CONSISTENCY } from '../routes/read-operations.ts';

export type Scope = CursorScope & {
  readonly topics: readonly ServedTopic[];
  /** The time of the first lines that the caller may read in a topic. */
  readonly sinceMsOf: (topic: string) => number;
  /** Why lines that the caller expects are not in these topics. */
  readonly notice?: string | undefined;
};

/** Of names and prefixes. A prefix selects any number of topics. */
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
    const { topic: name } = request.params as { readonly topic?: string };
    if (name !== undefined && service.topics.find({ name }) === undefined) await confirmLeadership(service);
    const topic = name === undefined ? service.topics.default : namedTopic(name, request, service);
    // An answer says that it is complete, or that an event stream begins now.
    await service.cluster.caughtUp();
    return scopeOfTopic(topic, request, service);
  }
  const names = readableNamesOf(patterns, request);
  await service.cluster.caughtUp();
  if (names.some((name) => service.topics.find({ name }) === undefined)) await confirmLeadership(service);
  return selectedBy(patterns, request, service);
}

function scopeOfTopic(topic: ServedTopic, request: FastifyRequest, service: LoggerService): Scope {
  const sinceMs = sinceMsOf(request, topic.name);
  return {
    topicId: topic.topicId,
    topics: [topic],
    notice: diversionOf(topic.name, request, service),
    sinceMsOf: () => sinceMs,
  };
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
  return scopeOfTopic(namedTopic(tenant, request, service), request, service);
}

/** With the topics that its patterns select by now. Throws unknown-topic. */
export const scopeNow = (scope: Scope, request: FastifyRequest, service: LoggerService): Scope =>
  'topicId' in scope ? scope : selectedBy(scope.patterns, request, service);

function selectedBy(patterns: readonly string[], request: FastifyRequest, service: LoggerService): Scope {
  const permissions = permissionsOf(request);
  const prefixes = patterns.filter(isPrefix).map((one) => one.slice(0, -1));
  const named = patterns.filter((one) => !isPrefix(one));
  const isSelected = (name: string): boolean =>
    !named.includes(name) && prefixes.some((prefix) => name.startsWith(prefix));
  const selected = (prefixes.length > 0 ? service.topics.all : []).filter(
    // Only its name selects the audit, or each search would find its own entry.
    ({ name, settings }) => isSelected(name) && !settings.isAudit && permissions.onTopic(READ, name),
  );
  const topics = [...named.map((name) => namedTopic(name, request, service)), ...selected];
  noteForAudit(request, { topics });
  const wanted = [...named, ...permissions.namesOn('read').filter(isSelected)];
  const notice = wanted.map((name) => diversionOf(name, request, service)).find(Boolean);
  if (notice !== undefined && topics.length === 0) throw new LoggerError('too-many-topics', notice);
  return { patterns, topics, notice, sinceMsOf: (name) => permissions.sinceMsOf(name) };
}

/** Throws unknown-topic. */
function namedTopic(name: string, request: FastifyRequest, service: LoggerService): ServedTopic {
  const notice = service.topics.find({ name }) ? undefined : diversionOf(name, request, service);
  if (notice !== undefined) throw new LoggerError('unknown-topic', notice);
  return service.topics.named(name);
}

/** Says why a namespace's lines go to the shared topic. Undefined if they do not, or if the caller may read them there. */
function diversionOf(name: string, request: FastifyRequest, { topics }: LoggerService): string | undefined {
  const parent = name.startsWith(`${PODS_TOPIC}.`) ? topics.find({ name: PODS_TOPIC }) : undefined;
  if (parent === undefined) return undefined;
  const topic = topics.find({ name });
  const isTaken = topic !== undefined && !takesRoutedLines(topic.settings, parent);
  const reason = topic ? isTaken && `the topic ${name} is a user's` : topics.shortage;
  if (!reason || permissionsOf(request).onTopic(READ, PODS_TOPIC)) return undefined;
  // Only a right in a namespace has a time. Another caller reads the user's topic for its own records.
  if (isTaken && permissionsOf(request).sinceMsOf(name) === 0) return undefined;
  return `The lines for ${name} go to the topic ${PODS_TOPIC}, which needs the right to all namespaces, because ${reason}.`;
}

const tags = new WeakMap<ServedTopic, number>();

export function tagOf(topic: ServedTopic): number {
  const tag = tags.get(topic) ?? topicTagOf(topic.topicId);
  tags.set(topic, tag);
  return tag;
}

export function newestMsIn(topics: readonly ServedTopic[]): number {
  let newestMs = 0;
  for (const { partitions } of topics)
    for (const { lastLogMs } of partitions)
      if (Number.isFinite(lastLogMs)) newestMs = Math.max(newestMs, lastLogMs);
  return newestMs;
}

/** The scope once this logger has the topics and the records that the maker of a cursor had. Rejects with not-ready. */
export async function scopeAt(
  positions: Positions,
  scope: Scope,
  request: FastifyRequest,
  service: LoggerService,
): Promise<Scope> {
  if ('topicId' in scope) return scope;
  const { topics, cluster } = service;
  const before = topics.all;
  await cluster.reached(() => {
    // A topic that stays unknown was deleted.
    const unknown = new Set(positions.keys());
    for (const topic of scope.topics) unknown.delete(tagOf(topic));
    for (const topic of unknown.size > 0 ? topics.all : []) unknown.delete(tagOf(topic));
    const { markMs } = positions;
    return unknown.size === 0 && (markMs === undefined || newestMsIn(topics.all) >= markMs - 1);
  });
  if (topics.all === before) return scope;
  await reviewAgain(request, service);
  return scopeNow(scope, request, service);
}

/** Changes with each commit, and when a topic joins or leaves. Throws not-ready, and unknown-topic if its one topic was deleted. */
export function stateOf({ topics }: Scope): string {
  topics[0]?.partition(0).requireCurrentCommit();
  let [commits, tags] = [0, 0];
  for (const topic of topics) {
    tags ^= tagOf(topic);
    for (const { offsets } of topic.partitions) commits += offsets.commit;
  }
  return `${tags} ${commits}`;
}
