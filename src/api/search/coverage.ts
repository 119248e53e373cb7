// Says which records an answer does not cover, and what the user can do about it.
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

type Hints = { readonly hints?: readonly SearchHint[] };

/** `found` are the hints about the query itself. */
export function withCoverageHints(found: Hints, run: SearchRun, hasTimedOut: boolean): Hints {
  const hints: SearchHint[] = [];
  if (run.skippedOffsets > 0) hints.push({ code: 'index-behind', detail: INDEX_BEHIND });
  if (hasTimedOut) {
    const { searched, total } = run.progress;
    const detail = `Time ran out after ${grouped(searched)} of ${grouped(total)} records${reachOf(run)}. ${ADVICE}`;
    hints.push({ code: 'time-limit', detail });
  }
  return { hints: [...hints, ...(found.hints ?? [])] };
}
