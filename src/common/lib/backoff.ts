// Exponential backoff: the wait doubles with each failure in a row. Half of it is random, so that processes that failed together do not
// retry together ("equal jitter" in Marc Brooker, "Exponential Backoff And Jitter", 2015).
import { setTimeout as sleep } from 'node:timers/promises';

export interface BackoffBounds {
  readonly firstMs: number;
  readonly maxMs: number;
}

/** The wait after `failures` failures in a row: between half of the doubled wait and all of it. Without a failure there is none. */
export function backoffMs(
  failures: number,
  { firstMs, maxMs }: BackoffBounds,
  random: () => number = Math.random,
): number {
  if (failures <= 0) return 0;
  return jitteredMs(Math.min(maxMs, firstMs * 2 ** (failures - 1)), random);
}

/** A random wait between half of `ms` and `ms`. */
export const jitteredMs = (ms: number, random = Math.random): number => ms * (0.5 + random() / 2);

/** Resolves after `ms`, or at once when `signal` aborts. */
export const pause = (ms: number, signal: AbortSignal): Promise<void> =>
  sleep(ms, undefined, { signal }).catch(() => {});
