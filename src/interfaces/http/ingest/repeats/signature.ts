// Lines are remembered as numbers, which take 8 bytes each in an array.
import { crc32 } from 'node:zlib';

export interface LineTime {
  readonly timeMs: number;
  /** Beyond the millisecond. */
  readonly nanos: number;
}

export interface TimedText extends LineTime {
  readonly value: Uint8Array;
}

const TEXTS = 2 ** 32;
/** A prime, so that a coarse clock uses all remainders. */
const TIMES = 1_048_573;

const crcOf = (text: Uint8Array, seed: number): number => (text.length === 0 ? seed : crc32(text, seed));

/**
 * A hash of 52 bits. Equal texts within seven weeks all differ in it, unless their times are equal too. `seed` is the CRC of whatever
 * else must be equal.
 */
export function signatureOf(text: Uint8Array, { timeMs, nanos }: LineTime, seed: number): number {
  const timePart = ((timeMs % TIMES) * 1e6 + nanos) % TIMES;
  const lowNanos = Math.imul(timeMs, 1e6) + nanos;
  return timePart * TEXTS + crcOf(text, (seed ^ lowNanos) >>> 0);
}

/** A line may be cut when it is stored, so only its beginning is compared. */
const ENTRY_BYTES = 256;
const NANOS_PER_MS = 1_000_000n;

/** What is compared of an entry of Loki's API. */
export const timedEntryOf = (line: Uint8Array, nanos: bigint): TimedText => ({
  value: line.subarray(0, ENTRY_BYTES),
  timeMs: Number(nanos / NANOS_PER_MS),
  nanos: Number(nanos % NANOS_PER_MS),
});
