// Runs zstd with contexts that the thread keeps. Node's synchronous calls build a stream and a context each time, which takes longer than
// the work on a collector's batch or a section of the index. Node has no public way to reuse a context synchronously, so this calls the
// stream's handle, and leaves to those calls whatever does not give the expected result.
import type { Transform } from 'node:stream';
import { constants, createZstdCompress, createZstdDecompress, zstdDecompressSync } from 'node:zlib';

interface Context extends Transform {
  readonly _handle?: {
    writeSync?(flush: number, ...buffers: [Uint8Array, number, number, Buffer, number, number]): void;
  } | null;
  /** After a write, the bytes that are left of the output and of the input. */
  readonly _writeState?: Uint32Array;
}

/** A context keeps the buffers of its largest frame. */
const REUSED_BYTES_MAX = 1024 * 1024;
const CHUNK_BYTES_MAX = 8 * 1024 * 1024;

/** Stored data: earlier versions of Node.js appended this to some zstd frames, and 0.3.0 wrote such batches. */
export const EMPTY_FRAME = Buffer.from('28b52ffd2000010000', 'hex');

let context: Context | null = null;

/** False unless all of `frame` fills `target` from `at` on, except for its last byte. That byte shows a frame that is longer. */
export function unzstdInto(frame: Buffer, target: Buffer, at: number): boolean {
  context ??= createZstdDecompress().on('error', () => {});
  context._handle?.writeSync?.(constants.ZSTD_e_end, frame, 0, frame.length, target, at, target.length - at);
  const left = context._writeState;
  if (!context.destroyed && left?.[0] === 1 && left[1] === 0) return true;
  context.destroy();
  context = null;
  return false;
}

/** Null unless all of `frame` gives exactly so many bytes. */
export function unzstdExactly(frame: Buffer, plainBytes: number): Buffer | null {
  const plain = Buffer.allocUnsafe(plainBytes + 1);
  return unzstdInto(frame, plain, 0) ? plain.subarray(0, plainBytes) : null;
}

/** `plainBytes` is the expected size, if that is known. Throws as `zstdDecompressSync`, also above `maxBytes`. */
export function unzstd(frame: Buffer, plainBytes: number | null, maxBytes: number): Buffer {
  const isSmall = plainBytes !== null && plainBytes > 0 && plainBytes <= Math.min(maxBytes, REUSED_BYTES_MAX);
  // A chunk that holds the whole result saves a copy.
  const chunkSize = constants.Z_MIN_CHUNK + Math.min(CHUNK_BYTES_MAX, plainBytes ?? 8 * frame.length);
  return (
    (isSmall && unzstdExactly(frame, plainBytes)) ||
    zstdDecompressSync(frame, { chunkSize, maxOutputLength: maxBytes })
  );
}

/** A compressor keeps tables of several times its largest input. */
const COMPRESSED_BYTES_MAX = 128 * 1024;
/** More than a frame adds to such an input. */
const OVERHEAD_BYTES = 1024;

export interface Tuning {
  readonly level: number;
  /** In bytes, up to 7. Without it, the level decides. */
  readonly minMatch?: number;
}

export const paramsOf = ({ level, minMatch = 0 }: Tuning): Record<number, number> => ({
  [constants.ZSTD_c_compressionLevel]: level,
  [constants.ZSTD_c_minMatch]: minMatch,
});

const keyOf = ({ level, minMatch = 0 }: Tuning): number => 8 * level + minMatch;

/** By their tuning, of which the code has a few. */
const compressors = new Map<number, Context>();
let output: Buffer | null = null;

/** One frame that declares its size, valid until the next call. Null if `plain` is large. */
export function zstdIfSmall(plain: Uint8Array, tuning: Tuning): Buffer | null {
  if (plain.length === 0 || plain.length > COMPRESSED_BYTES_MAX) return null;
  const key = keyOf(tuning);
  const compressor: Context =
    compressors.get(key) ?? createZstdCompress({ params: paramsOf(tuning) }).on('error', () => {});
  compressors.set(key, compressor);
  output ??= Buffer.allocUnsafeSlow(COMPRESSED_BYTES_MAX + OVERHEAD_BYTES);
  compressor._handle?.writeSync?.(constants.ZSTD_e_end, plain, 0, plain.length, output, 0, output.length);
  const left = compressor._writeState;
  if (!compressor.destroyed && left?.[0] && left[1] === 0) return output.subarray(0, -left[0]);
  compressor.destroy();
  compressors.delete(key);
  return null;
}

/** Enough for a full batch of lines, and for a page of columns. */
const THREAD_BYTES_MAX = 256 * 1024;
/** A stream fills one chunk with several frames. A frame that crosses its end takes a second trip to a thread. */
const STREAM_CHUNK_BYTES = 256 * 1024;
/** For each tuning. No more bodies are encoded at a time. */
const IDLE_STREAMS_MAX = 2;

/** By their tuning. */
const idleStreams = new Map<number, FrameStream[]>();

/** One frame that declares its size, made by one of zlib's threads. Null if `plain` is empty or large. */
export async function zstdInThread(plain: Uint8Array, tuning: Tuning): Promise<Buffer | null> {
  if (plain.length === 0 || plain.length > THREAD_BYTES_MAX) return null;
  const idle = idleStreams.getOrInsert(keyOf(tuning), []);
  const stream = idle.pop() ?? new FrameStream(tuning);
  const frame = await stream.compress(plain);
  if (idle.length < IDLE_STREAMS_MAX) idle.push(stream);
  else stream.close();
  return frame;
}

/** A stream that ends a frame with each write, and keeps its context. */
class FrameStream {
  readonly #stream: Transform;
  readonly #pieces: Buffer[] = [];
  #onError: (error: Error) => void = () => {};

  constructor(tuning: Tuning) {
    const options = { params: paramsOf(tuning), flush: constants.ZSTD_e_end, chunkSize: STREAM_CHUNK_BYTES };
    this.#stream = createZstdCompress(options)
      .on('data', (piece: Buffer) => this.#pieces.push(piece))
      .on('error', (error) => this.#onError(error));
  }

  /** One call at a time, and none after a rejection. */
  async compress(plain: Uint8Array): Promise<Buffer> {
    await new Promise<void>((resolve, reject) => {
      this.#onError = reject;
      this.#stream.write(plain, (error) => (error ? reject(error) : resolve()));
    });
    // A stream may hold pieces back until the next tick. Reading emits them.
    while (this.#stream.readableLength > 0) this.#stream.read();
    return Buffer.concat(this.#pieces.splice(0));
  }

  close(): void {
    this.#stream.destroy();
  }
}
