// The hints that say which records an answer does not cover. They explain an incomplete list or chart, and not the query.

/** @import { SearchHint } from '../contract/search.ts' */

/** @param {SearchHint} hint */
export const isAboutCoverage = ({ code }) => code === 'index-behind' || code === 'time-limit';

/** Empty if there is no such hint, as from an older logger. @param {readonly SearchHint[]} hints */
export const coverageOf = (hints = []) =>
  hints
    .filter(isAboutCoverage)
    .map(({ detail }) => detail)
    .join(' ');
