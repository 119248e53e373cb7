// Keeps the batches of one connection in their order. Produce requests do not wait for each other's commit, so a batch could overtake
// the one before it in two ways: while that one is decompressed, and because that one is refused.
import { crc32 } from 'node:zlib';
import { type ProducerStamp, SEQUENCE_MODULUS } from '../../common/batch/index.ts';
import { PARTITIONS_MAX } from '../../common/limits.ts';

/** A client has one producer, which may write to every partition. */
const UNACKNOWLEDGED_MAX = PARTITIONS_MAX + 1;
/**
 * A Produce request with more elements is wide: it takes several turns of the event loop to hand over its batches. Later requests would
 * overtake it meanwhile, so they wait for its response.
 */
export const NARROW_ELEMENTS_MAX = 1024;

export interface SentBatch {
  /** False if the batch before it may be missing in the log. Only a producer that the log knows may then store it. */
  readonly mayBeFirst: boolean;
  acknowledge(): void;
}

export class ProduceOrder {
  /** Resolves once all batches so far are appended, though not committed. Null if they are. */
  #appending: Promise<void> | null = null;
  /** The last batch of each producer and partition, unless it was acknowledged. */
  readonly #unacknowledged = new Map<string, ProducerStamp>();

  /** Calls `append` once `batch` is ready and all earlier batches are appended; at once if they are. */
  enqueue<Batch, Result>(
    batch: Batch | Promise<Batch>,
    append: (batch: Batch) => Promise<Result>,
  ): Promise<Result> {
    const before = this.#appending;
    if (before === null && !(batch instanceof Promise)) return append(batch);
    return new Promise((resolve, reject) => {
      const appended = Promise.all([batch, before]).then(([ready]) => resolve(append(ready)));
      const done = appended.catch(reject).then(async () => {
        await before;
        if (this.#appending === done) this.#appending = null;
      });
      this.#appending = done;
    });
  }

  /**
   * Call it for each batch of an idempotent producer, also one that is refused. A producer that the log does not know may begin with any
   * sequence. If its first batch were refused and its second stored, the first could never follow. So after a batch that is not
   * acknowledged, none may be the first until the client has gone back, which it does to its oldest one.
   */
  note(topic: string, partition: number, stamp: ProducerStamp): SentBatch {
    // Names that no topic has may be long.
    const key = `${stamp.id} ${crc32(topic)} ${partition}`;
    const last = this.#unacknowledged.get(key);
    this.#unacknowledged.delete(key);
    this.#unacknowledged.set(key, stamp);
    if (this.#unacknowledged.size > UNACKNOWLEDGED_MAX)
      this.#unacknowledged.delete(this.#unacknowledged.keys().next().value as string);
    return {
      mayBeFirst: last?.epoch !== stamp.epoch || !isAhead(stamp.sequence, last.sequence),
      acknowledge: () => {
        if (this.#unacknowledged.get(key) === stamp) this.#unacknowledged.delete(key);
      },
    };
  }
}

/** Sequences wrap, so the shorter distance decides. */
function isAhead(sequence: number, other: number): boolean {
  const distance = (sequence - other + SEQUENCE_MODULUS) % SEQUENCE_MODULUS;
  return distance > 0 && distance < SEQUENCE_MODULUS / 2;
}
