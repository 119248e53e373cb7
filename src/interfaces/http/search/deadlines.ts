// The time limits of each type of search request, in milliseconds after its start. `timeoutMs` is the request's parameter `timeout`.
//
//   stopMs        No further slice begins. A slice that is under way is waited for.
//   abortMs       The response no longer waits for the slice that is under way.
//   lateMs        The next slice stops looking, and returns the rows that it has.
//   indexWaitMs   While the index is behind, rows may come before the older records are read. By default this is `timeoutMs`.
import type { Bounds } from '../bounds.ts';

type Limits = Pick<Bounds, 'searchMs' | 'lokiQueryMs'>;

export const DEADLINES = {
  /** `abortMs` applies once the cursor has moved, so that each page advances. `lateMs` applies until then, to a search by time. */
  rows: (timeoutMs: number, { searchMs }: Limits) => ({ abortMs: timeoutMs, lateMs: searchMs }),
  /** The last slice is waited for if possible, so that the numbers belong to the progress. */
  aggregation: (timeoutMs: number, { searchMs }: Limits) => ({ stopMs: timeoutMs, abortMs: searchMs }),
  /** For the rows of a ranking, which are read after its last slice. They get this time beyond that slice and beyond the timeout. */
  rankedRows: { overtimeMs: 1000 },
  context: (timeoutMs: number) => ({ lateMs: timeoutMs }),
  /** This search ends by itself at its timeout, unless a step waits for the bucket. Its time counts from when the thread has opened it. */
  trouble: (timeoutMs: number) => ({ abortMs: timeoutMs + 1000 }),
  /** The work for hints is bounded. This limits the wait for them on a busy logger. */
  hints: { abortMs: 8000 },
  sharedLines: { abortMs: 5000 },
  /** The wait for the oldest lines of all searched topics. After `stopMs`, only a read from the volume that is under way is waited for. */
  deletions: { stopMs: 1000, abortMs: 8000 },
  oldestLine: { abortMs: 8000 },
  loki: ({ searchMs, lokiQueryMs }: Limits) => ({
    /** Grafana shows nothing before the whole response, so recent lines and lists wait only briefly. */
    indexWaitMs: 2000,
    /** For a query without a line: well before the 30 s after which Grafana gives up by default. */
    emptyIndexWaitMs: searchMs / 2,
    /** The further wait for access reviews, if the query names no tenant. */
    reviewsMs: searchMs / 3,
    /** For a query that has a part of a response. */
    stopMs: searchMs,
    /** Any other query fails then. */
    failMs: lokiQueryMs,
  }),
} as const;
