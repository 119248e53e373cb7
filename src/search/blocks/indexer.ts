// Writes the blocks that are missing, one at a time and between the steps of searches.
import { batchesOf } from '../../batch/index.ts';
import { LoggerError, messageOf } from '../../errors.ts';
import { loopShare } from '../../lib/loop-share.ts';
import { readingOf } from '../fields/reading.ts';
import { PartitionReader } from '../scan/reader.ts';
import { Records } from '../scan/records.ts';
import type { IndexState, PartitionState, ReadBatches, Upkeep } from '../types.ts';
import { BlockWriter } from './block.ts';
import type { Indexes } from './indexes.ts';
import type { PartitionIndex } from './partition-index.ts';
import type { Span } from './spans.ts';

const BLOCK_BYTES = 512 * 1024;
const READ_BYTES = 128 * 1024;
/** Then the next partition has its turn. */
const BLOCKS_IN_A_ROW = 16;

export class Indexer {
  readonly #indexes: Indexes;
  readonly #read: ReadBatches;
  readonly #blockBytes: number;
  /** The commit at which the last records of a partition may fill a block. They are not read again before that. */
  readonly #dueAt = new WeakMap<PartitionIndex, number>();
  #latest: Upkeep | null = null;
  #working: Promise<void> | null = null;
  #state = { lag: 0, isIndexing: false, problem: null as string | null };

  constructor(indexes: Indexes, read: ReadBatches, blockBytes = BLOCK_BYTES) {
    this.#indexes = indexes;
    this.#read = read;
    this.#blockBytes = blockBytes;
  }

  get state(): IndexState {
    return { ...this.#state, sizeBytes: this.#indexes.sizeBytes };
  }

  /** Resolves when nothing more is due. Does not reject. */
  keepUp(upkeep: Upkeep): Promise<void> {
    this.#latest = upkeep;
    this.#working ??= this.#work().finally(() => {
      this.#working = null;
    });
    return this.#working;
  }

  async #work(): Promise<void> {
    for (let done: Upkeep | null = null; this.#latest !== done || this.#state.isIndexing; ) {
      done = this.#latest as Upkeep;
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
      // It is put back only after a success, so a bucket that is away is not asked again before the next search.
      const fetched = index.fetched.take();
      if (fetched === null) break;
      if (await this.#addBlock(partition, index, reader, fetched))
        index.fetched.add(fetched.from, fetched.to);
    }
    state.isIndexing ||= written === BLOCKS_IN_A_ROW;
    const low = Math.max(partition.localFirst, index.floor);
    const indexed = index.files.reduce(
      (sum, { extent }) => sum + Math.max(0, extent.to - Math.max(extent.from, low)),
      0,
    );
    state.lag += Math.max(0, partition.commit - low - indexed);
  }

  /** Writes a block at the start of the first gap in `span`. False if there is none, or too little for a block. */
  async #addBlock(
    { first, commit, reading }: PartitionState,
    index: PartitionIndex,
    reader: PartitionReader,
    span: Span,
  ): Promise<boolean> {
    let from = Math.max(span.from, first, index.floor);
    for (const { extent } of index.files) if (extent.from <= from) from = Math.max(from, extent.to);
    const gapEnd = Math.min(index.gapAt(from).to, span.to);
    const end = Math.min(gapEnd, commit);
    if (from >= end || (end < gapEnd && commit < (this.#dueAt.get(index) ?? 0))) return false;
    const writer = new BlockWriter();
    const range = { from, to: from, firstLogMs: Number.MAX_SAFE_INTEGER, lastLogMs: 0, storedBytes: 0 };
    let plainBytes = 0;
    while (range.to < end && plainBytes < this.#blockBytes) {
      const stored = await reader.read(range.to, READ_BYTES);
      for (const { header, bytes } of batchesOf(stored)) {
        if (range.to >= end || plainBytes >= this.#blockBytes) break;
        using records = await Records.of(bytes, header, readingOf(reading));
        await addRecords(records, range.to, end, writer);
        plainBytes += records.sizeBytes;
        range.to = Math.min(end, header.baseOffset + header.lastOffsetDelta + 1);
        range.firstLogMs = Math.min(range.firstLogMs, header.maxTimestampMs);
        range.lastLogMs = header.maxTimestampMs;
        range.storedBytes += bytes.length;
      }
    }
    if (plainBytes < this.#blockBytes && end < gapEnd) {
      this.#dueAt.set(index, from + (end - from) * Math.min(8, Math.max(1.1, this.#blockBytes / plainBytes)));
      return false;
    }
    this.#dueAt.delete(index);
    index.add(from, writer.finish(range, plainBytes));
    return true;
  }
}

/** Between two looks at the clock. */
const RECORDS_IN_A_ROW = 16;

async function addRecords(records: Records, from: number, to: number, writer: BlockWriter): Promise<void> {
  for (let place = 0; place < records.count; place += 1) {
    const offset = records.offsetAt(place);
    if (offset >= from && offset < to) writer.add(records.entryAt(place, writer.words));
    if (place % RECORDS_IN_A_ROW === 0 && loopShare.spent()) await loopShare.turn();
  }
}
