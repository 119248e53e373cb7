// The topics that a search covers: that of its path, those that the parameter `topic` selects, or the default scope. The token must be
// allowed to read each topic that is named. A pattern leaves out the others, so it does not reveal that they exist.

import { setTimeout as sleep } from 'node:timers/promises';
import type { FastifyRequest } from 'fastify';
import { isRemoteTopic, podPlaceOf } from '../../../common/contract/rbac.ts';
import { LoggerError } from '../../../common/errors.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { TOPIC_NAME } from '../../../common/lib/text.ts';
import { eachInSteps, inTurns } from '../../../common/lib/turns.ts';
import { isPrefix, type Permissions, selects } from '../../../common/security/index.ts';
import {
  type CursorScope,
  isCursorOf,
  namespacesInQuery,
  type Positions,
  topicTagOf,
} from '../../../pod-logs/search/index.ts';
import {
  type LoggerService,
  type PartitionLog,
  ROUTED_PARTITIONS_MIN,
  type ServedTopic,
  takesRoutedLines,
} from '../../../storage/operations/index.ts';
import { confirmLeadership } from '../leader/redirect.ts';
import {
  callerOf,
  grantedTo,
  narrowTo,
  permissionsOf,
  reviewAgain,
  revocationOf,
  selectionOf,
  sinceMsOf,
  targetOf,
  undecidedOf,
} from '../request/access.ts';
import { noteForAudit } from '../request/audit.ts';
import { podLogsIn, readsPodLogs, unnamed } from '../request/default-scope.ts';
import { choiceOf, invalid } from '../request/parameters.ts';
import { inPath, listed, type Rule, type Target, TOPICS_MAX } from '../request/rule.ts';
import { CONSISTENCY } from '../routes/read-operations.ts';

export type Scope = CursorScope & {
  /** See `callerOf`. */
  readonly caller: string;
  readonly topics: readonly ServedTopic[];
  /** The topics that the patterns select too, but that are denied to the caller or still under review. */
  readonly hidden?: readonly ServedTopic[];
  /** The log time of the log's last record, for the hidden topics that do not know that of their own. */
  readonly logEndMs?: number;
  /** Whether topics have been created or deleted since, as may happen while a search waits for its turn. */
  readonly isOutdated?: () => boolean;
  /** The time of the first lines that the caller may read in a topic. */
  readonly sinceMsOf: (topic: string) => number;
  /** Why lines that the caller expects are not in these topics: access-unavailable or too-many-topics. */
  readonly gap: LoggerError | null;
  readonly shared?: readonly SharedTopic[];
};

/** A shared topic that the caller may not read, and that may have earlier lines of these namespaces. See shared-lines.ts. */
export interface SharedTopic {
  readonly topic: ServedTopic;
  readonly namespaces: readonly string[];
}

/** The values of a parameter that may repeat, and may have several with commas between them. */
export const listOf = (given: string | readonly string[]): string[] =>
  [given].flat().flatMap((one) => one.split(','));

/** The topics of a search, for the rule of its route. */
export const searched: Rule['topics'] = (request, defaultTopic) => {
  const { topic, q = '' } = request.query as Readonly<Record<string, string | string[]>>;
  if ('topic' in (request.params as object)) return inPath(request, defaultTopic);
  const target = topic === undefined ? unnamed(defaultTopic) : listed(listOf(topic));
  return { ...target, parse: () => namespacesInQuery(String(q)) };
};

/** An offset belongs to one topic. As in a read, that is the default one unless the request names another. */
export const aroundOffset: Rule['topics'] = (request, defaultTopic) =>
  ('topic' in (request.query as object) ? searched : inPath)(request, defaultTopic);

/** `field` is where the request has them. */
function checkedPatterns(field: string, target: Target): string[] {
  const patterns = [...target.names, ...target.patterns].sort();
  const wrong = patterns.find((one) => !TOPIC_NAME.test(one) && !/^[\w.-]{0,249}\*$/.test(one));
  if (wrong !== undefined)
    throw invalid(
      `${field} is ${JSON.stringify(wrong)}: expected a name, a prefix with *, or * for all topics`,
    );
  if (patterns.length > TOPICS_MAX) throw invalid(`${field} has more than ${TOPICS_MAX} names`);
  return patterns;
}

/** Rejects with invalid-request, unknown-topic, and as `confirmLeadership`. */
export async function scopeOf(request: FastifyRequest, service: LoggerService): Promise<Scope> {
  const {
    topic,
    cursor = '',
    consistency = 'committed',
  } = request.query as Readonly<Record<string, unknown>>;
  if (topic !== undefined && 'topic' in (request.params as object))
    throw invalid('the path already names a topic: omit the parameter "topic", or use /api/v1/search');
  const target = targetOf(request, service);
  const patterns = topic === undefined ? null : checkedPatterns('topic', target);
  if (choiceOf('consistency', String(consistency), CONSISTENCY) === 'linearizable')
    await confirmLeadership(service);
  if (target.fallback !== undefined)
    return await defaultScopeOf(request, service, String(request.headers['last-event-id'] || cursor));
  if (patterns !== null) await service.cluster.caughtUp();
  if (target.names.some((name) => service.topics.find({ name }) === undefined))
    await confirmLeadership(service);
  if (patterns !== null) return await firstSelectedBy(patterns, request, service);
  const one = namedTopic(target.names[0] as string, request, service);
  // An answer says that it is complete, or that an event stream begins now.
  await service.cluster.caughtUp();
  return scopeOfTopic(one, request, service);
}

/** See default-scope.ts. A cursor keeps the scope of its first page, whatever topics and rights have been added since. */
async function defaultScopeOf(request: FastifyRequest, service: LoggerService, cursor = ''): Promise<Scope> {
  await service.cluster.caughtUp();
  const { all, default: fallback } = service.topics;
  const { patterns } = targetOf(request, service);
  const coversAll =
    podLogsIn(all).length > 0 &&
    !isCursorOf({ topicId: fallback.topicId }, cursor) &&
    (isCursorOf({ patterns }, cursor) ||
      undecidedOf(request) !== null ||
      readsPodLogs(grantedTo(request), all));
  if (coversAll) return await firstSelectedBy(patterns, request, service);
  noteForAudit(request, { topics: [fallback] });
  await narrowTo(request, fallback.name);
  return scopeOfTopic(fallback, request, service);
}

function scopeOfTopic(topic: ServedTopic, request: FastifyRequest, service: LoggerService): Scope {
  const sinceMs = sinceMsOf(request, topic.name);
  return {
    caller: callerOf(request.headers),
    topicId: topic.topicId,
    topics: [topic],
    gap: diversionOf(topic.name, request, service),
    shared: sharedOf([topic.name], request, service),
    sinceMsOf: () => sinceMs,
  };
}

/** For Loki's API. Rejects with invalid-request, not-ready, and unknown-topic: an empty answer would hide the mistake, and silence alerts. */
export async function scopeOfTenant(request: FastifyRequest, service: LoggerService): Promise<Scope> {
  const target = targetOf(request, service);
  if (target.fallback !== undefined) return await defaultScopeOf(request, service);
  const isOne = target.names.length === 1 && target.patterns.length === 0;
  const patterns = isOne ? null : checkedPatterns('X-Scope-OrgID', target);
  await service.cluster.caughtUp();
  if (patterns !== null) return await firstSelectedBy(patterns, request, service);
  return scopeOfTopic(namedTopic(target.names[0] as string, request, service), request, service);
}

/** With its present gap, and the topics that its patterns select by now. Throws unknown-topic, and as the guard does. */
export function scopeNow(former: Scope, request: FastifyRequest, service: LoggerService): Scope {
  if ('topicId' in former)
    return { ...former, gap: diversionOf((former.topics[0] as ServedTopic).name, request, service) };
  const scope = selectedBy(former.patterns, request, service);
  if (scope.hidden === former.hidden) return scope;
  const known = new Set(former.hidden?.map(tagOf));
  if (scope.hidden?.every((topic) => known.has(tagOf(topic)))) return scope;
  // Until the next periodic check, a new topic would look denied. This check starts its review, and makes it a gap.
  const revocation = revocationOf(request.raw);
  if (revocation !== null) throw revocation;
  return selectedBy(former.patterns, request, service);
}

/** Cursors need the tags of all topics at one moment, and thousands of hashes must not be made in one turn. */
const tagAll = remembered(
  async (topics: readonly ServedTopic[]) => await inTurns(eachInSteps(topics, tagOf)),
);

async function firstSelectedBy(
  patterns: readonly string[],
  request: FastifyRequest,
  service: LoggerService,
): Promise<Scope> {
  if (patterns.some(isPrefix)) {
    await tagAll(service.topics.all);
    if (loopShare.spent()) await loopShare.turn();
  }
  return selectedBy(patterns, request, service);
}

interface Selection extends Required<Pick<Scope, 'topics' | 'hidden'>> {
  /** What it was made from. */
  readonly existing: readonly ServedTopic[];
  readonly permissions: Permissions;
}

/** A stream asks for its topics ten times a second. */
const selections = new WeakMap<FastifyRequest, Selection>();

function selectionNow(request: FastifyRequest, service: LoggerService): Selection {
  const existing = service.topics.all;
  const permissions = permissionsOf(request);
  const last = selections.get(request);
  if (last?.existing === existing && last.permissions === permissions) return last;
  const { topics: allowed, hidden } = selectionOf(request, service);
  // Only its name selects the audit, or each search would find its own entry.
  const isSelectable = ({ settings }: ServedTopic): boolean => !settings.isAudit;
  const named = new Set(targetOf(request, service).names.map((name) => namedTopic(name, request, service)));
  const topics = [...named, ...allowed.filter((topic) => isSelectable(topic) && !named.has(topic))];
  noteForAudit(request, { topics });
  const selection = { existing, permissions, topics, hidden: hidden.filter(isSelectable) };
  selections.set(request, selection);
  return selection;
}

function selectedBy(patterns: readonly string[], request: FastifyRequest, service: LoggerService): Scope {
  const { existing, permissions, topics, hidden } = selectionNow(request, service);
  const { names, admits } = targetOf(request, service);
  const isWanted = (name: string): boolean =>
    selects(patterns, name) && admits?.(podPlaceOf(name)?.namespace ?? '') !== false;
  const wanted = [...names, ...permissions.namesOn('read').filter(isWanted)];
  const gap =
    undecidedOf(request) ?? wanted.map((name) => diversionOf(name, request, service)).find(Boolean) ?? null;
  if (gap !== null && topics.length === 0) throw gap;
  return {
    caller: callerOf(request.headers),
    patterns,
    topics,
    hidden,
    logEndMs: service.cluster.logEndMs,
    isOutdated: () => service.topics.all !== existing,
    gap,
    shared: sharedOf(wanted, request, service),
    sinceMsOf: (name) => permissions.sinceMsOf(name),
  };
}

/** Throws unknown-topic. */
function namedTopic(name: string, request: FastifyRequest, service: LoggerService): ServedTopic {
  const gap = service.topics.find({ name }) ? null : diversionOf(name, request, service);
  if (gap !== null) throw new LoggerError('unknown-topic', gap.message);
  return service.topics.named(name);
}

/** Says why a namespace's lines go to the shared topic. Null if they do not, or if the caller may read them there. */
function diversionOf(name: string, request: FastifyRequest, { topics }: LoggerService): LoggerError | null {
  const place = podPlaceOf(name);
  const parent = place?.namespace ? topics.find({ name: place.shared }) : undefined;
  if (parent === undefined) return null;
  const topic = topics.find({ name });
  const isTaken = topic !== undefined && !takesRoutedLines(topic.settings, parent);
  const reason = topic
    ? isTaken && `the topic ${name} was created by a user`
    : topics.shortageIn(parent.name);
  if (!reason || permissionsOf(request).onTopic(['read'], parent.name)) return null;
  // Only a right in a namespace has a time. Another caller reads the user's topic for its own records.
  if (isTaken && permissionsOf(request).sinceMsOf(name) === 0) return null;
  const detail = `The lines for ${name} go to the topic ${parent.name}, which requires permission to read all namespaces, because ${reason}.`;
  return new LoggerError('too-many-topics', detail);
}

/** Empty topics stay, so a log that has been at a limit keeps about as many. */
const mayHaveBeenFull = remembered(
  (all: readonly ServedTopic[]): boolean =>
    all.length >= ROUTED_PARTITIONS_MIN ||
    all.flatMap(({ partitions }) => partitions).length >= ROUTED_PARTITIONS_MIN,
);

function sharedOf(
  names: readonly string[],
  request: FastifyRequest,
  { topics }: LoggerService,
): SharedTopic[] {
  const places = [...new Set(names)].flatMap((name) => podPlaceOf(name) ?? []);
  const own = places.filter(({ namespace }) => namespace !== '');
  return [...Map.groupBy(own, ({ shared }) => shared)].flatMap(([name, inCluster]) => {
    const topic = topics.find({ name });
    if (!topic?.partitions.some(({ offsets }) => offsets.first < offsets.commit)) return [];
    // A remote cluster has its own limit, which changes with the number of clusters.
    if (!isRemoteTopic(name) && !mayHaveBeenFull(topics.all)) return [];
    if (permissionsOf(request).onTopic(['read'], name)) return [];
    return { topic, namespaces: inCluster.map(({ namespace }) => namespace) };
  });
}

export const tagOf = remembered((topic: ServedTopic): number => topicTagOf(topic.topicId));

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
    const unknown = new Set(positions.offsets.keys());
    for (const topic of scope.topics) unknown.delete(tagOf(topic));
    for (const topic of unknown.size > 0 ? topics.all : []) unknown.delete(tagOf(topic));
    const { markMs } = positions;
    return unknown.size === 0 && (markMs === null || newestMsIn(topics.all) >= markMs - 1);
  });
  if (topics.all === before) return scope;
  await reviewAgain(request, targetOf(request, service));
  return scopeNow(scope, request, service);
}

/** Each search of a stream looks at all its topics, so it pauses once more for every so many. */
const TOPICS_PER_PAUSE = 2000;

/** Waits between two searches of a stream. */
export async function pauseFor({ topics }: Scope, pauseMs: number): Promise<void> {
  await sleep(pauseMs * (1 + Math.floor(topics.length / TOPICS_PER_PAUSE)));
  // The timers of many streams may be due in one turn.
  if (loopShare.spent()) await loopShare.turn();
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

/** The log time before which all committed records of the scope were stored. */
export function storedUntilMsOf({ topics, gap }: Scope, { cluster }: LoggerService): number {
  const isKnown = ({ lastLogMs, offsets }: PartitionLog): boolean =>
    Number.isFinite(lastLogMs) || offsets.commit === 0;
  const areKnown = gap === null && topics.every(({ partitions }) => partitions.every(isKnown));
  // The log's end may be uncommitted, so it is only the second choice.
  return 1 + (areKnown ? newestMsIn(topics) : cluster.logEndMs);
}
