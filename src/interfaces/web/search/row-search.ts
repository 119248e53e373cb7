// The rows of one search, which may take many requests. A request that is cut off is repeated from its cursor, on any logger, and its
// rows replace those of the first attempt. So no row is missing or shown twice.

import type { SearchEnd, SearchHint, SearchProgress } from '../../../common/contract/search.ts';
import { isFinal, Refused, sleep } from '../api.ts';
import { coverageOf, isAboutCoverage, isCaveat } from './coverage.ts';
import type { Row, Scope } from './requests.ts';
import { findRows, slim } from './requests.ts';

export interface Listener {
  signal: AbortSignal;
  /** Gets the value for `storedUntil`, if the response has one. */
  onOpen: (storedUntil: string | null) => void;
  /** Empty once a logger answers. */
  onConnection: (problem: string) => void;
}

const ROWS_MAX = 1000;
/** A logger that rebuilds its index holds its rows back until the timeout. */
const FIRST_TIMEOUT = '2s';
const RETRY_MS = 2000;
const GAPS = ['shared-topic', 'access-unavailable'];

export class RowSearch {
  readonly #scope: () => Scope;
  /** The rows before the cursor. */
  #settled: readonly Row[] = [];
  /** The rows after it, from a request that has not ended. */
  #unsettled: readonly Row[] = [];
  #cursor: string | null = null;
  /** How many rows are still wanted. */
  left: number;
  hasMore = true;
  /** Where new records begin. */
  follow: string | undefined;
  progress: SearchProgress | undefined;
  /** Why matches may be missing before the cursor. Only a new search finds them. */
  missing = '';
  /** Those about the query. */
  hints: readonly SearchHint[] = [];
  /** Only a RankedSearch has one. */
  summary = '';

  constructor(scope: () => Scope, limit: number) {
    this.#scope = scope;
    this.left = limit;
  }

  /** Beyond `ROWS_MAX`, the first go. */
  get rows() {
    return [...this.#settled, ...this.#unsettled].slice(-ROWS_MAX);
  }

  /**
   * Searches until no more rows are wanted, or there are none. Resolves with the reason if it ends before that, and otherwise with an
   * empty text. Rejects if the search itself is refused, or `signal` aborts.
   */
  async run(listener: Listener) {
    while (this.hasMore && this.left > 0) {
      const from = this.#cursor;
      try {
        const { error, partial } = await this.#request(listener);
        if (error !== undefined) return error.detail;
        if (!this.hasMore || this.#cursor !== from) continue;
        // The same request would give up again. Without `partial`, its logger was stopping.
        if (partial) return this.missing;
      } catch (error) {
        if (listener.signal.aborted || (isFinal(error) && from === null)) throw error;
        if (isFinal(error)) return error.message;
        listener.onConnection(error instanceof Refused ? error.message : 'Not connected');
      }
      await sleep(RETRY_MS);
    }
    return '';
  }

  async #request({ signal, onOpen, onConnection }: Listener) {
    const rows: Row[] = [];
    const end = await findRows(this.#scope(), {
      limit: this.left,
      cursor: this.#cursor,
      timeout: this.#cursor === null ? FIRST_TIMEOUT : undefined,
      signal,
      onOpen,
      onRow: (row) => {
        rows.push(slim(row));
        if (rows.length > this.#unsettled.length) this.#unsettled = rows;
      },
      onProgress: (progress) => {
        this.progress = progress;
        onConnection('');
      },
    });
    signal.throwIfAborted();
    this.#unsettled = rows;
    this.#settle(end);
    return end;
  }

  #settle(end: SearchEnd) {
    const { cursor, follow, partial, searched, total, hints = [] } = end;
    const gap = hints.find(({ code }) => GAPS.includes(code));
    if (gap || partial) this.missing ||= gap?.detail ?? (coverageOf(hints) || 'it timed out');
    // Only the first answer has hints about the query.
    if (this.#cursor === null)
      this.hints = hints.filter((hint) => !GAPS.includes(hint.code) && !isAboutCoverage(hint));
    // A later one may be the first to meet a deleted period, or values that cannot be compared.
    const isNew = (hint: SearchHint) => this.hints.every(({ code }) => code !== hint.code);
    this.hints = [...this.hints, ...hints.filter(isCaveat).filter(isNew)];
    this.left -= this.#unsettled.length;
    this.#settled = this.rows;
    this.#unsettled = [];
    this.#cursor = cursor;
    // Topics that join later have no place in the cursor.
    this.hasMore = cursor !== null && !(gap && searched === total);
    this.follow ??= follow;
    this.progress = end;
  }
}
