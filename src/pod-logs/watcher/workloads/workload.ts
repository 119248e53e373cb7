// The state machine of one workload: what it wants, what is ready, and for how long it has lacked pods. It does no I/O and reads no clock.
// What a new watcher cannot read from the cluster, it does without.
import { HOLDS_MS, PATIENCE_MS } from '../../../common/contract/pod-states.ts';
import type { PodIdentity } from '../../shipping/pod-source.ts';
import { Crashes } from './crashes.ts';
import type { Crash, OwnerFacts, PodFacts } from './facts.ts';
import { MOMENT_MS, type Problem } from './problem.ts';
import { type Lack, type Member, type Situation, verdictOf, type Warning } from './verdict.ts';

type Pods = Pick<Situation, 'wanted' | 'ready' | 'lacking' | 'refusal'>;

/** The kubelet's repeats say less than the warning that names the cause. */
const MERE_REPEAT = /^BackOff|^Failed: Error: \w+$/;

/** A controller that cannot create a pod doubles its wait up to 1,000 s, and Kubernetes drops some of its Events. */
const retryMsAfter = ({ firstMs, lastMs }: Warning): number =>
  lastMs + Math.min(2 * (MOMENT_MS + lastMs - firstMs), 35 * 60_000);

const isLive = ({ state }: Member): boolean => state === 'ready' || state === 'lacking';

/** A pod that crashes is ready for moments, which must not count as a recovery. */
const isSteady = ({ sinceMs, hasRestarted, hasRelapsed }: Member, nowMs: number): boolean =>
  nowMs - sinceMs >= (hasRestarted || hasRelapsed ? PATIENCE_MS : MOMENT_MS);

/** Adds a round to a lack. The objects' own times show that it has lasted without a break since `unbrokenMs`. */
const prolonged = (lack: Lack | undefined, passedMs: number, unbrokenMs: number, nowMs: number): Lack => ({
  sinceMs: Math.min(lack?.sinceMs ?? nowMs, unbrokenMs),
  totalMs: Math.max((lack?.totalMs ?? 0) + passedMs, nowMs - unbrokenMs),
});

export class Workload {
  /** By uid. */
  readonly #members = new Map<string | undefined, Member>();
  /** By name. A CronJob has several. */
  readonly #owners = new Map<string, OwnerFacts>();
  /** By object and reason. */
  readonly #warnings = new Map<string, Warning>();
  readonly #mayPage: boolean;
  #hasHadOwner = false;
  /** It is well, and time alone changes nothing. */
  #isQuiet = false;
  #advancedMs: number | undefined;
  /** When it last had a ready pod, or wanted none. */
  #servedMs = 0;
  #down: Lack | undefined;
  #short: Lack | undefined;
  #crashes = new Crashes();
  /** The latest failure, success and skipped run among its Jobs. */
  #failure: OwnerFacts['outcome'];
  #succeededMs = 0;
  #skippedMs = 0;
  /** The Events about refused pods since a pod was last created or deleted. */
  #refusals: Warning | undefined;

  constructor(mayPage: boolean) {
    this.#mayPage = mayPage;
  }

  /** Null if the pod is deleted. */
  notePod(pod: PodIdentity, facts: PodFacts | null): void {
    this.#isQuiet = false;
    const before = this.#members.get(pod.uid);
    if (before === undefined || facts === null) this.#refusals = undefined;
    if (pod.collect === 'false' && this.#crashes.latest?.pod.uid === pod.uid) this.#crashes = new Crashes();
    if (facts === null) {
      this.#members.delete(pod.uid);
      return;
    }
    const relapses = before?.state === 'ready' && facts.state !== 'ready';
    const hasRelapsed = relapses || facts.hasRelapsed || before?.hasRelapsed === true;
    // A rollout that advances is not short of pods, however long it takes.
    const advances = before?.state === 'lacking' && facts.state === 'ready' && !hasRelapsed;
    if (advances && this.#short) this.#short = { ...this.#short, totalMs: 0 };
    this.#members.set(pod.uid, { ...facts, pod, hasRelapsed, warning: before?.warning });
    // A short run is never steady, so its success counts instead. It says nothing about a pod that keeps restarting.
    if (facts.state !== 'done' || before === undefined || before.state === 'done') return;
    if (this.#members.values().some((one) => isLive(one) && one.hasRestarted)) return;
    this.#down = this.#short = undefined;
    this.#servedMs = this.#advancedMs ?? 0;
  }

  /** Null if the owner is deleted. The outcome of a Job outlives it. */
  noteOwner(name: string, facts: OwnerFacts | null): void {
    this.#isQuiet = false;
    this.#hasHadOwner = true;
    if (facts === null) this.#owners.delete(name);
    else this.#owners.set(name, facts);
    if (facts?.outcome === undefined) return;
    const { timeMs, failure } = facts.outcome;
    if (failure !== undefined) {
      if (timeMs >= (this.#failure?.timeMs ?? 0)) this.#failure = facts.outcome;
    } else if (timeMs > this.#succeededMs) {
      this.#succeededMs = timeMs;
      if (timeMs >= (this.#crashes.latest?.timeMs ?? 0)) this.#crashes = new Crashes();
    }
  }

  /** Once for each crash. The warning before a kill has the result of the probe. */
  noteCrash(pod: PodIdentity, crash: Crash): void {
    this.#isQuiet = false;
    const message = (crash.isKill && this.#members.get(pod.uid)?.warning) || crash.message;
    if (crash.timeMs > this.#succeededMs) this.#crashes.add(pod, { ...crash, message });
  }

  /** The warnings about an unready pod only explain its state. So does a failed probe, which makes a pod unready or kills it if it matters. */
  noteWarning(key: string, warning: Warning): void {
    this.#isQuiet = false;
    const member = warning.pod && this.#members.get(warning.pod.uid);
    if (member && !MERE_REPEAT.test(warning.message)) member.warning = warning.message;
    if (warning.message.startsWith('FailedCreate:'))
      this.#refusals = { ...warning, firstMs: (this.#refusals ?? warning).firstMs };
    const isOfUnready = member && (member.state !== 'ready' || warning.lastMs <= member.sinceMs);
    if (isOfUnready || warning.message.startsWith('Unhealthy:')) return;
    const known = this.#warnings.get(key);
    if (known) this.#warnings.set(key, { ...warning, firstMs: known.firstMs, count: known.count + 1 });
    else if (warning.firstMs > (member?.sinceMs ?? 0)) this.#warnings.set(key, warning);
    else this.#warnings.set(key, { ...warning, firstMs: warning.lastMs, count: 1 });
  }

  /** Its CronJob has skipped a run. */
  noteSkip(timeMs: number): void {
    this.#isQuiet = false;
    this.#skippedMs = Math.max(this.#skippedMs, timeMs);
  }

  /** Whether it can be forgotten, if it has no problem. */
  get isEmpty(): boolean {
    return this.#members.size + this.#owners.size + this.#warnings.size === 0 && !this.#short;
  }

  /** Takes the workload to the present, and returns its problem. `open` is the one that the log has. */
  advance(nowMs: number, open: Problem | undefined, isOwnerStale: boolean): Problem | undefined {
    // While no round ran, the pods may have been ready.
    const passedMs = Math.min(nowMs - (this.#advancedMs ?? nowMs), MOMENT_MS);
    this.#advancedMs = nowMs;
    if (this.#isQuiet) {
      this.#servedMs = nowMs;
      return undefined;
    }
    const pods = this.#podsAt(nowMs, this.#hasHadOwner && !isOwnerStale);
    this.#advanceLacks(pods, passedMs, nowMs);
    this.#forget(nowMs, open);
    const problem = verdictOf({
      ...pods,
      nowMs,
      open,
      worst: this.#mayPage ? 'critical' : 'warning',
      down: this.#down,
      short: this.#short,
      crashes: this.#crashes,
      hasCrashedPod: this.#members.has(this.#crashes.latest?.pod.uid),
      owners: [...this.#owners.values()],
      failure: this.#failure,
      succeededMs: this.#succeededMs,
      skippedMs: this.#skippedMs,
      warnings: [...this.#warnings.values()],
    });
    if (problem !== undefined || this.#down || this.#short) return problem;
    this.#crashes.prune();
    const waits = this.#members.values().some(({ sinceMs }) => sinceMs > nowMs || sinceMs < this.#skippedMs);
    this.#isQuiet = this.#warnings.size === 0 && !waits;
    return undefined;
  }

  /** It wants the larger of its owner's number and its live pods, so the pods of other controllers are judged too. */
  #podsAt(nowMs: number, knowsOwner: boolean): Pods {
    const owners = knowsOwner ? [...this.#owners.values()] : [];
    const due = [...this.#members.values()].filter((one) => isLive(one) || one.sinceMs <= nowMs);
    const live = due.filter((one) => isLive(one) || (one.state === 'leaving' && !knowsOwner));
    // Without an owner's number, only Events show that a controller wants another pod.
    const needsEvents = !knowsOwner || owners.some(({ isActive }) => isActive);
    const isRefused = needsEvents && this.#refusals !== undefined && nowMs < retryMsAfter(this.#refusals);
    const refusal = isRefused ? this.#refusals?.message : owners.find((one) => one.refusal)?.refusal;
    const excused = refusal === undefined ? this.#members.size - due.length : 0;
    return {
      wanted: Math.max(live.length + Number(isRefused), ...owners.map(({ wanted }) => wanted - excused)),
      ready: live.filter(({ state }) => state === 'ready'),
      lacking: due.filter(({ reason }) => reason).sort((one, other) => one.sinceMs - other.sinceMs),
      refusal,
    };
  }

  /** The time without pods adds up until pods are steady again. */
  #advanceLacks({ wanted, ready, lacking, refusal }: Pods, passedMs: number, nowMs: number): void {
    const steady = ready.filter((member) => isSteady(member, nowMs)).length;
    if (wanted > 0 && ready.length === 0) {
      const unbrokenMs = Math.max(this.#servedMs, lacking.at(-1)?.sinceMs ?? nowMs);
      this.#down = prolonged(this.#down, passedMs, unbrokenMs, nowMs);
    } else {
      this.#servedMs = nowMs;
      if (steady > 0 || wanted === 0) this.#down = undefined;
    }
    if (ready.length < wanted || refusal !== undefined)
      this.#short = prolonged(this.#short, passedMs, lacking[0]?.sinceMs ?? nowMs, nowMs);
    else if (steady >= wanted) this.#short = undefined;
  }

  /** Drops old warnings. The crashes and warnings that explain a lack must not become a second problem when it ends. */
  #forget(nowMs: number, open: Problem | undefined): void {
    const explainsLack = open?.rule === 'down' || open?.rule === 'short';
    if (explainsLack) this.#crashes.occasions = [];
    for (const [key, warning] of this.#warnings) {
      const isOfDeleted = warning.pod !== undefined && !this.#members.has(warning.pod.uid);
      if (isOfDeleted || nowMs - warning.lastMs >= HOLDS_MS) this.#warnings.delete(key);
      else if (explainsLack) this.#warnings.set(key, { ...warning, firstMs: warning.lastMs, count: 1 });
    }
  }
}
