// The hints that say which records an answer does not cover. They explain an incomplete list or chart, and not the query.
import { moment } from './format.js';

/** @import { SearchHint, SearchProgress } from '../contract/search.ts' */

/** @param {SearchHint} hint */
export const isAboutCoverage = ({ code }) => code === 'index-behind' || code === 'time-limit';

/** These qualify a complete answer, so every view shows them, also beside matches. @param {SearchHint} hint */
export const isCaveat = ({ code }) => ['deleted-period', 'unknown-field', 'not-compared'].includes(code);

/** The time before which lines of the period may have been deleted. @param {readonly SearchHint[]} hints */
export const deletedBefore = (hints = []) => hints.find(({ code }) => code === 'deleted-period')?.time;

/** What a complete answer without matches means. @param {readonly SearchHint[]} [hints] */
export const noMatchText = (hints) =>
  deletedBefore(hints) === undefined
    ? 'No record matches.'
    : 'Lines in this time range may have been deleted. None of the remaining records matches.';

/** Empty if there is no such hint. @param {readonly SearchHint[]} hints */
export const coverageOf = (hints = []) =>
  hints
    .filter(isAboutCoverage)
    .map(({ detail }) => detail)
    .join(' ');

/**
 * Such as "back to 14:02:03". The share of the records is only for an answer without a time, since it includes those outside the period.
 * @param {SearchProgress} progress
 */
export const reachOf = ({ searched, total, reachedTime }, isForward = false) =>
  reachedTime === undefined
    ? `${Math.floor((100 * searched) / Math.max(1, total))} %`
    : `${isForward ? 'up' : 'back'} to ${moment(reachedTime)}`;

/** Why numbers are incomplete. @param {SearchProgress & { cursor?: string, hints?: readonly SearchHint[] }} answer */
export const shortfallOf = (answer) =>
  answer.cursor === undefined ? coverageOf(answer.hints) : `counted ${reachOf(answer)}`;

/** The same as a sentence below a table. @param {Parameters<typeof shortfallOf>[0]} answer */
export const shortfallNote = (answer) =>
  answer.cursor === undefined
    ? 'Some records were not counted: the search timed out, or some topics could not be searched.'
    : `These numbers are incomplete: ${shortfallOf(answer)}.`;
