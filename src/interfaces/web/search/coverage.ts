// The hints that say which records an answer does not cover. They explain an incomplete list or chart, and not the query.

import type { SearchHint, SearchProgress } from '../../../common/contract/search.ts';
import { moment } from '../format.ts';

export const isAboutCoverage = ({ code }: SearchHint) => code === 'index-behind' || code === 'time-limit';

/** These qualify a complete answer, so every view shows them, also beside matches. */
export const isCaveat = ({ code }: SearchHint) =>
  ['deleted-period', 'unknown-field', 'not-compared'].includes(code);

/** The time before which lines of the period may have been deleted. */
export const deletedBefore = (hints: readonly SearchHint[] = []) =>
  hints.find(({ code }) => code === 'deleted-period')?.time;

/** What a complete answer without matches means. */
export const noMatchText = (hints?: readonly SearchHint[]) =>
  deletedBefore(hints) === undefined
    ? 'No record matches.'
    : 'Lines in this time range may have been deleted. None of the remaining records matches.';

/** Empty if there is no such hint. */
export const coverageOf = (hints: readonly SearchHint[] = []) =>
  hints
    .filter(isAboutCoverage)
    .map(({ detail }) => detail)
    .join(' ');

/** Such as "back to 14:02:03". The share of the records is only for an answer without a time, since it includes those outside the period. */
export const reachOf = ({ searched, total, reachedTime }: SearchProgress, isForward = false) =>
  reachedTime === undefined
    ? `${Math.floor((100 * searched) / Math.max(1, total))} %`
    : `${isForward ? 'up' : 'back'} to ${moment(reachedTime)}`;

/** Why numbers are incomplete. */
export const shortfallOf = (answer: SearchProgress & { cursor?: string; hints?: readonly SearchHint[] }) =>
  answer.cursor === undefined ? coverageOf(answer.hints) : `counted ${reachOf(answer)}`;

/** The same as a sentence below a table. */
export const shortfallNote = (answer: Parameters<typeof shortfallOf>[0]) =>
  answer.cursor === undefined
    ? 'Some records were not counted: the search timed out, or some topics could not be searched.'
    : `These numbers are incomplete: ${shortfallOf(answer)}.`;
