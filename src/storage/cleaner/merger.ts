// Merging: packing that compresses small batches together (merging.ts). This file decides which records are merged, and when. The table
// notes how far each partition is merged, so no record is merged twice, and a new leader continues there.

import { batchesOf, endOffsetOf, readHeader } from '../../common/batch/index.ts';
import type { Share } from '../../common/lib/turns.ts';
import {
  BEGIN_PACKS,
  localFirstOf,
  type OffsetSpan,
  type PartitionPlace,
  type TopicOffset,
} from '../log/index.ts';
import { Merging, sizeOf } from './merging.ts';
import type { Pace } from './pace.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, type Partition, readStored } from './parts.ts';

/** Packs must follow each other, so merging also copies the batches that it cannot shrink. It begins only if it saves this share. */
const GAIN_MIN = 1 / 6;
const SAMPLES = 8;
/** Records that were not worth merging are sampled again once there are this many more, as a share. */
const GROWTH_MIN = 1 / 8;
/**
 * For compact lines, as multiples of `mergeMinBytes`. Their batches are tiny and mostly labels, and a search opens each. So a quiet
 * namespace is merged from a smaller size, and a busy one does not wait for its age.
 */
const LINES_FACTORS = { min: 1 / 4, due: 2 } as const;

export interface MergeOrder {
  /** Records of the open segment are merged at this age. */
  readonly afterMs: number;
  /** Whether the topic with this id gets lines. The id is null for the default topic. */
  getsLines(topicId: string | null): boolean;
}

export class Merger {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  /** By number: the partition was not worth merging, and is left alone until it reaches `againAt`. */
  readonly #declined = new Map<number, PartitionPlace & { readonly againAt: TopicOffset }>();
  /** By number: the log time of the first record that is not merged. It saves a read in each round. */
  readonly #oldest = new Map<
    number,
    PartitionPlace & { readonly offset: TopicOffset; readonly logMs: number }
  >();

  constructor(parts: CleanerParts, packer: Packer) {
    this.#parts = parts;
    this.#packer = packer;
  }

  /** The size of the partition's records that will be merged unless a sample advises against it. */
  async waitingBytes(partition: Partition, order: MergeOrder): Promise<number> {
    const { log, sizes } = this.#parts;
    const { place } = partition;
    if (!this.#isWanted(partition, order) || this.#isDeclined(place, log.tables.commitOf(place.number)))
      return 0;
    const sizeBytes = await log.partition(place).bytesFrom(this.#unmergedFrom(place));
    return sizeBytes < (this.#usesColumns(partition) ? LINES_FACTORS.min : 1) * sizes.mergeMinBytes
      ? 0
      : sizeBytes;
  }

  /** Merges the records that are due, as far as the pace allows. */
  async run(partition: Partition, { afterMs }: MergeOrder, pace: Pace): Promise<void> {
    const { log, appends, sizes } = this.#parts;
    const { place } = partition;
    if (!log.hasRoomToMerge || !pace.mayWrite()) return;
    const usesColumns = this.#usesColumns(partition);
    const until = await (usesColumns
      ? this.#linesDueBelow(place, afterMs)
      : this.#payingBelow(place, afterMs, pace));
    if (until === null) return;
    if (!log.tables.committed.packs.isUsed) await appends.command(BEGIN_PACKS);
    // The log's retention may have deleted records without a command. Expiry must first say so, or the table would ignore the pack.
    if (log.partition(place).first > log.partition(place).committed.start) return;
    while (this.#unmergedFrom(place) < until && pace.mayWrite()) {
      await this.#packer.pack(partition, {
        from: this.#unmergedFrom(place),
        until,
        isSmall: !pace.isPressed(),
        merging: new Merging(sizes.mergedBytes, pace.share(), usesColumns),
      });
      await pace.rest();
    }
  }

  #usesColumns({ settings }: Partition): boolean {
    return settings.otlpFormat === 'line';
  }

  /** Columns always pay, and most in large batches. So once any line is due, all are. Null before that. */
  async #linesDueBelow(place: PartitionPlace, afterMs: number): Promise<TopicOffset | null> {
    const { log, replicated, sizes } = this.#parts;
    const [offset, commit] = [this.#unmergedFrom(place), log.tables.commitOf(place.number)];
    if (offset >= commit) return null;
    if ((await log.partition(place).bytesFrom(offset)) >= LINES_FACTORS.due * sizes.mergeMinBytes)
      return commit;
    let oldest = this.#oldest.get(place.number);
    if (oldest?.createdAt !== place.createdAt || oldest.offset !== offset) {
      const { maxTimestampMs } = readHeader(await readStored(this.#parts, place, offset, 1), 0);
      oldest = { ...place, offset, logMs: maxTimestampMs };
      this.#oldest.set(place.number, oldest);
    }
    return oldest.logMs < replicated.time.certainMs() - afterMs ? commit : null;
  }

  /** The end of the records that are due; null if there are none, or if merging them does not pay. */
  async #payingBelow(place: PartitionPlace, afterMs: number, pace: Pace): Promise<TopicOffset | null> {
    const until = await this.#dueBelow(place, afterMs);
    const span = { from: this.#unmergedFrom(place), to: until };
    if (span.from >= until || this.#isDeclined(place, until)) return null;
    if (await this.#pays(place, span, pace.share())) return until;
    this.#declined.set(place.number, { ...place, againAt: until + GROWTH_MIN * (until - span.from) });
    return null;
  }

  /** Only memory knows that a topic gets lines, so one that has been merged counts as such. */
  #isWanted({ place, settings }: Partition, { getsLines }: MergeOrder): boolean {
    const { log } = this.#parts;
    if (settings.merges !== null) return settings.merges;
    const topicId = log.tables.committed.partitionOf(place.number)?.topicId ?? null;
    return log.partition(place).committed.mergedBelow !== undefined || getsLines(topicId);
  }

  #isDeclined({ number, createdAt }: PartitionPlace, end: TopicOffset): boolean {
    const declined = this.#declined.get(number);
    return declined?.createdAt === createdAt && end < declined.againAt;
  }

  /** Records that only the bucket has stay as they are. */
  #unmergedFrom(place: PartitionPlace): TopicOffset {
    const { first, committed } = this.#parts.log.partition(place);
    return Math.max(first, localFirstOf(committed), committed.mergedBelow ?? 0);
  }

  /** A quiet log takes days to fill a segment, so age counts too. */
  async #dueBelow(place: PartitionPlace, afterMs: number): Promise<TopicOffset> {
    const { log, replicated } = this.#parts;
    const old = await log.partition(place).offsetAtTime(Math.max(0, replicated.time.certainMs() - afterMs));
    const closed = log.layout.segments.at(-1)?.startOf(place) ?? 0;
    return Math.min(Math.max(old, closed), log.tables.commitOf(place.number));
  }

  /** Estimates the size of the span before and after merging, from evenly spread samples. */
  async #pays(place: PartitionPlace, { from, to }: OffsetSpan, share: Share): Promise<boolean> {
    const { mergedBytes, mergeMinBytes } = this.#parts.sizes;
    const stride = Math.ceil((to - from) / SAMPLES);
    let beforeBytes = 0;
    let afterBytes = 0;
    for (let offset = from; offset < to;) {
      const stored = await readStored(this.#parts, place, offset, Math.ceil(mergedBytes / 4));
      const merging = new Merging(mergedBytes, share);
      let sizeBytes = 0;
      for (const { bytes } of batchesOf(stored)) sizeBytes += sizeOf(await merging.add(bytes));
      sizeBytes += sizeOf(await merging.finish());
      const end = endOffsetOf(stored);
      const next = Math.min(to, Math.max(end, offset + stride));
      const weight = (next - offset) / (end - Math.min(offset, readHeader(stored, 0).baseOffset));
      beforeBytes += weight * stored.length;
      afterBytes += weight * sizeBytes;
      offset = next;
    }
    return beforeBytes >= mergeMinBytes && afterBytes <= (1 - GAIN_MIN) * beforeBytes;
  }
}
