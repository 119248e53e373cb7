// Opens a sealed segment at start. It was complete and synced before the next one began, so it is not read completely.
// A walk from its last index entry to its end checks that it still reaches the next segment.

import { batchProblem } from '../../../common/batch/batch.ts';
import type { BatchHeader } from '../../../common/batch/index.ts';
import type { Disk } from '../disk/disk.ts';
import { readIndexFile, segmentFile, writeWhole } from '../disk/files.ts';
import { LogDamagedError } from '../failures.ts';
import { ChunkReader, SCAN_CHUNK_BYTES, scan } from '../segments/scan.ts';
import { OffsetIndex, Segment } from '../segments/segments.ts';
import type { EpochEntry } from '../types.ts';
import { correctedHeader } from './correction.ts';

const TAIL_CHUNK_BYTES = 16 * 1024;

/** Opens the sealed segment from `base` to `end`. Rejects with LogDamagedError if it does not end there. */
export async function openSealed(
  disk: Disk,
  directory: string,
  {
    base,
    end,
    epochs,
  }: { readonly base: number; readonly end: number; readonly epochs: readonly EpochEntry[] },
): Promise<Segment> {
  const file = await disk.open(`${directory}/${segmentFile(base, 'log')}`, 'read');
  try {
    const segment = new Segment(base, null);
    segment.sizeBytes = await file.size();
    segment.writtenBytes = segment.sizeBytes;
    const saved = await readIndexFile(disk, directory, base);
    const index = saved && OffsetIndex.decode(base, saved, segment.sizeBytes);
    const last =
      index && (await lastBatch(new ChunkReader(file, segment.sizeBytes, TAIL_CHUNK_BYTES), index));
    if (last?.baseOffset !== undefined && last.baseOffset + last.count === end) {
      segment.maxTimestampMs = last.maxTimestampMs;
    } else {
      const reader = new ChunkReader(file, segment.sizeBytes, SCAN_CHUNK_BYTES);
      await rebuildIndex(disk, directory, { reader, segment, end, epochs });
    }
    segment.index = null;
    return segment;
  } finally {
    await file.close();
  }
}

/** Finds the last batch, starting at the last index entry. Null if the walk fails. */
async function lastBatch(reader: ChunkReader, index: OffsetIndex): Promise<BatchHeader | null> {
  let position = index.length === 0 ? 0 : index.positionAt(index.length - 1);
  let last: BatchHeader | null = null;
  try {
    while (position < reader.limit) {
      const header = await reader.header(position);
      last = header;
      position += header.sizeBytes;
    }
  } catch (error) {
    if (!(error instanceof LogDamagedError)) throw error;
    return null;
  }
  if (last === null) return null;
  // Retention deletes the segment by this header's timestamp, so a flipped bit must not make it older.
  const bytes = await reader.bytes(position - last.sizeBytes, last.sizeBytes);
  return batchProblem(bytes) === null ? last : (correctedHeader(bytes, last) ?? last);
}

/** Reads the whole segment and writes a new index, because the old one does not match the log. */
async function rebuildIndex(
  disk: Disk,
  directory: string,
  parts: { reader: ChunkReader; segment: Segment; end: number; epochs: readonly EpochEntry[] },
): Promise<void> {
  const { reader, segment, end, epochs } = parts;
  const index = new OffsetIndex(segment.base);
  const start = { offset: segment.base, timestampMs: 0 };
  const { offset, timestampMs, problem } = await scan(reader, start, epochs, (header, bytes, position) =>
    index.add(header.baseOffset + header.lastOffsetDelta, position, bytes.length),
  );
  if (problem !== null) throw new LogDamagedError(`segment ${segment.base}, offset ${offset}: ${problem}`);
  if (offset !== end)
    throw new LogDamagedError(`segment ${segment.base} ends at ${offset}, the next begins at ${end}`);
  segment.maxTimestampMs = timestampMs;
  await writeWhole(disk, directory, segmentFile(segment.base, 'index'), index.encode());
}
