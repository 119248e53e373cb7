// The costliest batches and bodies within the default limits, or `scale` times as large.
import { BatchWriter, HEADER_SIZE_BYTES, HeaderWriter } from '../../../src/common/batch/index.ts';
import { HEADERS_PER_RECORD_MAX, RECORDS_PER_APPEND_MAX } from '../../../src/common/limits.ts';
import { compressed } from '../../support/kafka-batches.ts';

/** A little below the defaults of DLOG_BODY_LIMIT_BYTES and DLOG_RECORD_LIMIT_BYTES. */
export const BODY_BYTES = 4_190_000;
export const RECORD_BYTES = 1_045_000;

/** As many times `unit` as fill a body. */
export const filled = (unit: string, scale: number): string =>
  unit.repeat(Math.floor((scale * BODY_BYTES) / Buffer.byteLength(unit)));

const NOTHING = Buffer.alloc(0);

export function batchOf(
  count: number,
  value: Buffer | null,
  headers = new HeaderWriter(),
  timeMs?: number,
): Buffer {
  const writer = new BatchWriter(count * ((value?.length ?? 0) + headers.encoded.length));
  while (writer.count < count) writer.add(null, value, headers, timeMs);
  return writer.finish({ timestampMs: 0, producer: null });
}

export const tinyRecords = (scale: number): Buffer =>
  batchOf(scale * RECORDS_PER_APPEND_MAX, Buffer.alloc(50, 1));

/** Each byte takes six in a row, and in a printed line. */
export const controlCharacters = (scale: number): Buffer => batchOf(4 * scale, Buffer.alloc(RECORD_BYTES, 1));

export const largeRecords = (scale: number): Buffer => batchOf(4 * scale, Buffer.alloc(RECORD_BYTES, 'x'));

/** Each header takes twelve times as much in a row. */
export function emptyHeaders(scale: number): Buffer {
  const headers = new HeaderWriter();
  while (headers.count < HEADERS_PER_RECORD_MAX) headers.add(NOTHING, null);
  return batchOf(2 * scale, null, headers);
}

/** As many empty records as an append may have, each with its producer's time. */
export const timedRecords = (): Buffer => batchOf(RECORDS_PER_APPEND_MAX, NOTHING, new HeaderWriter(), 1);

export const withGzip = (batch: Buffer): Buffer => compressed(batch, 'gzip');
export const withZstd = (batch: Buffer): Buffer => compressed(batch, 'zstd');

/** A batch that fills a body because each byte of its records is written after `before`. */
function byteByByte(
  codec: 'snappy' | 'lz4',
  scale: number,
  head: (size: number) => number[],
  before: number[],
  end: number[],
): Buffer {
  const unit = before.length + 1;
  const batch = batchOf(4 * scale, Buffer.alloc(Math.floor(RECORD_BYTES / unit), 'x'));
  const plain = batch.subarray(HEADER_SIZE_BYTES);
  const units = Buffer.alloc(unit * plain.length, Buffer.from([...before, 0]));
  for (let at = 0; at < plain.length; at += 1) units[unit * at + before.length] = plain[at] as number;
  return compressed(batch, codec, () =>
    Buffer.concat([Buffer.from(head(plain.length)), units, Buffer.from(end)]),
  );
}

const varint = (value: number): number[] =>
  value < 128 ? [value] : [(value % 128) + 128, ...varint(value >>> 7)];

/** One chunk with a literal for each byte. */
export const snappyLiterals = (scale: number): Buffer => byteByByte('snappy', scale, varint, [0], []);

/** A stored block for each byte. */
export const lz4Blocks = (scale: number): Buffer =>
  byteByByte('lz4', scale, () => [0x04, 0x22, 0x4d, 0x18, 0x60, 0x40, 0x82], [1, 0, 0, 0x80], [0, 0, 0, 0]);
