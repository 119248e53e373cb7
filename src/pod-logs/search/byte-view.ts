// Bytes with a view that reads four at a time. Indexing spends most of its time in loops over bytes, and these take a third as long so.

export class ByteView {
  readonly bytes: Buffer;
  readonly view: DataView;
  /** Once a thread has freed a buffer, each read of `bytes.length` is a call. */
  readonly size: number;

  constructor(bytes: Buffer) {
    this.bytes = bytes;
    this.size = bytes.length;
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
  if (size < 4) {
    for (let at = 0; at < size; at += 1)
      if (one.getUint8(oneAt + at) !== other.getUint8(otherAt + at)) return false;
    return true;
  }
  // From the end, where times and counters differ. The first four bytes may overlap the next.
  for (let at = size - 4; at > 0; at -= 4)
    if (one.getInt32(oneAt + at, true) !== other.getInt32(otherAt + at, true)) return false;
  return one.getInt32(oneAt, true) === other.getInt32(otherAt, true);
}

/** How many of `most` bytes are the same from these two positions on, in steps of four. */
export function commonBytes(view: DataView, oneAt: number, otherAt: number, most: number): number {
  let size = 0;
  while (size + 4 <= most && view.getInt32(oneAt + size, true) === view.getInt32(otherAt + size, true))
    size += 4;
  return size;
}

/** For the size of a value, this is faster than a call of Node. */
export function copy(source: DataView, from: number, target: DataView, targetAt: number, size: number): void {
  let at = 0;
  for (; at + 4 <= size; at += 4) target.setInt32(targetAt + at, source.getInt32(from + at, true), true);
  for (; at < size; at += 1) target.setUint8(targetAt + at, source.getUint8(from + at));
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
