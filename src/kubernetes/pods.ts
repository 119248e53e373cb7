// A logger's pod as this program reads and patches it. src/leadership/labels.ts decides the patches.
import type { V1ObjectMeta } from '@kubernetes/client-node';

export const ROLE_LABEL = 'distributed-logger/role';
/** The leader Service has this label, and Kubernetes copies it to its EndpointSlices. */
export const LEADER_SERVICE_LABEL = 'distributed-logger/service=leader';
export const EPOCH_ANNOTATION = 'distributed-logger/epoch';

/** The value of the role label. */
export type PodRole = 'leader' | 'follower';

export interface Pod {
  readonly name: string;
  readonly uid: string;
  readonly resourceVersion: string;
  readonly role: string | null;
  /** From the annotation; 0 if no leader has decided the label yet. */
  readonly epoch: number;
  /** Its condition Ready is true. */
  readonly isReady: boolean;
  readonly isTerminating: boolean;
}

export interface PodPatch {
  readonly pod: Pod;
  readonly role: PodRole;
  /** Below the pod's own only if that one is left from another log. */
  readonly epoch: number;
}

/** The content of a merge patch. The API server rejects it if the pod has another `resourceVersion` or `uid`. */
export function metadataOf({ pod, role, epoch }: PodPatch): V1ObjectMeta {
  const labels = { [ROLE_LABEL]: role };
  // A stopping leader must leave the Service before its port closes. The kubelet changes its pod meanwhile, and behind a slow webhook a
  // conflict uses up the grace period. Without a version the patch may arrive late, so it leaves the epoch alone.
  if (pod.isTerminating && pod.role === 'leader' && role === 'follower') return { uid: pod.uid, labels };
  return {
    resourceVersion: pod.resourceVersion,
    labels,
    ...(epoch > 0 ? { annotations: { [EPOCH_ANNOTATION]: String(epoch) } } : {}),
  };
}

/** 0 for anything but a whole number from 1 on, which no logger writes. */
export function parseEpoch(annotation: string | undefined): number {
  if (annotation === undefined || !/^[1-9]\d{0,15}$/.test(annotation)) return 0;
  const epoch = Number(annotation);
  return Number.isSafeInteger(epoch) ? epoch : 0;
}
