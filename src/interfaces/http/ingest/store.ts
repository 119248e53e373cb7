// Appends the batches of one request. Without a producer, they are admitted or refused together. A failover may keep only the first few of
// them. A repeat with the same producer header fields then finds those in the log, and adds the others.
import { HEADER_SIZE_BYTES, isCompressed, plainBatch, readHeader } from '../../../common/batch/index.ts';
import type { AppendResult } from '../../../common/contract/index.ts';
import { LoggerError } from '../../../common/errors.ts';
import { deadlineSignal } from '../../../common/lib/deadline.ts';
import type { OfferedBatch, PartitionLog, Topics } from '../../../storage/operations/index.ts';
import type { RoutedBatch } from './destinations.ts';

/** Resolves with the offset and epoch of the first batch, of which there must be one, and the count of all. */
export async function store(batches: readonly RoutedBatch[], topics: Topics): Promise<AppendResult> {
  if (batches.length > 1 && batches[0]?.producer === null)
    return topics.appendAll(batches.map((batch) => batch.log.address(batch)));
  const results: AppendResult[] = [];
  // One at a time: if other records have these sequences, nothing of this request may be stored.
  for (const batch of batches) {
    if (!isSequenceTaken(batch.log, batch)) break;
    results.push(await repeat(batch.log, batch));
  }
  const appends = batches.slice(results.length).map(async (batch) => batch.log.appendBatch(batch));
  const settled = await Promise.allSettled(appends);
  const failures = settled.flatMap((one) => (one.status === 'rejected' ? [one.reason] : []));
  if (failures.length > 0) throw failureOf(failures, failures.length < settled.length);
  const { offset, epoch } = results[0] ?? (await (appends[0] as Promise<AppendResult>));
  return { offset, count: batches.reduce((sum, { count }) => sum + count, 0), epoch };
}

export function isSequenceTaken(log: PartitionLog, { producer }: OfferedBatch): boolean {
  if (producer === null) return false;
  const known = log.producer(producer.id);
  return known?.epoch === producer.epoch && producer.sequence <= known.lastSequence;
}

/** A refusal says that nothing was stored, so it counts only if all batches were refused. */
function failureOf(failures: readonly unknown[], isAnyStored: boolean): unknown {
  const [cause] = failures;
  const unknown = failures.find((one) => !(one instanceof LoggerError) || one.kind.outcome === 'unknown');
  if (unknown !== undefined) return unknown;
  if (!isAnyStored) return cause;
  return new LoggerError('outcome-unknown', 'only a part of the records was stored', { cause });
}

/**
 * The log recognizes a repeat by the CRC of the stored bytes. Those differ if the first attempt used another level or version of zstd, or
 * did not compress. Then the records themselves are compared.
 */
async function repeat(log: PartitionLog, batch: OfferedBatch): Promise<AppendResult> {
  try {
    return await log.appendBatch(batch);
  } catch (error) {
    const offset = error instanceof LoggerError ? error.extra.storedOffset : undefined;
    if (typeof offset !== 'number') throw error;
    const stored = await committedBatch(log, offset);
    if (stored === null || !(await recordsIn(stored)).equals(await recordsIn(batch.bytes))) throw error;
    return { offset, count: batch.count, epoch: readHeader(stored, 0).epoch };
  }
}

const COMMIT_WAIT_MS = 5000;

/** Null if retention has deleted it. */
async function committedBatch(log: PartitionLog, offset: number): Promise<Buffer | null> {
  if (!(await log.waitForCommit(offset, deadlineSignal(COMMIT_WAIT_MS))))
    throw new LoggerError('outcome-unknown', 'the first attempt of this request is not committed yet');
  if (offset < log.offsets.first) return null;
  const [bytes] = await log.readBatches(offset, 1);
  return bytes?.subarray(0, readHeader(bytes, 0).sizeBytes) ?? null;
}

const recordsIn = async (batch: Buffer): Promise<Buffer> =>
  (isCompressed(batch) ? await plainBatch(batch) : batch).subarray(HEADER_SIZE_BYTES);
