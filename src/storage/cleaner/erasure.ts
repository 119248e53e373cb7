// The first step of an erasure: it packs the living records that share a batch with erased ones, which every later copy would carry
// along, and overwrites erased lines. All erased bytes then lie in the segments below `below`, which reclaim.ts deletes whether or not that pays.

import { baseOffsetOf, endOffsetOf, thinned } from '../../common/batch/index.ts';
import {
  type Erasure,
  erasedBelow,
  erasureIn,
  type LogOffset,
  noteErasure,
  partitionIdIn,
  requestedIn,
  type TopicOffset,
} from '../log/index.ts';
import { linesToOverwrite, nextLine } from './overwriting.ts';
import type { Pace } from './pace.ts';
import type { Packer } from './packer.ts';
import { type CleanerParts, type Partition, partitionsOf, readStored } from './parts.ts';
import { TombstonePass } from './tombstones.ts';

/** How far the step is. It outlasts a pause, but not the leadership: another leader's packs may not have overwritten the lines. */
interface Open {
  readonly id: LogOffset;
  readonly epoch: number | undefined;
  /** By partition id, as is `overwrittenBelow`. */
  readonly passes: Map<string, TombstonePass>;
  /** Set once only lines are left to do. */
  below?: LogOffset;
  readonly overwrittenBelow: Map<string, TopicOffset>;
}

export class ErasureStart {
  readonly #parts: CleanerParts;
  readonly #packer: Packer;
  #open: Open | null = null;

  constructor(parts: CleanerParts, packer: Packer) {
    this.#parts = parts;
    this.#packer = packer;
  }

  async run(pace: Pace): Promise<void> {
    const { log, replicated, appends } = this.#parts;
    const erasure = erasureIn(log.tables.committed);
    if (erasure === undefined || erasure.below !== undefined) {
      this.#open = null;
      return;
    }
    const { id } = erasure;
    const { epoch } = replicated.role;
    if (this.#open?.id !== id || this.#open.epoch !== epoch)
      this.#open = { id, epoch, passes: new Map(), overwrittenBelow: new Map() };
    const open = this.#open;
    if (open.below === undefined) {
      if (!(await this.#removeDeleted(erasure, open, pace))) return;
      const { end } = log;
      await appends.command({ newSegment: true });
      open.below = end;
    }
    for (const partition of partitionsOf(this.#parts))
      if (!(await this.#overwrite(partition, open, pace))) return;
    if (replicated.role.epoch !== epoch) return;
    const done = { hasAppliedTombstones: true, hasOverwrittenLines: true };
    await appends.command(noteErasure('progress', { id, below: open.below, ...done }));
  }

  /** Resolves with false if it pauses. */
  async #removeDeleted(erasure: Erasure, { passes }: Open, pace: Pace): Promise<boolean> {
    const tombstones = new Map(requestedIn(erasure).flatMap((one) => Object.entries(one.tombstones ?? {})));
    for (const partition of partitionsOf(this.#parts)) {
      const id = partitionIdIn(this.#parts.log.tables.committed, partition.place) ?? '';
      await this.#cutFirstBatch(partition, erasedBelow(erasure, id));
      const tombstonesBelow = tombstones.get(id);
      if (tombstonesBelow === undefined) continue;
      const pass = passes.getOrInsertComputed(
        id,
        () => new TombstonePass(this.#parts, this.#packer, tombstonesBelow),
      );
      if (!(await pass.advance(partition, pace))) return false;
    }
    return true;
  }

  /** Packs the partition's first batch, and each batch with an erased line. Resolves with false if it pauses. */
  async #overwrite(partition: Partition, { overwrittenBelow }: Open, pace: Pace): Promise<boolean> {
    const { log } = this.#parts;
    const { place } = partition;
    const lines = linesToOverwrite(this.#parts, place);
    if (lines === null) return true;
    const id = partitionIdIn(log.tables.committed, place) ?? '';
    for (;;) {
      const done = overwrittenBelow.get(id);
      const { first, committed } = log.partition(place);
      const wanted = Math.max(first, done === undefined ? 0 : nextLine(lines, done));
      const until = log.tables.commitOf(place.number);
      if (wanted >= until || partitionIdIn(log.tables.committed, place) !== id) return true;
      if (!pace.mayWrite()) return false;
      // Packs must follow each other.
      const from = Math.min(wanted, Math.max(first, committed.packedBelow));
      const order = { from, until, overwriting: pace.share() };
      overwrittenBelow.set(id, await this.#packer.pack(partition, order));
      await pace.rest();
    }
  }

  /** A trim may end inside a batch. */
  async #cutFirstBatch(partition: Partition, start: TopicOffset): Promise<void> {
    const { log } = this.#parts;
    const { place } = partition;
    const from = log.partition(place).first;
    if (start === 0 || from >= log.tables.commitOf(place.number)) return;
    const first = await readStored(this.#parts, place, from, 1);
    const thin = (batch: Buffer) => thinned(batch, ({ offset }) => offset >= start);
    if (baseOffsetOf(first) < start)
      await this.#packer.pack(partition, { from, until: endOffsetOf(first), thin });
  }
}
