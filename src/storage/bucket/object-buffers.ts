// Reuses the buffers of large objects. The allocator takes each of these from the kernel, at a page fault for every 4 KiB, and only a
// full garbage collection returns one that has waited for its upload.
import { free } from '../../common/lib/buffers.ts';

/** The allocator reuses smaller ones itself. */
const REUSED_MIN_BYTES = 2 * 1024 * 1024;
/** A partition's usual object fits. */
const REUSED_BYTES = 10 * 1024 * 1024;

/** Weak, so that a logger which no longer uploads gets the memory back. There are never more than were in use at once. */
const spare: WeakRef<ArrayBufferLike>[] = [];

/** Its content is undefined. */
export function takeBuffer(sizeBytes: number): Buffer {
  if (sizeBytes < REUSED_MIN_BYTES || sizeBytes > REUSED_BYTES) return Buffer.allocUnsafe(sizeBytes);
  let memory: ArrayBufferLike | undefined;
  while (memory === undefined && spare.length > 0) memory = spare.pop()?.deref();
  return Buffer.from(memory ?? Buffer.allocUnsafeSlow(REUSED_BYTES).buffer, 0, sizeBytes);
}

/** Takes any view of what `takeBuffer` has returned. Nobody may use it afterwards. */
export function giveBack({ buffer }: Buffer): void {
  if (buffer.byteLength === REUSED_BYTES) spare.push(new WeakRef(buffer));
  else if (buffer.byteLength > REUSED_BYTES) free(Buffer.from(buffer));
}
