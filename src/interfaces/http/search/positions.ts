// The positions that a cursor holds. The topics of a search change between its requests: they are created and deleted, and each logger
// learns at its own pace which of them the caller may read. Two rules keep a live tail from repeating or skipping lines:
//
// - A cursor keeps the position of a topic that is hidden from this request.
// - A topic without a position starts at the live tail's beginning (beginning.ts).
//
// Beyond `LISTED_MAX` partitions, a cursor lists only the topics that were written since then. If those are too many as well, or
// no topic is hidden, the beginning advances with the search. trackers.ts moves the positions, and resume.ts reads them.
import type { Positions } from '../../../pod-logs/search/index.ts';
import type { ServedTopic } from '../../../storage/operations/index.ts';
import { beginningOf } from './beginning.ts';
import { type Extent, type Extents, keptIn, LISTED_MAX } from './extents.ts';
import { type Scope, tagOf } from './scope.ts';

/** The tags and offsets that fit into a cursor. */
const NUMBERS_MAX = 2 * LISTED_MAX;

export type Offsets = Map<number, readonly number[]>;

/** The offsets of the topics for which `isListed` holds in some partition. */
export function offsetsOf(
  all: readonly Extent[],
  offsetOf: (extent: Extent, at: number) => number,
  isListed: (extent: Extent) => boolean,
): Offsets {
  const listed = new Set(all.filter(isListed).map(({ topic }) => topic));
  const offsets = new Map<number, number[]>();
  for (const [at, extent] of all.entries()) {
    if (!listed.has(extent.topic)) continue;
    const ofTopic = offsets.getOrInsert(tagOf(extent.topic), []);
    ofTopic[extent.partition.index] = offsetOf(extent, at);
  }
  return offsets;
}

/** Adds the given offsets of the topics that are hidden from this request. */
export function withHidden(offsets: Offsets, scope: Scope, given: Positions | null): Offsets {
  for (const tag of keptIn(scope, given).map(tagOf))
    offsets.set(tag, given?.offsets.get(tag) as readonly number[]);
  return offsets;
}

/** The commits. More records may get the newest log time, so the mark alone does not do for the topics that have it. */
export function endsOf({ all, newestMs }: Extents): Positions {
  const offsets = offsetsOf(
    all,
    ({ commit }) => commit,
    ({ commit, lastMs }) => newestMs === null || (commit > 0 && lastMs >= newestMs),
  );
  return { offsets, markMs: newestMs, beginning: null };
}

/** The positions of a live tail that begins now: after all committed records, also those of hidden topics. */
export const nowOf = (extents: Extents): Positions => ({ ...endsOf(extents), beginning: extents.beginning });

/** Whether a forward cursor has room for its own topics and for all that were written since its beginning. */
export function canKeepBeginning(scope: Scope, given: Positions | null): boolean {
  const beginMs = beginningOf(given)?.logMs ?? 0;
  const needsPosition = (topic: ServedTopic): boolean =>
    given?.offsets.has(tagOf(topic)) || topic.partitions.some(({ lastLogMs }) => lastLogMs >= beginMs);
  const listed = [...scope.topics.filter(needsPosition), ...keptIn(scope, given)];
  return listed.reduce((sum, { partitions }) => sum + 1 + partitions.length, 0) <= NUMBERS_MAX;
}

/** True if a forward search would advance its beginning past the lines of topics that are still under review. */
export const mustAwaitReviews = (scope: Scope, given: Positions): boolean =>
  scope.gap?.code === 'access-unavailable' && !canKeepBeginning(scope, given);
