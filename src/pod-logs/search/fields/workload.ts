// The workload of a pod: the Deployment, CronJob or other controller that people know it by. Many shippers name only the pod, so the
// workload is also derived from the labels and names that Kubernetes' controllers give to their pods.

export interface Workload {
  readonly kind: string;
  readonly name: string;
}

/** A CronJob owns Jobs and a Deployment owns ReplicaSets, so the earlier kind wins. */
export const WORKLOAD_KINDS = ['CronJob', 'Deployment', 'StatefulSet', 'DaemonSet', 'Job', 'ReplicaSet'];

/** A ReplicaSet's name ends with the hash of its template: a 32-bit number whose digits are mapped to these characters. */
const OF_DEPLOYMENT = /^(.+)-[4-9bcdf]{6,10}$/;
/** A CronJob's Job ends with its scheduled minute since 1970. That begins with a digit which no hash has. */
const OF_CRON_JOB = /^(.+)-(?:2[5-9]|3\d)\d{6}$/;
/** The API server adds five random characters to a prefix, which it cuts to fit into 63. */
const RANDOM_CHARS = 5;
const NAME_CHARS_MAX = 63;

function named(kind: string, name: string | undefined): Workload | null {
  return name ? { kind, name } : null;
}

function topOf(owner: Workload): Workload {
  const { kind, name } = owner;
  if (kind === 'ReplicaSet') return named('Deployment', OF_DEPLOYMENT.exec(name)?.[1]) ?? owner;
  return (kind === 'Job' ? named('CronJob', OF_CRON_JOB.exec(name)?.[1]) : null) ?? owner;
}

function deploymentOf(pod: string, hash: string): string | undefined {
  const [, name, end = ''] = /^(.+)-([^-]+-?)$/.exec(pod.slice(0, -RANDOM_CHARS)) ?? [];
  const isCut = pod.length === NAME_CHARS_MAX && hash.startsWith(end);
  return end === `${hash}-` || isCut ? name : undefined;
}

/**
 * `owner` is the controller that the shipper names. Without that or a controller's label, only the names of a Deployment's and a
 * CronJob's pods are reliable: `db-0` may be a StatefulSet's pod, or a static one on the node `0`.
 */
export function workloadOf(
  pod: string,
  owner: Workload | null,
  label: (name: string) => string | undefined,
): Workload | null {
  const direct = owner ?? named('Job', label('batch.kubernetes.io/job-name') ?? label('job-name'));
  // The node owns its static pods.
  if (direct !== null) return direct.kind === 'Node' ? null : topOf(direct);
  if (label('statefulset.kubernetes.io/pod-name') === pod)
    return named('StatefulSet', /^(.+)-\d+$/.exec(pod)?.[1]);
  const stem = /^(.+)-[a-z\d]{5}$/.exec(pod)?.[1] ?? '';
  if (label('pod-template-generation') !== undefined) return named('DaemonSet', stem);
  const hash = label('pod-template-hash');
  return (
    named('Deployment', hash && deploymentOf(pod, hash)) ??
    named('Deployment', OF_DEPLOYMENT.exec(stem)?.[1]) ??
    named('CronJob', OF_CRON_JOB.exec(stem)?.[1])
  );
}
