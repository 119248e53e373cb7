// Decompresses zstd with one context for the thread. `zstdDecompressSync` builds a stream and a context for each call, which takes longer
// than to decompress 32 KiB, and a search has thousands of smaller frames. Node has no public way to reuse a context synchronously, so this
// calls the stream's handle, and leaves to `zstdDecompressSync` whatever does not give the expected size.
import { constants, createZstdDecompress, type ZstdDecompress, zstdDecompressSync } from 'node:zlib';

interface Context extends ZstdDecompress {
  readonly _handle?: {
    writeSync?(flush: number, ...buffers: [Buffer, number, number, Buffer, number, number]): void;
  } | null;
  /** After a write, the bytes that are left of the output and of the input. */
  readonly _writeState?: Uint32Array;
}

/** A context keeps the buffers of its largest frame. */
const REUSED_BYTES_MAX = 1024 * 1024;
const CHUNK_BYTES_MAX = 8 * 1024 * 1024;

let context: Context | null = null;

function withContext(frame: Buffer, plainBytes: number): Buffer | null {
  context ??= createZstdDecompress().on('error', () => {});
  // The extra byte shows a frame that is longer.
  const plain = Buffer.allocUnsafe(plainBytes + 1);
  context._handle?.writeSync?.(constants.ZSTD_e_end, frame, 0, frame.length, plain, 0, plain.length);
  const left = context._writeState;
  if (!context.destroyed && left?.[0] === 1 && left[1] === 0) return plain.subarray(0, plainBytes);
  context.destroy();
  context = null;
  return null;
}

/** `plainBytes` is the expected size, if that is known. Throws as `zstdDecompressSync`, also above `maxBytes`. */
export function unzstd(frame: Buffer, plainBytes: number | null, maxBytes: number): Buffer {
  const isSmall = plainBytes !== null && plainBytes > 0 && plainBytes <= Math.min(maxBytes, REUSED_BYTES_MAX);
  // A chunk that holds the whole result saves a copy.
  const chunkSize = constants.Z_MIN_CHUNK + Math.min(CHUNK_BYTES_MAX, plainBytes ?? 8 * frame.length);
  return (
    (isSmall && withContext(frame, plainBytes)) ||
    zstdDecompressSync(frame, { chunkSize, maxOutputLength: maxBytes })
  );
}
