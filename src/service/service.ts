// Implements LoggerService on top of the log and replication. Time, randomness and the rest of the logger come in as parts,
// so the simulation runs this code too.

import type {
  BucketStatus,
  LeaderAddress,
  LeadershipEpoch,
  MemberStatus,
  Stats,
  Status,
  TopicInfo,
  Warning,
} from '../contract/index.ts';
import { LoggerError } from '../errors.ts';
import type { Coordinator } from '../groups/index.ts';
import type { Clock } from '../lib/clock.ts';
import { FORMAT, FORMAT_MAX } from '../log/index.ts';
import { majorityOf } from '../replica/index.ts';
import { Admission, type AdmissionLimits } from './admission.ts';
import { announcing } from './announce.ts';
import type { AppendsParts } from './appends.ts';
import { AutoCreation, type AutoCreationParts } from './auto-creation.ts';
import { caughtUp } from './certainty.ts';
import { GroupAccess } from './group-access.ts';
import { type RenewalsParts, renewalsAtLeader } from './group-renewals.ts';
import { groupsOfLeader, groupTopicsOf } from './groups.ts';
import type { Operator } from './operator.ts';
import { TopicChanges } from './topic-changes.ts';
import { infoOf, Topics, type TopicsParts } from './topics.ts';
import type { LoggerService, NewTopic, Origin, ServedTopic, TopicKey, Validation } from './types.ts';
import { LeaderWait, TopicWaiters } from './waiters.ts';

export interface ServiceParts
  extends Omit<TopicsParts, 'waiters'>,
    Pick<AppendsParts, 'formatObstacle'>,
    Pick<AutoCreationParts, 'autoCreateTopics' | 'warn'> {
  readonly newTopicId: () => string;
  /** The largest batch of one record that this logger accepts. */
  readonly messageBytes: number;
  readonly clock: Clock;
  readonly calls: RenewalsParts['calls'];
  readonly limits: AdmissionLimits & AppendsParts['limits'];
  readonly id: string;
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
  readonly bucket?: () => BucketStatus | null;
  /** The format level of the data directory. */
  readonly format: () => number;
}

export class Service implements LoggerService {
  readonly #parts: ServiceParts;
  readonly #topics: Topics;
  readonly #changes: TopicChanges;
  readonly #announce: () => Promise<void>;
  readonly #autoCreation: AutoCreation;
  readonly #waiters: TopicWaiters;
  readonly #leaderWait: LeaderWait;
  readonly admission: Admission;
  readonly coordinator: () => Coordinator;
  readonly groups: GroupAccess;
  #stopping = false;

  constructor(parts: ServiceParts) {
    const { log, replicated, limits, clock } = parts;
    this.#parts = parts;
    this.#waiters = new TopicWaiters(log.tables, clock);
    replicated.onCommit((commit) => this.#waiters.committed(commit));
    this.#leaderWait = new LeaderWait(replicated, limits.maxPendingRequests, clock);
    this.#topics = new Topics({ ...parts, waiters: this.#waiters });
    this.#changes = new TopicChanges({
      ...parts,
      waiters: this.#waiters,
      topics: this.#topics,
      settingBounds: () => ({
        majority: majorityOf(replicated.members.length),
        messageBytes: parts.messageBytes,
      }),
    });
    this.#announce = announcing({ ...parts, waiters: this.#waiters });
    this.#autoCreation = new AutoCreation(parts, this);
    this.admission = new Admission(limits, clock);
    this.coordinator = groupsOfLeader(
      { ...parts, topics: groupTopicsOf(this.#topics, parts.replicated) },
      clock,
    );
    this.groups = new GroupAccess(
      this.coordinator,
      this,
      renewalsAtLeader(parts, (group) => this.groups.renew(group)),
    );
  }

  /** Withdraws readiness. A leader accepts appends until it has handed over. */
  beginShutdown(): void {
    this.#stopping = true;
  }

  status(): Status {
    const { id, cluster, version, replicated, consul, label, damage } = this.#parts;
    const members = this.#parts.members();
    const bucket = this.#parts.bucket?.();
    const { role } = replicated;
    return {
      id,
      cluster,
      version,
      role: role.kind,
      epoch: role.epoch,
      leader: this.#leader(),
      offsets: this.defaultTopic.partition(0).offsets,
      obstacle: replicated.obstacle,
      damage: damage(),
      format: { level: this.#parts.format(), max: FORMAT_MAX },
      members,
      toleratedLosses: toleratedLosses(members),
      consul: { ...consul(), session: replicated.session },
      label: label(),
      warnings: this.#parts.warnings(),
      ...(bucket && { bucket }),
    };
  }

  get epoch(): number {
    return this.#parts.replicated.role.epoch;
  }

  get storesCompressed(): boolean {
    return this.#parts.formatObstacle(FORMAT.topics) === null;
  }

  leadership(): ReturnType<LoggerService['leadership']> {
    const { role } = this.#parts.replicated;
    return role.kind === 'leader' ? { leading: true } : { leading: false, leader: role.leader };
  }

  /** The reads that wait for a commit. */
  get waitingReads(): number {
    return this.#waiters.waiting;
  }

  get isFarBehind(): boolean {
    return this.#parts.replicated.catchUp === 'far-behind';
  }

  caughtUp(): Promise<void> {
    return caughtUp({ replicated: this.#parts.replicated, waiters: this.#waiters });
  }

  leaderKnown(): Promise<void> {
    return this.#leaderWait.leaderKnown();
  }

  leaderAbove(epoch: number, signal: AbortSignal): Promise<void> {
    return this.#leaderWait.leaderAbove(epoch, signal);
  }

  get defaultTopic(): ServedTopic {
    return this.#topics.default;
  }

  findTopic(key: TopicKey): ServedTopic | undefined {
    return this.#topics.find(key);
  }

  mayMissTopic(key: TopicKey): boolean {
    return this.#topics.mayMiss(key);
  }

  topic(name: string): ServedTopic {
    return this.#topics.named(name);
  }

  servedTopics(): readonly ServedTopic[] {
    return this.#topics.all;
  }

  topics(): readonly TopicInfo[] {
    return this.#topics.all.map(infoOf);
  }

  createTopic(name: string, options: NewTopic = {}): ReturnType<LoggerService['createTopic']> {
    return this.#announced(this.#changes.create(name, options));
  }

  addPartitions(name: string, total: number, options: Validation = {}): Promise<boolean> {
    return this.#announced(this.#changes.addPartitions(name, total, options));
  }

  configureTopic(
    ...[name, changes, options = {}]: Parameters<LoggerService['configureTopic']>
  ): Promise<void> {
    return this.#announced(this.#changes.configure(name, changes, options));
  }

  get autoCreatesTopics(): boolean {
    return this.#parts.autoCreateTopics;
  }

  autoCreateTopic(name: string, origin: Origin): Promise<ServedTopic | null> {
    return this.#autoCreation.create(name, origin);
  }

  deleteTopic(name: string): Promise<void> {
    return this.#announced(this.#changes.delete(name));
  }

  async #announced<Result>(change: Promise<Result>): Promise<Result> {
    const result = await change;
    await this.#announce();
    return result;
  }

  renameDefaultTopic(to: string): Promise<void> {
    return this.#changes.renameDefault(to);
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

  membership(): ReturnType<LoggerService['membership']> {
    const { operator, members } = this.#parts;
    return { wanted: operator.wanted, members: members() };
  }

  setWantedMembers(ids: readonly string[] | null): void {
    this.#parts.operator.setWantedMembers(ids);
  }

  rebuildRegister(empty: boolean): Promise<void> {
    return this.#parts.operator.rebuildRegister(empty);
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
    if (!this.isFarBehind) return { ok: true, reason: 'serving reads and taking part' };
    // It cannot catch up, and waiting for it would halt the rollout that brings a retention.
    if (this.#parts.log.full && this.#leader() !== null)
      return { ok: true, reason: 'following the leader, but behind it because the disk is full' };
    return { ok: false, reason: this.#whyBehind() };
  }

  #whyBehind(): string {
    const { obstacle, commitHasBeenCurrent } = this.#parts.replicated;
    if (this.#leader() !== null) return 'catching up with the committed records';
    const reason = commitHasBeenCurrent
      ? 'behind the committed records, and without a leader'
      : 'no leader has been found since the start';
    return obstacle === null ? reason : `${reason}: ${obstacle}`;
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
