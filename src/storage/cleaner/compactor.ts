// Compaction: packing that leaves out the records whose key has a later committed record. This file decides when a pass (pass.ts) begins.

import { LoggerError } from '../../common/errors.ts';
import { isPassing } from '../../common/lib/runner.ts';
import { localFirstOf, type PartitionPlace, type SharedLog, type TopicOffset } from '../log/index.ts';
import type { Pace } from './pace.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, type Partition, SupersededError } from './parts.ts';
import { Pass, type Plan } from './pass.ts';

/** The share of new bytes from which a pass begins while space is short. */
const PRESSED_DIRTY_RATIO = 0.125;
/** After a failure that will not pass, such as a damaged object. Each new pass reads all that lies before it. */
const FAILED_PAUSE_MS = 10 * 60_000;

export class Compactor {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  /** When each number was last looked at, in log time. */
  readonly #lookedMs = new Map<number, number>();
  readonly #failedMs = new Map<number, number>();
  /** A pass that has paused or failed. There is only one, because its keys take much memory. */
  #open: Pass | null = null;
  /** Both since this process began. */
  passes = 0;
  removedRecords = 0;

  constructor(parts: CleanerParts, packer: Packer) {
    this.#parts = parts;
    this.#packer = packer;
  }

  /** Forgets the open pass, unless its partition is one of these and is unchanged. */
  keepFor(partitions: readonly Partition[]): void {
    const place = this.#open?.partition.place;
    const exists = partitions.some(
      (one) => one.place.number === place?.number && one.place.createdAt === place.createdAt,
    );
    if (!exists || !this.#open?.isCurrent) this.#open = null;
  }

  /** Continues the partition's open pass, or makes one if it is due. */
  async run(partition: Partition, pace: Pace): Promise<void> {
    const { number } = partition.place;
    if (!this.#parts.log.hasRoomToCompact || !pace.mayWrite()) return;
    this.#open ??= await this.#begin(partition, pace.isPressed());
    if (this.#open?.partition.place.number !== number) return;
    try {
      const onRemoved = (records: number): void => {
        this.removedRecords += records;
      };
      if (!(await this.#open.advance(pace, onRemoved))) return;
      this.#open = null;
      this.passes += 1;
    } catch (error) {
      if (isPassing(error) || (error instanceof LoggerError && error.code === 'bucket-unavailable'))
        throw error;
      this.#open = null;
      if (!(error instanceof SupersededError)) this.#failedMs.set(number, this.#parts.replicated.time.now());
      throw error;
    }
  }

  async #begin(partition: Partition, isPressed: boolean): Promise<Pass | null> {
    const { replicated, sizes } = this.#parts;
    const { number } = partition.place;
    const nowMs = replicated.time.now();
    const since = (times: ReadonlyMap<number, number>): number => nowMs - (times.get(number) ?? -Infinity);
    if (
      !isPressed &&
      (since(this.#lookedMs) < sizes.compactionLagMs / 2 || since(this.#failedMs) < FAILED_PAUSE_MS)
    )
      return null;
    this.#lookedMs.set(number, nowMs);
    const plan = await this.#due(partition, isPressed);
    return plan && new Pass(this.#parts, this.#packer, partition, plan);
  }

  async #due({ place, settings }: Partition, isPressed: boolean): Promise<Plan | null> {
    const { log, replicated, sizes } = this.#parts;
    const nowMs = replicated.time.certainMs();
    const { compactedBelow, tombstones } = log.partition(place).committed;
    const first = log.partition(place).first;
    const commit = log.tables.commitOf(place.number);
    const dirtyFrom = Math.max(first, compactedBelow);
    const purgeBelow =
      tombstones && tombstones.sinceMs + settings.deleteRetentionMs < nowMs ? tombstones.below : 0;
    if (dirtyFrom >= commit) return purgeBelow > first ? { dirtyFrom, until: dirtyFrom, purgeBelow } : null;
    const lagMs = Math.max(settings.minCompactionLagMs, isPressed ? 0 : sizes.compactionLagMs);
    const old = await log.partition(place).offsetAtTime(Math.max(0, nowMs - lagMs));
    const plan = { dirtyFrom, until: Math.max(dirtyFrom, Math.min(old, commit)), purgeBelow };
    if (purgeBelow > first) return plan;
    if (plan.until === dirtyFrom) return null;
    const overdueMs = nowMs - settings.maxCompactionLagMs;
    if (overdueMs > 0 && (await log.partition(place).offsetAtTime(overdueMs)) > dirtyFrom) return plan;
    const youngBytes = await allBytesFrom(log, place, plan.until);
    const dirtyBytes = (await allBytesFrom(log, place, dirtyFrom)) - youngBytes;
    const allBytes = (await allBytesFrom(log, place, first)) - youngBytes;
    const ratio = Math.min(settings.minDirtyRatio, isPressed ? PRESSED_DIRTY_RATIO : 1);
    return dirtyBytes >= ratio * allBytes ? plan : null;
  }
}

/** Also those that only the bucket has, or each few new records would look like reason enough to rewrite them all. */
async function allBytesFrom(log: SharedLog, place: PartitionPlace, from: TopicOffset): Promise<number> {
  const held = log.partition(place).committed;
  const span = { from: Math.max(from, held.start), to: localFirstOf(held) };
  const savedBytes = span.from < span.to ? await log.partition(place).savedBytes(span) : 0;
  return savedBytes + (await log.partition(place).bytesFrom(Math.max(from, span.to)));
}
