// Finds batches by their offsets in a buffer of whole batches, without building their headers.
import { batchSizeAt, FIELD, readLong } from './batch.ts';

export const spanAt = (batches: Buffer, at: number): number =>
  batches.readInt32BE(at + FIELD.lastOffsetDelta) + 1;
export const baseAt = (batches: Buffer, at: number): number => readLong(batches, at + FIELD.baseOffset);

/** The batches that have offsets between `from` and `to`: at least one if there is one, then up to `maxBytes`. */
export function batchesBetween(batches: Buffer, from: number, to: number, maxBytes = Infinity): Buffer {
  let first = 0;
  while (first < batches.length && baseAt(batches, first) + spanAt(batches, first) <= from)
    first += batchSizeAt(batches, first);
  let end = first;
  while (end < batches.length && baseAt(batches, end) < to) {
    const next = end + batchSizeAt(batches, end);
    if (end > first && next - first > maxBytes) break;
    end = next;
  }
  return batches.subarray(first, end);
}
