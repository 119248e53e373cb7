// Tells a period whose lines were deleted from one that had none. A busy log always has such periods, so this never makes an answer
// incomplete or fails it.
import { podPlaceOf } from '../../../common/contract/rbac.ts';
import type { SearchHint } from '../../../common/contract/search.ts';
import { grouped } from '../../../common/lib/text.ts';
import { filterInTurns } from '../../../common/lib/turns.ts';
import { namespacesInQuery } from '../../../pod-logs/search/index.ts';
import type { PartitionLog, ServedTopic } from '../../../storage/operations/index.ts';
import { type Deletion, lossesIn } from './oldest-lines.ts';
import type { ParsedSearch } from './request.ts';
import type { Searcher } from './run.ts';
import { type Scope, tagOf } from './scope.ts';

type Admits = ((namespace: string) => boolean) | undefined;

/** The topics that have lost lines since `sinceMs`, the latest loss first. `admits` tells the namespaces that the query can match. */
export async function deletionsIn(
  searches: Searcher,
  scope: Scope,
  sinceMs: number,
  admits: Admits,
  signal: AbortSignal,
): Promise<Deletion[]> {
  const mayHaveLost = (one: PartitionLog): boolean =>
    one.offsets.first > one.origin && one.lastLogMs >= sinceMs;
  const topics = await filterInTurns(scope.topics, ({ name, partitions }) => {
    if (!partitions.some(mayHaveLost)) return false;
    const namespace = podPlaceOf(name)?.namespace;
    return !namespace || admits === undefined || admits(namespace);
  });
  if (topics.length === 0) return [];
  const places = topics.flatMap((topic) =>
    topic.partitions.filter(mayHaveLost).map((partition) => ({ topic, partition })),
  );
  const latest = new Map<ServedTopic, Deletion>();
  // Access control: if the oldest line is one of an earlier namespace, the caller has lost nothing, and must not learn its time.
  for (const loss of await lossesIn(searches, places, sinceMs, signal))
    if (!latest.has(loss.topic) && loss.timeMs > scope.sinceMsOf(loss.topic.name))
      latest.set(loss.topic, loss);
  return [...latest.values()];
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
  const time = new Date(latest.timeMs).toISOString();
  const sentences = [
    latest.isUnread
      ? `The topic ${latest.topic.name} no longer keeps all its lines, and the oldest one has not been read yet, so matches from before ${time} may have been deleted.`
      : `The topic ${latest.topic.name} no longer keeps its lines from before ${time}, so earlier matches may have been deleted.`,
    others.length > 0 &&
      `Lines were also deleted from ${grouped(others.length)} other topic${others.length === 1 ? '' : 's'}.`,
    isCompared && 'A pattern is not reported as new or rising if its topic lacks the earlier period.',
  ];
  return [{ code: 'deleted-period', detail: sentences.filter(Boolean).join(' '), time: latest.timeMs }];
}

/** Tells a comparison which topics lack lines of its earlier period. Its answer must report these `deletions`. */
export async function withDeletedTopics(
  searches: Searcher,
  scope: Scope,
  wanted: ParsedSearch,
  signal: AbortSignal,
): Promise<{ parsed: ParsedSearch; deletions: Deletion[] }> {
  const { output } = wanted;
  if (!('compared' in output) || output.compared === null) return { parsed: wanted, deletions: [] };
  const deletions = await deletionsOf(searches, scope, wanted, signal);
  const deletedTags = new Set(deletions.map((one) => tagOf(one.topic)));
  return {
    parsed: { ...wanted, output: { ...output, compared: { ...output.compared, deletedTags } } },
    deletions,
  };
}
