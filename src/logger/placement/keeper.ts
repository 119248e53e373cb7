// A drain can put two loggers, or two Consul servers, on one node, and Kubernetes never moves them back. The leader finds such nodes for the
// status, and evicts a pod from them once another node is free. docs/internals/failover.md says why no scheduling rule does this.
import type { Logger as PinoLogger } from 'pino';
import { type CriticalNode, PLACED_COMPONENTS } from '../../common/contract/index.ts';
import { messageOf } from '../../common/errors.ts';
import { isPostponed, type LoggerChange } from '../../common/kubernetes/index.ts';
import { type FieldsOf, isObject, listOf, nullable, object, oneOf, text } from '../../common/lib/shapes.ts';
import { MEMBERS_MAX } from '../../common/limits.ts';
import type { WireTransport } from '../../consensus/peers/index.ts';
import type { PeerNotes } from '../agreements/peer-notes.ts';
import {
  type Component,
  type Histories,
  type History,
  isHistories,
  isLater,
  NEVER_SPREAD,
  wasSpread,
} from './history.ts';
import type { ClusterNode } from './nodes.ts';
import {
  type Crowding,
  findCrowding,
  freeNodesFor,
  isRollingOut,
  isSpread,
  type PlacedPod,
} from './spread.ts';

export const LOOK_EVERY_MS = 3000;
/** How long pods and free nodes must stay the same before an eviction. In a series of drains, the next one usually begins sooner. */
const STEADY_MS = 15_000;
/** The scheduler may put an evicted pod back, as when the free node has no room for it. */
const EVICTIONS_MAX = 3;

interface Report {
  readonly histories: Histories;
  /** Null from a follower. */
  readonly critical: readonly CriticalNode[] | null;
}

const CRITICAL: FieldsOf<CriticalNode> = {
  node: text,
  component: oneOf(...PLACED_COMPONENTS),
  pods: listOf(text, MEMBERS_MAX),
  podToDelete: nullable(text),
};
const REPORT: FieldsOf<Report> = {
  histories: isHistories,
  critical: nullable(listOf(object(CRITICAL), MEMBERS_MAX)),
};
const isReport = object(REPORT) as (value: unknown) => value is Report;

export interface PlacementApi {
  pods(component: Component): Promise<readonly PlacedPod[]>;
  /** Null if this logger may not list them. */
  nodes(): Promise<readonly ClusterNode[] | null>;
  /** Rejects unless the PodDisruptionBudget allows it. */
  evict(pod: PlacedPod): Promise<void>;
}

export interface PlacementParts {
  /** DLOG_EVICT and DLOG_FEWER_NODES. */
  readonly settings: { readonly evict: boolean; readonly fewerNodes: boolean };
  readonly notes: Pick<PeerNotes, 'value' | 'set'>;
  readonly api: PlacementApi;
  readonly transport: Pick<WireTransport, 'report' | 'onReport'>;
  readonly leads: () => boolean;
  /** The leader's pod, which should stay where it is. */
  readonly leader: () => string;
  /** True if all members take part. A logger's pod stays ready while it is cut off from the leader. */
  readonly isWhole: () => boolean;
  /** True if an inspection misses no member. The pods of a lost node stay ready for most of a minute. */
  readonly confirmWhole: () => Promise<boolean>;
  readonly record: (event: LoggerChange) => void;
  readonly out: Pick<PinoLogger, 'info' | 'warn'>;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
}

interface Finding extends Crowding {
  readonly component: Component;
  /** False if the pods are meant to have too few nodes to be spread. */
  readonly isAvoidable: boolean;
  readonly mayEvict: boolean;
}

export class PlacementKeeper {
  readonly #parts: PlacementParts;
  #histories: Histories;
  #critical: readonly CriticalNode[] = [];
  /** The pod that could be evicted, and since when. */
  #candidate: { readonly uid: string; readonly sinceMs: number } | null = null;

  constructor(parts: PlacementParts) {
    this.#parts = parts;
    this.#histories = parts.notes.value.placement ?? NEVER_SPREAD;
    parts.transport.onReport((report) => {
      if (isObject(report) && isReport(report.placement)) this.#receive(report.placement);
    });
  }

  /** As a leader has last seen them. They stay while the API server does not answer. */
  get criticalNodes(): readonly CriticalNode[] {
    return this.#critical;
  }

  /** The critical nodes among these pods, if the pods were spread before and should be again. Needs no list of nodes. */
  lostSpread(component: Component, pods: readonly PlacedPod[]): CriticalNode[] {
    const crowdings = this.#observe(component, pods);
    if (!this.#expectsSpread(component)) return [];
    return crowdings.map((crowding) => criticalNodeOf({ ...crowding, component, isAvoidable: true }));
  }

  /** Call this every `LOOK_EVERY_MS`. Rejects if the pods or the nodes cannot be read. */
  async look(): Promise<void> {
    const { leads, transport } = this.#parts;
    try {
      if (leads()) await this.#reconcile();
      else this.#candidate = null;
    } finally {
      const placement: Report = { histories: this.#histories, critical: leads() ? this.#critical : null };
      transport.report({ placement });
    }
  }

  async #reconcile(): Promise<void> {
    const { api, leads, isWhole, confirmWhole, nowMs } = this.#parts;
    const earlier = this.#candidate;
    this.#candidate = null;
    const [loggers, servers] = await Promise.all([api.pods('logger'), api.pods('consul')]);
    const findings = [
      ...(await this.#examine('logger', loggers)),
      ...(await this.#examine('consul', servers)),
    ];
    this.#critical = findings.map(criticalNodeOf);
    const finding = findings.find(({ mayEvict }) => mayEvict);
    const areAllUp = [...loggers, ...servers].every(({ isUp }) => isUp);
    if (finding === undefined || !areAllUp || !leads() || !isWhole()) return;
    if (isRollingOut(loggers) || isRollingOut(servers)) return;
    const { uid } = finding.toMove;
    const sinceMs = earlier?.uid === uid ? earlier.sinceMs : nowMs();
    if (nowMs() - sinceMs < STEADY_MS) this.#candidate = { uid, sinceMs };
    else if ((await confirmWhole()) && leads()) await this.#evict(finding);
  }

  #observe(component: Component, pods: readonly PlacedPod[]): Crowding[] {
    const { leader, wallMs } = this.#parts;
    if (isSpread(pods)) this.#remember(component, { spreadMs: Math.round(wallMs()), evictions: 0 });
    return findCrowding(pods, leader());
  }

  /** The list of nodes cannot show that fewer are intended, because clouds delete the Node of a lost machine. */
  #expectsSpread(component: Component): boolean {
    return wasSpread(this.#histories[component]) && !this.#parts.settings.fewerNodes;
  }

  async #examine(component: Component, pods: readonly PlacedPod[]): Promise<Finding[]> {
    const { api, settings } = this.#parts;
    const crowdings = this.#observe(component, pods);
    if (crowdings.length === 0) return [];
    const nodes = (await api.nodes()) ?? [];
    const history = this.#histories[component];
    // Pods that were never spread may have local volumes on their node.
    const mayMove = settings.evict && wasSpread(history) && history.evictions < EVICTIONS_MAX;
    return crowdings.map((crowding) => {
      const free = freeNodesFor(crowding.toMove, pods, nodes);
      // If the free node turns out to have no room, the pod must be able to return.
      const canReturn = nodes.some(({ name, isSchedulable }) => name === crowding.node && isSchedulable);
      const mayEvict = mayMove && canReturn && free.some(({ isSchedulable }) => isSchedulable);
      const isAvoidable = this.#expectsSpread(component) || free.length > 0;
      return { ...crowding, component, isAvoidable, mayEvict };
    });
  }

  async #evict({ component, node, toMove }: Finding): Promise<void> {
    const { api, out, record, wallMs } = this.#parts;
    const timeMs = Math.round(wallMs());
    try {
      await api.evict(toMove);
      const message = `Evicted ${toMove.name}, so that no majority depends on ${node}`;
      out.info({ event: 'evicted' }, message);
      record({ reason: 'PodEvicted', message, timeMs });
    } catch (error) {
      if (isPostponed(error)) {
        out.info(`The eviction of ${toMove.name} must wait: ${messageOf(error)}`);
        return;
      }
      const message = `Cannot evict ${toMove.name} from ${node}: ${messageOf(error)}`;
      out.warn(message);
      record({ reason: 'Warning', cause: 'EvictionFailed', message, timeMs });
    }
    // A failure counts too, because a call without an answer may have been carried out.
    const { spreadMs, evictions } = this.#histories[component];
    this.#remember(component, { spreadMs, evictions: evictions + 1 });
  }

  #remember(component: Component, history: History): void {
    const before = this.#histories[component];
    this.#histories = { ...this.#histories, [component]: history };
    // The time alone changes with every look, and is not worth a write.
    if (wasSpread(history) !== wasSpread(before) || history.evictions !== before.evictions)
      this.#parts.notes.set({ placement: this.#histories });
  }

  #receive({ histories, critical }: Report): void {
    if (critical !== null && !this.#parts.leads()) this.#critical = critical;
    for (const component of PLACED_COMPONENTS)
      if (isLater(histories[component], this.#histories[component]))
        this.#remember(component, histories[component]);
  }
}

const criticalNodeOf = ({
  node,
  component,
  pods,
  toMove,
  isAvoidable,
}: Omit<Finding, 'mayEvict'>): CriticalNode => ({
  node,
  component,
  pods: pods.map(({ name }) => name),
  podToDelete: isAvoidable ? toMove.name : null,
});
