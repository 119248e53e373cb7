// Tells a period whose lines were deleted from one that had none. A busy log always has such periods, so this never makes an answer
// incomplete or fails it.
import { podPlaceOf } from '../../contract/rbac.ts';
import type { SearchHint } from '../../contract/search.ts';
import { grouped } from '../../lib/text.ts';
import { filterInTurns } from '../../lib/turns.ts';
import { namespacesInQuery } from '../../search/index.ts';
import type { PartitionLog, ServedTopic } from '../../service/index.ts';
import { DEADLINES } from './deadlines.ts';
import { oldestOf, type Place, readOldestLines } from './oldest-lines.ts';
import type { ParsedSearch } from './request.ts';
import { type Searcher, unlessAborted } from './run.ts';
import { type Scope, tagOf } from './scope.ts';

export interface Deletion {
  readonly topic: ServedTopic;
  /** Lines before this time may have been deleted. */
  readonly timeMs: number;
}

type Admits = ((namespace: string) => boolean) | undefined;

const lostIn = ({ offsets, origin }: PartitionLog): number => offsets.first - origin;

/** The topics that have lost lines since `sinceMs`, the latest loss first. `admits` tells the namespaces that the query can match. */
export async function deletionsIn(
  searches: Searcher,
  scope: Scope,
  sinceMs: number,
  admits: Admits,
  signal: AbortSignal,
): Promise<Deletion[]> {
  const mayHaveLost = (one: PartitionLog): boolean => lostIn(one) > 0 && one.lastLogMs >= sinceMs;
  const topics = await filterInTurns(scope.topics, ({ name, partitions }) => {
    if (!partitions.some(mayHaveLost)) return false;
    const namespace = podPlaceOf(name)?.namespace;
    return !namespace || admits === undefined || admits(namespace);
  });
  if (topics.length === 0) return [];
  // If time runs out, the busiest topics have been read, which keep the shortest time. The reads go on for the next search.
  const places = topics
    .flatMap((topic) => topic.partitions.filter(mayHaveLost).map((partition) => ({ topic, partition })))
    .map((place) => ({ ...place, lost: lostIn(place.partition) }))
    .sort((one, other) => other.lost - one.lost);
  const inTime = AbortSignal.any([signal, AbortSignal.timeout(DEADLINES.deletions.abortMs)]);
  await unlessAborted(readOldestLines(searches, places, sinceMs), inTime);
  const latest = new Map<ServedTopic, number>();
  for (const place of places) {
    const timeMs = readableLossOf(place, scope, sinceMs);
    if (timeMs > (latest.get(place.topic) ?? sinceMs)) latest.set(place.topic, timeMs);
  }
  return Array.from(latest, ([topic, timeMs]) => ({ topic, timeMs })).sort((a, b) => b.timeMs - a.timeMs);
}

/** Access control: 0 if the oldest line is one of an earlier namespace. The caller has lost nothing then, and must not learn its time. */
function readableLossOf({ topic, partition }: Place, scope: Scope, sinceMs: number): number {
  const { timeMs = 0, logMs = 0 } = oldestOf(partition, sinceMs) ?? {};
  return Math.min(timeMs, logMs) > scope.sinceMsOf(topic.name) ? timeMs : 0;
}

/** For a query in the native language. */
export const deletionsOf = async (
  searches: Searcher,
  scope: Scope,
  { query, sinceMs }: Pick<ParsedSearch, 'query' | 'sinceMs'>,
  signal: AbortSignal,
): Promise<Deletion[]> => await deletionsIn(searches, scope, sinceMs, await namespacesInQuery(query), signal);

/** One hint for all of them, or none. */
export function deletionHints([latest, ...others]: readonly Deletion[], isCompared = false): SearchHint[] {
  if (latest === undefined) return [];
  const sentences = [
    `The topic ${latest.topic.name} no longer keeps its lines from before ${new Date(latest.timeMs).toISOString()}, so earlier matches may have been deleted.`,
    others.length > 0 &&
      `Lines were also deleted from ${grouped(others.length)} other topic${others.length === 1 ? '' : 's'}.`,
    isCompared && 'A pattern is not reported as new or rising if its topic lacks the earlier period.',
  ];
  return [{ code: 'deleted-period', detail: sentences.filter(Boolean).join(' '), time: latest.timeMs }];
}

/** Tells a comparison which topics lack lines of its earlier period. */
export async function withDeletedTopics(
  searches: Searcher,
  scope: Scope,
  wanted: ParsedSearch,
  signal: AbortSignal,
): Promise<ParsedSearch> {
  const { output } = wanted;
  if (!('compared' in output) || output.compared === null) return wanted;
  const deletedTags = new Set(
    (await deletionsOf(searches, scope, wanted, signal)).map((one) => tagOf(one.topic)),
  );
  return { ...wanted, output: { ...output, compared: { ...output.compared, deletedTags } } };
}
