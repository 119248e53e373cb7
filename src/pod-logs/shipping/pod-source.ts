// The source of a pod's records: its uid, labels and workload, and whether it has opted out. The collector and the watcher of Events both
// take it from here, because the trouble list finds the lines of a crash by the source of its Event.
import type { V1Pod } from '@kubernetes/client-node';

/** Resource attributes. A new object means that they may have changed. */
export type PodAttributes = Readonly<Record<string, string>>;

export interface PodIdentity {
  readonly name?: string | undefined;
  readonly uid?: string | undefined;
  readonly labels?: Readonly<Record<string, string>> | undefined;
  readonly owner?: { readonly kind: string; readonly name: string } | undefined;
  readonly collect?: string | undefined;
  readonly node?: string | undefined;
}

export const OPT_OUT = 'dlog.collect';
export const OPT_OUT_ANNOTATION = 'distributed-logger/collect';
const LABEL = 'k8s.pod.label.';
/** Each request repeats the labels, and anybody who may create a pod chooses them. */
const LABELS_MAX_CHARS = 64 * 1024;
/** They choose the annotation with a static pod's uid too. A real one is a part of a directory's name. */
const UID_MAX_CHARS = 255;
const WORKLOAD_KINDS = ['Deployment', 'StatefulSet', 'DaemonSet', 'CronJob', 'Job', 'ReplicaSet'];
/** A ReplicaSet and a Job have the name of their owner in theirs. The loggers use the same rules for other shippers. */
const DEPLOYMENT_IN_NAME = /^([^\n]+)-[4-9bcdf]{6,10}$/;
const CRON_JOB_IN_NAME = /^([^\n]+)-(?:2[5-9]|3\d)\d{6}$/;

const withValues = (all: Record<string, string | undefined>): PodAttributes =>
  Object.fromEntries(Object.entries(all).filter((entry): entry is [string, string] => Boolean(entry[1])));

/** The kubelet knows a static pod by another uid than the API does. Its log directory and its Events have that uid. */
function uidOf({ metadata = {} }: V1Pod): string | undefined {
  const isOfNode = metadata.ownerReferences?.some(({ kind }) => kind === 'Node');
  return (
    (isOfNode && metadata.annotations?.['kubernetes.io/config.mirror']?.slice(0, UID_MAX_CHARS)) ||
    metadata.uid
  );
}

function labelsOf({ metadata }: V1Pod): Record<string, string> {
  let chars = 0;
  const kept = Object.entries(metadata?.labels ?? {}).filter(([key, value]) => {
    chars += LABEL.length + key.length + value.length;
    return value !== '' && chars <= LABELS_MAX_CHARS;
  });
  return Object.fromEntries(kept);
}

export function identityOf(pod: V1Pod): PodIdentity {
  const { name, annotations, ownerReferences = [] } = pod.metadata ?? {};
  const owners = ownerReferences.toSorted(
    (one, other) => Number(!one.controller) - Number(!other.controller),
  );
  const owner =
    owners.find(({ kind }) => WORKLOAD_KINDS.includes(kind)) ?? owners.find((one) => one.controller);
  return {
    name,
    uid: uidOf(pod),
    labels: labelsOf(pod),
    owner: owner && { kind: owner.kind, name: owner.name },
    collect: annotations?.[OPT_OUT_ANNOTATION]?.slice(0, 100),
    node: pod.spec?.nodeName,
  };
}

/** Takes the owner of a pod with the pod's label `pod-template-hash`, or the object that an Event is about. */
export function workloadOf(
  { kind = '', name = '' }: { kind?: string; name?: string },
  hash = '',
): PodAttributes {
  if (kind === 'ReplicaSet') {
    const isHashed = hash !== '' && name.endsWith(`-${hash}`);
    const deployment = isHashed ? name.slice(0, -hash.length - 1) : DEPLOYMENT_IN_NAME.exec(name)?.[1];
    if (deployment) return { 'k8s.deployment.name': deployment };
  }
  if (!WORKLOAD_KINDS.includes(kind)) return {};
  const cronJob = kind === 'Job' ? CRON_JOB_IN_NAME.exec(name)?.[1] : undefined;
  return withValues({ 'k8s.cronjob.name': cronJob, [`k8s.${kind.toLowerCase()}.name`]: name });
}

/** What only the API can tell about a pod. The path of a log file has the rest. */
export function sourceOf({ owner, labels = {}, collect }: PodIdentity): PodAttributes {
  return {
    ...workloadOf(owner ?? {}, labels['pod-template-hash']),
    ...Object.fromEntries(Object.entries(labels).map(([key, value]) => [LABEL + key, value])),
    ...withValues({ [OPT_OUT]: collect }),
  };
}

export const attributesOf = (pod: V1Pod): PodAttributes => sourceOf(identityOf(pod));

export const directoryOf = (pod: V1Pod): string =>
  `${pod.metadata?.namespace}_${pod.metadata?.name}_${uidOf(pod)}`;
