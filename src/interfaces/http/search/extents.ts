// The offsets that a search must cover in each partition. Thousands of silent topics cost no read here.

import { LoggerError } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { filterInTurns, ITEMS_PER_STEP } from '../../../common/lib/turns.ts';
import {
  AHEAD_MS_MAX,
  type Beginning,
  type Positions,
  type TimeBounds,
} from '../../../pod-logs/search/index.ts';
import type { PartitionLog, ServedTopic } from '../../../storage/operations/index.ts';
import { beginningNow } from './beginning.ts';
import type { ParsedSearch } from './request.ts';
import { orderOf, type ResumePoint, resumePointOf } from './resume.ts';
import { newestMsIn, type Scope, tagOf } from './scope.ts';

/** The offsets [low, high) of one partition. */
export interface Extent {
  readonly topic: ServedTopic;
  readonly partition: PartitionLog;
  /** These two are as of the start of the search. No record has a later log time. */
  readonly commit: number;
  readonly lastMs: number;
  low: number;
  high: number;
}

export interface Extents {
  readonly all: readonly Extent[];
  /** The log time of the newest record, if cursors need a mark. Then `all` omits topics that have nothing to search. */
  readonly newestMs: number | null;
  /** Where hidden topics start for a live tail that begins now. Null if none is hidden. */
  readonly beginning: Beginning | null;
}

/** A cursor lists up to so many partitions, which fit into a URL. With more, it has a mark. */
export const LISTED_MAX = 511;

/** A topic that only a prefix selects may be deleted during the search, which goes on without it. */
export const mayVanish = (scope: Scope, { name }: ServedTopic): boolean =>
  'patterns' in scope && !scope.patterns.includes(name);

/** The hidden topics that have a position in the cursor. */
export const keptIn = ({ hidden = [] }: Scope, given: Positions | null): ServedTopic[] =>
  hidden.filter((topic) => given?.offsets.has(tagOf(topic)));

function needsMark(scope: Scope, given: Positions | null): boolean {
  // A logger that has reviewed few of the topics so far must not drop the mark of the others.
  if (given !== null && given.markMs !== null && scope.hidden?.length) return true;
  const listed = [...scope.topics, ...keptIn(scope, given)];
  return listed.reduce((sum, { partitions }) => sum + partitions.length, 0) > LISTED_MAX;
}

/** All committed records, at one moment. */
export function committedIn(scope: Scope, given: Positions | null = null, only?: number): Extents {
  const { topics } = scope;
  const isMarked = needsMark(scope, given);
  const newestMs = isMarked ? newestMsIn(topics) : null;
  const all: Extent[] = [];
  for (const topic of topics)
    for (const partition of only === undefined ? topic.partitions : [topic.partition(only)]) {
      const { first, commit } = partition.offsets;
      const lastMs = Math.min(partition.lastLogMs, newestMs ?? Number.MAX_SAFE_INTEGER);
      all.push({ topic, partition, commit, lastMs, low: first, high: commit });
    }
  return { all, newestMs, beginning: beginningNow(scope, isMarked) };
}

/** Rejects with LoggerError: not-ready, unknown-topic, offset-out-of-range. */
export async function extentsOf(scope: Scope, parsed: ParsedSearch, bounds: TimeBounds): Promise<Extents> {
  const { isBackward, sinceMs, storedSinceMs, storedUntilMs, positions } = parsed;
  await requireAllReached(scope, positions);
  const committed = committedIn(scope, positions, parsed.partition);
  const order = orderOf(parsed);
  // A forward cursor has passed the records before the period already.
  const skipsToPeriod = !isBackward && (order === 'by-time' || positions === null) && sinceMs > AHEAD_MS_MAX;
  for (const [at, extent] of committed.all.entries()) {
    if ((at + 1) % ITEMS_PER_STEP === 0 && loopShare.spent()) await loopShare.turn();
    const { topic, partition, commit, lastMs } = extent;
    const isTooOld = scope.topics.length > 1 && lastMs + AHEAD_MS_MAX < sinceMs;
    if (positions !== null) {
      const firstMs = bounds.of(partition)?.firstLogMs ?? 0;
      const point = resumePointOf(positions, order, {
        topic,
        index: partition.index,
        firstMs,
        lastMs,
        isTooOld,
      });
      const offset =
        point.at === 'log-time'
          ? Math.min(commit, await offsetAt(scope, extent, point.logMs))
          : knownOffsetOf(point, extent);
      if (order === 'forward') extent.low = Math.max(extent.low, offset);
      else extent.high = offset;
    }
    if (storedUntilMs !== undefined && !isTooOld) {
      const end = await firstStoredAt(scope, extent, storedUntilMs, FOUND.until);
      extent.high = Math.min(extent.high, Math.max(extent.low, end));
    }
    if (isTooOld) extent.low = Math.max(extent.low, extent.high);
    else if (storedSinceMs !== undefined)
      extent.low = Math.max(extent.low, await firstStoredAt(scope, extent, storedSinceMs, FOUND.since));
    // This spares the bucket. What is on the volume gets an index.
    else if (skipsToPeriod && extent.low < partition.localFirst)
      extent.low = Math.max(extent.low, await offsetAt(scope, extent, sinceMs - AHEAD_MS_MAX));
  }
  return { ...committed, all: neededIn(committed, positions) };
}

function knownOffsetOf(point: Exclude<ResumePoint, { at: 'log-time' }>, { low, commit }: Extent): number {
  if (point.at === 'offset') return point.offset;
  return point.at === 'start' ? low : commit;
}

const offsetAt = (scope: Scope, { topic, partition }: Extent, logMs: number): Promise<number> =>
  partition.offsetAt(logMs).catch(unlessVanished(scope, topic));

type Found = WeakMap<PartitionLog, { readonly logMs: number; readonly offset: number }>;

/** The last results of `firstStoredAt`. An alert sender and the web UI each repeat one time, and each partition takes a read. */
const FOUND: Record<'since' | 'until', Found> = { since: new WeakMap(), until: new WeakMap() };

async function firstStoredAt(
  scope: Scope,
  extent: Extent,
  logMs: number,
  firstStored: Found,
): Promise<number> {
  const { partition, commit, lastMs } = extent;
  if (lastMs < logMs) return commit;
  const known = firstStored.get(partition);
  const offset = known?.logMs === logMs ? known.offset : await offsetAt(scope, extent, logMs);
  if (offset < commit) firstStored.set(partition, { logMs, offset });
  return Math.min(offset, commit);
}

const unlessVanished = (scope: Scope, topic: ServedTopic) => (error: unknown) => {
  if (error instanceof LoggerError && error.code === 'unknown-topic' && mayVanish(scope, topic)) return 0;
  throw error;
};

/** The extents that have records to search, or that the next cursor may list. */
function neededIn({ all, newestMs }: Extents, given: Positions | null): Extent[] {
  if (newestMs === null) return all.toSorted((one, other) => tagOf(one.topic) - tagOf(other.topic));
  return all.filter(
    ({ topic, low, high, lastMs }) =>
      low < high || lastMs >= newestMs || topic.partitions.length > 1 || given?.offsets.has(tagOf(topic)),
  );
}

/** This logger must have the records up to the cursor's offsets, and know the commits of the named topics. */
async function requireAllReached(scope: Scope, given: Positions | null): Promise<void> {
  const { topics } = scope;
  const listed =
    given === null ? [] : await filterInTurns(topics, (topic) => given.offsets.has(tagOf(topic)));
  for (const topic of listed)
    await requireReached(topic, given?.offsets.get(tagOf(topic)) ?? []).catch(unlessVanished(scope, topic));
  const named = await filterInTurns(topics, (topic) => topic === topics[0] || !mayVanish(scope, topic));
  for (const topic of named) await requireReached(topic, []).catch(unlessVanished(scope, topic));
}

async function requireReached(topic: ServedTopic, offsets: readonly number[]): Promise<void> {
  for (const [index, offset] of offsets.entries()) await topic.partitions[index]?.requireReached(offset);
  topic.partition(0).requireCurrentCommit();
  if (offsets.length > topic.partitions.length)
    throw new LoggerError(
      'not-ready',
      'this logger does not know all partitions of the cursor yet; retry the request',
    );
}
