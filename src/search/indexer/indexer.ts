// Writes the blocks that plan.ts asks for, one at a time and between the steps of searches.
import { LoggerError, messageOf } from '../../errors.ts';
import { loopShare } from '../../lib/loop-share.ts';
import type { Indexes } from '../blocks/indexes.ts';
import { SIZES, type Sizes } from '../blocks/layout.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import type { CopyBlock, IndexState, IndexUpdate, PartitionState, ReadBatches } from '../protocol/types.ts';
import { PartitionReader } from '../records/reader.ts';
import { buildBlock } from './build.ts';
import { Copier } from './copier.ts';
import { type Indexed, lagOf, newestOf, olderOf, type Plan } from './plan.ts';

/** A few new records get their block after so many updates, which come once a second. */
const WAITED_UPDATES = 5;
/** Each small block is encoded again when it is joined. So while records arrive and nobody searches them, they wait and grow this much more. */
const UNSEARCHED_FACTOR = 12;
const SEARCHED_MS = 5 * 60_000;
/** For each update. Even the smallest block takes milliseconds, and hundreds of partitions may have a few new records. */
const SHORT_BLOCKS_MAX = 4;
/** Times `Sizes.firstRows`. A shorter gap is built in less time than another logger may take to answer. */
const COPIED_GAP_FACTOR = 4;
/** Retention and deletions are known at the next update, and a bucket reports its own trouble. */
const PASSING = ['offset-gone', 'unknown-topic', 'not-ready', 'bucket-unavailable', 'bucket-damaged'];

interface IndexedPartition extends Indexed {
  readonly reader: PartitionReader;
}

/** The work on one update. */
interface Pass {
  /** The wanted partitions, without those that are found to need no block. */
  served: IndexedPartition[];
  /** These wait for the next update. */
  readonly failed: Set<PartitionState>;
  problem: string | null;
}

const needsBlocks = (indexed: Indexed): boolean => lagOf(indexed) > 0;

function noteFailure(pass: Pass, partition: PartitionState, error: unknown): void {
  pass.failed.add(partition);
  if (!(error instanceof LoggerError && PASSING.includes(error.code))) pass.problem = messageOf(error);
}

export class Indexer {
  readonly #indexes: Indexes;
  readonly #read: ReadBatches;
  readonly #sizes: Sizes;
  readonly #copier: Copier | undefined;
  /** For how many updates a few new records have waited. */
  readonly #waited = new WeakMap<PartitionIndex, number>();
  /** The updates since the last one with new records. */
  #quietUpdates = 0;
  #latest: IndexUpdate | null = null;
  /** The updates that wait for a pass, from the last whole one on. */
  #waiting: IndexUpdate[] = [];
  /** Those of the last pass. A partial update continues with them. */
  #served: IndexedPartition[] = [];
  #working: Promise<void> | null = null;
  /** Whether its last look found older records without a block. */
  isFillingGaps = false;
  #state: Omit<IndexState, 'sizeBytes' | 'indexed'> = { lag: 0, isIndexing: false, problem: null };

  constructor(indexes: Indexes, read: ReadBatches, sizes?: Partial<Sizes>, copyBlock?: CopyBlock) {
    this.#indexes = indexes;
    this.#read = read;
    this.#sizes = { ...SIZES, ...sizes };
    this.#copier = copyBlock && new Copier(copyBlock, COPIED_GAP_FACTOR * this.#sizes.firstRows);
  }

  get state(): IndexState {
    return { ...this.#state, sizeBytes: this.#indexes.sizeBytes, indexed: this.#indexes.offsets };
  }

  get isWorking(): boolean {
    return this.#working !== null;
  }

  /** Resolves when nothing more is due. Does not reject. */
  updateIndex(update: IndexUpdate): Promise<void> {
    this.#latest = update;
    this.#waiting = update.isPartial ? [...this.#waiting, update] : [update];
    this.#working ??= this.#work().finally(() => {
      this.#working = null;
    });
    return this.#working;
  }

  async #work(): Promise<void> {
    for (let update: IndexUpdate | null = null; update !== this.#latest; ) {
      update = this.#latest as IndexUpdate;
      const pass = await this.#begin(this.#waiting.splice(0));
      const lag = (): number => pass.served.reduce((sum, one) => sum + lagOf(one), 0);
      this.#quietUpdates = lag() > this.#state.lag ? 1 : this.#quietUpdates + 1;
      this.#state = { ...this.#state, lag: lag() };
      await this.#writeShort(pass);
      do {
        const written = [await this.#writeNewest(pass), await this.#writeOlder(pass)];
        const isIndexing = written.includes(true);
        this.#served = pass.served = pass.served.filter(needsBlocks);
        this.#state = { ...this.#state, lag: lag(), isIndexing, problem: pass.problem };
      } while (this.#state.isIndexing && update === this.#latest);
    }
  }

  async #begin(updates: readonly IndexUpdate[]): Promise<Pass> {
    const pass: Pass = { served: [], failed: new Set(), problem: null };
    const served = new Map(updates[0]?.isPartial ? this.#served.map((one) => [one.index, one]) : []);
    for (const { partitions, isPartial, wanted, erasure } of updates) {
      const kept = new Set(isPartial ? [] : this.#indexes.prune(partitions));
      const wantedIds = new Set(wanted);
      const isErasing = erasure !== undefined && erasure !== this.#state.erasure && !isPartial;
      if (isErasing && this.#indexes.hasOnly(partitions)) this.#state = { ...this.#state, erasure };
      for (const partition of partitions.filter((one) => wantedIds.has(one.topicId) || kept.has(one)))
        try {
          const reader = new PartitionReader(this.#read, partition);
          const one = { partition, index: await this.#indexes.of(partition, reader), reader };
          if (wantedIds.has(partition.topicId) && needsBlocks(one)) served.set(one.index, one);
          if (loopShare.spent()) await loopShare.turn();
        } catch (error) {
          noteFailure(pass, partition, error);
        }
    }
    pass.served = [...served.values()];
    this.#makeRoom(pass);
    return pass;
  }

  /** Without room, nothing more is written in this pass. */
  #makeRoom(pass: Pass, writtenBytes?: number): void {
    try {
      if (!this.#indexes.makeRoom(this.#latest?.reservedBytes, writtenBytes))
        throw new Error('the volume is nearly full');
    } catch (error) {
      for (const { partition } of pass.served) noteFailure(pass, partition, error);
    }
  }

  #patienceOf({ index }: Indexed): number {
    const isSearched = performance.now() < index.searchedMs + SEARCHED_MS;
    return isSearched || this.#quietUpdates >= WAITED_UPDATES ? 1 : UNSEARCHED_FACTOR;
  }

  #isShort(served: Indexed, { sizeBytes }: { sizeBytes: number }): boolean {
    return sizeBytes < this.#patienceOf(served) * this.#sizes.tailBytes;
  }

  /** Each search parses the records without a block, so those go first that have cost the most. */
  async #writeShort(pass: Pass): Promise<void> {
    const due = pass.served.flatMap((served) => {
      const plan = newestOf(served, this.#sizes);
      const waited = plan && this.#isShort(served, plan) ? (this.#waited.get(served.index) ?? 0) + 1 : 0;
      this.#waited.set(served.index, waited);
      return plan === null || waited < this.#patienceOf(served) * WAITED_UPDATES
        ? []
        : { served, cost: waited * (plan.to - plan.from) };
    });
    for (const { served } of due.sort((a, b) => b.cost - a.cost).slice(0, SHORT_BLOCKS_MAX)) {
      this.#waited.delete(served.index);
      await this.#write(pass, served, newestOf(served, this.#sizes));
    }
  }

  // Each of these returns whether there may be more to do.

  async #writeNewest(pass: Pass): Promise<boolean> {
    let hasWritten = false;
    for (const served of pass.served) {
      const plan = newestOf(served, this.#sizes);
      if (plan && !this.#isShort(served, plan) && (await this.#write(pass, served, plan))) hasWritten = true;
    }
    return hasWritten;
  }

  /** One block, in the newest gap of all partitions. */
  async #writeOlder(pass: Pass): Promise<boolean> {
    const gaps = pass.served.flatMap((served) => {
      const plan = pass.failed.has(served.partition) ? null : olderOf(served);
      return plan === null ? [] : { served, plan };
    });
    const [newest] = gaps.sort((a, b) => b.plan.logMs - a.plan.logMs);
    this.isFillingGaps = newest !== undefined;
    if (newest !== undefined) await this.#write(pass, newest.served, newest.plan, this.#copier);
    return newest !== undefined;
  }

  async #write(pass: Pass, served: IndexedPartition, plan: Plan | null, copier?: Copier): Promise<boolean> {
    if (plan === null || pass.failed.has(served.partition)) return false;
    const beforeBytes = served.index.sizeBytes;
    try {
      const copy = copier && (await copier.blockAt(served, served.reader, plan.to - 1));
      const { head, bytes } = copy ?? (await buildBlock(served.partition, served.reader, plan, this.#sizes));
      served.index.add(head, bytes);
    } catch (error) {
      noteFailure(pass, served.partition, error);
      return false;
    }
    this.#makeRoom(pass, served.index.sizeBytes - beforeBytes);
    return true;
  }
}
