// The client for Kubernetes' API server: pods, events, reviews of access, and the members that the StatefulSet wants.
export { ApiClient, ApiServerError, isPostponed, isRefusal, isStale, isUnanswered } from './client.ts';
export { createKubernetes, type Kubernetes, type KubernetesConfig, type KubernetesHooks } from './create.ts';
export { EventRecorder, type LoggerChange, type MemberChange } from './events.ts';
export {
  EPOCH_ANNOTATION,
  type LeaderEndpoints,
  type Pod,
  type PodPatch,
  type PodRole,
  ROLE_LABEL,
} from './pods.ts';
export { connectReviewer } from './reviewer.ts';
export type { WantedMembers } from './wanted-members.ts';
export { type Change, changesOf, type News, pagesOf, WATCH_DEADLINE_MS } from './watch.ts';

/** An empty configuration. The package is slow to load, so it is imported only here and by the first call of a client. */
export async function newKubeConfig() {
  const { KubeConfig } = await import('./client-node.ts');
  return new KubeConfig();
}
