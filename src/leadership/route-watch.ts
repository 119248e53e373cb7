// While this logger leads, reads the pods and the leader Service's endpoints for routing.ts. The label keeper's reads are not enough:
// they pause while a slow webhook holds a patch. Polling needs no right to watch, and a dead connection fails within a call's deadline.
import { type ApiClient, isRefusal } from '../common/kubernetes/index.ts';
import { type Clock, sleepOn } from '../common/lib/clock.ts';
import type { Routing } from './routing.ts';

const READS_PER_RESYNC = 3;
/** A Role that is not the chart's may lack the right to list EndpointSlices. The pod alone then decides. */
const REFUSED_PAUSE_MS = 60_000;

export interface RouteWatchParts {
  readonly api: Pick<ApiClient, 'pods' | 'leaderEndpoints'>;
  readonly routing: Pick<
    Routing,
    'isJudged' | 'obstacle' | 'podFault' | 'sawPods' | 'sawEndpoints' | 'missedEndpoints'
  >;
  readonly clock: Clock;
  readonly resyncMs: number;
}

/** Runs until `signal` aborts. Never rejects. */
export async function watchRoute(
  { api, routing, clock, resyncMs }: RouteWatchParts,
  signal: AbortSignal,
): Promise<void> {
  let routedUntilMs = 0;
  let refusedUntilMs = 0;
  const readPods = async (): Promise<void> => {
    const atMs = clock.now();
    const pods = await api.pods(signal).catch(() => null);
    routing.sawPods(pods && { pods, atMs });
  };
  const readEndpoints = async (): Promise<void> => {
    if (clock.now() < refusedUntilMs) return;
    if (clock.now() < routedUntilMs && routing.podFault === null) return;
    try {
      routing.sawEndpoints(await api.leaderEndpoints(signal, routing.podFault === 'unready'));
      if (routing.obstacle === null) routedUntilMs = clock.now() + resyncMs;
    } catch (error) {
      if (!isRefusal(error)) return routing.missedEndpoints();
      routing.sawEndpoints(null);
      refusedUntilMs = clock.now() + REFUSED_PAUSE_MS;
    }
  };
  while (!signal.aborted) {
    const interval = sleepOn(clock, resyncMs / READS_PER_RESYNC, signal);
    if (routing.isJudged) {
      await readPods();
      await readEndpoints();
    }
    await interval;
  }
}
