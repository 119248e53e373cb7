import { setTimeout as sleep } from 'node:timers/promises';

const RETRY_MS = 1000;

/** Repeats a call until it succeeds. For the saved state, without which a program must neither read nor send more. */
export async function insist<T>(call: () => T | Promise<T>, onError: (error: unknown) => void): Promise<T> {
  for (;;)
    try {
      return await call();
    } catch (error) {
      onError(error);
      await sleep(RETRY_MS);
    }
}
