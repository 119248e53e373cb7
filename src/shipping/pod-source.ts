// The source of a pod's lines: its labels, its workload, and whether it has opted out.
import type { V1Pod } from '@kubernetes/client-node';

/** The resource attributes that a pod's lines get from the API. A new object means that they may have changed. */
export type PodAttributes = Readonly<Record<string, string>>;

export const OPT_OUT = 'dlog.collect';
/** Each request repeats the labels, and anybody who may create a pod chooses them. */
const LABELS_MAX_CHARS = 64 * 1024;
/** A CronJob ends the name of a Job with the minute for which it was scheduled. */
const SCHEDULE_MAX_MINUTES = 24 * 60;

/** The workload comes from the names of the pod's owners, by the rules of the OpenTelemetry Collector's k8s_attributes processor. */
export function attributesOf({ metadata = {} }: V1Pod): PodAttributes {
  const { labels = {}, annotations = {}, ownerReferences = [], creationTimestamp = 0 } = metadata;
  const attributes: Record<string, string> = {};
  for (const { kind, name } of ownerReferences) {
    if (['StatefulSet', 'DaemonSet', 'Job'].includes(kind))
      attributes[`k8s.${kind.toLowerCase()}.name`] = name;
    const hash = labels['pod-template-hash'];
    if (kind === 'ReplicaSet' && hash && name.endsWith(`-${hash}`))
      attributes['k8s.deployment.name'] = name.slice(0, -hash.length - 1);
    const minute = kind === 'Job' ? /-(\d{8})$/.exec(name) : null;
    const createdMinute = Math.floor(new Date(creationTimestamp).getTime() / 60_000);
    if (minute && Math.abs(createdMinute - Number(minute[1])) <= SCHEDULE_MAX_MINUTES)
      attributes['k8s.cronjob.name'] = name.slice(0, minute.index);
  }
  let chars = 0;
  for (const [key, value] of Object.entries(labels)) {
    chars += key.length + value.length + 'k8s.pod.label.'.length;
    if (value !== '' && chars <= LABELS_MAX_CHARS) attributes[`k8s.pod.label.${key}`] = value;
  }
  const collect = annotations['distributed-logger/collect'];
  if (collect) attributes[OPT_OUT] = collect.slice(0, 100);
  return attributes;
}

/** The kubelet names the directory of a static pod with another uid than the API's, which this annotation has. */
export function directoryOf({ metadata = {} }: V1Pod): string {
  const uid = metadata.annotations?.['kubernetes.io/config.mirror'];
  const isOfNode = metadata.ownerReferences?.some(({ kind }) => kind === 'Node');
  return `${metadata.namespace}_${metadata.name}_${(isOfNode && uid) || metadata.uid}`;
}
