// LZ4 (https://github.com/lz4/lz4/tree/dev/doc): a frame with blocks, each of which is decoded by itself. Java's consumers
// reject frames whose blocks depend on each other, so they are rejected here too.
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
import { xxh32 } from './xxh32.ts';

const LZ4_MAGIC = 0x184d2204;
/** Flags of the frame's descriptor. */
const LZ4_VERSION_MASK = 0xc0;
const LZ4_VERSION = 0x40;
const LZ4_INDEPENDENT = 0x20;
const LZ4_BLOCK_CHECKSUMS = 0x10;
const LZ4_CONTENT_SIZE = 0x08;
const LZ4_CONTENT_CHECKSUM = 0x04;
const LZ4_DICTIONARY = 0x01;
/** The highest bit of a block's length: the block is not compressed. */
const LZ4_STORED = 0x8000_0000;
const LZ4_DISTANCE_BYTES = 2;
const LZ4_MATCH_MIN_BYTES = 4;

/** After the magic: the flags, the largest size of a block, perhaps the size of the content, and a checksum of these. */
const FLAGS_AT = 4;
const BLOCK_SIZE_AT = 5;
const CONTENT_SIZE_AT = 6;
const RESERVED_FLAG = 0x02;
/** By the descriptor's byte for it. */
const BLOCK_MAX_BYTES: Readonly<Record<number, number>> = {
  64: 2 ** 16,
  80: 2 ** 18,
  96: 2 ** 20,
  112: 2 ** 22,
};
const CHECKSUM_BYTES = 4;

const descriptorEnd = (flags: number): number => CONTENT_SIZE_AT + (flags & LZ4_CONTENT_SIZE ? 8 : 0);

interface Lz4Block extends Block {
  /** Its bytes in the frame, and the position after them. */
  readonly bytes: Buffer;
  readonly end: number;
}

export function* lz4Blocks(frame: Buffer): Generator<Lz4Block, void, void> {
  if (littleEndian(frame, 0, 4) !== LZ4_MAGIC) throw new RangeError('it is not an LZ4 frame');
  const flags = littleEndian(frame, FLAGS_AT, 1);
  if ((flags & LZ4_VERSION_MASK) !== LZ4_VERSION || (flags & LZ4_DICTIONARY) !== 0)
    throw new RangeError(`its LZ4 frame has the flags ${flags}`);
  if ((flags & LZ4_INDEPENDENT) === 0) throw new RangeError('its LZ4 blocks depend on each other');
  let at = descriptorEnd(flags) + 1;
  for (;;) {
    const word = littleEndian(frame, at, 4);
    at += 4;
    if (word === 0) break;
    const isStored = word >= LZ4_STORED;
    const end = at + (isStored ? word - LZ4_STORED : word);
    const bytes = slice(frame, at, end);
    yield isStored
      ? { bytes, end, size: () => step(bytes.length), decode: (rest) => step(bytes.copy(rest)) }
      : { bytes, end, size: () => sequences(bytes, null), decode: (rest) => sequences(bytes, rest) };
    at = end + (flags & LZ4_BLOCK_CHECKSUMS ? CHECKSUM_BYTES : 0);
  }
  if (at + (flags & LZ4_CONTENT_CHECKSUM ? CHECKSUM_BYTES : 0) !== frame.length)
    throw new RangeError('it is not exactly one LZ4 frame');
}

/** Checks the sizes and checksums of a frame that decodes to `plain`. Kafka's consumers check them too, and stop at a wrong one. */
export function* checkLz4Frame(frame: Buffer, plain: Buffer): Steps<void> {
  const flags = littleEndian(frame, FLAGS_AT, 1);
  const blockMaxBytes = BLOCK_MAX_BYTES[littleEndian(frame, BLOCK_SIZE_AT, 1)];
  const end = descriptorEnd(flags);
  const checksum = ((yield* xxh32(frame.subarray(FLAGS_AT, end))) >>> 8) & 0xff;
  if (blockMaxBytes === undefined || flags & RESERVED_FLAG || checksum !== frame[end])
    throw new RangeError('the descriptor of its LZ4 frame is wrong');
  if (flags & LZ4_CONTENT_SIZE && frame.readBigUInt64LE(CONTENT_SIZE_AT) !== BigInt(plain.length))
    throw new RangeError('its LZ4 frame announces another size');
  for (const block of lz4Blocks(frame)) {
    if (
      block.bytes.length > blockMaxBytes ||
      (plain.length > blockMaxBytes && (yield* block.size()) > blockMaxBytes)
    )
      throw new RangeError(`an LZ4 block has more than the announced ${blockMaxBytes} bytes`);
    if (flags & LZ4_BLOCK_CHECKSUMS && (yield* xxh32(block.bytes)) !== frame.readUInt32LE(block.end))
      throw new RangeError('the checksum of an LZ4 block is wrong');
    yield;
  }
  if (
    flags & LZ4_CONTENT_CHECKSUM &&
    (yield* xxh32(plain)) !== frame.readUInt32LE(frame.length - CHECKSUM_BYTES)
  )
    throw new RangeError('the checksum of its LZ4 frame is wrong');
}

/** The position in the block that is decoded, kept here because `lz4Length` moves it too. */
let position = 0;

/** Decodes a block into `plain`, or only adds up its lengths if that is null. Returns its plain size. */
function* sequences(block: Buffer, plain: Buffer | null): Steps<number> {
  const progress = { position: 0, at: 0 };
  for (let isDone = false; !isDone; yield) isDone = someSequences(block, plain, progress);
  return progress.at;
}

/** Returns true after the last sequence, which has literals only. */
function someSequences(block: Buffer, plain: Buffer | null, progress: Progress): boolean {
  let { at } = progress;
  ({ position } = progress);
  let isDone = false;
  for (const end = position + STEP_BYTES; position < end;) {
    if (position >= block.length) throw new RangeError('an LZ4 block is cut off');
    const token = block[position++] as number;
    const literalBytes = lz4Length(block, token >>> 4);
    if (plain !== null) copyLiteral(block, position, plain, at, literalBytes);
    position += literalBytes;
    at += literalBytes;
    isDone = position === block.length;
    if (isDone) break;
    const distanceAt = position;
    position += LZ4_DISTANCE_BYTES;
    const matchBytes = lz4Length(block, token & 15) + LZ4_MATCH_MIN_BYTES;
    if (plain !== null) copyMatch(plain, at, littleEndian(block, distanceAt, LZ4_DISTANCE_BYTES), matchBytes);
    at += matchBytes;
  }
  Object.assign(progress, { position, at });
  return isDone;
}

/** A length of 15 or more continues in the next bytes, up to the first that is not 255. */
function lz4Length(block: Buffer, nibble: number): number {
  let length = nibble;
  for (let byte = nibble === 15 ? 255 : 0; byte === 255; length += byte) {
    if (position >= block.length) throw new RangeError('an LZ4 block is cut off');
    byte = block[position++] as number;
  }
  return length;
}
