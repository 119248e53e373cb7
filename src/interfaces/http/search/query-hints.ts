// Runs the small searches that explain why a query finds nothing or misses related lines, and that check the fields of a request.
import { type SearchHint, SOURCE_NAMES } from '../../../common/contract/search.ts';
import { mapInTurns } from '../../../common/lib/turns.ts';
import {
  type Aggregation,
  namesException,
  type Output,
  type OutputOf,
} from '../../../pod-logs/search/index.ts';
import { LISTED_MAX } from './extents.ts';
import type { ParsedSearch } from './request.ts';
import { type Searcher, SearchRun } from './run.ts';
import type { Scope } from './scope.ts';

const KNOWN_NAMES: readonly string[] = ['level', 'message', '_pattern', ...SOURCE_NAMES];

/** What a search has found. */
interface Outcome {
  readonly isEmpty: boolean;
  /** See `Slice`. */
  readonly hasDoubts: boolean;
  /** That of an aggregation. */
  readonly answer?: Aggregation;
}

/** Only the search thread parses queries, so this errs towards true. */
const mayMissRelatedLines = (query: string): boolean =>
  namesException(query) || /level ?[:=] ?(?:"?error|\()/i.test(query);

/** What a result with matches leaves to be checked. A field of which it has a value needs no search. */
function doubtsOf(output: Output, answer: Aggregation): Pick<OutputOf<'hints'>, 'unseen' | 'share'> {
  if (output.kind === 'counts' && output.by && 'series' in answer && answer.series?.length === 0)
    return { unseen: [output.by.field] };
  if (output.kind === 'values' && 'values' in answer && answer.values.length === 0)
    return { unseen: [output.field] };
  if (output.kind === 'ranking' && 'measured' in answer && answer.measured === 0)
    return { unseen: [output.field] };
  if (output.kind !== 'stats' || !('groupCount' in answer)) return {};
  const { groups } = answer;
  const unseen = output.by.filter((_, at) => groups.every(({ by }) => by[at] === null));
  if (output.field !== null && groups.every(({ measured }) => !measured)) unseen.push(output.field);
  if (output.distinct !== undefined && groups.every(({ distinct }) => !distinct))
    unseen.push(output.distinct);
  const isUnseen = groups.every(({ share }) => share === undefined);
  return { unseen, share: output.share === undefined ? undefined : { query: output.share, isUnseen } };
}

/** Hints are an aid: if `signal` aborts or their search fails, there are fewer or none. */
export async function hintsOf(
  searches: Searcher,
  scope: Scope,
  parsed: ParsedSearch,
  { isEmpty, hasDoubts, answer }: Outcome,
  signal: AbortSignal,
): Promise<{ readonly hints?: readonly SearchHint[] }> {
  const doubts = isEmpty || answer === undefined ? {} : doubtsOf(parsed.output, answer);
  const isNeeded = isEmpty
    ? parsed.query !== ''
    : hasDoubts ||
      doubts.unseen?.some((name) => !KNOWN_NAMES.includes(name)) ||
      mayMissRelatedLines(parsed.query);
  // The records that were stored lately are too few to judge the query.
  if (!isNeeded || parsed.storedSinceMs !== undefined) return {};
  // After a cursor, earlier pages may have had matches.
  if (parsed.positions !== null || parsed.timeoutMs === 0 || signal.aborted) return {};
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
        output: {
          kind: 'hints',
          isEmpty,
          hasDoubts,
          ...doubts,
          lacksTopics: topics.length < timed.length || scope.gap !== null,
          sinceMs: parsed.sinceMs,
          untilMs: parsed.untilMs,
        },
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
