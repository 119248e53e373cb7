// Removes the records that tombstones have deleted, for an erasure. Compaction may not get to them for days, and it would also remove the
// earlier values of other keys, which `min.compaction.lag.ms` promises to keep.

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
import type { OffsetSpan, PartitionPlace, TopicOffset } from '../log/index.ts';
import { KeyMap } from './key-map.ts';
import type { Pace } from './pace.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, type Partition, readCommitted } from './parts.ts';

const READ_BYTES = 256 * 1024;
/** Compaction may hold its own map at the same time, so this one is smaller. */
const KEYS_SHARE = 1 / 8;

/** Returns false to end the scan at this record. */
type Visit = (key: Buffer, offset: TopicOffset, isTombstone: boolean) => boolean;

/** As `scanKeys`, for tombstones only. */
export const scanTombstones: typeof scanKeys = (parts, place, span, visit, budget) =>
  scanKeys(
    parts,
    place,
    span,
    (key, offset, isTombstone) => !isTombstone || visit(key, offset, true),
    budget,
  );

/** Resolves with the offset at which the scan ended: `span.to`, unless `visit` or the budget ended it earlier. */
export async function scanKeys(
  parts: CleanerParts,
  place: PartitionPlace,
  span: OffsetSpan,
  visit: Visit,
  budget = { leftBytes: Infinity },
): Promise<TopicOffset> {
  for (let next = span.from; ;) {
    const from = Math.max(next, parts.log.partition(place).first);
    if (from >= span.to) return span.to;
    if (budget.leftBytes <= 0) return from;
    const stored = await readCommitted(parts, place, from, READ_BYTES);
    for (const { bytes } of batchesOf(stored)) {
      const plain = isCompressed(bytes) ? await plainBatch(bytes) : bytes;
      budget.leftBytes -= plain.length;
      const end = await inTurns(visiting(plain, { from, to: span.to }, visit));
      if (end !== null) return end;
    }
    next = endOffsetOf(stored);
  }
}

function* visiting(batch: Buffer, { from, to }: OffsetSpan, visit: Visit): Steps<TopicOffset | null> {
  let seen = 0;
  for (const { offset, key, isTombstone } of keyedRecordsOf(batch)) {
    if (seen++ % KEYS_PER_STEP === 0) yield;
    if (offset >= to) return to;
    if (offset >= from && key !== null && !visit(key, offset, isTombstone)) return offset;
  }
  return null;
}

/** As many tombstones as one map holds. */
interface Round {
  readonly tombstones: KeyMap;
  readonly scannedBelow: TopicOffset;
  /** The offset of the last tombstone; 0 if there is none. */
  readonly last: TopicOffset;
  rewrittenBelow: TopicOffset;
}

export class TombstonePass {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  readonly #below: TopicOffset;
  #appliedBelow: TopicOffset = 0;
  #round: Round | null = null;

  /** For the tombstones below this offset. */
  constructor(parts: CleanerParts, packer: Packer, below: TopicOffset) {
    this.#parts = parts;
    this.#packer = packer;
    this.#below = below;
  }

  /** Resolves with false if the pass pauses. After a pause or a failure it continues where it was. */
  async advance(partition: Partition, pace: Pace): Promise<boolean> {
    while (this.#appliedBelow < this.#below) {
      this.#round ??= await this.#nextRound(partition.place);
      const round = this.#round;
      const keeps = ({ key, offset }: KeyedRecord) => key === null || round.tombstones.get(key) <= offset;
      const thin = (batch: Buffer) => thinned(batch, keeps, pace.share());
      while (round.rewrittenBelow < round.last) {
        if (!pace.mayWrite()) return false;
        const from = Math.max(round.rewrittenBelow, this.#parts.log.partition(partition.place).first);
        round.rewrittenBelow = await this.#packer.pack(partition, { from, until: round.last, thin });
        await pace.rest();
      }
      this.#appliedBelow = round.scannedBelow;
      this.#round = null;
    }
    return true;
  }

  async #nextRound(place: PartitionPlace): Promise<Round> {
    const span = { from: this.#appliedBelow, to: this.#below };
    const keysMax = Math.min(Math.ceil(KEYS_SHARE * this.#parts.sizes.keysMax), span.to - span.from);
    const tombstones = new KeyMap(keysMax, span.from);
    let last = 0;
    const scannedBelow = await scanTombstones(this.#parts, place, span, (key, offset) => {
      const isNoted = tombstones.set(key, offset);
      if (isNoted) last = offset;
      return isNoted;
    });
    return { tombstones, scannedBelow, last, rewrittenBelow: 0 };
  }
}
