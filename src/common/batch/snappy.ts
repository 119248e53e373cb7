// Snappy (https://github.com/google/snappy/blob/main/format_description.txt): the plain size as a varint, then literals
// and copies. Java's clients cut the records into chunks and put each behind its length, after a header of their library
// xerial/snappy-java. Other clients send one chunk without a header.
import type { Steps } from '../lib/turns.ts';
import {
  type Block,
  copyLiteral,
  copyMatch,
  littleEndian,
  type Progress,
  STEP_BYTES,
  slice,
  step,
} from './blocks.ts';

const XERIAL_MAGIC = Buffer.from([0x82, 0x53, 0x4e, 0x41, 0x50, 0x50, 0x59, 0]);
/** The magic and two version numbers. */
const XERIAL_HEADER_BYTES = 16;

export function* snappyBlocks(bytes: Buffer): Generator<Block, void, void> {
  if (!bytes.subarray(0, XERIAL_MAGIC.length).equals(XERIAL_MAGIC)) return yield blockOf(bytes);
  for (let at = XERIAL_HEADER_BYTES; at < bytes.length;) {
    const from = at + 4;
    at = from + slice(bytes, at, from).readUInt32BE(0);
    yield blockOf(slice(bytes, from, at));
  }
}

function blockOf(chunk: Buffer): Block {
  const { size, from } = snappySize(chunk);
  return {
    size: () => step(size),
    decode: (rest) => decodeSnappy(chunk, from, rest.subarray(0, size)),
  };
}

/** The plain size of a chunk, and the position of its first element. */
function snappySize(chunk: Buffer): { readonly size: number; readonly from: number } {
  let size = 0;
  // 32 bits take at most five bytes.
  for (let from = 0; from < 5 && from < chunk.length; from += 1) {
    const byte = chunk[from] as number;
    size += (byte & 0x7f) * 0x80 ** from;
    if (byte < 0x80) return { size, from: from + 1 };
  }
  throw new RangeError('a snappy chunk does not begin with its size');
}

/** Decodes the elements from `from` on. They must fill `plain`. */
function* decodeSnappy(chunk: Buffer, from: number, plain: Buffer): Steps<number> {
  const progress = { position: from, at: 0 };
  do {
    decodeStep(chunk, plain, progress);
    yield;
  } while (progress.position < chunk.length);
  if (progress.at !== plain.length) throw new RangeError('a snappy chunk is shorter than its size');
  return plain.length;
}

function decodeStep(chunk: Buffer, plain: Buffer, progress: Progress): void {
  let { position, at } = progress;
  const end = Math.min(chunk.length, position + STEP_BYTES);
  while (position < end) {
    const tag = chunk[position] as number;
    const kind = tag & 3;
    let length = (tag >>> 2) + 1;
    position += 1;
    if (kind === 0) {
      // The length of a long literal follows in one to four bytes.
      const lengthBytes = Math.max(0, length - 60);
      if (lengthBytes > 0) length = littleEndian(chunk, position, lengthBytes) + 1;
      position += lengthBytes;
      copyLiteral(chunk, position, plain, at, length);
      position += length;
    } else {
      const distanceBytes = kind === 3 ? 4 : kind;
      let distance = littleEndian(chunk, position, distanceBytes);
      position += distanceBytes;
      if (kind === 1) {
        length = ((tag >>> 2) & 7) + 4;
        distance += (tag >>> 5) << 8;
      }
      copyMatch(plain, at, distance, length);
    }
    at += length;
  }
  Object.assign(progress, { position, at });
}
