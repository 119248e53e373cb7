// Stored batches as they would be without compression.

import { crc32c } from 'node:zlib';
import { type Arena, releasable } from '../lib/buffers.ts';
import { inTurns, type Steps } from '../lib/turns.ts';
import { unzstdInto } from '../lib/zstd.ts';
import { BATCH_MAX_SIZE_BYTES } from '../limits.ts';
import { batchesOf, batchSizeAt, codecAt, FIELD, HEADER_SIZE_BYTES, isCompressed } from './batch.ts';
import { CODEC, CODEC_MASK, decompress, inlineBytesOf } from './compression.ts';
import { Expansions, freePlain } from './expansion.ts';

/**
 * Prepares batches for `recordsOf` by decompressing those that are compressed: all of them, or at least one and then up
 * to about `maxBytes`, since small batches can hold many records. Others are returned as they are.
 */
export async function plainBatches(batches: readonly Buffer[], maxBytes: number): Promise<readonly Buffer[]> {
  const plain: Buffer[] = [];
  let size = 0;
  for (const buffer of batches) {
    const parts = hasCompressed(buffer) ? Array.from(batchesOf(buffer), ({ bytes }) => bytes) : [buffer];
    for (const bytes of parts) {
      if (size >= maxBytes) return plain;
      const batch = isCompressed(bytes) ? releasable(await plainBatch(bytes)) : bytes;
      plain.push(batch);
      size += batch.length;
    }
  }
  return plain;
}

function hasCompressed(buffer: Buffer): boolean {
  for (let at = 0; at < buffer.length; at += batchSizeAt(buffer, at))
    if (codecAt(buffer, at) !== CODEC.none) return true;
  return false;
}

/** Not the queue of appends: a flood of those must not delay readers. */
const decompressing = new Expansions('expandStored');
const PLAIN_MAX_BYTES = BATCH_MAX_SIZE_BYTES - HEADER_SIZE_BYTES;

/** The batch as it would be without compression. */
export const plainBatch = async (batch: Buffer): Promise<Buffer> =>
  decompressing.run(PLAIN_MAX_BYTES, (...sizes) => decompressed(batch, ...sizes));

/** Looks at a batch without compression. Few are plain at a time, however many callers there are, so `look` must keep no view. */
export async function inspectBatch<Result>(
  batch: Buffer,
  look: (plain: Buffer) => Steps<Result>,
): Promise<Result> {
  if (!isCompressed(batch)) return inTurns(look(batch));
  return decompressing.run(PLAIN_MAX_BYTES, async (...sizes) =>
    inTurns(look(await decompressed(batch, ...sizes))),
  );
}

async function decompressed(batch: Buffer, maxBytes: number, chunkBytes?: number): Promise<Buffer> {
  const records = await decompress(
    codecAt(batch, 0),
    batch.subarray(FIELD.records),
    maxBytes,
    'log',
    chunkBytes,
  );
  const plain = await inTurns(withHeaderOf(batch, records));
  freePlain(records);
  return plain;
}

const COPY_STEP_BYTES = 1024 * 1024;

/** All of the header but its CRC. */
function writePlainHeader(batch: Buffer, plain: Buffer): void {
  batch.copy(plain, 0, 0, HEADER_SIZE_BYTES);
  plain.writeInt32BE(plain.length - FIELD.leaderEpoch, FIELD.length);
  plain.writeUInt16BE(plain.readUInt16BE(FIELD.attributes) & ~CODEC_MASK, FIELD.attributes);
}

/** As `plainBatch`, at once and without garbage. Null unless the batch is small and in zstd, as most of a collector's are. */
export function smallPlainBatch(batch: Buffer, arena: Arena): Buffer | null {
  const frame = batch.subarray(FIELD.records);
  const recordsBytes = codecAt(batch, 0) === CODEC.zstd ? inlineBytesOf(frame) : null;
  if (recordsBytes === null) return null;
  const memory = arena.take(HEADER_SIZE_BYTES + recordsBytes + 1);
  if (!unzstdInto(frame, memory, HEADER_SIZE_BYTES)) return null;
  const plain = memory.subarray(0, -1);
  writePlainHeader(batch, plain);
  plain.writeUInt32BE(crc32c(plain.subarray(FIELD.attributes)), FIELD.crc);
  return plain;
}

function* withHeaderOf(batch: Buffer, records: Buffer): Steps<Buffer> {
  const plain = Buffer.allocUnsafe(HEADER_SIZE_BYTES + records.length);
  writePlainHeader(batch, plain);
  let crc = crc32c(plain.subarray(FIELD.attributes, HEADER_SIZE_BYTES));
  for (let at = 0; at < records.length; at += COPY_STEP_BYTES) {
    if (at > 0) yield;
    const piece = records.subarray(at, at + COPY_STEP_BYTES);
    plain.set(piece, HEADER_SIZE_BYTES + at);
    crc = crc32c(piece, crc);
  }
  plain.writeUInt32BE(crc, FIELD.crc);
  return plain;
}
