// One pass of compaction. It notes the keys since the last pass, then rewrites the partition from its start, in order. So it may stop
// anywhere: a tombstone never goes before the values that it deletes. After a pause or a failure it continues where it was.

import {
  batchesOf,
  endOffsetOf,
  isCompressed,
  KEYS_PER_STEP,
  type KeyedRecord,
  keyedRecordsOf,
  plainBatch,
  thinned,
} from '../../common/batch/index.ts';
import { inTurns, type Steps } from '../../common/lib/turns.ts';
import type { PartitionPacks, TopicOffset } from '../log/index.ts';
import { KeyMap } from './key-map.ts';
import type { Pace } from './pace.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, type Partition, readCommitted } from './parts.ts';

/** A read checks its batches in one turn of the event loop. */
const GENTLE_READ_BYTES = 256 * 1024;

export interface Plan {
  /** The records from here to below `until` have not been compacted yet. */
  readonly dirtyFrom: TopicOffset;
  readonly until: TopicOffset;
  /** Tombstones below it have stayed long enough. */
  readonly purgeBelow: TopicOffset;
}

export class Pass {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  readonly partition: Partition;
  readonly #plan: Plan;
  readonly #began: Pick<PartitionPacks, 'compactedBelow' | 'tombstones' | 'configuredAt'>;
  readonly #keys: KeyMap;
  #notedBelow: TopicOffset;
  /** Where the pass ends: at `until`, unless the map is full earlier. Null until the keys are noted. */
  #end: TopicOffset | null = null;
  #rewrittenBelow: TopicOffset = 0;
  #hasTombstones = false;

  constructor(parts: CleanerParts, packer: Packer, partition: Partition, plan: Plan) {
    this.#parts = parts;
    this.#packer = packer;
    this.partition = partition;
    this.#plan = plan;
    this.#began = parts.log.partition(partition.place).committed;
    this.#keys = new KeyMap(Math.min(parts.sizes.keysMax, plan.until - plan.dirtyFrom), plan.dirtyFrom);
    this.#notedBelow = plan.dirtyFrom;
  }

  /** False once the partition has other settings, or another pass has ended. */
  get isCurrent(): boolean {
    const { place, asOf } = this.partition;
    const { compactedBelow, tombstones, configuredAt } = this.#parts.log.partition(place).committed;
    return (
      configuredAt < asOf &&
      compactedBelow === this.#began.compactedBelow &&
      tombstones?.below === this.#began.tombstones?.below
    );
  }

  /** Resolves with true once the pass is committed, and with false if it pauses. */
  async advance(pace: Pace, onRemoved: (records: number) => void): Promise<boolean> {
    const { log, replicated, appends } = this.#parts;
    const { place, asOf } = this.partition;
    this.#end ??= await this.#noteKeys(pace);
    const below = this.#end;
    this.#rewrittenBelow = Math.max(this.#rewrittenBelow, log.partition(place).first);
    while (this.#rewrittenBelow < below) {
      if (!pace.mayWrite()) return false;
      let removed = 0;
      const keeps = (record: KeyedRecord): boolean => {
        const isKept = this.#keeps(record, below);
        if (!isKept) removed += 1;
        return isKept;
      };
      this.#rewrittenBelow = await this.#packer.pack(this.partition, {
        from: this.#rewrittenBelow,
        until: below,
        isSmall: !pace.isPressed(),
        thin: (batch) => thinned(batch, keeps, pace.share()),
      });
      onRemoved(removed);
      await pace.rest();
    }
    // Their time counts from now: a reader who has just seen an older value must still find the tombstone.
    const waiting = this.#plan.purgeBelow === 0 ? log.partition(place).committed.tombstones : null;
    const tombstones = waiting ?? (this.#hasTombstones ? { below, sinceMs: replicated.time.now() } : null);
    await appends.command({ compacted: { ...place, asOf, below, ...(tombstones && { tombstones }) } });
    return true;
  }

  #keeps({ offset, key, isTombstone }: KeyedRecord, below: TopicOffset): boolean {
    // The last record always stays, so no reader waits in a gap at the end. One without a key is from before the policy.
    if (offset >= below - 1 || key === null) return true;
    const isKept = this.#keys.get(key) <= offset && !(isTombstone && offset < this.#plan.purgeBelow);
    if (isKept) this.#hasTombstones ||= isTombstone;
    return isKept;
  }

  /** Resolves with the offset below which all keys are noted. */
  async #noteKeys(pace: Pace): Promise<TopicOffset> {
    const { place } = this.partition;
    const { until } = this.#plan;
    for (;;) {
      const from = Math.max(this.#notedBelow, this.#parts.log.partition(place).first);
      if (from >= until) return until;
      const maxBytes = Math.min(this.#packer.packBytes, pace.isPressed() ? Infinity : GENTLE_READ_BYTES);
      const stored = await readCommitted(this.#parts, place, from, maxBytes);
      for (const { bytes } of batchesOf(stored)) {
        const plain = isCompressed(bytes) ? await plainBatch(bytes) : bytes;
        const end = await inTurns(noting(plain, this.#plan, this.#keys), pace.share());
        if (end !== null) return end;
      }
      this.#notedBelow = endOffsetOf(stored);
      await pace.rest(stored.length);
    }
  }
}

/** Returns where the pass ends if that is in this batch, and otherwise null. */
function* noting(batch: Buffer, { dirtyFrom, until }: Plan, keys: KeyMap): Steps<TopicOffset | null> {
  let seen = 0;
  for (const { offset, key } of keyedRecordsOf(batch)) {
    if (seen++ % KEYS_PER_STEP === 0) yield;
    if (offset >= until) return until;
    if (offset >= dirtyFrom && key !== null && !keys.set(key, offset)) return offset;
  }
  return null;
}
