// A former leader that stops must redirect clients for as long as the leader Service still routes to it.
import { type ApiClient, isRefusal } from '../common/kubernetes/index.ts';
import { type Clock, sleepOn } from '../common/lib/clock.ts';

const POLL_MS = 200;

export interface DepartureParts {
  readonly api: Pick<ApiClient, 'pods' | 'leaderEndpoints'>;
  readonly clock: Clock;
  readonly podName: string;
  /** False once this logger has no leader to redirect to, and none is to be expected. */
  readonly canRedirect: () => boolean;
}

/** Resolves when the Service has left this pod, when waiting is of no use, or after `maxMs`. */
export async function untilUnrouted(parts: DepartureParts, maxMs: number): Promise<void> {
  const deadline = new AbortController();
  const { signal } = deadline;
  const cancel = parts.clock.after(maxMs, () => deadline.abort());
  while (!signal.aborted && parts.canRedirect() && (await isStillNeeded(parts, signal)))
    await sleepOn(parts.clock, POLL_MS, signal);
  cancel();
}

async function isStillNeeded({ api, podName }: DepartureParts, signal: AbortSignal): Promise<boolean> {
  try {
    const pods = await api.pods(signal);
    // All loggers are stopping, so the Service has nowhere to go.
    if (pods.every(({ name, isTerminating }) => name === podName || isTerminating)) return false;
    if (pods.some(({ name, role }) => name === podName && role === 'leader')) return true;
    return (await api.leaderEndpoints(signal)).routed.includes(podName);
  } catch (error) {
    // While the API server is down, the routes stay as they are.
    return !isRefusal(error);
  }
}
