// The rows with the highest or lowest values of a column. Each response of a long search has the best rows so far, and replaces the one
// before. It has the members of RowSearch, so the Logs view runs either.

import { inOrder } from '../display/line.js';
import { isFinal, Refused } from './api.js';
import { isAboutCoverage, isCaveat } from './coverage.js';
import { sleep } from './dom.js';
import { count } from './format.js';
import { findRanked, slim } from './search.js';

/** @import { SearchHint, SearchProgress } from '../contract/search.ts' */
/** @import { Ranked, Row } from './search.js' */

const RETRY_MS = 2000;

export class RankedSearch {
  #view;
  /** @type {readonly Row[]} */
  rows = [];
  /** How many rows are wanted. */
  left;
  /** False once all matches have been compared. */
  hasMore = true;
  /** A sorted list is never live. */
  follow = undefined;
  /** @type {SearchProgress | undefined} */
  progress;
  /** Why better rows may be missing. */
  missing = '';
  /** @type {readonly SearchHint[]} */
  hints = [];
  /** What the rows are, once that is known. */
  summary = '';

  /** @param {import('./view.js').View} view @param {number} limit */
  constructor(view, limit) {
    this.#view = view;
    this.left = limit;
  }

  /** As `RowSearch.run`. @param {import('./row-search.js').Listener} listener */
  async run({ signal, onConnection }) {
    const onPart = (/** @type {Ranked} */ part) => {
      signal.throwIfAborted();
      this.rows = part.rows.map(slim);
      this.progress = part;
      onConnection('');
    };
    for (;;) {
      try {
        const found = await findRanked(this.#view, { limit: this.left, signal, onPart });
        onPart(found);
        this.#settle(found);
        return '';
      } catch (error) {
        if (signal.aborted || isFinal(error)) throw error;
        onConnection(error instanceof Refused ? error.message : 'Not connected');
      }
      await sleep(RETRY_MS);
    }
  }

  /** @param {Ranked} found */
  #settle({ complete, matches, measured, hints = [], error }) {
    const { order, sort } = this.#view;
    this.hasMore = !complete;
    const reason = error ?? hints.find((hint) => !isCaveat(hint));
    this.missing = complete ? '' : (reason?.detail ?? 'not all records were compared');
    this.hints = hints.filter((hint) => hint.detail !== this.missing && !isAboutCoverage(hint));
    if (measured > 0) this.summary = `The ${count(this.rows.length)} ${order} of ${count(measured)} values`;
    else if (matches > 0) this.summary = `No match has a number in ${inOrder(sort)}`;
  }
}
