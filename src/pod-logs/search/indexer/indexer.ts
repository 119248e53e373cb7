// Writes the blocks that plan.ts asks for, one at a time and between the steps of searches.
import { LoggerError, messageOf } from '../../../common/errors.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { Indexes } from '../blocks/indexes.ts';
import { SIZES, type Sizes } from '../blocks/layout.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import type { CopyBlock, IndexState, IndexUpdate, PartitionState, ReadBatches } from '../protocol/types.ts';
import { PartitionReader } from '../records/reader.ts';
import { buildBlock } from './build.ts';
import { Copier, type Copy, type IndexedPartition } from './copier.ts';
import { type Indexed, lagOf, lowOf, newestOf, olderOf, type Plan } from './plan.ts';
import { Tails } from './tails.ts';

/** A few new records get their block after so many updates, which come once a second. */
const WAITED_UPDATES = 5;
/** Each small block is encoded again when it is joined. So while records arrive and nobody searches them, they wait and grow this much more. */
const UNSEARCHED_FACTOR = 12;
/** For each update. Even the smallest block takes milliseconds, and hundreds of partitions may have a few new records. */
const SHORT_BLOCKS_MAX = 4;
/** For each update, the requests for tails that bring no block, and as many for gaps. Each costs the leader a little. */
const VAIN_REQUESTS_MAX = 8;
/** Times `Sizes.firstRows`. The leader builds a shorter gap in less time than another logger may take to answer. */
const COPIED_GAP_FACTOR = 4;
/** Retention and deletions are known at the next update, and a bucket reports its own trouble. */
const PASSING = ['offset-gone', 'unknown-topic', 'not-ready', 'bucket-unavailable', 'bucket-damaged'];

/** The work on one update. */
interface Pass {
  /** The wanted partitions, without those that are found to need no block. */
  served: IndexedPartition[];
  /** These wait for the next update. */
  readonly failed: Set<PartitionState>;
  /** The leader has yet to fill the newest gap of these. */
  readonly awaited: Set<PartitionState>;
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
  readonly copier: Copier;
  readonly #tails: Tails;
  /** The wanted partitions, also those that need no block. */
  #wanted = new Map<PartitionIndex, PartitionState>();
  /** The indexes that have failed in the last pass. */
  #failed = new Set<PartitionIndex>();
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

  constructor(
    indexes: Indexes,
    read: ReadBatches,
    sizes?: Partial<Sizes>,
    copyBlock: CopyBlock = async () => null,
  ) {
    this.#indexes = indexes;
    this.#read = read;
    this.#sizes = { ...SIZES, ...sizes };
    this.copier = new Copier(copyBlock, COPIED_GAP_FACTOR * this.#sizes.firstRows);
    this.#tails = new Tails(this.#sizes);
  }

  get state(): IndexState {
    return { ...this.#state, sizeBytes: this.#indexes.sizeBytes, indexed: this.#indexes.offsets };
  }

  get isWorking(): boolean {
    return this.#working !== null;
  }

  /** Whether a follower may wait for a block with this offset. */
  willBuild(index: PartitionIndex, offset: number): boolean {
    const partition = this.#wanted.get(index);
    if (partition === undefined || this.#isFollower || this.#failed.has(index)) return false;
    return offset >= lowOf({ partition, index });
  }

  get #isFollower(): boolean {
    return this.#latest?.isFollower === true;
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
    for (let update: IndexUpdate | null = null; update !== this.#latest;) {
      update = this.#latest as IndexUpdate;
      const pass = await this.#begin(this.#waiting.splice(0));
      const lag = (): number => pass.served.reduce((sum, one) => sum + lagOf(one), 0);
      this.#quietUpdates = lag() > this.#state.lag ? 1 : this.#quietUpdates + 1;
      this.#state = { ...this.#state, lag: lag() };
      await this.#copyTails(pass);
      await this.#writeShort(pass);
      do {
        const written = [await this.#writeNewest(pass), await this.#writeOlder(pass)];
        const isIndexing = written.includes(true);
        this.#served = pass.served = pass.served.filter(needsBlocks);
        this.#state = { ...this.#state, lag: lag(), isIndexing, problem: pass.problem };
      } while (this.#state.isIndexing && update === this.#latest);
      this.#failed = new Set(pass.served.flatMap((one) => (pass.failed.has(one.partition) ? one.index : [])));
    }
  }

  async #begin(updates: readonly IndexUpdate[]): Promise<Pass> {
    const pass: Pass = { served: [], failed: new Set(), awaited: new Set(), problem: null };
    const served = new Map(updates[0]?.isPartial ? this.#served.map((one) => [one.index, one]) : []);
    const allWanted = updates[0]?.isPartial ? this.#wanted : new Map<PartitionIndex, PartitionState>();
    for (const { partitions, isPartial, wanted, erasure } of updates) {
      const kept = new Set(isPartial ? [] : this.#indexes.prune(partitions));
      const wantedIds = new Set(wanted);
      const isErasing = erasure !== undefined && erasure !== this.#state.erasure && !isPartial;
      if (isErasing && this.#indexes.hasOnly(partitions)) this.#state = { ...this.#state, erasure };
      for (const partition of partitions.filter((one) => wantedIds.has(one.topicId) || kept.has(one)))
        try {
          const reader = new PartitionReader(this.#read, partition);
          const one = { partition, index: await this.#indexes.of(partition, reader), reader };
          if (wantedIds.has(partition.topicId)) allWanted.set(one.index, partition);
          if (wantedIds.has(partition.topicId) && needsBlocks(one)) served.set(one.index, one);
          if (loopShare.spent()) await loopShare.turn();
        } catch (error) {
          noteFailure(pass, partition, error);
        }
    }
    this.#wanted = allWanted;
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
    return index.isSearched || this.#quietUpdates >= WAITED_UPDATES ? 1 : UNSEARCHED_FACTOR;
  }

  #isShort(served: Indexed, { sizeBytes }: { sizeBytes: number }): boolean {
    return sizeBytes < this.#patienceOf(served) * this.#sizes.tailBytes;
  }

  async #copyTails(pass: Pass): Promise<void> {
    const isQuiet = this.#quietUpdates >= WAITED_UPDATES;
    let vainRequests = 0;
    for (const served of this.#tails.dueOf(pass.served, this.#isFollower, isQuiet)) {
      if (!(await this.#copyTail(pass, served))) vainRequests += 1;
      if (vainRequests === VAIN_REQUESTS_MAX) return;
    }
  }

  /** Returns whether the leader had a block. */
  async #copyTail(pass: Pass, served: IndexedPartition): Promise<boolean> {
    for (let hasCopied = false; ; hasCopied = true) {
      const tail = this.#tails.copiedOf(served);
      if (tail === null) return hasCopied;
      const isCopied = await this.#add(pass, served, async () => {
        const copy = await this.copier.fromLeader(served, tail.from);
        this.#tails.noteAnswer(served, copy === null);
        return copy;
      });
      if (!isCopied) return hasCopied;
    }
  }

  /** Each search parses the records without a block, so those go first that have cost the most. */
  async #writeShort(pass: Pass): Promise<void> {
    const due = pass.served.flatMap((served) => {
      const plan = newestOf(served, this.#sizes);
      const waited = plan && this.#isShort(served, plan) ? (this.#waited.get(served.index) ?? 0) + 1 : 0;
      this.#waited.set(served.index, waited);
      return plan === null ||
        waited < this.#patienceOf(served) * WAITED_UPDATES ||
        this.#tails.isLeftToLeader(served)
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
      const plan = this.#tails.isLeftToLeader(served) ? null : newestOf(served, this.#sizes);
      if (plan && !this.#isShort(served, plan) && (await this.#write(pass, served, plan))) hasWritten = true;
    }
    return hasWritten;
  }

  /** One block, in the newest gap of all partitions. */
  async #writeOlder(pass: Pass): Promise<boolean> {
    const gaps = pass.served.flatMap((served) => {
      const plan =
        pass.failed.has(served.partition) || pass.awaited.has(served.partition) ? null : olderOf(served);
      return plan === null ? [] : { served, plan };
    });
    const [newest] = gaps.sort((a, b) => b.plan.logMs - a.plan.logMs);
    this.isFillingGaps = newest !== undefined || pass.awaited.size > 0;
    if (newest === undefined || pass.awaited.size === VAIN_REQUESTS_MAX) return false;
    const { served, plan } = newest;
    await this.#add(pass, served, async () => {
      const copy = await this.copier.forGap(served, plan.to - 1, this.#isFollower);
      if (copy === 'later') pass.awaited.add(served.partition);
      return copy ?? buildBlock(served.partition, served.reader, plan, this.#sizes);
    });
    return true;
  }

  #write(pass: Pass, served: IndexedPartition, plan: Plan | null): Promise<boolean> {
    return this.#add(
      pass,
      served,
      async () => plan && buildBlock(served.partition, served.reader, plan, this.#sizes),
    );
  }

  /** Returns whether `make` has given a block, and that is in the index. */
  async #add(pass: Pass, served: IndexedPartition, make: () => Promise<Copy>): Promise<boolean> {
    if (pass.failed.has(served.partition)) return false;
    const beforeBytes = served.index.sizeBytes;
    try {
      const block = await make();
      if (block === null || block === 'later') return false;
      served.index.add(block.head, block.bytes);
    } catch (error) {
      noteFailure(pass, served.partition, error);
      return false;
    }
    this.#makeRoom(pass, served.index.sizeBytes - beforeBytes);
    return true;
  }
}
