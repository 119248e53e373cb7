// A partition for a reader who may see only the lines since some time. The earlier ones are gaps, as if compaction had removed them.
// A line is earlier if it was stored or written before that time: a collector may deliver lines hours late.
import { batchesOf, batchSince, readHeader } from '../../common/batch/index.ts';
import type { Partition, TopicOffset } from '../log/index.ts';
import { PartitionAccess, type TopicParts } from './partition-access.ts';
import type { ReadResult, ServedTopic } from './types.ts';

/** For each further read, while only hidden lines are found. */
const SKIP_BYTES = 256 * 1024;

export class LimitedPartition extends PartitionAccess {
  readonly sinceMs: number;

  constructor(parts: TopicParts, owner: ServedTopic, partition: Partition, sinceMs: number) {
    super(parts, owner, partition);
    this.sinceMs = sinceMs;
  }

  override get gapsBelow(): TopicOffset {
    return this.offsets.commit;
  }

  override async read(
    offset: TopicOffset,
    limits: { maxRecords: number; maxBytes: number },
  ): Promise<ReadResult> {
    const { commit } = this.offsets;
    const read = await super.read(offset, limits);
    return read.batches.length > 0 ? read : { ...read, next: Math.max(offset, commit) };
  }

  override async readBatches(offset: TopicOffset, maxBytes: number): Promise<readonly Buffer[]> {
    const shown: Buffer[] = [];
    for (let from = offset; shown.length === 0;) {
      const stored = await super.readBatches(
        from,
        from === offset ? maxBytes : Math.max(maxBytes, SKIP_BYTES),
      );
      if (stored.length === 0) break;
      const isEarlier = readHeader(stored[0] as Buffer, 0).maxTimestampMs < this.sinceMs;
      for (const { header, bytes } of stored.flatMap((buffer) => [...batchesOf(buffer)])) {
        const batch = await batchSince(bytes, header, this.sinceMs, offset);
        if (batch !== null) shown.push(batch);
        from = header.baseOffset + header.lastOffsetDelta + 1;
      }
      if (isEarlier && shown.length === 0) from = Math.max(from, await this.offsetAt(0));
    }
    return shown;
  }

  override offsetAt(timestampMs: number): Promise<TopicOffset> {
    return super.offsetAt(Math.max(timestampMs, this.sinceMs));
  }
}
