// Validates a batch that a client encoded, before it becomes part of the log. Every record is parsed to its last byte,
// after decompression: the CRC only shows that the bytes arrived as the client sent them, not that they are records, and
// a stored batch is served to every reader. The parser creates no objects and takes some tens of nanoseconds per record,
// less than each reader spends on it later.

import { crc32c } from 'node:zlib';
import { inTurns, type Steps } from '../lib/turns.ts';
import { HEADERS_PER_RECORD_MAX } from '../limits.ts';
import {
  batchSizeAt,
  codecAt,
  FIELD,
  HEADER_SIZE_BYTES,
  isCompressed,
  LOG_APPEND_TIME,
  MAGIC,
} from './batch.ts';
import { CODEC, CODEC_MASK, CODEC_MAX, decompress, TooLargeError } from './compression.ts';
import { Expansions, freePlain } from './expansion.ts';
import { ABSENT, isText, VARLONG_MAX_BYTES } from './records.ts';
import type { ProducerStamp } from './types.ts';

export interface OfferedLimits {
  /** The largest record: key, value and headers. */
  readonly recordBytes: number;
  readonly maxRecords: number;
}

/** The kinds of malformed batches that have errors of their own in Kafka's protocol. */
export type Fault = 'corrupt' | 'format' | 'codec' | 'transaction' | 'records' | 'plain-size';

/** The contents of a valid batch, or the reason to reject it. */
export type Offer =
  | GoodOffer
  | { readonly kind: 'malformed'; readonly fault: Fault; readonly problem: string; readonly record?: number }
  | { readonly kind: 'too-many'; readonly count: number }
  | { readonly kind: 'record-too-large'; readonly record: number; readonly sizeBytes: number };
interface GoodOffer {
  readonly kind: 'good';
  readonly count: number;
  readonly producer: ProducerStamp | null;
  /** Every record has a key. */
  readonly isKeyed?: true;
  /** Every record has a key and no value. */
  readonly isTombstones?: true;
}

/** An attribute that only producers with transactions set. */
const TRANSACTIONAL = 0x10;
/** The id in a batch without a producer. Clients disagree about what epoch and sequence are then. */
const NO_PRODUCER = -1n;

const malformed = (fault: Fault, problem: string): Offer => ({ kind: 'malformed', fault, problem });

/**
 * Checks that `bytes` are exactly one record batch v2 without compression. The base offset, the epoch and the timestamps
 * are not checked, because the leader sets them. Returns a promise only if checking a large batch had to pause.
 */
export function judgeOffered(bytes: Buffer, limits: OfferedLimits): Offer | Promise<Offer> {
  const offer = judgeHeader(bytes, limits);
  if (offer.kind !== 'good') return offer;
  if (isCompressed(bytes)) return malformed('codec', 'it is compressed');
  return inTurns(walk(bytes, FIELD.records, offer, limits));
}

const decompressing = new Expansions('expandOffered');

/**
 * As `judgeOffered`, but the records may be compressed, from at most `plainBytes`. Returns a promise only if
 * decompressing them takes long, so that callers can keep the order of batches.
 */
export function judgeCompressed(
  bytes: Buffer,
  limits: OfferedLimits & { readonly plainBytes: number },
): Offer | Promise<Offer> {
  const offer = judgeHeader(bytes, limits);
  if (offer.kind !== 'good') return offer;
  const codec = codecAt(bytes, 0);
  if (codec === CODEC.none) return inTurns(walk(bytes, FIELD.records, offer, limits));
  function* judge(records: Buffer, good: GoodOffer): Steps<Offer> {
    const judged = yield* walk(records, 0, good, limits);
    freePlain(records);
    return judged;
  }
  try {
    const judged = decompressing.run(limits.plainBytes, (maxBytes, chunkBytes) => {
      const records = decompress(codec, bytes.subarray(FIELD.records), maxBytes, 'client', chunkBytes);
      return records instanceof Promise
        ? records.then((plain) => inTurns(judge(plain, offer)))
        : inTurns(judge(records, offer));
    });
    return judged instanceof Promise ? judged.catch(notDecompressed) : judged;
  } catch (error) {
    return notDecompressed(error);
  }
}

function notDecompressed(error: unknown): Offer {
  if (!(error instanceof RangeError)) throw error;
  return malformed(error instanceof TooLargeError ? 'plain-size' : 'corrupt', error.message);
}

function judgeHeader(bytes: Buffer, { maxRecords }: OfferedLimits): Offer {
  if (bytes.length <= HEADER_SIZE_BYTES)
    return malformed('corrupt', `${bytes.length} bytes are too few for a batch with a record`);
  if (bytes[FIELD.magic] !== MAGIC)
    return malformed('format', `its magic is ${bytes[FIELD.magic]}, not ${MAGIC}`);
  const sizeBytes = batchSizeAt(bytes, 0);
  if (sizeBytes !== bytes.length)
    // Fewer bytes than sent: more than one batch.
    return malformed(
      sizeBytes < bytes.length ? 'records' : 'corrupt',
      `its length says ${sizeBytes} bytes, but there are ${bytes.length}`,
    );
  if (crc32c(bytes.subarray(FIELD.attributes)) !== bytes.readUInt32BE(FIELD.crc))
    return malformed('corrupt', 'its CRC is wrong');
  const attributes = bytes.readUInt16BE(FIELD.attributes);
  if (attributes & TRANSACTIONAL) return malformed('transaction', 'it belongs to a transaction');
  if (attributes & ~(CODEC_MASK | LOG_APPEND_TIME))
    return malformed('records', `its attributes are ${attributes}`);
  if (codecAt(bytes, 0) > CODEC_MAX) return malformed('codec', `its codec ${codecAt(bytes, 0)} is unknown`);
  const count = bytes.readInt32BE(FIELD.count);
  const lastOffsetDelta = bytes.readInt32BE(FIELD.lastOffsetDelta);
  if (count < 1 || lastOffsetDelta !== count - 1)
    return malformed('records', `it counts ${count} records and its last offset delta is ${lastOffsetDelta}`);
  if (count > maxRecords) return { kind: 'too-many', count };
  const producer = producerIn(bytes);
  if (typeof producer === 'string') return malformed('records', producer);
  return { kind: 'good', count, producer };
}

/** Returns the stamp, null when there is none, or a text that says what is wrong with it. */
function producerIn(bytes: Buffer): ProducerStamp | null | string {
  const id = bytes.readBigInt64BE(FIELD.producerId);
  const epoch = bytes.readInt16BE(FIELD.producerEpoch);
  const sequence = bytes.readInt32BE(FIELD.baseSequence);
  if (id === NO_PRODUCER) return null;
  if (id < 1n) return `its producer id is ${id}`;
  if (epoch < 0) return `its producer epoch is ${epoch}`;
  if (sequence < 0) return `its base sequence is ${sequence}`;
  return { id, epoch, sequence };
}

/** Records and headers that are checked in one step. */
const STEP_ITEMS = 8192;

/** Returns `offer` if `records` has as many records from `from` on, all whole, in order and within the limits. */
function* walk(
  records: Buffer,
  from: number,
  offer: GoodOffer,
  { recordBytes }: OfferedLimits,
): Steps<Offer> {
  const parser = new RecordParser(records, from);
  let items = 0;
  for (let record = 0; record < offer.count; record += 1) {
    try {
      let headersLeft = parser.begin(record);
      for (items += 1; items + headersLeft > STEP_ITEMS; items = 0) {
        const headers = Math.min(headersLeft, STEP_ITEMS);
        parser.passHeaders(headers);
        headersLeft -= headers;
        yield;
      }
      parser.passHeaders(headersLeft);
      items += headersLeft;
      const sizeBytes = parser.end();
      if (sizeBytes > recordBytes) return { kind: 'record-too-large', record, sizeBytes };
    } catch (error) {
      if (!(error instanceof RangeError)) throw error;
      return {
        kind: 'malformed',
        fault: 'records',
        problem: `record ${record + 1}: ${error.message}`,
        record,
      };
    }
  }
  if (parser.bytesLeft !== 0) return malformed('records', `${parser.bytesLeft} bytes follow its last record`);
  if (!parser.isKeyed) return offer;
  return parser.hasValue ? { ...offer, isKeyed: true } : { ...offer, isKeyed: true, isTombstones: true };
}

/** Passes over records without creating objects. Throws RangeError for one that is malformed. */
class RecordParser {
  readonly #bytes: Buffer;
  #position: number;
  /** Of the current record: where it ends, and the size of its key, value and headers so far. */
  #end = 0;
  #sizeBytes = 0;
  /** Every record so far had a key. */
  isKeyed = true;
  /** Some record so far had a value. */
  hasValue = false;

  constructor(bytes: Buffer, from: number) {
    this.#bytes = bytes;
    this.#position = from;
  }

  get bytesLeft(): number {
    return this.#bytes.length - this.#position;
  }

  /** Passes a record up to its headers, and returns their number. */
  begin(delta: number): number {
    const length = this.#varint();
    this.#end = this.#position + length;
    this.#sizeBytes = 0;
    if (length < 1 || this.#end > this.#bytes.length) throw new RangeError('it is longer than the batch');
    if (this.#bytes[this.#position++] !== 0) throw new RangeError('its attributes are not 0');
    this.#skipVarlong(); // the producer's time
    if (this.#varint() !== delta) throw new RangeError(`its offset delta is not ${delta}`);
    if (this.#blob() === ABSENT) this.isKeyed = false;
    if (this.#blob() !== ABSENT) this.hasValue = true;
    const headers = this.#varint();
    if (headers < 0 || headers > length) throw new RangeError(`it counts ${headers} headers`);
    if (headers > HEADERS_PER_RECORD_MAX)
      throw new RangeError(`it has ${headers} headers; ${HEADERS_PER_RECORD_MAX} are allowed`);
    return headers;
  }

  passHeaders(count: number): void {
    for (let header = 0; header < count; header += 1) {
      const keyBytes = this.#blob();
      if (keyBytes === ABSENT) throw new RangeError('a header has no key');
      // Kafka defines it as text, and readers return it as a string.
      if (!isText(this.#bytes, this.#position - keyBytes, this.#position))
        throw new RangeError('the key of a header is not UTF-8');
      this.#blob();
    }
  }

  /** Returns the total size of the record's key, value and headers. */
  end(): number {
    if (this.#position !== this.#end) throw new RangeError('its fields do not fill it');
    return this.#sizeBytes;
  }

  /** Reads a signed number of up to 32 bits. */
  #varint(): number {
    let byte = this.#bytes[this.#position++] as number;
    if (byte < 0x80) return (byte >>> 1) ^ -(byte & 1);
    let folded = byte & 0x7f;
    for (let shift = 7; shift < 35; shift += 7) {
      byte = this.#bytes[this.#position++] as number;
      folded |= (byte & 0x7f) << shift;
      // The fifth byte has only four bits left. A 64-bit reader would see a different number if others were set.
      if (shift === 28 && byte > 0x0f) break;
      if (byte < 0x80) return (folded >>> 1) ^ -(folded & 1);
    }
    throw new RangeError('a number is longer than 32 bits');
  }

  /** Skips a length and that many bytes. Returns the length, which may be ABSENT. */
  #blob(): number {
    const length = this.#varint();
    if (length < ABSENT || this.#position + length > this.#end)
      throw new RangeError('a length points beyond the record');
    if (length > 0) {
      this.#position += length;
      this.#sizeBytes += length;
    }
    return length;
  }

  /** Skips a number of up to 64 bits, which is not needed. */
  #skipVarlong(): void {
    const end = this.#position + VARLONG_MAX_BYTES;
    while (this.#position < end) if ((this.#bytes[this.#position++] as number) < 0x80) return;
    throw new RangeError('a number is longer than 64 bits');
  }
}
