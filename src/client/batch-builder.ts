// Encodes records into a record batch as the caller hands them over. Each batch is encoded only once: loggers store, replicate and
// serve the same bytes (docs/internals/on-disk-format.md). The header holds the producer's epoch and sequence, which are known only
// when the batch is sent, so it is written last.

import {
  ABSENT,
  CREATE_TIME_MAX_MS,
  HEADER_SIZE_BYTES,
  type ProducerStamp,
  VarintReader,
  varintSize,
  varlongSize,
  writeHeader,
  writeVarint,
  writeVarlong,
} from '../common/batch/index.ts';
import type { TextOrBytes } from '../common/lib/text.ts';

type Headers = readonly { readonly key: string; readonly value: TextOrBytes | null }[];

/**
 * A record to send, such as one that was read. Strings are encoded as UTF-8; one with a lone surrogate is rejected, since UTF-8 cannot
 * encode it.
 */
export interface RecordToSend {
  readonly key?: TextOrBytes | null;
  /** Null for a record without a value. */
  readonly value: TextOrBytes | null;
  readonly headers?: Headers;
  /** When it happened, in milliseconds since 1970. A topic with CreateTime keeps it. If only some records of a `send` have one, the others get the present time. */
  readonly createTimeMs?: number | undefined;
}

export type Sendable = string | Uint8Array | RecordToSend;

const FIRST_SIZE_BYTES = 4096;
/** Upper bound for a record without its key, value and headers: four varints, the attributes and the time. */
const OVERHEAD_BYTES_MAX = 4 * 5 + 1 + 8;
const NO_HEADERS: Headers = [];

/** The records of one `send`, located in the builder's memory. */
export interface Span {
  readonly from: number;
  readonly count: number;
}

const hasTime = (record: Sendable): boolean => (record as RecordToSend | null)?.createTimeMs !== undefined;
const haveTimes = (records: Sendable | readonly Sendable[]): boolean =>
  Array.isArray(records) ? records.some(hasTime) : hasTime(records as Sendable);

export class BatchBuilder {
  #bytes: Buffer;
  #size: number = HEADER_SIZE_BYTES;
  #count = 0;
  /** That of the first record. All records of a batch have a time, or none has. */
  #createTimeMs: number | undefined;

  /** `bytes` is the initial memory. Its contents are overwritten. */
  constructor(bytes: Buffer = Buffer.allocUnsafeSlow(FIRST_SIZE_BYTES)) {
    this.#bytes = bytes;
  }

  get count(): number {
    return this.#count;
  }

  /** Size of the batch so far, including its header. */
  get sizeBytes(): number {
    return this.#size;
  }

  /** The memory behind the batch. It may be reused once the batch is no longer read. */
  get memory(): Buffer {
    return this.#bytes;
  }

  /** False if these records need another batch. */
  accepts(records: Sendable | readonly Sendable[]): boolean {
    return this.#count === 0 || haveTimes(records) === (this.#createTimeMs !== undefined);
  }

  /** Adds all of the records or none, and returns their number. Throws TypeError for invalid records and for lone surrogates. */
  add(records: Sendable | readonly Sendable[]): number {
    const from = this.#size;
    const before = this.#count;
    const nowMs = haveTimes(records) ? Date.now() : undefined;
    try {
      if (!Array.isArray(records)) this.#addOne(records as Sendable, nowMs);
      else for (const record of records as readonly Sendable[]) this.#addOne(record, nowMs);
      if (this.#count === before) throw new TypeError('no record to send');
    } catch (error) {
      this.#size = from;
      this.#count = before;
      throw error;
    }
    return this.#count - before;
  }

  /** Removes the last `send`. */
  undo({ from, count }: Span): void {
    this.#size = from;
    this.#count -= count;
  }

  #addOne(given: Sendable, nowMs: number | undefined): void {
    if (typeof given === 'string' || given instanceof Uint8Array) this.#write(null, given, NO_HEADERS, nowMs);
    else {
      const { key = null, value, headers = NO_HEADERS, createTimeMs = nowMs } = given as RecordToSend;
      this.#write(key, value, headers, createTimeMs);
    }
  }

  #deltaOf(createTimeMs: number | undefined): number {
    if (this.#count === 0) this.#createTimeMs = createTimeMs;
    if (createTimeMs === undefined) return 0;
    if (!Number.isInteger(createTimeMs) || createTimeMs < 0 || createTimeMs > CREATE_TIME_MAX_MS)
      throw new TypeError(
        `createTimeMs is ${createTimeMs}: expected a whole number of milliseconds since 1970`,
      );
    return createTimeMs - (this.#createTimeMs as number);
  }

  #write(key: TextOrBytes | null, value: TextOrBytes | null, headers: Headers, createTimeMs?: number): void {
    const deltaMs = this.#deltaOf(createTimeMs);
    const keyBytes = lengthOf(key, 'key');
    const valueBytes = lengthOf(value, 'value');
    const headersBytes = headers.length === 0 ? 1 : sizeOfHeaders(headers);
    this.#reserve(OVERHEAD_BYTES_MAX + Math.max(0, keyBytes) + Math.max(0, valueBytes) + headersBytes);
    const bytes = this.#bytes;
    const delta = this.#count;
    const body =
      1 +
      varlongSize(deltaMs) +
      varintSize(delta) +
      varintSize(keyBytes) +
      Math.max(0, keyBytes) +
      varintSize(valueBytes) +
      Math.max(0, valueBytes) +
      headersBytes;
    let at = writeVarint(bytes, body, this.#size);
    bytes[at] = 0;
    at = writeVarint(bytes, delta, writeVarlong(bytes, deltaMs, at + 1));
    at = put(bytes, key, keyBytes, at);
    at = put(bytes, value, valueBytes, at);
    at = writeVarint(bytes, headers.length, at);
    for (const header of headers) {
      at = put(bytes, header.key, Buffer.byteLength(header.key), at);
      at = put(bytes, header.value, lengthOf(header.value, 'value of a header'), at);
    }
    this.#size = at;
    this.#count = delta + 1;
  }

  #reserve(more: number): void {
    const needed = this.#size + more;
    if (needed <= this.#bytes.length) return;
    const grown = Buffer.allocUnsafeSlow(Math.max(needed, this.#bytes.length * 2));
    this.#bytes.copy(grown, 0, 0, this.#size);
    this.#bytes = grown;
  }

  /** Copies the records of one `send` from another builder, always the same one, with new offset deltas. Returns the position of the first one. */
  copy(source: BatchBuilder, { from: position, count }: Span): number {
    const from = this.#size;
    this.#createTimeMs = source.#createTimeMs;
    const reader = new VarintReader(source.#bytes, position, source.#size);
    for (let copied = 0; copied < count; copied += 1) {
      const bodyBytes = reader.next();
      const end = reader.position + bodyBytes;
      reader.byte(); // the attributes
      const deltaMs = reader.next();
      reader.next(); // the old offset delta
      const rest = source.#bytes.subarray(reader.position, end);
      reader.skip(rest.length);
      this.#writeCopied(rest, deltaMs);
    }
    return from;
  }

  #writeCopied(rest: Buffer, deltaMs: number): void {
    this.#reserve(OVERHEAD_BYTES_MAX + rest.length);
    const bytes = this.#bytes;
    let at = writeVarint(bytes, 1 + varlongSize(deltaMs) + varintSize(this.#count) + rest.length, this.#size);
    bytes[at] = 0;
    at = writeVarint(bytes, this.#count, writeVarlong(bytes, deltaMs, at + 1));
    rest.copy(bytes, at);
    this.#size = at + rest.length;
    this.#count += 1;
  }

  /** Writes the header with this stamp. Returns a view of the builder's memory. */
  seal({ id, epoch, sequence }: ProducerStamp): Buffer {
    const batch = this.#bytes.subarray(0, this.#size);
    writeHeader(batch, this.#count, {
      timestampMs: 0,
      producer: { id, epoch, sequence },
      createTimeMs: this.#createTimeMs,
    });
    return batch;
  }
}

function sizeOfHeaders(headers: Headers): number {
  let size = varintSize(headers.length);
  for (const { key, value } of headers) {
    if (typeof key !== 'string') throw new TypeError('the key of a header is not a string');
    for (const length of [lengthOf(key, 'key of a header'), lengthOf(value, 'value of a header')])
      size += varintSize(length) + Math.max(0, length);
  }
  return size;
}

function lengthOf(given: TextOrBytes | null, what: string): number {
  if (given === null) return ABSENT;
  if (typeof given === 'string') {
    if (!given.isWellFormed()) throw new TypeError(`the ${what} holds half of a surrogate pair`);
    return Buffer.byteLength(given);
  }
  if (!(given instanceof Uint8Array))
    throw new TypeError(
      `the ${what} is neither a string nor bytes: convert it, for example with JSON.stringify`,
    );
  return given.length;
}

/** Writes the length and the bytes. Returns the position after them. */
function put(bytes: Buffer, given: TextOrBytes | null, length: number, position: number): number {
  const at = writeVarint(bytes, length, position);
  if (given === null) return at;
  if (typeof given === 'string') bytes.write(given, at, length, 'utf8');
  else bytes.set(given, at);
  return at + length;
}
