// Repeats calls to the API server after failures that usually pass: a broken connection, throttling, a load balancer without a backend.
// A refused connection, an unknown host or a bad certificate fails at once, because waiting would only hide the message.
import { ApiServerError } from '../../common/kubernetes/index.ts';
import { pause } from '../../common/lib/backoff.ts';

const PAUSES_MS = [100, 500, 1000, 2000];
const TRANSIENT_STATUSES: readonly unknown[] = [429, 502, 503, 504];
const TRANSIENT_CODES: readonly unknown[] = [
  'ECONNRESET',
  'EPIPE',
  'ETIMEDOUT',
  'EAI_AGAIN',
  'UND_ERR_SOCKET',
];

/** Rejects with the error of the last attempt. */
export async function withRetries<T>(attempt: () => Promise<T>, signal: AbortSignal): Promise<T> {
  for (const pauseMs of PAUSES_MS) {
    try {
      return await attempt();
    } catch (error) {
      if (!isTransient(error)) throw error;
      await pause(pauseMs, signal);
      if (signal.aborted) throw error;
    }
  }
  return await attempt();
}

function isTransient(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  if (error instanceof ApiServerError && error.status !== null)
    return TRANSIENT_STATUSES.includes(error.status);
  return TRANSIENT_CODES.includes((error as NodeJS.ErrnoException).code) || isTransient(error.cause);
}
