// The header of Kafka's record batch v2: reading and writing it, checking a batch, and its CRCs. The CRC covers
// everything from the attributes on, so the base offset and the leader epoch can change without a new CRC. Layout:
// https://kafka.apache.org/documentation/#recordbatch

import { crc32c } from 'node:zlib';
import { BATCH_HEADER_BYTES, BATCH_MAX_SIZE_BYTES } from '../limits.ts';
import { CODEC, CODEC_MASK, CODEC_MAX, MERGED } from './compression.ts';
import type { BatchHeader, ParsedBatch, ProducerStamp } from './types.ts';

/** The position of each header field. */
export const FIELD = {
  baseOffset: 0,
  length: 8,
  leaderEpoch: 12,
  magic: 16,
  crc: 17,
  attributes: 21,
  lastOffsetDelta: 23,
  baseTimestamp: 27,
  maxTimestamp: 35,
  producerId: 43,
  producerEpoch: 51,
  baseSequence: 53,
  count: 57,
  records: BATCH_HEADER_BYTES,
} as const;

export const HEADER_SIZE_BYTES = FIELD.records;
/** The length field counts only the bytes after itself. */
const LENGTH_OVERHEAD_BYTES = FIELD.leaderEpoch;
export const MAGIC = 2;
/**
 * With this attribute, `maxTimestamp` is the time of all records of a batch. Without it, each has its producer's time: the base
 * timestamp plus its delta. Either way a stored batch has the leader's time in `maxTimestamp`, unlike in Kafka. The
 * other attributes are the codec (compression.ts), the topic, and those of transactions, which are never set.
 */
export const LOG_APPEND_TIME = 0x08;
/** The attributes that Kafka does not use hold the number of the topic (topics.ts). */
const TOPIC_SHIFT = 7;
/**
 * Those are nine bits. Seven higher ones are in the first byte of `maxTimestamp`, which no time needs. Only the log's segments have them:
 * `clearWideTopic` removes them from every batch that is read by partition.
 */
const NARROW_TOPIC_BITS = 9;
const WIDE_TOPIC_AT = FIELD.maxTimestamp;
export const TOPIC_NUMBERS = 2 ** 16;
/** Sequences have 31 bits and wrap to 0 after 2^31 - 1, as in Kafka. */
export const SEQUENCE_MODULUS = 2 ** 31;
export const SEQUENCE_MAX = SEQUENCE_MODULUS - 1;
/** Producer ids are signed 64-bit numbers. A negative id means that there is no producer. */
export const PRODUCER_ID_MAX = 2n ** 63n - 1n;
/** Kafka keeps a producer's epoch in 16 bits. */
export const PRODUCER_EPOCH_MAX = 2 ** 15 - 1;

const HIGH = 2 ** 32;

/** Reads a non-negative 64-bit number. Numbers above 2^53 lose precision, so callers must check the range. */
export const readLong = (buffer: Buffer, at: number): number =>
  buffer.readUInt32BE(at) * HIGH + buffer.readUInt32BE(at + 4);

export function writeLong(buffer: Buffer, value: number, at: number): void {
  buffer.writeUInt32BE(Math.floor(value / HIGH), at);
  buffer.writeUInt32BE(value % HIGH, at + 4);
}

/** The size of the batch at `at`, computed from its length field. Needs 12 bytes. Damaged bytes may give any number. */
export const batchSizeAt = (buffer: Buffer, at: number): number =>
  buffer.readInt32BE(at + FIELD.length) + LENGTH_OVERHEAD_BYTES;

/** For valid batches on hot paths, where parsing the whole header would cost garbage. */
export const baseOffsetOf = (batch: Buffer): number => readLong(batch, FIELD.baseOffset);
export const crcOf = (batch: Buffer): number => batch.readUInt32BE(FIELD.crc);

/** The offset after the last batch in a buffer of whole, valid batches. */
export function endOffsetOf(buffer: Buffer): number {
  let at = 0;
  for (let next = batchSizeAt(buffer, 0); next < buffer.length; next += batchSizeAt(buffer, next)) at = next;
  return readLong(buffer, at + FIELD.baseOffset) + buffer.readInt32BE(at + FIELD.lastOffsetDelta) + 1;
}

/** The codec of the records (compression.ts), 0 if they are not compressed. */
export const codecAt = (buffer: Buffer, at: number): number =>
  buffer.readUInt16BE(at + FIELD.attributes) & CODEC_MASK;

/** True if the records of a batch are compressed. */
export const isCompressed = (batch: Buffer): boolean => codecAt(batch, 0) !== CODEC.none;

/** True if the records of a batch have their producer's times. */
export const hasCreateTime = (batch: Buffer): boolean =>
  (batch.readUInt16BE(FIELD.attributes) & LOG_APPEND_TIME) === 0;

/** Signed, since Kafka's producers send -1 for no time. Numbers beyond 2^53 lose precision. */
export const readSignedLong = (buffer: Buffer, at: number): number =>
  buffer.readInt32BE(at) * HIGH + buffer.readUInt32BE(at + 4);

/** The number of the batch's topic. */
export const topicOf = (batch: Buffer, at = 0): number =>
  (batch.readUInt16BE(at + FIELD.attributes) >> TOPIC_SHIFT) |
  ((batch[at + WIDE_TOPIC_AT] as number) << NARROW_TOPIC_BITS);

/** The leader's time of the batch at `at`. */
export const logTimeAt = (buffer: Buffer, at: number): number =>
  (buffer.readUInt32BE(at + FIELD.maxTimestamp) & 0xffffff) * HIGH +
  buffer.readUInt32BE(at + FIELD.maxTimestamp + 4);

/** Writes the two fields that hold the number of the topic. `flags` are the other attributes. */
function writeTopicAndTime(batch: Buffer, topic: number, flags: number, timestampMs: number): void {
  batch.writeUInt16BE(((topic << TOPIC_SHIFT) & 0xffff) | flags, FIELD.attributes);
  writeLong(batch, timestampMs, FIELD.maxTimestamp);
  batch[WIDE_TOPIC_AT] = topic >> NARROW_TOPIC_BITS;
}

/** True if the stored batch at `at` came without a time, as those do that a logger or our own client has encoded. See `stampTime`. */
export const hasOnlyLogTime = (buffer: Buffer, at: number): boolean =>
  (buffer.readUInt16BE(at + FIELD.attributes) & LOG_APPEND_TIME) !== 0 &&
  readLong(buffer, at + FIELD.baseTimestamp) === logTimeAt(buffer, at);

/** Parses the header at `at`, which needs 61 bytes. Does not validate it: see `batchProblem`. */
export function readHeader(buffer: Buffer, at: number): BatchHeader {
  return {
    baseOffset: readLong(buffer, at + FIELD.baseOffset),
    sizeBytes: batchSizeAt(buffer, at),
    epoch: buffer.readInt32BE(at + FIELD.leaderEpoch),
    crc: buffer.readUInt32BE(at + FIELD.crc),
    lastOffsetDelta: buffer.readInt32BE(at + FIELD.lastOffsetDelta),
    baseTimestampMs: readSignedLong(buffer, at + FIELD.baseTimestamp),
    maxTimestampMs: logTimeAt(buffer, at),
    producer: readProducer(buffer, at),
    count: buffer.readInt32BE(at + FIELD.count),
    topic: topicOf(buffer, at),
  };
}

/** Converts producer ids. Buffer's own methods make several bigints for each. */
const idView = new DataView(new ArrayBuffer(8));

function readProducerId(buffer: Buffer, at: number): bigint {
  idView.setInt32(0, buffer.readInt32BE(at + FIELD.producerId));
  idView.setInt32(4, buffer.readInt32BE(at + FIELD.producerId + 4));
  return idView.getBigInt64(0);
}

function readProducer(buffer: Buffer, at: number): ProducerStamp | null {
  // The sign is in the first bit.
  if (buffer.readInt8(at + FIELD.producerId) < 0) return null;
  return {
    id: readProducerId(buffer, at),
    epoch: buffer.readInt16BE(at + FIELD.producerEpoch),
    sequence: buffer.readInt32BE(at + FIELD.baseSequence),
  };
}

export interface BatchOptions {
  readonly timestampMs: number;
  readonly producer: ProducerStamp | null;
  /** The number of the topic. */
  readonly topic?: number;
  /** Set if the records have their producer's times, as deltas to this one. */
  readonly createTimeMs?: number | undefined;
}

/** Writes the header, with its CRC, in front of records that are already encoded. Base offset and epoch are 0. */
export function writeHeader(
  batch: Buffer,
  count: number,
  { timestampMs, producer, topic = 0, createTimeMs }: BatchOptions,
): void {
  writeLong(batch, 0, FIELD.baseOffset);
  batch.writeInt32BE(batch.length - LENGTH_OVERHEAD_BYTES, FIELD.length);
  batch.writeInt32BE(0, FIELD.leaderEpoch);
  batch[FIELD.magic] = MAGIC;
  const timeType = createTimeMs === undefined ? LOG_APPEND_TIME : 0;
  writeTopicAndTime(batch, topic, timeType, timestampMs);
  batch.writeInt32BE(count - 1, FIELD.lastOffsetDelta);
  if (createTimeMs === undefined) writeLong(batch, timestampMs, FIELD.baseTimestamp);
  else batch.writeBigInt64BE(BigInt(createTimeMs), FIELD.baseTimestamp);
  batch.writeBigInt64BE(producer?.id ?? -1n, FIELD.producerId);
  batch.writeInt16BE(producer?.epoch ?? -1, FIELD.producerEpoch);
  batch.writeInt32BE(producer?.sequence ?? -1, FIELD.baseSequence);
  batch.writeInt32BE(count, FIELD.count);
  batch.writeUInt32BE(crc32c(batch.subarray(FIELD.attributes)), FIELD.crc);
}

/** Sets the base offset and the leader epoch. The CRC stays valid. */
export function stampBatch(batch: Buffer, baseOffset: number, epoch: number): void {
  writeLong(batch, baseOffset, FIELD.baseOffset);
  batch.writeInt32BE(epoch, FIELD.leaderEpoch);
}

/**
 * Describes what is wrong with the header of the batch at `at`, apart from the CRC; null if it is valid. The batch may
 * extend beyond the buffer: the caller checks that. Only batches of packs may have fewer records than offsets, or be merged.
 */
export function headerProblem(buffer: Buffer, at: number, mayBePacked = false): string | null {
  if (buffer.length - at < HEADER_SIZE_BYTES) return 'the header is cut off';
  const size = batchSizeAt(buffer, at);
  if (buffer[at + FIELD.magic] !== MAGIC) return `magic is ${buffer[at + FIELD.magic]}, not ${MAGIC}`;
  if (size <= HEADER_SIZE_BYTES || size > BATCH_MAX_SIZE_BYTES)
    return `the size of ${size} bytes is impossible`;
  if (readLong(buffer, at + FIELD.baseOffset) > Number.MAX_SAFE_INTEGER) return 'the offset is impossible';
  if (logTimeAt(buffer, at) > Number.MAX_SAFE_INTEGER || topicOf(buffer, at) >= TOPIC_NUMBERS)
    return 'the timestamp is impossible';
  if (buffer.readInt32BE(at + FIELD.leaderEpoch) < 0) return 'the epoch is negative';
  const attributes = buffer.readUInt16BE(at + FIELD.attributes);
  if (!areKnown(attributes) && !(mayBePacked && attributes === MERGED)) return `attributes are ${attributes}`;
  const count = buffer.readInt32BE(at + FIELD.count);
  const lastOffsetDelta = buffer.readInt32BE(at + FIELD.lastOffsetDelta);
  if (count < 1 || lastOffsetDelta < count - 1 || (lastOffsetDelta >= count && !mayBePacked))
    return `${count} records, last offset delta ${lastOffsetDelta}`;
  return null;
}

function areKnown(attributes: number): boolean {
  const flags = attributes & ((1 << TOPIC_SHIFT) - 1);
  return (flags & ~(CODEC_MASK | LOG_APPEND_TIME)) === 0 && (flags & CODEC_MASK) <= CODEC_MAX;
}

/** True if the batch at `at` has attributes that no logger of this version writes, and its CRC shows that they are meant. */
export function hasUnknownAttributes(buffer: Buffer, at: number): boolean {
  if (buffer.length - at < HEADER_SIZE_BYTES || areKnown(buffer.readUInt16BE(at + FIELD.attributes)))
    return false;
  const end = at + batchSizeAt(buffer, at);
  if (end <= at + HEADER_SIZE_BYTES || end > buffer.length) return false;
  return crc32c(buffer.subarray(at + FIELD.attributes, end)) === buffer.readUInt32BE(at + FIELD.crc);
}

/** Explains why a batch cannot follow a log that ends at `offset` and `timestampMs`; null if it can. */
export function continuationProblem(
  header: BatchHeader,
  offset: number,
  epoch: number,
  timestampMs: number,
): string | null {
  if (header.baseOffset !== offset) return `its offset is ${header.baseOffset}, not ${offset}`;
  if (header.lastOffsetDelta !== header.count - 1) return 'it has gaps';
  if (header.epoch !== epoch) return `its epoch is ${header.epoch}, not ${epoch}`;
  if (header.maxTimestampMs < timestampMs)
    return `its timestamp is ${header.maxTimestampMs}, below ${timestampMs}`;
  return null;
}

/**
 * Describes what is wrong with the batch at `at` (header, length or CRC); null if it is valid. Does not parse the
 * records.
 */
export function batchProblem(buffer: Buffer, at = 0): string | null {
  const problem = headerProblem(buffer, at);
  if (problem !== null) return problem;
  const end = at + batchSizeAt(buffer, at);
  if (end > buffer.length) return `${end - buffer.length} bytes are missing`;
  const crc = crc32c(buffer.subarray(at + FIELD.attributes, end));
  const stored = buffer.readUInt32BE(at + FIELD.crc);
  return crc === stored ? null : `the CRC is ${hex(crc)}, stored is ${hex(stored)}`;
}

/**
 * Describes what is wrong with a buffer that should hold one or more whole batches; null if they are valid. Call it for
 * bytes from the network before appending them: the log does not check their CRCs.
 */
export function batchesProblem(buffer: Buffer): string | null {
  if (buffer.length === 0) return 'there is no batch';
  for (let at = 0; at < buffer.length; at += batchSizeAt(buffer, at)) {
    const problem = batchProblem(buffer, at);
    if (problem !== null) return `byte ${at}: ${problem}`;
  }
  return null;
}

const hex = (value: number): string => `0x${value.toString(16).padStart(8, '0')}`;

/** CRC of the header fields that the batch's CRC covers. */
const fieldsCrc = (batch: Buffer): number => crc32c(batch.subarray(FIELD.attributes, FIELD.records));

/**
 * CRC-32C of the records alone, derived from the batch's CRC (which must be valid) without reading the records. The
 * batch's CRC covers the leader's timestamp and so differs when the same records are sent again. This one stays the
 * same and distinguishes a repeated batch from another with the same sequence.
 */
export function contentCrc(batch: Buffer): number {
  const shifted = shiftCrc(fieldsCrc(batch), batch.length - FIELD.records);
  return (batch.readUInt32BE(FIELD.crc) ^ shifted) >>> 0;
}

/**
 * Sets the leader's timestamp and the topic, and updates the CRC, which must be valid. With `keepsCreateTime`, records that have
 * their producer's times keep them. Otherwise readers ignore the base timestamp, and 0 there becomes the leader's time.
 */
export function stampTime(batch: Buffer, timestampMs: number, topic = 0, keepsCreateTime = false): void {
  const content = contentCrc(batch);
  const timeType = keepsCreateTime && hasCreateTime(batch) ? 0 : LOG_APPEND_TIME;
  writeTopicAndTime(batch, topic, timeType | codecAt(batch, 0), timestampMs);
  const baseMs = timeType === LOG_APPEND_TIME ? readLong(batch, FIELD.baseTimestamp) : null;
  if (baseMs === 0) writeLong(batch, timestampMs, FIELD.baseTimestamp);
  // Equal times would mean that a logger has chosen the codec.
  else if (baseMs === timestampMs && isCompressed(batch)) writeLong(batch, baseMs - 1, FIELD.baseTimestamp);
  batch.writeUInt32BE(joinCrcs(fieldsCrc(batch), content, batch.length - FIELD.records), FIELD.crc);
}

/** Sets the producer fields of a batch that was just encoded, and computes its CRC again. */
export function stampProducer(batch: Buffer, { id, epoch, sequence }: ProducerStamp): void {
  batch.writeBigInt64BE(id, FIELD.producerId);
  batch.writeInt16BE(epoch, FIELD.producerEpoch);
  batch.writeInt32BE(sequence, FIELD.baseSequence);
  batch.writeUInt32BE(crc32c(batch.subarray(FIELD.attributes)), FIELD.crc);
}

/**
 * Removes the topic's number from the batch at `at` if it has more than nine bits, so that its time is valid for any reader. The CRC is
 * adjusted, not computed, so damage stays visible.
 */
export function clearWideTopic(batches: Buffer, at: number): void {
  if (batches[at + WIDE_TOPIC_AT] === 0) return;
  const header = batches.subarray(at, at + HEADER_SIZE_BYTES);
  const before = fieldsCrc(header);
  const flags = header.readUInt16BE(FIELD.attributes) & ((1 << TOPIC_SHIFT) - 1);
  header.writeUInt16BE(flags, FIELD.attributes);
  header[WIDE_TOPIC_AT] = 0;
  const change = shiftCrc(before ^ fieldsCrc(header), batchSizeAt(header, 0) - FIELD.records);
  header.writeUInt32BE((crcOf(header) ^ change) >>> 0, FIELD.crc);
}

/** The lowest bit of the topic's number. */
const ODD_TOPIC = 1 << TOPIC_SHIFT;
const fieldsCrcWith = (attributes: number): number => {
  const header = Buffer.alloc(FIELD.records);
  header.writeUInt16BE(attributes, FIELD.attributes);
  return fieldsCrc(header);
};
/** What that bit changes in the CRC of any header. */
const ODD_TOPIC_CRC = (fieldsCrcWith(ODD_TOPIC) ^ fieldsCrcWith(0)) >>> 0;

/**
 * Clears that bit in whole batches before a Kafka client gets them: franz-go takes it for "no timestamps", and then gives every record
 * the log's time. The CRC is adjusted, not computed, so the client still notices damage.
 */
export function clearOddTopic(batches: Buffer): void {
  for (let at = 0; at < batches.length; at += batchSizeAt(batches, at)) {
    const attributes = batches.readUInt16BE(at + FIELD.attributes);
    if ((attributes & ODD_TOPIC) === 0) continue;
    const change = shiftCrc(ODD_TOPIC_CRC, batchSizeAt(batches, at) - FIELD.records);
    batches.writeUInt16BE(attributes ^ ODD_TOPIC, at + FIELD.attributes);
    batches.writeUInt32BE((batches.readUInt32BE(at + FIELD.crc) ^ change) >>> 0, at + FIELD.crc);
  }
}

/** For smaller batches, computing the CRC is cheaper than combining CRCs. */
const JOINED_MIN_BYTES = 4096;

/** CRC of the concatenated buffers. Each holds whole batches with valid CRCs. */
export function bytesCrc(buffers: readonly Buffer[]): number {
  let crc = 0;
  for (const buffer of buffers) {
    let at = 0;
    while (buffer.length - at >= JOINED_MIN_BYTES) {
      const size = batchSizeAt(buffer, at);
      if (size < JOINED_MIN_BYTES || size > buffer.length - at) break;
      const front = crc32c(buffer.subarray(at, at + FIELD.attributes), crc);
      crc = joinCrcs(front, buffer.readUInt32BE(at + FIELD.crc), size - FIELD.attributes);
      at += size;
    }
    if (at < buffer.length) crc = crc32c(at === 0 ? buffer : buffer.subarray(at), crc);
  }
  return crc;
}

/** Iterates over the batches in a buffer of whole batches. `bytes` is a view. */
export function* batchesOf(buffer: Buffer): Generator<ParsedBatch> {
  for (let at = 0; at < buffer.length;) {
    const problem = headerProblem(buffer, at, true);
    if (problem !== null) throw new RangeError(`byte ${at}: ${problem}`);
    const header = readHeader(buffer, at);
    if (header.sizeBytes > buffer.length - at) throw new RangeError(`byte ${at}: the batch is cut off`);
    const isAll = header.sizeBytes === buffer.length;
    yield { header, bytes: isAll ? buffer : buffer.subarray(at, at + header.sizeBytes) };
    at += header.sizeBytes;
  }
}

// Combining CRCs: the CRC-32C of concatenated bytes follows from the CRCs of the parts, without reading the bytes
// again. The leader needs several CRCs of each batch.
//
// A CRC is a polynomial remainder with coefficients of 0 and 1. The CRC of A followed by B is the CRC of A, multiplied
// by x to the number of bits in B, plus the CRC of B. zlib's crc32_combine does the same.

/** Castagnoli's polynomial. As in all CRCs here, the highest bit is the coefficient of the lowest power. */
const POLYNOMIAL = 0x82f63b78;
/** The polynomial 1. */
const ONE = 0x80000000;
/** Lengths are below 2^32 bytes. */
const LENGTH_BITS = 32;

/** The product modulo the polynomial. */
function multiply(a: number, b: number): number {
  let product = 0;
  let shifted = b;
  for (let rest = a; rest !== 0; rest <<= 1) {
    product ^= shifted & (rest >> 31);
    shifted = (shifted >>> 1) ^ (POLYNOMIAL & -(shifted & 1));
  }
  return product;
}

/** x to the power of 8 * 2^n: the factor for 2^n bytes that follow. */
const POWERS: readonly number[] = Array.from({ length: LENGTH_BITS }).reduce<number[]>((powers) => {
  const last = powers.at(-1);
  powers.push(last === undefined ? ONE >>> 8 : multiply(last, last));
  return powers;
}, []);

/** The contribution of a first part with `crc` to the CRC of the whole, when `lengthBytes` follow it. */
function shiftCrc(crc: number, lengthBytes: number): number {
  let shifted = crc;
  for (let bit = 0, rest = lengthBytes; rest > 0; bit += 1, rest = Math.floor(rest / 2))
    if (rest % 2 === 1) shifted = multiply(POWERS[bit] as number, shifted);
  return shifted >>> 0;
}

/** The CRC of a part with `crc` followed by `lengthBytes` with `nextCrc`. */
export const joinCrcs = (crc: number, nextCrc: number, lengthBytes: number): number =>
  (shiftCrc(crc, lengthBytes) ^ nextCrc) >>> 0;
