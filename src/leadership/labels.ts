// Compares the pod labels that a logger's role requires with those that the API server shows. Pure functions.
//
// The annotation holds the highest epoch whose leader has decided a pod's label. A leader writes its epoch to every pod of the cluster, also
// where the label is right already. Each such patch names the resourceVersion on which it was decided, so the API server then rejects late
// patches of an older leader, which finds the higher epoch when it reads the pods again.
import type { Pod, PodPatch, PodRole } from '../kubernetes/index.ts';

/** The role that this logger has. */
export type WantedRole =
  | { readonly role: 'follower' }
  | {
      readonly role: 'leader';
      readonly epoch: number;
    };

export interface Comparison {
  readonly patches: readonly PodPatch[];
  /** The epoch of a newer leader that has decided labels, and that this logger does not know yet. */
  readonly supersededBy: number | null;
}

/**
 * `isConfirmed`: a majority has confirmed this leader since the pods were read. A higher epoch on them is then no successor's, but left
 * from another log, as after a restore.
 */
export function compare(
  wanted: WantedRole,
  ownName: string,
  pods: readonly Pod[],
  isConfirmed = false,
): Comparison {
  if (wanted.role === 'follower') return { patches: stepDown(ownName, pods), supersededBy: null };
  const highest = Math.max(...pods.map((pod) => pod.epoch));
  if (highest > wanted.epoch && !isConfirmed)
    return { patches: stepDown(ownName, pods), supersededBy: highest };
  const patches: PodPatch[] = [];
  for (const pod of pods) {
    const role: PodRole = pod.name === ownName ? 'leader' : 'follower';
    if (pod.epoch !== wanted.epoch || pod.role !== role) patches.push({ pod, role, epoch: wanted.epoch });
  }
  return { patches, supersededBy: null };
}

function stepDown(ownName: string, pods: readonly Pod[]): readonly PodPatch[] {
  const own = pods.find((pod) => pod.name === ownName);
  return own === undefined || own.role === 'follower'
    ? []
    : [{ pod: own, role: 'follower', epoch: own.epoch }];
}
