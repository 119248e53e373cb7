// What snappy and LZ4 share: both are blocks of literals and repetitions.
import type { Steps } from '../lib/turns.ts';

/** A block may have megabytes. A step decodes about this many of its compressed bytes. */
export const STEP_BYTES = 64 * 1024;

/** How far a block is decoded: in its compressed bytes, and in the plain ones. */
export interface Progress {
  position: number;
  at: number;
}

export interface Block {
  /** Finds its plain size. */
  readonly size: () => Steps<number>;
  /** Writes it to the beginning of `rest`, and returns its plain size. */
  readonly decode: (rest: Buffer) => Steps<number>;
}

/** A step whose result is at hand. */
export function* step(result: number): Steps<number> {
  yield;
  return result;
}

/** Below this length a loop is faster than a call. */
const CALL_MIN_BYTES = 16;

export function copyLiteral(source: Buffer, from: number, plain: Buffer, at: number, length: number): void {
  if (from + length > source.length || at + length > plain.length)
    throw new RangeError('a literal is longer than the rest');
  if (length >= CALL_MIN_BYTES) source.copy(plain, at, from, from + length);
  else for (let index = 0; index < length; index += 1) plain[at + index] = source[from + index] as number;
}

/** Repeats `length` bytes that begin `distance` before `at`. They may overlap with those that are written. */
export function copyMatch(plain: Buffer, at: number, distance: number, length: number): void {
  if (distance < 1 || distance > at || at + length > plain.length)
    throw new RangeError('a repetition points beyond the plain bytes');
  if (length >= CALL_MIN_BYTES && distance >= length) {
    plain.copyWithin(at, at - distance, at - distance + length);
  } else {
    const end = at + length;
    for (let index = at; index < end; index += 1) plain[index] = plain[index - distance] as number;
  }
}

/** Reads one to four bytes, the lowest first. */
export function littleEndian(bytes: Buffer, at: number, count: number): number {
  if (at + count > bytes.length) throw new RangeError('the compressed bytes are cut off');
  let value = bytes[at] as number;
  if (count > 1) value += (bytes[at + 1] as number) * 2 ** 8;
  if (count > 2) value += (bytes[at + 2] as number) * 2 ** 16;
  if (count > 3) value += (bytes[at + 3] as number) * 2 ** 24;
  return value;
}

export function slice(bytes: Buffer, from: number, end: number): Buffer {
  if (end > bytes.length) throw new RangeError('the compressed bytes are cut off');
  return bytes.subarray(from, end);
}
