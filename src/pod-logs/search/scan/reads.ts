// Reads the batches for one step of a walk, within a bound on their memory.
import { type BatchHeader, batchesOf, type ParsedBatch } from '../../../common/batch/index.ts';
import { release } from '../../../common/lib/buffers.ts';
import type { Span } from '../blocks/spans.ts';
import type { PartitionReader } from '../records/reader.ts';

/** All batches that have offsets in [from, to), in the direction of the walk. */
export interface Read extends Span {
  readonly batches: readonly ParsedBatch[];
  readonly sizeBytes: number;
  /** It covers less than was asked for. */
  readonly isCut: boolean;
}

/** Of the batches of one step. A single read may exceed it. */
export const HELD_BYTES_MAX = 2 * 1024 * 1024;

export const endOf = ({ baseOffset, lastOffsetDelta }: BatchHeader): number =>
  baseOffset + lastOffsetDelta + 1;

export function releaseAll(batches: readonly ParsedBatch[]): void {
  for (const { bytes } of batches) release(bytes);
}

/** The log is only read forward. So to stay within its share of the memory, a backward read drops what it has read first. */
export async function readSpan(
  reader: PartitionReader,
  isBackward: boolean,
  asked: Span,
  expectedBytes: number,
  shares: number,
): Promise<Read> {
  const heldBytesMax = HELD_BYTES_MAX / shares;
  let { from, to } = asked;
  let batches: ParsedBatch[] = [];
  let sizeBytes = 0;
  for (let at = from, maxBytes = expectedBytes; at < to; maxBytes = Math.max(maxBytes, sizeBytes)) {
    const read = [...batchesOf(await reader.read(at, Math.min(maxBytes, heldBytesMax)))];
    const useful = isBackward ? read.filter(({ header }) => header.baseOffset < to) : read;
    if (sizeBytes > heldBytesMax && useful.length > 0) {
      releaseAll(batches);
      [batches, sizeBytes, from] = [[], 0, at];
    }
    for (const batch of useful) {
      batches.push(batch);
      sizeBytes += batch.bytes.length;
    }
    at = endOf((read.at(-1) as ParsedBatch).header);
    if (sizeBytes > heldBytesMax && !isBackward) to = Math.min(to, at);
  }
  if (isBackward) batches.reverse();
  return { from, to, batches, sizeBytes, isCut: from !== asked.from || to !== asked.to };
}
