// Compaction: packing that leaves out the records whose key has a later committed record. A pass notes the keys since the last one, then
// rewrites the partition from its start, in order. So it may stop anywhere: a tombstone never goes before the values that it deletes.
//
// While there is space, it is gentle: short turns of the event loop and small packs, because other appends wait behind both.

import {
  batchesOf,
  endOffsetOf,
  isCompressed,
  KEYS_PER_STEP,
  type KeyedRecord,
  keyedRecordsOf,
  plainBatch,
  thinned,
} from '../batch/index.ts';
import { LoopShare, loopShare } from '../lib/loop-share.ts';
import { inTurns, type Share, type Steps } from '../lib/turns.ts';
import { localFirstOf, type PartitionPlace, type SharedLog, type TopicOffset } from '../log/index.ts';
import { KeyMap } from './key-map.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, type Partition, readCommitted } from './parts.ts';

/** The share of new bytes from which a pass begins while space is short. */
const PRESSED_DIRTY_RATIO = 0.125;

interface Pass {
  /** The records from here to below `until` have not been compacted yet. */
  readonly dirtyFrom: TopicOffset;
  readonly until: TopicOffset;
  /** Tombstones below it have stayed long enough. */
  readonly purgeBelow: TopicOffset;
}

export class Compactor {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  readonly #gentleShare: Share;
  /** When each number was last looked at, in log time. */
  readonly #lookedMs = new Map<number, number>();
  /** Both since this process began. */
  passes = 0;
  removedRecords = 0;

  constructor(parts: CleanerParts, packer: Packer) {
    this.#parts = parts;
    this.#packer = packer;
    this.#gentleShare = new LoopShare(undefined, undefined, parts.sizes.gentleTurnMs);
  }

  /** Makes a pass if one is due. `isPressed`: appends will soon be refused for lack of space. */
  async run(partition: Partition, isPressed: () => boolean): Promise<void> {
    const { replicated, sizes } = this.#parts;
    const { number } = partition.place;
    const nowMs = replicated.time.now();
    if (!this.#parts.log.hasRoomToCompact) return;
    if (!isPressed() && nowMs - (this.#lookedMs.get(number) ?? -Infinity) < sizes.compactionLagMs / 2) return;
    this.#lookedMs.set(number, nowMs);
    const pass = await this.#due(partition, isPressed());
    if (pass !== null) await this.#compact(partition, pass, isPressed);
  }

  async #due({ place, settings }: Partition, isPressed: boolean): Promise<Pass | null> {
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
    const pass = { dirtyFrom, until: Math.max(dirtyFrom, Math.min(old, commit)), purgeBelow };
    if (purgeBelow > first) return pass;
    if (pass.until === dirtyFrom) return null;
    const youngBytes = await allBytesFrom(log, place, pass.until);
    const dirtyBytes = (await allBytesFrom(log, place, dirtyFrom)) - youngBytes;
    const allBytes = (await allBytesFrom(log, place, first)) - youngBytes;
    const ratio = Math.min(settings.minDirtyRatio, isPressed ? PRESSED_DIRTY_RATIO : 1);
    return dirtyBytes >= ratio * allBytes ? pass : null;
  }

  async #compact(partition: Partition, pass: Pass, isPressed: () => boolean): Promise<void> {
    const { log, replicated, appends, sizes } = this.#parts;
    const { place, asOf } = partition;
    const keys = new KeyMap(Math.min(sizes.keysMax, pass.until - pass.dirtyFrom), pass.dirtyFrom);
    const share = (): Share => (isPressed() ? loopShare : this.#gentleShare);
    const below = await this.#noteKeys(place, pass, keys, share);
    let hasTombstones = false;
    const keeps = ({ offset, key, isTombstone }: KeyedRecord): boolean => {
      // The last record always stays, so no reader waits in a gap at the end. One without a key is from before the policy.
      if (offset >= below - 1 || key === null) return true;
      const isKept = keys.get(key) <= offset && !(isTombstone && offset < pass.purgeBelow);
      if (isKept) hasTombstones ||= isTombstone;
      else this.removedRecords += 1;
      return isKept;
    };
    for (let from = log.partition(place).first; from < below; )
      from = await this.#packer.pack(partition, {
        from,
        until: below,
        isSmall: !isPressed(),
        thin: (batch) => thinned(batch, keeps, share()),
      });
    // Their time counts from now: a reader who has just seen an older value must still find the tombstone.
    const waiting = pass.purgeBelow === 0 ? log.partition(place).committed.tombstones : null;
    const tombstones = waiting ?? (hasTombstones ? { below, sinceMs: replicated.time.now() } : null);
    await appends.command({ compacted: { ...place, asOf, below, ...(tombstones && { tombstones }) } });
    this.passes += 1;
  }

  /** Resolves with the offset below which all keys are noted: `until`, unless the map is full. */
  async #noteKeys(place: PartitionPlace, pass: Pass, keys: KeyMap, share: () => Share): Promise<TopicOffset> {
    for (let from = pass.dirtyFrom; from < pass.until; ) {
      from = Math.max(from, this.#parts.log.partition(place).first);
      if (from >= pass.until) break;
      const stored = await readCommitted(this.#parts, place, from, this.#packer.packBytes);
      for (const { bytes } of batchesOf(stored)) {
        const plain = isCompressed(bytes) ? await plainBatch(bytes) : bytes;
        const end = await inTurns(noting(plain, pass, keys), share());
        if (end !== null) return end;
      }
      from = endOffsetOf(stored);
    }
    return pass.until;
  }
}

/** Returns where the pass ends if that is in this batch, and otherwise null. */
function* noting(batch: Buffer, { dirtyFrom, until }: Pass, keys: KeyMap): Steps<TopicOffset | null> {
  let seen = 0;
  for (const { offset, key } of keyedRecordsOf(batch)) {
    if (seen++ % KEYS_PER_STEP === 0) yield;
    if (offset >= until) return until;
    if (offset >= dirtyFrom && key !== null && !keys.set(key, offset)) return offset;
  }
  return null;
}

/** Also those that only the bucket has, or each few new records would look like reason enough to rewrite them all. */
async function allBytesFrom(log: SharedLog, place: PartitionPlace, from: TopicOffset): Promise<number> {
  const held = log.partition(place).committed;
  const span = { from: Math.max(from, held.start), to: localFirstOf(held) };
  const savedBytes = span.from < span.to ? await log.partition(place).savedBytes(span) : 0;
  return savedBytes + (await log.partition(place).bytesFrom(Math.max(from, span.to)));
}
