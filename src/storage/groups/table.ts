// The replicated state of consumer groups: committed offsets, and the members as of the last rebalance. Every replica applies the same
// commands in the order of the log, so the table uses no clock and no chance. A group stays until a command deletes it: see eviction.ts.
//
// The coordinator checks a command before it is stored. The table ignores only those that it cannot read, as from a later version.
import {
  badField,
  finite,
  isObject,
  listOf,
  object,
  optional,
  text,
  whole,
} from '../../common/lib/shapes.ts';
import { type CommittedOffset, Offsets } from './offsets.ts';
import type { TopicPartition } from './partitions.ts';

export type { CommittedOffset };

/** About what a number or a name adds to the size of an object. */
const FIELD_BYTES = 16;
/** About 500 topics in the subscription or the assignment of a member. */
const WIDE_MEMBER_BYTES = 16 * 1024;

/** A member of a group with the classic protocol. */
export interface StoredClassicMember {
  readonly id: string;
  readonly instanceId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly sessionTimeoutMs: number;
  readonly rebalanceTimeoutMs: number;
  /** For the protocol of the group. Both are in base64: only the clients know their format. */
  readonly metadata: string;
  readonly assignment: string;
}

/** A member of a group with the protocol of KIP-848. Partitions are named by their keys (partitions.ts), with the ids of topics. */
export interface StoredConsumerMember {
  readonly id: string;
  readonly instanceId: string | null;
  readonly rackId: string | null;
  readonly clientId: string;
  readonly clientHost: string;
  readonly rebalanceTimeoutMs: number;
  readonly topicNames: readonly string[];
  readonly topicRegex: string | null;
  /** The assignor that it asked for, if any. */
  readonly assignor: string | null;
  /** -2 while a static member is away. */
  readonly epoch: number;
  readonly previousEpoch: number;
  readonly target: readonly string[];
  readonly assigned: readonly string[];
  /** No longer assigned, but the member may still read them. */
  readonly revoking: readonly string[];
  /** Only a member with the classic protocol has these two: see protocol-change.ts. */
  readonly sessionTimeoutMs?: number | undefined;
  readonly metadata?: string | undefined;
}

export interface StoredClassicGroup {
  readonly kind: 'classic';
  readonly generation: number;
  readonly protocolType: string | null;
  readonly protocol: string | null;
  readonly leader: string | null;
  readonly members: readonly StoredClassicMember[];
}

export interface StoredConsumerGroup {
  readonly kind: 'consumer';
  readonly epoch: number;
  /** That of its members with the classic protocol, if it has any. */
  readonly protocol?: string | undefined;
  readonly members: readonly StoredConsumerMember[];
}

export type StoredMembership = StoredClassicGroup | StoredConsumerGroup;

/** One command is one record of the log, as JSON. It has one of these fields. */
export interface GroupCommand {
  /** Without offsets it only marks the group as used. */
  readonly commitOffsets?: { readonly group: string; readonly offsets: readonly CommittedOffset[] };
  /** Those in all partitions of `topics`, and those in `partitions`. */
  readonly deleteOffsets?: {
    readonly group: string;
    readonly topics: readonly string[];
    readonly partitions?: readonly TopicPartition[];
  };
  readonly setMembers?: { readonly group: string; readonly membership: StoredMembership };
  readonly deleteGroup?: string;
}

const isText = (value: unknown): boolean => typeof value === 'string';
const COMMAND = {
  commitOffsets: optional(
    object({
      group: text,
      offsets: listOf(
        object({
          topic: text,
          partition: optional(whole),
          offset: finite,
          leaderEpoch: finite,
          metadata: isText,
        }),
        Infinity,
      ),
    }),
  ),
  deleteOffsets: optional(
    object({
      group: text,
      topics: listOf(text, Infinity),
      partitions: optional(listOf(object({ topic: text, partition: whole }), Infinity)),
    }),
  ),
  setMembers: optional(object({ group: text, membership: object({ members: listOf(isObject, Infinity) }) })),
  deleteGroup: optional(text),
};

interface SavedGroup {
  readonly id: string;
  readonly membership: StoredMembership | null;
  readonly offsets: readonly CommittedOffset[];
  readonly idleSinceMs: number | null;
}

interface Entry {
  readonly id: string;
  /** Only the table with this token may change the entry. Its copies share it. */
  readonly owner: symbol;
  /** Null if clients have only committed offsets. */
  membership: StoredMembership | null;
  readonly offsets: Offsets;
  /** When the group lost its last member, or committed without members. Null while it has members. */
  idleSinceMs: number | null;
  membershipBytes: number;
}

export class GroupTable {
  readonly #groups = new Map<string, Entry>();
  #token = Symbol();
  #sizeBytes = 0;
  #wideBytes = 0;
  /** The groups with an offset in each topic. Built at its first use. */
  #readers: Map<string, Set<string>> | null = null;

  /** Reads what `toJSON` returned. */
  static fromJSON(groups: Iterable<SavedGroup>): GroupTable {
    const table = new GroupTable();
    for (const group of groups) table.restore(group);
    return table;
  }

  /** Adds one element of `toJSON` to a table that has not applied a command yet. */
  restore({ id, membership, offsets, idleSinceMs }: SavedGroup): void {
    const entry = this.#writable(id);
    this.#setMembership(entry, membership);
    this.#setOffsets(id, entry, offsets);
    entry.idleSinceMs = idleSinceMs;
  }

  toJSON(): readonly SavedGroup[] {
    return [...this.saved()];
  }

  /** The elements of `toJSON` as they are at the call, whenever they are read. Costs much less than `copy`. */
  saved(): Iterable<SavedGroup> {
    this.#token = Symbol();
    return savedGroups([...this.#groups.values()]);
  }

  /** Both tables share each group until one of them changes it. */
  copy(): GroupTable {
    const copy = new GroupTable();
    for (const entry of this.#groups.values()) copy.#groups.set(entry.id, entry);
    copy.#sizeBytes = this.#sizeBytes;
    copy.#wideBytes = this.#wideBytes;
    this.#token = Symbol();
    return copy;
  }

  /** Approximate size in memory and in a snapshot. */
  get sizeBytes(): number {
    return this.#sizeBytes;
  }

  /** The part of `sizeBytes` that the members of wide groups take: see `wideBytesOf`. */
  get wideBytes(): number {
    return this.#wideBytes;
  }

  ids(): Iterable<string> {
    return this.#groups.keys();
  }

  has(group: string): boolean {
    return this.#groups.has(group);
  }

  membership(group: string): StoredMembership | null {
    return this.#groups.get(group)?.membership ?? null;
  }

  /** The log time at which the group was last used. Null if it has members or does not exist. */
  idleSinceMs(group: string): number | null {
    return this.#groups.get(group)?.idleSinceMs ?? null;
  }

  hasOffsets(group: string): boolean {
    return this.#groups.get(group)?.offsets.isEmpty === false;
  }

  offset(group: string, topic: string, partition = 0): CommittedOffset | null {
    return this.#groups.get(group)?.offsets.get(topic, partition) ?? null;
  }

  offsets(group: string): readonly CommittedOffset[] {
    return this.#groups.get(group)?.offsets.values() ?? [];
  }

  /** Whether the group has committed exactly this. */
  holds(group: string, { topic, partition, offset, leaderEpoch, metadata }: CommittedOffset): boolean {
    const stored = this.offset(group, topic, partition);
    return stored?.offset === offset && stored.leaderEpoch === leaderEpoch && stored.metadata === metadata;
  }

  /** By how much the table would grow if these offsets were committed. */
  growthOf(group: string, offsets: readonly CommittedOffset[]): number {
    let growth = this.has(group) ? 0 : group.length;
    for (const one of offsets)
      growth += sizeOfOffset(one) - sizeOfOffset(this.offset(group, one.topic, one.partition));
    return growth;
  }

  /** The share of a group in `sizeBytes`. */
  bytesOf(group: string): number {
    let bytes = this.has(group) ? group.length + this.membershipBytes(group) : 0;
    for (const offset of this.offsets(group)) bytes += sizeOfOffset(offset);
    return bytes;
  }

  /** The share of a group's members in `sizeBytes`. */
  membershipBytes(group: string): number {
    return this.#groups.get(group)?.membershipBytes ?? 0;
  }

  /** Call it for each internal command of the log, in order. `timeMs` is the time of its record. */
  apply(command: GroupCommand, timeMs: number): void {
    if (badField(command, COMMAND) !== null) return;
    const { commitOffsets, deleteOffsets, setMembers, deleteGroup } = command;
    if (commitOffsets) this.#commit(commitOffsets, timeMs);
    if (deleteOffsets) this.#deleteOffsets(deleteOffsets);
    if (setMembers) this.#setMembers(setMembers, timeMs);
    if (deleteGroup) this.#delete(deleteGroup);
  }

  /** Whether any group has an offset in the topic. */
  isRead(topic: string): boolean {
    return this.#readersByTopic().has(topic);
  }

  #readersByTopic(): Map<string, Set<string>> {
    if (this.#readers === null) {
      this.#readers = new Map();
      for (const [group, { offsets }] of this.#groups)
        for (const one of offsets.values()) this.#addReader(one.topic, group);
    }
    return this.#readers;
  }

  /** Call it when a topic is deleted: a later topic of this name has other offsets. */
  deleteTopic(topic: string): void {
    const readers = this.#readersByTopic();
    const groups = readers.get(topic) ?? [];
    readers.delete(topic);
    for (const group of groups) this.#deleteOffsets({ group, topics: [topic] });
  }

  #commit({ group, offsets }: NonNullable<GroupCommand['commitOffsets']>, timeMs: number): void {
    const entry = this.#writable(group);
    this.#setOffsets(group, entry, offsets);
    if (entry.idleSinceMs !== null) entry.idleSinceMs = timeMs;
  }

  #setMembers({ group, membership }: NonNullable<GroupCommand['setMembers']>, timeMs: number): void {
    const entry = this.#writable(group);
    this.#setMembership(entry, membership);
    entry.idleSinceMs = membership.members.length > 0 ? null : timeMs;
  }

  /** Creates the group if there is none. */
  #writable(group: string): Entry {
    const known = this.#groups.get(group);
    if (known?.owner === this.#token) return known;
    if (known === undefined) this.#sizeBytes += group.length;
    const entry: Entry = {
      id: group,
      owner: this.#token,
      membership: known?.membership ?? null,
      offsets: new Offsets(known?.offsets.values()),
      idleSinceMs: known === undefined ? 0 : known.idleSinceMs,
      membershipBytes: known?.membershipBytes ?? 0,
    };
    this.#groups.set(group, entry);
    return entry;
  }

  #setOffsets(group: string, entry: Entry, offsets: readonly CommittedOffset[]): void {
    for (const one of offsets) {
      const former = entry.offsets.get(one.topic, one.partition);
      if (former === undefined) this.#addReader(one.topic, group);
      this.#sizeBytes += sizeOfOffset(one) - sizeOfOffset(former);
      entry.offsets.set(one);
    }
  }

  #setMembership(entry: Entry, membership: StoredMembership | null): void {
    const sizeBytes = sizeOf(membership);
    this.#sizeBytes += sizeBytes - entry.membershipBytes;
    this.#wideBytes -= wideBytesOf(entry.membership?.members.length ?? 0, entry.membershipBytes);
    this.#wideBytes += wideBytesOf(membership?.members.length ?? 0, sizeBytes);
    entry.membership = membership;
    entry.membershipBytes = sizeBytes;
  }

  #addReader(topic: string, group: string): void {
    this.#readers?.set(topic, (this.#readers.get(topic) ?? new Set<string>()).add(group));
  }

  #removeReader(topic: string, group: string): void {
    const readers = this.#readers?.get(topic);
    if (readers?.delete(group) && readers.size === 0) this.#readers?.delete(topic);
  }

  #deleteOffsets({ group, topics, partitions = [] }: NonNullable<GroupCommand['deleteOffsets']>): void {
    for (const topic of topics)
      for (const offset of this.#groups.get(group)?.offsets.inTopic(topic) ?? [])
        this.#deleteOffset(group, offset);
    for (const { topic, partition } of partitions) {
      const offset = this.offset(group, topic, partition);
      if (offset !== null) this.#deleteOffset(group, offset);
    }
  }

  /** A group without members and offsets has no reason to be kept. */
  #deleteOffset(group: string, offset: CommittedOffset): void {
    const { offsets, idleSinceMs } = this.#writable(group);
    offsets.delete(offset);
    this.#sizeBytes -= sizeOfOffset(offset);
    if (!offsets.hasTopic(offset.topic)) this.#removeReader(offset.topic, group);
    if (offsets.isEmpty && idleSinceMs !== null) this.#delete(group);
  }

  #delete(group: string): void {
    const entry = this.#groups.get(group);
    if (entry === undefined) return;
    this.#groups.delete(group);
    this.#sizeBytes -= group.length + entry.membershipBytes;
    this.#wideBytes -= wideBytesOf(entry.membership?.members.length ?? 0, entry.membershipBytes);
    for (const offset of entry.offsets.values()) {
      this.#sizeBytes -= sizeOfOffset(offset);
      this.#removeReader(offset.topic, group);
    }
  }
}

function* savedGroups(entries: readonly Entry[]): Generator<SavedGroup, void, void> {
  for (const { id, membership, offsets, idleSinceMs } of entries)
    yield { id, membership, offsets: offsets.values(), idleSinceMs };
}

/** A group is wide if its members mostly consist of long lists of topics. Returns their size then, and else 0. */
export const wideBytesOf = (members: number, bytes: number): number =>
  bytes >= Math.max(1, members) * WIDE_MEMBER_BYTES ? bytes : 0;

const sizeOfOffset = (offset: CommittedOffset | null | undefined): number =>
  offset
    ? (offset.partition === undefined ? 4 : 5) * FIELD_BYTES + offset.topic.length + offset.metadata.length
    : 0;

/** Roughly the length as JSON, at a fraction of its cost. Null counts as nothing, so it can stand for a missing value. */
export function sizeOf(value: unknown): number {
  if (typeof value === 'string') return value.length;
  if (typeof value !== 'object' || value === null) return 0;
  let size = 0;
  for (const inner of Array.isArray(value) ? value : Object.values(value))
    size += FIELD_BYTES + sizeOf(inner);
  return size;
}
