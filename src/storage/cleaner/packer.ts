// Copies records of a partition to the end of the log, one pack at a time. Reclaiming, compaction and merging all write through it.

import { batchesOf, endOffsetOf, readHeader, thinned } from '../../common/batch/index.ts';
import { LoggerError } from '../../common/errors.ts';
import { free, release } from '../../common/lib/buffers.ts';
import type { Share } from '../../common/lib/turns.ts';
import { erasureIn, type Pack, type PartitionPlace, type TopicOffset } from '../log/index.ts';
import { type HasErased, overwritten, type Remains } from './erased-batch.ts';
import type { Merging } from './merging.ts';
import { erasedIn } from './overwriting.ts';
import { type CleanerParts, type Partition, readStored, SupersededError } from './parts.ts';

/** Beyond this many, packs get larger: every snapshot lists them. */
const PACKS_WANTED_MAX = 8192;
const GROWTH_MAX = 16;
/** Of the usual size. Smaller ones shorten the wait of other appends no further. */
const SMALL_SHARE = 1 / 4;
/** Compaction may leave next to nothing. Others wait for the partition while a pack is made, so its input is bounded too. */
const INPUT_PACKS_MAX = 16;
/** A read checks its batches in one turn of the event loop, and those that are merged may be tiny. */
const MERGING_READ_BYTES = 32 * 1024;
/** Each batch of compact lines has labels, so it is several times as large. */
const COLUMNS_READ_BYTES = 128 * 1024;

/** Returns what is left of a batch: the same object if that is all of it. */
export type Thin = (batch: Buffer) => Promise<Buffer | null>;

export interface PackOrder {
  /** The pack holds this offset, unless the partition starts above it. */
  readonly from: TopicOffset;
  /** It takes nothing more once it has reached this one. */
  readonly until: TopicOffset;
  readonly thin?: Thin;
  /** Not together with `thin`. */
  readonly merging?: Merging;
  /** Asks for a small pack. It is granted while the log has few packs. */
  readonly isSmall?: boolean;
  /** Set if the pack is only made to overwrite erased lines: the share of the event loop for that. */
  readonly overwriting?: Share;
}

interface Draft {
  from: TopicOffset;
  to: TopicOffset;
  readonly batches: Buffer[];
  sizeBytes: number;
  inputBytes: number;
  isThinned: boolean;
  readonly erased: HasErased | null;
  isOverwritten: boolean;
}

export class Packer {
  readonly #parts: CleanerParts;
  /** The last job of each number. The table ignores a pack if another one of its partition came between its reads and its append. */
  readonly #jobs = new Map<number, Promise<unknown>>();
  #packBytes: number;
  /** Bytes of the batches in all packs that this process has committed. */
  writtenBytes = 0;
  /** Bytes of the batches that it has read for packs. */
  inputBytes = 0;
  /** By how much merging has made them smaller. */
  savedBytes = 0;

  constructor(parts: CleanerParts) {
    this.#parts = parts;
    this.#packBytes = parts.sizes.packBytes;
  }

  get packBytes(): number {
    return this.#packBytes;
  }

  get #hasFewPacks(): boolean {
    // A partition's first pack cannot be saved by larger ones.
    return this.#parts.log.tables.committed.packs.laterPacks < PACKS_WANTED_MAX;
  }

  /** Chooses the size of packs for a log in which this much is wanted. */
  expect(wantedBytes: number): void {
    const { packBytes } = this.#parts.sizes;
    this.#packBytes =
      packBytes * Math.min(GROWTH_MAX, Math.ceil(wantedBytes / packBytes / PACKS_WANTED_MAX) || 1);
  }

  /** Resolves with the end of the pack once the table has it, or at once if compaction would change nothing in it. Rejects with SupersededError if the table ignored it. */
  pack(partition: Partition, order: PackOrder): Promise<TopicOffset> {
    const { number } = partition.place;
    const run = (): Promise<TopicOffset> => this.#pack(partition, order);
    const job = (this.#jobs.get(number) ?? Promise.resolve()).then(run, run);
    this.#jobs.set(number, job);
    return job;
  }

  async #pack({ place, asOf: settingsAsOf }: Partition, order: PackOrder): Promise<TopicOffset> {
    const { log, replicated, appends } = this.#parts;
    const asOf = replicated.commit;
    const { start, packs, packedBelow, configuredAt } = log.partition(place).committed;
    if (configuredAt >= settingsAsOf) throw new SupersededError();
    if (start >= order.until) return start;
    const erasure = erasureIn(log.tables.committed);
    const replaced = packs.filter(({ to }) => to > order.from);
    const draft = await this.#draft(
      place,
      Math.max(start, Math.min(replaced[0]?.from ?? order.from, order.from)),
      replaced,
      order,
    );
    this.inputBytes += draft.inputBytes;
    if (order.merging) keep(draft, await order.merging.finish());
    const { from, to, batches, sizeBytes } = draft;
    // Packs must follow each other, so records where they were appended are copied even if all stay.
    const isChanged = draft.isThinned || draft.isOverwritten;
    const joins = replaced.filter((pack) => pack.from < to).length > 1;
    if (!isChanged && to <= packedBelow && (order.overwriting || (order.thin && !joins))) return to;
    // Compaction and merging free nothing by themselves, so they must not take the space with which segments are freed.
    if ((order.thin || order.merging || order.overwriting) && sizeBytes >= log.roomToCompactBytes)
      throw new LoggerError('disk-full');
    // What was read before an erasure began must not enter the log after it, even in a pack that the table ignores.
    if (erasureIn(log.tables.atEnd)?.id !== erasure?.id) throw new SupersededError();
    const last = batches.at(-1);
    const maxTimestampMs = last ? readHeader(last, 0).maxTimestampMs : 0;
    const command = { ...place, asOf, from, to, sizeBytes, maxTimestampMs };
    const marks = { ...(draft.isThinned && { isThinned: true }), ...(order.merging && { isMerged: true }) };
    // Left to V8, these buffers would cause a collection of the whole heap every few packs.
    const joined = Buffer.concat(batches);
    batches.forEach(release);
    await appends.pack({ ...command, ...marks }, joined);
    free(joined);
    const after = log.partition(place).committed;
    const isStored = after.packs.some(
      (pack) =>
        pack.logOffset >= asOf && pack.from === from && pack.to === to && pack.sizeBytes === sizeBytes,
    );
    if (!isStored && after.start < to) throw new SupersededError();
    this.writtenBytes += sizeBytes;
    if (order.merging) this.savedBytes += draft.inputBytes - sizeBytes;
    return to;
  }

  /** Takes whole packs while they fit, and then batches that are in no pack yet. So small packs merge. */
  async #draft(
    place: PartitionPlace,
    from: TopicOffset,
    packs: readonly Pack[],
    order: PackOrder,
  ): Promise<Draft> {
    const { start } = this.#parts.log.partition(place).committed;
    const draft: Draft = {
      from,
      to: from,
      batches: [],
      sizeBytes: 0,
      inputBytes: 0,
      isThinned: false,
      erased: erasedIn(this.#parts, place),
      isOverwritten: false,
    };
    const limit =
      order.isSmall && this.#hasFewPacks ? Math.ceil(SMALL_SHARE * this.#packBytes) : this.#packBytes;
    // A batch with columns nearly fills a pack. The end of the pack would cut the next one short.
    const nextBytes = order.merging?.usesColumns ? limit / 2 : 0;
    const takes = (sizeBytes: number): boolean =>
      draft.to === from ||
      (draft.to < order.until &&
        draft.sizeBytes + Math.max(nextBytes, sizeBytes) <= limit &&
        draft.inputBytes < INPUT_PACKS_MAX * limit);
    // What lies before a pack that does not continue the draft is in the bucket.
    let below = Number.POSITIVE_INFINITY;
    for (const pack of packs) {
      if (pack.from > draft.to) {
        below = pack.from;
        break;
      }
      if (!takes(pack.sizeBytes)) return draft;
      const stored = await readStored(this.#parts, place, draft.to, pack.sizeBytes);
      // If nothing is left in this pack, the batches are those of a later one.
      for (const { header, bytes } of batchesOf(stored))
        if (header.baseOffset < pack.to) await add(draft, bytes, order, this.#parts.remains);
      draft.to = pack.to;
    }
    const mergingBytes = order.merging?.usesColumns ? COLUMNS_READ_BYTES : MERGING_READ_BYTES;
    while (draft.to < below && takes(limit / 8)) {
      const maxBytes = Math.min(limit - draft.sizeBytes, order.merging ? mergingBytes : limit);
      const stored = await readStored(this.#parts, place, draft.to, Math.max(1, maxBytes));
      for (const { header, bytes } of batchesOf(stored)) {
        if (header.baseOffset >= below) return { ...draft, to: below };
        if (!takes(bytes.length)) return draft;
        // A pass may have paused inside what is now a merged batch. The bucket's copy must not outlive a part of it.
        if (draft.to === from) draft.from = Math.max(start, Math.min(from, header.baseOffset));
        // Only after a lost backup: the one that stands in ends inside this merged batch.
        const overlaps = draft.to > from && header.baseOffset < draft.to;
        const rest = overlaps ? await thinned(bytes, ({ offset }) => offset >= draft.to) : bytes;
        await add(draft, rest as Buffer, order, this.#parts.remains);
        draft.to = endOffsetOf(bytes);
      }
    }
    return draft;
  }
}

async function add(
  draft: Draft,
  batch: Buffer,
  { thin, merging, overwriting }: PackOrder,
  remains: Remains,
): Promise<void> {
  const kept = thin ? await thin(batch) : batch;
  draft.inputBytes += batch.length;
  draft.isThinned ||= kept !== batch;
  if (kept === null) return;
  const left = draft.erased ? await overwritten(kept, draft.erased, remains, overwriting) : kept;
  draft.isOverwritten ||= left !== kept;
  if (merging) keep(draft, await merging.add(left));
  // A view would keep all that was read in memory.
  else keep(draft, [(thin || overwriting) && left === batch ? Buffer.from(left) : left]);
}

function keep(draft: Draft, batches: readonly Buffer[]): void {
  for (const batch of batches) {
    draft.batches.push(batch);
    draft.sizeBytes += batch.length;
  }
}
