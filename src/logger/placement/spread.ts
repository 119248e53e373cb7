// Whether the loggers, or Consul's servers, keep their majority when any one node is lost, and which pod should move if not. Pure functions.
import type { V1Pod, V1PodSpec } from '@kubernetes/client-node';
import { majorityOf } from '../../consensus/replica/index.ts';
import { type ClusterNode, mayRunOn } from './nodes.ts';

export interface PlacedPod {
  readonly name: string;
  readonly uid: string;
  /** Null until it is scheduled. */
  readonly node: string | null;
  /** Ready, and not being deleted. */
  readonly isUp: boolean;
  readonly createdMs: number;
  /** Of its StatefulSet's template. */
  readonly revision: string;
  readonly spec: V1PodSpec;
}

/** A node without which the other pods are no majority. */
export interface Crowding {
  readonly node: string;
  readonly pods: readonly PlacedPod[];
  readonly toMove: PlacedPod;
}

export const placedPodOf = ({ metadata, spec = { containers: [] }, status }: V1Pod): PlacedPod => ({
  name: metadata?.name ?? '',
  uid: metadata?.uid ?? '',
  node: spec.nodeName || null,
  isUp:
    !metadata?.deletionTimestamp &&
    status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True',
  createdMs: new Date(metadata?.creationTimestamp ?? 0).getTime(),
  revision: metadata?.labels?.['controller-revision-hash'] ?? '',
  spec,
});

/** A rollout may delete its next pod at any time, whatever the PodDisruptionBudget allows. */
export const isRollingOut = (pods: readonly PlacedPod[]): boolean =>
  new Set(pods.map(({ revision }) => revision)).size > 1;

/** How many of the pods one node may hold. It is 0 for one or two pods, which survive no loss wherever they run. */
const allowedPerNode = ({ length }: readonly PlacedPod[]): number => Math.max(0, length - majorityOf(length));

const podsOn = (node: string, pods: readonly PlacedPod[]): PlacedPod[] =>
  pods.filter((pod) => pod.node === node);

/** The pod to move is the youngest, whose volume has most likely moved before, but never the leader. */
export function findCrowding(pods: readonly PlacedPod[], leaderPod: string): Crowding[] {
  const allowed = allowedPerNode(pods);
  if (allowed === 0) return [];
  const nodes = new Set(pods.flatMap(({ node }) => node ?? []));
  return [...nodes].flatMap((node) => {
    const shared = podsOn(node, pods);
    const [toMove] = shared
      .filter(({ name }) => name !== leaderPod)
      .sort((one, other) => other.createdMs - one.createdMs);
    return shared.length > allowed && toMove ? { node, pods: shared, toMove } : [];
  });
}

/** True if every pod has a node, and any one node may be lost. */
export const isSpread = (pods: readonly PlacedPod[]): boolean =>
  pods.length > 0 &&
  pods.every(({ node }) => node !== null && podsOn(node, pods).length <= allowedPerNode(pods));

/** The nodes that `pod` could move to. Empty if the cluster has too few nodes to spread these pods at all. */
export function freeNodesFor(
  pod: PlacedPod,
  pods: readonly PlacedPod[],
  nodes: readonly ClusterNode[],
): ClusterNode[] {
  const allowed = allowedPerNode(pods);
  const usable = nodes.filter((node) => mayRunOn(pod.spec, node) || podsOn(node.name, pods).length > 0);
  if (usable.length * allowed < pods.length) return [];
  return usable.filter((node) => mayRunOn(pod.spec, node) && podsOn(node.name, pods).length < allowed);
}
