// One consumer group with Kafka's classic protocol. A rebalance has two phases: all members join, then the leader among them sends
// an assignment, which all receive when it is stored. Members that do not answer in time are removed.
//
// The group is only in the memory of the leader. After each rebalance it is stored, so a new leader continues the same generation
// and the members notice nothing but a new address.
import {
  ClassicMember,
  ClassicMembers,
  type Joined,
  type JoinRequest,
  MEMBER_BYTES,
  type Synced,
  type SyncRequest,
} from './classic-member.ts';
import type { Size } from './room.ts';
import type { StoredClassicGroup } from './table.ts';
import {
  type GroupErrorCode,
  type GroupParts,
  GroupRefusal,
  type GroupStatus,
  type MemberIdentity,
} from './types.ts';

/**
 * The first rebalance of an empty group waits this long for more members. Kafka waits 3 seconds by default, which every
 * consumer that starts alone would lose.
 */
export const INITIAL_DELAY_MS = 500;
/** For the first join of a client, which cannot send heartbeats while it waits. */
export const NEW_MEMBER_TIMEOUT_MS = 5 * 60_000;

const NOTHING = Buffer.alloc(0);

const isOther = (sent: string | null, own: string | null): boolean =>
  sent !== null && own !== null && sent !== own;

export class ClassicGroup {
  readonly kind = 'classic';
  readonly id: string;
  readonly #parts: GroupParts;
  /** Called when nobody belongs to it, or is about to, and this is stored. */
  readonly #onUnused: (group: ClassicGroup) => void;
  #status: Extract<GroupStatus, 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Stable'> = 'Empty';
  #generation = 0;
  #protocolType: string | null = null;
  #protocol: string | null = null;
  #leader: string | null = null;
  /** Changed only here. */
  readonly members = new ClassicMembers();
  /** Clients that were sent away with a member id and have not returned yet, with the function that cancels their timer. */
  readonly #announced = new Map<string, () => void>();
  /** Members that have not sent SyncGroup in this generation. */
  readonly #unsynced = new Set<string>();
  /** Cancels the timer of the present phase: for joining, or for synchronizing. */
  #endPhase: () => void = () => {};
  /** The group was empty before this rebalance. */
  #isInitial = false;
  /** Somebody joined during the present part of the initial delay. */
  #hasGrown = false;

  constructor(
    id: string,
    parts: GroupParts,
    onUnused: (group: ClassicGroup) => void,
    stored: StoredClassicGroup | null = null,
  ) {
    this.id = id;
    this.#parts = parts;
    this.#onUnused = onUnused;
    if (stored === null) return;
    this.#generation = stored.generation;
    this.#protocolType = stored.protocolType;
    if (stored.members.length === 0) return;
    this.#protocol = stored.protocol;
    this.#leader = stored.leader;
    this.#status = 'Stable';
    for (const one of stored.members) {
      const member = ClassicMember.restored(one, stored.protocolType ?? '', stored.protocol ?? '');
      this.members.set(member.id, member);
      this.#expectHeartbeat(member);
    }
  }

  get status(): GroupStatus {
    return this.#status;
  }
  get generation(): number {
    return this.#generation;
  }
  get protocolType(): string | null {
    return this.#protocolType;
  }
  get protocol(): string | null {
    return this.#protocol;
  }
  /** Its members, with the clients that are about to join. */
  get size(): Size {
    const { size } = this.#announced;
    const { sizeBytes, unstoredBytes } = this.members;
    return { members: this.members.size + size, bytes: sizeBytes + size * MEMBER_BYTES, unstoredBytes };
  }

  isAnnounced(memberId: string): boolean {
    return this.#announced.has(memberId);
  }

  /** Resolves when the members of the next generation are known. */
  join(request: JoinRequest): Promise<Joined> {
    const { memberId, instanceId, protocols } = request;
    if (!this.#isCompatible(request)) {
      this.#reportIfUnused();
      throw new GroupRefusal('INCONSISTENT_GROUP_PROTOCOL');
    }
    if (memberId === '') return this.#joinFirst(request);
    if (this.#announced.has(memberId)) {
      this.#dropAnnounced(memberId);
      return this.#add(memberId, request);
    }
    const member = this.members.identify({ memberId, instanceId });
    // It may not have received its last response. But the leader also joins again when something has changed that its metadata does
    // not show, such as the list of topics.
    const mayStay =
      this.#status === 'Stable' ? member.id !== this.#leader : this.#status === 'CompletingRebalance';
    if (mayStay && member.hasSame(protocols)) return Promise.resolve(this.#joined(member));
    member.update(request);
    const joined = member.join.wait();
    this.rebalance();
    return joined;
  }

  async sync(request: SyncRequest): Promise<Synced> {
    const member = this.members.identify(request);
    if (request.generation !== this.#generation) throw new GroupRefusal('ILLEGAL_GENERATION');
    if (isOther(request.protocolType, this.#protocolType) || isOther(request.protocol, this.#protocol))
      throw new GroupRefusal('INCONSISTENT_GROUP_PROTOCOL');
    if (this.#status === 'PreparingRebalance') throw new GroupRefusal('REBALANCE_IN_PROGRESS');
    this.#unsynced.delete(member.id);
    if (this.#unsynced.size === 0) this.#endPhase();
    if (this.#status === 'Stable') return this.#synced(member);
    const synced = member.sync.wait();
    if (member.id === this.#leader) void this.#assign(request);
    return synced;
  }

  heartbeat(identity: MemberIdentity, generation: number): void {
    const member = this.members.identify(identity);
    if (generation !== this.#generation) throw new GroupRefusal('ILLEGAL_GENERATION');
    this.#expectHeartbeat(member);
    if (this.#status === 'PreparingRebalance') throw new GroupRefusal('REBALANCE_IN_PROGRESS');
  }

  /** An administrator removes a static member by its instance id alone. */
  leave({ memberId, instanceId }: MemberIdentity): void {
    if (this.#announced.has(memberId)) {
      this.#dropAnnounced(memberId);
      this.#completeIfAllJoined();
      return;
    }
    const known = memberId === '' ? (this.members.withInstance(instanceId)?.id ?? '') : memberId;
    this.#remove(this.members.identify({ memberId: known, instanceId }));
  }

  /** Whether a member, or a client without one, may commit offsets now. */
  checkCommit(identity: MemberIdentity, generation: number): void {
    if (this.#status === 'Empty' && generation < 0) return;
    const member = this.members.identify(identity);
    if (generation !== this.#generation) throw new GroupRefusal('ILLEGAL_GENERATION');
    if (this.#status === 'CompletingRebalance') throw new GroupRefusal('REBALANCE_IN_PROGRESS');
    this.#expectHeartbeat(member);
  }

  /** The group continues at another leader, or with the other protocol. `code` sends the waiting clients there. */
  close(code: GroupErrorCode = 'NOT_COORDINATOR'): void {
    this.#endPhase();
    for (const cancel of this.#announced.values()) cancel();
    for (const member of this.members.values()) {
      member.endSession();
      member.refuse(code);
    }
    // What waits for a commit finds nothing to continue.
    this.#status = 'Empty';
    this.members.clear();
    this.#announced.clear();
  }

  #isCompatible({ protocolType, protocols }: JoinRequest): boolean {
    if (this.members.size === 0) return protocolType !== '' && protocols.length > 0;
    return protocolType === this.#protocolType && this.members.supportOneOf(protocols);
  }

  #joinFirst(request: JoinRequest): Promise<Joined> {
    const { instanceId, clientId, takesMemberId, sessionTimeoutMs } = request;
    const id = `${instanceId ?? clientId}-${this.#parts.newId()}`;
    const former = this.members.withInstance(instanceId);
    if (former !== undefined) return this.#replace(former, id, request);
    if (instanceId !== null || !takesMemberId) return this.#add(id, request);
    // A client that gives up before it has its id would otherwise leave a member behind with each attempt.
    const cancel = this.#parts.after(sessionTimeoutMs, () => {
      this.#dropAnnounced(id);
      this.#completeIfAllJoined();
    });
    this.#announced.set(id, cancel);
    throw new GroupRefusal('MEMBER_ID_REQUIRED', 'Join again with this member id', { memberId: id });
  }

  #add(id: string, request: JoinRequest): Promise<Joined> {
    if (this.members.size === 0) this.#protocolType = request.protocolType;
    const member = new ClassicMember(id, request);
    this.members.set(id, member);
    this.#hasGrown = true;
    const joined = member.join.wait();
    this.#expectHeartbeat(member, NEW_MEMBER_TIMEOUT_MS);
    this.rebalance();
    return joined;
  }

  /** A static member has restarted. If nothing else changes, it takes over its former assignment without a rebalance. */
  #replace(member: ClassicMember, id: string, request: JoinRequest): Promise<Joined> {
    const former = member.id;
    const leader = this.#leader;
    member.refuse('FENCED_INSTANCE_ID');
    this.members.delete(former);
    member.id = id;
    this.members.set(id, member);
    if (this.#unsynced.delete(former)) this.#unsynced.add(id);
    if (leader === former) this.#leader = id;
    member.update(request);
    this.#expectHeartbeat(member);
    const joined = member.join.wait();
    if (this.#status === 'Stable' && this.members.chooseProtocol() === this.#protocol)
      void this.#keepAssignment(member, request.maySkipAssignment ? this.#leader : leader);
    // The leader may already be assigning partitions to the former id.
    else this.rebalance();
    return joined;
  }

  /**
   * A client that does not know `skipAssignment` must not see itself as the leader, because it would send a new assignment. It gets
   * the former id of the leader.
   */
  async #keepAssignment(member: ClassicMember, leader: string | null): Promise<void> {
    const generation = this.#generation;
    try {
      await this.#parts.store([this.#stored((one) => one.assignment)]);
    } catch (error) {
      member.join.refuse(error);
      return;
    }
    // Otherwise it takes part in the rebalance that has begun.
    if (this.#status !== 'Stable' || this.#generation !== generation) return;
    member.join.answer({ ...this.#joined(member), leader, skipAssignment: leader === member.id });
  }

  /** Begins a rebalance, or continues the one that has begun. */
  rebalance(): void {
    if (this.#status === 'PreparingRebalance') this.#completeIfAllJoined();
    else this.#prepare();
  }

  #prepare(): void {
    this.#endPhase();
    this.#unsynced.clear();
    for (const { sync } of this.members.values()) sync.refuseWith('REBALANCE_IN_PROGRESS');
    this.#isInitial = this.#status === 'Empty';
    this.#status = 'PreparingRebalance';
    if (this.#isInitial) this.#awaitMore(this.members.rebalanceTimeoutMs);
    else if (this.#haveAllJoined()) this.#complete();
    else this.#endPhase = this.#parts.after(this.members.rebalanceTimeoutMs, () => this.#complete());
  }

  /** Clients often start together. Each new one extends the initial delay, up to `leftMs` in all. */
  #awaitMore(leftMs: number): void {
    this.#hasGrown = false;
    const delayMs = Math.min(INITIAL_DELAY_MS, leftMs);
    this.#endPhase = this.#parts.after(delayMs, () => {
      if (this.#hasGrown && leftMs > delayMs) this.#awaitMore(leftMs - delayMs);
      else this.#complete();
    });
  }

  #completeIfAllJoined(): void {
    if (this.#status === 'PreparingRebalance' && !this.#isInitial && this.#haveAllJoined()) this.#complete();
    else this.#reportIfUnused();
  }

  #reportIfUnused(): void {
    if (this.#status === 'Empty' && this.members.size === 0 && this.#announced.size === 0)
      this.#onUnused(this);
  }

  #haveAllJoined(): boolean {
    return this.#announced.size === 0 && this.members.joined.length === this.members.size;
  }

  /** Ends the first phase: all who have joined are the next generation. */
  #complete(): void {
    this.#endPhase();
    // A static member may be restarting. It stays until its session expires.
    for (const member of [...this.members.values()])
      if (!member.join.isWaiting && member.instanceId === null) this.#forget(member);
    const { joined, size } = this.members;
    if (joined.length === 0 && size > 0) {
      this.#endPhase = this.#parts.after(this.members.rebalanceTimeoutMs, () => this.#complete());
      return;
    }
    this.#generation += 1;
    this.#isInitial = false;
    this.#protocol = this.members.chooseProtocol();
    if (!joined.some(({ id }) => id === this.#leader)) this.#leader = joined[0]?.id ?? null;
    if (size === 0) return void this.#becomeEmpty();
    this.#status = 'CompletingRebalance';
    for (const member of this.members.values()) {
      member.isNew = false;
      this.#unsynced.add(member.id);
      this.#expectHeartbeat(member);
      member.join.answer(this.#joined(member));
    }
    this.#endPhase = this.#parts.after(this.members.rebalanceTimeoutMs, () => this.#removeUnsynced());
  }

  async #becomeEmpty(): Promise<void> {
    this.#status = 'Empty';
    try {
      await this.#parts.store([this.#stored(() => NOTHING)]);
    } catch (error) {
      // Nobody waits for it. A later leader finds the former members, and removes them when their sessions expire.
      if (!(error instanceof GroupRefusal)) throw error;
    }
    this.#reportIfUnused();
  }

  #removeUnsynced(): void {
    for (const id of [...this.#unsynced]) {
      const member = this.members.get(id);
      if (member !== undefined) this.#forget(member);
    }
    this.#prepare();
  }

  /** Ends the second phase: members receive their assignments once they are stored. */
  async #assign({ assignments }: SyncRequest): Promise<void> {
    const generation = this.#generation;
    const byMember = new Map(assignments.map(({ memberId, assignment }) => [memberId, assignment]));
    const assignmentOf = ({ id }: ClassicMember): Buffer => byMember.get(id) ?? NOTHING;
    let failure: unknown = null;
    try {
      await this.#parts.store([this.#stored(assignmentOf)]);
    } catch (error) {
      failure = error;
    }
    if (this.#status !== 'CompletingRebalance' || this.#generation !== generation) return;
    if (failure !== null) {
      for (const { sync } of this.members.values()) sync.refuse(failure);
      this.#prepare();
      return;
    }
    this.#status = 'Stable';
    for (const member of this.members.values()) {
      member.assignment = assignmentOf(member);
      // Its session did not expire while it was waiting.
      if (member.sync.answer(this.#synced(member))) this.#expectHeartbeat(member);
    }
  }

  #expectHeartbeat(member: ClassicMember, timeoutMs = member.sessionTimeoutMs): void {
    member.endSession();
    member.endSession = this.#parts.after(timeoutMs, () => {
      const isWaiting = member.join.isWaiting || member.sync.isWaiting;
      if (member.isNew || !isWaiting) this.#remove(member);
    });
  }

  #remove(member: ClassicMember): void {
    this.#forget(member);
    this.rebalance();
  }

  #forget(member: ClassicMember): void {
    member.endSession();
    this.members.delete(member.id);
    this.#unsynced.delete(member.id);
    // A client that is still there joins again.
    member.refuse('UNKNOWN_MEMBER_ID');
  }

  #dropAnnounced(id: string): void {
    this.#announced.get(id)?.();
    this.#announced.delete(id);
  }

  #joined(member: ClassicMember): Joined {
    return {
      memberId: member.id,
      generation: this.#generation,
      protocolType: this.#protocolType,
      protocol: this.#protocol,
      leader: this.#leader,
      skipAssignment: false,
      members: member.id === this.#leader ? this.members.forLeader(this.#protocol) : [],
    };
  }

  #synced({ assignment }: ClassicMember): Synced {
    return { protocolType: this.#protocolType, protocol: this.#protocol, assignment };
  }

  #stored(assignmentOf: (member: ClassicMember) => Buffer) {
    const membership: StoredClassicGroup = {
      kind: 'classic',
      generation: this.#generation,
      protocolType: this.#protocolType,
      protocol: this.#protocol,
      leader: this.#leader,
      members: Array.from(this.members.values(), (member) =>
        member.stored(this.#protocol, assignmentOf(member)),
      ),
    };
    return { setMembers: { group: this.id, membership } };
  }
}
