// Connects the placement keeper and the inspection to the API server, to Consul and to the logger's warnings.
import { setTimeout as sleep } from 'node:timers/promises';
import type { V1Node } from '@kubernetes/client-node';
import type { CriticalNode, Risk } from '../../common/contract/index.ts';
import { messageOf } from '../../common/errors.ts';
import { type ApiClient, isRefusal, type Kubernetes, pagesOf } from '../../common/kubernetes/index.ts';
import { realClock } from '../../common/lib/clock.ts';
import { every } from '../../common/lib/periodic.ts';
import type { Agreements } from '../agreements/index.ts';
import type { Cluster, LoggerContext } from '../cluster.ts';
import { placementCheck } from '../health/checks.ts';
import { type InspectionParts, inspect, inspectForeignConsul, sharedRuns } from './inspection.ts';
import { LOOK_EVERY_MS, type PlacementApi, PlacementKeeper } from './keeper.ts';
import { type ClusterNode, clusterNodeOf } from './nodes.ts';
import { placedPodOf } from './spread.ts';

/** A list of nodes is reused for this long per node, so that its cost does not grow with the cluster. */
const NODE_KEPT_MS = 200;
/** Only an install with the collector may list nodes. */
const REFUSED_PAUSE_MS = 10 * 60_000;
const INSPECTION_PAUSE_MS = 400;

export interface Placement {
  /** Outside Kubernetes there are none. */
  readonly criticalNodes: () => readonly CriticalNode[];
  readonly inspect: () => Promise<readonly Risk[]>;
}

const pause = (): Promise<void> => sleep(INSPECTION_PAUSE_MS, undefined, { ref: false });

export function keepPlacement(
  { config, out, health }: LoggerContext,
  { api: client, wantedMembers }: Kubernetes,
  { replicated, transport, election, label }: Cluster,
  { notes }: Agreements,
  stack: AsyncDisposableStack,
): Placement {
  if (client === null)
    return { criticalNodes: () => [], inspect: sharedRuns(() => inspectForeignConsul(election), pause) };
  const { signal } = stack.adopt(new AbortController(), (controller) => controller.abort());
  const leads = (): boolean => replicated.role.kind === 'leader';
  const ownsConsul = config.consulPodSelector !== '';
  const inspection: InspectionParts = {
    consul: election,
    ownsConsul,
    async pods(component) {
      if (component === 'logger') return await client.loggerPods(signal);
      return ownsConsul ? await client.listPods(signal, config.consulPodSelector) : [];
    },
    membership: () => ({ wanted: wantedMembers.ids ?? [], members: replicated.members.map(({ id }) => id) }),
    lostSpread: (component, pods) => keeper.lostSpread(component, pods),
    wallMs: realClock.wall,
  };
  const keeper = new PlacementKeeper({
    settings: config,
    notes,
    api: placementApi(client, inspection, signal),
    transport,
    leads,
    leader: () => (replicated.role.kind === 'leader' ? config.podName : (replicated.role.leader?.id ?? '')),
    isWhole: () => replicated.members.every(({ connected, end }) => connected && end !== null),
    confirmWhole: async () => (await inspect(inspection)).absences.length === 0,
    record: (event) => label.record(event),
    out,
    nowMs: realClock.now,
    wallMs: realClock.wall,
  });
  // The label keeper warns when the API server fails.
  const onError = (error: unknown): void =>
    out.debug(`Cannot find out which nodes run the pods: ${messageOf(error)}`);
  every(LOOK_EVERY_MS, () => keeper.look(), onError, signal);
  health.add(placementCheck(() => (leads() ? keeper.criticalNodes : [])));
  const findRisks = async (): Promise<Risk[]> => {
    const { absences, crowding } = await inspect(inspection);
    return [...absences, ...crowding];
  };
  return { criticalNodes: () => keeper.criticalNodes, inspect: sharedRuns(findRisks, pause) };
}

function placementApi(client: ApiClient, { pods }: InspectionParts, signal: AbortSignal): PlacementApi {
  let nodes: readonly ClusterNode[] | null = null;
  let nodesDueMs = 0;
  return {
    pods: async (component) => (await pods(component)).map(placedPodOf),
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
