// What a logger shows of its place in the cluster, and what operators ask of the cluster.
import type {
  BucketStatus,
  CriticalNode,
  LeaderAddress,
  LeadershipEpoch,
  MemberStatus,
  Risk,
  Stats,
  Status,
  Volume,
  Warning,
} from '../../common/contract/index.ts';
import { LoggerError } from '../../common/errors.ts';
import type { Clock } from '../../common/lib/clock.ts';
import { majorityOf } from '../../consensus/replica/index.ts';
import { FORMAT_MAX } from '../log/index.ts';
import type { AdmissionLimits } from './admission.ts';
import { caughtUp, reachedOrRuledOut } from './certainty.ts';
import type { Operator } from './operator.ts';
import type { TopicsParts } from './topics.ts';
import type { Cluster, ServedTopic } from './types.ts';
import { LeaderWait } from './waiters.ts';

export interface ClusterParts extends Pick<TopicsParts, 'log' | 'replicated' | 'waiters'> {
  readonly clock: Clock;
  readonly limits: Pick<AdmissionLimits, 'maxPendingRequests'>;
  readonly id: string;
  /** The identity of this logger's volume. */
  readonly uid: string;
  readonly cluster: string;
  readonly version: string;
  readonly operator: Pick<Operator, 'wanted' | 'setWantedMembers' | 'rebuildRegister'>;
  readonly recent: { since(timeMs: number): Stats };
  /** The members as the leader sees them, if this logger knows that. */
  readonly members: () => readonly MemberStatus[];
  readonly history: { epochs(): Promise<readonly LeadershipEpoch[]> };
  readonly consul: () => Omit<Status['consul'], 'session'>;
  readonly registerReadable: () => boolean;
  readonly label: () => Status['label'];
  readonly damage: () => string | null;
  readonly warnings: () => readonly Warning[];
  readonly volumes?: () => readonly Volume[];
  readonly bucket?: () => BucketStatus | null;
  readonly criticalNodes?: () => readonly CriticalNode[];
  readonly inspect?: Cluster['inspect'];
  /** The format level of the data directory. */
  readonly format: () => number;
}

export class ClusterAccess implements Cluster {
  readonly #parts: ClusterParts;
  readonly #defaultTopic: ServedTopic;
  readonly #leaderWait: LeaderWait;
  #stopping = false;

  constructor(parts: ClusterParts, defaultTopic: ServedTopic) {
    this.#parts = parts;
    this.#defaultTopic = defaultTopic;
    this.#leaderWait = new LeaderWait(parts.replicated, parts.limits.maxPendingRequests, parts.clock);
  }

  /** Withdraws readiness. A leader accepts appends until it has handed over. */
  beginShutdown(): void {
    this.#stopping = true;
  }

  status(): Status {
    const { id, cluster, version, replicated, consul, label, damage } = this.#parts;
    const members = this.#parts.members();
    const bucket = this.#parts.bucket?.();
    const criticalNodes = this.#parts.criticalNodes?.() ?? [];
    const volumes = this.#parts.volumes?.() ?? [];
    const { role } = replicated;
    return {
      id,
      cluster,
      version,
      role: role.kind,
      epoch: role.epoch,
      leader: this.#leader(),
      offsets: this.#defaultTopic.partition(0).offsets,
      obstacle: replicated.obstacle,
      damage: damage(),
      format: { level: this.#parts.format(), max: FORMAT_MAX },
      members,
      toleratedLosses: toleratedLosses(members),
      consul: { ...consul(), session: replicated.session },
      label: label(),
      warnings: this.#parts.warnings(),
      ...(volumes.length > 0 && { volumes }),
      ...(bucket && { bucket }),
      ...(criticalNodes.length > 0 && { criticalNodes }),
    };
  }

  async inspect(): Promise<readonly Risk[]> {
    return (await this.#parts.inspect?.()) ?? [];
  }

  get epoch(): number {
    return this.#parts.replicated.role.epoch;
  }

  leadership(): ReturnType<Cluster['leadership']> {
    const { role } = this.#parts.replicated;
    return role.kind === 'leader' ? { leading: true } : { leading: false, leader: role.leader };
  }

  get staysLeader(): boolean {
    const { role, isTransferring } = this.#parts.replicated;
    return role.kind === 'leader' && !isTransferring;
  }

  get isFarBehind(): boolean {
    return this.#parts.replicated.catchUp === 'far-behind';
  }

  caughtUp(): Promise<void> {
    return caughtUp(this.#parts);
  }

  async reached(isReached: () => boolean): Promise<void> {
    if (!isReached()) await reachedOrRuledOut(this.#parts, isReached);
  }

  get logEndMs(): number {
    return this.#parts.log.lastTimestampMs;
  }

  leaderKnown(orWinner?: boolean): ReturnType<Cluster['leaderKnown']> {
    return this.#leaderWait.leaderKnown(orWinner);
  }

  leaderAbove(epoch: number, signal: AbortSignal): Promise<void> {
    return this.#leaderWait.leaderAbove(epoch, signal);
  }

  async transfer(to: string | null): Promise<{ epoch: number; to: string }> {
    const { replicated, registerReadable, consul } = this.#parts;
    // Without the register the target could not take over.
    if (replicated.role.kind === 'leader' && !registerReadable())
      throw new LoggerError('transfer-impossible', consul().error ?? undefined);
    return replicated.transfer(to);
  }

  confirmLeadership(): Promise<void> {
    return this.#parts.replicated.confirmLeadership();
  }

  membership(): ReturnType<Cluster['membership']> {
    const { operator, members } = this.#parts;
    return { wanted: operator.wanted, members: members() };
  }

  setWantedMembers(ids: readonly string[] | null): void {
    this.#parts.operator.setWantedMembers(ids);
  }

  rebuildRegister(empty: boolean): Promise<void> {
    return this.#parts.operator.rebuildRegister(empty);
  }

  giveUp(offsets: string): void {
    if (this.#leader() !== null) throw new LoggerError('leader-present');
    this.#parts.replicated.giveUp(offsets);
  }

  stats(since: number): Stats {
    return this.#parts.recent.since(since);
  }

  history(): Promise<readonly LeadershipEpoch[]> {
    return this.#parts.history.epochs();
  }

  /** True as long as the event loop runs, which any answer proves. Does not depend on Consul. */
  live(): { ok: boolean; reason: string } {
    return { ok: true, reason: 'the event loop runs' };
  }

  /** True if this logger serves reads and takes part in replication, leader or not. */
  ready(): { ok: boolean; reason: string } {
    if (this.#stopping) return { ok: false, reason: 'shutting down' };
    if (!this.isFarBehind)
      return this.#awaitsMembership()
        ? { ok: false, reason: 'its volume is new, and the leader has not made it a member yet' }
        : { ok: true, reason: 'serving reads and taking part' };
    // It cannot catch up, and waiting for it would halt the rollout that brings a retention.
    if (this.#parts.log.full && this.#leader() !== null)
      return { ok: true, reason: 'following the leader, but behind it because the disk is full' };
    return { ok: false, reason: this.#whyBehind() };
  }

  /** A replaced volume counts for no majority until the register names it, so drains and rollouts must wait. */
  #awaitsMembership(): boolean {
    const { id, uid, replicated } = this.#parts;
    return replicated.members.some((member) => member.id === id && member.uid !== uid);
  }

  #whyBehind(): string {
    const { obstacle, commitHasBeenCurrent } = this.#parts.replicated;
    if (this.#leader() !== null) return 'catching up with the committed records';
    const reason = commitHasBeenCurrent
      ? 'behind the committed records, and without a leader'
      : 'no leader has been found since the start';
    // To the election, a logger that is refused as too old only looks absent.
    const cause = this.#parts.warnings().find(({ code }) => code === 'member-too-old')?.message ?? obstacle;
    return cause === null ? reason : `${reason}: ${cause}`;
  }

  #leader(): LeaderAddress | null {
    const { replicated, id } = this.#parts;
    if (replicated.role.kind === 'follower') return replicated.role.leader;
    return { id, api: this.#parts.replicated.ownApi };
  }
}

/** Null unless the members are known as a leader sees them. It knows `end` only of followers whose acknowledgements count. */
function toleratedLosses(members: readonly MemberStatus[]): number | null {
  const isLeadersView = members.some(({ role, lag }) => role === 'leader' && lag !== null);
  if (!isLeadersView) return null;
  const counting = members.filter(({ end }) => end !== null).length;
  return Math.max(0, counting - majorityOf(members.length));
}
