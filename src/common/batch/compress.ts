// Compresses a batch that a logger has encoded itself.
import { promisify } from 'node:util';
import { constants, crc32c, zstdCompress, zstdCompressSync } from 'node:zlib';
import { free } from '../lib/buffers.ts';
import { paramsOf, type Tuning, zstdIfSmall, zstdInThread } from '../lib/zstd.ts';
import { declaredBytes } from '../lib/zstd-frame.ts';
import { codecAt, FIELD, HEADER_SIZE_BYTES } from './batch.ts';
import { CODEC } from './compression.ts';

/** On log lines, the second takes five times as long and saves a seventh. The levels between them gain little. */
export const ZSTD_LEVELS = { fast: 1, small: 6 } as const;
/** Fewer bytes hardly shrink. */
const COMPRESSED_MIN_BYTES = 512;
/** Each chunk of output takes a turn of the event loop. */
const CHUNK_MAX_BYTES = 256 * 1024;

/** As large as a page of columns, so that it compresses as well on its own. */
const FINAL_MIN_BYTES = 96 * 1024;
/** Columns save 10 to 20 bytes a line. That is a third of what a usual line takes on disk, but little for one of this size. */
const FINAL_RECORD_MIN_BYTES = 2048;

/** Whether merging would gain too little from a batch, plain or in zstd. Ingest compresses such a batch well, and merging only copies it. */
export function isFinal(batch: Buffer): boolean {
  const isZstd = codecAt(batch, 0) === CODEC.zstd;
  const plainBytes = isZstd
    ? (declaredBytes(batch.subarray(FIELD.records)) ?? 0)
    : batch.length - FIELD.records;
  return plainBytes >= Math.max(FINAL_MIN_BYTES, FINAL_RECORD_MIN_BYTES * batch.readInt32BE(FIELD.count));
}

const compress = promisify(zstdCompress);

/** Made by zlib's threads, unless there are at most `inlineBytes`. */
export async function zstdFrame(bytes: Buffer, tuning: Tuning, inlineBytes = 0): Promise<Buffer> {
  const small = bytes.length <= inlineBytes ? zstdIfSmall(bytes, tuning) : null;
  if (small !== null) return Buffer.from(small);
  const reused = bytes.length > inlineBytes ? await zstdInThread(bytes, tuning) : null;
  if (reused !== null) return reused;
  const run = bytes.length <= inlineBytes ? zstdCompressSync : compress;
  const options = { pledgedSrcSize: bytes.length, params: paramsOf(tuning) };
  const chunkSize = Math.max(constants.Z_MIN_CHUNK, Math.min(bytes.length, CHUNK_MAX_BYTES));
  return await run(bytes, { ...options, chunkSize });
}

/** The batch with its records as one zstd frame; the batch itself if that is not smaller. */
export async function compressedBatch(plain: Buffer, level: number, inlineBytes = 0): Promise<Buffer> {
  const records = plain.subarray(FIELD.records);
  if (records.length < COMPRESSED_MIN_BYTES) return plain;
  // The batch is a copy anyway, so a small frame needs none.
  const small = records.length <= inlineBytes ? zstdIfSmall(records, { level }) : null;
  const frame = small ?? (await zstdFrame(records, { level }, inlineBytes));
  const isSmaller = frame.length < records.length;
  const batch = isSmaller ? Buffer.concat([plain.subarray(0, HEADER_SIZE_BYTES), frame]) : plain;
  free(frame);
  if (!isSmaller) return plain;
  batch.writeInt32BE(batch.length - FIELD.leaderEpoch, FIELD.length);
  batch.writeUInt16BE(batch.readUInt16BE(FIELD.attributes) | CODEC.zstd, FIELD.attributes);
  batch.writeUInt32BE(crc32c(batch.subarray(FIELD.attributes)), FIELD.crc);
  return batch;
}
