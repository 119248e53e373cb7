// Writes the blocks that plan.ts asks for, one at a time and between the steps of searches.
import { batchesOf } from '../../batch/index.ts';
import { LoggerError, messageOf } from '../../errors.ts';
import { release } from '../../lib/buffers.ts';
import { loopShare } from '../../lib/loop-share.ts';
import { inTurns, type Steps } from '../../lib/turns.ts';
import { type Block, OpenBlock } from '../blocks/block.ts';
import type { Indexes } from '../blocks/indexes.ts';
import { SIZES, type Sizes } from '../blocks/layout.ts';
import type { PartitionIndex } from '../blocks/partition-index.ts';
import { DamagedBlock } from '../blocks/sections.ts';
import { readingOf } from '../fields/reading.ts';
import type { IndexState, IndexUpdate, PartitionState, ReadBatches } from '../protocol/types.ts';
import { PartitionReader } from '../records/reader.ts';
import { Records } from '../records/records.ts';
import { type BlockStats, BlockWriter } from './block-writer.ts';
import { fetchedOf, type Indexed, lagOf, newestOf, olderOf, type Plan } from './plan.ts';

const READ_BYTES = 128 * 1024;
/** A few new records get their block after so many updates, which come once a second. */
const WAITED_UPDATES = 5;
/** For each update. Even the smallest block takes milliseconds, and hundreds of partitions may have a few new records. */
const SHORT_BLOCKS_MAX = 4;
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

const needsBlocks = (indexed: Indexed): boolean => lagOf(indexed) > 0 || !indexed.index.fetched.isEmpty;

function noteFailure(pass: Pass, partition: PartitionState, error: unknown): void {
  pass.failed.add(partition);
  if (!(error instanceof LoggerError && PASSING.includes(error.code))) pass.problem = messageOf(error);
}

export class Indexer {
  readonly #indexes: Indexes;
  readonly #read: ReadBatches;
  readonly #sizes: Sizes;
  /** For how many updates a few new records have waited. */
  readonly #waited = new WeakMap<PartitionIndex, number>();
  #latest: IndexUpdate | null = null;
  /** The updates that wait for a pass, from the last whole one on. */
  #waiting: IndexUpdate[] = [];
  /** Those of the last pass. A partial update continues with them. */
  #served: IndexedPartition[] = [];
  #working: Promise<void> | null = null;
  #state = { lag: 0, isIndexing: false, problem: null as string | null };

  constructor(indexes: Indexes, read: ReadBatches, sizes?: Partial<Sizes>) {
    this.#indexes = indexes;
    this.#read = read;
    this.#sizes = { ...SIZES, ...sizes };
  }

  get state(): IndexState {
    return { ...this.#state, sizeBytes: this.#indexes.sizeBytes };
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
      this.#state = { ...this.#state, lag: lag() };
      await this.#writeShort(pass);
      do {
        const written = [await this.#writeNewest(pass), await this.#writeOlder(pass)];
        // Last, so that no other record waits for a bucket.
        const isIndexing = written.includes(true) || (await this.#writeFetched(pass));
        this.#served = pass.served = pass.served.filter(needsBlocks);
        this.#state = { lag: lag(), isIndexing, problem: pass.problem };
      } while (this.#state.isIndexing && update === this.#latest);
    }
  }

  async #begin(updates: readonly IndexUpdate[]): Promise<Pass> {
    const pass: Pass = { served: [], failed: new Set(), problem: null };
    const served = new Map(updates[0]?.isPartial ? this.#served.map((one) => [one.index, one]) : []);
    for (const { partitions, isPartial, wanted } of updates) {
      const [kept, wantedIds] = [new Set(isPartial ? [] : this.#indexes.prune(partitions)), new Set(wanted)];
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

  /** Each search parses the records without a block, so those go first that have cost the most. */
  async #writeShort(pass: Pass): Promise<void> {
    const due = pass.served.flatMap((served) => {
      const plan = newestOf(served, this.#sizes);
      const waited = plan?.isShort ? (this.#waited.get(served.index) ?? 0) + 1 : 0;
      this.#waited.set(served.index, waited);
      return plan === null || waited < WAITED_UPDATES ? [] : { served, cost: waited * (plan.to - plan.from) };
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
      if (plan?.isShort === false && (await this.#write(pass, served, plan))) hasWritten = true;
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
    if (newest !== undefined) await this.#write(pass, newest.served, newest.plan);
    return newest !== undefined;
  }

  async #writeFetched(pass: Pass): Promise<boolean> {
    for (const served of pass.served) {
      // It is put back only after a success, so a bucket that is away is not asked again before the next search.
      const span = pass.failed.has(served.partition) ? null : served.index.fetched.take();
      if (span === null) continue;
      if (await this.#write(pass, served, fetchedOf(served, span)))
        served.index.fetched.add(span.from, span.to);
      return true;
    }
    return false;
  }

  async #write(pass: Pass, served: IndexedPartition, plan: Plan | null): Promise<boolean> {
    if (plan === null || pass.failed.has(served.partition)) return false;
    const beforeBytes = served.index.sizeBytes;
    try {
      const { writer, known } = await inTurns(begun(plan, this.#sizes));
      await addBatches(served, plan.to, writer, known);
      const { head, bytes } = await inTurns(writer.finish(known));
      served.index.add(head, bytes);
      if (head.isFinal) await inTurns(served.index.shareWords(this.#sizes.sharedBlocks));
    } catch (error) {
      noteFailure(pass, served.partition, error);
      return false;
    }
    this.#makeRoom(pass, served.index.sizeBytes - beforeBytes);
    return true;
  }
}

/** A writer with the blocks that the plan joins. If one is damaged, or they have too many columns, it begins with their records instead. */
function* begun(plan: Plan, sizes: Sizes): Steps<{ writer: BlockWriter; known: BlockStats }> {
  const from = plan.joined[0]?.from ?? plan.from;
  const writer = new BlockWriter(from, sizes, plan.to);
  const known = {
    to: from,
    firstLogMs: Number.MAX_SAFE_INTEGER,
    lastLogMs: 0,
    storedBytes: 0,
    batchBytesMax: 0,
    isFinal: Number(plan.isFinal),
  };
  for (const block of plan.joined) {
    if (!(yield* takesIn(writer, block))) return yield* begun({ ...plan, from, joined: [] }, sizes);
    extend(known, block);
  }
  return { writer, known };
}

function* takesIn(writer: BlockWriter, head: Block): Steps<boolean> {
  using block = new OpenBlock(head);
  try {
    return yield* writer.addBlock(block);
  } catch (error) {
    if (error instanceof DamagedBlock) return false;
    throw error;
  }
}

function extend(known: BlockStats, next: Omit<BlockStats, 'isFinal'>): void {
  known.to = next.to;
  known.firstLogMs = Math.min(known.firstLogMs, next.firstLogMs);
  known.lastLogMs = next.lastLogMs;
  known.storedBytes += next.storedBytes;
  known.batchBytesMax = Math.max(known.batchBytesMax, next.batchBytesMax);
}

/** Adds the records from `known.to` up to `end`, or until the block is full. */
async function addBatches(
  { partition, reader }: IndexedPartition,
  end: number,
  writer: BlockWriter,
  known: BlockStats,
): Promise<void> {
  while (known.to < end) {
    const read = await reader.read(known.to, READ_BYTES);
    using _ = { [Symbol.dispose]: () => release(read) };
    for (const { header, bytes } of batchesOf(read)) {
      using records = await Records.of(bytes, header, readingOf(partition.reading));
      const batchEnd = Math.min(end, header.baseOffset + header.lastOffsetDelta + 1);
      const to = await addRecords(records, known.to, batchEnd, writer);
      const offsets = Math.max(0, to - Math.max(known.to, header.baseOffset));
      if (to > known.to)
        extend(known, {
          to,
          firstLogMs: records.logMsFrom(known.to),
          lastLogMs: records.logMsFrom(to - 1),
          storedBytes: (bytes.length * offsets) / (header.lastOffsetDelta + 1),
          batchBytesMax: bytes.length,
        });
      if (to < batchEnd || to === end) return;
    }
  }
}

/** Between two looks at the clock. */
const RECORDS_IN_A_ROW = 16;

/** Adds the records in [from, to). Returns the offset of the first one that does not fit, or else `to`. */
async function addRecords(records: Records, from: number, to: number, writer: BlockWriter): Promise<number> {
  for (let place = records.placeOf(from), end = records.placeOf(to); place < end; place += 1) {
    if (!writer.hasRoomFor(records.offsetAt(place))) return records.offsetAt(place);
    writer.add(records, place);
    if (place % RECORDS_IN_A_ROW === 0 && loopShare.spent()) await loopShare.turn();
  }
  return to;
}
