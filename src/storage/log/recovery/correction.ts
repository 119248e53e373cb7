// Finds out whether a batch is whole but for one wrong byte, and what its header was. Recovery uses only the header, to
// learn which offsets and time the batch had. Corrected records are never stored or served: with several wrong bytes, the
// CRC can point at an innocent one.

import { crc32c } from 'node:zlib';
import {
  batchProblem,
  batchSizeAt,
  crcOf,
  FIELD,
  HEADER_SIZE_BYTES,
  headerProblem,
  readHeader,
} from '../../../common/batch/batch.ts';
import type { BatchHeader } from '../../../common/batch/index.ts';

/** Where a batch belongs in the log. */
export type Place = Pick<BatchHeader, 'baseOffset' | 'epoch'>;

/** The polynomial of CRC-32C, with the lowest power in the highest bit. */
const POLYNOMIAL = 0x82f63b78;
const BYTE_VALUES = 256;

/** The header at the start of `bytes`, if it is plausible and belongs at `place`. Checks no CRC. */
export function headerAt(bytes: Buffer, place: Place): BatchHeader | null {
  if (headerProblem(bytes, 0) !== null) return null;
  const header = readHeader(bytes, 0);
  return header.baseOffset === place.baseOffset && header.epoch === place.epoch ? header : null;
}

/** The header of the batch at the start of `bytes`, if changing one byte makes it a valid batch at `place`; else null. */
export function correctedHeader(bytes: Buffer, place: Place): BatchHeader | null {
  if (bytes.length <= HEADER_SIZE_BYTES) return null;
  const copy = Buffer.from(bytes);
  for (const { at, value } of corrections(bytes)) {
    copy[at] = value;
    const header = headerAt(copy, place);
    if (header && batchProblem(copy) === null) return header;
    copy[at] = bytes[at] as number;
  }
  return null;
}

/** The changes of one byte that are worth a try. */
function* corrections(bytes: Buffer): Generator<{ at: number; value: number }> {
  // The CRC does not cover the fields before it.
  for (let at = 0; at < FIELD.crc; at += 1)
    for (let value = 0; value < BYTE_VALUES; value += 1) yield { at, value };
  const size = batchSizeAt(bytes, 0);
  if (size <= HEADER_SIZE_BYTES || size > bytes.length) return;
  const crc = crc32c(bytes.subarray(FIELD.attributes, size));
  for (let at = FIELD.crc; at < FIELD.attributes; at += 1)
    yield { at, value: (crc >>> (8 * (FIELD.attributes - 1 - at))) & 0xff };
  // A CRC is linear, so the difference of the two is the CRC of the error alone. Running it backwards leaves nothing but
  // the wrong bits when it reaches the wrong byte.
  let difference = (crc ^ crcOf(bytes)) >>> 0;
  for (let at = size - 1; at >= FIELD.attributes && difference !== 0; at -= 1) {
    difference = backOneByte(difference);
    if (difference < BYTE_VALUES) yield { at, value: (bytes[at] as number) ^ difference };
  }
}

/** True if other values of the last `count` bytes of `batch` would make its CRC right. From four bytes on, some always do. */
export function isExplainedByEnd(batch: Buffer, count: number): boolean {
  let difference = (crc32c(batch.subarray(FIELD.attributes)) ^ crcOf(batch)) >>> 0;
  for (let byte = 0; byte < count; byte += 1) difference = backOneByte(difference);
  return difference !== 0 && difference < BYTE_VALUES ** count;
}

function backOneByte(difference: number): number {
  let before = difference;
  for (let bit = 0; bit < 8; bit += 1)
    before = (before >>> 31 ? ((before ^ POLYNOMIAL) << 1) | 1 : before << 1) >>> 0;
  return before;
}
