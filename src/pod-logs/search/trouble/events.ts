// What Kubernetes' Events say about a workload's pods. The collector writes each as `REASON: MESSAGE`.
import type { Period } from '../protocol/types.ts';
import type { Line } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import type { Workload } from './workloads.ts';

export const OWN_LINES = 'NOT stream:=event';
/** Kubernetes' own Events are at most warnings. The collector makes an error of a container that failed. */
export const CRASHES = 'stream:=event AND level:>=error';
/** The watcher's records, of any release. */
export const STATES = 'stream:=event AND level:debug';
/** The records of the problems that stay listed after their end: crashes, and all that raised an alert. */
export const LISTED_PROBLEMS = `${STATES} AND pod_state:(open OR provisional OR over) AND (problem_kind:=crash OR urgency:(warning OR critical))`;
/** A Deployment starts a ReplicaSet, and other controllers replace their pods. */
export const ROLLOUTS = `stream:=event AND level:info AND (reason:=ScalingReplicaSet AND message:"Scaled up" AND (message:"from 0" OR NOT message:from) OR reason:=SuccessfulDelete AND workload_kind:(StatefulSet OR DaemonSet))`;
export const STOP_REASONS = ['Killing', 'SuccessfulDelete', 'ScalingReplicaSet', 'TaintManagerEviction'];

const EVENTS_READ = 50;

/** The newest first. */
export function eventsOf(
  scans: Scans,
  workload: Workload,
  reasons: readonly string[],
  period: Period,
): Sliced<Line[]> {
  const query = `stream:=event AND (${reasons.map((reason) => `reason:=${reason}`).join(' OR ')})`;
  return scans.newest(EVENTS_READ, { workload, query, period, isWhole: true });
}

const isProbeKill = ({ fields, text }: Line): boolean =>
  fields.reason === 'Killing' && / failed \w+ probe/.test(text);

/** Whether this Event says that the pod is removed. */
export function stops(event: Line, pod: string | undefined): boolean {
  const { fields, text } = event;
  if (pod === undefined) return false;
  switch (fields.reason) {
    case 'Killing':
      return fields.pod === pod && !isProbeKill(event);
    case 'TaintManagerEviction':
      return fields.pod === pod && text.includes('Marking for deletion');
    case 'SuccessfulDelete':
      return text.split(' ').includes(pod);
    default: {
      const replicaSet = /Scaled down replica set (\S+) .*\bto 0\b/.exec(text)?.[1];
      return replicaSet !== undefined && pod.startsWith(`${replicaSet}-`);
    }
  }
}
