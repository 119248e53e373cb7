// Finds the workloads whose lines have reached the threshold of a user's search.
import type { FoundRecord, LogClient, SearchStats } from '../client/index.ts';
import { deadlineSignal } from '../lib/deadline.ts';
import { type Match, type Names, namesOf, type Search, TEXT_CHARS_MAX } from './alert.ts';
import { remoteClusterOf, requireReadable } from './lists.ts';
import { type Selection, termOf } from './selection.ts';

export const WINDOW_MS = 5 * 60_000;
/** Lines count for this long, so that none is missed while the loggers, a collector or the sender are down. */
const LOOKBACK_MS = 15 * 60_000;
export const WORKLOADS_MAX = 100;
/** The clock of a node may be ahead. */
const AHEAD_MS = 60_000;
/** With these, the loggers count in steps of 10 s. */
const BUCKETS = 100;
export const SEARCH_TIMEOUT_MS = 10_000;
/** For finding the leader, and for the newest lines. */
const RUN_TIMEOUT_MS = 3 * SEARCH_TIMEOUT_MS;
/** So many workloads that already have a cause get a newer one in each run. */
const REFRESHES_MAX = 3;
const NAME_CHARS_MAX = 253;
/** A field may occur, or its last line may expire, at any time. */
const CHECK_MS = 5 * 60_000;

export interface Found {
  readonly matches: readonly Match[];
  /** Why a workload without a match may have reached the threshold, or null. */
  readonly gap: string | null;
  /** A sentence for each field of the query that the loggers do not find. It may not have occurred yet, so this is no gap. */
  readonly unknownFields?: readonly string[];
}

/** As the trouble list does, it names lines by the first of these fields that they have. */
const NAME_FIELDS = ['workload', 'pod', 'service'];

interface Group {
  readonly names: Names;
  readonly terms: readonly string[];
  /** Lines by the start of their step. */
  readonly counts: Map<number, number>;
}

function mostInWindow(counts: ReadonlyMap<number, number>): number {
  const steps = [...counts];
  const countFrom = (startMs: number): number =>
    steps.reduce((sum, [ms, count]) => (ms >= startMs && ms <= startMs + WINDOW_MS ? sum + count : sum), 0);
  return Math.max(0, ...steps.map(([startMs]) => countFrom(startMs)));
}

const isOrLacks = (field: string, value: string | null | undefined): string =>
  value ? termOf(field, value) : `NOT ${field}:*`;

/** `fields` are those by which the response is grouped, after the cluster and the namespace. */
function groupsIn({ groups }: SearchStats, fields: readonly string[]): Group[] {
  const byName = new Map<string, Group>();
  for (const { by, buckets = [] } of groups) {
    const [cluster, namespace, ...values] = by;
    const at = values.findIndex(Boolean);
    const field = fields[at];
    const lacking = field === undefined ? NAME_FIELDS : NAME_FIELDS.slice(0, NAME_FIELDS.indexOf(field));
    const terms = [
      isOrLacks('cluster', cluster),
      isOrLacks('namespace', namespace),
      ...lacking.map((one) => `NOT ${one}:*`),
      ...(field === undefined ? [] : [isOrLacks(field, values[at])]),
    ];
    const short = (name?: string | null) => name?.slice(0, NAME_CHARS_MAX);
    const names = namesOf({
      cluster: short(cluster),
      namespace: short(namespace),
      workload: short(values[at]),
    });
    const group = byName.get(`${terms}`) ?? { names, terms, counts: new Map() };
    byName.set(`${terms}`, group);
    for (const { time, count } of buckets)
      if (count > 0) group.counts.set(time, count + (group.counts.get(time) ?? 0));
  }
  return [...byName.values()];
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

  async find(nowMs: number): Promise<Found> {
    const signal = AbortSignal.any([this.#stop, deadlineSignal(RUN_TIMEOUT_MS)]);
    const { atLeast } = this.search;
    // With other terms around it, a query with an unbalanced quote or parenthesis could be valid, and mean something else.
    if (this.#checkedMs === null) await this.#check(nowMs, signal);
    const count = (terms: string[], fields: string[]) =>
      this.#client.searchStats({
        ...this.#common(signal),
        query: this.#queryWith(terms),
        since: nowMs - LOOKBACK_MS,
        until: nowMs + AHEAD_MS,
        by: ['cluster', 'namespace', ...fields],
        limit: WORKLOADS_MAX,
        buckets: BUCKETS,
        timeoutMs: SEARCH_TIMEOUT_MS,
      });
    const all = await count([], ['workload']);
    const groups = groupsIn(all, ['workload']).filter(({ names }) => names.workload !== undefined);
    let gap = gapOf(all, atLeast);
    if (all.groups.some(({ by, count }) => !by[2] && count >= atLeast)) {
      const others = await count(['NOT workload:*'], ['pod', 'service']);
      groups.push(...groupsIn(others, ['pod', 'service']));
      gap ??= gapOf(others, atLeast);
    }
    const stepMs = all.stepMs ?? 0;
    const reached = groups
      .filter(({ names }) => this.#selection.includes(names))
      .map(({ names, terms, counts }) => ({
        names,
        count: mostInWindow(counts),
        firstMs: Math.min(...counts.keys()),
        lastMs: Math.max(...counts.keys()) + stepMs,
        query: this.#queryWith(terms),
      }))
      .filter((match) => match.count >= atLeast);
    const matches = await this.#withNewest(reached, stepMs, signal);
    // The result stands even if this fails.
    if (nowMs - (this.#checkedMs ?? 0) >= CHECK_MS) await this.#check(nowMs, signal).catch(() => {});
    return { matches, gap, unknownFields: this.#unknownFields };
  }

  /** Rejects if the token has lost its permission, which looks like a search without a match. */
  requireReadable(): Promise<void> {
    const signal = AbortSignal.any([this.#stop, deadlineSignal(RUN_TIMEOUT_MS)]);
    return requireReadable(this.#client, this.#selection.topics, signal);
  }

  async #withNewest(reached: readonly Match[], stepMs: number, signal: AbortSignal): Promise<Match[]> {
    const knownMsOf = ({ query }: Match): number => this.#known.get(query)?.newest?.lastMs ?? 0;
    const matches: Match[] = [];
    let refreshes = 0;
    for (const match of reached.toSorted((one, other) => knownMsOf(one) - knownMsOf(other))) {
      let newest = this.#known.get(match.query)?.newest;
      const isStale = newest !== undefined && newest.lastMs < match.lastMs && refreshes < REFRESHES_MAX;
      if (isStale) refreshes += 1;
      // An alert without its line is better than none.
      const record =
        newest === undefined || isStale
          ? await this.#newestOf(match, stepMs, signal).catch(() => null)
          : null;
      if (record)
        newest = { text: textOf(record), remote: remoteClusterOf(record.topic), lastMs: match.lastMs };
      matches.push({ ...match, ...(newest && { newest }) });
    }
    this.#known = new Map(matches.map((match) => [match.query, match]));
    return matches;
  }

  async #newestOf(
    { query, lastMs }: Match,
    stepMs: number,
    signal: AbortSignal,
  ): Promise<FoundRecord | null> {
    const options = { query, since: lastMs - stepMs, until: lastMs, limit: 1, sort: 'time' } as const;
    for await (const { records } of this.#client.search({ ...this.#common(signal), ...options }))
      if (records[0] !== undefined) return records[0];
    return null;
  }
}

/** The whole line, since the query may have matched any of its fields. The copy does not keep a long line in memory. */
const textOf = ({ line, value, message }: FoundRecord): string =>
  structuredClone((line ?? (typeof value === 'string' ? value : message)).slice(0, TEXT_CHARS_MAX + 1));
