// The rows with the highest or lowest values of a column. Each response of a long search has the best rows so far, and replaces the one
// before. It has the members of RowSearch, so the Logs view runs either.

import type { SearchHint, SearchProgress } from '../../../common/contract/search.ts';
import { inOrder } from '../../../common/display/line.ts';
import { isFinal, Refused, sleep } from '../api.ts';
import { count } from '../format.ts';
import { isAboutCoverage, isCaveat } from './coverage.ts';
import type { Ranked, Row, Scope } from './requests.ts';
import { findRanked, slim } from './requests.ts';
import type { Listener } from './row-search.ts';

const RETRY_MS = 2000;

export class RankedSearch {
  readonly #scope: () => Scope;
  rows: readonly Row[] = [];
  /** How many rows are wanted. */
  left: number;
  /** False once all matches have been compared. */
  hasMore = true;
  /** A sorted list is never live. */
  follow = undefined;
  progress: SearchProgress | undefined;
  /** Why better rows may be missing. */
  missing = '';
  hints: readonly SearchHint[] = [];
  /** What the rows are, once that is known. */
  summary = '';

  constructor(scope: () => Scope, limit: number) {
    this.#scope = scope;
    this.left = limit;
  }

  /** As `RowSearch.run`. */
  async run({ signal, onOpen, onConnection }: Listener) {
    const onPart = (part: Ranked) => {
      signal.throwIfAborted();
      this.rows = part.rows.map(slim);
      this.progress = part;
      onConnection('');
    };
    for (;;) {
      try {
        const found = await findRanked(this.#scope(), { limit: this.left, signal, onOpen, onPart });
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

  #settle({ complete, matches, measured, hints = [], error }: Ranked) {
    const { order, sort } = this.#scope();
    this.hasMore = !complete;
    const reason = error ?? hints.find((hint) => !isCaveat(hint));
    this.missing = complete ? '' : (reason?.detail ?? 'not all records were compared');
    this.hints = hints.filter((hint) => hint.detail !== this.missing && !isAboutCoverage(hint));
    if (measured > 0) this.summary = `The ${count(this.rows.length)} ${order} of ${count(measured)} values`;
    else if (matches > 0) this.summary = `No match has a number in ${inOrder(sort)}`;
  }
}
