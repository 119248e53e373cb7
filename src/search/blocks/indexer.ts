// Writes the blocks that are missing, one at a time and between the steps of searches.
//
// Large blocks take less room and are searched faster, but new records should not wait for one. So those get small blocks, and a run
// of small blocks is later indexed again as one.
import { batchesOf } from '../../batch/index.ts';
import { LoggerError, messageOf } from '../../errors.ts';
import { release } from '../../lib/buffers.ts';
import { loopShare } from '../../lib/loop-share.ts';
import { inTurns } from '../../lib/turns.ts';
import { readingOf } from '../fields/reading.ts';
import type { IndexState, IndexUpdate, PartitionState, ReadBatches } from '../protocol/types.ts';
import { PartitionReader } from '../records/reader.ts';
import { Records } from '../records/records.ts';
import type { Block } from './block.ts';
import { BlockWriter } from './block-writer.ts';
import type { Indexes } from './indexes.ts';
import { SIZES, type Sizes } from './layout.ts';
import type { PartitionIndex } from './partition-index.ts';
import type { Span } from './spans.ts';

const READ_BYTES = 128 * 1024;
/** Then the next partition has its turn. */
const BLOCKS_IN_A_ROW = 2;
/** A run is joined when it has so many times the records of its largest block. So a record is indexed four times at most. */
const GROWTH = 6;
/** A block with this share of a full one stays. */
const FINAL_SHARE = 1 / 4;

export class Indexer {
  readonly #indexes: Indexes;
  readonly #read: ReadBatches;
  readonly #sizes: Sizes;
  /** The commit at which the last records of a partition may be enough for a block. They are not read again before that. */
  readonly #dueAt = new WeakMap<PartitionIndex, number>();
  #latest: IndexUpdate | null = null;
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
    this.#working ??= this.#work().finally(() => {
      this.#working = null;
    });
    return this.#working;
  }

  async #work(): Promise<void> {
    for (let done: IndexUpdate | null = null; this.#latest !== done || this.#state.isIndexing; ) {
      done = this.#latest as IndexUpdate;
      const kept = new Set(this.#indexes.prune(done.partitions));
      const state = { lag: 0, isIndexing: false, problem: null as string | null };
      for (const partition of done.partitions) {
        const isWanted = done.wanted.includes(partition.topicId);
        if (isWanted || kept.has(partition))
          await this.#serve(partition, isWanted, state).catch((error: unknown) => {
            // Retention and deletions are known at the next call, and a bucket reports its own trouble.
            const isPassing =
              error instanceof LoggerError &&
              ['offset-gone', 'unknown-topic', 'not-ready', 'bucket-unavailable', 'bucket-damaged'].includes(
                error.code,
              );
            if (!isPassing) state.problem = messageOf(error);
          });
      }
      this.#state = state;
    }
  }

  async #serve(
    partition: PartitionState,
    isWanted: boolean,
    state: { lag: number; isIndexing: boolean; problem: string | null },
  ): Promise<void> {
    const reader = new PartitionReader(this.#read, partition);
    const index = await this.#indexes.of(partition, reader);
    let written = 0;
    for (; written < BLOCKS_IN_A_ROW; written += 1) {
      const hasRoom = this.#indexes.makeRoom();
      if (!isWanted) return;
      if (!hasRoom) state.problem = 'the volume is nearly full';
      if (!hasRoom) break;
      // New records first, so that they never wait for a bucket.
      const local = { from: partition.localFirst, to: Number.POSITIVE_INFINITY };
      if (await this.#addBlock(partition, index, reader, local)) continue;
      const run = runToJoin(index.blocks, Math.max(partition.localFirst, index.floor), this.#sizes);
      if (run !== null) {
        await this.#write(partition, index, reader, run, 0);
        continue;
      }
      // It is put back only after a success, so a bucket that is away is not asked again before the next search.
      const fetched = index.fetched.take();
      if (fetched === null) break;
      if (await this.#addBlock(partition, index, reader, fetched))
        index.fetched.add(fetched.from, fetched.to);
    }
    state.isIndexing ||= written === BLOCKS_IN_A_ROW;
    const low = Math.max(partition.localFirst, index.floor);
    const indexed = index.blocks.reduce(
      (sum, { from, to }) => sum + Math.max(0, to - Math.max(from, low)),
      0,
    );
    state.lag += Math.max(0, partition.commit - low - indexed);
  }

  /** Writes a block at the start of the first gap in `span`. False if there is none, or too little for a block. */
  async #addBlock(
    partition: PartitionState,
    index: PartitionIndex,
    reader: PartitionReader,
    span: Span,
  ): Promise<boolean> {
    const { first, commit } = partition;
    let from = Math.max(span.from, first, index.floor);
    for (const block of index.blocks) if (block.from <= from) from = Math.max(from, block.to);
    const gapEnd = Math.min(index.gapAt(from).to, span.to);
    const to = Math.min(gapEnd, commit);
    if (from >= to || (to < gapEnd && commit < (this.#dueAt.get(index) ?? 0))) return false;
    return await this.#write(partition, index, reader, { from, to }, to < gapEnd ? this.#sizes.tailBytes : 0);
  }

  /** Writes a block of as much of `span` as fits. False if that is all of it, and less than `minBytes`. */
  async #write(
    { reading }: PartitionState,
    index: PartitionIndex,
    reader: PartitionReader,
    { from, to: end }: Span,
    minBytes: number,
  ): Promise<boolean> {
    const writer = new BlockWriter(from, this.#sizes);
    const known = {
      to: from,
      firstLogMs: Number.MAX_SAFE_INTEGER,
      lastLogMs: 0,
      storedBytes: 0,
      batchBytesMax: 0,
      isFull: 0,
    };
    while (known.to < end && !known.isFull) {
      const read = await reader.read(known.to, READ_BYTES);
      for (const { header, bytes } of batchesOf(read)) {
        if (known.to >= end || known.isFull) break;
        using records = await Records.of(bytes, header, readingOf(reading));
        const batchEnd = Math.min(end, header.baseOffset + header.lastOffsetDelta + 1);
        const to = await addRecords(records, known.to, batchEnd, writer);
        known.isFull = Number(to < batchEnd);
        if (to === known.to) break;
        const offsets = Math.max(0, to - Math.max(known.to, header.baseOffset));
        known.storedBytes += (bytes.length * offsets) / (header.lastOffsetDelta + 1);
        known.firstLogMs = Math.min(known.firstLogMs, records.logMsFrom(known.to));
        known.lastLogMs = records.logMsFrom(to - 1);
        known.to = to;
        known.batchBytesMax = Math.max(known.batchBytesMax, bytes.length);
      }
      release(read);
    }
    if (!known.isFull && writer.plainBytes < minBytes) {
      this.#dueAt.set(index, from + (end - from) * Math.min(8, Math.max(1.1, minBytes / writer.plainBytes)));
      return false;
    }
    this.#dueAt.delete(index);
    const { head, bytes } = await inTurns(writer.finish(known));
    index.add(head, bytes);
    return true;
  }
}

/** The longest run of small blocks at the end that has grown enough. It lies above `low`. */
function runToJoin(blocks: readonly Block[], low: number, { blockBytes }: Sizes): Span | null {
  const to = blocks.at(-1)?.to ?? 0;
  let run: Span | null = null;
  for (let at = blocks.length - 1, sumBytes = 0, largestBytes = 1; at >= 0; at -= 1) {
    const { from, to: end, isFull, plainBytes } = blocks[at] as Block;
    if (
      isFull ||
      plainBytes >= FINAL_SHARE * blockBytes ||
      from < low ||
      end !== (blocks[at + 1]?.from ?? to)
    )
      break;
    sumBytes += plainBytes;
    largestBytes = Math.max(largestBytes, plainBytes);
    if (sumBytes >= GROWTH * largestBytes) run = { from, to };
  }
  return run;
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
