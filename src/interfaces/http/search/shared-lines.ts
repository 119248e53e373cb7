// A namespace that got no topic at the limit of partitions has lines in `pods`, which its team may not read. They stay there after the
// namespace has got its topic. The team's answer must not be complete then, so the logger looks for such a line itself.
import { LRUCache } from 'lru-cache';
import { LoggerError } from '../../../common/errors.ts';
import { AHEAD_MS_MAX, type Period } from '../../../pod-logs/search/index.ts';
import type { ServedTopic } from '../../../storage/operations/index.ts';
import { DEADLINES } from './deadlines.ts';
import { timeOfRow } from './oldest-lines.ts';
import { type Searcher, SearchRun } from './run.ts';
import type { Scope, SharedTopic } from './scope.ts';

/** So many terms fit into a query. */
const NAMESPACES_PER_QUERY = 50;
const NAMESPACE_CHARS_MAX = 63;
const NEWEST = {
  kind: 'rows-by-time',
  limit: 1,
  after: null,
  withFields: false,
  withHighlights: false,
} as const;

/** By the records of the shared topic and the question: the time of the newest match, or -1. */
const newestTimes = new LRUCache<string, number>({ max: 512 });

/** Infinity if time runs out. Lines from before `createdMs` are those of an earlier namespace. */
async function newestMsOf(
  searches: Searcher,
  topic: ServedTopic,
  query: string,
  createdMs: number,
): Promise<number> {
  const { topicId, partitions } = topic;
  const key = JSON.stringify([topicId, partitions.map(({ offsets }) => offsets), query, createdMs]);
  const known = newestTimes.get(key);
  if (known !== undefined) return known;
  const { abortMs } = DEADLINES.sharedLines;
  using run = await SearchRun.begin(
    searches,
    { caller: '', topicId, topics: [topic], gap: null, sinceMsOf: () => createdMs },
    {
      query,
      output: NEWEST,
      isBackward: true,
      sinceMs: createdMs,
      untilMs: Number.POSITIVE_INFINITY,
      positions: null,
      timeoutMs: abortMs,
    },
  );
  const inTime = AbortSignal.timeout(abortMs);
  let newestMs = -1;
  for (const hits of run.slices(inTime)) for await (const { members } of hits) newestMs = timeOfRow(members);
  if (!run.isDone) return Number.POSITIVE_INFINITY;
  newestTimes.set(key, newestMs);
  return newestMs;
}

/** The scope with a gap if the shared topic has lines of the caller's namespaces since the start of the period, or cannot be searched. */
export async function withSharedLines(scope: Scope, period: Period, searches: Searcher): Promise<Scope> {
  let checked = scope;
  for (const shared of scope.shared ?? [])
    if (checked.gap === null) checked = await withLinesOf(shared, scope, period, searches);
  return checked;
}

async function withLinesOf(
  { topic, namespaces }: SharedTopic,
  scope: Scope,
  { sinceMs }: Period,
  searches: Searcher,
): Promise<Scope> {
  const lastMs = Math.max(...topic.partitions.map(({ lastLogMs }) => lastLogMs));
  if (lastMs + AHEAD_MS_MAX < sinceMs) return scope;
  const createdMsOf = (namespace: string): number => scope.sinceMsOf(`${topic.name}.${namespace}`);
  const left = namespaces.filter((one) => one.length <= NAMESPACE_CHARS_MAX && createdMsOf(one) <= lastMs);
  while (left.length > 0) {
    const some = left.splice(0, NAMESPACES_PER_QUERY);
    const query = some.map((namespace) => `namespace:="${namespace}"`).join(' OR ');
    const createdMs = Math.min(...some.map(createdMsOf));
    const newestMs = await newestMsOf(searches, topic, query, createdMs).catch(
      () => Number.POSITIVE_INFINITY,
    );
    if (newestMs < sinceMs) continue;
    const place = `in the topic ${topic.name}, which requires permission to read all namespaces`;
    const detail = Number.isFinite(newestMs)
      ? `Lines of your namespaces are ${place}: they had no topic of their own when they arrived.`
      : `Lines of your namespaces may be ${place}, and could not be checked now.`;
    return { ...scope, gap: new LoggerError('too-many-topics', detail) };
  }
  return scope;
}
