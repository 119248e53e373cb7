// One consumer group with the protocol of KIP-848: the coordinator assigns the partitions, and members learn of changes with their
// heartbeats. A partition changes hands in two steps, so that two members never read it at once: its owner stops and confirms this, then
// the other one gets it.
//
// All changes are stored before they are answered, so a new leader continues with the same members, epochs and assignments.

import { inTurns, type Steps } from '../../common/lib/turns.ts';
import { ASSIGNORS } from './assignor.ts';
import {
  AWAY,
  type ConsumerHeartbeat,
  type ConsumerState,
  isWhole,
  JOINING,
  NO_SUBSCRIPTION,
  subscriptionOf,
  UNCHANGED,
} from './consumer-heartbeat.ts';
import type { Room } from './room.ts';
import { Subscriptions, type Wanted } from './subscriptions.ts';
import { type GroupCommand, type StoredConsumerGroup, type StoredConsumerMember, sizeOf } from './table.ts';
import {
  type GroupParts,
  GroupRefusal,
  type GroupStatus,
  type GroupTopic,
  type MemberIdentity,
} from './types.ts';

/** Kafka's default, as is the interval of heartbeats. */
export const SESSION_TIMEOUT_MS = 45_000;

export interface ConsumerGroupParts extends GroupParts {
  /** Returns the same array until a topic is created or deleted, or gets more partitions. */
  readonly topics: () => readonly GroupTopic[];
  readonly room: Room;
}

interface Member {
  /** Replaced as a whole with each change. */
  state: StoredConsumerMember;
  endSession: () => void;
  /** Cancels the timer for giving up partitions, or for a classic member to join again; null while the member need not. */
  endRevocation: (() => void) | null;
}

export class ConsumerGroup {
  readonly kind = 'consumer';
  readonly protocolType = 'consumer';
  readonly id: string;
  readonly #parts: ConsumerGroupParts;
  readonly #subscriptions: Subscriptions;
  readonly #onUnused: (group: ConsumerGroup) => void;
  readonly #members = new Map<string, Member>();
  /** Rises when the assignment changes. Members with a lower epoch have not adopted it yet. */
  #epoch = 0;
  /** The topics for which the present targets were computed. Null after a change of members or subscriptions. */
  #assignedTopics: readonly GroupTopic[] | null = null;
  /** True while targets are computed, which takes several turns of the event loop in a large group. */
  #isAssigning = false;
  #classicProtocol: string | null;
  #isStored = true;
  #isClosed = false;

  constructor(
    id: string,
    parts: ConsumerGroupParts,
    onUnused: (group: ConsumerGroup) => void,
    stored: StoredConsumerGroup | null = null,
  ) {
    this.id = id;
    this.#parts = parts;
    this.#subscriptions = new Subscriptions(parts);
    this.#onUnused = onUnused;
    this.#epoch = stored?.epoch ?? 0;
    this.#classicProtocol = stored?.protocol ?? null;
    for (const state of stored?.members ?? []) {
      const member = this.#add(state);
      this.#expectHeartbeat(member);
      this.#watchRevocation(member);
    }
  }

  get epoch(): number {
    return this.#epoch;
  }
  get members(): readonly StoredConsumerMember[] {
    return Array.from(this.#members.values(), ({ state }) => state);
  }
  get classicProtocol(): string | null {
    return this.#classicProtocol;
  }
  /** Whether only members with the classic protocol are left, and all have their partitions. */
  get isClassicAgain(): boolean {
    for (const { state } of this.#members.values())
      if (!isClassic(state) || state.revoking.length > 0) return false;
    return this.status === 'Stable';
  }
  /** A member that asks for `range` relies on it, while `uniform` only spreads the load. */
  get assignor(): keyof typeof ASSIGNORS {
    return this.members.some(({ assignor }) => assignor === 'range') ? 'range' : 'uniform';
  }
  get status(): GroupStatus {
    if (this.#members.size === 0) return 'Empty';
    const isReconciled = ({ epoch, target, assigned }: StoredConsumerMember): boolean =>
      epoch === AWAY || (epoch === this.#epoch && target.length === assigned.length);
    return !this.#isAssigning && this.members.every(isReconciled) ? 'Stable' : 'Reconciling';
  }

  async heartbeat(request: ConsumerHeartbeat): Promise<ConsumerState> {
    if (request.epoch < 0) return this.#leave(request);
    if (request.topicRegex || this.#assignedTopics !== this.#parts.topics()) {
      const matching = this.#subscriptions.match(this.members, request.topicRegex);
      if (matching !== null) await matching;
    }
    // The client sends its heartbeat again, to the group that has replaced this one.
    if (this.#isClosed) throw new GroupRefusal('COORDINATOR_LOAD_IN_PROGRESS');
    this.#checkRoom(request);
    const member = request.epoch === JOINING ? this.#join(request) : this.#memberAt(request);
    this.#expectHeartbeat(member);
    this.#subscribe(member, request);
    const { id, assigned: before } = member.state;
    const assigning = this.#retarget();
    if (assigning instanceof Promise) await this.#unlessOvertaken(member, assigning);
    this.#reconcile(member, request.owned);
    if (request.classic) this.#classicProtocol = request.classic.protocol;
    this.#watchRevocation(member);
    const { epoch, assigned } = member.state;
    await this.#store();
    // A member with another epoch may have missed a response, and with it the assignment.
    const sendsAssignment = isWhole(request) || assigned !== before || epoch !== request.epoch;
    return { memberId: id, epoch, assigned: sendsAssignment ? assigned : null };
  }

  /** The member with the classic protocol that a request comes from. */
  classicMember(identity: MemberIdentity, generation?: number): Member {
    const member = this.#identify(identity);
    if (!isClassic(member.state)) throw new GroupRefusal('UNKNOWN_MEMBER_ID');
    if (generation !== undefined && generation !== member.state.epoch)
      throw new GroupRefusal('ILLEGAL_GENERATION');
    return member;
  }

  /** Such a member learns of a change only by joining again. */
  classicHeartbeat(identity: MemberIdentity, generation: number): void {
    const member = this.classicMember(identity, generation);
    this.#expectHeartbeat(member);
    void this.#retarget();
    const { epoch, revoking, target, assigned, rebalanceTimeoutMs } = member.state;
    const mayGetMore = assigned.length < target.length && this.#freeOf(member).length > 0;
    if (epoch === this.#epoch && revoking.length === 0 && !mayGetMore) return;
    member.endRevocation ??= this.#parts.after(rebalanceTimeoutMs, () => this.#expire(member));
    throw new GroupRefusal('REBALANCE_IN_PROGRESS');
  }

  async classicSync(identity: MemberIdentity, generation: number): Promise<StoredConsumerMember> {
    const member = this.classicMember(identity, generation);
    const { state } = member;
    if (state.epoch !== this.#epoch && state.revoking.length === 0)
      throw new GroupRefusal('REBALANCE_IN_PROGRESS');
    this.#expectHeartbeat(member);
    await this.#store();
    return state;
  }

  /** For LeaveGroup, with which administrators also remove members of either protocol, static ones by their instance id alone. */
  leave({ memberId, instanceId }: MemberIdentity): void {
    const known = memberId || (this.#withInstance(instanceId)?.state.id ?? '');
    this.#expire(this.#identify({ memberId: known, instanceId }));
  }

  /** Whether a member, or a client without one, may commit offsets now. */
  checkCommit({ memberId }: MemberIdentity, epoch: number): void {
    if (this.#members.size === 0 && epoch < 0) return;
    const member = this.#members.get(memberId);
    if (member === undefined) throw new GroupRefusal('UNKNOWN_MEMBER_ID');
    if (epoch !== member.state.epoch)
      throw new GroupRefusal(isClassic(member.state) ? 'ILLEGAL_GENERATION' : 'STALE_MEMBER_EPOCH');
  }

  /** The existing topics to which a member subscribes. */
  subscribedTopics(): Promise<ReadonlySet<string>> {
    return this.#subscriptions.topicsOf(this.members);
  }

  close(): void {
    this.#isClosed = true;
    for (const { endSession, endRevocation } of this.#members.values()) {
      endSession();
      endRevocation?.();
    }
  }

  /** Refuses a heartbeat if its member has left or sent another one meanwhile: what it says about owned partitions is outdated then. */
  async #unlessOvertaken(member: Member, waiting: Promise<void>): Promise<void> {
    // Each heartbeat replaces the timer of the session.
    const { endSession, state } = member;
    await waiting;
    const isPresent = !this.#isClosed && this.#members.get(state.id) === member;
    if (!isPresent || member.endSession !== endSession || member.state.epoch !== state.epoch)
      throw new GroupRefusal('COORDINATOR_LOAD_IN_PROGRESS');
  }

  /** Refuses a member, or its new subscription, before anything changes. */
  #checkRoom({ epoch, owned, ...request }: ConsumerHeartbeat): void {
    const { memberId, instanceId, topicNames, topicRegex } = request;
    if (topicNames === null && topicRegex === null) return;
    const known = (this.#members.get(memberId) ?? this.#withInstance(instanceId))?.state;
    if (known === undefined && epoch !== JOINING) return;
    const { members } = this;
    const next = subscriptionOf(known ?? NO_SUBSCRIPTION, request);
    if (next.topicRegex !== null)
      this.#subscriptions.checkCount([...members.filter((one) => one !== known), next]);
    const metadataBytes = (request.classic?.metadata.length ?? 0) - (known?.metadata?.length ?? 0);
    const bytes =
      known === undefined
        ? sizeOf(request)
        : sizeOf(next) - sizeOf(subscriptionOf(known, UNCHANGED)) + metadataBytes;
    const size = { members: members.length, bytes: sizeOf(members) };
    this.#parts.room.checkMember(this.id, size, { members: known === undefined ? 1 : 0, bytes });
  }

  #join(request: ConsumerHeartbeat): Member {
    const { memberId, instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, assignor } = request;
    const { classic } = request;
    const id = memberId || this.#parts.newId();
    const former = this.#withInstance(instanceId);
    // With the classic protocol, a static member does not say that it stops.
    const isHeld = former !== undefined && former.state.epoch !== AWAY && !isClassic(former.state);
    if (isHeld && former.state.id !== id && classic === undefined)
      throw new GroupRefusal('UNRELEASED_INSTANCE_ID', `${instanceId} is still in use by ${former.state.id}`);
    const known = this.#members.get(id) ?? former;
    const about = {
      id,
      instanceId,
      rackId,
      clientId,
      clientHost,
      rebalanceTimeoutMs,
      assignor,
      sessionTimeoutMs: classic?.sessionTimeoutMs,
      metadata: classic?.metadata,
      // A classic member joins for each change, and commits with its generation meanwhile.
      epoch: classic && known?.state.id === id ? known.state.epoch : JOINING,
    };
    if (known === undefined) {
      const nothing = { ...NO_SUBSCRIPTION, target: [], assigned: [], revoking: [] };
      return this.#add({ ...nothing, ...about, previousEpoch: JOINING });
    }
    this.#members.delete(known.state.id);
    this.#members.set(id, known);
    if (assignor !== known.state.assignor) this.#assignedTopics = null;
    this.#change(known, about);
    return known;
  }

  #add(state: StoredConsumerMember): Member {
    const member: Member = { state, endSession: () => {}, endRevocation: null };
    this.#members.set(state.id, member);
    this.#assignedTopics = null;
    return member;
  }

  #identify({ memberId, instanceId }: MemberIdentity): Member {
    const member = this.#members.get(memberId);
    if (member !== undefined) return member;
    const isReplaced = this.#withInstance(instanceId) !== undefined;
    throw new GroupRefusal(isReplaced ? 'FENCED_INSTANCE_ID' : 'UNKNOWN_MEMBER_ID');
  }

  /** A member whose last response was lost may repeat its former epoch, if it reads nothing that it should not. */
  #memberAt(request: ConsumerHeartbeat): Member {
    const { epoch, owned } = request;
    const member = this.#identify(request);
    const { state } = member;
    if (epoch === state.epoch) return member;
    const assigned = new Set(state.assigned);
    const repeats = epoch === state.previousEpoch && owned?.every((key) => assigned.has(key));
    if (!repeats) throw new GroupRefusal('FENCED_MEMBER_EPOCH');
    return member;
  }

  #withInstance(instanceId: string | null): Member | undefined {
    if (instanceId === null) return undefined;
    return [...this.#members.values()].find(({ state }) => state.instanceId === instanceId);
  }

  async #leave(request: ConsumerHeartbeat): Promise<ConsumerState> {
    const member = this.#identify(request);
    if (request.epoch === AWAY) {
      // Its partitions wait for it until its session expires.
      this.#change(member, { epoch: AWAY, revoking: [] });
      this.#watchRevocation(member);
    } else this.#remove(member);
    await this.#store();
    return { memberId: request.memberId, epoch: request.epoch, assigned: null };
  }

  #subscribe(member: Member, request: ConsumerHeartbeat): void {
    if (request.topicNames === null && request.topicRegex === null) return;
    const { topicNames, topicRegex } = member.state;
    const next = subscriptionOf(member.state, request);
    if (next.topicRegex === topicRegex && String(next.topicNames) === String(topicNames)) return;
    this.#change(member, next);
    this.#assignedTopics = null;
  }

  /** Computes who should read which partition, if members, subscriptions or topics have changed. Changes meanwhile wait for the next call. */
  #retarget(): void | Promise<void> {
    const topics = this.#parts.topics();
    if (this.#assignedTopics === topics || this.#isAssigning) return;
    // Each new topic would otherwise enlarge every group whose pattern matches it, without a limit.
    if (this.#assignedTopics !== null && this.#parts.room.staysOverfull(this.id)) return;
    // A member cannot have epoch 0, which stands for joining.
    const isFirst = this.#epoch === 0;
    if (isFirst) this.#epoch = 1;
    const finding = this.#subscriptions.wantedBy(this.members);
    // The next heartbeat waits until the patterns are matched.
    if (finding === null) return;
    this.#assignedTopics = topics;
    return inTurns(this.#assign(finding, isFirst), this.#parts.share);
  }

  *#assign(finding: Steps<Wanted>, isFirst: boolean): Steps<void> {
    // A static member may get another id meanwhile.
    const members = [...this.#members];
    this.#isAssigning = true;
    const { subscribers, topics } = yield* finding;
    const targets = yield* ASSIGNORS[this.assignor](subscribers, topics);
    this.#isAssigning = false;
    let hasChanged = false;
    for (const [id, member] of members) {
      const target = targets.get(id) ?? [];
      if (String(target) === String(member.state.target)) continue;
      this.#change(member, { target });
      hasChanged = true;
    }
    if (hasChanged && !isFirst) this.#epoch += 1;
  }

  /** Brings a member closer to its target: it first gives up what it should not have, then gets what others have given up. */
  #reconcile(member: Member, owned: readonly string[] | null): void {
    const { target, assigned, revoking, epoch } = member.state;
    const targeted = new Set(target);
    const read = owned && new Set(owned);
    const kept = assigned.filter((key) => targeted.has(key));
    const lost = assigned.filter((key) => !targeted.has(key));
    const unconfirmed = [...revoking, ...lost].filter((key) => read?.has(key) ?? true);
    if (unconfirmed.length > 0) {
      if (lost.length > 0 || unconfirmed.length < revoking.length)
        this.#change(member, { assigned: lost.length > 0 ? kept : assigned, revoking: unconfirmed });
      return;
    }
    const free = kept.length === target.length ? [] : this.#freeOf(member);
    const hasChanged = lost.length > 0 || free.length > 0;
    if (!hasChanged && revoking.length === 0 && epoch === this.#epoch) return;
    this.#change(member, {
      assigned: hasChanged ? [...kept, ...free] : assigned,
      revoking: [],
      epoch: this.#epoch,
      previousEpoch: epoch,
    });
  }

  /** The partitions of a member's target that it does not have yet, and that no other member may still read. */
  #freeOf(member: Member): readonly string[] {
    const keys = new Set(member.state.target);
    for (const key of member.state.assigned) keys.delete(key);
    for (const other of this.#members.values())
      if (other !== member)
        for (const key of [...other.state.assigned, ...other.state.revoking]) keys.delete(key);
    return [...keys];
  }

  #change(member: Member, change: Partial<StoredConsumerMember>): void {
    member.state = { ...member.state, ...change };
    this.#isStored = false;
  }

  #remove(member: Member): void {
    member.endSession();
    member.endRevocation?.();
    this.#members.delete(member.state.id);
    this.#assignedTopics = null;
    this.#isStored = false;
    void this.#retarget();
  }

  /** Without changes it waits for those before, so that no response shows what may be lost. */
  async #store(): Promise<void> {
    const membership = (): StoredConsumerGroup => ({
      kind: 'consumer',
      epoch: this.#epoch,
      protocol: this.members.some(isClassic) ? (this.#classicProtocol ?? undefined) : undefined,
      members: this.members,
    });
    const commands: GroupCommand[] = this.#isStored
      ? []
      : [{ setMembers: { group: this.id, membership: membership() } }];
    this.#isStored = true;
    try {
      await this.#parts.store(commands);
    } catch (error) {
      // The next heartbeat must store the change before it shows it.
      this.#isStored = false;
      throw error;
    }
    if (this.#members.size === 0) this.#onUnused(this);
  }

  #expectHeartbeat(member: Member): void {
    member.endSession();
    member.endSession = this.#parts.after(member.state.sessionTimeoutMs ?? SESSION_TIMEOUT_MS, () =>
      this.#expire(member),
    );
  }

  #watchRevocation(member: Member): void {
    const { revoking, rebalanceTimeoutMs } = member.state;
    if (revoking.length > 0)
      member.endRevocation ??= this.#parts.after(rebalanceTimeoutMs, () => this.#expire(member));
    else {
      member.endRevocation?.();
      member.endRevocation = null;
    }
  }

  #expire(member: Member): void {
    this.#remove(member);
    this.#store().catch((error: unknown) => {
      // Nobody waits for it. A later leader finds the member, and removes it when its session expires.
      if (!(error instanceof GroupRefusal)) throw error;
    });
  }
}

export const isClassic = ({ sessionTimeoutMs }: StoredConsumerMember): boolean =>
  sessionTimeoutMs !== undefined;
