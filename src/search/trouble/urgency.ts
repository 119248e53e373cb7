// Whether a problem deserves an alert yet. It is critical if something is down: a crash loop, a failed Job, or a workload without a ready
// pod. Any other problem is a warning once it has lasted or repeated.
import { URGENCIES, type Urgency } from '../../contract/trouble.ts';
import { type Line, OWNERLESS_FIELD } from './lines.ts';
import type { Finding } from './rule.ts';
import { MINUTE_MS } from './timeline.ts';
import type { Workload } from './workloads.ts';

/** After a node has booted, its containers start before the services that they need. */
export const BOOT_MS = 3 * MINUTE_MS;
/** A problem repeats if it has occurred so many times. */
export const REPEATS_MIN = 3;

export const isMoreUrgent = (one: Urgency, other: Urgency): boolean =>
  URGENCIES.indexOf(one) > URGENCIES.indexOf(other);

export const warningIf = (isDue: boolean): Urgency => (isDue ? 'warning' : 'none');

/** A pod without an owner, such as a debug shell, is no service. `line` is an Event about the pod. */
export function limitedFor(workload: Workload, line: Line, urgency: Urgency): Urgency {
  const hasOwner = workload.field !== 'pod' || line.fields[OWNERLESS_FIELD] === undefined;
  return hasOwner || urgency === 'none' ? urgency : 'warning';
}

export const urgencyOf = ({ kind, urgency }: Pick<Finding, 'kind' | 'urgency'>): Urgency =>
  urgency ?? (kind === 'crash' ? 'critical' : 'warning');
