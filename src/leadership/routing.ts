// Judges the outcome of the label: does the leader Service route to this leader, and to which members could it route? The chart's Service
// routes to the pods that have its label. Without publishNotReadyAddresses, they must also be ready and not being deleted. This file makes
// no call: route-watch.ts and the label keeper read Kubernetes, and route-handover.ts decides when to hand over.
import type { LeaderEndpoints } from '../common/kubernetes/index.ts';
import { KubeletProbes } from './kubelet-probes.ts';
import type { LabelKeeper } from './label-keeper.ts';
import type { Replicated } from './role.ts';
import {
  type PodState,
  type PodsRead,
  REPORTED_PODS_MAX,
  type ReceivedRouteReport,
  type RouteReport,
} from './route-report.ts';

/** Why the Service does not route to the leader. The keys are the values of the gauge's label `reason`. */
export const ROUTE_OBSTACLES = {
  terminating: 'its pod is being deleted',
  unready: 'Kubernetes has marked its pod as not ready',
  starting: 'its pod is not ready yet',
  'label-refused': 'it is not permitted to label its pod',
  'api-unreachable': 'it cannot reach the API server to label its pod',
  unlabelled: 'its pod does not have the label yet',
  'no-endpoint': "its pod is ready and labelled, but the Service's EndpointSlices do not list it",
} as const;
export type RouteObstacle = keyof typeof ROUTE_OBSTACLES;

/** How long Kubernetes may take to learn that a logger has become ready. */
const STARTING_MS = 15_000;
/** A busy node fails single reads. After failures for this long, the last read of the endpoints proves nothing. */
const CUT_OFF_MS = 5000;
/** A refusal of the label is forgotten once another leader has had its label for this long. */
const REFUSAL_KEPT_MS = 10 * 60_000;

export interface RoutingParts {
  readonly id: string;
  readonly podName: string;
  readonly replicated: Pick<Replicated, 'role' | 'members'>;
  readonly label: Pick<LabelKeeper, 'state' | 'lastRead' | 'isRefused'>;
  readonly reports: { readonly routes: readonly ReceivedRouteReport[] };
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
}

/** A follower that the Service could route to. */
export interface RoutableMember {
  readonly id: string;
  /** Undefined outside Kubernetes, and without a recent one. Then only its pod is known. */
  readonly report: RouteReport | undefined;
}

export class Routing {
  readonly #parts: RoutingParts;
  readonly #probes = new KubeletProbes();
  #watched: PodsRead | null = null;
  /** Since when the leader's reads of the pods have failed. */
  #failingSinceMs: number | null = null;
  #endpoints: LeaderEndpoints | null = null;
  #endpointsFailingSinceMs: number | null = null;
  #mayReadEndpoints = true;
  #isReady = false;
  /** Until then an unready pod only lags behind its logger, which has just become ready. */
  #startingUntilMs = Number.POSITIVE_INFINITY;
  #refusedUntilMs = Number.NEGATIVE_INFINITY;

  constructor(parts: RoutingParts) {
    this.#parts = parts;
  }

  /** The leader has read the pods; null if that failed. */
  sawPods(read: PodsRead | null): void {
    if (read === null) this.#failingSinceMs ??= this.#parts.nowMs();
    else this.#failingSinceMs = null;
    this.#watched = read ?? this.#watched;
  }

  /** Null if this logger may not read them. */
  sawEndpoints(endpoints: LeaderEndpoints | null): void {
    this.#endpoints = endpoints;
    this.#endpointsFailingSinceMs = null;
    this.#mayReadEndpoints = endpoints !== null;
  }

  /** The last read stands. Otherwise a failing API server would make a missing endpoint look repaired. */
  missedEndpoints(): void {
    this.#endpointsFailingSinceMs ??= this.#parts.nowMs();
  }

  probed(): void {
    // Until a pod is ready, the kubelet probes it more often than later.
    if (this.#ownPod?.isReady) this.#probes.heard(this.#parts.nowMs());
    else this.#probes.reset();
  }

  /** Call this at least every second, with the answer that a readiness probe would get. */
  update(isReady: boolean): void {
    const nowMs = this.#parts.nowMs();
    if (isReady && !this.#isReady) this.#startingUntilMs = nowMs + STARTING_MS;
    if (isReady && this.#ownPod?.isReady) this.#startingUntilMs = nowMs;
    this.#isReady = isReady;
    this.#rememberRefusal(nowMs);
    if (this.isJudged) return;
    // Only a leader refreshes these.
    this.#failingSinceMs = null;
    this.#endpoints = null;
    this.#endpointsFailingSinceMs = null;
  }

  /** True for a leader on Kubernetes. */
  get isJudged(): boolean {
    const { replicated, label } = this.#parts;
    return replicated.role.kind === 'leader' && label.state().enabled;
  }

  /** Null if the Service routes to this leader as far as any member knows, and unless `isJudged`. */
  get obstacle(): RouteObstacle | null {
    if (!this.isJudged) return null;
    const { label, podName } = this.#parts;
    const pod = this.#ownPod;
    if (pod?.role === 'leader' && !this.#cannotRead && this.#endpoints?.routed.includes(podName)) return null;
    if (this.podFault !== null) return this.podFault;
    if (pod?.role !== 'leader') {
      if (label.isRefused) return 'label-refused';
      return this.#cannotRead ? 'api-unreachable' : 'unlabelled';
    }
    if (!pod.isReady) return 'starting';
    return this.#endpoints === null || this.#endpoints.routed.includes(podName) ? null : 'no-endpoint';
  }

  /** A reason to hand over even while the Service routes to this leader. */
  get podFault(): 'terminating' | 'unready' | null {
    const pod = this.#ownPod;
    const isStarting = this.#parts.nowMs() < this.#startingUntilMs;
    if (pod?.isTerminating) return 'terminating';
    if (pod?.isReady === false && !isStarting) return 'unready';
    return null;
  }

  /**
   * Whether an unready pod may be costing this leader its route. It is not enough that the EndpointSlices lack the pod: they lack every
   * new leader for a while.
   */
  get mayBeDropped(): boolean {
    const { label, podName, nowMs } = this.#parts;
    const isCutOff = [this.#failingSinceMs, this.#endpointsFailingSinceMs].some(
      (sinceMs) => sinceMs !== null && nowMs() - sinceMs >= CUT_OFF_MS,
    );
    if (isCutOff || !this.#mayReadEndpoints || label.isRefused) return true;
    return this.#endpoints?.dropped.includes(podName) ?? false;
  }

  get isKubeletSilent(): boolean {
    return this.#probes.areSilent(this.#parts.nowMs());
  }

  get probePeriodMs(): number {
    return this.#probes.periodMs;
  }

  /** The followers against which nothing is known; outside Kubernetes, all. */
  get routable(): readonly RoutableMember[] {
    const { replicated, reports } = this.#parts;
    return replicated.members.flatMap(({ id, role }) => {
      const report = reports.routes.find(({ logger }) => logger === id);
      const hasBadPod = isUnroutable(this.#podOf(id));
      return role === 'leader' || hasBadPod || report?.isRoutable === false ? [] : { id, report };
    });
  }

  /** The ids of the followers that a transfer should choose from. */
  get preferred(): readonly string[] {
    return this.routable.filter(({ report }) => !report?.wasRefused).map(({ id }) => id);
  }

  /** The ids of the followers that would not hand back to this leader because of the Service. During an outage of the API server, their pods alone decide. */
  get atLeastAsRoutable(): readonly string[] {
    if (this.report()?.isRoutable && !isUnroutable(this.#ownPod)) return this.preferred;
    const followers = this.#parts.replicated.members
      .filter(({ role }) => role === 'follower')
      .map(({ id }) => id);
    // A failed patch is no excuse: it ends with the leadership, and a successor with a bad pod would then hand back.
    if (this.obstacle !== null && isUnroutable(this.#ownPod)) return followers;
    return followers.filter((id) => !isUnroutable(this.#podOf(id)));
  }

  /** Undefined outside Kubernetes. */
  report(): RouteReport | undefined {
    const { id, podName, label, nowMs } = this.#parts;
    const { enabled, error } = label.state();
    if (!enabled) return undefined;
    const read = newestOf([label.lastRead, this.#watched]);
    return {
      logger: id,
      podName,
      isRoutable: this.#isReady && !this.isKubeletSilent && read !== null && error === null,
      wasRefused: nowMs() < this.#refusedUntilMs,
      read:
        read === null || read.pods.length > REPORTED_PODS_MAX
          ? null
          : { pods: read.pods.map(stateOf), ageMs: Math.ceil(nowMs() - read.atMs) },
    };
  }

  /** The refusal is remembered for as long as the successors have no label either, so that each member is tried only once. */
  #rememberRefusal(nowMs: number): void {
    const { replicated, label } = this.#parts;
    const { role } = replicated;
    if (role.kind === 'leader') {
      if (label.isRefused) this.#refusedUntilMs = nowMs + REFUSAL_KEPT_MS;
      else if (this.#ownPod?.role === 'leader') this.#refusedUntilMs = nowMs;
      return;
    }
    const isLeaderLabelled = role.leader !== null && this.#podOf(role.leader.id)?.role === 'leader';
    if (nowMs < this.#refusedUntilMs && !isLeaderLabelled) this.#refusedUntilMs = nowMs + REFUSAL_KEPT_MS;
  }

  get #cannotRead(): boolean {
    return this.#failingSinceMs !== null;
  }

  get #ownPod(): PodState | undefined {
    return this.#pods.find(({ name }) => name === this.#parts.podName);
  }

  /** In the chart, a logger's id is the name of its pod. */
  #podOf(id: string): PodState | undefined {
    const podName = this.#parts.reports.routes.find(({ logger }) => logger === id)?.podName ?? id;
    return this.#pods.find(({ name }) => name === podName);
  }

  /** A leader whose node is cut off from the API server learns from its followers that its pod has become unready. */
  get #pods(): readonly PodState[] {
    const { label, reports } = this.#parts;
    const reported = (this.#cannotRead ? reports.routes : []).map(
      ({ read, receivedMs }) => read && { pods: read.pods, atMs: receivedMs - read.ageMs },
    );
    return newestOf([label.lastRead, this.#watched, ...reported])?.pods ?? [];
  }
}

/** A pod without any role label has never been patched, so the Role may not allow it. */
const isUnroutable = (pod: PodState | undefined): boolean =>
  pod !== undefined && (!pod.isReady || pod.isTerminating || pod.role === null);

function newestOf(reads: readonly (PodsRead | null)[]): PodsRead | null {
  const [newest = null] = reads.filter((read) => read !== null).sort((one, other) => other.atMs - one.atMs);
  return newest;
}

const stateOf = ({ name, role, isReady, isTerminating }: PodState): PodState => ({
  name,
  role,
  isReady,
  isTerminating,
});
