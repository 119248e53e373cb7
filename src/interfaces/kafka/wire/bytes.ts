// The primitive types of Kafka's protocol, read from a request and written to a response. Requests are
// untrusted, so a ByteReader never reads beyond its end, and never allocates memory for a length that exceeds
// the remaining bytes.

const HIGH = 2 ** 32;
export const UUID_BYTES = 16;

/** The bytes are not valid in Kafka's protocol. The connection cannot continue after them. */
export class MalformedMessage extends Error {
  override readonly name = 'MalformedMessage';
}

/** The message may be valid, but it has more elements than are decoded. */
export class TooManyElements extends MalformedMessage {}

export const viewOf = (bytes: Buffer): DataView => new DataView(bytes.buffer, bytes.byteOffset, bytes.length);

export class ByteReader {
  readonly #bytes: Buffer;
  #position = 0;

  constructor(bytes: Buffer) {
    this.#bytes = bytes;
  }

  get bytesLeft(): number {
    return this.#bytes.length - this.#position;
  }

  get position(): number {
    return this.#position;
  }

  skip(length: number): void {
    if (length < 0) throw new MalformedMessage(`a length of ${length}`);
    this.#advance(length);
  }

  int8(): number {
    return this.#bytes.readInt8(this.#advance(1));
  }

  int16(): number {
    return this.#bytes.readInt16BE(this.#advance(2));
  }

  uint16(): number {
    return this.#bytes.readUInt16BE(this.#advance(2));
  }

  int32(): number {
    return this.#bytes.readInt32BE(this.#advance(4));
  }

  /** Exact up to 2^53. */
  int64(): number {
    const at = this.#advance(8);
    return this.#bytes.readInt32BE(at) * HIGH + this.#bytes.readUInt32BE(at + 4);
  }

  bigint64(): bigint {
    return this.#bytes.readBigInt64BE(this.#advance(8));
  }

  uuid(): string {
    return this.text(UUID_BYTES, 'base64url');
  }

  text(length: number, encoding: BufferEncoding): string {
    const at = this.#advance(length);
    return this.#bytes.toString(encoding, at, at + length);
  }

  /** Up to 32 bits: seven per byte, lowest first. */
  unsignedVarint(): number {
    const first = this.#bytes[this.#advance(1)] as number;
    if (first < 0x80) return first;
    let value = first & 0x7f;
    for (let shift = 7; shift <= 28; shift += 7) {
      const byte = this.#bytes[this.#advance(1)] as number;
      value += (byte & 0x7f) * 2 ** shift;
      if (byte < 0x80) return value;
    }
    throw new MalformedMessage('a number is longer than 32 bits');
  }

  /** A view of the next bytes. */
  take(length: number): Buffer {
    const at = this.#advance(length);
    return this.#bytes.subarray(at, at + length);
  }

  /** Returns the position of the next `length` bytes, after checking that they are there. */
  #advance(length: number): number {
    const at = this.#position;
    if (length > this.bytesLeft)
      throw new MalformedMessage(`${length} bytes are announced, but ${this.bytesLeft} follow`);
    this.#position = at + length;
    return at;
  }
}

/** Each chunk has twice the size of the one before, because each costs a write. */
const CHUNK_BYTES = 512;
const CHUNK_MAX_BYTES = 32 * 1024;
/** Below this size, copying a buffer costs less than passing it on as a chunk. */
const MIN_VIEW_BYTES = 128;

/** Collects chunks for a vectored write. Large buffers are passed on without a copy. */
export class ByteWriter {
  readonly #chunks: Buffer[] = [];
  #chunk = Buffer.allocUnsafe(CHUNK_BYTES);
  /** Of `#chunk`, once `copy` has needed it. */
  #view: DataView | null = null;
  #start = 0;
  #position = 0;
  #finishedBytes = 0;

  get sizeBytes(): number {
    return this.#finishedBytes + this.#position - this.#start;
  }

  /** Everything written, in order. */
  chunks(): Buffer[] {
    this.#finishChunk();
    return this.#chunks;
  }

  int8(value: number): void {
    const at = this.#reserve(1);
    this.#chunk.writeInt8(value, at);
  }

  int16(value: number): void {
    const at = this.#reserve(2);
    this.#chunk.writeInt16BE(value, at);
  }

  uint16(value: number): void {
    const at = this.#reserve(2);
    this.#chunk.writeUInt16BE(value, at);
  }

  int32(value: number): void {
    const at = this.#reserve(4);
    this.#chunk.writeInt32BE(value, at);
  }

  int64(value: number): void {
    const at = this.#reserve(8);
    const high = Math.floor(value / HIGH);
    this.#chunk.writeInt32BE(high, at);
    this.#chunk.writeUInt32BE(value - high * HIGH, at + 4);
  }

  bigint64(value: bigint): void {
    const at = this.#reserve(8);
    this.#chunk.writeBigInt64BE(value, at);
  }

  uuid(value: string): void {
    const at = this.#reserve(UUID_BYTES);
    const length = this.#chunk.write(value, at, UUID_BYTES, 'base64url');
    // The chunk is reused memory, and a shorter text would leave old bytes at its end.
    if (length < UUID_BYTES) this.#chunk.fill(0, at + length, at + UUID_BYTES);
  }

  unsignedVarint(value: number): void {
    let left = value;
    for (; left >= 0x80; left = Math.floor(left / 0x80)) this.#byte((left % 0x80) | 0x80);
    this.#byte(left);
  }

  append(chunks: readonly Buffer[]): void {
    for (const bytes of chunks) {
      if (bytes.length < MIN_VIEW_BYTES) {
        const at = this.#reserve(bytes.length);
        bytes.copy(this.#chunk, at);
      } else {
        this.#finishChunk();
        this.#chunks.push(bytes);
        this.#finishedBytes += bytes.length;
      }
    }
  }

  /** As `append` for a range. For a few bytes, a loop costs less than a view and a call into Node. */
  copy(from: DataView, start: number, end: number): void {
    if (end - start > CHUNK_BYTES) {
      this.append([Buffer.from(new Uint8Array(from.buffer, from.byteOffset + start, end - start))]);
      return;
    }
    const shift = this.#reserve(end - start) - start;
    this.#view ??= viewOf(this.#chunk);
    const to = this.#view;
    let at = start;
    for (; at + 4 <= end; at += 4) to.setInt32(at + shift, from.getInt32(at, true), true);
    for (; at < end; at += 1) to.setUint8(at + shift, from.getUint8(at));
  }

  #byte(value: number): void {
    const at = this.#reserve(1);
    this.#chunk[at] = value;
  }

  /** Returns where the next `length` bytes go in the current chunk, which may be a new one. */
  #reserve(length: number): number {
    if (this.#position + length > this.#chunk.length) {
      this.#finishChunk();
      this.#chunk = Buffer.allocUnsafe(Math.min(2 * this.#chunk.length, CHUNK_MAX_BYTES));
      this.#view = null;
      this.#start = 0;
      this.#position = 0;
    }
    const at = this.#position;
    this.#position += length;
    return at;
  }

  #finishChunk(): void {
    if (this.#position === this.#start) return;
    this.#chunks.push(this.#chunk.subarray(this.#start, this.#position));
    this.#finishedBytes += this.#position - this.#start;
    this.#start = this.#position;
  }
}

/** Stands for an array in a response that is encoded in steps. */
export class EncodedArray {
  readonly length: number;
  readonly chunks: readonly Buffer[];

  constructor(length: number, chunks: readonly Buffer[]) {
    this.length = length;
    this.chunks = chunks;
  }
}
