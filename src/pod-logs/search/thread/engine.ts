// The searches in progress and the indexer. It runs in the search thread. A search works only while the logger asks for its next slice,
// so one whose client is slow or gone costs nothing.

import { shrinkHeap } from '../../../common/engine.ts';
import { LoggerError } from '../../../common/errors.ts';
import { remembered } from '../../../common/lib/bounded-cache.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import { inTurns } from '../../../common/lib/turns.ts';
import { newestFirst } from '../aggregate/aggregator.ts';
import { Changes } from '../aggregate/changes.ts';
import { fieldsCollector } from '../aggregate/field-list.ts';
import { FrequentValues } from '../aggregate/frequent.ts';
import { patternsCollector } from '../aggregate/pattern-search.ts';
import { rankingCollector } from '../aggregate/ranking.ts';
import { Share } from '../aggregate/share.ts';
import { Counts, Statistics } from '../aggregate/statistics.ts';
import { Archive } from '../blocks/archive.ts';
import { trimBlockCaches } from '../blocks/block-cache.ts';
import { Indexes, type IndexOptions, nameOf } from '../blocks/indexes.ts';
import { SIZES } from '../blocks/layout.ts';
import { openBlocks } from '../blocks/open-blocks.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import { SearchedIndex } from '../blocks/searched-index.ts';
import { type QueryWithGroups, queryWithGroupsOf } from '../filter/named-groups.ts';
import type { Query } from '../filter/query.ts';
import { hintsCollector } from '../hints/collector.ts';
import { Doubts } from '../hints/doubts.ts';
import { FieldMemory } from '../hints/field-memory.ts';
import { Archiver } from '../indexer/archiver.ts';
import { blockPartOf } from '../indexer/copier.ts';
import { Indexer } from '../indexer/indexer.ts';
import { givingWay, Rebuilder } from '../indexer/rebuilder.ts';
import { logqlCollector } from '../logql/collector.ts';
import type {
  Aggregation,
  ArchiveCalls,
  BlockPart,
  Collector,
  CopyBlock,
  EngineCalls,
  FoundTimes,
  Hit,
  IndexState,
  IndexUpdate,
  Later,
  PartitionState,
  Range,
  ReadBatches,
  SearchRequest,
  Slice,
  WantedBlock,
} from '../protocol/types.ts';
import { PartitionReader } from '../records/reader.ts';
import { TimeSearch } from '../scan/by-time.ts';
import { ContextSearch } from '../scan/context.ts';
import { timesInBatches, timesInIndex } from '../scan/event-times.ts';
import { hitMakerOf } from '../scan/hits.ts';
import { RowSearch } from '../scan/rows.ts';
import { isIndexBehind } from '../scan/unindexed.ts';
import { named, VerdictMemory } from '../scan/verdicts.ts';
import type { WalkParts } from '../scan/walk.ts';
import { TroubleSearch } from '../trouble/collector.ts';
import { heapShareOf } from './heap-shares.ts';
import { type Applicant, type Job, Scheduler } from './scheduler.ts';

const SLICE_MS = 50;
/** A page by time gives up if its cursor has not moved by then. A search for live lines that takes longer is a scan of old ones. */
const REQUEST_MS = 30_000;

interface Search {
  readonly job: Job;
  readonly collector: Collector;
  readonly readers: readonly PartitionReader[];
  readonly query: QueryWithGroups;
  readonly doubts: Doubts;
  readonly isBehind: boolean;
  readonly output: SearchRequest['output'];
}

/** Live lines: an event stream, or a tail of Loki's API. */
function isLive(output: SearchRequest['output']): boolean {
  if (output.kind !== 'logql') return output.kind === 'rows' && output.limit === Number.POSITIVE_INFINITY;
  return output.logqlRequest.kind === 'entries' && output.logqlRequest.limit === null;
}

function limitMsOf({ isContinued, output, timeoutMs = 0, overtimeMs }: SearchRequest): number {
  if (isLive(output)) return REQUEST_MS;
  if (isContinued) return output.kind === 'rows-by-time' ? REQUEST_MS : 0;
  return Math.max(1, overtimeMs ?? timeoutMs);
}

export function applicantOf(request: SearchRequest): Applicant {
  const { caller = '', isContinued = false, query, output, overtimeMs } = request;
  const isStream = isLive(output);
  return {
    caller,
    question: `${output.kind} ${query}`,
    isContinued: isContinued && !isStream,
    limitMs: limitMsOf(request),
    hasOvertime: isStream || overtimeMs !== undefined,
    needsPlace: !isStream && output.kind !== 'rows' && output.kind !== 'rows-by-time',
  };
}

export class Engine implements EngineCalls {
  readonly #read: ReadBatches;
  readonly #indexes: Indexes;
  readonly #searches = new Map<number, Search>();
  /** What has come ahead of `open`, by the id of the search, and ahead of `updateIndex`. */
  readonly #addedRanges = new Map<number, readonly Range[]>();
  readonly #addedPartitions: PartitionState[] = [];
  readonly #verdicts = new VerdictMemory();
  readonly #fields = new FieldMemory();
  readonly #scheduler = new Scheduler(() => this.indexer.isWorking);
  #erasure: number | undefined;
  readonly #sliceMs: number;
  readonly #unindexedRows: number;
  readonly #archive: Archive | undefined;
  readonly indexer: Indexer;
  readonly rebuilder: Rebuilder;
  readonly archiver: Archiver | undefined;

  /** `sliceMs` is for tests. */
  constructor(
    read: ReadBatches,
    options: IndexOptions & {
      readonly archive?: ArchiveCalls;
      readonly copyBlock?: CopyBlock;
      readonly sliceMs?: number;
    },
  ) {
    this.#sliceMs = options.sliceMs ?? SLICE_MS;
    this.#read = read;
    this.#indexes = new Indexes(options);
    this.indexer = new Indexer(this.#indexes, read, options.sizes, options.copyBlock);
    this.#unindexedRows = options.sizes?.unindexedRows ?? SIZES.unindexedRows;
    const { archive: calls } = options;
    const sizes = { ...SIZES, ...options.sizes };
    const readSlowly = givingWay(read, () => this.#searches.size > 0 || this.indexer.isWorking);
    const isIndexing = (): boolean => this.indexer.isFillingGaps;
    this.rebuilder = new Rebuilder({
      indexes: this.#indexes,
      read: readSlowly,
      sizes,
      isIndexing,
      copier: this.indexer.copier,
    });
    if (calls === undefined) return;
    const archive = new Archive(calls, this.#indexes);
    this.#archive = archive;
    this.archiver = new Archiver({
      archive,
      calls,
      indexes: this.#indexes,
      read,
      sizes,
      rebuilding: { read: readSlowly, mustWait: () => isIndexing() || this.rebuilder.isWorking },
    });
  }

  async addRanges(id: number, ranges: readonly Range[]): Promise<void> {
    this.#addedRanges.set(id, this.#addedRanges.get(id)?.concat(ranges) ?? ranges);
  }

  async addPartitions(partitions: readonly PartitionState[]): Promise<void> {
    this.#addedPartitions.push(...partitions);
  }

  async open(id: number, last: SearchRequest): Promise<void> {
    const request = { ...last, ranges: this.#addedRanges.get(id)?.concat(last.ranges) ?? last.ranges };
    this.#addedRanges.delete(id);
    const own = queryWithGroupsOf(request);
    const share = Share.of(request);
    const query = named(share?.testedWith(own) ?? own, `search ${request.query}`);
    const verdictsOf = remembered((one: Query) => this.#verdicts.of(request.caller ?? '', one));
    const doubts = new Doubts(request);
    const { seesPodStates = false } = request;
    const isTail = request.output.kind === 'rows' && !request.isBackward;
    const partitions: WalkParts[] = [];
    if (request.ranges.some(({ low, partition }) => low < partition.localFirst))
      await this.#archive?.listed();
    for (const range of request.ranges) {
      const reader = new PartitionReader(
        range.mayVanish ? this.#readUnlessDeleted : this.#read,
        range.partition,
      );
      const { partition } = range;
      const local = await this.#indexes.forSearch(partition, reader, isTail);
      const index = this.#searchedIndexOf(partition, local);
      partitions.push({ request, query, range, reader, index, verdictsOf, witness: doubts, seesPodStates });
    }
    const readers = partitions.map(({ reader }) => reader);
    const isBehind = await isIndexBehind(request, partitions, this.#unindexedRows);
    const hurryAtMs = performance.now() + (request.indexWaitMs ?? Number.POSITIVE_INFINITY);
    const walked = isBehind ? partitions.map((parts) => ({ ...parts, hurryAtMs })) : partitions;
    const collector = await this.#collectorOf(request, walked, share, () => this.#aggregationBytes(id));
    const job = this.#scheduler.open(applicantOf(request));
    this.#searches.set(id, { job, collector, readers, query, doubts, isBehind, output: request.output });
  }

  #searchedIndexOf(partition: PartitionState, local: PartitionIndex): SearchedIndex {
    const archived = this.#archive?.lists.get(nameOf(partition));
    return new SearchedIndex(local, partition.localFirst, this.#archive, archived);
  }

  async indexedTimes(partitions: readonly PartitionState[]): Promise<(FoundTimes | null)[]> {
    const found: (FoundTimes | null)[] = [];
    for (const partition of partitions) {
      if (loopShare.spent()) await loopShare.turn();
      // To open an index may take a read of its last record, and a bucket may be away.
      const local =
        partition.first < partition.localFirst
          ? this.#indexes.opened(nameOf(partition))
          : await this.#indexes.of(partition, new PartitionReader(this.#read, partition)).catch(() => null);
      found.push(
        local ? await inTurns(timesInIndex(this.#searchedIndexOf(partition, local), partition)) : null,
      );
    }
    return found;
  }

  async batchTimes(
    { buffer, byteOffset }: Uint8Array,
    sizes: readonly number[],
  ): Promise<(FoundTimes | null)[]> {
    const found: (FoundTimes | null)[] = [];
    let position = byteOffset;
    for (const size of sizes) {
      found.push(await timesInBatches(Buffer.from(buffer, position, size)).catch(() => null));
      position += size;
    }
    return found;
  }

  /** To a walk, a deleted topic is then one whose records have all expired. */
  readonly #readUnlessDeleted: ReadBatches = (...place) =>
    this.#read(...place).catch((error: unknown) => {
      if (!(error instanceof LoggerError) || error.code !== 'unknown-topic') throw error;
      throw new LoggerError('offset-gone', error.message, { extra: { first: Number.MAX_SAFE_INTEGER } });
    });

  async #collectorOf(
    request: SearchRequest,
    partitions: readonly WalkParts[],
    share: Share | undefined,
    roomBytes: () => number,
  ): Promise<Collector> {
    const { output } = request;
    switch (output.kind) {
      case 'rows':
        return new RowSearch(
          partitions,
          request.isBackward,
          output.limit,
          hitMakerOf(request, output),
          request.horizonMs,
        );
      case 'rows-by-time':
        return new TimeSearch(partitions, request, output, hitMakerOf(request, output));
      case 'context':
        return await ContextSearch.around(partitions[0] as WalkParts, output, hitMakerOf(request, output));
      case 'counts':
        return newestFirst(partitions, new Counts(output), roomBytes);
      case 'stats':
        return newestFirst(partitions, new Statistics(output, share), roomBytes);
      case 'ranking':
        return rankingCollector(partitions, output, hitMakerOf(request, output), roomBytes);
      case 'values':
        return newestFirst(partitions, new FrequentValues(output), roomBytes);
      case 'patterns':
        return patternsCollector(partitions, output, roomBytes);
      case 'changes':
        return newestFirst(partitions, new Changes(output), roomBytes);
      case 'trouble':
        return new TroubleSearch(partitions, request, output, roomBytes);
      case 'hints': {
        const surveys = this.#fields.of(request.caller ?? '', request.ranges, request.seesPodStates === true);
        return hintsCollector(partitions, request.query, output, surveys);
      }
      case 'logql':
        return logqlCollector(partitions, request, output.logqlRequest, roomBytes);
      case 'fields':
        return fieldsCollector(partitions, output, roomBytes);
    }
  }

  #aggregationBytes(id: number): number {
    const aggregations = [...this.#searches].filter(
      ([_, { collector }]) => collector.aggregation !== undefined,
    );
    const others = aggregations.filter(([other]) => other !== id);
    return heapShareOf(
      this.#searches.get(id),
      others.map(([_, search]) => search),
    );
  }

  #search(id: number): Search {
    const search = this.#searches.get(id);
    if (search === undefined)
      throw new LoggerError('search-failed', 'the search was stopped before it finished; run it again');
    return search;
  }

  async next(id: number, isLate = false, isInTheWay = false): Promise<Slice> {
    const { job, collector, readers, query, doubts, isBehind, output } = this.#search(id);
    if (isInTheWay && job.isLong && !isLate)
      throw new LoggerError(
        'too-many-requests',
        'this long search of thousands of topics was stopped to make room for another: choose fewer topics, or a shorter time range',
      );
    const work = (): ReturnType<Collector['next']> => {
      const endMs = performance.now() + this.#sliceMs;
      return collector.next(() => performance.now() > endMs, isLate);
    };
    const slice = await this.#scheduler.run(job, work, isLate);
    if (job.isContinued && output.kind === 'rows-by-time' && `${slice.byTime?.after}` !== `${output.after}`)
      this.#scheduler.makePatient(job);
    return {
      ...slice,
      isIndexBehind: isBehind,
      groupHints: query.hints(),
      hasDoubts: doubts.remain,
      readBytes: readers.reduce((sum, reader) => sum + reader.readBytes, 0),
    };
  }

  async aggregation(id: number): Promise<Aggregation> {
    return (await this.#search(id).collector.aggregation?.()) as Aggregation;
  }

  async aggregatedHits(id: number): Promise<readonly Hit[]> {
    return (await this.#search(id).collector.aggregatedHits?.()) ?? [];
  }

  async close(id: number): Promise<void> {
    const search = this.#searches.get(id);
    if (search !== undefined) this.#scheduler.close(search.job);
    if (search?.output.kind === 'trouble') openBlocks.clear();
    this.#searches.delete(id);
  }

  async blockPart(wanted: WantedBlock, at: number): Promise<BlockPart | Later | null> {
    return blockPartOf(this.#indexes, wanted, at, (index, block) =>
      block === null ? this.indexer.willBuild(index, wanted.offset) : this.rebuilder.willRebuild(block),
    );
  }

  async shrink(): Promise<void> {
    if (this.#searches.size > 0 || this.indexer.isWorking) return;
    trimBlockCaches();
    shrinkHeap();
  }

  async updateIndex(last: IndexUpdate): Promise<IndexState> {
    const update = { ...last, partitions: this.#addedPartitions.splice(0).concat(last.partitions) };
    if (update.erasure !== this.#erasure) {
      this.#verdicts.clear();
      this.#fields.clear();
    }
    this.#erasure = update.erasure;
    void this.indexer.updateIndex(update);
    void this.rebuilder.update(update);
    void this.archiver?.update(update);
    const outdatedBlocks = this.#indexes.outdatedBlocks + (this.#archive?.outdatedBlocks ?? 0);
    return { ...this.indexer.state, outdatedBlocks, archiveErasure: this.archiver?.erasure };
  }
}
