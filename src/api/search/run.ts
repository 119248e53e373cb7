// One search over the offsets that are committed when it begins: asks the thread for slices, and knows how far it has got.
//
// A search for the newest rows first gives the thread only the partitions with the newest records, and more if those are not enough.
import type { SearchHint, SearchProgress } from '../../contract/search.ts';
import {
  AHEAD_MS_MAX,
  encodeCursor,
  type Hit,
  type OpenSearch,
  type Positions,
  type Range,
  type Searches,
  type Slice,
  stateOf,
} from '../../search/index.ts';
import {
  type Extent,
  type Extents,
  endsOf,
  extentsOf,
  LISTED_MAX,
  latestMsOf,
  mayVanish,
  noteLatest,
  positionsOf,
} from './extents.ts';
import type { ParsedSearch } from './request.ts';
import { type Scope, tagOf } from './scope.ts';

/** How many partitions are opened first, and by which factor they grow. */
const FIRST_OPENED = 128;
const GROWTH = 8;
/** A search by time first opens all partitions that may have events of so long before the newest record. */
const FIRST_PERIOD_MS = 60 * 60_000;

export class SearchRun implements Disposable {
  readonly #searches: Pick<Searches, 'open'>;
  readonly #scope: Scope;
  readonly #parsed: ParsedSearch;
  readonly #extents: Extents;
  #open: OpenSearch | null = null;
  /** The places of the extents that the thread has. A live search of many topics finds most of them empty. */
  #sent: readonly number[] = [];
  #ranges: readonly Range[] = [];
  /** Those that it may get later, the newest first. */
  readonly #unsent: number[];
  /** By extent, in a backward search by time: the latest time of its events, if an earlier search has found it. */
  readonly #latestMs: readonly (number | undefined)[];
  /** By extent. In a search by time they stay at its end. */
  readonly #positions: number[];
  /** The same by topic, once they were asked for. A list is replaced, never changed. */
  #ofTopics: (Map<number, readonly number[]> & Positions) | null = null;
  /** In stored order, the log time that the search has reached. The mark of its cursor follows from it. */
  #reachedMs: number;
  /** The topics that have given rows of that log time, which the cursor must list. */
  readonly #reachedTags: Set<number>;
  #hasReachedMore = false;
  #byTime: Slice['byTime'];
  #readBytes = 0;
  #formerReadBytes = 0;
  #hits = 0;
  #isDone = false;

  /** Rejects with LoggerError: invalid-query, search-failed, not-ready, offset-out-of-range, offset-gone. */
  static async begin(
    searches: Pick<Searches, 'open'>,
    scope: Scope,
    parsed: ParsedSearch,
  ): Promise<SearchRun> {
    const run = new SearchRun(searches, scope, parsed, await extentsOf(scope, parsed));
    await run.#openMore();
    return run;
  }

  private constructor(
    searches: Pick<Searches, 'open'>,
    scope: Scope,
    parsed: ParsedSearch,
    extents: Extents,
  ) {
    const { output, isBackward, positions } = parsed;
    const { all, newestMs } = extents;
    this.#searches = searches;
    this.#scope = scope;
    this.#parsed = parsed;
    this.#extents = extents;
    this.#positions = all.map(({ low, high }) => (isBackward || output.kind === 'rows-by-time' ? high : low));
    this.#unsent = [...all.keys()].filter((at) => this.#sizeOf(at) > 0 || all.length === 1);
    this.#latestMs = isBackward && output.kind === 'rows-by-time' ? all.map(latestMsOf) : [];
    if (this.#opensInSteps) {
      const boundsMs = all.map((_, at) => this.#boundMsOf(at));
      this.#unsent.sort((one, other) => (boundsMs[other] as number) - (boundsMs[one] as number));
    }
    const markMs = positions?.markMs;
    this.#reachedMs = isBackward ? (markMs === undefined ? (newestMs ?? 0) : markMs - 1) : (markMs ?? 0);
    this.#reachedTags = new Set(positions?.keys());
    if (output.kind === 'rows-by-time')
      this.#byTime = { after: output.after, left: Number.POSITIVE_INFINITY };
  }

  [Symbol.dispose](): void {
    this.#open?.[Symbol.dispose]();
  }

  get #opensInSteps(): boolean {
    const { output, isBackward } = this.#parsed;
    return isBackward && (output.kind === 'rows' || output.kind === 'rows-by-time');
  }

  #sizeOf(at: number): number {
    const { low, high } = this.#extents.all[at] as Extent;
    return Math.max(0, high - low);
  }

  /** No record that a backward search still needs there has a later log time. -1 for no extent. */
  #lastMsOf(at: number | undefined): number {
    const { positions, output } = this.#parsed;
    const markMs = (positions?.markMs ?? Number.POSITIVE_INFINITY) - (output.kind === 'rows' ? 1 : 0);
    return Math.min(this.#extents.all[at ?? -1]?.lastMs ?? -1, markMs);
  }

  /** The same for the times that the search is ordered by. */
  #boundMsOf(at: number | undefined): number {
    const aheadMs = this.#parsed.output.kind === 'rows-by-time' ? AHEAD_MS_MAX : 0;
    return Math.min(this.#latestMs[at ?? -1] ?? Number.POSITIVE_INFINITY, this.#lastMsOf(at) + aheadMs);
  }

  async #openMore(): Promise<void> {
    const { query, isBackward, sinceMs, untilMs, output } = this.#parsed;
    const unsent = this.#unsent;
    let count = this.#opensInSteps ? Math.max(FIRST_OPENED, GROWTH * this.#sent.length) : unsent.length;
    const oldestMs = this.#lastMsOf(unsent[0]) - (this.#byTime ? FIRST_PERIOD_MS : 0);
    for (let at = count; at < unsent.length && this.#boundMsOf(unsent[at]) >= oldestMs; at += 1)
      if (this.#latestMs[unsent[at] as number] === undefined) count = at + 1;
    const tagAt = (at: number): number => tagOf((this.#extents.all[at] as Extent).topic);
    this.#sent = [...this.#sent, ...unsent.splice(0, count)].sort(
      (one, other) => tagAt(one) - tagAt(other) || one - other,
    );
    const horizonMs = this.#lastMsOf(unsent[0]);
    this.#open?.[Symbol.dispose]();
    this.#formerReadBytes = this.#readBytes;
    this.#ranges = this.#sent.map((at) => this.#rangeOf(at));
    this.#open = await this.#searches.open({
      query,
      isBackward,
      output:
        this.#opensInSteps && 'limit' in output
          ? {
              ...output,
              limit: output.limit - this.#hits,
              ...(this.#byTime && { after: this.#byTime.after }),
            }
          : output,
      sinceMs:
        this.#byTime && unsent.length > 0 ? Math.max(sinceMs, this.#boundMsOf(unsent[0]) + 1) : sinceMs,
      untilMs,
      horizonMs,
      ranges: this.#ranges,
    });
  }

  #rangeOf(at: number): Range {
    const { topic, partition, low, high } = this.#extents.all[at] as Extent;
    const { isBackward, output, positions } = this.#parsed;
    const scope = this.#scope;
    const forwardMs = isBackward || output.kind === 'rows-by-time' ? undefined : positions?.markMs;
    return {
      partition: stateOf(partition),
      topicTag: tagOf(topic),
      topic: 'patterns' in scope ? topic.name : undefined,
      low,
      high: isBackward ? (this.#positions[at] as number) : high,
      sinceMs: scope.sinceMsOf(topic.name),
      frontierMs: this.#opensInSteps ? this.#lastMsOf(at) : forwardMs,
      latestMs: this.#latestMs[at],
      mayVanish: mayVanish(scope, topic),
    };
  }

  get hasHits(): boolean {
    return this.#hits > 0;
  }

  /** True if nothing is left, or the limit is reached. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** True if nothing is left. */
  get isComplete(): boolean {
    const { searched, total } = this.progress;
    return searched === total;
  }

  /** True once a search from `cursor` would not be this one again. */
  get hasMoved(): boolean {
    const { output } = this.#parsed;
    if (output.kind === 'rows-by-time') return `${this.#byTime?.after}` !== `${output.after}`;
    return this.#isMarked ? this.hasHits || this.#hasReachedMore : this.progress.searched > 0;
  }

  /** A cursor that lists all its topics does not show which log time it has reached. */
  get #isMarked(): boolean {
    const { positions } = this.#parsed;
    return this.#extents.newestMs !== null && (positions === null || positions.markMs !== undefined);
  }

  get positions(): Positions {
    const { isBackward, positions } = this.#parsed;
    const isOver =
      !isBackward && !this.#byTime && this.#extents.newestMs !== null && this.#isDone && this.isComplete;
    // A logger that is behind must not set the cursor back.
    const isAhead = (this.#extents.newestMs ?? 0) > (positions?.markMs ?? 0);
    if ((isOver && isAhead) || (this.#byTime && positions === null)) return endsOf(this.#extents);
    const markMs = this.#byTime ? (positions?.markMs ?? 0) : this.#reachedMs + (isBackward ? 1 : 0);
    const isListed = ({ topic }: Extent): boolean => this.#reachedTags.has(tagOf(topic));
    const offsetOf = (_: Extent, at: number): number => this.#positions[at] as number;
    this.#ofTopics ??= positionsOf(
      this.#extents.all,
      offsetOf,
      this.#isMarked ? { markMs, isListed } : undefined,
    );
    return this.#ofTopics;
  }

  #move(at: number, position: number): void {
    const { topic, partition } = this.#extents.all[at] as Extent;
    this.#positions[at] = position;
    const offsets = this.#ofTopics?.get(tagOf(topic));
    if (offsets !== undefined) this.#ofTopics?.set(tagOf(topic), offsets.with(partition.index, position));
  }

  /** No match that is left comes before this log time. `at` is the extent that has given a row with it. */
  #reach(logMs: number, at?: number): void {
    if (!this.#isMarked) return;
    if (this.#parsed.isBackward ? logMs < this.#reachedMs : logMs > this.#reachedMs) {
      this.#reachedMs = logMs;
      this.#reachedTags.clear();
      this.#hasReachedMore = true;
    }
    if (at !== undefined) this.#reachedTags.add(tagOf((this.#extents.all[at] as Extent).topic));
    this.#ofTopics = null;
  }

  get progress(): SearchProgress {
    let [left, total] = [0, 0];
    for (const [at, { low, high }] of this.#extents.all.entries()) {
      const position = this.#positions[at] as number;
      total += Math.max(0, high - low);
      left += Math.max(0, this.#parsed.isBackward ? position - low : high - position);
    }
    if (this.#byTime) left = this.#unsent.reduce((sum, at) => sum + this.#sizeOf(at), this.#byTime.left);
    return { searched: Math.max(0, total - left), total, readBytes: this.#readBytes };
  }

  /** After the last hit that was taken; in a search by time, after the last slice. */
  get cursor(): string {
    return encodeCursor(this.#scope, { ...this.#parsed, positions: this.positions, byTime: this.#byTime });
  }

  /** For the records that this search has not covered because they are newer. */
  get follow(): string {
    const positions = this.#parsed.isBackward && !this.#byTime ? endsOf(this.#extents) : this.positions;
    return encodeCursor(this.#scope, { ...this.#parsed, isBackward: false, positions, byTime: undefined });
  }

  /** The hits of the next slice. There are none if `signal` aborts first: the search must end then. For `isLate`, see `Collector.next`. */
  async *slice(signal: AbortSignal, isLate = false): AsyncGenerator<Hit, void> {
    const { isBackward, output } = this.#parsed;
    const slice = await unlessAborted((this.#open as OpenSearch).next(isLate), signal);
    if (slice === null) return;
    for (const found of slice.hits) {
      const hit = { ...found, rangeIndex: this.#sent[found.rangeIndex] as number };
      if (slice.positions !== undefined) this.#move(hit.rangeIndex, hit.offset + (isBackward ? 0 : 1));
      if (hit.logMs !== undefined) this.#reach(hit.logMs, hit.rangeIndex);
      this.#hits += 1;
      yield hit;
    }
    for (const [at, position] of slice.positions?.entries() ?? [])
      this.#move(this.#sent[at] as number, position);
    if (slice.frontierMs !== undefined) this.#reach(slice.frontierMs);
    // A search from a cursor leaves out the newer records.
    for (const [at, timeMs] of (this.#parsed.positions === null && slice.latestMs?.entries()) || [])
      noteLatest(this.#extents.all[this.#sent[at] as number] as Extent, this.#ranges[at] as Range, timeMs);
    this.#byTime = slice.byTime;
    this.#readBytes = this.#formerReadBytes + slice.readBytes;
    const wantsMore = this.#unsent.length > 0 && 'limit' in output && this.#hits < output.limit && !isLate;
    if (slice.isDone && wantsMore) await this.#openMore();
    else this.#isDone = slice.isDone;
  }

  aggregation(): ReturnType<OpenSearch['aggregation']> {
    return (this.#open as OpenSearch).aggregation();
  }
}

/** Hints are an aid: if `signal` aborts or their search fails, there are fewer or none. */
export async function hintsOf(
  searches: Pick<Searches, 'open'>,
  scope: Scope,
  parsed: ParsedSearch,
  isEmpty: boolean,
  signal: AbortSignal,
): Promise<{ readonly hints?: readonly SearchHint[] }> {
  // Only a search for the level error needs a hint beside its matches.
  if (!isEmpty && !/level ?[:=] ?(?:"?error|\()/i.test(parsed.query)) return {};
  // After a cursor, earlier pages may have had matches.
  if (parsed.query === '' || parsed.positions !== null || parsed.timeoutMs === 0 || signal.aborted) return {};
  const lastMsOf = (topic: Scope['topics'][number]): number => topic.partition(0).lastLogMs;
  try {
    // Hints look at few records, but would open every topic.
    const topics = scope.topics
      .toSorted((one, other) => lastMsOf(other) - lastMsOf(one))
      .slice(0, LISTED_MAX);
    using run = await SearchRun.begin(
      searches,
      { ...scope, topics },
      {
        ...parsed,
        output: { kind: 'hints', isEmpty, sinceMs: parsed.sinceMs, untilMs: parsed.untilMs },
        isBackward: true,
        sinceMs: 0,
        untilMs: Number.POSITIVE_INFINITY,
      },
    );
    while (!run.isDone && !signal.aborted) await run.slice(signal).next();
    const { hints } = (await run.aggregation()) as { hints: readonly SearchHint[] };
    return hints.length === 0 ? {} : { hints };
  } catch {
    return {};
  }
}

function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result | null> {
  return new Promise((resolve, reject) => {
    const abort = (): void => resolve(null);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
