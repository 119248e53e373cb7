// Runs the users' searches beside the trouble list. A search that has failed or was slow runs in a second queue, where it delays no other.
import { ClientError } from '../../client/index.ts';
import { messageOf } from '../../common/errors.ts';
import { bit } from '../../common/lib/metrics.ts';
import type { Journal } from './journal.ts';
import { type Matches, SEARCH_TIMEOUT_MS } from './matches.ts';
import type { SenderMetrics } from './metrics.ts';
import type { SearchAlerts } from './search-alerts.ts';

/** A logger runs up to 16 searches at a time. */
const AT_ONCE = { usual: 4, suspect: 1 } as const;
/** A search that fails so many times in a row, while the trouble list works, gets an alert. */
const FAILURES_MIN = 4;
const SLOW_MS = SEARCH_TIMEOUT_MS / 2;

interface Entry {
  readonly matches: Matches;
  /** It waits in a queue, or runs. */
  isBusy: boolean;
  isSuspect: boolean;
  failures: number;
  /** No run has covered the lines that were stored from then on. */
  unsearchedMs: number;
}

/** Runs up to `limit` tasks at a time, in their order. */
function queueOf(limit: number): (task: () => Promise<void>) => Promise<void> {
  const waiting: (() => void)[] = [];
  let running = 0;
  return async (task) => {
    if (running < limit) running += 1;
    else await new Promise<void>((start) => waiting.push(start));
    try {
      await task();
    } finally {
      const next = waiting.shift();
      if (next === undefined) running -= 1;
      next?.();
    }
  };
}

export class Searches {
  readonly #entries: readonly Entry[];
  readonly #alerts: SearchAlerts;
  readonly #journal: Journal;
  readonly #metrics: SenderMetrics;
  readonly #usual = queueOf(AT_ONCE.usual);
  readonly #suspect = queueOf(AT_ONCE.suspect);
  /** While the trouble list fails too, the fault is not that of a search. */
  loggersWork = true;

  constructor(all: readonly Matches[], alerts: SearchAlerts, journal: Journal, metrics: SenderMetrics) {
    const idle = { isBusy: false, isSuspect: false, failures: 0, unsearchedMs: Date.now() };
    this.#entries = all.map((matches) => ({ matches, ...idle }));
    this.#alerts = alerts;
    this.#journal = journal;
    this.#metrics = metrics;
  }

  /** Starts each search whose last run has ended. Gives one promise for each queue that has new work. They never reject. */
  start(): Promise<unknown>[] {
    const idle = this.#entries.filter(({ isBusy }) => !isBusy);
    for (const entry of idle) entry.isBusy = true;
    return Array.from(
      Map.groupBy(idle, ({ isSuspect }) => (isSuspect ? this.#suspect : this.#usual)),
      ([queue, entries]) => Promise.all(entries.map((entry) => queue(() => this.#run(entry)))),
    );
  }

  async #run(entry: Entry): Promise<void> {
    const { matches } = entry;
    const { search } = matches;
    const startMs = performance.now();
    const nowMs = Date.now();
    let problem: string | null;
    let state = 'works';
    try {
      const found = await matches.find(nowMs, entry.unsearchedMs);
      if (found.matches.length === 0 && this.#alerts.hasAlerts(search)) await matches.requireReadable();
      const { unknownFields = [] } = found;
      this.#metrics.searchUnknownFields.labels(search.name).set(unknownFields.length);
      if (unknownFields.length > 0)
        state = `runs, but may never match as intended. ${unknownFields.join(' ')}`;
      problem = found.gap;
      if (problem === null && !found.isPending) entry.unsearchedMs = nowMs;
      entry.failures = problem === null ? 0 : entry.failures + 1;
      this.#alerts.update(search, found, entry.failures >= FAILURES_MIN ? problem : null, Date.now());
    } catch (error) {
      problem = messageOf(error);
      const code = error instanceof ClientError ? error.code : 'no-answer';
      const isOwnFault = code === 'invalid-query' || code === 'query-too-costly';
      if (isOwnFault || this.loggersWork) entry.failures += 1;
      // Only the message about an invalid query is sure to quote no log text.
      const reason = code === 'invalid-query' ? problem : code;
      this.#alerts.hold(search, isOwnFault || entry.failures >= FAILURES_MIN ? reason : null, Date.now());
    }
    // A search that fails by its own fault must not get ever more lines to search.
    if (entry.failures >= FAILURES_MIN) entry.unsearchedMs = nowMs;
    entry.isSuspect = entry.failures > 0 || (this.loggersWork && performance.now() - startMs > SLOW_MS);
    entry.isBusy = false;
    this.#metrics.searchWorking.labels(search.name).set(bit(problem === null));
    const text =
      problem === null ? state : `has no complete result, so its alerts are not resolved: ${problem}`;
    this.#journal.note(`search ${search.name}`, `The search ${search.name} ${text}`);
  }
}
