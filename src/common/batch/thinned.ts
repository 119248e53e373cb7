// A batch without some of its records, as compaction leaves it. The others keep their bytes, and so their offsets and timestamps.
// Only a compact line changes: it gets the labels that it shared with a removed one.

import { promisify } from 'node:util';
import { crc32c, gzip } from 'node:zlib';
import { inTurns, type Share, type Steps } from '../lib/turns.ts';
import { baseOffsetOf, batchesOf, codecAt, FIELD, HEADER_SIZE_BYTES, isCompressed } from './batch.ts';
import { hasColumns } from './columns/reader.ts';
import { ColumnsWriter } from './columns/writer.ts';
import { compressedBatch, ZSTD_LEVELS } from './compress.ts';
import { CODEC } from './compression.ts';
import { LineReader, OWN, standaloneLine } from './lines.ts';
import { isMerged, mergedBatch, unmerged } from './merged.ts';
import { plainBatch } from './plain.ts';
import { ABSENT, readBlob, VarintReader } from './records.ts';

export interface KeyedRecord {
  readonly offset: number;
  /** A view. */
  readonly key: Buffer | null;
  /** It has no value. */
  readonly isTombstone: boolean;
  /** From the base timestamp of the batch. */
  readonly deltaMs: number;
  /** Where it is in the batch, with its length. */
  readonly from: number;
  readonly to: number;
}

/** Records per step: each costs a hash of its key. */
export const KEYS_PER_STEP = 256;

/** The records of one batch without compression. */
export function* keyedRecordsOf(batch: Buffer): Generator<KeyedRecord, void, undefined> {
  const base = baseOffsetOf(batch);
  const reader = new VarintReader(batch, FIELD.records, batch.length);
  while (reader.position < batch.length) {
    const from = reader.position;
    const to = reader.next() + reader.position;
    reader.byte();
    const deltaMs = reader.next();
    const offset = base + reader.next();
    yield { offset, key: readBlob(reader), isTombstone: reader.next() === ABSENT, deltaMs, from, to };
    reader.position = to;
  }
}

/**
 * The batch with the records that `keeps` accepts: the same object if those are all, and null if there are none. It ends with its last
 * record, so a reader that asks for an offset below its end gets a record.
 */
export const thinned = (
  batch: Buffer,
  keeps: (record: KeyedRecord) => boolean,
  share?: Share,
): Promise<Buffer | null> => rewritten(batch, (plain) => select(plain, keeps), share);

/** Gives the new records of a batch without compression, or null if it stays as it is. */
type Select = (plain: Buffer) => Steps<Selection> | null;

/** As `thinned`, with any records. */
export async function rewritten(batch: Buffer, choose: Select, share?: Share): Promise<Buffer | null> {
  if (isMerged(batch)) return await rewrittenMerged(batch, choose, share);
  const plain = isCompressed(batch) ? await plainBatch(batch) : batch;
  const steps = choose(plain);
  if (steps === null) return batch;
  const { kept, count, lastOffset, isSame } = await inTurns(steps, share);
  if (count === 0) return null;
  if (isSame) return batch;
  const records = Buffer.concat(kept.map(({ bytes, from, to }) => bytes.subarray(from, to)));
  // Of Kafka's codecs, all of its clients read only gzip. But it can be a hundred times larger than zstd, and burst a pack.
  const isZstd = codecAt(batch, 0) === CODEC.zstd;
  const zipped = isCompressed(batch) && !isZstd ? await promisify(gzip)(records) : records;
  const isZipped = zipped.length < records.length;
  const result = Buffer.concat([plain.subarray(0, HEADER_SIZE_BYTES), isZipped ? zipped : records]);
  result.writeInt32BE(result.length - FIELD.leaderEpoch, FIELD.length);
  if (isZipped) result.writeUInt16BE(plain.readUInt16BE(FIELD.attributes) | CODEC.gzip, FIELD.attributes);
  result.writeInt32BE(lastOffset - baseOffsetOf(batch), FIELD.lastOffsetDelta);
  result.writeInt32BE(count, FIELD.count);
  result.writeUInt32BE(crc32c(result.subarray(FIELD.attributes)), FIELD.crc);
  return isZstd ? await compressedBatch(result, ZSTD_LEVELS.small) : result;
}

/** It stays one batch. If a pack ended inside it, the bucket's copy would overlap that pack, and could bring removed records back. */
async function rewrittenMerged(merged: Buffer, choose: Select, share?: Share): Promise<Buffer | null> {
  const left: Buffer[] = [];
  let isSame = true;
  for (const { bytes } of batchesOf(await unmerged(merged))) {
    const kept = await rewritten(bytes, choose, share);
    if (kept !== null) left.push(kept);
    isSame &&= kept === bytes;
  }
  if (left.length === 0) return null;
  if (isSame) return merged;
  if (!hasColumns(merged)) return await mergedBatch(left, share);
  const columns = new ColumnsWriter();
  for (const plain of left)
    if (!(await inTurns(columns.add(plain), share))) return await mergedBatch(left, share);
  return await columns.finish(share);
}

export interface Selection {
  /** Ranges of bytes. */
  readonly kept: { readonly bytes: Buffer; readonly from: number; to: number }[];
  readonly count: number;
  readonly lastOffset: number;
  readonly isSame: boolean;
}

function* select(plain: Buffer, keeps: (record: KeyedRecord) => boolean): Steps<Selection> {
  const kept: Selection['kept'] = [];
  let count = 0;
  let lastOffset = 0;
  let seen = 0;
  let keptTo = 0;
  const lines = new LineReader(plain, FIELD.records);
  for (const record of keyedRecordsOf(plain)) {
    if (seen++ % KEYS_PER_STEP === 0) yield;
    lines.next();
    if (!keeps(record)) continue;
    const last = kept.at(-1);
    const orphan = keptTo !== record.from && lines.own !== OWN.all ? lines.line : null;
    if (orphan !== null) {
      const bytes = standaloneLine(orphan, lines.offsetDelta, record.deltaMs);
      kept.push({ bytes, from: 0, to: bytes.length });
    } else if (last?.bytes === plain && last.to === record.from) last.to = record.to;
    else kept.push({ bytes: plain, from: record.from, to: record.to });
    keptTo = record.to;
    count += 1;
    lastOffset = record.offset;
  }
  return { kept, count, lastOffset, isSame: count === seen };
}
