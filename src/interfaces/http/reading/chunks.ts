// Makes the chunks that readers send, within the budget of memory however many readers there are and however slow they are.
//
// A reader holds one chunk at a time, and chunks become small when many are unsent. Batches are held only while a chunk is written, by a
// few readers at a time, and in a cache for those that take several chunks.

import type { ServerResponse } from 'node:http';
import { LRUCache } from 'lru-cache';
import { baseOffsetOf, countRecords } from '../../../common/batch/index.ts';
import {
  type Chunk,
  chunkOf,
  LINES,
  type Position,
  type RowFormat,
  SERVER_SENT_EVENTS,
} from '../../../common/batch/json-rows.ts';
import { LoggerError } from '../../../common/errors.ts';
import { release } from '../../../common/lib/buffers.ts';
import { loopShare } from '../../../common/lib/loop-share.ts';
import type { WorkQueue } from '../../../common/lib/turns.ts';
import { hasLargeBatches } from '../../../common/limits.ts';
import { type Account, MemoryBudget } from '../../../common/memory/memory-budget.ts';
import { queueOf } from '../../../common/memory/queues.ts';
import type { PartitionLog } from '../../../storage/operations/index.ts';
import type { Bounds } from '../bounds.ts';

type ChunkBounds = Pick<
  Bounds,
  'maxReadRecords' | 'readChunkBytes' | 'liveChunkBytes' | 'rowChunkBytes' | 'crowdedChunkBytes'
>;

/** Consecutive records of a partition, without compression. */
interface Span {
  readonly partition: PartitionLog;
  readonly from: number;
  readonly below: number;
  /** `keysErasedBy` of the partition before the read. */
  readonly erasure: number;
  readonly batches: readonly Buffer[];
  readonly sizeBytes: number;
}

/** Live readers are at a handful of offsets at a time. */
const LIVE_CHUNKS_MAX = 16;
const SPANS_MAX = 256;
/** A reader that has not continued by then is slow or gone. */
const SPAN_KEEP_MS = 2000;

export class Chunks {
  readonly #bounds: ChunkBounds;
  /** By source, so that neither a slow volume nor a slow bucket delays readers of other records. */
  readonly #reads = { memory: queueOf('read'), volume: queueOf('read'), bucket: queueOf('read') };
  /** For topics whose batches may be larger than usual. */
  readonly #largeReads = { local: queueOf('readLarge'), bucket: queueOf('readLarge') };
  /** By position and partition. */
  readonly #live = new LRUCache<string, Promise<Chunk>>({ max: LIVE_CHUNKS_MAX });
  /** Spans in which a chunk has ended, with the timers that drop them. The least recently used comes first. */
  readonly #begun = new Map<Span, NodeJS.Timeout>();
  readonly #begunMemory: Account;
  /** How many responses hold each chunk. */
  readonly #unsent = new Map<Chunk, number>();
  readonly #unsentMemory: Account;

  constructor(bounds: ChunkBounds, memory = new MemoryBudget()) {
    this.#bounds = bounds;
    this.#begunMemory = memory.of('spans');
    this.#unsentMemory = memory.of('chunks');
  }

  /** Lines for the committed records from `from` on and below `below`. Rejects as `PartitionLog.read`. */
  async lines(topic: PartitionLog, from: Position, below: number): Promise<Chunk> {
    const queue = this.#queueFor(topic, from.offset);
    return queue.run(() => this.#make(topic, from, below, LINES, this.#bounds.readChunkBytes));
  }

  /** Where a page of at most `limit` rows ends that begins at a committed offset among gaps. It has at least one row. */
  async endOfPage(topic: PartitionLog, from: number, limit: number): Promise<number> {
    const maxBytes = this.#bounds.readChunkBytes;
    return this.#queueFor(topic, from).run(async () => {
      if (!hasLargeBatches(topic.settings))
        return (await topic.read(from, { maxRecords: limit, maxBytes })).next;
      // Reading one can take longer than a client waits. It is kept for the rows, and for that client's next attempt.
      const span = this.#takeBegun(topic, from) ?? (await this.#read(topic, from, from + limit, maxBytes));
      this.#keep(span);
      if (span.batches.length === 0) return span.below;
      return Math.min(span.below, countRecords(span.batches, from, limit).next);
    });
  }

  /**
   * Events from `from` on, which must be below the commit. Live readers share them: those that have caught up all need the same offset
   * next, and reading and formatting records costs more than sending them. Only an erasure changes committed records, so a chunk stays valid until then.
   */
  events(topic: PartitionLog, from: Position): Promise<Chunk> {
    const { offset, inRow } = from;
    const key = `${offset} ${inRow && JSON.stringify(inRow)} ${topic.topicId} ${topic.index} ${topic.sinceMs} ${topic.keysErasedBy}`;
    // Records that retention or compaction has removed are gone for every reader, cached or not.
    const known = offset < Math.max(topic.offsets.first, topic.gapsBelow) ? undefined : this.#live.get(key);
    if (known !== undefined) return known;
    const { maxReadRecords, liveChunkBytes } = this.#bounds;
    const below = Math.max(offset, topic.gapsBelow) + maxReadRecords;
    const queue = this.#queueFor(topic, offset);
    const chunk = Promise.resolve(
      queue.run(() => this.#make(topic, from, below, SERVER_SENT_EVENTS, liveChunkBytes)),
    );
    this.#live.set(key, chunk);
    chunk.catch(() => this.#live.delete(key));
    return chunk;
  }

  /** Counts a chunk as unsent until the returned function is called, once. */
  hold(chunk: Chunk): () => void {
    const holders = this.#unsent.get(chunk) ?? 0;
    this.#unsent.set(chunk, holders + 1);
    if (holders === 0) this.#unsentMemory.add(chunk.bytes.length);
    return () => {
      const others = (this.#unsent.get(chunk) as number) - 1;
      if (others > 0) return void this.#unsent.set(chunk, others);
      this.#unsent.delete(chunk);
      this.#unsentMemory.leave(chunk.bytes.length);
    };
  }

  /** For a chunk that is a whole answer. */
  holdUntilClosed(chunk: Chunk, response: ServerResponse): void {
    if (!response.closed) response.once('close', this.hold(chunk));
  }

  #queueFor(topic: PartitionLog, offset: number): WorkQueue {
    const source = topic.sourceOf(offset);
    if (!hasLargeBatches(topic.settings)) return this.#reads[source];
    return this.#largeReads[source === 'bucket' ? source : 'local'];
  }

  async #make(
    topic: PartitionLog,
    from: Position,
    below: number,
    format: RowFormat,
    readBytes: number,
  ): Promise<Chunk> {
    const { crowdedChunkBytes, rowChunkBytes } = this.#bounds;
    const maxBytes = this.#unsentMemory.hasRoom() ? rowChunkBytes : crowdedChunkBytes;
    const begun = this.#takeBegun(topic, from.offset);
    const span = begun ?? (await this.#read(topic, from.offset, below, Math.min(readBytes, maxBytes)));
    // Several reads may end in one turn of the event loop.
    if (begun === null && loopShare.spent()) await loopShare.turn();
    const chunk = chunkOf(span.batches, from, Math.min(below, span.below), format, maxBytes);
    if (chunk.bytes.length === 0 && chunk.next.offset === from.offset)
      throw new LoggerError(
        'internal',
        `this logger found no record at offset ${from.offset}, where it expected one`,
      );
    if (chunk.next.offset < span.below) this.#keep(span);
    else span.batches.forEach(release);
    return chunk;
  }

  #takeBegun(partition: PartitionLog, offset: number): Span | null {
    const { offsets } = partition;
    // Retention, or the deletion of the topic, may have removed the records since.
    if (offset < offsets.first || offset >= offsets.commit) return null;
    for (const span of this.#begun.keys())
      if (
        span.partition === partition &&
        span.from <= offset &&
        offset < span.below &&
        span.erasure === partition.keysErasedBy
      ) {
        this.#remove(span);
        return span;
      }
    return null;
  }

  #read(topic: PartitionLog, from: number, below: number, maxBytes: number): Promise<Span> {
    // The new span would displace them anyway.
    if (hasLargeBatches(topic.settings)) this.#makeRoom(0);
    return read(topic, from, below, maxBytes);
  }

  /** For one more span. Two are kept whatever their size. Otherwise two readers of large records would read them again for every chunk. */
  #makeRoom(sizeBytes: number): void {
    for (const oldest of this.#begun.keys()) {
      if (this.#begun.size < (this.#begunMemory.hasRoom(sizeBytes) ? SPANS_MAX : 2)) break;
      this.#drop(oldest);
    }
  }

  #keep(span: Span): void {
    this.#makeRoom(span.sizeBytes);
    this.#begun.set(span, setTimeout(() => this.#drop(span), SPAN_KEEP_MS).unref());
    this.#begunMemory.add(span.sizeBytes);
  }

  #drop(span: Span): void {
    this.#remove(span);
    span.batches.forEach(release);
  }

  #remove(span: Span): void {
    clearTimeout(this.#begun.get(span));
    this.#begun.delete(span);
    this.#begunMemory.leave(span.sizeBytes);
  }
}

async function read(topic: PartitionLog, from: number, below: number, maxBytes: number): Promise<Span> {
  const erasure = topic.keysErasedBy;
  const { batches, next } = await topic.read(from, { maxRecords: below - from, maxBytes });
  const sizeBytes = batches.reduce((sum, { length }) => sum + length, 0);
  // Readers at earlier records of the first batch can use it too.
  const first = batches[0] === undefined ? from : baseOffsetOf(batches[0]);
  return { partition: topic, from: first, below: next, erasure, batches, sizeBytes };
}
