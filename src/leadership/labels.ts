// Compares the pod labels that a logger's role requires with those that the API server shows. Pure functions.
//
// The annotation holds the highest epoch whose leader has decided a pod's label. A leader writes its epoch to every pod of the cluster, also
// where the label is right already. Each patch names the version or the epoch on which it was decided, so the API server then rejects late
// patches of an older leader, which finds the higher epoch when it reads the pods again.
import type { Pod, PodPatch, PodRole } from '../common/kubernetes/index.ts';

/** Longer than a successor needs whose first patch times out, and whose second one is held for as long as the API server allows. */
const KNOWN_SUCCESSOR_MS = 40_000;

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

/** A follower's wait for the next leader's label. */
export interface Succession {
  /** When this process last led, in monotonic milliseconds. */
  readonly ledUntilMs: number;
  readonly knowsLeader: boolean;
  /** It has given a successor time for one attempt, since the last change of leader and the last failed call. */
  readonly hasWaited: boolean;
}

/** A leader label that an earlier container has left is removed at once. */
export const NEVER_LED: Succession = {
  ledUntilMs: Number.NEGATIVE_INFINITY,
  knowsLeader: false,
  hasWaited: true,
};

/**
 * Whether a follower leaves the leader label on its pod for now. Without an endpoint, the Service refuses connections, while a former
 * leader redirects them.
 *
 * Invariant: while a successor can be expected, a label yields only to one of a higher epoch. So of several former leaders, the latest stays.
 */
export function keepsLabel(
  succession: Succession,
  ownName: string,
  pods: readonly Pod[],
  nowMs: number,
): boolean {
  const labelled = pods.filter(({ role }) => role === 'leader');
  const own = labelled.find(({ name }) => name === ownName);
  if (own === undefined) return false;
  if (!succession.hasWaited) return true;
  if (labelled.some(({ epoch }) => epoch > own.epoch)) return false;
  return succession.knowsLeader && nowMs - succession.ledUntilMs < KNOWN_SUCCESSOR_MS;
}

function stepDown(ownName: string, pods: readonly Pod[]): readonly PodPatch[] {
  const own = pods.find((pod) => pod.name === ownName);
  return own === undefined || own.role === 'follower'
    ? []
    : [{ pod: own, role: 'follower', epoch: own.epoch }];
}
