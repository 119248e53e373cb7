// Calls a function at evenly spaced times. Node's timers count whole milliseconds and fire up to two late, which is longer than an append
// takes. A thread that sleeps and then sends a message is about 0.1 ms late.
import { Worker } from 'node:worker_threads';

export interface Pace {
  readonly count: number;
  readonly ratePerSecond: number;
}

/** Messages of pacer-thread.ts: the start of the count, then how many calls are due by now. */
export type PacerMessage = { readonly startNs: bigint } | { readonly due: number };

/**
 * Calls `due` `count` times with the time at which the call was due, in ms of `performance.now()`. A call is never early; late ones are made
 * up in one turn. Resolves after the last call. Rejects with an error that `due` throws, or with the signal's reason.
 */
export async function paced(pace: Pace, due: (dueMs: number) => void, signal?: AbortSignal): Promise<void> {
  signal?.throwIfAborted();
  if (pace.count === 0) return;
  const { promise, resolve, reject } = Promise.withResolvers<void>();
  const file = import.meta.url.endsWith('.ts')
    ? new URL('./pacer-thread.ts', import.meta.url)
    : new URL('../load/pacer-thread.js', import.meta.url);
  const worker = new Worker(file, { workerData: pace, name: 'pacer' });
  let startMs = 0;
  let called = 0;
  const take = (message: PacerMessage): void => {
    if ('startNs' in message) {
      startMs = performance.now() + Number(message.startNs - process.hrtime.bigint()) / 1e6;
      return;
    }
    try {
      for (; called < message.due && signal?.aborted !== true; called += 1)
        due(startMs + (called / pace.ratePerSecond) * 1000);
    } catch (error) {
      stop(error);
    }
    if (called === pace.count) resolve();
  };
  const stop = (error: unknown): void => {
    worker.off('message', take);
    reject(error);
  };
  const abort = (): void => stop(signal?.reason);
  signal?.addEventListener('abort', abort);
  worker.on('message', take);
  worker.once('error', stop);
  worker.once('exit', () => stop(new Error('the pacer ended early')));
  try {
    await promise;
  } finally {
    signal?.removeEventListener('abort', abort);
    await worker.terminate();
  }
}
