// Writes JSON as bytes. Decoding each value, passing it to JSON.stringify and encoding it again gives the same result, but takes most of
// the time of a long read.

const ZERO = 0x30;
const QUOTE = 0x22;
const BACKSLASH = 0x5c;
/** How JSON writes each control character within a string (RFC 8259, section 7). */
const CONTROLS = Array.from({ length: 0x20 }, (_, byte) => [
  ...Buffer.from(JSON.stringify(String.fromCharCode(byte)).slice(1, -1)),
]);
/** The most that one byte of a string takes in JSON. */
export const ESCAPE_MAX_BYTES = 6;
/** A value is escaped in slices, so that room for the worst case stays small. */
const SLICE_BYTES = 1024;

const viewOf = ({ buffer, byteOffset, length }: Buffer): DataView => new DataView(buffer, byteOffset, length);

/**
 * Skips four bytes at a time while none is a control character, a quote or a backslash, and returns the position reached. See
 * `hasless` and `hasvalue` in Sean Anderson's "Bit Twiddling Hacks".
 */
function skipPlain(view: DataView, from: number, to: number): number {
  let at = from;
  for (; at <= to - 4; at += 4) {
    const word = view.getInt32(at, true);
    const found =
      (word - 0x20202020) | ((word ^ 0x22222222) - 0x01010101) | ((word ^ 0x5c5c5c5c) - 0x01010101);
    if ((found & ~word & 0x80808080) !== 0) break;
  }
  return at;
}

/** For a longer text, a call of Node is faster than a loop. */
const LOOPED_CHARS_MAX = 64;

/** Appends parts of JSON to a buffer that grows as needed. */
export class JsonWriter {
  #bytes: Buffer;
  #view: DataView;
  #end = 0;

  constructor(expectedBytes: number) {
    this.#bytes = Buffer.allocUnsafe(expectedBytes);
    this.#view = viewOf(this.#bytes);
  }

  get sizeBytes(): number {
    return this.#end;
  }

  /** Returns a copy of what is written, and begins again. */
  take(): Buffer {
    const written = Buffer.from(this.#bytes.subarray(0, this.#end));
    this.#end = 0;
    return written;
  }

  /** As `take`, with one character for each byte. */
  takeAsLatin1(): string {
    const end = this.#end;
    this.#end = 0;
    return this.#bytes.toString('latin1', 0, end);
  }

  raw(bytes: Buffer): void {
    this.#reserve(bytes.length);
    this.#bytes.set(bytes, this.#end);
    this.#end += bytes.length;
  }

  /** For a few characters. */
  ascii(text: string): void {
    this.#reserve(text.length);
    const bytes = this.#bytes;
    const end = this.#end;
    if (text.length > LOOPED_CHARS_MAX) bytes.write(text, end, 'latin1');
    else for (let at = 0; at < text.length; at += 1) bytes[end + at] = text.charCodeAt(at);
    this.#end += text.length;
  }

  /** For a number from 0 on. `String` would put each into V8's cache of number strings, where it outlives the young generation. */
  whole(value: number): void {
    let digits = 1;
    for (let limit = 10; value >= limit; limit *= 10) digits += 1;
    this.#reserve(digits);
    const bytes = this.#bytes;
    const start = this.#end;
    this.#end += digits;
    for (let at = this.#end - 1, rest = value; at >= start; at -= 1) {
      const tens = Math.floor(rest / 10);
      bytes[at] = ZERO + (rest - 10 * tens);
      rest = tens;
    }
  }

  /** Writes a part of a string. Copies the bytes as they are, and writes them again from the first one that may need an escape. */
  escaped(bytes: Buffer): void {
    const start = this.#end;
    this.raw(bytes);
    this.#end = skipPlain(this.#view, start, this.#end);
    for (let from = this.#end - start; from < bytes.length; from += SLICE_BYTES)
      this.#escape(bytes, from, Math.min(bytes.length, from + SLICE_BYTES));
  }

  /** Writes a part of a string. */
  base64(bytes: Buffer): void {
    const text = bytes.toString('base64');
    this.#reserve(text.length);
    this.#end += this.#bytes.write(text, this.#end, 'latin1');
  }

  #escape(source: Buffer, from: number, to: number): void {
    this.#reserve(ESCAPE_MAX_BYTES * (to - from));
    const target = this.#bytes;
    let end = this.#end;
    for (let at = from; at < to; at += 1) {
      const byte = source[at] as number;
      if (byte >= 0x20) {
        if (byte === QUOTE || byte === BACKSLASH) target[end++] = BACKSLASH;
        target[end++] = byte;
      } else for (const part of CONTROLS[byte] as number[]) target[end++] = part;
    }
    this.#end = end;
  }

  #reserve(sizeBytes: number): void {
    if (this.#end + sizeBytes <= this.#bytes.length) return;
    this.#bytes = Buffer.concat(
      [this.#bytes.subarray(0, this.#end)],
      Math.ceil(1.5 * (this.#end + sizeBytes)),
    );
    this.#view = viewOf(this.#bytes);
  }
}
