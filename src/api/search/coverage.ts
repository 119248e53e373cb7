// Decides whether an answer is complete, from what its search has read. If not, hints say what is missing and what the user can do.
import type { SearchHint } from '../../contract/search.ts';
import { grouped } from '../../lib/text.ts';
import type { SearchRun } from './run.ts';

export const INDEX_BEHIND =
  "This logger's index lacks many older records, so lines that state a time more than a minute after they were stored may be missing.";

const ADVICE =
  'Choose a shorter period, a namespace or a workload, or add a whole word, which the index finds without reading lines.';

/** The end of a sentence, for a search of the newest records first. Empty if that time is not known. */
export function reachOf({ reachedLogMs }: Pick<SearchRun, 'reachedLogMs'>): string {
  const time = new Date(reachedLogMs ?? Number.NaN);
  return Number.isNaN(time.getTime()) ? '' : `, back to those stored at ${time.toISOString()}`;
}

interface Ending {
  /** The scope has a gap. */
  readonly lacksTopics: boolean;
  /** The search was stopped, and no cursor leads to the rest. */
  readonly hasTimedOut: boolean;
  /** The request had a cursor. */
  readonly isContinued?: boolean;
}

export interface Coverage {
  readonly complete: boolean;
  /** Matches may be missing that the cursor does not lead to. Released clients end a search by time at such a page if it is empty. */
  readonly partial: boolean;
  readonly hints: readonly SearchHint[];
}

export function coverageOf(
  run: SearchRun,
  { lacksTopics, hasTimedOut, isContinued = false }: Ending,
): Coverage {
  // Not an empty page on the way, at which clients would stop.
  const staysPartial = run.followsEarlyPage && (run.hasHits || run.hasEndedEarly);
  const lacksRecords = run.mayHaveSkipped || hasTimedOut || staysPartial;
  const hints: SearchHint[] = [];
  if (staysPartial || (lacksRecords && run.isIndexBehind))
    hints.push({ code: 'index-behind', detail: INDEX_BEHIND });
  if (hasTimedOut) {
    const { searched, total } = run.progress;
    const detail = `Time ran out after ${grouped(searched)} of ${grouped(total)} records${reachOf(run)}. ${ADVICE}`;
    hints.push({ code: 'time-limit', detail });
  }
  // Clients follow cursors until an answer is complete, so a gap that lasts must let the next answer end.
  const complete = run.hasEndedAgain || (run.isComplete && !lacksRecords && (!lacksTopics || isContinued));
  return { complete, partial: lacksRecords || lacksTopics, hints };
}
