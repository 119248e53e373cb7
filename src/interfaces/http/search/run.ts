// One search over the offsets that are committed when it begins: asks the thread for slices, and knows how far it has got.

import type { SearchHint, SearchProgress } from '../../../common/contract/search.ts';
import { mapInTurns } from '../../../common/lib/turns.ts';
import {
  encodeCursor,
  type Hit,
  type OpenSearch,
  type Positions,
  type Range,
  type Searches,
  type Slice,
  stateOf,
} from '../../../pod-logs/search/index.ts';
import {
  type Coverage,
  coverageOf,
  type PageFacts,
  type RequestFacts,
  type Stage,
  stageAfter,
} from './coverage.ts';
import { type Extents, extentsOf, mayVanish } from './extents.ts';
import type { ParsedSearch } from './request.ts';
import { type Candidate, isOrderedByTime, Rounds } from './rounds.ts';
import { type Scope, tagOf } from './scope.ts';
import { type PositionTracker, trackerOf } from './trackers.ts';

export type Searcher = Pick<Searches, 'open' | 'times'>;

/** By `performance.now()`. */
interface SliceTimes {
  readonly stopAtMs?: number;
  readonly lateAtMs?: number;
}

export class SearchRun implements Disposable {
  readonly #searches: Searcher;
  readonly #scope: Scope;
  readonly #parsed: ParsedSearch;
  readonly #extents: Extents;
  /** The stage of the request's cursor. */
  readonly #stageBefore: Stage;
  #open: OpenSearch | null = null;
  readonly #rounds: Rounds;
  /** For each range that the thread has, the index of its extent. */
  #sent: readonly number[] = [];
  readonly #tracker: PositionTracker;
  #byTime: Slice['byTime'];
  #readBytes = 0;
  #formerReadBytes = 0;
  #hits = 0;
  #isDone = false;
  /** The slice that is under way. It outlasts a request whose time is up. */
  #pending: Promise<Slice> | null = null;
  #frontierMs: number | undefined;
  /** By detail, because each slice repeats them. */
  readonly #groupHints = new Map<string, SearchHint>();
  /** Those of the last result of `aggregation`. */
  #resultHints: readonly SearchHint[] = [];
  readonly #startMs = performance.now();
  /** See `Slice` for these five. */
  reachedLogMs: number | undefined;
  isIndexBehind = false;
  mayHaveSkipped = false;
  hasReadRecent = false;
  hasDoubts = false;
  /** The `members` of the last hit that was taken. */
  lastMembers: string | undefined;
  /** See `aggregatedHits`. */
  cutAfterRows: number | undefined;

  /** Rejects with LoggerError: invalid-query, search-failed, not-ready, offset-out-of-range, offset-gone. */
  static async begin(searches: Searcher, scope: Scope, parsed: ParsedSearch): Promise<SearchRun> {
    const extents = await extentsOf(scope, parsed, searches.times);
    const rounds = await Rounds.of(extents.all, parsed, searches.times);
    const run = new SearchRun(searches, scope, parsed, extents, rounds);
    await run.#openRound();
    return run;
  }

  private constructor(
    searches: Searcher,
    scope: Scope,
    parsed: ParsedSearch,
    extents: Extents,
    rounds: Rounds,
  ) {
    const { output, isBackward } = parsed;
    this.#searches = searches;
    this.#scope = scope;
    this.#parsed = parsed;
    this.#extents = extents;
    this.#stageBefore = parsed.byTime?.stage ?? 'exact';
    this.#tracker = trackerOf(scope, parsed, extents);
    this.#rounds = rounds;
    if (output.kind === 'rows-by-time')
      this.#byTime = { after: output.after, left: Number.POSITIVE_INFINITY };
    else
      for (const { at, extent } of rounds.skipped)
        this.#tracker.move(at, isBackward ? extent.low : extent.high);
  }

  [Symbol.dispose](): void {
    this.#open?.[Symbol.dispose]();
  }

  async #openRound(): Promise<void> {
    const { query, isBackward, output, timeoutMs, indexWaitMs = timeoutMs, overtimeAtMs } = this.#parsed;
    const { candidates, ...limits } = this.#rounds.next(
      ({ at, extent }) => this.#tracker.offsetOf(at) !== (isBackward ? extent.low : extent.high),
    );
    this.#open?.[Symbol.dispose]();
    const opened = await mapInTurns(candidates, (one) => ({ at: one.at, range: this.#rangeOf(one) }));
    opened.sort((one, other) => one.range.topicTag - other.range.topicTag || one.at - other.at);
    this.#sent = opened.map(({ at }) => at);
    this.#formerReadBytes = this.#readBytes;
    const elapsedMs = performance.now() - this.#startMs;
    this.#open = await this.#searches.open({
      caller: this.#scope.caller,
      isContinued: this.#parsed.isContinued,
      seesPodStates: this.#parsed.seesPodStates,
      query,
      isBackward,
      output:
        this.#rounds.isLimited && 'limit' in output
          ? {
              ...output,
              limit: output.limit - this.#hits,
              ...(this.#byTime && { after: this.#byTime.after }),
            }
          : output,
      ...limits,
      timeoutMs: timeoutMs - elapsedMs,
      indexWaitMs: this.#stageBefore === 'exact' ? indexWaitMs - elapsedMs : 0,
      overtimeMs: overtimeAtMs && overtimeAtMs - performance.now(),
      ranges: opened.map(({ range }) => range),
    });
  }

  #rangeOf({ at, extent, frontierMs, times }: Candidate): Range {
    const { topic, partition, low, high } = extent;
    const { isBackward } = this.#parsed;
    const scope = this.#scope;
    const position = this.#tracker.offsetOf(at);
    return {
      partition: stateOf(partition),
      topicTag: tagOf(topic),
      topic: 'patterns' in scope ? topic.name : undefined,
      low: isBackward || this.#byTime ? low : position,
      high: isBackward ? position : high,
      readableSinceMs: scope.sinceMsOf(topic.name),
      frontierMs: this.#rounds.isLimited || !isBackward ? frontierMs : undefined,
      times: isOrderedByTime(this.#parsed) ? times?.spans : undefined,
      mayVanish: mayVanish(scope, topic),
    };
  }

  get hasHits(): boolean {
    return this.#hits > 0;
  }

  /** About the named groups, and the values that an aggregation has left out. */
  get groupHints(): SearchHint[] {
    return [...this.#groupHints.values(), ...this.#resultHints];
  }

  get isFull(): boolean {
    const { output } = this.#parsed;
    return 'limit' in output && this.#hits >= output.limit;
  }

  get #facts(): PageFacts {
    const { mayHaveSkipped, isIndexBehind, reachedLogMs } = this;
    const isExhausted = this.#isDone && this.#rounds.waitingOffsets === 0;
    const rows = this.hasHits ? 'some' : isExhausted ? 'none-left' : 'none-yet';
    return { rows, mayHaveSkipped, isIndexBehind, reachedLogMs };
  }

  /** The stage of `cursor`. */
  get #stage(): Stage {
    return stageAfter(this.#stageBefore, this.#facts);
  }

  coverage(request: Omit<RequestFacts, 'progress'>): Coverage {
    return coverageOf(this.#stageBefore, { ...this.#facts, progress: this.progress, ...request });
  }

  /** True if nothing is left, or the limit is reached. */
  get isDone(): boolean {
    return this.#isDone;
  }

  /** True if nothing is left after the cursor. `coverage` decides whether an answer is complete. */
  get isComplete(): boolean {
    const { searched, total } = this.progress;
    return searched === total;
  }

  /** True once a search from `cursor` would not be this one again. */
  get hasMoved(): boolean {
    const { output } = this.#parsed;
    if (output.kind === 'rows-by-time') return `${this.#byTime?.after}` !== `${output.after}`;
    return this.#tracker.isShort ? this.hasHits || this.#tracker.hasReachedMore : this.progress.searched > 0;
  }

  get positions(): Positions {
    return this.#tracker.positions(this.#isDone && this.isComplete);
  }

  get progress(): SearchProgress {
    let [left, total] = [0, 0];
    for (const [at, { low, high }] of this.#extents.all.entries()) {
      const position = this.#tracker.offsetOf(at);
      total += Math.max(0, high - low);
      left += Math.max(0, this.#parsed.isBackward ? position - low : high - position);
    }
    if (this.#byTime) left = this.#byTime.left + this.#rounds.waitingOffsets;
    // What an early page has skipped stays unsearched. Clients stop at an empty partial page only if something does.
    if (this.#stage === 'ended') left = Math.max(1, left);
    return { searched: Math.max(0, total - left), total, readBytes: this.#readBytes, ...this.#reach };
  }

  get #reach(): Pick<SearchProgress, 'reachedTime'> {
    const timeMs = this.#byTime?.after?.[0] ?? this.reachedLogMs ?? this.#frontierMs ?? 0;
    // A walk that has not begun has no time.
    if (this.#isDone || timeMs <= 0 || Number.isNaN(new Date(timeMs).getTime())) return {};
    const { sinceMs, untilMs } = this.#parsed;
    return { reachedTime: Math.floor(Math.min(untilMs, Math.max(sinceMs, timeMs))) };
  }

  /** After the last hit that was taken; in a search by time, after the last slice. */
  get cursor(): string {
    const stage = this.#stage;
    return encodeCursor(this.#scope, {
      ...this.#parsed,
      positions: this.positions,
      byTime: this.#byTime && { ...this.#byTime, stage: stage === 'exact' ? undefined : stage },
    });
  }

  /** For the records that this search has not covered because they are newer. */
  get follow(): string {
    const positions = this.#tracker.tailPositions(this.#isDone && this.isComplete);
    return encodeCursor(this.#scope, { ...this.#parsed, isBackward: false, positions, byTime: undefined });
  }

  /** The hits of the next slice. There are none if `signal` aborts first: the next call has them then. For `isLate`, see `Collector.next`. */
  async *slice(signal: AbortSignal, isLate = false): AsyncGenerator<Hit, void> {
    const { isBackward, output } = this.#parsed;
    this.#pending ??= (this.#open as OpenSearch).next(isLate);
    const slice = await unlessAborted(this.#pending, signal).catch((error: unknown) => {
      // A search that was refused may still have a late slice.
      this.#pending = null;
      throw error;
    });
    if (slice === null) return;
    this.#pending = null;
    for (const found of slice.hits) {
      const hit = { ...found, rangeIndex: this.#sent[found.rangeIndex] as number };
      if (slice.positions !== undefined)
        this.#tracker.move(hit.rangeIndex, hit.offset + (isBackward ? 0 : 1));
      if (hit.logMs !== undefined) this.#tracker.reach(hit.logMs, hit.rangeIndex);
      this.#hits += 1;
      this.lastMembers = hit.members;
      yield hit;
    }
    for (const [at, position] of slice.positions?.entries() ?? [])
      this.#tracker.move(this.#sent[at] as number, position);
    if (slice.frontierMs !== undefined) this.#tracker.reach(slice.frontierMs);
    this.#frontierMs = slice.frontierMs;
    this.#byTime = slice.byTime;
    this.reachedLogMs = slice.reachedLogMs;
    this.isIndexBehind ||= slice.isIndexBehind === true;
    this.mayHaveSkipped ||= slice.mayHaveSkipped === true;
    this.hasReadRecent = slice.hasReadRecent === true;
    this.hasDoubts = slice.hasDoubts === true;
    for (const hint of slice.groupHints ?? []) this.#groupHints.set(hint.detail, hint);
    this.#readBytes = this.#formerReadBytes + slice.readBytes;
    const wantsMore = 'limit' in output && this.#hits < output.limit && !isLate;
    const hasNextRound = wantsMore && this.#rounds.waitingOffsets > 0;
    // The recent records of the waiting partitions come before the old ones of this round.
    if (hasNextRound && this.hasReadRecent) this.#rounds.abandon();
    if (hasNextRound && (slice.isDone || this.hasReadRecent)) await this.#openRound();
    else this.#isDone = slice.isDone || (this.#stageBefore !== 'exact' && this.hasReadRecent);
  }

  /** The slices until the search is done or `signal` aborts. Consume each before taking the next. For the times, see deadlines.ts. */
  *slices(
    signal: AbortSignal,
    { stopAtMs = Number.POSITIVE_INFINITY, lateAtMs = Number.POSITIVE_INFINITY }: SliceTimes = {},
  ): Generator<AsyncGenerator<Hit, void>, void> {
    while (!this.#isDone && !signal.aborted && performance.now() < stopAtMs)
      yield this.slice(signal, performance.now() >= lateAtMs);
  }

  /** Runs the slices of a search that has no rows. */
  async advance(signal: AbortSignal, times?: SliceTimes): Promise<void> {
    for (const slice of this.slices(signal, times)) await slice.next();
  }

  async aggregation(): ReturnType<OpenSearch['aggregation']> {
    const result = await (this.#open as OpenSearch).aggregation();
    this.#resultHints = (result !== undefined && 'hints' in result && result.hints) || [];
    return result;
  }

  /** The rows that belong to the last result of `aggregation`. If `signal` aborts first, it ends early and sets `cutAfterRows`. */
  async *aggregatedHits(signal = new AbortController().signal): AsyncGenerator<Hit, void> {
    const open = this.#open as OpenSearch;
    this.cutAfterRows = undefined;
    for (let rows = 0; ;) {
      const hits = signal.aborted ? null : await unlessAborted(open.aggregatedHits(), signal);
      if (hits === null) this.cutAfterRows = rows;
      if (hits === null || hits.length === 0) return;
      rows += hits.length;
      yield* hits;
    }
  }
}

export function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result | null> {
  return new Promise((resolve, reject) => {
    const abort = (): void => resolve(null);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
