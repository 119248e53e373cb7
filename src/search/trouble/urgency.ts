// Whether a problem deserves an alert yet. The list shows every problem at once, but much of what happens in a cluster heals by itself.
import { URGENCIES, type Urgency } from '../../contract/trouble.ts';
import { type Line, OWNERLESS_FIELD } from './lines.ts';
import type { Finding } from './rule.ts';
import { MINUTE_MS } from './timeline.ts';
import type { Workload } from './workloads.ts';

/** How long a problem may last before it alerts. */
export const GRACE_MS = {
  /** For an autoscaler to add a node, for a volume to move, or for the network of a new node. */
  infrastructure: 5 * MINUTE_MS,
  /** Kubernetes replaces the pods of a lost node after five minutes. */
  lostNode: 6 * MINUTE_MS,
  probe: 2 * MINUTE_MS,
  /** After a node has booted, its containers start before the services that they need. */
  boot: 3 * MINUTE_MS,
} as const;

export const isMoreUrgent = (one: Urgency, other: Urgency): boolean =>
  URGENCIES.indexOf(one) > URGENCIES.indexOf(other);

export const criticalIf = (isDue: boolean): Urgency => (isDue ? 'critical' : 'none');

/** A pod without an owner, such as a debug shell, is no service. `line` is an Event about the pod. */
export function limitedFor(workload: Workload, line: Line, urgency: Urgency): Urgency {
  const hasOwner = workload.field !== 'pod' || line.fields[OWNERLESS_FIELD] === undefined;
  return hasOwner || urgency === 'none' ? urgency : 'warning';
}

/** Waiting does not bring a Secret, a ConfigMap or a claim that does not exist. */
export const lacksObject = ({ text }: Line): boolean => /" not found\b/.test(text);

export const urgencyOf = ({ kind, urgency }: Pick<Finding, 'kind' | 'urgency'>): Urgency =>
  urgency ?? (kind === 'crash' || kind === 'kubernetes' ? 'critical' : 'warning');
