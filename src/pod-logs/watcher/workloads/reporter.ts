// Decides when a workload's verdict gets a record. Each record has the whole problem, so a lost, repeated or erased one heals.
import { PATIENCE_MS, type RecordedState } from '../../../common/contract/pod-states.ts';
import type { PodIdentity } from '../../shipping/pod-source.ts';
import type { Problem } from './problem.ts';
import type { Workload } from './workload.ts';

/** A new count or message waits this long after a record, because many replicas can crash in each round. */
const DETAILS_MS = 10_000;

export interface ProblemReport {
  readonly namespace: string | undefined;
  readonly pod: PodIdentity;
  readonly problem: Problem;
  readonly state: RecordedState;
  readonly nowMs: number;
}

const detailsOf = ({ problem, message, pod, count }: Problem): string =>
  JSON.stringify([problem, message, pod?.uid, count]);
const isOutage = (problem: Problem | undefined): boolean =>
  problem?.rule === 'down' && problem.urgency === 'critical';

export class Reporter {
  readonly workload: Workload;
  readonly #namespace: string | undefined;
  /** Without a workload's name, each pod has its own row in the trouble list. */
  readonly #hasRowPerPod: boolean;
  /** The source of a record that blames no pod. */
  source: PodIdentity;
  /** The problem that the log has. */
  open: Problem | undefined;
  #recordedMs = 0;
  /** Of the round before. */
  #formerRule: Problem['rule'] | undefined;
  /** A record has replaced those of earlier watchers. */
  #hasTakenOver = false;

  constructor(workload: Workload, namespace: string | undefined, source: PodIdentity, hasRowPerPod: boolean) {
    this.workload = workload;
    this.#namespace = namespace;
    this.source = source;
    this.#hasRowPerPod = hasRowPerPod;
  }

  /** Takes the verdict of each round. While the watcher `isNew`, its clocks may not have caught up with an earlier watcher's. */
  reportsOf(verdict: Problem | undefined, nowMs: number, isNew: boolean): ProblemReport[] {
    const { open } = this;
    // A watch that catches up shows states that are long over, each for a moment.
    const problem = verdict?.rule === this.#formerRule ? verdict : open;
    this.#formerRule = verdict?.rule;
    if (!this.#isDue(problem, nowMs)) return [];
    this.open = problem;
    this.#recordedMs = nowMs;
    this.#hasTakenOver ||= !isNew || problem === undefined || problem.urgency === 'critical';

    const reports: ProblemReport[] = [];
    const leavesRow = this.#hasRowPerPod && problem?.pod?.name !== open?.pod?.name;
    if (open && (problem === undefined || leavesRow)) reports.push(this.#reportOf(open, 'over', nowMs));
    if (problem) reports.push(this.#reportOf(problem, this.#hasTakenOver ? 'open' : 'provisional', nowMs));
    // Loggers of 0.12.0 read only these two states. They are earlier, so that newer loggers read the record above.
    const outage = [problem, open].find(isOutage);
    if (outage) {
      const report = this.#reportOf(outage, outage === problem ? 'down' : 'up', nowMs - 1);
      reports.push({ ...report, pod: { ...report.pod, uid: undefined } });
    }
    return reports;
  }

  #isDue(problem: Problem | undefined, nowMs: number): boolean {
    const { open } = this;
    if (problem === undefined || open === undefined) return problem !== open;
    const ageMs = nowMs - this.#recordedMs;
    if (problem.rule !== open.rule || ageMs >= PATIENCE_MS) return true;
    return ageMs >= DETAILS_MS && detailsOf(problem) !== detailsOf(open);
  }

  #reportOf(problem: Problem, state: RecordedState, nowMs: number): ProblemReport {
    return { namespace: this.#namespace, pod: problem.pod ?? this.source, problem, state, nowMs };
  }
}
