// A workload's verdict, and the times that all parts of its state machine share.
import type { Urgency } from '../../../common/contract/trouble.ts';
import type { PodIdentity } from '../../shipping/pod-source.ts';
import type { Reason } from './facts.ts';

/** A state counts once it has lasted so long. */
export const MOMENT_MS = 30_000;
export const HOUR_MS = 3_600_000;
export const DAY_MS = 24 * HOUR_MS;
/** Something repeats if it has occurred so many times. */
export const REPEATS = 3;

/** Explains a problem, and never sets its urgency. */
export interface Blame extends Reason {
  readonly pod: PodIdentity | undefined;
  readonly kind: 'crash' | 'kubernetes';
  /** Crashes or warnings. */
  readonly count: number;
}

export interface Problem extends Blame {
  readonly rule: 'down' | 'failed' | 'short' | 'crashes' | 'blocks' | 'warns' | 'pending';
  readonly urgency: Urgency;
  readonly sinceMs: number;
}

export const blameOf = (reason: Reason, pod?: PodIdentity, count = 0): Blame => ({
  ...reason,
  pod,
  kind: 'kubernetes',
  count,
});
