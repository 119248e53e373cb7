// A drain can put two loggers, or two Consul servers, on one node, and Kubernetes never moves them back. The leader finds such nodes for the
// status, and evicts a pod from them once another node is free. docs/internals/failover.md says why no scheduling rule does this.
import type { Logger as PinoLogger } from 'pino';
import { type CriticalNode, PLACED_COMPONENTS } from '../../contract/index.ts';
import { messageOf } from '../../errors.ts';
import { type FieldsOf, isObject, listOf, nullable, object, oneOf, text, whole } from '../../lib/shapes.ts';
import { MEMBERS_MAX } from '../../limits.ts';
import type { WireTransport } from '../../peers/index.ts';
import type { ClusterNode } from './nodes.ts';
import { type Crowding, findCrowding, freeNodesFor, isSpread, type PlacedPod } from './spread.ts';

export const LOOK_EVERY_MS = 3000;
/** How long pods and free nodes must stay the same before an eviction. In a series of drains, the next one usually begins sooner. */
const STEADY_MS = 15_000;
/** The scheduler may put an evicted pod back, as when the free node has no room for it. */
const EVICTIONS_MAX = 3;
/** Without the list of nodes, pods that have shared a node for this long count as a deliberate install on few nodes. */
const SPREAD_REMEMBERED_MS = 24 * 3_600_000;

export type Component = CriticalNode['component'];

/** All loggers report this to each other, so that it outlasts the restarts of a drain. */
interface History {
  /** When the pods were last seen spread, in milliseconds since 1970; 0 for never. */
  readonly spreadMs: number;
  /** Since then. */
  readonly evictions: number;
}

interface Report {
  readonly histories: Readonly<Record<Component, History>>;
  /** Null from a follower. */
  readonly critical: readonly CriticalNode[] | null;
}

const HISTORY: FieldsOf<History> = { spreadMs: whole, evictions: whole };
const CRITICAL: FieldsOf<CriticalNode> = {
  node: text,
  component: oneOf(...PLACED_COMPONENTS),
  pods: listOf(text, MEMBERS_MAX),
  podToDelete: nullable(text),
};
const REPORT: FieldsOf<Report> = {
  histories: object({ logger: object(HISTORY), consul: object(HISTORY) }),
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
  readonly podName: string;
  readonly api: PlacementApi;
  readonly transport: Pick<WireTransport, 'report' | 'onReport'>;
  readonly leads: () => boolean;
  /** True if all members take part. A logger's pod stays ready while it is cut off from the leader. */
  readonly isWhole: () => boolean;
  readonly out: Pick<PinoLogger, 'info' | 'warn'>;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
}

interface Finding extends Crowding {
  readonly component: Component;
  /** False if the pods have too few nodes to be spread. */
  readonly isAvoidable: boolean;
  readonly mayEvict: boolean;
}

export class PlacementKeeper {
  readonly #parts: PlacementParts;
  readonly #histories: Record<Component, History> = {
    logger: { spreadMs: 0, evictions: 0 },
    consul: { spreadMs: 0, evictions: 0 },
  };
  #critical: readonly CriticalNode[] = [];
  /** The pod that could be evicted, and since when. */
  #candidate: { readonly uid: string; readonly sinceMs: number } | null = null;

  constructor(parts: PlacementParts) {
    this.#parts = parts;
    parts.transport.onReport((report) => {
      if (isObject(report) && isReport(report.placement)) this.#receive(report.placement);
    });
  }

  /** As a leader has last seen them. They stay while the API server does not answer. */
  get criticalNodes(): readonly CriticalNode[] {
    return this.#critical;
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
    const { api, leads, isWhole, nowMs } = this.#parts;
    const earlier = this.#candidate;
    this.#candidate = null;
    const [loggers, servers] = await Promise.all([api.pods('logger'), api.pods('consul')]);
    const findings = [
      ...(await this.#examine('logger', loggers)),
      ...(await this.#examine('consul', servers)),
    ];
    this.#critical = findings.map(({ node, component, pods, toMove, isAvoidable }) => ({
      node,
      component,
      pods: pods.map(({ name }) => name),
      podToDelete: isAvoidable ? toMove.name : null,
    }));
    const finding = findings.find(({ mayEvict }) => mayEvict);
    const areAllUp = [...loggers, ...servers].every(({ isUp }) => isUp);
    if (finding === undefined || !areAllUp || !leads() || !isWhole()) return;
    const { uid } = finding.toMove;
    const sinceMs = earlier?.uid === uid ? earlier.sinceMs : nowMs();
    if (nowMs() - sinceMs >= STEADY_MS) await this.#evict(finding);
    else this.#candidate = { uid, sinceMs };
  }

  async #examine(component: Component, pods: readonly PlacedPod[]): Promise<Finding[]> {
    const { api, podName, wallMs } = this.#parts;
    if (isSpread(pods)) this.#histories[component] = { spreadMs: Math.round(wallMs()), evictions: 0 };
    const crowdings = findCrowding(pods, podName);
    if (crowdings.length === 0) return [];
    const nodes = await api.nodes();
    const { spreadMs, evictions } = this.#histories[component];
    if (nodes === null) {
      const isAvoidable = wallMs() - spreadMs < SPREAD_REMEMBERED_MS;
      return crowdings.map((crowding) => ({ ...crowding, component, isAvoidable, mayEvict: false }));
    }
    // Pods that were never spread may have local volumes on their node.
    const mayMove = spreadMs > 0 && evictions < EVICTIONS_MAX;
    return crowdings.map((crowding) => {
      const free = freeNodesFor(crowding.toMove, pods, nodes);
      // If the free node turns out to have no room, the pod must be able to return.
      const canReturn = nodes.some(({ name, isSchedulable }) => name === crowding.node && isSchedulable);
      const mayEvict = mayMove && canReturn && free.some(({ isSchedulable }) => isSchedulable);
      return { ...crowding, component, isAvoidable: free.length > 0, mayEvict };
    });
  }

  async #evict({ component, node, toMove }: Finding): Promise<void> {
    const { api, out } = this.#parts;
    const { spreadMs, evictions } = this.#histories[component];
    // Counted first, because a call without an answer may have been carried out.
    this.#histories[component] = { spreadMs, evictions: evictions + 1 };
    try {
      await api.evict(toMove);
      out.info({ event: 'evicted' }, `Evicted ${toMove.name}, so that no majority depends on ${node}`);
    } catch (error) {
      out.warn(`Cannot evict ${toMove.name} from ${node}: ${messageOf(error)}`);
    }
  }

  #receive({ histories, critical }: Report): void {
    if (critical !== null && !this.#parts.leads()) this.#critical = critical;
    for (const component of PLACED_COMPONENTS)
      if (isLater(histories[component], this.#histories[component]))
        this.#histories[component] = histories[component];
  }
}

const isLater = (one: History, other: History): boolean =>
  one.spreadMs === other.spreadMs ? one.evictions > other.evictions : one.spreadMs > other.spreadMs;
