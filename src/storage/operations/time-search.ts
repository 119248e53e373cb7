// Finds records by their producers' times, which may rise and fall at will. Nothing on the disk orders them, so the source is read once,
// as far as a search needs it, and the highest time of each block of it is kept in memory. A search then reads one block.

import { NO_TIME, storedRecordsOf } from '../../common/batch/index.ts';
import { LoggerError } from '../../common/errors.ts';
import { inTurns, type Steps } from '../../common/lib/turns.ts';
import { queueOf } from '../../common/memory/queues.ts';
import type { TopicOffset } from '../log/index.ts';
import type { PartitionLog, ReadResult, TimedOffset } from './types.ts';

export interface TimeSearchBounds {
  readonly readBytes: number;
  /** With more blocks, neighbours are joined. */
  readonly blocks: number;
  /** A search that has read so much for the first time asks its client to come again. */
  readonly searchBytes: number;
}

const BOUNDS: TimeSearchBounds = { readBytes: 256 * 1024, blocks: 1024, searchBytes: 256 * 1024 * 1024 };
const RECORDS_PER_STEP = 2048;

interface Block {
  readonly from: TopicOffset;
  to: TopicOffset;
  bytes: number;
  /** No record in it is later. Retention and compaction may have removed the one that had this time. */
  maxMs: number;
}

type Source = Pick<PartitionLog, 'offsets' | 'read'>;
/** Returns true to end the scan. */
type Visitor = (offset: TopicOffset, timestampMs: number, epoch: number) => boolean;

export class TimeSearch {
  readonly #source: Source;
  readonly #bounds: TimeSearchBounds;
  readonly #searches = queueOf('timeSearch');
  #blocks: Block[] = [];
  #blockBytes: number;
  #lastReadBytes = 0;

  constructor(source: Source, bounds = BOUNDS) {
    this.#source = source;
    this.#bounds = bounds;
    this.#blockBytes = bounds.readBytes;
  }

  /** The first record of the source that has this time or a later one. */
  async firstAtOrAfter(timestampMs: number): Promise<TimedOffset | null> {
    return await this.#searches.run(async () => {
      const extend = this.#extension();
      for (;;) {
        const block = this.#blocks.find(({ maxMs }) => maxMs >= timestampMs);
        const found = block && (await this.#findIn(block, timestampMs));
        if (found) return found;
        if (!block && !(await extend())) return null;
      }
    });
  }

  /** The first record of the source that has its highest time. */
  async latest(): Promise<TimedOffset | null> {
    return await this.#searches.run(async () => {
      const extend = this.#extension();
      while (await extend());
      for (;;) {
        const maxMs = Math.max(NO_TIME, ...this.#blocks.map((block) => block.maxMs));
        if (maxMs === NO_TIME) return null;
        const found = await this.#findIn(this.#blocks.find((block) => block.maxMs === maxMs) as Block, maxMs);
        if (found) return found;
      }
    });
  }

  /** If there is no such record, the block gets its true highest time. */
  async #findIn(block: Block, wantedMs: number): Promise<TimedOffset | null> {
    let found: TimedOffset | null = null;
    let maxMs = NO_TIME;
    const visit: Visitor = (offset, timestampMs, epoch) => {
      maxMs = Math.max(maxMs, timestampMs);
      if (timestampMs >= wantedMs) found = { offset, timestampMs, epoch };
      return found !== null;
    };
    for (let at = block.from; at < block.to && found === null;)
      at = (await this.#scan(at, block.to, visit)).next;
    if (found === null) block.maxMs = maxMs;
    return found;
  }

  /** Returns a function that reads the next part that no block covers. It resolves with false once the present commit is reached. */
  #extension(): () => Promise<boolean> {
    const { first, commit } = this.#source.offsets;
    this.#blocks = this.#blocks.filter(({ to }) => to > first);
    // After a reset of the log, the source may begin earlier than before.
    if ((this.#blocks[0]?.from ?? first) > first) this.#blocks = [];
    let readBytes = 0;
    return async () => {
      const from = this.#blocks.at(-1)?.to ?? first;
      if (from >= commit) return false;
      if (readBytes >= this.#bounds.searchBytes)
        throw new LoggerError(
          'not-ready',
          `this logger is still reading the times of the records, and has reached offset ${from} of ${commit}; retry the request`,
        );
      let maxMs = NO_TIME;
      const { next, bytes } = await this.#scan(from, commit, (_, timestampMs) => {
        maxMs = Math.max(maxMs, timestampMs);
        return false;
      });
      readBytes += bytes;
      this.#add({ from, to: next, bytes, maxMs });
      return true;
    };
  }

  #add(block: Block): void {
    const last = this.#blocks.at(-1);
    if (last === undefined || last.bytes + block.bytes > this.#blockBytes) this.#blocks.push(block);
    else
      Object.assign(last, {
        to: block.to,
        bytes: last.bytes + block.bytes,
        maxMs: Math.max(last.maxMs, block.maxMs),
      });
    if (this.#blocks.length <= this.#bounds.blocks) return;
    this.#blockBytes *= 2;
    for (const one of this.#blocks.splice(0)) this.#add(one);
  }

  /** Visits the records of one read. */
  async #scan(
    from: TopicOffset,
    below: TopicOffset,
    visit: Visitor,
  ): Promise<{ next: TopicOffset; bytes: number }> {
    // For a batch that exceeds the limit, the log reads up to the limit in vain, and then reads the batch. Large batches come in series.
    const maxBytes = this.#lastReadBytes > this.#bounds.readBytes ? 1 : this.#bounds.readBytes;
    let read: ReadResult;
    try {
      read = await this.#source.read(from, { maxRecords: below - from, maxBytes });
    } catch (error) {
      if (!(error instanceof LoggerError) || error.code !== 'offset-gone') throw error;
      return { next: this.#source.offsets.first, bytes: 0 };
    }
    if (read.next <= from) throw new LoggerError('not-ready', `offset ${from} cannot be read yet`);
    await inTurns(visiting(read, from, visit));
    const bytes = read.batches.reduce((sum, { length }) => sum + length, 0);
    this.#lastReadBytes = bytes;
    return { next: read.next, bytes };
  }
}

function* visiting({ batches, next }: ReadResult, from: TopicOffset, visit: Visitor): Steps<void> {
  let count = 0;
  for (const { offset, createTimeMs, timestampMs, epoch } of storedRecordsOf(batches, from, next)) {
    if (visit(offset, createTimeMs ?? timestampMs, epoch)) return;
    count += 1;
    if (count % RECORDS_PER_STEP === 0) yield;
  }
}
