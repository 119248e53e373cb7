// Finds the workloads whose lines have reached the threshold of a user's search.
import { ClientError, type FoundRecord, type LogClient, type SearchStats } from '../../client/index.ts';
import { deadlineSignal } from '../../common/lib/deadline.ts';
import type { Match, Search } from './alert.ts';
import { BUCKETS, burstOf, type Count, groupsIn, LOOKBACK_MS, STEP_MS, stepOf } from './counts.ts';
import { excerptOf } from './excerpt.ts';
import { LateLines } from './late-lines.ts';
import { remoteClusterOf, requireReadable } from './lists.ts';
import type { Selection } from './selection.ts';

export const WORKLOADS_MAX = 100;
/** The clock of a node may be ahead. */
const AHEAD_MS = 60_000;
/** Lines that are stored within this time are never searched as late ones. */
const DELAY_MS = 30_000;
export const SEARCH_TIMEOUT_MS = 10_000;
/** For finding the leader, and for the newest lines. */
const RUN_TIMEOUT_MS = 3 * SEARCH_TIMEOUT_MS;
/** So many workloads that already have a cause get a newer one in each run. */
const REFRESHES_MAX = 3;
/** A field may occur, or its last line may expire, at any time. */
const CHECK_MS = 5 * 60_000;

export interface Found {
  readonly matches: readonly Match[];
  /** Why a workload without a match may have reached the threshold, or null. */
  readonly gap: string | null;
  /** The next runs will examine more of a backlog. Like a gap, this ends no alert, but it is no failure. */
  readonly isPending?: boolean;
  /** A sentence for each field of the query that the loggers do not find. It may not have occurred yet, so this is no gap. */
  readonly unknownFields?: readonly string[];
}

function gapOf({ complete, exact, groups, groupCount }: SearchStats, atLeast: number): string | null {
  if (!complete) return `it does not finish within ${SEARCH_TIMEOUT_MS / 1000} s, or lacks topics`;
  // The largest groups come first.
  const isCut = groupCount > groups.length && (groups.at(-1)?.count ?? 0) >= atLeast;
  return isCut || !exact ? `it matches more than ${WORKLOADS_MAX} workloads` : null;
}

export class Matches {
  readonly search: Search;
  readonly #client: LogClient;
  readonly #selection: Selection;
  readonly #stop: AbortSignal;
  readonly #late: LateLines;
  /** Those of the last run, by their query. */
  #known = new Map<string, Match>();
  /** Null until the loggers have accepted the query. */
  #checkedMs: number | null = null;
  #unknownFields: readonly string[] = [];

  constructor(search: Search, client: LogClient, selection: Selection, stop: AbortSignal) {
    this.search = search;
    this.#client = client;
    this.#selection = selection;
    this.#stop = stop;
    this.#late = new LateLines(search.atLeast);
  }

  #queryWith(terms: readonly string[]): string {
    return [`(${this.search.query})`, ...this.#selection.searchTerms, ...terms].join(' AND ');
  }

  #common(signal: AbortSignal) {
    // On a logger that is cut off from the others, all matches would seem to end.
    return { topics: this.#selection.topics, linearizable: true, signal };
  }

  /** Sends the query alone, for a period without lines, so that an error or a hint is about the user's own terms. */
  async #check(nowMs: number, signal: AbortSignal): Promise<void> {
    const { query } = this.search;
    const { hints = [] } = await this.#client.searchStats({
      ...this.#common(signal),
      query,
      since: 0,
      until: 1,
    });
    this.#unknownFields = hints.filter(({ code }) => code === 'unknown-field').map(({ detail }) => detail);
    this.#checkedMs = nowMs;
  }

  async #count(lines: Parameters<Count>[0], signal: AbortSignal): ReturnType<Count> {
    const { atLeast } = this.search;
    const count = (terms: string[], fields: string[]) =>
      this.#client.searchStats({
        ...this.#common(signal),
        ...lines,
        query: this.#queryWith(terms),
        by: ['cluster', 'namespace', ...fields],
        limit: WORKLOADS_MAX,
        buckets: BUCKETS,
        timeoutMs: SEARCH_TIMEOUT_MS,
      });
    const all = await count([], ['workload']);
    const groups = groupsIn(all, ['workload']).filter(({ names }) => names.workload !== undefined);
    let gap = gapOf(all, atLeast);
    if (all.groups.some(({ by }) => !by[2])) {
      const others = await count(['NOT workload:*'], ['pod', 'service']);
      groups.push(...groupsIn(others, ['pod', 'service']));
      gap ??= gapOf(others, atLeast);
    }
    const selected = groups.filter(({ names }) => this.#selection.includes(names));
    return { groups: new Map(selected.map((one) => [`${one.terms}`, one])), stepMs: all.stepMs ?? 0, gap };
  }

  /** The lines that were stored from `unsearchedMs` on count even if that is long ago, as after an outage of the loggers. */
  async find(nowMs: number, unsearchedMs = nowMs): Promise<Found> {
    const signal = AbortSignal.any([this.#stop, deadlineSignal(RUN_TIMEOUT_MS)]);
    // With other terms around it, a query with an unbalanced quote or parenthesis could be valid, and mean something else.
    if (this.#checkedMs === null) await this.#check(nowMs, signal);
    const count: Count = (lines) => this.#count(lines, signal);
    const recentMs = stepOf(nowMs - LOOKBACK_MS);
    const recent = await count({ since: recentMs, until: nowMs + AHEAD_MS });
    const bursts = new Map(
      [...recent.groups]
        .map(([key, group]) => [key, burstOf(group, group.steps)] as const)
        .filter(([, burst]) => burst.count >= this.search.atLeast),
    );
    const storedSince = Math.min(recentMs + DELAY_MS, stepOf(unsearchedMs - AHEAD_MS));
    const late = await this.#late
      .addTo(bursts, { count, recent: recent.groups, nowMs, recentMs, storedSince })
      // The recent lines alert even if this fails. The message of an error may quote log text.
      .catch((error: unknown) => ({
        gap: `its search for late lines fails: ${error instanceof ClientError ? error.code : 'no-answer'}`,
      }));
    const reached = [...bursts.values()].map(({ terms, ...burst }) => ({
      ...burst,
      query: this.#queryWith(terms),
    }));
    const matches = await this.#withNewest(reached, signal);
    // The result stands even if this fails.
    if (nowMs - (this.#checkedMs ?? 0) >= CHECK_MS) await this.#check(nowMs, signal).catch(() => {});
    return { ...late, matches, gap: recent.gap ?? late.gap, unknownFields: this.#unknownFields };
  }

  /** Rejects if the token has lost its permission, which looks like a search without a match. */
  requireReadable(): Promise<void> {
    const signal = AbortSignal.any([this.#stop, deadlineSignal(RUN_TIMEOUT_MS)]);
    return requireReadable(this.#client, this.#selection.topics, signal);
  }

  async #withNewest(reached: readonly Match[], signal: AbortSignal): Promise<Match[]> {
    const knownMsOf = ({ query }: Match): number => this.#known.get(query)?.newest?.lastMs ?? 0;
    const matches: Match[] = [];
    let refreshes = 0;
    for (const match of reached.toSorted((one, other) => knownMsOf(one) - knownMsOf(other))) {
      let newest = this.#known.get(match.query)?.newest;
      const isStale = newest !== undefined && newest.lastMs !== match.lastMs && refreshes < REFRESHES_MAX;
      if (isStale) refreshes += 1;
      // An alert without its line is better than none.
      const record =
        newest === undefined || isStale ? await this.#newestOf(match, signal).catch(() => null) : null;
      if (record)
        newest = { text: excerptOf(record), remote: remoteClusterOf(record.topic), lastMs: match.lastMs };
      matches.push({ ...match, ...(newest && { newest }) });
    }
    this.#known = new Map(matches.map((match) => [match.query, match]));
    return matches;
  }

  async #newestOf({ query, lastMs }: Match, signal: AbortSignal): Promise<FoundRecord | null> {
    const options = { query, since: lastMs - STEP_MS, until: lastMs, limit: 1, sort: 'time' } as const;
    for await (const { records } of this.#client.search({
      ...this.#common(signal),
      ...options,
      fields: true,
      highlight: true,
    }))
      if (records[0] !== undefined) return records[0];
    return null;
  }
}
