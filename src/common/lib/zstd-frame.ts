// Reads the headers of a zstd frame (RFC 8878, 3.1). Node's decoder cannot tell where a frame ends: that of 26.0 stops after the first one,
// and that of 26.15 goes on, and ignores the first bytes of a frame that is cut off.
import type { Steps } from './turns.ts';

const MAGIC = 0xfd2fb528;
/** Its lowest four bits are free. */
const SKIPPABLE_MAGIC = 0x184d2a50;
/** Any other frame is longer. */
const SKIPPABLE_HEADER_BYTES = 8;
const SINGLE_SEGMENT = 0x20;
const HAS_CHECKSUM = 0x04;
const BLOCK_HEADER_BYTES = 3;
/** Such a block has one byte, and its size says how often that is repeated. */
const RLE_BLOCK = 1;
/** Empty blocks have only their header, so a body can have millions. */
const BLOCKS_PER_STEP = 16_384;

/** The size of the content, if a frame without a dictionary gives it in two or four bytes. */
export function declaredBytes(frame: Buffer): number | null {
  const descriptor = frame[4] ?? 0;
  const at = descriptor & SINGLE_SEGMENT ? 5 : 6;
  if ((descriptor & 0xc3) === 0x40 && frame.length >= at + 2) return 256 + frame.readUInt16LE(at);
  return (descriptor & 0xc3) === 0x80 && frame.length >= at + 4 ? frame.readUInt32LE(at) : null;
}

/** The frame that `bytes` begins with. All of them if that is no frame or is cut off: a decoder then names the fault. */
export function* firstFrame(bytes: Buffer): Steps<Buffer> {
  if (bytes.length < SKIPPABLE_HEADER_BYTES) return bytes;
  const magic = bytes.readUInt32LE(0);
  if (magic === MAGIC) return bytes.subarray(0, yield* endOfBlocks(bytes));
  const isSkippable = (magic & ~0x0f) === SKIPPABLE_MAGIC;
  return isSkippable ? bytes.subarray(0, SKIPPABLE_HEADER_BYTES + bytes.readUInt32LE(4)) : bytes;
}

/** With the checksum. */
function* endOfBlocks(frame: Buffer): Steps<number> {
  const descriptor = frame[4] as number;
  const isSingleSegment = (descriptor & SINGLE_SEGMENT) !== 0;
  const windowBytes = isSingleSegment ? 0 : 1;
  const dictionaryBytes = (1 << (descriptor & 0x03)) >> 1;
  const sizeBytes = descriptor >> 6 === 0 ? Number(isSingleSegment) : 1 << (descriptor >> 6);
  let at = 5 + windowBytes + dictionaryBytes + sizeBytes;
  for (let blocks = 1; at + BLOCK_HEADER_BYTES <= frame.length; blocks += 1) {
    const header = frame.readUIntLE(at, BLOCK_HEADER_BYTES);
    at += BLOCK_HEADER_BYTES + (((header >> 1) & 0x03) === RLE_BLOCK ? 1 : header >> 3);
    if (header & 1) return at + (descriptor & HAS_CHECKSUM ? 4 : 0);
    if (blocks % BLOCKS_PER_STEP === 0) yield;
  }
  return frame.length;
}
