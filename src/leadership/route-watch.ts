// While this logger leads, reads the pods and the leader Service's endpoints for routing.ts. The label keeper's reads are not enough:
// they pause while a slow webhook holds a patch. Polling needs no right to watch, and a dead connection fails within a call's deadline.
import { type ApiClient, isRefusal } from '../kubernetes/index.ts';
import { every } from '../lib/periodic.ts';
import type { Routing } from './routing.ts';

const READS_PER_RESYNC = 3;
/** A Role that is not the chart's may lack the right to list EndpointSlices. The pod alone then decides. */
const REFUSED_PAUSE_MS = 60_000;

export interface RouteWatchParts {
  readonly api: Pick<ApiClient, 'pods' | 'leaderEndpoints'>;
  readonly routing: Pick<Routing, 'isJudged' | 'obstacle' | 'sawPods' | 'sawEndpoints'>;
  readonly resyncMs: number;
}

/** Runs until `signal` aborts. */
export function watchRoute({ api, routing, resyncMs }: RouteWatchParts, signal: AbortSignal): void {
  let endpointsDueMs = 0;
  const readPods = async (): Promise<void> => {
    if (!routing.isJudged) return;
    const atMs = performance.now();
    routing.sawPods({ pods: await api.pods(signal), atMs });
  };
  const readEndpoints = async (): Promise<void> => {
    if (!routing.isJudged || performance.now() < endpointsDueMs) return;
    routing.sawEndpoints(await api.leaderEndpoints(signal));
    if (routing.obstacle === null) endpointsDueMs = performance.now() + resyncMs;
  };
  const onEndpointsError = (error: unknown): void => {
    // The last read stands. Otherwise a failing API server would make a missing endpoint look repaired.
    if (!isRefusal(error)) return;
    routing.sawEndpoints(null);
    endpointsDueMs = performance.now() + REFUSED_PAUSE_MS;
  };
  every(resyncMs / READS_PER_RESYNC, readPods, () => routing.sawPods(null), signal);
  every(resyncMs / READS_PER_RESYNC, readEndpoints, onEndpointsError, signal);
}
