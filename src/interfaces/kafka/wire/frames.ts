// Splits the bytes of a connection into frames: a length in four bytes, then that many bytes. The caller sees
// the length before memory is allocated for the frame, and that memory grows with the bytes that arrive.
import { free } from '../../../common/lib/buffers.ts';
import { MalformedMessage } from './bytes.ts';

const LENGTH_BYTES = 4;
/** Length, API key and version. */
const HEAD_BYTES = 8;
/** The buffer of a frame has at most this many times the size of what has arrived. A batch of the usual size is never copied for it. */
const GROWTH_FACTOR = 32;

export interface FrameHead {
  readonly sizeBytes: number;
  /** Kafka's number of the API. */
  readonly key: number;
  readonly version: number;
}

export class FrameReader {
  /** Bytes that have arrived and belong to no frame yet. */
  readonly #input: Buffer[] = [];
  #inputBytes = 0;
  readonly #head = Buffer.alloc(HEAD_BYTES);
  /** Begins with a part of `#head`; null until the caller asks for the frame. */
  #frame: Buffer | null = null;
  /** Number of bytes received of `#head`, or of `#frame`. */
  #filled = 0;
  #droppedBytesLeft = 0;

  /** The missing part of the current frame, if the next bytes belong there. A chunk that was read into it is not copied. */
  get target(): Buffer | null {
    const frame = this.#frame;
    return frame !== null && this.#inputBytes === 0 && this.#filled < frame.length
      ? frame.subarray(this.#filled)
      : null;
  }

  push(chunk: Buffer): void {
    if (chunk.buffer === this.#frame?.buffer) {
      this.#filled += chunk.length;
      return;
    }
    this.#input.push(chunk);
    this.#inputBytes += chunk.length;
  }

  /** Bytes that wait for the caller to take the frame before them. */
  get waitingBytes(): number {
    return this.#inputBytes;
  }

  /** Call after `head`. How much of the current frame has arrived, without its length. */
  get arrivedBytes(): number {
    const filled = this.#frame === null ? HEAD_BYTES - LENGTH_BYTES : this.#filled;
    return Math.min(this.#head.readInt32BE(0), filled + this.#inputBytes);
  }

  /** Call after `head`. */
  get hasArrived(): boolean {
    return this.arrivedBytes === this.#head.readInt32BE(0);
  }

  /** Frees what has arrived of the next frames. The reader must not be used afterwards. */
  discard(): void {
    if (this.#frame !== null) free(this.#frame);
    this.#input.splice(0).forEach(free);
  }

  /** Whether a frame has begun to arrive. */
  get isWithinFrame(): boolean {
    return this.#filled > 0 || this.#inputBytes > 0;
  }

  /**
   * The start of the current frame; null while it is incomplete. Throws MalformedMessage for an invalid
   * length.
   */
  head(): FrameHead | null {
    if (this.#frame === null && !this.#fill(this.#head)) return null;
    const sizeBytes = this.#head.readInt32BE(0);
    if (sizeBytes < HEAD_BYTES - LENGTH_BYTES) throw new MalformedMessage(`a frame of ${sizeBytes} bytes`);
    return {
      sizeBytes,
      key: this.#head.readInt16BE(LENGTH_BYTES),
      version: this.#head.readInt16BE(LENGTH_BYTES + 2),
    };
  }

  /** The first bytes of the current frame, to recognize another protocol. */
  get firstBytes(): Buffer {
    return this.#head;
  }

  /**
   * Call after `head`. Returns the frame without its length, in a new buffer, and continues with the next
   * one; null while it is incomplete.
   */
  take(): Buffer | null {
    const sizeBytes = this.#head.readInt32BE(0);
    let frame = this.#frame;
    while (frame === null || (this.#fill(frame) && frame.length < sizeBytes)) {
      const grown = Buffer.allocUnsafeSlow(Math.min(sizeBytes, GROWTH_FACTOR * this.arrivedBytes));
      this.#filled = frame === null ? this.#head.copy(grown, 0, LENGTH_BYTES) : frame.copy(grown);
      frame = grown;
      this.#frame = grown;
    }
    return this.#filled === sizeBytes ? this.#finish() : null;
  }

  #finish(): Buffer | null {
    const frame = this.#frame;
    this.#frame = null;
    this.#filled = 0;
    return frame;
  }

  /** As `take`, but returns only the first `keptBytes`, once all others have arrived. */
  takeBeginning(keptBytes: number): Buffer | null {
    if (this.#frame === null) {
      this.#droppedBytesLeft = this.#head.readInt32BE(0) - keptBytes;
      this.#frame = Buffer.allocUnsafeSlow(keptBytes);
      this.#filled = this.#head.copy(this.#frame, 0, LENGTH_BYTES);
    }
    if (!this.#fill(this.#frame)) return null;
    while (this.#droppedBytesLeft > 0) {
      const chunk = this.#input[0];
      if (chunk === undefined) return null;
      const length = Math.min(chunk.length, this.#droppedBytesLeft);
      this.#droppedBytesLeft -= length;
      this.#consume(chunk, length);
    }
    return this.#finish();
  }

  #consume(first: Buffer, length: number): void {
    this.#inputBytes -= length;
    if (length === first.length) this.#input.shift();
    else this.#input[0] = first.subarray(length);
  }

  /** Moves input to `target`; true once that is full. */
  #fill(target: Buffer): boolean {
    while (this.#filled < target.length) {
      const chunk = this.#input[0];
      if (chunk === undefined) return false;
      const length = chunk.copy(target, this.#filled);
      this.#filled += length;
      this.#consume(chunk, length);
    }
    return true;
  }
}
