// Retention by topic, compaction and merging, as the leader. It keeps nothing that matters in memory: each round begins with the committed tables,
// so a new leader continues where the old one stopped. Its kinds of work run side by side (logger/storage.ts).

import { LoggerError } from '../../common/errors.ts';
import { type Clock, realClock } from '../../common/lib/clock.ts';
import { loopShare } from '../../common/lib/loop-share.ts';
import { isPassing } from '../../common/lib/runner.ts';
import { grouped } from '../../common/lib/text.ts';
import { hasOwnRetention, type OffsetSpan, type PartitionPlace } from '../log/index.ts';
import { budgetOwnerOf } from './budgets.ts';
import { Compactor } from './compactor.ts';
import { ErasureStart } from './erasure.ts';
import { Expiry } from './expiry.ts';
import { type MergeOrder, Merger } from './merger.ts';
import { type Pace, Pacer } from './pace.ts';
import { Packer } from './packer.ts';
import { type CleanerParts, type Partition, partitionsOf, SupersededError } from './parts.ts';
import { backupBytesOf, hasRoomForCopy, type LogRetention, type Retention, sumOf } from './policy.ts';
import { Reclaimer } from './reclaim.ts';
import { SavedExpiry } from './saved-expiry.ts';
import { type CheckedPartition, type StrayValues, strayValuesIn } from './stray-values.ts';
import { scanTombstones } from './tombstones.ts';

/** Of `DLOG_RETENTION_BYTES`. With half of the log kept, each appended byte costs one more in copies. */
const KEPT_SHARE = 0.5;
/** Up to this share, partitions that keep little are spared the refusal. */
const KEPT_SHARE_MAX = 0.75;
/** Of the limit: tombstones are the way back below it, but those of unknown keys only add to what is kept. */
const TOMBSTONES_SHARE = 0.25;
/**
 * Of what budgets keep: reclaiming hurries when the volume is this close to being tight. It may have to copy all quiet topics before it
 * reaches the space that a flood has given up, and the flood goes on meanwhile.
 */
const FLOOD_ROOM_SHARE = 1 / 8;

export interface CleanerFigures {
  /** Of the topics with their own retention or compaction. 0 unless this logger leads. */
  readonly keptBytes: number;
  /** Above it, appends to them are refused. Infinity if only the volume limits them. */
  readonly keptLimitBytes: number;
  /** Of the records that wait to be merged. 0 unless this logger leads. */
  readonly unmergedBytes: number;
  /** The part of the log that reclaiming could free. 0 unless this logger leads. */
  readonly unwantedBytes: number;
  /** The rest count since the process began. */
  readonly packedBytes: number;
  readonly mergeSavedBytes: number;
  readonly compactions: number;
  readonly compactedRecords: number;
}

interface Kept {
  readonly totalBytes: number;
  /** The part of it that is in budgets. Their partitions are not listed below. */
  readonly budgetedBytes: number;
  readonly limitBytes: number;
  /** The lowest total since it went above the limit; null while it is within. */
  readonly exceededAtBytes: number | null;
  /** By number. */
  readonly partitions: ReadonlyMap<
    number,
    { readonly topicId: string | undefined; readonly sizeBytes: number }
  >;
}

const NOTHING_KEPT: Kept = {
  totalBytes: 0,
  budgetedBytes: 0,
  limitBytes: Infinity,
  exceededAtBytes: null,
  partitions: new Map(),
};

export class Cleaner {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  readonly #expiry: Expiry;
  readonly #savedExpiry: SavedExpiry;
  readonly #reclaimer: Reclaimer;
  readonly #compactor: Compactor;
  readonly #merger: Merger;
  readonly #erasure: ErasureStart;
  readonly #pacer: Pacer;
  #kept = NOTHING_KEPT;
  #unmergedBytes = 0;
  #isMerging = false;
  /** The damage that holds up the first step of an erasure; null if none does. */
  erasureDamage: string | null = null;

  constructor(parts: CleanerParts, clock: Pick<Clock, 'now' | 'after'> = realClock) {
    this.#parts = parts;
    this.#packer = new Packer(parts);
    this.#expiry = new Expiry(parts);
    this.#savedExpiry = new SavedExpiry(parts);
    this.#reclaimer = new Reclaimer(parts, this.#packer);
    this.#compactor = new Compactor(parts, this.#packer);
    this.#merger = new Merger(parts, this.#packer);
    this.#erasure = new ErasureStart(parts, this.#packer);
    this.#pacer = new Pacer(parts, this.#packer, clock);
  }

  get figures(): CleanerFigures {
    return {
      keptBytes: this.#kept.totalBytes,
      keptLimitBytes: this.#kept.limitBytes,
      unmergedBytes: this.#unmergedBytes,
      unwantedBytes: this.#isOnDuty ? this.#reclaimer.unwantedBytes : 0,
      packedBytes: this.#packer.writtenBytes,
      mergeSavedBytes: this.#packer.savedBytes,
      compactions: this.#compactor.passes,
      compactedRecords: this.#compactor.removedRecords,
    };
  }

  /** Call it for each append of a client. It sets the pace of rewrites. */
  noteAppend(sizeBytes: number): void {
    this.#pacer.appendedBytes += sizeBytes;
    this.#reclaimer.appendedMs = this.#parts.replicated.time.now();
  }

  /** The error for an append to a partition that keeps its records by its own settings, if there is no room for more. */
  lackOfRoom(number: number, isTombstones = false): LoggerError | null {
    const { totalBytes, budgetedBytes, limitBytes, exceededAtBytes, partitions } = this.#kept;
    if (exceededAtBytes === null) return null;
    if (isTombstones && totalBytes <= exceededAtBytes + TOMBSTONES_SHARE * limitBytes) return null;
    const kept = partitions.get(number);
    // The number may belong to another partition by now.
    if (kept === undefined || kept.topicId !== this.#parts.log.tables.atEnd.partitionOf(number)?.topicId)
      return null;
    const isSmall = kept.sizeBytes < (limitBytes - budgetedBytes) / partitions.size;
    if (isSmall && totalBytes <= (limitBytes * KEPT_SHARE_MAX) / KEPT_SHARE) return null;
    return new LoggerError(
      'disk-full',
      `topics with their own retention or compaction keep ${grouped(totalBytes)} bytes, more than half of DLOG_RETENTION_BYTES: raise that setting, shorten their retention, or delete records`,
    );
  }

  /** Makes records unreadable that are beyond their retention, and measures what is kept. */
  async expire(retention: Retention): Promise<void> {
    if (!this.#isOnDuty) this.#kept = NOTHING_KEPT;
    await this.#work(() => this.#expiry.run(retention));
    await this.#work(() => this.#measure(retention));
  }

  /** The same for records in the bucket. */
  async expireSaved(retention: Retention): Promise<void> {
    if (this.#parts.log.tables.committed.bucket?.backup)
      await this.#work(() => this.#savedExpiry.run(retention));
  }

  /** Frees space for as long as that pays. */
  reclaim(retention: Retention): Promise<void> {
    const { log } = this.#parts;
    const isShort = (): boolean =>
      log.isTight || log.spareBytes < FLOOD_ROOM_SHARE * this.#kept.budgetedBytes;
    const isPressed = (): boolean =>
      isShort() || (retention.maxBytes > 0 && log.sizeBytes > retention.maxBytes);
    const mayWait = !isPressed() && log.tables.committed.bucket === null;
    return this.#work(async () => {
      // It would copy records that are about to be merged.
      if (this.#isMerging && mayWait) return;
      const pace = this.#pacer.round({ isPressed, unsavedMaxBytes: Infinity });
      // Expiry comes first each time, or records that are due would be copied.
      const step = async () =>
        await this.#reclaimer.step(await this.#expiry.run(retention), retention, pace, isShort());
      while (this.#isOnDuty && (await step()));
    });
  }

  /** Takes the first step of an erasure that has been requested. */
  async erase(retention?: LogRetention): Promise<void> {
    try {
      await this.#work(() => this.#erasure.run(this.#pace(retention)));
      this.erasureDamage = null;
    } catch (error) {
      const isDamage = error instanceof LoggerError && error.code === 'bucket-damaged';
      this.erasureDamage = isDamage ? error.message : null;
      throw error;
    }
  }

  /** False if these offsets of a partition certainly never had a tombstone. It reads no more than the budget allows. */
  async mayHaveTombstones(
    place: PartitionPlace,
    span: OffsetSpan,
    budget: { leftBytes: number },
  ): Promise<boolean> {
    // Compaction removes tombstones too.
    if (this.#parts.log.partition(place).committed.gapsBelow > span.from) return true;
    return (await scanTombstones(this.#parts, place, span, () => false, budget)) < span.to;
  }

  /** The values whose key has a tombstone in another partition. It reads no more than the budget allows. */
  strayValues(
    partitions: readonly CheckedPartition[],
    budget: { leftBytes: number },
  ): Promise<StrayValues[]> {
    return strayValuesIn(this.#parts, partitions, budget);
  }

  /** Compacts the partitions that are due. */
  async compact(retention?: LogRetention): Promise<void> {
    const partitions = this.#isOnDuty ? partitionsOf(this.#parts) : [];
    this.#compactor.keepFor(partitions);
    await inSequence(
      partitions.filter(({ settings }) => settings.compacts),
      (partition) => this.#work(() => this.#compactor.run(this.#hurried(partition), this.#pace(retention))),
    );
  }

  /** Merges the small batches that are due, which begins the packs. A null order forbids it. */
  async merge(order: MergeOrder | null, retention?: LogRetention): Promise<void> {
    if (order === null || !this.#leads) {
      this.#unmergedBytes = 0;
      return;
    }
    const waiting: Partition[] = [];
    let unmergedBytes = 0;
    for (const partition of partitionsOf(this.#parts)) {
      if (loopShare.spent()) await loopShare.turn();
      const sizeBytes = await this.#merger.waitingBytes(partition, order);
      if (sizeBytes > 0) waiting.push(partition);
      unmergedBytes += sizeBytes;
    }
    this.#unmergedBytes = unmergedBytes;
    this.#isMerging = true;
    await inSequence(waiting, async (partition) => {
      if (this.#leads)
        await this.#merger.run(partition, order, this.#mergingPace(retention)).catch(unlessSuperseded);
    }).finally(() => {
      this.#isMerging = false;
    });
  }

  #pace(retention?: LogRetention): Pace {
    const { log } = this.#parts;
    return this.#pacer.round({
      isPressed: () =>
        log.tables.committed.bucket === null &&
        (log.isTight || this.#kept.totalBytes > this.#kept.limitBytes / 2),
      // One backup can be uploaded while the next is written.
      unsavedMaxBytes: 2 * backupBytesOf(retention?.maxBytes ?? 0),
    });
  }

  /** Merging can wait, so its copies never take room that expiry would have to win back. With a bucket, expiry wins none. */
  #mergingPace(retention?: LogRetention): Pace {
    const { log } = this.#parts;
    const pace = this.#pace(retention);
    if (retention === undefined || log.tables.committed.bucket !== null) return pace;
    const hasRoom = (): boolean => {
      const volume = { segments: log.layout.segments, spareBytes: log.spareBytes };
      // A pack can exceed its size by one batch.
      return hasRoomForCopy(volume, retention, 2 * this.#packer.packBytes);
    };
    return { ...pace, mayWrite: () => pace.mayWrite() && hasRoom() };
  }

  /** Tombstones are too small to reach any share of new bytes. So while appends are refused, every new record is reason for a pass. */
  #hurried(partition: Partition): Partition {
    const { log } = this.#parts;
    // With a bucket, compaction frees nothing on the volume.
    const isRefusing =
      this.#kept.exceededAtBytes !== null || (log.isNearlyFull && log.tables.committed.bucket === null);
    return isRefusing ? { ...partition, settings: { ...partition.settings, minDirtyRatio: 0 } } : partition;
  }

  /** A new leader's tables are old until it has committed what its predecessors left. */
  get #leads(): boolean {
    const { log, replicated } = this.#parts;
    const { isIncomplete } = log.tables.committed.packs;
    return !isIncomplete && replicated.role.kind === 'leader' && replicated.catchUp === 'current';
  }

  get #isOnDuty(): boolean {
    return this.#parts.log.tables.committed.packs.isUsed && this.#leads;
  }

  async #work(work: () => Promise<unknown>): Promise<void> {
    if (this.#isOnDuty) await work().catch(unlessSuperseded);
  }

  async #measure({ maxBytes }: LogRetention): Promise<void> {
    const partitions = new Map<number, { topicId: string | undefined; sizeBytes: number }>();
    // What a budget is about to lose must not get other topics refused.
    const budgetedBytes = sumOf(Array.from(this.#expiry.shares.values(), ({ keptBytes }) => keptBytes));
    let totalBytes = budgetedBytes;
    for (const { place, settings } of partitionsOf(this.#parts)) {
      if (loopShare.spent()) await loopShare.turn();
      if (!hasOwnRetention(settings) || this.#parts.log.tables.committed.bucket !== null) continue;
      const { committed } = this.#parts.log.tables;
      const topic = committed.numbered(place.number);
      const topicId = topic?.id;
      if (budgetOwnerOf(topic, committed) !== undefined) continue;
      const sizeBytes = await this.#parts.log.partition(place).bytesFrom(0);
      partitions.set(place.number, { topicId, sizeBytes });
      totalBytes += sizeBytes;
    }
    const limitBytes = maxBytes === 0 ? Infinity : maxBytes * KEPT_SHARE;
    const exceededAtBytes =
      totalBytes > limitBytes ? Math.min(this.#kept.exceededAtBytes ?? Infinity, totalBytes) : null;
    this.#kept = { totalBytes, budgetedBytes, limitBytes, exceededAtBytes, partitions };
  }
}

function unlessSuperseded(error: unknown): void {
  if (!(error instanceof SupersededError)) throw error;
}

/** Works on one partition after another. One that fails does not hold up the others. */
async function inSequence(
  partitions: readonly Partition[],
  work: (partition: Partition) => Promise<void>,
): Promise<void> {
  const failures: unknown[] = [];
  for (const partition of partitions) await work(partition).catch((error) => failures.push(error));
  if (failures.length > 0) throw failures.find((error) => !isPassing(error)) ?? failures[0];
}
