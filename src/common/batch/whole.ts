// Undoes, for readers, what a logger does to save space. Each compact line gets the labels that it shares with the line before (lines.ts),
// so that it can be copied alone. Kafka's consumers also get a batch without the compression that a logger chose: kafkajs lacks zstd.
//
// Labels can make a batch a thousand times larger. So a changed batch begins at the reader's offset, and ends at its limit.
import { crc32c } from 'node:zlib';
import type { Steps } from '../lib/turns.ts';
import {
  baseOffsetOf,
  batchesOf,
  batchSizeAt,
  codecAt,
  crcOf,
  endOffsetOf,
  FIELD,
  HEADER_SIZE_BYTES,
  hasOnlyLogTime,
  SEQUENCE_MODULUS,
  writeLong,
} from './batch.ts';
import { CODEC } from './compression.ts';
import { LineReader, lineSize, mayOmitLabels, OWN, writeLine } from './lines.ts';
import { inspectBatch } from './plain.ts';
import { VarintReader, varintSize } from './records.ts';
import { Encoding } from './writer.ts';

/** Each part of a batch costs a pass over all of it, so a reader's limit counts only from this size on. */
const PART_MIN_BYTES = 64 * 1024;
const RECORDS_PER_STEP = 256;

/** Whether a consumer gets other bytes than these. A batch of a Kafka producer has its time, and stays as it was sent. */
export function changesForConsumers(batches: Buffer): boolean {
  let hasPlain = false;
  for (let at = 0; at < batches.length; at += batchSizeAt(batches, at)) {
    if (!hasOnlyLogTime(batches, at)) continue;
    if (codecAt(batches, at) === CODEC.zstd) return true;
    hasPlain ||= codecAt(batches, at) === CODEC.none;
  }
  return hasPlain && mayOmitLabels(batches);
}

/**
 * The batches with whole records from `from` on: at least one record, then up to about `maxBytes`. The result is `stored` itself if
 * nothing `changes`. The default suits batches without compression.
 */
export async function wholeBatches(
  stored: readonly Buffer[],
  from: number,
  maxBytes: number,
  changes: (batches: Buffer) => boolean = mayOmitLabels,
): Promise<readonly Buffer[]> {
  if (!stored.some((batches) => changes(batches))) return stored;
  const whole: Buffer[] = [];
  let sizeBytes = 0;
  for (const bytes of eachBatch(stored)) {
    const roomBytes = sizeBytes === 0 ? Math.max(maxBytes, PART_MIN_BYTES) : maxBytes - sizeBytes;
    const batch = changes(bytes) ? await wholePart(bytes, from, roomBytes) : bytes;
    if (sizeBytes > 0 && batch.length > roomBytes) break;
    whole.push(batch);
    sizeBytes += batch.length;
    if (sizeBytes >= maxBytes || endOffsetOf(batch) < endOffsetOf(bytes)) break;
  }
  return whole.length > 1 ? [Buffer.concat(whole)] : whole;
}

function* eachBatch(stored: readonly Buffer[]): Generator<Buffer, void, undefined> {
  for (const buffer of stored) for (const { bytes } of batchesOf(buffer)) yield bytes;
}

/** A damaged batch stays as it is, because a new CRC would hide the damage. Stored data: so does a malformed one, which early versions accepted. */
async function wholePart(batch: Buffer, from: number, maxBytes: number): Promise<Buffer> {
  if (crc32c(batch.subarray(FIELD.attributes)) !== crcOf(batch)) return batch;
  try {
    return await inspectBatch(batch, (plain) => rewriting(plain, from - baseOffsetOf(plain), maxBytes));
  } catch (error) {
    if (error instanceof RangeError) return batch;
    throw error;
  }
}

function* rewriting(plain: Buffer, fromDelta: number, maxBytes: number): Steps<Buffer> {
  if (plain.length <= maxBytes && !mayOmitLabels(plain)) return plain;
  const part = new Encoding(Math.min(maxBytes, 4 * plain.length));
  part.raw(plain.subarray(0, HEADER_SIZE_BYTES));
  const lines = new LineReader(plain, FIELD.records);
  const reader = new VarintReader(plain, FIELD.records, plain.length);
  let [count, firstDelta, lastDelta] = [0, 0, 0];
  for (let seen = 1; lines.next(); seen += 1) {
    if (seen % RECORDS_PER_STEP === 0) yield;
    if (lines.offsetDelta < fromDelta) continue;
    if (count === 0) firstDelta = lines.offsetDelta;
    const { end } = part;
    addRecord(part, lines, reader, lines.offsetDelta - firstDelta);
    if (count > 0 && part.end > maxBytes) {
      part.end = end;
      break;
    }
    count += 1;
    lastDelta = lines.offsetDelta;
  }
  return count === 0 ? plain : withHeaderOfPart(part.written, count, firstDelta, lastDelta);
}

/** Copies the current record of `lines` with another offset delta, and with all its labels if it is a compact line. */
function addRecord(part: Encoding, lines: LineReader, reader: VarintReader, offsetDelta: number): void {
  reader.position = lines.from;
  reader.next();
  const attributesAt = reader.skip(1);
  const deltaMs = reader.next();
  const { line } = lines;
  if (line !== null) {
    part.reserve(lineSize(line, OWN.all, offsetDelta, deltaMs));
    part.end = writeLine(part.bytes, part.end, line, OWN.all, offsetDelta, deltaMs);
    return;
  }
  const head = reader.bytes.subarray(attributesAt, reader.position);
  reader.next();
  const rest = reader.bytes.subarray(reader.position, lines.to);
  const length = head.length + varintSize(offsetDelta) + rest.length;
  part.reserve(varintSize(length) + length);
  part.varint(length);
  part.raw(head);
  part.varint(offsetDelta);
  part.raw(rest);
}

/** Adjusts the header that was copied from the whole batch. */
function withHeaderOfPart(part: Buffer, count: number, firstDelta: number, lastDelta: number): Buffer {
  const sequence = part.readInt32BE(FIELD.baseSequence);
  writeLong(part, baseOffsetOf(part) + firstDelta, FIELD.baseOffset);
  part.writeInt32BE(part.length - FIELD.leaderEpoch, FIELD.length);
  part.writeInt32BE(lastDelta - firstDelta, FIELD.lastOffsetDelta);
  if (sequence >= 0) part.writeInt32BE((sequence + firstDelta) % SEQUENCE_MODULUS, FIELD.baseSequence);
  part.writeInt32BE(count, FIELD.count);
  part.writeUInt32BE(crc32c(part.subarray(FIELD.attributes)), FIELD.crc);
  return part;
}
