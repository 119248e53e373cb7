// Puts the questions of one request to the search thread, within the limits of a search.
import { LoggerError } from '../../../common/errors.ts';
import {
  type Answers,
  type Hit,
  type LogqlRequest,
  mayMatchNamespace,
  type Period,
  type Positions,
} from '../../../pod-logs/search/index.ts';
import type { ApiContext } from '../context.ts';
import { throwIfRevoked } from '../reading/readers.ts';
import { INDEX_BEHIND, reachOf } from '../search/coverage.ts';
import { DEADLINES } from '../search/deadlines.ts';
import { deletionHints, deletionsIn } from '../search/deletions.ts';
import { SearchRun } from '../search/run.ts';
import type { Scope } from '../search/scope.ts';
import { withSharedLines } from '../search/shared-lines.ts';
import { msOf, NANOS_PER_MS, type Span } from './parameters.ts';

export type Entries = Extract<LogqlRequest, { kind: 'entries' }>;

/** The entries of an answer are held until it is whole, because its status comes first. */
const ENTRIES_CHARS_MAX = 4 * 1024 * 1024;
const LONG_LIMIT = 'limit on long searches';

export const periodOf = ({ startNs, endNs }: Pick<Entries, 'startNs' | 'endNs'> | Span): Period => ({
  sinceMs: msOf(startNs),
  untilMs: endNs === null ? Number.POSITIVE_INFINITY : msOf(endNs + NANOS_PER_MS - 1n),
});

const nanosOf = ({ members }: Hit): bigint => BigInt(JSON.parse(members.split('\n')[1] as string)[0]);

/** The JSON of a list of streams. Each has its entries in the order of the hits. */
export function streamsJsonOf(hits: readonly Pick<Hit, 'members'>[]): string {
  const parts = hits.map(({ members }) => members.split('\n') as [string, string]);
  const streams = Array.from(
    Map.groupBy(parts, ([stream]) => stream),
    ([stream, entries]) => `{"stream":${stream},"values":[${entries.map(([, entry]) => entry).join()}]}`,
  );
  return `[${streams.join()}]`;
}

export class LokiQueries {
  readonly #context: ApiContext;
  #scope: Scope;
  #needsAllTopics = false;
  readonly #left: AbortSignal;
  /** By `performance.now()`: see `DEADLINES.loki`. */
  readonly #endMs: number;
  readonly #failAtMs: number;
  readonly #hurryAtMs: number;
  readonly #emptyAtMs: number;
  /** Why the answer is not whole. Grafana shows them. */
  readonly warnings: string[] = [];

  constructor(context: ApiContext, scope: Scope, left: AbortSignal, startMs = performance.now()) {
    this.#context = context;
    this.#scope = scope;
    this.#left = left;
    if (scope.gap !== null) this.warnings.push(scope.gap.message);
    const { indexWaitMs, emptyIndexWaitMs, stopMs, failMs } = DEADLINES.loki(context.bounds);
    this.#hurryAtMs = startMs + indexWaitMs;
    this.#emptyAtMs = startMs + emptyIndexWaitMs;
    this.#endMs = startMs + stopMs;
    this.#failAtMs = startMs + failMs;
  }

  async begin(
    logqlRequest: LogqlRequest,
    period: Period,
    isBackward = true,
    positions: Positions | null = null,
  ): Promise<SearchRun> {
    if (positions === null && this.#scope.gap === null) {
      this.#scope = await withSharedLines(this.#scope, period, this.#context.searches);
      if (this.#needsAllTopics) this.requireAllTopics();
      if (this.#scope.gap !== null) this.warnings.push(this.#scope.gap.message);
    }
    const request = {
      query: '',
      output: { kind: 'logql', logqlRequest },
      ...period,
      isBackward,
      positions,
      timeoutMs: this.#endMs - performance.now(),
      // Only a tail has positions. Its handshake must not wait for older records.
      indexWaitMs: positions === null ? this.#hurryAtMs - performance.now() : 0,
      overtimeAtMs: this.#endMs,
    } as const;
    return await SearchRun.begin(this.#context.searches, this.#scope, request);
  }

  async slice(run: SearchRun, isLate = false): Promise<Hit[]> {
    const hits: Hit[] = [];
    for await (const hit of run.slice(this.#left, isLate)) hits.push(hit);
    throwIfRevoked(this.#left);
    // If the client has left instead, nobody reads this.
    if (this.#left.aborted) throw new LoggerError('shutting-down');
    if (run.mayHaveSkipped) this.#warnOfIndex();
    return hits;
  }

  #warnOfIndex(): void {
    if (!this.warnings.includes(INDEX_BEHIND)) this.warnings.push(INDEX_BEHIND);
  }

  async #warnOfDeletions(request: LogqlRequest, sinceMs: number): Promise<void> {
    const query = request.kind === 'samples' ? request.metric : request.log;
    const admits = (namespace: string): boolean => mayMatchNamespace(query, namespace);
    const deletions = await deletionsIn(this.#context.searches, this.#scope, sinceMs, admits, this.#left);
    throwIfRevoked(this.#left);
    this.warnings.push(...deletionHints(deletions).map(({ detail }) => detail));
  }

  /** Null if the search gets no place among the long ones, but has a part of an answer to give. */
  async #sliceUnlessRefused(run: SearchRun, hasPart: boolean): Promise<Hit[] | null> {
    try {
      return await this.slice(run);
    } catch (error) {
      if (hasPart && error instanceof LoggerError && error.code === 'too-many-requests') return null;
      throw error;
    }
  }

  /** Grafana's alerts ignore warnings, and a tail has no place for one. */
  requireAllTopics(): void {
    this.#needsAllTopics = true;
    if (this.#scope.gap !== null) throw this.#scope.gap;
  }

  #isLate(mayEndEarly: boolean): boolean {
    return performance.now() >= (mayEndEarly ? this.#endMs : this.#failAtMs);
  }

  #timeout(run: SearchRun): LoggerError {
    const reach = reachOf(run);
    const covered = reach === '' ? '' : `. It has read the newest lines${reach}`;
    const seconds = this.#context.bounds.lokiQueryMs / 1000;
    return new LoggerError(
      'query-timeout',
      `the query did not finish in ${seconds} s: select fewer lines or a shorter time range${covered}`,
    );
  }

  /** Samples are whole, or there are none: a partial count would silence an alert. Lists of labels and fields may end early. */
  async answer<Kind extends keyof Answers>(
    logqlRequest: Extract<LogqlRequest, { kind: Kind }>,
    period: Period,
    mayEndEarly = false,
  ): Promise<Answers[Kind]> {
    using run = await this.begin(logqlRequest, period);
    await this.slice(run);
    let isRefused = false;
    while (!run.isDone && !this.#isLate(mayEndEarly) && !isRefused)
      isRefused = (await this.#sliceUnlessRefused(run, mayEndEarly)) === null;
    if (!run.isDone && !mayEndEarly) throw this.#timeout(run);
    const limit = isRefused ? LONG_LIMIT : 'time limit';
    if (!run.isDone) this.warnings.push(`The ${limit} was reached: this list covers only the newest lines.`);
    while (!run.isDone) await this.slice(run, true);
    await this.#warnOfDeletions(logqlRequest, period.sinceMs);
    return (await run.aggregation()) as Answers[Kind];
  }

  /** As `entries`, with a warning if they reach into a deleted period. */
  async storedEntries(logqlRequest: Entries, isBackward: boolean): Promise<Hit[]> {
    const hits = await this.entries(logqlRequest, isBackward);
    const last = isBackward && hits.length === logqlRequest.limit ? hits.at(-1) : undefined;
    await this.#warnOfDeletions(logqlRequest, msOf(last ? nanosOf(last) : logqlRequest.startNs));
    return hits;
  }

  /** The first ones in the order. They may be fewer than the limit, with a warning. */
  async entries(
    logqlRequest: Entries,
    isBackward: boolean,
    positions: Positions | null = null,
    maxChars = ENTRIES_CHARS_MAX,
  ): Promise<Hit[]> {
    using run = await this.begin(logqlRequest, periodOf(logqlRequest), isBackward, positions);
    const hits: Hit[] = [];
    let chars = 0;
    // A query that has found nothing in the usual time gets the longer one, also for its further lines.
    let isExtended = false;
    do {
      const found = await this.#sliceUnlessRefused(run, hits.length > 0);
      if (found === null) return this.#cut(hits, `the ${LONG_LIMIT}`);
      for (const hit of found) {
        chars += hit.members.length;
        if (chars > maxChars && hits.length > 0) return this.#cut(hits, 'the response size limit');
        hits.push(hit);
      }
      if (
        run.hasReadRecent &&
        (run.mayHaveSkipped || positions !== null || performance.now() >= this.#emptyAtMs)
      ) {
        this.#warnOfIndex();
        return hits;
      }
      isExtended ||= hits.length === 0 && this.#isLate(true);
    } while (!run.isDone && !this.#isLate(!isExtended));
    if (run.isDone) return hits;
    if (hits.length === 0) throw this.#timeout(run);
    return this.#cut(hits, 'the time limit');
  }

  #cut(hits: Hit[], limit: string): Hit[] {
    this.warnings.push(`Only the first ${hits.length} lines are shown, because ${limit} was reached.`);
    return hits;
  }
}
