// Bounds the memory of decompression. A few bytes can expand to many megabytes, and only decompressing them shows it. So a few batches
// of the usual size are plain at a time, and one that turns out larger starts over in a queue of its own.
import { free } from '../lib/buffers.ts';
import type { WorkQueue } from '../lib/turns.ts';
import { queueOf } from '../memory/queues.ts';
import { TooLargeError } from './compression.ts';

const USUAL_MAX_BYTES = 4 * 1024 * 1024;

/** Frees what `decompress` has returned. A large result may fill only a part of its memory. */
export const freePlain = (records: Buffer): void =>
  free(records.length > USUAL_MAX_BYTES ? Buffer.from(records.buffer) : records);

export class Expansions {
  readonly #usual: WorkQueue;
  readonly #large = queueOf('expandLarge');

  constructor(queue: 'expandOffered' | 'expandStored') {
    this.#usual = queueOf(queue);
  }

  /**
   * `job` decompresses at most the bytes that it is given, and uses the result. It is called again if it fails with TooLargeError below
   * `maxBytes`. Returns a promise only if it has to wait.
   */
  run<Result>(
    maxBytes: number,
    job: (maxBytes: number, chunkBytes?: number) => Result | Promise<Result>,
  ): Result | Promise<Result> {
    const again = (error: unknown): Result | Promise<Result> => {
      if (!(error instanceof TooLargeError) || maxBytes <= USUAL_MAX_BYTES) throw error;
      // One chunk saves joining many, and takes only the memory that it fills.
      return this.#large.run(() => job(maxBytes, maxBytes));
    };
    try {
      const result = this.#usual.run(() => job(Math.min(maxBytes, USUAL_MAX_BYTES)));
      return result instanceof Promise ? result.catch(again) : result;
    } catch (error) {
      return again(error);
    }
  }
}
