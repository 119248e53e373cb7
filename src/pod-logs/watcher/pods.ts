// Remembers what the lines of a pod need, and finds its containers that have failed.
import type { CoreV1Event, V1ContainerStatus, V1Pod } from '@kubernetes/client-node';
import { LRUCache } from 'lru-cache';
import type { Change } from '../../common/kubernetes/index.ts';
import { identityOf, type PodIdentity } from '../shipping/pod-source.ts';

/** The last Events of a pod follow its deletion. */
const DELETED_KEPT_MS = 60_000;
/** A kubelet may omit a run for a moment, so more runs are remembered than the status shows. */
const SPARE_IDS = 8;

export const containersOf = ({ status }: V1Pod): V1ContainerStatus[] =>
  (status?.initContainerStatuses ?? []).concat(status?.containerStatuses ?? []);

/** The failed runs that a pod's status shows: of each container the previous one and the present one. */
const failuresOf = (pod: V1Pod) =>
  containersOf(pod)
    .flatMap(({ name, restartCount, state, lastState }) => [
      // The count rises when the next run begins.
      { ...lastState?.terminated, name, restarts: Math.max(0, restartCount - (state?.waiting ? 0 : 1)) },
      { ...state?.terminated, name, restarts: restartCount },
    ])
    .filter(({ exitCode, reason }) => exitCode || reason === 'OOMKilled')
    .map((run) => ({ ...run, id: run.containerID ?? `${pod.metadata?.uid}/${run.name}` }));

/** Kubernetes stops a deleted pod, and the sidecars of a finished one. Programs answer SIGTERM with any code, such as 1, 2 or 143. */
export const isStopped = ({ metadata, spec, status }: V1Pod, container: string): boolean =>
  metadata?.deletionTimestamp !== undefined ||
  (/Succeeded|Failed/.test(status?.phase ?? '') &&
    spec?.initContainers?.find(({ name }) => name === container)?.restartPolicy === 'Always');

/** By `NAMESPACE/NAME`. A pod whose deletion the watch has missed stays until Kubernetes' own limit of pods displaces it. */
export const knownPods = () =>
  new LRUCache<string, { pod: PodIdentity; failed: string[] }>({
    max: 150_000,
    ttlAutopurge: true,
  });

/** Remembers the pod, and returns the failures that it did not show before. */
export function notePod(known: ReturnType<typeof knownPods>, { type, object }: Change<V1Pod>) {
  const { namespace, name } = object.metadata ?? {};
  const pod = identityOf(object);
  const [runs, before] = [failuresOf(object), known.get(`${namespace}/${name}`)?.failed ?? []];
  const added = runs.filter(({ id }, at) => !before.includes(id) && runs[at + 1]?.id !== id);
  const failed = [...new Set([...runs.map(({ id }) => id), ...before])].slice(0, runs.length + SPARE_IDS);
  known.set(`${namespace}/${name}`, { pod, failed }, { ttl: type === 'DELETED' ? DELETED_KEPT_MS : 0 });
  return added
    .filter((run) => type !== 'OLD' && (run.reason === 'OOMKilled' || !isStopped(object, run.name)))
    .map((failure) => ({ namespace, pod, failure }));
}

/** An Event may name an object of any namespace, so its own decides where it goes. `pod` is undefined for a pod that is not known. */
export function reportOf(known: ReturnType<typeof knownPods>, event: CoreV1Event) {
  const about = event.involvedObject;
  const namespace = about.namespace && event.metadata.namespace;
  const isOfOwnPod = about.kind === 'Pod' && about.namespace === namespace;
  const pod = isOfOwnPod ? known.get(`${namespace}/${about.name}`)?.pod : null;
  return { namespace, pod, event };
}
