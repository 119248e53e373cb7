// Reads from a pod's status whether it works. Every pod passes through bad states as it starts, so a state counts only once it has lasted.
import type { V1ContainerStatus, V1Pod } from '@kubernetes/client-node';
import type { PodState } from '../contract/pod-states.ts';

export interface Status {
  readonly state: PodState;
  readonly message: string;
  readonly container?: string;
  readonly sinceMs: number;
  /** From this time on the state counts. */
  readonly dueMs: number;
}

export const LASTING_MS = 30_000;
/** For a container to become ready, after the initial delay of its probe. */
const START_MS = 2 * 60_000;
/** For the steps that are meant to take long: pulling an image, an init container, a startup probe. */
const SLOW_START_MS = 5 * 60_000;
const USUAL_WAITS: readonly unknown[] = ['ContainerCreating', 'PodInitializing'];
const MESSAGE_CHARS_MAX = 1000;

/** A watch gives times as text, whatever the package's types say. */
const msOf = (time: Date | string | undefined): number => new Date(time ?? 0).getTime();
const joined = (...parts: (string | undefined)[]): string =>
  parts.filter(Boolean).join(': ').slice(0, MESSAGE_CHARS_MAX).toWellFormed();

function lasting(state: PodState, message: string, sinceMs: number, forMs = LASTING_MS): Status {
  return { state, message, sinceMs, dueMs: sinceMs + forMs };
}

export const deletedAt = (nowMs: number): Status => lasting('deleted', 'The pod is deleted', nowMs, 0);

/** Null for a container that has done its work. The pod has not been ready since `sinceMs`. */
function statusOfContainer({ spec }: V1Pod, container: V1ContainerStatus, sinceMs: number): Status | null {
  const { name, started, state: { waiting, running, terminated } = {} } = container;
  const main = spec?.containers?.find((one) => one.name === name);
  if (terminated && (spec?.restartPolicy ?? 'Always') !== 'Always') return null;
  if (terminated || waiting?.reason === 'CrashLoopBackOff')
    return lasting('restarting', `Container ${name} waits for its restart`, sinceMs);
  if (running === undefined) {
    const message = joined(`Container ${name} has not started`, waiting?.reason, waiting?.message);
    return lasting(
      'waiting',
      message,
      sinceMs,
      USUAL_WAITS.includes(waiting?.reason) ? SLOW_START_MS : LASTING_MS,
    );
  }
  const delayMs = 1000 * (main?.readinessProbe?.initialDelaySeconds ?? 0);
  const startMs = main && started !== false ? delayMs + START_MS : SLOW_START_MS;
  const message = main ? `Container ${name} is not ready` : `Init container ${name} still runs`;
  const dueMs = Math.max(sinceMs + LASTING_MS, msOf(running.startedAt) + startMs);
  return { state: 'unready', message, sinceMs, dueMs };
}

/** These controllers replace a pod as soon as it is marked for deletion. Others, as a StatefulSet does, wait until it is gone. */
const REPLACING_KINDS: readonly unknown[] = ['ReplicaSet', 'ReplicationController', 'Job'];

/** For a pod that is marked for deletion. On a dead node it stays so until a person acts. */
function statusOfMarked({ metadata = {}, spec, status }: V1Pod, nowMs: number): Status {
  const controller = metadata.ownerReferences?.find((one) => one.controller);
  if (controller === undefined || REPLACING_KINDS.includes(controller.kind)) return deletedAt(nowMs);
  const hasStopped = status?.phase === 'Succeeded' || status?.phase === 'Failed';
  // Nothing waits for a pod that has run to completion.
  if (hasStopped && (spec?.restartPolicy ?? 'Always') !== 'Always') return deletedAt(nowMs);
  // The timestamp is the end of the grace period.
  const overdueMs = msOf(metadata.deletionTimestamp);
  const markedMs = overdueMs - 1000 * (metadata.deletionGracePeriodSeconds ?? 0);
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const unreadyMs = ready?.status === 'False' ? msOf(ready.lastTransitionTime) : overdueMs;
  const isHeld = (hasStopped || !spec?.nodeName) && metadata.finalizers?.length;
  const holder = isHeld
    ? `the finalizer ${metadata.finalizers?.[0]} keeps it`
    : `node ${spec?.nodeName} has not removed it`;
  const message = `The pod is marked for deletion, but ${holder}`;
  return lasting('unready', message, unreadyMs < markedMs - LASTING_MS ? unreadyMs : overdueMs);
}

/** Null if the pod is neither ready nor expected to be. */
export function statusOf(pod: V1Pod, nowMs: number): Status | null {
  const { metadata, spec, status } = pod;
  if (metadata?.deletionTimestamp) return statusOfMarked(pod, nowMs);
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed')
    return lasting('finished', 'The pod has finished', nowMs, 0);
  const scheduled = status?.conditions?.find(({ type }) => type === 'PodScheduled');
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const sinceMs = msOf((ready ?? scheduled)?.lastTransitionTime ?? metadata?.creationTimestamp);
  if (spec?.schedulingGates?.length) return null;
  if (!spec?.nodeName) {
    const why = scheduled?.message ?? 'no scheduler has looked at it';
    return lasting('unscheduled', joined('The pod has no node', why), sinceMs);
  }
  if (ready?.status === 'True') return lasting('ready', 'The pod is ready', sinceMs);
  if (ready === undefined)
    return status?.phase === 'Pending'
      ? lasting('waiting', `Node ${spec.nodeName} has not taken up the pod`, sinceMs, START_MS)
      : null;
  // Init containers run in turn, and all later containers wait for them.
  const init = status?.initContainerStatuses?.find(
    (one) => !one.ready && one.state?.terminated?.exitCode !== 0,
  );
  const unready = init ? [init] : (status?.containerStatuses ?? []).filter((one) => !one.ready);
  if (unready.length === 0) {
    // A readiness gate has a message. Kubernetes gives none when it marks the pods of a lost node.
    const why = ready.message ?? `node ${spec.nodeName} does not report`;
    return lasting(
      'unready',
      joined('The pod is not ready', why),
      sinceMs,
      ready.message ? SLOW_START_MS : LASTING_MS,
    );
  }
  const statuses = unready.flatMap((one) => {
    const own = statusOfContainer(pod, one, sinceMs);
    return own ? { ...own, container: one.name } : [];
  });
  return statuses.sort((one, other) => one.dueMs - other.dueMs)[0] ?? null;
}
