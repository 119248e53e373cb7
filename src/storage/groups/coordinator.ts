// Coordinates all consumer groups. Only the leader has a coordinator: a new one continues from the replicated table when the first
// commit of its epoch shows that the table is complete.
import { ClassicGroup } from './classic-group.ts';
import {
  type Joined,
  type JoinRequest,
  MEMBER_BYTES,
  type Synced,
  type SyncRequest,
  sizeOfMember,
  unstoredBytesOf,
} from './classic-member.ts';
import { ConsumerGroup, type ConsumerGroupParts } from './consumer-group.ts';
import { type ConsumerHeartbeat, type ConsumerState, checkHeartbeat, JOINING } from './consumer-heartbeat.ts';
import { subscribedTopics } from './consumer-protocol.ts';
import { Eviction, isAbandoned } from './eviction.ts';
import { OffsetChanges } from './offset-changes.ts';
import { partitionKey, type TopicPartition } from './partitions.ts';
import { compilePattern } from './pattern.ts';
import { asClassicGroup, asConsumerGroup, joinAsClassic, syncAsClassic } from './protocol-change.ts';
import { GROUP_ASSIGNMENTS_MAX_BYTES, NO_MEMBERS, Room } from './room.ts';
import { indexOf } from './subscriptions.ts';
import type { CommittedOffset, GroupCommand, GroupTable } from './table.ts';
import {
  type GroupParts,
  GroupRefusal,
  type GroupStatus,
  type GroupTopic,
  type MemberIdentity,
} from './types.ts';

/** Kafka's minimum is 6 s by default, but brokers for tests lower it, and no setting could here. The maximum is Kafka's. */
const SESSION_TIMEOUT_MIN_MS = 1_000;
const SESSION_TIMEOUT_MAX_MS = 30 * 60_000;
const ID_MAX_CHARS = 249;
/** Clients offer one to five. */
const PROTOCOLS_MAX = 32;
/** A warning names this many evicted groups. */
const NAMED_MAX = 20;
/** Reads mark a group as used at most this often, because each time costs a record. */
export const GROUP_RENEWAL_MS = 3600 * 1000;

export interface CoordinatorParts extends GroupParts {
  readonly table: GroupTable;
  /** Returns the same array until a topic is created or deleted, or gets more partitions. */
  readonly topics: () => readonly GroupTopic[];
  /** Resolves once a majority has confirmed that this logger still leads. Rejects with GroupRefusal. */
  confirmLeadership(): Promise<void>;
  /** The time that a record would get now. */
  logTimeMs(): number;
  warn(fields: object, text: string): void;
}

export type Group = ClassicGroup | ConsumerGroup;

export interface GroupSummary {
  readonly id: string;
  readonly kind: Group['kind'];
  readonly status: GroupStatus;
  readonly protocolType: string | null;
}

export class Coordinator {
  readonly #parts: CoordinatorParts;
  readonly #room: Room;
  readonly #eviction: Eviction;
  readonly #offsetChanges: OffsetChanges;
  readonly #groupParts: ConsumerGroupParts;
  /** Groups that have members. All others are only in the table. */
  readonly #active = new Map<string, Group>();
  /** Groups with stored members that are not active yet. Each is restored in the background, or by its first request. */
  readonly #unrestored = new Set<string>();
  /** Groups with a renewal or a deletion that is not committed yet. A renewal after a deletion would create the group again. */
  readonly #changing = new Map<string, symbol>();
  #isClosed = false;

  constructor(parts: CoordinatorParts) {
    this.#parts = parts;
    this.#room = new Room(parts.table, (bytes, spared) => this.#evict(bytes, spared));
    this.#eviction = new Eviction(parts.table);
    this.#offsetChanges = new OffsetChanges(parts.table);
    this.#groupParts = {
      ...parts,
      room: this.#room,
      store: (commands) => this.#store(commands),
      after: (ms, run) => afterInTurn(parts, ms, run),
    };
    for (const id of parts.table.ids()) if (parts.table.idleSinceMs(id) === null) this.#unrestored.add(id);
    void this.#restoreAll();
  }

  async join(id: string, request: JoinRequest): Promise<Joined> {
    checkId(id);
    if (
      request.sessionTimeoutMs < SESSION_TIMEOUT_MIN_MS ||
      request.sessionTimeoutMs > SESSION_TIMEOUT_MAX_MS
    )
      throw new GroupRefusal('INVALID_SESSION_TIMEOUT');
    if (request.protocols.length > PROTOCOLS_MAX)
      throw new GroupRefusal('INVALID_REQUEST', `A member may offer at most ${PROTOCOLS_MAX} protocols`);
    const found = this.#activeGroup(id);
    if (found?.kind === 'consumer' && found.status !== 'Empty')
      return joinAsClassic(found, request, this.#parts);
    const known = found?.kind === 'classic' ? found : null;
    if (request.memberId !== '' && known === null) throw new GroupRefusal('UNKNOWN_MEMBER_ID');
    this.#checkRoom(id, known, request);
    const group = known ?? this.#activate(this.#createClassic(id));
    try {
      return group.join(request);
    } finally {
      if (this.#active.get(id) === group) this.#room.setJoined(id, group.size);
    }
  }

  async sync(id: string, request: SyncRequest): Promise<Synced> {
    const group = this.#withMembers(id);
    if (group.kind === 'consumer') return syncAsClassic(group, request, this.#parts.topics());
    const sizeBytes = assignedBytes(request.assignments);
    if (sizeBytes > GROUP_ASSIGNMENTS_MAX_BYTES)
      throw new GroupRefusal(
        'GROUP_MAX_SIZE_REACHED',
        `The assignments of a group may take at most ${GROUP_ASSIGNMENTS_MAX_BYTES} bytes`,
      );
    if (sizeBytes > assignedBytes(group.members.values()) && this.#room.staysOverfull(id))
      throw new GroupRefusal('GROUP_MAX_SIZE_REACHED', 'There are too many groups and members');
    return group.sync(request);
  }

  heartbeat(id: string, identity: MemberIdentity, generation: number): void {
    const group = this.#withMembers(id);
    if (group.kind === 'classic') return void group.heartbeat(identity, generation);
    group.classicHeartbeat(identity, generation);
    if (!group.isClassicAgain) return;
    const stored = asClassicGroup(group, this.#parts.topics());
    // Only a leader that has made an assignment watches the topics for new partitions.
    this.#activate(new ClassicGroup(id, this.#groupParts, this.#onUnused, stored)).rebalance();
    throw new GroupRefusal('REBALANCE_IN_PROGRESS');
  }

  leave(id: string, identity: MemberIdentity): void {
    this.#withMembers(id).leave(identity);
  }

  /** A heartbeat of KIP-848, with which members also join and leave. */
  async consumerHeartbeat(id: string, request: ConsumerHeartbeat): Promise<ConsumerState> {
    checkId(id);
    checkHeartbeat(request);
    if (request.topicRegex) await compilePattern(request.topicRegex);
    const group = this.#activeGroup(id);
    if (group?.kind === 'consumer') return group.heartbeat(request);
    if (request.epoch !== JOINING) throw new GroupRefusal('UNKNOWN_MEMBER_ID');
    const isRunning = group !== undefined && group.status !== 'Empty';
    const opened = this.#activate(isRunning ? this.#upgrade(group) : this.#createConsumer(id));
    try {
      return await opened.heartbeat(request);
    } catch (error) {
      if (opened.status === 'Empty') this.#onUnused(opened);
      throw error;
    }
  }

  /** Without members, anybody may commit: consumers that assign partitions themselves, and administrators. */
  async commit(
    id: string,
    { generation, ...identity }: MemberIdentity & { readonly generation: number },
    sent: readonly CommittedOffset[],
  ): Promise<void> {
    checkId(id);
    const { table } = this.#parts;
    const { store } = this.#groupParts;
    const group = this.#activeGroup(id);
    if (group !== undefined) group.checkCommit(identity, generation);
    else if (generation >= 0)
      throw new GroupRefusal(table.has(id) ? 'UNKNOWN_MEMBER_ID' : 'GROUP_ID_NOT_FOUND');
    if (sent.length === 0) return store([]);
    const offsets = this.#offsetChanges.among(id, sent);
    if (!this.#room.makeFor(id, table.growthOf(id, offsets)))
      throw new GroupRefusal('INVALID_COMMIT_OFFSET_SIZE', 'There are too many groups and offsets');
    await this.#offsetChanges.whileStoring(id, store([{ commitOffsets: { group: id, offsets } }]));
  }

  /** A member of KIP-848 sends its epoch when it asks for offsets. It must be the present one. */
  checkFetch(id: string, memberId: string | null, epoch: number): void {
    const group = this.#activeGroup(id);
    if (memberId && epoch >= 0 && group?.kind === 'consumer')
      group.checkCommit({ memberId, instanceId: null }, epoch);
  }

  /** All committed offsets of a group, by the keys of their partitions. */
  async offsets(
    id: string,
    memberId: string | null,
    epoch: number,
  ): Promise<ReadonlyMap<string, CommittedOffset>> {
    this.checkFetch(id, memberId, epoch);
    const table = await this.currentTable();
    return new Map(Array.from(table.offsets(id), (one) => [partitionKey(one.topic, one.partition), one]));
  }

  /** As far as this logger knows: see `currentTable`. */
  knownOffsets(id: string): readonly CommittedOffset[] {
    return this.#parts.table.offsets(id);
  }

  /** Marks a group without members as used. Its readers have nothing to commit while their topic is quiet. */
  async renew(id: string): Promise<void> {
    const sinceMs = this.#parts.table.idleSinceMs(id);
    if (sinceMs === null || this.#parts.logTimeMs() - sinceMs < GROUP_RENEWAL_MS) return;
    if (!this.#changing.has(id)) await this.#change(id, { commitOffsets: { group: id, offsets: [] } });
  }

  isAbandoned(id: string): boolean {
    return !this.#active.has(id) && isAbandoned(this.#parts.table, id, this.#parts.logTimeMs());
  }

  /**
   * Resolves once the table has every commit that any leader has acknowledged. A leader that was replaced without noticing it has older
   * offsets, and would rewind its groups.
   */
  async currentTable(): Promise<Pick<GroupTable, 'offset' | 'offsets'>> {
    await Promise.all([this.#parts.store([]), this.#parts.confirmLeadership()]);
    return this.#parts.table;
  }

  /** Without `partition`, those in all partitions. Returns the topics whose offsets stay because a member subscribes to them. */
  async deleteOffsets(
    id: string,
    asked: readonly { readonly topic: string; readonly partition?: number | undefined }[],
  ): Promise<ReadonlySet<string>> {
    checkId(id);
    const group = this.#activeGroup(id);
    if (group === undefined && !this.#parts.table.has(id)) throw new GroupRefusal('GROUP_ID_NOT_FOUND');
    if (group?.kind === 'classic' && group.status !== 'Empty' && group.protocolType !== 'consumer')
      throw new GroupRefusal('NON_EMPTY_GROUP');
    const subscribed = group === undefined ? new Set<string>() : await this.subscribedTopics(id);
    const kept = new Set(asked.map(({ topic }) => topic).filter((topic) => subscribed?.has(topic) ?? true));
    const existing = this.#parts.topics();
    const topics = new Set<string>();
    const partitions: TopicPartition[] = [];
    for (const { topic, partition } of asked) {
      // The table ignores a whole command with a name that no topic can have.
      if (kept.has(topic) || topic === '' || topic.length > ID_MAX_CHARS) continue;
      const count = existing[indexOf(existing).get(topic) ?? -1]?.partitions ?? 1;
      if (partition === undefined || (partition === 0 && count === 1)) topics.add(topic);
      else if (partition < count) partitions.push({ topic, partition });
    }
    const whole = { group: id, topics: [...topics] };
    if (partitions.length > 0) await this.#change(id, { deleteOffsets: { ...whole, partitions } });
    else if (topics.size > 0) await this.#change(id, { deleteOffsets: whole });
    else await this.#parts.store([]);
    return kept;
  }

  /** The existing topics to which the members of a group subscribe. Null if its protocol does not show them. */
  async subscribedTopics(id: string): Promise<ReadonlySet<string> | null> {
    const { share, topics } = this.#parts;
    const group = this.#activeGroup(id);
    if (group?.kind === 'consumer') return group.subscribedTopics();
    const subscribed = new Set<string>();
    if (group === undefined || group.status === 'Empty') return subscribed;
    if (group.protocolType !== 'consumer') return null;
    const existing = indexOf(topics());
    for (const { protocols } of [...group.members.values()]) {
      if (share.spent()) await share.turn();
      const names = protocols[0] && subscribedTopics(protocols[0].metadata);
      if (!names) return null;
      for (const name of names) if (existing.has(name)) subscribed.add(name);
    }
    return subscribed;
  }

  /** The topics in which a group has offsets, or to which its members are known to subscribe. */
  async topicsOf(id: string): Promise<ReadonlySet<string>> {
    const subscribed = (await this.subscribedTopics(id)) ?? [];
    return new Set([...subscribed, ...this.#parts.table.offsets(id).map(({ topic }) => topic)]);
  }

  async deleteGroup(id: string): Promise<void> {
    const group = this.#activeGroup(id);
    if (group !== undefined && group.status !== 'Empty') throw new GroupRefusal('NON_EMPTY_GROUP');
    if (group === undefined && !this.#parts.table.has(id)) throw new GroupRefusal('GROUP_ID_NOT_FOUND');
    // Clients that were about to join start over.
    if (group !== undefined) this.#onUnused(group);
    await this.#change(id, { deleteGroup: id });
  }

  /** The ids of all groups at the time of the call. */
  ids(): readonly string[] {
    const { table } = this.#parts;
    return [...table.ids(), ...[...this.#active.keys()].filter((id) => !table.has(id))];
  }

  /** Null if there is no such group. Costs less than `find` for a group without members. */
  summary(id: string): GroupSummary | null {
    const group = this.#activeGroup(id);
    if (group !== undefined) return group;
    if (!this.#parts.table.has(id)) return null;
    const stored = this.#parts.table.membership(id);
    const protocolType = stored?.kind === 'consumer' ? stored.kind : (stored?.protocolType ?? null);
    return { id, kind: stored?.kind ?? 'classic', status: 'Empty', protocolType };
  }

  /** Null if there is no such group. */
  find(id: string): Group | null {
    return this.#activeGroup(id) ?? (this.#parts.table.has(id) ? this.#create(id) : null);
  }

  /** Call it when this logger no longer leads. Requests that wait for other members are refused. */
  close(): void {
    this.#isClosed = true;
    for (const group of this.#active.values()) group.close();
    this.#active.clear();
    this.#unrestored.clear();
  }

  /** Until a group is restored, the sessions of its members do not run. */
  async #restoreAll(): Promise<void> {
    const { share } = this.#parts;
    for (const id of this.#unrestored) {
      this.#activeGroup(id);
      if (share.spent()) await share.turn();
    }
  }

  #activeGroup(id: string): Group | undefined {
    // A request that has waited for its turn may find the leadership ended.
    if (this.#isClosed) throw new GroupRefusal('NOT_COORDINATOR');
    return this.#unrestored.delete(id) ? this.#activate(this.#create(id)) : this.#active.get(id);
  }

  #withMembers(id: string): Group {
    checkId(id);
    const group = this.#activeGroup(id);
    if (group === undefined) throw new GroupRefusal('UNKNOWN_MEMBER_ID');
    return group;
  }

  #upgrade(group: ClassicGroup): ConsumerGroup {
    const stored = asConsumerGroup(group, this.#parts.topics());
    group.close('REBALANCE_IN_PROGRESS');
    return new ConsumerGroup(group.id, this.#groupParts, this.#onUnused, stored);
  }

  /** Replaces a group with the other protocol. */
  #activate<Opened extends Group>(group: Opened): Opened {
    const former = this.#active.get(group.id);
    if (former !== undefined) this.#onUnused(former);
    this.#active.set(group.id, group);
    return group;
  }

  /** As `GroupParts.store`, for the commands of one group. */
  async #store(commands: readonly GroupCommand[]): Promise<void> {
    const parts = this.#parts;
    const [first] = commands;
    const id = (first?.commitOffsets ?? first?.setMembers ?? first?.deleteOffsets)?.group;
    const restating = id === undefined ? [] : this.#offsetChanges.restating(id, parts.logTimeMs());
    const restated = restating.map((command) => parts.store([command]));
    const stored = this.#room.whileStoring(commands, parts.store(commands));
    if (id === undefined || restated.length === 0) return stored;
    await this.#offsetChanges.whileStoring(id, Promise.all([...restated, stored]));
  }

  #evict(bytes: number, spared: string): void {
    const isInUse = (id: string): boolean =>
      id === spared || this.#active.has(id) || this.#offsetChanges.isPending(id);
    const evicted = this.#eviction.take(bytes, this.#parts.logTimeMs(), isInUse);
    if (evicted.length === 0) return;
    // A group whose deletion fails is found again by a later scan.
    const deleted = Promise.allSettled(
      evicted.map(({ group }) => this.#change(group, { deleteGroup: group })),
    );
    const freedBytes = evicted.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
    void this.#room.whileEvicting(freedBytes, deleted);
    const groups = evicted.filter(({ hasOffsets }) => hasOffsets).map(({ group }) => group);
    if (groups.length > 0)
      this.#parts.warn(
        { count: groups.length, groups: groups.slice(0, NAMED_MAX) },
        'The table of consumer groups is full, so the longest unused groups are deleted with their offsets',
      );
  }

  async #change(id: string, command: GroupCommand): Promise<void> {
    const own = Symbol();
    this.#changing.set(id, own);
    try {
      await this.#offsetChanges.whileStoring(id, this.#store([command]));
    } finally {
      if (this.#changing.get(id) === own) this.#changing.delete(id);
    }
  }

  /** Restores a group from the table. */
  #create(id: string): Group {
    const isConsumer = this.#parts.table.membership(id)?.kind === 'consumer';
    return isConsumer ? this.#createConsumer(id) : this.#createClassic(id);
  }

  #createClassic(id: string): ClassicGroup {
    const stored = this.#parts.table.membership(id);
    return new ClassicGroup(id, this.#groupParts, this.#onUnused, stored?.kind === 'classic' ? stored : null);
  }

  #createConsumer(id: string): ConsumerGroup {
    const stored = this.#parts.table.membership(id);
    return new ConsumerGroup(
      id,
      this.#groupParts,
      this.#onUnused,
      stored?.kind === 'consumer' ? stored : null,
    );
  }

  readonly #onUnused = (group: Group): void => {
    if (this.#active.get(group.id) !== group) return;
    group.close();
    this.#active.delete(group.id);
    this.#room.setJoined(group.id, NO_MEMBERS);
    this.#eviction.noteEmptied(group.id, this.#parts.logTimeMs());
  };

  #checkRoom(id: string, group: ClassicGroup | null, request: JoinRequest): void {
    const { memberId, instanceId } = request;
    const member = group?.members.get(memberId) ?? group?.members.withInstance(instanceId);
    const isAnnounced = group?.isAnnounced(memberId) ?? false;
    const formerBytes = member ? sizeOfMember(member) : isAnnounced ? MEMBER_BYTES : 0;
    const growth = {
      members: member || isAnnounced ? 0 : 1,
      bytes: sizeOfMember(request) - formerBytes,
      unstoredBytes: unstoredBytesOf(request) - (member ? unstoredBytesOf(member) : 0),
    };
    this.#room.checkMember(id, group?.size ?? NO_MEMBERS, growth);
  }
}

function assignedBytes(members: Iterable<{ readonly assignment: Buffer }>): number {
  let bytes = 0;
  for (const { assignment } of members) bytes += assignment.length;
  return bytes;
}

/** After a failover, the sessions of thousands of members can end at once. */
function afterInTurn({ after, share }: GroupParts, ms: number, run: () => void): () => void {
  let isCancelled = false;
  const cancel = after(ms, async () => {
    if (share.spent()) await share.turn();
    if (!isCancelled) run();
  });
  return () => {
    isCancelled = true;
    cancel();
  };
}

function checkId(id: string): void {
  if (id === '' || id.length > ID_MAX_CHARS) throw new GroupRefusal('INVALID_GROUP_ID');
}
