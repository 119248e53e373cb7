// Examines the tail: the bytes after the last valid batch, beyond the recovery mark. The mark is up to a second old, so the
// tail may hold acknowledged records.
//
// Writes go into zeros or beyond the end of the file, and a sync covers all writes before it. So if the written bytes stop
// in the middle of a batch, that batch was never synced: a torn write. Any other bad batch may have been synced and then
// damaged. A disk that reorders writes leaves such batches too, and one disk cannot tell which happened (Alagappan and
// others, "Protocol-Aware Recovery for Consensus-Based Storage", 2018). The tail then only shows how far the log may have
// reached, and the election decides with the other members' logs.

import { batchProblem, codecAt, HEADER_SIZE_BYTES } from '../../../common/batch/batch.ts';
import { CODEC } from '../../../common/batch/compression.ts';
import type { BatchHeader } from '../../../common/batch/index.ts';
import { BATCH_MAX_SIZE_BYTES } from '../../../common/limits.ts';
import { epochAt } from '../segments/epochs.ts';
import { type ChunkReader, nextWholeBatch, sizeWithoutZeros, wholeBatch } from '../segments/scan.ts';
import type { EpochEntry } from '../types.ts';
import { correctedHeader, headerAt, isExplainedByEnd, type Place } from './correction.ts';

/** Fewer zeros at the end of a batch do not show by themselves that it is unfinished: most whole batches end with one to four. */
const UNWRITTEN_MIN_BYTES = 8;
const SECTOR_BYTES = 512;
/** The trailers of these codecs end with several zeros in every batch. */
const ENDING_WITH_ZEROS: readonly number[] = [CODEC.gzip, CODEC.lz4];
/** Each bad batch may cost a pass over the rest of the tail. */
const BAD_BATCHES_MAX = 16;

/** The start of a batch, in the file and in the log. */
interface Boundary {
  readonly position: number;
  readonly offset: number;
}

export interface Tail {
  /** Without the zeros at the end of the file. */
  readonly sizeBytes: number;
  /** No record from this offset on was synced. The start of the tail if that is only a torn write; Infinity if unknown. */
  readonly maxEnd: number;
}

export async function examineTail(
  reader: ChunkReader,
  start: Boundary,
  epochs: readonly EpochEntry[],
): Promise<Tail> {
  const sizeBytes = await sizeWithoutZeros(reader, start.position);
  const dataEnd = start.position + sizeBytes;
  let at = start;
  for (let bad = 0; at.position < dataEnd;) {
    const place = { baseOffset: at.offset, epoch: epochAt(epochs, at.offset) };
    const bytes = await wholeBatch(reader, at.position);
    const header = batchProblem(bytes) === null ? headerAt(bytes, place) : null;
    if (header === null) bad += 1;
    if (bad > BAD_BATCHES_MAX) return { sizeBytes, maxEnd: Number.POSITIVE_INFINITY };
    const next = header
      ? after(at, header)
      : await skipBad(reader, { at, place, dataEnd, isFirst: bad === 1 });
    if (next === 'unknown') return { sizeBytes, maxEnd: Number.POSITIVE_INFINITY };
    if (next === 'torn') break;
    at = next;
  }
  return { sizeBytes, maxEnd: at.offset };
}

const after = ({ position, offset }: Boundary, { sizeBytes, count }: BatchHeader): Boundary => ({
  position: position + sizeBytes,
  offset: offset + count,
});

interface BadBatch {
  readonly at: Boundary;
  readonly place: Place;
  /** Only zeros follow this position. */
  readonly dataEnd: number;
  /** The batch before it is valid. */
  readonly isFirst: boolean;
}

/** Finds where the log continued after a bad batch. */
async function skipBad(reader: ChunkReader, bad: BadBatch): Promise<Boundary | 'torn' | 'unknown'> {
  const { at, place } = bad;
  const bytes = await reader.bytes(at.position, BATCH_MAX_SIZE_BYTES);
  // This comes first, because a wrong length or a record that ends with zeros makes a whole batch look torn.
  const corrected = correctedHeader(bytes, place);
  if (corrected) return after(at, corrected);
  const header = headerAt(bytes, place);
  const next = await nextWholeBatch(reader, at.position, at.offset);
  if (next) return { ...next, offset: Math.max(next.offset, at.offset + (header?.count ?? 0)) };
  if (header) return isCutShort(bytes, header, bad) ? 'torn' : after(at, header);
  return lacksHeader(bytes, bad) ? 'torn' : 'unknown';
}

function isCutShort(bytes: Buffer, { sizeBytes }: BatchHeader, { at, dataEnd }: BadBatch): boolean {
  const zeros = at.position + sizeBytes - dataEnd;
  if (sizeBytes > bytes.length || zeros >= UNWRITTEN_MIN_BYTES) return true;
  // A disk writes whole sectors. Fewer zeros are a sector that was never written if they begin exactly with it, and explain the wrong CRC.
  if (dataEnd % SECTOR_BYTES !== 0 || ENDING_WITH_ZEROS.includes(codecAt(bytes, 0))) return false;
  return isExplainedByEnd(bytes.subarray(0, sizeBytes), zeros);
}

/** True if the header was never written completely. One byte that is not zero is a flipped bit in the zeros. */
function lacksHeader(bytes: Buffer, { at: { position }, dataEnd, isFirst }: BadBatch): boolean {
  if (dataEnd - position <= HEADER_SIZE_BYTES) return true;
  // A sector with the end of a valid batch and then zeros is as it was before the write, whatever later sectors hold. A
  // sector of zeros alone may be damage.
  const sectorEnd = Math.ceil((position + HEADER_SIZE_BYTES) / SECTOR_BYTES) * SECTOR_BYTES;
  const blank = isFirst && position % SECTOR_BYTES > 0 ? bytes.subarray(0, sectorEnd - position) : bytes;
  return blank.findIndex((byte) => byte !== 0) === blank.findLastIndex((byte) => byte !== 0);
}
