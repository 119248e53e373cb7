// Decides how a page of a search ends: whether it is complete or partial, and the stage of its cursor. Hints say what is missing and what
// the user can do. The scenarios in test/fixtures/endings show each case.
import type { SearchHint, SearchProgress } from '../../../common/contract/search.ts';
import { grouped } from '../../../common/lib/text.ts';

export const INDEX_BEHIND =
  "This logger's index lacks many older records, so lines that state a time more than a minute after they were stored may be missing.";

const ADVICE =
  'Choose a shorter period, a namespace or a workload, or add a whole word, which the index finds without reading lines.';

/**
 * The state that a cursor carries from page to page. Only a search by time leaves `exact`, and it never returns there.
 *
 *   exact   The search waits for all records that could precede a row, unless its time runs out.
 *   early   The index was behind, and a page sent rows before the older records were read. The cursor may have skipped matches, so later
 *           pages do not wait for those records either.
 *   ended   As `early`, and the last page found that no row is left.
 */
export type Stage = 'exact' | 'early' | 'ended';

/** What the search has read for this page. */
export interface PageFacts {
  readonly rows: 'some' | 'none-yet' | 'none-left';
  /** See `Slice` for these three. */
  readonly mayHaveSkipped: boolean;
  readonly isIndexBehind: boolean;
  readonly reachedLogMs: number | undefined;
}

/** What the route knows in addition. */
export interface RequestFacts {
  readonly progress: Pick<SearchProgress, 'searched' | 'total'>;
  /** Whether the scope lacks topics. The gap is `repeated` on a page of rows that continues a cursor. */
  readonly gap: 'none' | 'first' | 'repeated';
  /** The deadline stopped the search, and this response does not cover the records that it has left out. */
  readonly hasTimedOut: boolean;
}

export interface Coverage {
  readonly complete: boolean;
  /** Matches may be missing that the cursor does not lead to. Released clients end a search by time at such a page if it is empty. */
  readonly partial: boolean;
  readonly hints: readonly SearchHint[];
}

/** The stage of the next cursor. `before` is that of the request's cursor. */
export function stageAfter(before: Stage, { rows, mayHaveSkipped, isIndexBehind }: PageFacts): Stage {
  if (before === 'exact') return mayHaveSkipped && isIndexBehind ? 'early' : 'exact';
  return rows === 'none-left' ? 'ended' : 'early';
}

/** The end of a sentence, for a search of the newest records first. Empty if that time is not known. */
export function reachOf({ reachedLogMs }: Pick<PageFacts, 'reachedLogMs'>): string {
  const time = new Date(reachedLogMs ?? Number.NaN);
  return Number.isNaN(time.getTime()) ? '' : `, back to those stored at ${time.toISOString()}`;
}

function timeLimitHint(facts: PageFacts & RequestFacts): SearchHint {
  const { searched, total } = facts.progress;
  const detail = `Time ran out after ${grouped(searched)} of ${grouped(total)} records${reachOf(facts)}. ${ADVICE}`;
  return { code: 'time-limit', detail };
}

/** For a ranking whose time ran out after it had read `rows` of its rows. */
export function withUnreadRows({ hints }: Coverage, rows: number): Coverage {
  const detail = `Time ran out after reading the best ${grouped(rows)} rows. Ask for fewer rows, or allow more time.`;
  return { complete: false, partial: true, hints: [...hints, { code: 'time-limit', detail }] };
}

/** `before` is the stage of the request's cursor. */
export function coverageOf(before: Stage, facts: PageFacts & RequestFacts): Coverage {
  const { rows, progress, gap, hasTimedOut } = facts;
  // An empty page on the way is not partial, because clients would stop there.
  const staysPartial = before !== 'exact' && rows !== 'none-yet';
  const lacksRecords = facts.mayHaveSkipped || hasTimedOut || staysPartial;
  const hints: SearchHint[] = [];
  if (staysPartial || (lacksRecords && facts.isIndexBehind))
    hints.push({ code: 'index-behind', detail: INDEX_BEHIND });
  if (hasTimedOut) hints.push(timeLimitHint(facts));
  const hasReadAll = progress.searched === progress.total && !lacksRecords;
  // Clients follow cursors until a page is complete. So a lasting gap or skip is first reported as incomplete, and then ends the search
  // with a page that is both complete and partial.
  const endsAgain = before === 'ended' && rows === 'none-left';
  const complete = endsAgain || (hasReadAll && gap !== 'first');
  return { complete, partial: lacksRecords || gap !== 'none', hints };
}
