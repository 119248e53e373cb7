// The functions of node:zlib that make a stream, in a form that lets a worker thread be terminated at any time.
// Node.js 26.0 (but not 26.15) aborts the whole process ("close before init") if a thread is terminated between the creation of a stream's
// native handle and its initialization. So a thread marks these calls in shared memory, and `terminate` waits for the end of the current one.
import type { Transform } from 'node:stream';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Worker } from 'node:worker_threads';
import * as zlib from 'node:zlib';

/** Shared by one worker thread and its parent. */
export type ZlibGuard = Int32Array<SharedArrayBuffer>;

/** The flags of a guard. Each side sets its own flag before it reads the other, so at least one sees both. */
const IS_IN_CALL = 0;
const IS_ENDING = 1;
const POLL_MS = 1;

export const createZlibGuard = (): ZlibGuard =>
  new Int32Array(new SharedArrayBuffer(2 * Int32Array.BYTES_PER_ELEMENT));

let ownGuard: ZlibGuard | null = null;

/** For the worker thread, before its first use of zlib. */
export function useZlibGuard(guard: ZlibGuard): void {
  ownGuard = guard;
}

/** For the parent. It waits for at most one guarded call, which is short. */
export async function terminate(worker: Worker, guard: ZlibGuard): Promise<void> {
  Atomics.store(guard, IS_ENDING, 1);
  // A thread that has reached its heap limit ends with the flag set.
  while (Atomics.load(guard, IS_IN_CALL) === 1 && worker.threadId !== -1) await sleep(POLL_MS);
  await worker.terminate();
}

function guarded<Call extends (...parameters: never[]) => unknown>(call: Call): Call {
  return ((...parameters) => {
    const guard = ownGuard;
    if (guard === null) return call(...parameters);
    Atomics.store(guard, IS_IN_CALL, 1);
    if (Atomics.load(guard, IS_ENDING) === 1) {
      Atomics.store(guard, IS_IN_CALL, 0);
      // Only the termination ends this wait.
      Atomics.wait(guard, IS_ENDING, 1);
    }
    try {
      return call(...parameters);
    } finally {
      Atomics.store(guard, IS_IN_CALL, 0);
    }
  }) as Call;
}

export const createZstdCompress = guarded(zlib.createZstdCompress);
export const createZstdDecompress = guarded(zlib.createZstdDecompress);
export const gunzip = guarded(zlib.gunzip);
export const gzip = guarded(zlib.gzip);
export const zstdCompress = guarded(zlib.zstdCompress);
export const zstdDecompress = guarded(zlib.zstdDecompress);
/** Only for results of a small, limited size, because the termination waits for the whole call. */
export const gunzipSync = guarded(zlib.gunzipSync);

/** Node keeps this method for packages that run a stream synchronously. Its own synchronous functions do the same work. */
interface Engine extends Transform {
  _processChunk(bytes: Uint8Array, flush: number): Buffer;
}

/** Guards only the creation. A thread that is terminated for its memory must not first finish a result of many megabytes. */
function synchronous(
  create: (options?: zlib.ZstdOptions) => Transform,
): (bytes: Uint8Array, options?: zlib.ZstdOptions) => Buffer {
  return (bytes, options) => {
    const engine = create(options) as Engine;
    const buffer = engine._processChunk(bytes, zlib.constants.ZSTD_e_end);
    // Node's types also ignore this option.
    return options?.info ? ({ buffer, engine } as unknown as Buffer) : buffer;
  };
}

export const zstdCompressSync = synchronous(createZstdCompress);
export const zstdDecompressSync = synchronous(createZstdDecompress);
