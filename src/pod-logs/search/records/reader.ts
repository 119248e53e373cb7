// Reads the stored batches of one partition from the logger, and counts the bytes.
import { type BatchHeader, batchesOf, hasColumns, readHeader } from '../../../common/batch/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { releasable } from '../../../common/lib/buffers.ts';
import { USUAL_READING } from '../fields/reading.ts';
import type { PartitionState, ReadBatches } from '../protocol/types.ts';
import { Records } from './records.ts';

/** The batches with columns that were read last, newest first. Each has thousands of records, so a search comes back to it in many steps. */
const recent: { readonly reader: PartitionReader; readonly header: BatchHeader; readonly bytes: Buffer }[] =
  [];
const RECENT_MAX = 8;
/** A read of this size is not kept, and its user frees it. */
const LARGE_BYTES = 2 * 1024 * 1024;

export class PartitionReader {
  readonly #read: ReadBatches;
  readonly #partition: PartitionState;
  /** The read that the next one waits for, since both may want the same batch. Null unless the last one found columns. */
  #turn: Promise<unknown> | null = null;
  readBytes = 0;

  constructor(read: ReadBatches, partition: PartitionState) {
    this.#read = read;
    this.#partition = partition;
  }

  /** At least one batch. `offset` must be below the commit. Rejects as `PartitionLog.readBatches`. */
  read(offset: number, maxBytes: number): Promise<Buffer> {
    const read = async (): Promise<Buffer> => this.#recentAt(offset) ?? (await this.#fetch(offset, maxBytes));
    if (this.#turn === null) return read();
    const result = this.#turn.then(read);
    // Without the batches, which it would keep in memory.
    this.#turn = Promise.allSettled([result]).then(() => null);
    return result;
  }

  /** The log time of the first record at `offset` or above. */
  async logMsFrom(offset: number): Promise<number> {
    const read = await this.read(offset, 1);
    const header = readHeader(read, 0);
    if (!hasColumns(read)) return header.maxTimestampMs;
    using records = await Records.of(read.subarray(0, header.sizeBytes), header, USUAL_READING);
    return records.logMsFrom(offset);
  }

  #recentAt(offset: number): Buffer | undefined {
    return recent.find(
      ({ reader, header: { baseOffset, lastOffsetDelta } }) =>
        reader === this && offset >= baseOffset && offset <= baseOffset + lastOffsetDelta,
    )?.bytes;
  }

  async #fetch(offset: number, maxBytes: number): Promise<Buffer> {
    const { topicId, index } = this.#partition;
    const { buffer, byteOffset, length } = await this.#read(topicId, index, offset, maxBytes);
    if (length === 0) throw new LoggerError('not-ready', `this logger does not have offset ${offset} now`);
    this.readBytes += length;
    const batches = Buffer.from(buffer, byteOffset, length);
    const isLarge = length >= LARGE_BYTES;
    if (!hasColumns(batches) || isLarge) {
      this.#turn = null;
      return isLarge ? releasable(batches) : batches;
    }
    this.#turn ??= Promise.resolve();
    for (const batch of batchesOf(batches))
      if (hasColumns(batch.bytes)) recent.unshift({ ...batch, reader: this });
    recent.splice(RECENT_MAX);
    return batches;
  }
}
