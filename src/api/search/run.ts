// One search over the offsets that are committed when it begins: asks the thread for slices, and knows how far it has got.
import type { SearchHint, SearchProgress } from '../../contract/search.ts';
import { LoggerError } from '../../errors.ts';
import {
  AHEAD_MS_MAX,
  encodeCursor,
  type Hit,
  type OpenSearch,
  type Positions,
  type Range,
  type Searches,
  type SearchRequest,
  type Slice,
  stateOf,
  topicTagOf,
} from '../../search/index.ts';
import type { ServedTopic } from '../../service/index.ts';
import type { ParsedSearch } from './request.ts';
import type { Scope } from './scope.ts';

export class SearchRun implements Disposable {
  readonly #scope: Scope;
  readonly #request: SearchRequest;
  readonly #open: OpenSearch;
  /** The places of the ranges that the thread has. A live search of many topics finds most of them empty. */
  readonly #sent: readonly number[];
  /** By range. In a search by time they stay at its end. */
  readonly #positions: number[];
  /** The same by topic, once they were asked for. A list is replaced, never changed. */
  #ofTopics: Map<number, readonly number[]> | null = null;
  #byTime: Slice['byTime'];
  #readBytes = 0;
  #isDone = false;
  hasHits = false;

  /** Rejects with LoggerError: invalid-query, search-failed, not-ready, offset-out-of-range, offset-gone. */
  static async begin(
    searches: Pick<Searches, 'open'>,
    scope: Scope,
    parsed: ParsedSearch,
  ): Promise<SearchRun> {
    const { query, output, isBackward, sinceMs, untilMs } = parsed;
    const ranges: Range[] = [];
    for (const topic of scope.topics) {
      const named = {
        topicTag: topicTagOf(topic.topicId),
        topic: 'patterns' in scope ? topic.name : undefined,
        sinceMs: scope.sinceMsOf(topic.name),
      };
      for (const range of await rangesOf(topic, named.topicTag, parsed)) ranges.push({ ...range, ...named });
    }
    ranges.sort((one, other) => one.topicTag - other.topicTag);
    const request = { query, output, isBackward, sinceMs, untilMs, ranges };
    const sent = ranges.flatMap(({ low, high }, at) => (low < high || ranges.length === 1 ? at : []));
    const open = await searches.open({ ...request, ranges: sent.map((at) => ranges[at] as Range) });
    return new SearchRun(scope, request, open, sent);
  }

  private constructor(scope: Scope, request: SearchRequest, open: OpenSearch, sent: readonly number[]) {
    const { output, isBackward, ranges } = request;
    this.#scope = scope;
    this.#request = request;
    this.#open = open;
    this.#sent = sent;
    this.#positions = ranges.map(({ low, high }) =>
      isBackward || output.kind === 'rows-by-time' ? high : low,
    );
    if (output.kind === 'rows-by-time')
      this.#byTime = { after: output.after, left: Number.POSITIVE_INFINITY };
  }

  [Symbol.dispose](): void {
    this.#open[Symbol.dispose]();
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
    const { output } = this.#request;
    return output.kind === 'rows-by-time'
      ? `${this.#byTime?.after}` !== `${output.after}`
      : this.progress.searched > 0;
  }

  get positions(): Positions {
    this.#ofTopics ??= this.#byTopic(this.#positions);
    return this.#ofTopics;
  }

  #move(rangeIndex: number, position: number): void {
    const { topicTag, partition } = this.#request.ranges[rangeIndex] as Range;
    this.#positions[rangeIndex] = position;
    const offsets = this.#ofTopics?.get(topicTag);
    if (offsets !== undefined) this.#ofTopics?.set(topicTag, offsets.with(partition.index, position));
  }

  #byTopic(offsets: readonly number[]): Map<number, number[]> {
    const positions = new Map<number, number[]>();
    for (const [rangeIndex, { topicTag, partition }] of this.#request.ranges.entries()) {
      const ofTopic = positions.get(topicTag) ?? [];
      ofTopic[partition.index] = offsets[rangeIndex] as number;
      positions.set(topicTag, ofTopic);
    }
    return positions;
  }

  get progress(): SearchProgress {
    let [left, total] = [0, 0];
    for (const [rangeIndex, { low, high }] of this.#request.ranges.entries()) {
      const position = this.#positions[rangeIndex] as number;
      total += Math.max(0, high - low);
      left += Math.max(0, this.#request.isBackward ? position - low : high - position);
    }
    return { searched: Math.max(0, total - (this.#byTime?.left ?? left)), total, readBytes: this.#readBytes };
  }

  /** After the last hit that was taken; in a search by time, after the last slice. */
  get cursor(): string {
    return encodeCursor(this.#scope, { ...this.#request, positions: this.positions, byTime: this.#byTime });
  }

  /** For the records that this search has not covered because they are newer. */
  get follow(): string {
    const offsets =
      this.#request.isBackward && this.#byTime === undefined
        ? this.#request.ranges.map(({ partition }) => partition.commit)
        : this.#positions;
    return encodeCursor(this.#scope, {
      ...this.#request,
      isBackward: false,
      positions: this.#byTopic(offsets),
    });
  }

  /** The hits of the next slice. There are none if `signal` aborts first: the search must end then. For `isLate`, see `Collector.next`. */
  async *slice(signal: AbortSignal, isLate = false): AsyncGenerator<Hit, void> {
    const slice = await unlessAborted(this.#open.next(isLate), signal);
    if (slice === null) return;
    for (const found of slice.hits) {
      const hit = { ...found, rangeIndex: this.#sent[found.rangeIndex] as number };
      if (slice.positions !== undefined)
        this.#move(hit.rangeIndex, hit.offset + (this.#request.isBackward ? 0 : 1));
      this.hasHits = true;
      yield hit;
    }
    for (const [at, position] of slice.positions?.entries() ?? [])
      this.#move(this.#sent[at] as number, position);
    this.#byTime = slice.byTime;
    this.#readBytes = slice.readBytes;
    this.#isDone = slice.isDone;
  }

  aggregation(): ReturnType<OpenSearch['aggregation']> {
    return this.#open.aggregation();
  }
}

/** For a search without a match. Hints are an aid: if `signal` aborts or their search fails, there are fewer or none. */
export async function hintsOf(
  searches: Pick<Searches, 'open'>,
  scope: Scope,
  parsed: ParsedSearch,
  signal: AbortSignal,
): Promise<{ readonly hints?: readonly SearchHint[] }> {
  // After a cursor, earlier pages may have had matches.
  if (parsed.query === '' || parsed.positions !== null || parsed.timeoutMs === 0 || signal.aborted) return {};
  try {
    using run = await SearchRun.begin(searches, scope, {
      ...parsed,
      output: { kind: 'hints' },
      isBackward: true,
      sinceMs: 0,
      untilMs: Number.POSITIVE_INFINITY,
    });
    while (!run.isDone && !signal.aborted) await run.slice(signal).next();
    const { hints } = (await run.aggregation()) as { hints: readonly SearchHint[] };
    return hints.length === 0 ? {} : { hints };
  } catch {
    return {};
  }
}

/** The offsets to search in each partition of a topic. */
async function rangesOf(
  topic: ServedTopic,
  topicTag: number,
  { output, isBackward, sinceMs, positions: all, partition: only }: ParsedSearch,
): Promise<Pick<Range, 'partition' | 'low' | 'high'>[]> {
  const positions = all === null ? null : (all.get(topicTag) ?? []);
  for (const [index, offset] of positions?.entries() ?? [])
    await topic.partitions[index]?.requireReached(offset);
  const isUpperEnd = isBackward || output.kind === 'rows-by-time';
  const lows = isBackward
    ? []
    : isUpperEnd || positions === null
      ? await earliestOf(topic, sinceMs)
      : positions;
  topic.partition(0).requireCurrentCommit();
  // This logger may not know yet of partitions that the cursor has.
  if (positions !== null && positions.length > topic.partitions.length)
    throw new LoggerError('not-ready', 'this logger does not know all partitions of the cursor yet');
  return (only === undefined ? topic.partitions : [topic.partition(only)]).map(stateOf).map((partition) => {
    const { first, commit, index } = partition;
    const high = isUpperEnd && positions !== null ? (positions[index] ?? 0) : commit;
    return { partition, low: Math.max(first, lows[index] ?? 0), high };
  });
}

/** By partition, an offset below which all events are before `sinceMs`. It spares the bucket; what is on the volume gets an index. */
async function earliestOf({ partitions }: ServedTopic, sinceMs: number): Promise<number[]> {
  const offsets = [];
  for (const partition of partitions) {
    const canSkip = sinceMs > AHEAD_MS_MAX && partition.offsets.first < partition.localFirst;
    offsets.push(canSkip ? await partition.offsetAt(sinceMs - AHEAD_MS_MAX) : 0);
  }
  return offsets;
}

function unlessAborted<Result>(work: Promise<Result>, signal: AbortSignal): Promise<Result | null> {
  return new Promise((resolve, reject) => {
    const abort = (): void => resolve(null);
    if (signal.aborted) abort();
    signal.addEventListener('abort', abort, { once: true });
    work.then(resolve, reject).finally(() => signal.removeEventListener('abort', abort));
  });
}
