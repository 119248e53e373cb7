// The seven rules of docs/reference/trouble.md, each as a pure function. The first that applies gives the workload's problem.
// If a case is wrong, change one of them, and do not add an eighth.
import { HOLDS_MS, PATIENCE_MS } from '../../../common/contract/pod-states.ts';
import type { Urgency } from '../../../common/contract/trouble.ts';
import type { PodIdentity } from '../../shipping/pod-source.ts';
import type { Crashes } from './crashes.ts';
import type { OwnerFacts, PodFacts } from './facts.ts';
import { type Blame, blameOf, DAY_MS, HOUR_MS, MOMENT_MS, type Problem, REPEATS } from './problem.ts';

/** Kubernetes replaces the pods of a lost node after five minutes. */
const SHORT_MS = PATIENCE_MS + 2 * MOMENT_MS;

export interface Member extends PodFacts {
  readonly pod: PodIdentity;
  /** The latest Warning Event about it. */
  warning: string | undefined;
}

/** The time for which pods have lacked, added up since the workload was last well. */
export interface Lack {
  readonly sinceMs: number;
  readonly totalMs: number;
}

/** The Warning Events with one reason about one object. */
export interface Warning {
  readonly message: string;
  readonly pod: PodIdentity | undefined;
  readonly firstMs: number;
  readonly lastMs: number;
  readonly count: number;
}

/** One workload at one moment. */
export interface Situation {
  readonly nowMs: number;
  /** The problem that the log has. */
  readonly open: Problem | undefined;
  readonly worst: Urgency;
  readonly wanted: number;
  readonly ready: readonly Member[];
  /** The pods that should be ready but are not, the oldest first. */
  readonly lacking: readonly Member[];
  /** Why its controller cannot create a pod. */
  readonly refusal: string | undefined;
  /** Of all its pods, and of any one. */
  readonly down: Lack | undefined;
  readonly short: Lack | undefined;
  readonly crashes: Crashes;
  /** The pod of the latest crash still exists. */
  readonly hasCrashedPod: boolean;
  readonly owners: readonly OwnerFacts[];
  /** The latest failure and success among its Jobs, which may be deleted. */
  readonly failure: OwnerFacts['outcome'];
  readonly succeededMs: number;
  /** When its CronJob last skipped a run. */
  readonly skippedMs: number;
  readonly warnings: readonly Warning[];
}

/** While a workload is mostly down, its crashes and Events start no warning, so that an outage gets one alert instead of two. */
const isMostlyDown = (down: Lack | undefined, nowMs: number): boolean =>
  down !== undefined && 2 * down.totalMs > nowMs - down.sinceMs;

type Rule = (situation: Situation) => Problem | undefined;

/** In doubt, the oldest lacking pod gives the reason. A record about a pod that has opted out would be dropped. */
function whyLacking(situation: Situation, { sinceMs }: Lack): Blame {
  const { nowMs, open, lacking, crashes, hasCrashedPod, refusal, ready, wanted, warnings } = situation;
  const { pod, reason, warning } = lacking.find((one) => one.pod.collect !== 'false') ?? lacking[0] ?? {};
  const crash = hasCrashedPod ? crashes.blameSince(sinceMs) : undefined;
  const crashMs = crash?.timeMs ?? 0;
  const hasStarted = reason === undefined || (reason.run !== undefined && nowMs - crashMs < HOLDS_MS);
  if (crash && crashMs >= sinceMs - MOMENT_MS && hasStarted) return crash;
  if (reason && warning && reason.problem !== 'keeps restarting')
    return blameOf({ problem: reason.problem, message: warning }, pod);
  if (reason) return blameOf(reason, pod);
  // The pods are ready, but have not been so for long enough.
  if (open && ready.length >= wanted && refusal === undefined) return open;
  const message = refusal ?? warnings.at(-1)?.message ?? 'Its controller has not created them';
  return blameOf({ problem: 'cannot create pods', message });
}

/** It wants pods, and has had no ready one for five minutes. In doubt, it alerts, and ends late. */
const isDown: Rule = (situation) => {
  const { down, worst } = situation;
  if (down === undefined || down.totalMs < PATIENCE_MS) return undefined;
  return { ...whyLacking(situation, down), rule: 'down', urgency: worst, sinceMs: down.sinceMs };
};

/** A Job has failed. In doubt, it alerts. */
const hasFailed: Rule = ({ nowMs, open, worst, owners, failure, succeededMs, crashes }) => {
  if (failure === undefined) return undefined;
  const { failure: message = '', timeMs } = failure;
  const isPast = timeMs <= succeededMs || !owners.some(({ outcome }) => outcome?.timeMs === timeMs);
  if (nowMs - timeMs >= (isPast ? HOLDS_MS : DAY_MS)) return undefined;
  if (isPast && open?.rule === 'failed') return open;
  const sinceMs = Math.min(crashes.times[0] ?? timeMs, timeMs);
  const crash = crashes.blameSince(sinceMs);
  const isOfCrash = crash !== undefined && Math.abs(timeMs - (crash.timeMs ?? 0)) < PATIENCE_MS;
  const blame = isOfCrash ? crash : blameOf({ problem: 'the Job failed', message });
  return { ...blame, rule: 'failed', urgency: worst, sinceMs };
};

/** It has lacked a wanted pod for six minutes. In doubt, it stays quiet through rollouts and drains. */
const isShort: Rule = (situation) => {
  const { short, open } = situation;
  if (short === undefined || (short.totalMs < SHORT_MS && open?.rule !== 'short')) return undefined;
  return { ...whyLacking(situation, short), rule: 'short', urgency: 'warning', sinceMs: short.sinceMs };
};

/** It has crashed on three occasions in three days, and at least once for each replica. In doubt, it stays quiet. */
const keepsCrashing: Rule = ({ nowMs, open, wanted, down, crashes, hasCrashedPod }) => {
  const { occasions, times, latest } = crashes;
  const [firstMs = 0] = occasions;
  const spanMs = (occasions.at(-1) ?? 0) - firstMs;
  const repeats = occasions.length >= REPEATS && spanMs <= REPEATS * DAY_MS && times.length >= wanted;
  if (!repeats || (wanted === 0 && !hasCrashedPod)) return undefined;
  // The warning holds for two more cycles.
  const holdsMs = hasCrashedPod ? Math.min(Math.max(spanMs, HOLDS_MS), DAY_MS) : HOLDS_MS;
  if (nowMs - (latest?.timeMs ?? 0) >= holdsMs) return undefined;
  const isOpen = open?.rule === 'crashes';
  if (!isOpen && isMostlyDown(down, nowMs)) return undefined;
  const sinceMs = isOpen ? open.sinceMs : firstMs;
  const blame = crashes.blameSince(sinceMs);
  return blame && { ...blame, rule: 'crashes', urgency: 'warning', sinceMs };
};

/** A Job has run for an hour, and its CronJob has skipped a run for it. In doubt, it is late. */
const blocksNextRun: Rule = ({ nowMs, ready, skippedMs }) => {
  const hung = ready.find(({ sinceMs }) => sinceMs < skippedMs && nowMs - sinceMs >= HOUR_MS);
  if (hung === undefined) return undefined;
  const message = 'The Job still runs, so its CronJob skips the later runs';
  const blame = blameOf({ problem: 'blocks its next run', message }, hung.pod);
  return { ...blame, rule: 'blocks', urgency: 'warning', sinceMs: hung.sinceMs };
};

/** Kubernetes repeats a warning three times over five minutes, and no unready pod accounts for it. In doubt, it stays quiet. */
const keepsWarning: Rule = ({ nowMs, open, down, warnings }) => {
  if (open?.rule !== 'warns' && isMostlyDown(down, nowMs)) return undefined;
  const lasting = warnings.find(
    ({ count, firstMs, lastMs }) => count >= REPEATS && lastMs - firstMs >= PATIENCE_MS,
  );
  if (lasting === undefined) return undefined;
  const { message, pod, count, firstMs } = lasting;
  const blame = blameOf({ problem: 'Kubernetes warns', message }, pod, count);
  return { ...blame, rule: 'warns', urgency: 'warning', sinceMs: firstMs };
};

/** It has lacked a pod for 30 s, or has just crashed. In doubt, it is listed. */
const mayHeal: Rule = (situation) => {
  const { nowMs, open, short, down, crashes, hasCrashedPod } = situation;
  const lack = [short, down].find((one) => one !== undefined && one.totalMs >= MOMENT_MS);
  if (lack !== undefined)
    return { ...whyLacking(situation, lack), rule: 'pending', urgency: 'none', sinceMs: lack.sinceMs };
  if (!hasCrashedPod) return undefined;
  if (nowMs - (crashes.latest?.timeMs ?? 0) >= PATIENCE_MS)
    return down && open?.rule === 'pending' ? open : undefined;
  const sinceMs = crashes.times.find((ms) => nowMs - ms < PATIENCE_MS) ?? crashes.latest?.timeMs ?? nowMs;
  const blame = crashes.blameSince(sinceMs);
  return blame && { ...blame, rule: 'pending', urgency: 'none', sinceMs };
};

const RULES = [isDown, hasFailed, isShort, keepsCrashing, blocksNextRun, keepsWarning, mayHeal];

export function verdictOf(situation: Situation): Problem | undefined {
  for (const rule of RULES) {
    const problem = rule(situation);
    if (problem !== undefined) return problem;
  }
  return undefined;
}
