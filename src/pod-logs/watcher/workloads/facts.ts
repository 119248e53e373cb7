// Reduces pods and their owners to what the rules need. No text of a spec is kept, since it may hold secrets.
import type { V1ContainerStatus, V1DaemonSet, V1Deployment, V1Job, V1Pod } from '@kubernetes/client-node';
import { containersOf, isStopped } from '../pods.ts';

/** What went wrong, in Kubernetes' words. If it has `run`, the last lines of that run of the container may say more. */
export interface Reason {
  readonly problem: string;
  readonly message: string;
  readonly container?: string;
  readonly run?: number;
  /** When that run ended. */
  readonly timeMs?: number;
}

export interface Crash extends Reason {
  readonly timeMs: number;
  /** When the run before it ended, at the latest. */
  readonly earlierMs?: number | undefined;
  readonly isOutOfMemory?: boolean;
  /** The kubelet has killed the container for a failed probe. */
  readonly isKill?: true;
}

export interface PodFacts {
  /** A `leaving` pod is marked for deletion, and its controller waits for that. An `idle` or `done` one is not expected to be ready. */
  readonly state: 'ready' | 'lacking' | 'leaving' | 'idle' | 'done';
  /** If it is in the future, the pod is stopping or held back on purpose, and nothing lacks in its place until then. */
  readonly sinceMs: number;
  readonly hasRestarted: boolean;
  /** It has become unready after it was ready. */
  readonly hasRelapsed: boolean;
  readonly reason?: Reason;
}

export interface OwnerFacts {
  readonly wanted: number;
  /** Why its controller cannot create a pod. */
  readonly refusal?: string | undefined;
  /** A Job that has not ended. Between two attempts, it has no pod and lacks none, unless Kubernetes refuses one. */
  readonly isActive?: boolean;
  /** How a Job has ended. */
  readonly outcome?: { readonly timeMs: number; readonly failure: string | undefined };
}

export type Owner = V1Deployment & V1DaemonSet & V1Job;

/** A watch gives times as text, whatever the package's types say. */
const msOf = (time: Date | string | undefined): number => new Date(time ?? 0).getTime();
const joined = (...parts: (string | undefined)[]): string => parts.filter(Boolean).join(': ');
/** These controllers replace a pod as soon as it is marked for deletion. */
const REPLACING_KINDS: readonly unknown[] = [undefined, 'ReplicaSet', 'ReplicationController', 'Job'];
/** Of a run that was lost with its node. */
const LOST_REASONS: readonly unknown[] = ['Unknown', 'ContainerStatusUnknown'];
const JOB_CONTROLLER = 'kubernetes.io/job-controller';
const SIGTERM_CODE = 143;
/** A node that shuts down sends SIGTERM once. It is a crash only if it comes this soon after a restart. */
const REPEAT_MS = 12 * 60_000;
/** The kubelet reports the first status of a pod within this time. */
const START_MS = 30_000;

const isWorking = ({ state }: V1ContainerStatus): boolean =>
  state?.running !== undefined || state?.terminated?.exitCode === 0;

function reasonOf(pod: V1Pod): Reason {
  const messageOf = (type: string): string | undefined =>
    pod.status?.conditions?.find((one) => one.type === type)?.message;
  if (!pod.spec?.nodeName)
    return { problem: 'cannot be scheduled', message: messageOf('PodScheduled') ?? 'The pod has no node' };
  const inits = pod.status?.initContainerStatuses ?? [];
  const first = containersOf(pod).find(
    (one) => !one.ready && !(inits.includes(one) && one.state?.terminated?.exitCode === 0),
  );
  if (first === undefined)
    return {
      problem: 'is not ready',
      message: messageOf('Ready') ?? `Node ${pod.spec.nodeName} does not report`,
    };
  const { name: container, restartCount: run, state: { waiting, running } = {} } = first;
  if (running)
    return { problem: 'is not ready', message: `Container ${container} is not ready`, container, run };
  if (waiting && waiting.reason !== 'CrashLoopBackOff')
    return { problem: 'cannot start', message: joined(waiting.reason, waiting.message), container };
  return {
    problem: 'keeps restarting',
    message: `Container ${container} waits for its restart`,
    container,
    run,
  };
}

export function podFactsOf(pod: V1Pod): PodFacts {
  const { metadata = {}, spec, status } = pod;
  const ready = status?.conditions?.find(({ type }) => type === 'Ready');
  const sinceMs = msOf(ready?.lastTransitionTime ?? metadata.creationTimestamp);
  // A pod that was never ready has had this condition since its start.
  const startMs = status?.startTime ? msOf(status.startTime) : sinceMs;
  const hasRelapsed = ready?.status === 'False' && sinceMs - startMs > START_MS;
  const facts = { sinceMs, hasRelapsed, hasRestarted: containersOf(pod).some((one) => one.restartCount > 0) };
  const completes = (spec?.restartPolicy ?? 'Always') !== 'Always';
  const kind = metadata.ownerReferences?.find(({ controller }) => controller)?.kind;
  if (metadata.deletionTimestamp) {
    // The timestamp is the end of the grace period. A pod that was ready until it was marked may take that long.
    const overdueMs = msOf(metadata.deletionTimestamp);
    const markedMs = overdueMs - 1000 * (metadata.deletionGracePeriodSeconds ?? 0);
    const marked = {
      ...facts,
      sinceMs: ready?.status === 'False' && sinceMs < markedMs ? sinceMs : overdueMs,
    };
    if (REPLACING_KINDS.includes(kind) || completes) return { ...marked, state: 'idle' };
    const message = `The pod is marked for deletion, but node ${spec?.nodeName} or a finalizer keeps it`;
    return { ...marked, state: 'leaving', reason: { problem: 'is not ready', message } };
  }
  if (status?.phase === 'Succeeded' && completes) return { ...facts, state: 'done' };
  if (status?.phase === 'Succeeded' || status?.phase === 'Failed') return { ...facts, state: 'idle' };
  if (spec?.schedulingGates?.length) return { ...facts, state: 'idle', sinceMs: Number.POSITIVE_INFINITY };
  // A pod that runs to completion serves nobody, so it works while it runs. A Job limits its own attempts.
  const runs = kind === 'Job' || status?.containerStatuses?.every(isWorking);
  if (ready?.status === 'True' || (completes && runs && status?.phase === 'Running'))
    return { ...facts, state: 'ready' };
  return { ...facts, state: 'lacking', reason: reasonOf(pod) };
}

/** The eviction or the failed runs that the pod's status shows. */
export function crashesOf(pod: V1Pod): Crash[] {
  const { reason, message = '', conditions } = pod.status ?? {};
  const endMs = msOf(conditions?.find(({ type }) => type === 'Ready')?.lastTransitionTime);
  if (reason === 'Evicted') return [{ problem: 'was evicted', message, timeMs: endMs }];
  const unasked = containersOf(pod).filter(({ name }) => !isStopped(pod, name));
  return unasked.flatMap(({ name: container, restartCount, state, lastState }) => {
    const { exitCode, reason, message, startedAt, finishedAt } =
      state?.terminated ?? lastState?.terminated ?? {};
    const isOutOfMemory = reason === 'OOMKilled';
    // The count rises when the next run begins.
    const run = restartCount - (state?.running ? 1 : 0);
    const isRepeat = run > 0 && msOf(finishedAt) - msOf(startedAt) <= REPEAT_MS;
    const isShutdown = (exitCode === SIGTERM_CODE && !isRepeat) || LOST_REASONS.includes(reason);
    if (!isOutOfMemory && (!exitCode || isShutdown)) return [];
    const problem = isOutOfMemory ? 'ran out of memory' : `exited with code ${exitCode}`;
    const times = { timeMs: msOf(finishedAt), earlierMs: run > 0 ? msOf(startedAt) : undefined };
    // After an ordinary exit, the message is the program's own text. A record would repeat that after an erasure.
    const detail = isOutOfMemory || reason === 'Error' ? undefined : message;
    const text = joined(isOutOfMemory ? reason : undefined, `Container ${container} ${problem}`, detail);
    return { problem, message: text, container, isOutOfMemory, ...times, ...(!isOutOfMemory && { run }) };
  });
}

export function ownerFactsOf(kind: string, { metadata, spec, status }: Owner): OwnerFacts {
  const condition = (type: string) =>
    status?.conditions?.find((one) => one.type === type && one.status === 'True');
  if (metadata?.deletionTimestamp) return { wanted: 0 };
  if (kind === 'DaemonSet') return { wanted: status?.desiredNumberScheduled ?? 0 };
  const refusal = condition('ReplicaFailure')?.message;
  // A paused Deployment may never create its first pods.
  if (kind !== 'Job') return { wanted: spec?.paused && !refusal ? 0 : (spec?.replicas ?? 1), refusal };
  const [failed, complete] = [condition('Failed'), condition('Complete')];
  const timeMs = msOf((failed ?? complete)?.lastTransitionTime);
  const failure = failed && joined(failed.reason, failed.message);
  if (failed || complete) return { wanted: 0, outcome: { timeMs, failure } };
  // The pods of a Job with its own manager may run in another cluster.
  const isActive =
    !spec?.suspend && spec?.parallelism !== 0 && (spec?.managedBy ?? JOB_CONTROLLER) === JOB_CONTROLLER;
  return { wanted: isActive && !status?.failed && !status?.succeeded ? 1 : 0, isActive };
}
