// XXH32 with the seed 0, the checksum of LZ4's frames: https://github.com/Cyan4973/xxHash/blob/dev/doc/xxhash_spec.md
import type { Steps } from '../lib/turns.ts';

const PRIME_1 = 0x9e3779b1;
const PRIME_2 = 0x85ebca77;
const PRIME_3 = 0xc2b2ae3d;
const PRIME_4 = 0x27d4eb2f;
const PRIME_5 = 0x165667b1;
const STRIPE_BYTES = 16;
const STEP_BYTES = 256 * 1024;

const rotated = (value: number, bits: number): number => (value << bits) | (value >>> (32 - bits));

export function* xxh32(bytes: Buffer): Steps<number> {
  const striped = bytes.length - (bytes.length % STRIPE_BYTES);
  let hash = PRIME_5;
  if (striped > 0) {
    const lanes = Int32Array.of(PRIME_1 + PRIME_2, PRIME_2, 0, -PRIME_1);
    for (let from = 0; from < striped; from += STEP_BYTES) {
      if (from > 0) yield;
      addStripes(
        lanes,
        new DataView(bytes.buffer, bytes.byteOffset + from, Math.min(STEP_BYTES, striped - from)),
      );
    }
    hash = [1, 7, 12, 18].reduce((sum, bits, lane) => sum + rotated(lanes[lane] as number, bits), 0);
  }
  hash += bytes.length;
  let at = striped;
  for (; at + 4 <= bytes.length; at += 4)
    hash = Math.imul(rotated(hash + Math.imul(bytes.readInt32LE(at), PRIME_3), 17), PRIME_4);
  for (; at < bytes.length; at += 1)
    hash = Math.imul(rotated(hash + Math.imul(bytes[at] as number, PRIME_5), 11), PRIME_1);
  hash = Math.imul(hash ^ (hash >>> 15), PRIME_2);
  hash = Math.imul(hash ^ (hash >>> 13), PRIME_3);
  return (hash ^ (hash >>> 16)) >>> 0;
}

function addStripes(lanes: Int32Array, stripes: DataView): void {
  for (let at = 0; at < stripes.byteLength; at += 4) {
    const lane = (at >> 2) & 3;
    const sum = ((lanes[lane] as number) + Math.imul(stripes.getInt32(at, true), PRIME_2)) | 0;
    lanes[lane] = Math.imul(rotated(sum, 13), PRIME_1);
  }
}
