import type { Writable } from 'node:stream';
import { isMarkedAsUntransferable } from 'node:worker_threads';
import type { Steps } from './turns.ts';

/** Smaller buffers die young, and V8 frees them soon enough. */
const FREED_MIN_BYTES = 16 * 1024;

/**
 * Frees a buffer now, unless it is small or a part of a larger one. It is empty afterwards, and so are all views of it. A buffer that has
 * waited in memory is otherwise freed by a full garbage collection, which begins only when as much again has become garbage.
 */
export function free(bytes: Buffer): void {
  // Reading `buffer` is a slow call into V8.
  if (bytes.length < FREED_MIN_BYTES) return;
  if (bytes.length === bytes.buffer.byteLength) (bytes.buffer as ArrayBuffer).transfer(0);
}

/** The same with the unused rest of its memory, unless that is Node's pool. No other buffer may share it. */
export function freeWithRest(bytes: Buffer): void {
  if (bytes.length < FREED_MIN_BYTES) return;
  const { buffer } = bytes;
  // Node marks its pool, whose size may differ from `Buffer.poolSize`.
  if (!isMarkedAsUntransferable(buffer)) free(Buffer.from(buffer));
}

/** For small buffers that wait in memory. Each would keep 64 KiB of Node's pool, of which other work has used the rest. */
export const unpooled = (bytes: Buffer): Buffer =>
  bytes.length === bytes.buffer.byteLength ? bytes : Buffer.from(new Uint8Array(bytes).buffer);

const SLAB_BYTES = 4 * FREED_MIN_BYTES;

/** Holds copies that wait in memory and are freed together. Small ones share an allocation, which costs far more than a copy. */
export class Arena {
  readonly #allocations: Buffer[] = [];
  #slab: Buffer | null = null;
  #usedBytes = 0;

  /** Memory with any content. */
  take(sizeBytes: number): Buffer {
    return sizeBytes >= FREED_MIN_BYTES ? this.#allocate(sizeBytes) : this.#slice(sizeBytes);
  }

  copyOf(bytes: Buffer): Buffer {
    const copy = this.take(bytes.length);
    copy.set(bytes);
    return copy;
  }

  /** All copies are empty afterwards. */
  free(): void {
    this.#allocations.splice(0).forEach(free);
    this.#slab = null;
  }

  #slice(sizeBytes: number): Buffer {
    if (this.#slab === null || this.#usedBytes + sizeBytes > SLAB_BYTES) {
      this.#slab = this.#allocate(SLAB_BYTES);
      this.#usedBytes = 0;
    }
    this.#usedBytes += sizeBytes;
    return this.#slab.subarray(this.#usedBytes - sizeBytes, this.#usedBytes);
  }

  #allocate(sizeBytes: number): Buffer {
    const allocation = Buffer.allocUnsafeSlow(sizeBytes);
    this.#allocations.push(allocation);
    return allocation;
  }
}

// A large buffer is promoted almost at once, and several become garbage during each full collection. So its last user frees it.
// That user cannot know whether others share it, as they do the log's recent batches: only its maker can.

/** Below the 1 MiB that Kafka's consumers fetch at a time. */
const RELEASED_MIN_BYTES = 512 * 1024;
const unshared = new WeakSet<ArrayBufferLike>();

/** Allows `release` for a new buffer. Whoever gets it must pass it to one user only, or as a copy. */
export function releasable(bytes: Buffer): Buffer {
  if (bytes.length >= RELEASED_MIN_BYTES) unshared.add(bytes.buffer);
  return bytes;
}

/** Undoes `releasable`, for bytes that get several users after all. */
export const share = ({ buffer }: Buffer): void => void unshared.delete(buffer);

export const isReleasable = ({ buffer }: Buffer): boolean => unshared.has(buffer);

/** Frees the large buffer that `view` is a part of, if it is `releasable`. All its views are empty afterwards. */
export function release({ buffer }: Buffer): void {
  if (unshared.delete(buffer)) (buffer as ArrayBuffer).transfer(0);
}

/** Writes the parts, and releases them once all are sent: several may be views of one buffer. Returns their size. */
export function writeAndRelease(socket: Pick<Writable, 'write'>, parts: readonly Buffer[]): number {
  const last = parts.some(isReleasable) ? parts.findLastIndex(({ length }) => length > 0) : -1;
  let sizeBytes = 0;
  for (let at = 0; at < parts.length; at += 1) {
    const part = parts[at] as Buffer;
    sizeBytes += part.length;
    if (at === last) socket.write(part, (error) => error || parts.forEach(release));
    else if (part.length > 0) socket.write(part);
  }
  return sizeBytes;
}

/** Above this size, a copy into new memory must be made in steps: its page faults take up to 3 ms for each MiB. */
export const COPIED_AT_ONCE_MAX_BYTES = 4 * 1024 * 1024;
const COPY_STEP_BYTES = 256 * 1024;

/** As `Buffer.concat`. */
export function* concatInSteps(parts: readonly Buffer[]): Steps<Buffer> {
  const whole = Buffer.allocUnsafe(parts.reduce((sum, { length }) => sum + length, 0));
  let end = 0;
  for (const part of parts)
    for (let at = 0; at < part.length; at += COPY_STEP_BYTES) {
      end += part.copy(whole, end, at, at + COPY_STEP_BYTES);
      yield;
    }
  return whole;
}
