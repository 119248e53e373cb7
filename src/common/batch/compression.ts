// Decompresses the records of a batch, which Kafka's clients compress with gzip, snappy, LZ4 or zstd. Their batches are
// stored, replicated and served as they came. A logger compresses only batches that it makes of lines (compress.ts).
//
// Sizes are checked before memory is allocated, so that a small batch cannot ask for gigabytes. No package for snappy or
// LZ4 allows that: of the maintained ones, two free their output late (12 GB after 20,000 batches in a loop), and the
// fastest one fails for good after one damaged frame. Both formats are small enough to be decoded here, at about 2 ms of
// CPU per MiB.

import type { ZlibOptions, ZstdOptions } from 'node:zlib';
import { gunzip, gunzipSync, zstdDecompress, zstdDecompressSync } from 'node:zlib';
import { inTurns, type Steps } from '../lib/turns.ts';
import { EMPTY_FRAME, unzstdExactly } from '../lib/zstd.ts';
import { declaredBytes, firstFrame } from '../lib/zstd-frame.ts';
import type { Block } from './blocks.ts';
import { checkLz4Frame, lz4Blocks } from './lz4.ts';
import { snappyBlocks } from './snappy.ts';

/** The lowest three bits of a batch's attributes. */
export const CODEC = { none: 0, gzip: 1, snappy: 2, lz4: 3, zstd: 4 } as const;
export const CODEC_MASK = 0x07;
export const CODEC_MAX = CODEC.zstd;
/** Not one of Kafka's: the batch stands for several others (merged.ts). */
export const MERGED = 7;

/** Above this compressed size, zlib's threads decompress gzip and zstd. Below, handing over costs more than it saves. */
const INLINE_MAX_BYTES = 32 * 1024;
/** A few compressed bytes can hold megabytes. Those are for the threads too. */
const INLINE_MAX_PLAIN_BYTES = 512 * 1024;
/** Each chunk takes a turn of the event loop. */
const BACKGROUND_CHUNK_BYTES = 128 * 1024;

/** A batch from a client must be flawless for all of Kafka's consumers. One from the log is read wherever that is possible. */
type Origin = 'client' | 'log';

/** The decompressed records would exceed the limit. */
export class TooLargeError extends RangeError {
  override readonly name = 'TooLargeError';

  constructor(maxBytes: number) {
    super(`it has more than ${maxBytes} bytes when decompressed`);
  }
}

/**
 * Decompresses the records of one batch: at once, or in the background if that takes long. Throws or rejects with
 * TooLargeError above `maxBytes`, and with RangeError if the bytes are not valid for the codec, to the last one.
 */
export function decompress(
  codec: number,
  bytes: Buffer,
  maxBytes: number,
  origin: Origin = 'log',
  chunkBytes = BACKGROUND_CHUNK_BYTES,
): Buffer | Promise<Buffer> {
  switch (codec) {
    case CODEC.gzip:
      return inflate(GZIP, bytes, maxBytes, origin, chunkBytes);
    case CODEC.snappy:
      return inTurns(unsnappy(bytes, maxBytes));
    case CODEC.lz4:
      return inTurns(decodeLz4Frame(bytes, maxBytes, origin));
    case CODEC.zstd:
      if (origin === 'client') return unzstdOneFrame(bytes, maxBytes, chunkBytes);
      return unzstdIfSmall(bytes, maxBytes) ?? inflate(ZSTD, bytes, maxBytes, origin, chunkBytes);
    default:
      throw new RangeError(`codec ${codec} is unknown`);
  }
}

// gzip and zstd, by Node's zlib. It ignores bytes after the end; clients would read them, or fail. So a client's batch must be exactly
// one frame. Stored data: the log may have batches of several zstd frames, which 0.8.0 accepted on Node 24.24.

const notOneFrame = (): RangeError => new RangeError('it is not exactly one compressed frame');

/** What zlib returns with the option `info`. */
interface Inflated {
  readonly buffer: Buffer;
  /** `bytesWritten` counts the compressed bytes that were used. */
  readonly engine: { readonly bytesWritten: number };
}

interface Inflater {
  readonly inline: (bytes: Buffer, options: ZlibOptions & ZstdOptions) => unknown;
  readonly inBackground: (
    bytes: Buffer,
    options: ZlibOptions & ZstdOptions,
    done: (error: Error | null, result: unknown) => void,
  ) => void;
  readonly isWhole: (bytes: Buffer, inflated: Inflated) => boolean;
}

const GZIP: Inflater = {
  inline: gunzipSync,
  inBackground: gunzip,
  // A member ends with its plain size. Several members in a row would have a smaller one in the last place.
  isWhole: (bytes, { buffer }) => bytes.readUInt32LE(bytes.length - 4) === buffer.length,
};
const ZSTD: Inflater = {
  inline: zstdDecompressSync,
  inBackground: zstdDecompress,
  isWhole: (bytes, { engine }) =>
    engine.bytesWritten === bytes.length || EMPTY_FRAME.equals(bytes.subarray(engine.bytesWritten)),
};

/** The size that a zstd frame declares, if it may be decompressed on the event loop. Otherwise null. */
export function inlineBytesOf(frame: Buffer): number | null {
  const sizeBytes = frame.length > INLINE_MAX_BYTES ? null : declaredBytes(frame);
  return sizeBytes && sizeBytes <= INLINE_MAX_PLAIN_BYTES ? sizeBytes : null;
}

function unzstdIfSmall(frame: Buffer, maxBytes: number): Buffer | null {
  const sizeBytes = inlineBytesOf(frame);
  return sizeBytes !== null && sizeBytes <= maxBytes ? unzstdExactly(frame, sizeBytes) : null;
}

function unzstdOneFrame(bytes: Buffer, maxBytes: number, chunkBytes: number): Buffer | Promise<Buffer> {
  const inflateIfAll = (frame: Buffer): Buffer | Promise<Buffer> => {
    if (frame.length < bytes.length) throw notOneFrame();
    return inflate(ZSTD, frame, maxBytes, 'client', chunkBytes);
  };
  const frame = inTurns(firstFrame(bytes));
  return frame instanceof Promise ? frame.then(inflateIfAll) : inflateIfAll(frame);
}

function inflate(
  inflater: Inflater,
  bytes: Buffer,
  maxBytes: number,
  origin: Origin,
  chunkBytes: number,
): Buffer | Promise<Buffer> {
  const checked = (result: unknown): Buffer => {
    const inflated = result as Inflated;
    const hasRest = origin === 'client' && inflated.engine.bytesWritten !== bytes.length;
    if (hasRest || !inflater.isWhole(bytes, inflated)) throw notOneFrame();
    return inflated.buffer;
  };
  const inline = bytes.length > INLINE_MAX_BYTES ? null : inflateInline(inflater, bytes, maxBytes);
  if (inline !== null) return checked(inline);
  const options = { info: true, maxOutputLength: maxBytes, chunkSize: chunkBytes };
  return new Promise<unknown>((resolve, reject) => {
    inflater.inBackground(bytes, options, (error, result) =>
      error ? reject(inflateError(error, maxBytes)) : resolve(result),
    );
  }).then(checked);
}

/** Null if the result is too large to be made on the event loop. */
function inflateInline(inflater: Inflater, bytes: Buffer, maxBytes: number): unknown {
  try {
    return inflater.inline(bytes, {
      info: true,
      maxOutputLength: Math.min(maxBytes, INLINE_MAX_PLAIN_BYTES),
    });
  } catch (error) {
    const failure = inflateError(error as Error, maxBytes);
    if (failure instanceof TooLargeError && maxBytes > INLINE_MAX_PLAIN_BYTES) return null;
    throw failure;
  }
}

const inflateError = (error: Error & { code?: string }, maxBytes: number): RangeError =>
  error.code === 'ERR_BUFFER_TOO_LARGE'
    ? new TooLargeError(maxBytes)
    : new RangeError(`it cannot be decompressed: ${error.message}`);

// Snappy and LZ4 are decoded here, block by block. A batch can have a million blocks, so they are found twice and never kept.

function* decodeBlocks(blocks: () => Iterable<Block>, maxBytes: number): Steps<Buffer> {
  let size = 0;
  for (const block of blocks()) {
    size += yield* block.size();
    if (size > maxBytes) throw new TooLargeError(maxBytes);
  }
  const plain = Buffer.allocUnsafe(size);
  let at = 0;
  for (const block of blocks()) at += yield* block.decode(plain.subarray(at));
  return plain;
}

/** Throws as `decompress`. */
export const unsnappy = (bytes: Buffer, maxBytes: number): Steps<Buffer> =>
  decodeBlocks(() => snappyBlocks(bytes), maxBytes);

function* decodeLz4Frame(frame: Buffer, maxBytes: number, origin: Origin): Steps<Buffer> {
  const plain = yield* decodeBlocks(() => lz4Blocks(frame), maxBytes);
  if (origin === 'client') yield* checkLz4Frame(frame, plain);
  return plain;
}
