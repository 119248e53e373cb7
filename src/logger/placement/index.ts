// Connects the placement keeper to the API server and to the logger's warnings.
import type { V1Node } from '@kubernetes/client-node';
import type { CriticalNode } from '../../contract/index.ts';
import { messageOf } from '../../errors.ts';
import { type ApiClient, isRefusal, pagesOf } from '../../kubernetes/index.ts';
import { realClock } from '../../lib/clock.ts';
import { every } from '../../lib/periodic.ts';
import type { Cluster, LoggerContext } from '../cluster.ts';
import { placementCheck } from '../health/checks.ts';
import { LOOK_EVERY_MS, type PlacementApi, PlacementKeeper } from './keeper.ts';
import { type ClusterNode, clusterNodeOf } from './nodes.ts';
import { placedPodOf } from './spread.ts';

/** A list of nodes is reused for this long per node, so that its cost does not grow with the cluster. */
const NODE_KEPT_MS = 200;
/** Only an install with the collector may list nodes. */
const REFUSED_PAUSE_MS = 10 * 60_000;

/** Returns the function that gives the critical nodes. Outside Kubernetes there are none. */
export function keepPlacement(
  { config, out, health }: LoggerContext,
  client: ApiClient | null,
  { replicated, transport }: Cluster,
  stack: AsyncDisposableStack,
): () => readonly CriticalNode[] {
  if (client === null) return () => [];
  const { signal } = stack.adopt(new AbortController(), (controller) => controller.abort());
  const leads = (): boolean => replicated.role.kind === 'leader';
  const keeper = new PlacementKeeper({
    podName: config.podName,
    api: placementApi(client, config.consulPodSelector, signal),
    transport,
    leads,
    isWhole: () => replicated.members.every(({ connected, end }) => connected && end !== null),
    out,
    nowMs: realClock.now,
    wallMs: realClock.wall,
  });
  // The label keeper warns when the API server fails.
  const onError = (error: unknown): void => out.debug(`The pods' nodes are unknown: ${messageOf(error)}`);
  every(LOOK_EVERY_MS, () => keeper.look(), onError, signal);
  health.add(placementCheck(() => (leads() ? keeper.criticalNodes : [])));
  return () => keeper.criticalNodes;
}

function placementApi(client: ApiClient, consulSelector: string, signal: AbortSignal): PlacementApi {
  let nodes: readonly ClusterNode[] | null = null;
  let nodesDueMs = 0;
  return {
    async pods(component) {
      if (component === 'logger') return (await client.loggerPods(signal)).map(placedPodOf);
      return consulSelector === '' ? [] : (await client.listPods(signal, consulSelector)).map(placedPodOf);
    },
    async nodes() {
      if (realClock.now() < nodesDueMs) return nodes;
      nodes = await listNodes(client);
      nodesDueMs = realClock.now() + (nodes === null ? REFUSED_PAUSE_MS : nodes.length * NODE_KEPT_MS);
      return nodes;
    },
    evict: (pod) => client.evict(pod, signal),
  };
}

async function listNodes(client: ApiClient): Promise<ClusterNode[] | null> {
  const nodes: ClusterNode[] = [];
  try {
    for await (const { items } of pagesOf<V1Node>(client, 'nodes', ''))
      nodes.push(...items.map(clusterNodeOf));
    return nodes;
  } catch (error) {
    if (isRefusal(error)) return null;
    throw error;
  }
}
