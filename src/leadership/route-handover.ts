// A leader that the Service does not route to, or whose pod or kubelet has a fault, hands over to a member without such faults. If there is
// none, it stays. A wrong judgement costs an ordinary transfer, so safety never depends on Kubernetes.
import type { LeaderFault } from '../common/contract/index.ts';
import type { Replicated } from './role.ts';
import type { RoutableMember, RouteObstacle, Routing } from './routing.ts';

type Cause = RouteObstacle | 'kubelet-silent';

/**
 * How long a follower must have been routable while the leader has this fault. A fault that hits all members reaches their reports within
 * that time. Null: another leader would do no better.
 */
const WAITS_MS: Readonly<Record<Cause, number | null>> = {
  // While the Service still routes to the pod. On a busy node, probes time out for a while, and a handover only adds load.
  unready: 30_000,
  // A working kubelet sends SIGTERM meanwhile, and the shutdown hands over.
  terminating: 750,
  'label-refused': 1000,
  // A follower reads the pods every 3 s, and reports every second.
  'api-unreachable': 4000,
  // Besides the probes' period.
  'kubelet-silent': 3000,
  starting: null,
  // A slow webhook would delay a successor's patch too.
  unlabelled: null,
  // After failed attempts, Kubernetes 1.34 leaves a Service's endpoints alone for up to 1,000 s (maxSyncBackOff in
  // endpointslice_controller.go), unless a label moves. Its caches may need this long to recover from an outage of the API server.
  'no-endpoint': 60_000,
};

const FAULTS: Readonly<Partial<Record<Cause, LeaderFault>>> = {
  unready: 'pod-unready',
  terminating: 'pod-deleted',
  'label-refused': 'label-refused',
  'api-unreachable': 'api-unreachable',
  'kubelet-silent': 'kubelet-hung',
  'no-endpoint': 'no-endpoint',
};

/**
 * A fault may follow the leadership, as when its load makes probes time out. So each handover of a logger doubles the time for
 * which it must lead before the next one.
 */
const TENURE = { firstMs: 5000, maxMs: 10 * 60_000 };
/** A leader that is still routed to after this time begins to count again. */
const PROVEN_MS = 2 * 60_000;

export interface RouteHandoverParts {
  readonly replicated: Pick<Replicated, 'role'>;
  readonly routing: Pick<
    Routing,
    'obstacle' | 'podFault' | 'mayBeDropped' | 'isKubeletSilent' | 'probePeriodMs' | 'routable'
  >;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
}

export class RouteHandover {
  readonly #parts: RouteHandoverParts;
  #leadership = { epoch: 0, sinceMs: 0, isLeaving: false };
  #handovers = 0;
  /** The epoch that this logger left because of `no-endpoint`. It tries that once, since no handover repairs a broken Service. */
  #noEndpointEpoch: number | null = null;
  #cause: Cause | null = null;
  /** Since when each follower has been able to help with the present cause. */
  #candidatesSinceMs = new Map<string, number>();

  constructor(parts: RouteHandoverParts) {
    this.#parts = parts;
  }

  /** Why `successors` has last named any. */
  get cause(): Cause | null {
    return this.#cause;
  }

  /** The cause as the history of leaderships names it. */
  get fault(): LeaderFault | undefined {
    return this.#cause === null ? undefined : FAULTS[this.#cause];
  }

  /** The ids of the members that should lead instead, the preferred first. Call this several times a second, also on a follower. */
  successors(): readonly string[] {
    const { replicated, routing } = this.#parts;
    const { kind, epoch } = replicated.role;
    const nowMs = this.#parts.nowMs();
    if (kind === 'leader' && epoch !== this.#leadership.epoch)
      this.#leadership = { epoch, sinceMs: nowMs, isLeaving: false };
    const cause = kind === 'leader' ? this.#leadersCause() : null;
    if (cause !== this.#cause) this.#candidatesSinceMs.clear();
    this.#cause = cause;
    const isWell = routing.obstacle === null && !routing.podFault;
    if (kind === 'leader' && isWell && nowMs - this.#leadership.sinceMs >= PROVEN_MS) {
      this.#handovers = 0;
      this.#noEndpointEpoch = null;
    }
    if (cause === null) return [];
    const candidates = this.#steadyCandidates(cause, nowMs);
    if (candidates.length === 0 || !this.#beginLeaving(nowMs)) return [];
    if (cause === 'no-endpoint') this.#noEndpointEpoch = epoch;
    return candidates;
  }

  /** `no-endpoint` comes last, because it waits longest. */
  #leadersCause(): Cause | null {
    const { obstacle, podFault, isKubeletSilent } = this.#parts.routing;
    if (podFault) return podFault;
    if (obstacle !== null && obstacle !== 'no-endpoint' && WAITS_MS[obstacle] !== null) return obstacle;
    if (isKubeletSilent) return 'kubelet-silent';
    const hasTried = this.#noEndpointEpoch !== null && this.#noEndpointEpoch !== this.#leadership.epoch;
    return obstacle === 'no-endpoint' && !hasTried ? obstacle : null;
  }

  #waitMs(cause: Cause): number {
    const { mayBeDropped, isKubeletSilent, probePeriodMs } = this.#parts.routing;
    // One read shows all pods, so the followers' reports are not needed.
    if (cause === 'unready' && (mayBeDropped || isKubeletSilent)) return 0;
    return (WAITS_MS[cause] ?? 0) + (cause === 'kubelet-silent' ? probePeriodMs : 0);
  }

  #steadyCandidates(cause: Cause, nowMs: number): readonly string[] {
    const { routable } = this.#parts.routing;
    const waitMs = this.#waitMs(cause);
    const candidates = routable
      .filter((member) => mayHelp(member, cause))
      .sort((one, other) => Number(wasRefused(one)) - Number(wasRefused(other)));
    this.#candidatesSinceMs = new Map(
      candidates.map(({ id }) => [id, this.#candidatesSinceMs.get(id) ?? nowMs]),
    );
    return [...this.#candidatesSinceMs].filter(([, sinceMs]) => nowMs - sinceMs >= waitMs).map(([id]) => id);
  }

  /** False while this leadership is too young. */
  #beginLeaving(nowMs: number): boolean {
    // A pod is deleted only once, so it cannot be part of a circle.
    if (this.#leadership.isLeaving || this.#cause === 'terminating') return true;
    const tenureMs = Math.min(TENURE.maxMs, TENURE.firstMs * (2 ** this.#handovers - 1));
    if (nowMs - this.#leadership.sinceMs < tenureMs) return false;
    this.#handovers += 1;
    this.#leadership.isLeaving = true;
    return true;
  }
}

const wasRefused = ({ report }: RoutableMember): boolean => report?.wasRefused === true;

function mayHelp(member: RoutableMember, cause: Cause): boolean {
  if (cause === 'label-refused') return !wasRefused(member);
  // Only its report shows that a follower does not have the same fault.
  if (cause === 'api-unreachable' || cause === 'kubelet-silent') return member.report !== undefined;
  return true;
}
