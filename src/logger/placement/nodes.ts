// Which nodes a pod may run on, by the scheduler's rules for taints, `nodeSelector` and required node affinity. Free resources, volumes and
// affinities between pods are not considered.
import type { V1Node, V1NodeSelectorRequirement, V1PodSpec, V1Taint } from '@kubernetes/client-node';

/** Kubernetes sets these taints while a node is cordoned or in trouble. */
export const CONDITION_TAINTS = 'node.kubernetes.io/';

export interface ClusterNode {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  /** Those that keep pods away for good. */
  readonly taints: readonly V1Taint[];
  /** False while it is cordoned, not ready, or under pressure. */
  readonly isSchedulable: boolean;
}

export function clusterNodeOf({ metadata, spec }: V1Node): ClusterNode {
  const taints = (spec?.taints ?? []).filter(({ effect }) => effect !== 'PreferNoSchedule');
  const lasting = taints.filter(({ key }) => !key.startsWith(CONDITION_TAINTS));
  return {
    name: metadata?.name ?? '',
    labels: metadata?.labels ?? {},
    taints: lasting,
    isSchedulable: !spec?.unschedulable && lasting.length === taints.length,
  };
}

/** True also for a node that is not schedulable at present. */
export const mayRunOn = (pod: V1PodSpec, node: ClusterNode): boolean =>
  node.taints.every((taint) => tolerates(pod, taint)) &&
  Object.entries(pod.nodeSelector ?? {}).every(([key, value]) => node.labels[key] === value) &&
  meetsAffinity(pod, node);

function tolerates({ tolerations = [] }: V1PodSpec, taint: V1Taint): boolean {
  return tolerations.some(({ key, operator, value = '', effect }) => {
    if (effect && effect !== taint.effect) return false;
    if (key && key !== taint.key) return false;
    return operator === 'Exists' || value === (taint.value ?? '');
  });
}

function meetsAffinity({ affinity }: V1PodSpec, { name, labels }: ClusterNode): boolean {
  const terms = affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution?.nodeSelectorTerms;
  if (terms === undefined) return true;
  return terms.some(
    ({ matchExpressions = [], matchFields = [] }) =>
      matchExpressions.length + matchFields.length > 0 &&
      matchExpressions.every((requirement) => meets(labels[requirement.key], requirement)) &&
      // The only field that Kubernetes accepts here is metadata.name.
      matchFields.every((requirement) => meets(name, requirement)),
  );
}

function meets(value: string | undefined, { operator, values = [] }: V1NodeSelectorRequirement): boolean {
  if (value === undefined) return operator === 'NotIn' || operator === 'DoesNotExist';
  switch (operator) {
    case 'In':
      return values.includes(value);
    case 'NotIn':
      return !values.includes(value);
    case 'Gt':
      return Number(value) > Number(values[0]);
    case 'Lt':
      return Number(value) < Number(values[0]);
    default:
      return operator === 'Exists';
  }
}
