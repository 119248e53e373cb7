// The producer table and the topics as bytes. A snapshot is saved with each segment, as of its first offset, and sent to
// a follower that restarts. Big-endian, with a CRC-32C at the end; producers are in the order of their last batches.
//
// The version is the format level of the tables. Version 2 adds the topic of each producer, the topic offset of each
// batch, and the topics as JSON. Later ones add to the JSON.
// Stored data: the tables of a log that is not raised yet are read and written in their own version.

import { readLong, writeLong } from '../../../common/batch/batch.ts';
import { atOnce, type Steps } from '../../../common/lib/turns.ts';
import { BATCHES_PER_PRODUCER } from '../../../common/limits.ts';
import { withCrc, withoutCrc } from '../disk/files.ts';
import { assertKnownLevel } from '../format/levels.ts';
import {
  idIn,
  type ProducerEntry,
  ProducerTable,
  producerKey,
  producersMax,
  type StoredBatch,
  topicIn,
} from './producers.ts';
import { TopicTable } from './topic-table.ts';
import { decodeTopics, encodeTopics } from './topics-json.ts';

const HEADER_SIZE_BYTES = 16;
const PRODUCERS_PER_STEP = 1_000;
const sizesOf = (version: number) =>
  version === 1 ? { entryBytes: 21, batchBytes: 24 } : { entryBytes: 23, batchBytes: 32 };

export interface Snapshot {
  /** The tables include all batches below this offset and no others. */
  readonly offset: number;
  readonly table: ProducerTable;
  readonly topics: TopicTable;
}

/** The snapshot is of the tables as they are at the call, whenever the steps run. */
export function encodingOf(table: ProducerTable, offset: number, topics: TopicTable): Steps<Buffer> {
  return withTopics(
    encodeProducers([...table.entries()], offset, topics.format),
    topics.isPlain ? null : encodeTopics(topics),
  );
}

function* withTopics(encoding: Steps<Buffer>, topics: Steps<Buffer[]> | null): Steps<Buffer> {
  const producers = yield* encoding;
  const json = topics === null ? [] : yield* topics;
  const bytes = Buffer.concat([producers, ...json]);
  if (json.length > 1) yield;
  return withCrc(bytes);
}

function* encodeProducers(
  entries: readonly (readonly [bigint, ProducerEntry])[],
  offset: number,
  version: number,
): Steps<Buffer> {
  const { entryBytes, batchBytes } = sizesOf(version);
  let size = HEADER_SIZE_BYTES;
  for (const [, { batches }] of entries) size += entryBytes + batches.length * batchBytes;
  const bytes = Buffer.allocUnsafe(size);
  bytes.writeUInt32BE(version, 0);
  writeLong(bytes, offset, 4);
  bytes.writeUInt32BE(entries.length, 12);
  let at = HEADER_SIZE_BYTES;
  for (const [index, [key, { epoch, timestampMs, batches }]] of entries.entries()) {
    if (index > 0 && index % PRODUCERS_PER_STEP === 0) yield;
    bytes.writeBigInt64BE(idIn(key), at);
    bytes.writeUInt32BE(epoch, at + 8);
    writeLong(bytes, timestampMs, at + 12);
    bytes.writeUInt8(batches.length, at + 20);
    if (version > 1) bytes.writeUInt16BE(topicIn(key), at + 21);
    at += entryBytes;
    for (const batch of batches) {
      writeBatch(bytes, batch, at);
      if (version > 1) writeLong(bytes, batch.topicOffset, at + 24);
      at += batchBytes;
    }
  }
  return bytes;
}

function writeBatch(
  bytes: Buffer,
  { sequence, count, offset, crc, logEpoch }: StoredBatch,
  at: number,
): void {
  bytes.writeUInt32BE(sequence, at);
  bytes.writeUInt32BE(count, at + 4);
  writeLong(bytes, offset, at + 8);
  bytes.writeUInt32BE(crc, at + 16);
  bytes.writeUInt32BE(logEpoch, at + 20);
}

/** Decodes a snapshot. Null if it is invalid. Throws UnknownFormatError for a later version. */
export const decodeSnapshot = (guarded: Buffer): Snapshot | null => atOnce(decodingOf(guarded));

/** As `decodeSnapshot`, in steps. */
export function* decodingOf(guarded: Buffer): Steps<Snapshot | null> {
  const bytes = withoutCrc(guarded);
  if (bytes === null || bytes.length < HEADER_SIZE_BYTES) return null;
  const version = bytes.readUInt32BE(0);
  assertKnownLevel(version, 'a snapshot');
  if (version === 0) return null;
  const count = bytes.readUInt32BE(12);
  if (count > producersMax(version)) return null;
  const { entryBytes, batchBytes } = sizesOf(version);
  const entries: [bigint, ProducerEntry][] = [];
  let at = HEADER_SIZE_BYTES;
  for (let index = 0; index < count; index += 1) {
    if (bytes.length - at < entryBytes) return null;
    const length = bytes.readUInt8(at + 20);
    const end = at + entryBytes + length * batchBytes;
    if (length < 1 || length > BATCHES_PER_PRODUCER || end > bytes.length) return null;
    const entry = readEntry(bytes, at, length, version);
    // Larger numbers could not be encoded again.
    if (![entry.timestampMs, ...entry.batches.map(({ offset }) => offset)].every(Number.isSafeInteger))
      return null;
    const topic = version === 1 ? 0 : bytes.readUInt16BE(at + 21);
    entries.push([producerKey(bytes.readBigInt64BE(at), topic), entry]);
    at = end;
    if (entries.length % PRODUCERS_PER_STEP === 0) yield;
  }
  if (version === 1 && at < bytes.length) return null;
  const offset = readLong(bytes, 4);
  const topics = version === 1 ? new TopicTable() : yield* decodeTopics(bytes.subarray(at), version, offset);
  return topics && { offset, table: new ProducerTable(entries), topics };
}

function readEntry(bytes: Buffer, at: number, length: number, version: number): ProducerEntry {
  const { entryBytes, batchBytes } = sizesOf(version);
  const batches: StoredBatch[] = [];
  for (let index = 0; index < length; index += 1)
    batches.push(readBatch(bytes, at + entryBytes + index * batchBytes, version));
  return { epoch: bytes.readUInt32BE(at + 8), timestampMs: readLong(bytes, at + 12), batches };
}

const readBatch = (bytes: Buffer, at: number, version: number): StoredBatch => ({
  sequence: bytes.readUInt32BE(at),
  count: bytes.readUInt32BE(at + 4),
  offset: readLong(bytes, at + 8),
  topicOffset: readLong(bytes, at + (version === 1 ? 8 : 24)),
  crc: bytes.readUInt32BE(at + 16),
  logEpoch: bytes.readUInt32BE(at + 20),
});
