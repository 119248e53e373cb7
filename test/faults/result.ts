// The result of one run of a fault.
import type { Report } from '../../src/tools/verify/index.ts';
import type { LineCounts } from '../support/kube-lines.ts';
import type { Budget } from './budget.ts';

export interface Result {
  readonly fault: string;
  readonly target: string;
  readonly gapMs: number;
  /** From the fault to the start of that gap. Negative if a call was in progress. */
  readonly gapAfterMs: number;
  readonly failed: Readonly<Record<string, number>>;
  /**
   * The longest time without an acknowledgement for a client that only uses the Service and never retries.
   */
  readonly plainGapMs: number | null;
  /** Appends of that client with an unknown outcome. */
  readonly plainUnknown: number;
  readonly plainRefused: number;
  /** How often the leader Service had no endpoint between the fault and full recovery. */
  readonly emptied: number;
  /** The takeover's steps and their times; null if no new leader was expected. */
  readonly budget: Budget | null;
  /** This and the lines are counted only in the first result of a recording. */
  readonly acknowledged: number;
  readonly lines?: LineCounts;
  readonly verdict: Report['verdict'];
  readonly counts: Report['counts'];
}
