// Bytes with a view that reads four at a time. Indexing spends most of its time in loops over bytes, and these take a third as long so.

export class ByteView {
  readonly bytes: Buffer;
  readonly view: DataView;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
    this.view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
  }
}

/** Whether both have the same `size` bytes from these positions on. */
export function areSame(
  one: DataView,
  oneAt: number,
  other: DataView,
  otherAt: number,
  size: number,
): boolean {
  let at = 0;
  for (; at + 4 <= size; at += 4)
    if (one.getInt32(oneAt + at, true) !== other.getInt32(otherAt + at, true)) return false;
  for (; at < size; at += 1) if (one.getUint8(oneAt + at) !== other.getUint8(otherAt + at)) return false;
  return true;
}

const GOLDEN = 0x9e3779b1;

/** It has 30 bits, which V8 keeps unboxed. */
export function hashOf(view: DataView, from: number, to: number): number {
  let hash = to - from;
  let at = from;
  for (; at + 4 <= to; at += 4) hash = Math.imul(hash ^ (hash >>> 15) ^ view.getInt32(at, true), GOLDEN);
  for (; at < to; at += 1) hash = Math.imul(hash ^ (hash >>> 15) ^ view.getUint8(at), GOLDEN);
  hash = Math.imul(hash ^ (hash >>> 15), GOLDEN);
  return (hash ^ (hash >>> 15)) & 0x3fffffff;
}
