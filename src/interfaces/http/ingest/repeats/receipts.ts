// A receipt tells the next leader how much of a request a partition has. It takes the producer fields of the request's batches, so every
// logger keeps the latest one in its producer table, at any format level:
//
//   producer id     a hash of the sender's name
//   last sequence   31 bits of the request's hash
//   producer epoch  0 in the partition's last batch of the request; in an earlier one, how many of the request's records are dealt with
import { PRODUCER_EPOCH_MAX, SEQUENCE_MODULUS, stampProducer } from '../../../../common/batch/index.ts';
import { LoggerError } from '../../../../common/errors.ts';
import type { OfferedBatch, PartitionLog } from '../../../../storage/operations/index.ts';
import { type Finder, Tails } from './tails.ts';

export type Receipt = NonNullable<ReturnType<PartitionLog['producer']>>;

export interface RequestId {
  readonly sender: bigint;
  /** Below SEQUENCE_MODULUS. */
  readonly hash: number;
}

const COMPLETE = 0;
const BUDGET = { records: 200_000, bytes: 64 * 1024 * 1024 };

const recordsIn = (epoch: number): number => (epoch === COMPLETE ? Infinity : epoch);

/** The partition needs none of the request's first `records` once it has this batch. Infinity stands for all. */
export function writeReceipt(
  { bytes, count }: OfferedBatch,
  { sender, hash }: RequestId,
  records: number,
): void {
  stampProducer(bytes, {
    id: sender,
    epoch: records === Infinity ? COMPLETE : Math.min(records, PRODUCER_EPOCH_MAX),
    sequence: (hash - (count - 1) + SEQUENCE_MODULUS) % SEQUENCE_MODULUS,
  });
}

/** Null unless the sender's last receipt is for this request. */
export function lastReceipt(log: PartitionLog, { sender, hash }: RequestId): Receipt | null {
  const last = log.producer(sender);
  return last?.lastSequence === hash ? last : null;
}

/** Returns the `records` of a receipt, or 0. Throws not-ready while that may still be lost. */
export function readReceipt(log: PartitionLog, last: Receipt | null): number {
  if (last === null) return 0;
  if (last.lastOffset >= log.offsets.commit)
    throw new LoggerError('not-ready', 'the first attempt of this request is not committed yet');
  return recordsIn(last.epoch);
}

/** The `records` of receipts, by `keyOf`. */
type Receipts = Map<number, number>;

/** 53 bits, which a number holds exactly. */
const keyOf = ({ sender, hash }: RequestId): number =>
  Number(BigInt.asUintN(22, sender)) * SEQUENCE_MODULUS + hash;

function receiptFinder(): Finder<Receipts> {
  const receipts: Receipts = new Map();
  return {
    async add({ producer, count }, batch) {
      if (producer !== null) {
        const hash = (producer.sequence + count - 1) % SEQUENCE_MODULUS;
        receipts.set(keyOf({ sender: producer.id, hash }), recordsIn(producer.epoch));
      }
      return batch.length;
    },
    finish: () => (receipts.size > 0 ? receipts : null),
  };
}

/** The receipts in earlier leaders' batches, for a request that arrives after later ones have replaced its receipt in the table. */
export class InheritedReceipts extends Tails<Receipts> {
  constructor(epoch: number) {
    super(epoch, BUDGET, receiptFinder);
  }

  /** As `readReceipt`. Among so many receipts, another request may have this hash, so the result alone must drop no record. */
  read(log: PartitionLog, id: RequestId): number {
    return this.foundIn(log).reduce((most, receipts) => Math.max(most, receipts.get(keyOf(id)) ?? 0), 0);
  }
}
