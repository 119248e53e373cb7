// Reads a partition wherever its records are: the older ones in packs or in the bucket, the others where they were appended (unpacked-reader.ts).

import { LRUCache } from 'lru-cache';
import { batchesOf } from '../../../common/batch/batch.ts';
import { isMerged, offsetSince } from '../../../common/batch/merged.ts';
import { batchesBetween } from '../../../common/batch/ranges.ts';
import { LoggerError } from '../../../common/errors.ts';
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { releasable } from '../../../common/lib/buffers.ts';
import { LogDamagedError } from '../failures.ts';
import type { OldRecords } from '../format/bucket-state.ts';
import { decodePack } from '../format/pack-batch.ts';
import type { Content } from '../segments/content.ts';
import { type LogReader, offsetGone } from '../segments/reader.ts';
import { localFirstOf } from '../tables/pack-table.ts';
import type { Pack, Packs, PartitionPlace, ReadLimits, TopicOffset } from '../types.ts';
import { partitionIdIn } from './cut.ts';
import type { UnpackedReader } from './unpacked-reader.ts';

/** A reader with a small limit asks for the same pack many times. */
const CACHED_PACKS_MAX = 4;
const CACHED_PACK_MAX_BYTES = 2 * 1024 * 1024;

export class PartitionReader {
  readonly #content: Content;
  readonly #reader: LogReader;
  readonly #unpacked: UnpackedReader;
  readonly #cache = new LRUCache<Pack, Buffer>({ max: CACHED_PACKS_MAX });

  bucket: OldRecords | null = null;

  constructor(content: Content, reader: LogReader, unpacked: UnpackedReader) {
    this.#content = content;
    this.#reader = reader;
    this.#unpacked = unpacked;
  }

  get #table(): Packs {
    return this.#content.tables.topics.committed.packs;
  }

  /** Implements `StoredPartition.first`. */
  first(partition: PartitionPlace): TopicOffset {
    const { start, packedBelow } = this.#table.of(partition);
    if (this.#table.isIncomplete) return start;
    // It is higher only if the log's retention deleted records here before any topic had its own.
    const unpackedFirst = this.#unpacked.first(partition);
    return unpackedFirst > packedBelow ? unpackedFirst : start;
  }

  /** Implements `StoredPartition.readStored`. */
  async read(partition: PartitionPlace, offset: TopicOffset, limits: ReadLimits): Promise<Buffer[]> {
    for (;;) {
      const { first } = this.#content;
      if (offset < this.first(partition)) throw offsetGone(this.first(partition));
      try {
        return await this.#readFrom(partition, offset, limits);
      } catch (error) {
        if (!(error instanceof LoggerError && error.code === 'offset-gone')) throw error;
        // The records may have moved while their segment was deleted.
        if (this.#content.first === first) throw notHere();
      }
    }
  }

  /** Rejects with offset-gone if the place of the records is below the first offset of the log. */
  async #readFrom(partition: PartitionPlace, offset: TopicOffset, limits: ReadLimits): Promise<Buffer[]> {
    const { packs, packedBelow } = this.#table.of(partition);
    const holder = binarySearch(packs.length, (at) => (packs[at] as Pack).to > offset);
    let from = offset;
    // Compaction may have left nothing of the rest of a pack. It never removes the last record of a partition.
    for (let at = holder; from < packedBelow;) {
      const pack = packs[at];
      const isPacked = pack !== undefined && pack.from <= from;
      const span = { from, to: isPacked ? pack.to : (pack?.from ?? packedBelow) };
      const found = isPacked
        ? batchesBetween(await this.#batchesIn(pack), offset, Infinity, limits.maxBytes)
        : await this.saved(partition, (bucket, id) => bucket.read(id, span, limits.maxBytes));
      // The bytes are shared, and a caller may change what it gets.
      if (found.length > 0) return [releasable(Buffer.from(found))];
      from = span.to;
      if (isPacked) at += 1;
    }
    return await this.#unpacked.read(partition, Math.max(offset, packedBelow), limits);
  }

  /** Asks the bucket about a partition. */
  async saved<T>(partition: PartitionPlace, ask: (bucket: OldRecords, id: string) => Promise<T>): Promise<T> {
    const id = partitionIdIn(this.#content.tables.topics.committed, partition);
    if (id === null) throw new LoggerError('not-ready', 'the topic was deleted during the read');
    return await ask(this.requireBucket(), id);
  }

  requireBucket(): OldRecords {
    if (this.bucket === null)
      throw new LoggerError(
        'bucket-unavailable',
        'these records are in a bucket, but this logger has no DLOG_BUCKET_URL',
      );
    return this.bucket;
  }

  /** Null if the first record of this time is not one of those that only the bucket has. */
  async #savedOffsetAt(partition: PartitionPlace, timestampMs: number): Promise<TopicOffset | null> {
    const before = this.#table.of(partition);
    const { floor } = this.#table;
    const localFirst = localFirstOf(before);
    if (localFirst === before.start) return null;
    // They were all appended below the floor, so a recent time does not need the bucket.
    if ((await this.#reader.offsetAt(timestampMs)) > Math.max(floor.offset, this.#content.first)) return null;
    const offset = await this.saved(partition, (bucket, id) => bucket.offsetAt(id, timestampMs));
    return offset !== null && offset < localFirst ? offset : null;
  }

  /** Implements `StoredPartition.offsetAtTime`. */
  async offsetAt(partition: PartitionPlace, timestampMs: number): Promise<TopicOffset> {
    if (this.#table.isIncomplete) throw notHere();
    for (;;) {
      const before = this.#table.of(partition);
      const { first } = this.#content;
      const saved = await this.#savedOffsetAt(partition, timestampMs);
      if (saved !== null) return Math.max(saved, this.first(partition));
      const pack = before.packs.find(({ maxTimestampMs }) => maxTimestampMs >= timestampMs);
      const offset = pack
        ? await this.#offsetIn(pack, timestampMs)
        : await this.#unpacked.offsetAt(partition, await this.#reader.offsetAt(timestampMs));
      // Otherwise the records may have moved, and the answer would lie behind them.
      if (this.#content.first !== first) continue;
      if (offset === null) throw notHere();
      return Math.max(offset, this.first(partition), pack ? 0 : before.packedBelow);
    }
  }

  /** Null if the pack is no longer there. */
  async #offsetIn(pack: Pack, timestampMs: number): Promise<TopicOffset | null> {
    try {
      for (const { header, bytes } of batchesOf(await this.#batchesIn(pack)))
        if (header.maxTimestampMs >= timestampMs)
          return isMerged(bytes) ? await offsetSince(bytes, timestampMs) : header.baseOffset;
      return pack.to;
    } catch (error) {
      if (error instanceof LoggerError && error.code === 'offset-gone') return null;
      throw error;
    }
  }

  async #batchesIn(pack: Pack): Promise<Buffer> {
    const batches = this.#cache.get(pack) ?? (await this.#reader.attempt(() => this.#load(pack)));
    if (batches.length <= CACHED_PACK_MAX_BYTES) this.#cache.set(pack, batches);
    return batches;
  }

  async #load({ logOffset, to }: Pack): Promise<Buffer> {
    const [batch] = await this.#reader.read(logOffset, { maxBytes: 1, below: logOffset + 1 });
    const found = batch && decodePack(batch);
    if (found?.to !== to) throw new LogDamagedError(`there is no pack at offset ${logOffset}`);
    return found.batches;
  }
}

/** Readers would skip records that they are told are gone. */
const notHere = (): LoggerError =>
  new LoggerError('not-ready', 'these records have not reached this logger yet');
