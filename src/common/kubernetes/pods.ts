// A logger's pod as this program reads and patches it. src/leadership/labels.ts decides the patches.
import type { V1Pod } from '@kubernetes/client-node';

export const ROLE_LABEL = 'distributed-logger/role';
export const SERVICE_LABEL = 'distributed-logger/service';
/** The leader Service has this label, and Kubernetes copies it to its EndpointSlices. */
export const LEADER_SERVICE_LABEL = `${SERVICE_LABEL}=leader`;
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

/** The names of the pods in the leader Services' EndpointSlices. */
export interface LeaderEndpoints {
  readonly routed: readonly string[];
  /** Selected by a Service that leaves them out, because they are unready or terminating. */
  readonly dropped: readonly string[];
}

export interface PatchRequest {
  readonly contentType: string;
  readonly body: object;
}

const pointerTo = (field: string, key: string): string => `/metadata/${field}/${key.replaceAll('/', '~1')}`;
const ROLE_PATH = pointerTo('labels', ROLE_LABEL);
const EPOCH_PATH = pointerTo('annotations', EPOCH_ANNOTATION);

/** The API server rejects each of these requests if the pod was replaced, or has got another epoch, since it was read. */
export function patchRequest({ pod, role, epoch }: PodPatch): PatchRequest {
  // A former leader must leave the Service before its port closes. The kubelet changes the pod's version meanwhile, and behind a slow
  // webhook a conflict uses up the grace period.
  const unlabelsLeader = pod.role === 'leader' && role === 'follower' && pod.epoch > 0;
  if (unlabelsLeader) {
    const body = [
      { op: 'test', path: '/metadata/uid', value: pod.uid },
      { op: 'test', path: EPOCH_PATH, value: String(pod.epoch) },
      { op: 'add', path: EPOCH_PATH, value: String(epoch) },
      { op: 'add', path: ROLE_PATH, value: role },
    ];
    return { contentType: 'application/json-patch+json', body };
  }
  // Other pods may lack the annotation, and a JSON Patch cannot test for that.
  const metadata = {
    resourceVersion: pod.resourceVersion,
    labels: { [ROLE_LABEL]: role },
    ...(epoch > 0 ? { annotations: { [EPOCH_ANNOTATION]: String(epoch) } } : {}),
  };
  return { contentType: 'application/merge-patch+json', body: { metadata } };
}

export function podOf({ metadata, status }: V1Pod): Pod {
  const { name, uid, resourceVersion, labels, annotations, deletionTimestamp } = metadata ?? {};
  // A patch without a resourceVersion would be unconditional.
  if (!name || !uid || !resourceVersion)
    throw new Error('the API server sent a pod without name, uid or resourceVersion');
  return {
    name,
    uid,
    resourceVersion,
    role: labels?.[ROLE_LABEL] ?? null,
    epoch: parseEpoch(annotations?.[EPOCH_ANNOTATION]),
    isReady: status?.conditions?.find(({ type }) => type === 'Ready')?.status === 'True',
    isTerminating: Boolean(deletionTimestamp),
  };
}

/** 0 for anything but a whole number from 1 on, which no logger writes. */
export function parseEpoch(annotation: string | undefined): number {
  if (annotation === undefined || !/^[1-9]\d{0,15}$/.test(annotation)) return 0;
  const epoch = Number(annotation);
  return Number.isSafeInteger(epoch) ? epoch : 0;
}
