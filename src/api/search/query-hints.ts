// Runs the small searches that explain why a query finds nothing, or misses related lines.
import type { SearchHint } from '../../contract/search.ts';
import { mapInTurns } from '../../lib/turns.ts';
import { namesException } from '../../search/index.ts';
import { LISTED_MAX } from './extents.ts';
import type { ParsedSearch } from './request.ts';
import { type Searcher, SearchRun } from './run.ts';
import type { Scope } from './scope.ts';

/** Hints are an aid: if `signal` aborts or their search fails, there are fewer or none. */
export async function hintsOf(
  searches: Searcher,
  scope: Scope,
  parsed: ParsedSearch,
  isEmpty: boolean,
  signal: AbortSignal,
): Promise<{ readonly hints?: readonly SearchHint[] }> {
  // Only a search for the level error or for an exception needs a hint beside its matches.
  if (!isEmpty && !namesException(parsed.query) && !/level ?[:=] ?(?:"?error|\()/i.test(parsed.query))
    return {};
  // After a cursor, earlier pages may have had matches.
  if (parsed.query === '' || parsed.positions !== null || parsed.timeoutMs === 0 || signal.aborted) return {};
  try {
    // Hints look at few records, but would open every topic.
    const timed = await mapInTurns(scope.topics, (topic) => ({
      topic,
      lastMs: topic.partition(0).lastLogMs,
    }));
    timed.sort((one, other) => other.lastMs - one.lastMs);
    const topics = timed.slice(0, LISTED_MAX).map(({ topic }) => topic);
    using run = await SearchRun.begin(
      searches,
      { ...scope, topics },
      {
        ...parsed,
        output: { kind: 'hints', isEmpty, sinceMs: parsed.sinceMs, untilMs: parsed.untilMs },
        isBackward: true,
        isContinued: false,
        sinceMs: 0,
        untilMs: Number.POSITIVE_INFINITY,
      },
    );
    await run.advance(signal);
    const { hints } = (await run.aggregation()) as { hints: readonly SearchHint[] };
    return hints.length === 0 ? {} : { hints };
  } catch {
    return {};
  }
}
