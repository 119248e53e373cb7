// A batch without the lines that were written or stored before some time, for a reader who may not see those.

import { crc32c } from 'node:zlib';
import type { Steps } from '../lib/turns.ts';
import { FIELD, HEADER_SIZE_BYTES, stampBatch, writeHeader } from './batch.ts';
import { LineReader } from './lines.ts';
import { inspectBatch } from './plain.ts';
import { KEYS_PER_STEP, thinned } from './thinned.ts';
import type { BatchHeader } from './types.ts';

/** A log record in the JSON form begins with its time. */
const JSON_TIME = /^\{"time":"([^"]+)"/;
const JSON_TIME_BYTES = 48;

/** The offset deltas of the records whose own time is earlier. A record without one counts by its log time. */
function* earlierIn(plain: Buffer, sinceMs: number): Steps<Set<number>> {
  const earlier = new Set<number>();
  const lines = new LineReader(plain, FIELD.records);
  for (let seen = 1; lines.next(); seen += 1) {
    const { labels, valueFrom: from, valueTo: to } = lines;
    const start = labels === null ? plain.toString('latin1', from, Math.min(to, from + JSON_TIME_BYTES)) : '';
    const timeMs = labels === null ? Date.parse(JSON_TIME.exec(start)?.[1] ?? '') : lines.timeMs;
    if (timeMs < sinceMs) earlier.add(lines.offsetDelta);
    if (seen % KEYS_PER_STEP === 0) yield;
  }
  return earlier;
}

/** For a batch that is not merged. Null if nothing is left at `from` or above. */
export async function batchSince(
  batch: Buffer,
  { baseOffset, maxTimestampMs }: BatchHeader,
  sinceMs: number,
  from: number,
): Promise<Buffer | null> {
  if (maxTimestampMs < sinceMs) return null;
  const earlier = await inspectBatch(batch, (plain) => earlierIn(plain, sinceMs));
  if (earlier.size === 0) return batch;
  return await thinned(batch, ({ offset }) => offset >= from && !earlier.has(offset - baseOffset));
}

/** A batch without records, as Kafka's compaction leaves it. It moves a consumer on to `end`. No log holds one. */
export function emptyBatchBelow(end: number, epoch: number): Buffer {
  const batch = Buffer.alloc(HEADER_SIZE_BYTES);
  writeHeader(batch, 1, { timestampMs: 0, producer: null });
  stampBatch(batch, end - 1, epoch);
  batch.writeInt32BE(0, FIELD.count);
  batch.writeUInt32BE(crc32c(batch.subarray(FIELD.attributes)), FIELD.crc);
  return batch;
}
