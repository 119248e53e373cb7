// What loggers report to each other for people: the leader's view of the members, so that each logger can show the whole cluster, and the
// leaderships and warnings of each one. They also tell the leader how large their logs can grow, and whether the Service
// could route to them. The protocol does not need any of it.

import {
  LEADER_FAULTS,
  type LeaderFault,
  type LeadershipReason,
  type MemberStatus,
  type Volume,
  type Warning,
} from '../common/contract/index.ts';
import {
  type FieldsOf,
  flag,
  isObject,
  listOf,
  nullable,
  object,
  oneOf,
  text,
  whole,
} from '../common/lib/shapes.ts';
import { MEMBERS_MAX } from '../common/limits.ts';
import type { WireTransport } from '../consensus/peers/index.ts';
import { type Leadership, type LeadershipHistory, leadershipsIn } from './history.ts';
import type { Replicated, TransferReason } from './role.ts';
import { isRouteReport, type ReceivedRouteReport, type RouteReport } from './route-report.ts';
import type { LeadershipBegun } from './stopwatch.ts';

/** Reports are sent every second. After this time without one, a follower shows its own view. */
const STALE_MS = 3500;

interface Report {
  /** From the leader, with its epoch. */
  readonly view?: View;
  readonly leaderships?: readonly Leadership[];
  /** The leader is about to hand over, for this reason. */
  readonly transfer?: TransferReason;
  readonly fault?: LeaderFault;
  /** The sender's own. Left out if there are none, so the earlier ones become stale. */
  readonly warnings?: readonly Warning[];
  readonly capacity?: Capacity;
  readonly volume?: Volume;
  readonly route?: RouteReport;
}

/** The size that a logger's log can reach on its volume. */
interface Capacity {
  readonly logger: string;
  readonly bytes: number;
}

interface View {
  readonly epoch: number;
  readonly members: readonly MemberStatus[];
}

const MEMBER: FieldsOf<MemberStatus> = {
  id: text,
  uid: text,
  peer: text,
  api: nullable(text),
  role: oneOf('leader', 'follower'),
  connected: flag,
  end: nullable(whole),
  lag: nullable(whole),
};
type Guard<T> = (value: unknown) => value is T;
const isView = object({ epoch: whole, members: listOf(object(MEMBER), MEMBERS_MAX) }) as Guard<View>;
const WARNINGS_MAX = 32;
const WARNING: FieldsOf<Warning> = { code: text, logger: text, message: text, since: whole, runbook: text };
const isWarnings = listOf(object(WARNING), WARNINGS_MAX) as Guard<readonly Warning[]>;
const isCapacity = object({ logger: text, bytes: whole }) as Guard<Capacity>;
const isVolume = object({ logger: text, sizeBytes: whole, freeBytes: whole }) as Guard<Volume>;
const isTransfer = oneOf('transfer', 'shutdown', 'unfit') as Guard<TransferReason>;
const isFault = oneOf(...LEADER_FAULTS) as Guard<LeaderFault>;

export interface ReportParts {
  readonly id: string;
  readonly transport: Pick<WireTransport, 'report' | 'onReport'>;
  readonly history: Pick<LeadershipHistory, 'known' | 'version' | 'learn'>;
  /** Monotonic milliseconds. */
  readonly nowMs: () => number;
  /** Milliseconds since 1970. */
  readonly wallMs: () => number;
}

type Followed = Pick<Replicated, 'role' | 'members' | 'state' | 'onRole'>;

export class Reports {
  readonly #parts: ReportParts;
  #replicated: Followed | null = null;
  /** The leaderships were last sent in this version of the history, to these links. */
  #sent = '';
  #view: (View & { readonly receivedMs: number }) | null = null;
  /** Why the leader handed over, as it reported. */
  #transfer: TransferReason = 'transfer';
  #fault: LeaderFault | null = null;
  /** By the logger that sent them. */
  readonly #warnings = new Map<string, { readonly list: readonly Warning[]; readonly receivedMs: number }>();
  readonly #capacities = new Map<string, { readonly bytes: number; readonly receivedMs: number }>();
  /** This logger's own too. */
  readonly #volumes = new Map<string, { readonly volume: Volume; readonly receivedMs: number }>();
  readonly #routes = new Map<string, ReceivedRouteReport>();

  constructor(parts: ReportParts) {
    this.#parts = parts;
    parts.transport.onReport((report) => this.#receive(report));
  }

  follow(replicated: Followed): void {
    this.#replicated = replicated;
    replicated.onRole((role) => {
      if (role.kind === 'leader' || role.leader === null) return;
      this.#transfer = 'transfer';
      this.#learn(role.epoch, role.leader.id);
    });
  }

  /** The members as the leader sees them or, without a recent report, as this logger does. */
  get members(): readonly MemberStatus[] {
    if (this.#replicated === null) return [];
    const { role, members } = this.#replicated;
    const view = this.#view;
    const isCurrent = view !== null && this.#parts.nowMs() - view.receivedMs < STALE_MS;
    if (role.kind === 'leader' || role.leader === null || !isCurrent || view.epoch !== role.epoch)
      return members;
    return members.map((member) => view.members.find(({ uid }) => uid === member.uid) ?? member);
  }

  /** What the other loggers have reported lately. */
  get warnings(): readonly Warning[] {
    for (const [id, { receivedMs }] of this.#warnings)
      if (this.#parts.nowMs() - receivedMs >= STALE_MS) this.#warnings.delete(id);
    return [...this.#warnings.values()].flatMap(({ list }) => list);
  }

  /**
   * The largest log that enough followers can hold to commit it; with fewer reports, that all can hold which report. Infinity without any,
   * and unless this logger leads.
   */
  get followersCapacityBytes(): number {
    if (this.#replicated?.role.kind !== 'leader') return Number.POSITIVE_INFINITY;
    const needed = Math.floor(this.#replicated.members.length / 2);
    return Math.min(...this.capacities.slice(0, needed).map(({ bytes }) => bytes));
  }

  /** What the other members have reported lately, the largest first. */
  get capacities(): readonly Capacity[] {
    const reported = (this.#replicated?.members ?? []).flatMap(({ id }) => {
      const known = this.#capacities.get(id);
      const isCurrent = known && this.#parts.nowMs() - known.receivedMs < STALE_MS;
      return isCurrent ? { logger: id, bytes: known.bytes } : [];
    });
    return reported.sort((one, other) => other.bytes - one.bytes);
  }

  /** What this logger and the others have measured lately. */
  get volumes(): readonly Volume[] {
    for (const [id, { receivedMs }] of this.#volumes)
      if (this.#parts.nowMs() - receivedMs >= STALE_MS) this.#volumes.delete(id);
    return Array.from(this.#volumes.values(), ({ volume }) => volume);
  }

  /** What the other loggers have reported lately about the leader Service. */
  get routes(): readonly ReceivedRouteReport[] {
    for (const [id, { receivedMs }] of this.#routes)
      if (this.#parts.nowMs() - receivedMs >= STALE_MS) this.#routes.delete(id);
    return [...this.#routes.values()];
  }

  /** This logger leads. Returns the reason, which may be more exact than the given one. */
  leads({ epoch, reason, withoutLeaderMs, withoutWritesMs }: LeadershipBegun): LeadershipReason {
    const exact = reason === 'transfer' ? this.#transfer : reason;
    const fault = exact === 'unfit' ? this.#fault : null;
    this.#learn(epoch, this.#parts.id, {
      reason: exact,
      ...(fault && { fault }),
      withoutLeaderMs,
      withoutWritesMs,
    });
    return exact;
  }

  /** This logger is about to hand over. The report arrives before the request to take over. */
  handsOver(transfer: TransferReason, fault?: LeaderFault): void {
    this.#parts.transport.report({ transfer, ...(fault && { fault }) } satisfies Report);
  }

  /** Call this every second. */
  send(
    warnings: readonly Warning[] = [],
    capacityBytes?: number,
    route?: RouteReport,
    space?: Omit<Volume, 'logger'>,
  ): void {
    if (this.#replicated === null) return;
    const { id, transport, history } = this.#parts;
    const { role, members, state } = this.#replicated;
    const version = [history.version, ...state.links.keys()].join();
    // A file system that does not report its size gives NaN.
    const volume = { logger: id, ...space };
    if (isVolume(volume)) this.#keepVolume(volume);
    const report: Report = {
      ...(role.kind === 'leader' && { view: { epoch: role.epoch, members } }),
      ...(version !== this.#sent && { leaderships: history.known }),
      ...(warnings.length > 0 && { warnings }),
      ...(capacityBytes !== undefined && { capacity: { logger: id, bytes: Math.max(0, capacityBytes) } }),
      ...(isVolume(volume) && { volume }),
      ...(route && { route }),
    };
    this.#sent = version;
    if (Object.keys(report).length > 0) transport.report(report);
  }

  #learn(epoch: number, leader: string, details: Details = UNEXPLAINED): void {
    this.#parts.history.learn([{ epoch, leader, time: this.#parts.wallMs(), ...details }]);
  }

  /** Ignores what it does not understand, which may come from a later version. */
  #receive(report: unknown): void {
    if (!isObject(report)) return;
    const { view, leaderships, transfer, fault, warnings, capacity, volume, route } = report;
    if (isView(view)) this.#view = { ...view, receivedMs: this.#parts.nowMs() };
    this.#parts.history.learn(leadershipsIn(leaderships));
    if (isTransfer(transfer)) {
      this.#transfer = transfer;
      this.#fault = isFault(fault) ? fault : null;
    }
    if (isWarnings(warnings)) this.#keep(warnings);
    if (isCapacity(capacity)) this.#keepCapacity(capacity);
    if (isVolume(volume)) this.#keepVolume(volume);
    if (isRouteReport(route)) this.#keepRoute(route);
  }

  #keepRoute(route: RouteReport): void {
    if (this.routes.length < MEMBERS_MAX || this.#routes.has(route.logger))
      this.#routes.set(route.logger, { ...route, receivedMs: this.#parts.nowMs() });
  }

  #keepCapacity({ logger, bytes }: Capacity): void {
    if (this.#capacities.size < MEMBERS_MAX || this.#capacities.has(logger))
      this.#capacities.set(logger, { bytes, receivedMs: this.#parts.nowMs() });
  }

  #keepVolume({ logger, sizeBytes, freeBytes }: Volume): void {
    if (this.volumes.length < MEMBERS_MAX || this.#volumes.has(logger))
      this.#volumes.set(logger, {
        volume: { logger, sizeBytes, freeBytes },
        receivedMs: this.#parts.nowMs(),
      });
  }

  #keep(list: readonly Warning[]): void {
    const id = list[0]?.logger;
    if (id === undefined || (this.#warnings.size >= MEMBERS_MAX && !this.#warnings.has(id))) return;
    this.#warnings.set(id, { list, receivedMs: this.#parts.nowMs() });
  }
}

type Details = Omit<Leadership, 'epoch' | 'leader' | 'time'>;
const UNEXPLAINED: Details = { reason: null, withoutLeaderMs: null, withoutWritesMs: null };
