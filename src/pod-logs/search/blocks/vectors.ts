// The loops over all rows of a block. V8 checks each access to a typed array, so these take several rows with one. Lengths are read before
// a loop: once a thread has freed a buffer, each read of one is a call.

/** A view costs more than a loop over fewer bytes. */
const VIEWED_BYTES_MIN = 256;
const NO_WORDS = new Int32Array(0);

/** Its whole words of 32 bits, or none. On x64 and arm64, the first element is in the low bits. */
const wordsOf = (array: Uint8Array | Uint16Array): Int32Array =>
  array.byteLength < VIEWED_BYTES_MIN || array.byteOffset % 4 !== 0
    ? NO_WORDS
    : new Int32Array(array.buffer, array.byteOffset, array.byteLength >>> 2);

export function mapped(codes: Uint16Array, map: Uint16Array): Uint16Array {
  const { length } = codes;
  const result = new Uint16Array(length);
  const pairs = wordsOf(codes);
  const results = wordsOf(result);
  const count = pairs.length;
  for (let at = 0; at < count; at += 1) {
    const pair = pairs[at] as number;
    results[at] = (map[pair & 0xffff] as number) | ((map[pair >>> 16] as number) << 16);
  }
  for (let row = 2 * count; row < length; row += 1) result[row] = map[codes[row] as number] as number;
  return result;
}

/** Sets in each byte of `target` the bits that `table` has for the code of that row. */
export function addMapped(target: Uint8Array, codes: Uint16Array, table: Uint8Array): void {
  const fours = wordsOf(target);
  const pairs = wordsOf(codes);
  const count = Math.min(fours.length, pairs.length >>> 1);
  for (let at = 0; at < count; at += 1) {
    const first = pairs[2 * at] as number;
    const second = pairs[2 * at + 1] as number;
    (fours[at] as number) |=
      (table[first & 0xffff] as number) |
      ((table[first >>> 16] as number) << 8) |
      ((table[second & 0xffff] as number) << 16) |
      ((table[second >>> 16] as number) << 24);
  }
  for (let row = 4 * count, { length } = codes; row < length; row += 1)
    (target[row] as number) |= table[codes[row] as number] as number;
}

export function interleaved(low: Uint8Array, high: Uint8Array): Uint16Array {
  const { length } = low;
  const codes = new Uint16Array(length);
  const lows = wordsOf(low);
  const highs = wordsOf(high);
  const pairs = wordsOf(codes);
  const count = Math.min(lows.length, highs.length);
  for (let at = 0; at < count; at += 1) {
    const lower = lows[at] as number;
    const higher = highs[at] as number;
    const even = (lower & 0x00ff00ff) | ((higher & 0x00ff00ff) << 8);
    const odd = ((lower >>> 8) & 0x00ff00ff) | (higher & ~0x00ff00ff);
    pairs[2 * at] = (even & 0xffff) | (odd << 16);
    pairs[2 * at + 1] = (even >>> 16) | (odd & ~0xffff);
  }
  for (let row = 4 * count; row < length; row += 1)
    codes[row] = (low[row] as number) | ((high[row] as number) << 8);
  return codes;
}

/** By `memchr`, which is thirty times as fast as the method of typed arrays. */
export const has = (bytes: Uint8Array, byte: number): boolean =>
  Buffer.prototype.indexOf.call(bytes, byte) >= 0;

const ZEROS = Buffer.alloc(2 ** 16);

/** For one byte for each row or code. */
export const isZero = (bytes: Uint8Array): boolean =>
  ZEROS.compare(bytes, 0, bytes.length, 0, bytes.length) === 0;

/** The rows that have this byte, which is not 0. Null if they are more than `most`. */
export function rowsWith(bytes: Uint8Array, byte: number, most: number): Uint16Array | null {
  const rows = new Uint16Array(most);
  const fours = wordsOf(bytes);
  const whole = fours.length;
  const length = bytes.length;
  let count = 0;
  for (let at = 0; 4 * at < length; at += 1) {
    if (at < whole && fours[at] === 0) continue;
    for (let row = 4 * at, end = Math.min(length, row + 4); row < end; row += 1) {
      if (bytes[row] !== byte) continue;
      if (count === most) return null;
      rows[count++] = row;
    }
  }
  return rows.subarray(0, count);
}
