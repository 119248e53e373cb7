// The searches in progress and the indexer. It runs in the search thread. A search works only while the logger asks for its next slice,
// so one whose client is slow or gone costs nothing.
import { shrinkHeap } from '../engine.ts';
import { LoggerError } from '../errors.ts';
import { Indexer } from './blocks/indexer.ts';
import { Indexes, type IndexOptions } from './blocks/indexes.ts';
import { logqlWork } from './logql/work.ts';
import { queryOf } from './query/query.ts';
import { TimeSearch } from './scan/by-time.ts';
import { ContextSearch } from './scan/context.ts';
import { hitMakerOf } from './scan/hits.ts';
import { PartitionReader } from './scan/reader.ts';
import { RowSearch } from './scan/rows.ts';
import type { WalkParts } from './scan/walk.ts';
import { FieldList, FrequentValues } from './tally/frequent.ts';
import { Counts, Statistics } from './tally/statistics.ts';
import { newestFirst } from './tally/tallying.ts';
import type { EngineCalls, IndexState, Order, ReadBatches, Slice, Tally, Upkeep, Work } from './types.ts';

const SLICE_MS = 50;
/** The heap that one tally may fill, and that all of them share. */
const TALLY_BYTES_MAX = 12 * 1024 * 1024;
const TALLIES_BYTES_MAX = 32 * 1024 * 1024;

interface Search {
  readonly work: Work;
  readonly readers: readonly PartitionReader[];
}

export class Engine implements EngineCalls {
  readonly #read: ReadBatches;
  readonly #indexes: Indexes;
  readonly #searches = new Map<number, Search>();
  readonly #sliceMs: number;
  readonly indexer: Indexer;

  /** `sliceMs` is for tests. */
  constructor(read: ReadBatches, options: IndexOptions & { readonly sliceMs?: number }) {
    this.#sliceMs = options.sliceMs ?? SLICE_MS;
    this.#read = read;
    this.#indexes = new Indexes(options);
    this.indexer = new Indexer(this.#indexes, read, options.sizes);
  }

  async open(id: number, order: Order): Promise<void> {
    const query = queryOf(order.query);
    const partitions: WalkParts[] = [];
    for (const range of order.ranges) {
      const reader = new PartitionReader(this.#read, range.partition);
      partitions.push({
        order,
        query,
        range,
        reader,
        index: await this.#indexes.forSearch(range.partition, reader),
      });
    }
    const readers = partitions.map(({ reader }) => reader);
    this.#searches.set(id, { work: await this.#workOf(order, partitions), readers });
  }

  async #workOf(order: Order, partitions: readonly WalkParts[]): Promise<Work> {
    const { goal } = order;
    switch (goal.kind) {
      case 'rows':
        return new RowSearch(partitions, order.isBackward, goal.limit, hitMakerOf(order, goal));
      case 'rows-by-time':
        return new TimeSearch(partitions, order, goal, hitMakerOf(order, goal));
      case 'context':
        return await ContextSearch.around(partitions[0] as WalkParts, goal, hitMakerOf(order, goal));
      case 'counts':
        return newestFirst(partitions, new Counts(goal), this.#tallyBytes);
      case 'stats':
        return newestFirst(partitions, new Statistics(goal), this.#tallyBytes);
      case 'values':
        return newestFirst(partitions, new FrequentValues(goal), this.#tallyBytes);
      case 'logql':
        return logqlWork(partitions, order, goal.question, this.#tallyBytes);
      case 'fields':
        return newestFirst(partitions, new FieldList(goal), this.#tallyBytes);
    }
  }

  readonly #tallyBytes = (): number => {
    const tallies = [...this.#searches.values()].filter(({ work }) => work.tally !== undefined);
    return Math.min(TALLY_BYTES_MAX, TALLIES_BYTES_MAX / tallies.length);
  };

  #search(id: number): Search {
    const search = this.#searches.get(id);
    if (search === undefined) throw new LoggerError('search-failed', 'the search is not open');
    return search;
  }

  async next(id: number, isLate = false): Promise<Slice> {
    const { work, readers } = this.#search(id);
    const endMs = performance.now() + this.#sliceMs;
    const slice = await work.next(() => performance.now() > endMs, isLate);
    return { ...slice, readBytes: readers.reduce((sum, reader) => sum + reader.readBytes, 0) };
  }

  async tally(id: number): Promise<Tally> {
    return this.#search(id).work.tally?.() as Tally;
  }

  async close(id: number): Promise<void> {
    this.#searches.delete(id);
  }

  async shrink(): Promise<void> {
    if (this.#searches.size === 0 && !this.indexer.isWorking) shrinkHeap();
  }

  async keepUp(upkeep: Upkeep): Promise<IndexState> {
    void this.indexer.keepUp(upkeep);
    return this.indexer.state;
  }
}
