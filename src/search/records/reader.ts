// Reads the stored batches of one partition from the logger, and counts the bytes.
import { LoggerError } from '../../errors.ts';
import { releasable } from '../../lib/buffers.ts';
import type { PartitionState, ReadBatches } from '../protocol/types.ts';

export class PartitionReader {
  readonly #read: ReadBatches;
  readonly #partition: PartitionState;
  readBytes = 0;

  constructor(read: ReadBatches, partition: PartitionState) {
    this.#read = read;
    this.#partition = partition;
  }

  /** At least one batch. `offset` must be below the commit. Rejects as `PartitionLog.readBatches`. */
  async read(offset: number, maxBytes: number): Promise<Buffer> {
    const { topicId, index } = this.#partition;
    const { buffer, byteOffset, length } = await this.#read(topicId, index, offset, maxBytes);
    if (length === 0) throw new LoggerError('not-ready', `this logger does not have offset ${offset} now`);
    this.readBytes += length;
    return releasable(Buffer.from(buffer, byteOffset, length));
  }
}
