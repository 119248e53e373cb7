// A rule finds one kind of trouble in two steps. It first looks only at a workload's counts, and reads lines only if those are suspicious.
import { type TroubleRow, URGENCIES, type Urgency } from '../../../common/contract/trouble.ts';
import type { Line } from './lines.ts';
import type { Scans, Sliced } from './scans.ts';
import { MINUTE_MS, type Timeline } from './timeline.ts';
import type { Workload } from './workloads.ts';

/** Findings that began within this time probably have one cause. */
export const SAME_TROUBLE_MS = 5 * MINUTE_MS;

/** What a rule knows of a row. */
export interface Finding
  extends Pick<
    TroubleRow,
    'kind' | 'problem' | 'count' | 'since' | 'ended' | 'silentSince' | 'cause' | 'example'
  > {
  /** Without it, it is a warning. */
  readonly urgency?: Urgency;
  /** The watcher's record, if it is a verdict. Its count and its start are then exact. */
  readonly record?: Line;
  /** The term that selects its lines among those of the workload. */
  readonly term?: string;
  /** It may be accepted, as a retired service is. So another finding that began later and goes on takes its place. */
  readonly mayBeKnown?: boolean;
  /** Orders findings of one kind: the worst has the highest. */
  readonly severity: number;
}

export const urgencyOf = ({ urgency }: Pick<Finding, 'urgency'>): Urgency => urgency ?? 'warning';

export const isMoreUrgent = (one: Pick<Finding, 'urgency'>, other: Finding): boolean =>
  URGENCIES.indexOf(urgencyOf(one)) > URGENCIES.indexOf(urgencyOf(other));

export interface Suspicion {
  /** What the counts show by themselves. It is listed if no time is left to read lines. */
  readonly draft?: Finding;
  /** Many healthy workloads raise it too, so it does not move this one ahead of other suspects. */
  readonly isUnlikely?: boolean;
  /** Otherwise, it finds a warning at most. */
  readonly mayBeCritical?: boolean;
  /** Null if nothing is wrong after all. If the workload `hasRow`, a finding that has ended changes nothing. Throws CutShort. */
  examine(scans: Scans, hasRow: boolean): Sliced<Finding | null>;
}

export type Rule = (workload: Workload, timeline: Timeline) => Suspicion | null;
