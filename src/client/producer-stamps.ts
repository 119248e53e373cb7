// Assigns epoch and sequence to a producer's batches (rule 9 of the protocol). An epoch starts at sequence 0, every batch continues where
// the previous stored one ended, and a new epoch fences all older ones. The first batch after `resume` names the last batch that was
// stored before it: loggers refuse it if a batch of an older epoch was stored in between.

import { randomBytes } from 'node:crypto';
import {
  PRODUCER_EPOCH_MAX,
  type ProducerMark,
  type ProducerStamp,
  SEQUENCE_MAX,
} from '../common/batch/index.ts';
import { RECORDS_PER_APPEND_MAX } from '../common/limits.ts';

export function randomProducerId(): bigint {
  const id = BigInt.asUintN(63, randomBytes(8).readBigUInt64BE());
  return id === 0n ? 1n : id;
}

export class ProducerStamps {
  readonly id: bigint;
  #epoch = 0;
  #sequence = 0;
  /** True if a batch of this epoch may have reached a logger. */
  #used = false;
  /** The last batch that `resume` found (null: none). Undefined once a newer batch is stored or may be. */
  #after: ProducerMark | null | undefined = undefined;

  constructor(id: bigint) {
    this.id = id;
  }

  get epoch(): number {
    return this.#epoch;
  }

  /** True if a batch of the largest size fits into this epoch. */
  get hasRoom(): boolean {
    return this.#sequence + RECORDS_PER_APPEND_MAX - 1 <= SEQUENCE_MAX;
  }

  /** Returns the stamp for the next batch of `count` records; null if the epochs are used up. */
  next(count: number): ProducerStamp | null {
    if (this.#sequence + count - 1 > SEQUENCE_MAX) this.abandon();
    if (this.#epoch > PRODUCER_EPOCH_MAX) return null;
    this.#used = true;
    const stamp = { id: this.id, epoch: this.#epoch, sequence: this.#sequence };
    this.#sequence += count;
    const after = this.#after;
    return stamp.sequence === 0 && after !== undefined ? { ...stamp, after } : stamp;
  }

  /** Frees the sequences of the last stamp, whose batch is not stored and never will be. */
  takeBack({ epoch, sequence }: ProducerStamp): void {
    if (epoch === this.#epoch) this.#sequence = sequence;
  }

  /** A batch is stored or may be, so the one that `resume` found is no longer the last. */
  advanced(): void {
    this.#after = undefined;
  }

  /** Begins the next epoch, which fences all batches of this one that are still in flight. */
  abandon(): void {
    this.#begin(this.#epoch + 1);
  }

  /** Begins an epoch above all used ones. `known` is the producer's last batch in the log; null if there is none. */
  beginEpochAfter(known: ProducerMark | null): void {
    const own = this.#used ? this.#epoch + 1 : this.#epoch;
    this.#begin(Math.max(own, known === null ? 0 : known.epoch + 1));
    this.#after = known && { epoch: known.epoch, lastSequence: known.lastSequence };
  }

  #begin(epoch: number): void {
    this.#epoch = epoch;
    this.#sequence = 0;
    this.#used = false;
  }
}
