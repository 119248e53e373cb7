// Implements `SharedLog.partition`: a short-lived view that joins the readers and tables for one partition.

import { unmerged } from '../../../common/batch/merged.ts';
import type { Fatal } from '../failures.ts';
import type { OffsetSpan } from '../format/bucket-state.ts';
import type { Content } from '../segments/content.ts';
import { idIn } from '../tables/producers.ts';
import type {
  ActiveProducer,
  LogLayout,
  LogOffset,
  PartitionPacks,
  PartitionPlace,
  ProducerState,
  ReadLimits,
  StoredPartition,
  TopicOffset,
} from '../types.ts';
import type { PartitionReader } from './partition-reader.ts';
import type { UnpackedReader } from './unpacked-reader.ts';

export interface PartitionParts {
  readonly content: Content;
  readonly layout: LogLayout;
  readonly partitionReader: PartitionReader;
  readonly unpackedReader: UnpackedReader;
  readonly fatal: Fatal;
}

export class PartitionView implements StoredPartition {
  readonly #parts: PartitionParts;
  readonly #place: PartitionPlace;

  constructor(parts: PartitionParts, place: PartitionPlace) {
    this.#parts = parts;
    this.#place = place;
  }

  get first(): TopicOffset {
    return this.#parts.partitionReader.first(this.#place);
  }

  get committed(): PartitionPacks {
    return this.#parts.content.tables.topics.committed.packs.of(this.#place);
  }

  async read(offset: TopicOffset, limits: ReadLimits): Promise<Buffer[]> {
    const stored = await this.readStored(offset, limits);
    // Packs and the bucket give one buffer.
    const [first] = stored;
    return first && stored.length === 1
      ? [await unmerged(first, offset, limits.maxBytes, limits.keepsColumns)]
      : stored;
  }

  async readStored(offset: TopicOffset, limits: ReadLimits): Promise<Buffer[]> {
    this.#parts.fatal.check();
    return await this.#parts.partitionReader.read(this.#place, offset, limits);
  }

  recentBytes(offset: TopicOffset, limits: ReadLimits): number | null {
    if (offset < this.committed.packedBelow) return null;
    return this.#parts.unpackedReader.recentBytes(this.#place, offset, limits);
  }

  async offsetAtTime(timestampMs: number): Promise<TopicOffset> {
    this.#parts.fatal.check();
    return await this.#parts.partitionReader.offsetAt(this.#place, timestampMs);
  }

  offsetAt(logOffset: LogOffset): Promise<TopicOffset> {
    return this.#parts.unpackedReader.offsetAt(this.#place, logOffset);
  }

  async bytesFrom(from: TopicOffset): Promise<number> {
    const { packs, packedBelow } = this.committed;
    let sum = 0;
    for (const { to, sizeBytes } of packs) if (to > from) sum += sizeBytes;
    const unpacked = await this.#parts.layout.bytesFrom(this.#place, Math.max(from, packedBelow));
    for (const sizeBytes of unpacked.values()) sum += sizeBytes;
    return sum;
  }

  savedBytes(span: OffsetSpan): Promise<number> {
    return this.#parts.partitionReader.saved(this.#place, (bucket, id) => bucket.sizeOf(id, span));
  }

  savedStart(sinceMs: number, bytes: number): Promise<TopicOffset> {
    return this.#parts.partitionReader.saved(this.#place, (bucket, id) =>
      bucket.startWithin(id, sinceMs, bytes),
    );
  }

  producer(id: bigint): ProducerState | null {
    const { producers, topics } = this.#parts.content.tables;
    return producers.state(id, topics.placeOf(this.#place.number));
  }

  *producers(): Generator<ActiveProducer, void, void> {
    const { producers } = this.#parts.content.tables;
    for (const [key, { timestampMs }] of producers.entriesOf(this.#place.number)) {
      const state = this.producer(idIn(key));
      if (state) yield { ...state, timestampMs };
    }
  }
}
