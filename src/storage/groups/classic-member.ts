// A member of a group with the classic protocol, and what its group derives from the protocols that its members support.
import type { StoredClassicMember } from './table.ts';
import { type GroupClient, type GroupErrorCode, GroupRefusal, type MemberIdentity } from './types.ts';

/** A way to assign partitions, such as `range`, with what the member says for it. Only the clients know the format. */
export interface MemberProtocol {
  readonly name: string;
  readonly metadata: Buffer;
}

export interface JoinRequest extends MemberIdentity, GroupClient {
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** `consumer` for consumers, something else for Kafka Connect and the like. */
  readonly protocolType: string;
  /** In the order in which the member prefers them. */
  readonly protocols: readonly MemberProtocol[];
  /** Whether the client expects to be sent away with a member id at first (KIP-394). */
  readonly takesMemberId: boolean;
  /** Whether the client knows `skipAssignment` (KIP-814). */
  readonly maySkipAssignment: boolean;
}

export interface Joined {
  readonly memberId: string;
  readonly generation: number;
  readonly protocolType: string | null;
  readonly protocol: string | null;
  readonly leader: string | null;
  /** Tells a returned leader that the present assignment stays. */
  readonly skipAssignment: boolean;
  /** Only for the leader, which assigns the partitions. */
  readonly members: readonly (MemberIdentity & { readonly metadata: Buffer })[];
}

export interface SyncRequest extends MemberIdentity {
  readonly generation: number;
  /** Null in older versions of Kafka's protocol. */
  readonly protocolType: string | null;
  readonly protocol: string | null;
  /** Only from the leader. */
  readonly assignments: readonly { readonly memberId: string; readonly assignment: Buffer }[];
}

export interface Synced {
  readonly protocolType: string | null;
  readonly protocol: string | null;
  readonly assignment: Buffer;
}

const NOTHING = Buffer.alloc(0);
/** About what a member takes in memory besides what it has sent. */
export const MEMBER_BYTES = 128;

export function sizeOfMember({
  clientId,
  instanceId,
  protocols,
}: Pick<JoinRequest, 'clientId' | 'instanceId' | 'protocols'>): number {
  let size = MEMBER_BYTES + clientId.length + (instanceId?.length ?? 0);
  for (const { name, metadata } of protocols) size += name.length + metadata.length;
  return size;
}

/** The metadata of all protocols but the largest. Java's client repeats its topics for each of two. */
export function unstoredBytesOf({ protocols }: Pick<JoinRequest, 'protocols'>): number {
  let sum = 0;
  let largest = 0;
  for (const { metadata } of protocols) {
    sum += metadata.length;
    largest = Math.max(largest, metadata.length);
  }
  return sum - largest;
}

/** A response that waits for other members. */
export class Parked<Answer> {
  #waiting: PromiseWithResolvers<Answer> | null = null;

  get isWaiting(): boolean {
    return this.#waiting !== null;
  }

  /** A client that repeats its request, on another connection, no longer waits for the former response. */
  wait(): Promise<Answer> {
    this.refuseWith('REBALANCE_IN_PROGRESS');
    this.#waiting = Promise.withResolvers();
    return this.#waiting.promise;
  }

  /** Returns whether somebody was waiting. */
  answer(answer: Answer): boolean {
    const waiting = this.#waiting;
    this.#waiting = null;
    waiting?.resolve(answer);
    return waiting !== null;
  }

  refuse(error: unknown): void {
    const waiting = this.#waiting;
    this.#waiting = null;
    waiting?.reject(error);
  }

  /** Creates the error only for somebody who waits: a leader that steps down calls this for every member. */
  refuseWith(code: GroupErrorCode): void {
    if (this.isWaiting) this.refuse(new GroupRefusal(code));
  }
}

export class ClassicMember implements GroupClient {
  id: string;
  readonly instanceId: string | null;
  clientId: string;
  clientHost: string;
  sessionTimeoutMs: number;
  rebalanceTimeoutMs: number;
  protocols: readonly MemberProtocol[];
  assignment: Buffer = NOTHING;
  /** Until its first rebalance is complete the client does not know its id, so it cannot send heartbeats. */
  isNew = true;
  readonly join = new Parked<Joined>();
  readonly sync = new Parked<Synced>();
  /** Cancels the timer of its session. */
  endSession: () => void = () => {};

  constructor(id: string, request: Omit<JoinRequest, 'memberId' | 'takesMemberId' | 'maySkipAssignment'>) {
    this.id = id;
    this.instanceId = request.instanceId;
    this.clientId = request.clientId;
    this.clientHost = request.clientHost;
    this.sessionTimeoutMs = request.sessionTimeoutMs;
    this.rebalanceTimeoutMs = request.rebalanceTimeoutMs;
    this.protocols = request.protocols;
  }

  static restored(stored: StoredClassicMember, protocolType: string, protocol: string): ClassicMember {
    const protocols = [{ name: protocol, metadata: Buffer.from(stored.metadata, 'base64') }];
    const member = new ClassicMember(stored.id, { ...stored, protocolType, protocols });
    member.assignment = Buffer.from(stored.assignment, 'base64');
    member.isNew = false;
    return member;
  }

  /** Ends the requests that wait for other members. */
  refuse(code: GroupErrorCode): void {
    this.join.refuseWith(code);
    this.sync.refuseWith(code);
  }

  /** What is stored of it with a new assignment. */
  stored(protocol: string | null, assignment: Buffer): StoredClassicMember {
    return {
      id: this.id,
      instanceId: this.instanceId,
      clientId: this.clientId,
      clientHost: this.clientHost,
      sessionTimeoutMs: this.sessionTimeoutMs,
      rebalanceTimeoutMs: this.rebalanceTimeoutMs,
      metadata: this.metadataFor(protocol).toString('base64'),
      assignment: assignment.toString('base64'),
    };
  }

  update({ clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols }: JoinRequest): void {
    Object.assign(this, { clientId, clientHost, sessionTimeoutMs, rebalanceTimeoutMs, protocols });
  }

  metadataFor(protocol: string | null): Buffer {
    return this.protocols.find(({ name }) => name === protocol)?.metadata ?? NOTHING;
  }

  /** Whether the member joins with the same protocols and metadata as before. */
  hasSame(protocols: readonly MemberProtocol[]): boolean {
    return (
      protocols.length === this.protocols.length &&
      protocols.every(({ name, metadata }, index) => {
        const own = this.protocols[index];
        return own?.name === name && own.metadata.equals(metadata);
      })
    );
  }
}

/** The members of one group by their ids, in the order in which they came. */
export class ClassicMembers extends Map<string, ClassicMember> {
  /** The longest time that a member has to join a rebalance. */
  get rebalanceTimeoutMs(): number {
    return Math.max(0, ...Array.from(this.values(), ({ rebalanceTimeoutMs }) => rebalanceTimeoutMs));
  }

  get sizeBytes(): number {
    let size = 0;
    for (const member of this.values()) size += sizeOfMember(member);
    return size;
  }

  get unstoredBytes(): number {
    let size = 0;
    for (const member of this.values()) size += unstoredBytesOf(member);
    return size;
  }

  get joined(): readonly ClassicMember[] {
    return [...this.values()].filter(({ join }) => join.isWaiting);
  }

  withInstance(instanceId: string | null): ClassicMember | undefined {
    if (instanceId === null) return undefined;
    return [...this.values()].find((member) => member.instanceId === instanceId);
  }

  /** The member that a request comes from. */
  identify({ memberId, instanceId }: MemberIdentity): ClassicMember {
    const member = this.get(memberId);
    const holder = this.withInstance(instanceId);
    if (holder !== undefined && holder !== member) throw new GroupRefusal('FENCED_INSTANCE_ID');
    if (member === undefined || (instanceId !== null && holder === undefined))
      throw new GroupRefusal('UNKNOWN_MEMBER_ID');
    return member;
  }

  /** What the leader needs to assign the partitions. */
  forLeader(protocol: string | null): Joined['members'] {
    return Array.from(this.values(), (member) => ({
      memberId: member.id,
      instanceId: member.instanceId,
      metadata: member.metadataFor(protocol),
    }));
  }

  /** Whether at least one of these protocols is supported by all. */
  supportOneOf(protocols: readonly MemberProtocol[]): boolean {
    const common = this.#commonProtocols();
    return protocols.some(({ name }) => common.has(name));
  }

  /** Each member votes for the first of its protocols that all support. Null without members. */
  chooseProtocol(): string | null {
    const common = this.#commonProtocols();
    const votes = new Map<string, number>();
    for (const { protocols } of this.values()) {
      const choice = protocols.find(({ name }) => common.has(name));
      if (choice !== undefined) votes.set(choice.name, (votes.get(choice.name) ?? 0) + 1);
    }
    const [first] = [...votes].sort(([, a], [, b]) => b - a);
    return first?.[0] ?? null;
  }

  #commonProtocols(): ReadonlySet<string> {
    let common: ReadonlySet<string> | null = null;
    for (const { protocols } of this.values()) {
      const names: string[] = protocols.map(({ name }) => name).filter((name) => common?.has(name) ?? true);
      common = new Set(names);
    }
    return common ?? new Set();
  }
}
