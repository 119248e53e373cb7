// The limits of consumer groups. All groups are in memory on every logger and in the snapshot of each segment, and the members of
// one group are assigned and stored in one step. The table knows only what is committed, so what is on its way is counted here.

import { PARTITIONS_MAX } from '../../common/limits.ts';
import { type GroupCommand, type GroupTable, sizeOf, wideBytesOf } from './table.ts';
import { GroupRefusal } from './types.ts';

const MiB = 1024 * 1024;
/** For the members and offsets of all groups. */
export const GROUPS_MAX_BYTES = 8 * MiB;
/** A list of all topics, with names of 30 characters. */
const ALL_TOPICS_BYTES = 32 * PARTITIONS_MAX;
/** For the members of one group, with their subscriptions: eight such lists. With more, storing them would hold the event loop. */
export const GROUP_MAX_BYTES = Math.ceil((8 * ALL_TOPICS_BYTES) / MiB) * MiB;
/** For the assignments that the leader of a classic group makes. */
export const GROUP_ASSIGNMENTS_MAX_BYTES = 4 * MiB;
/** Further room for the members of wide groups. Their lists take far less memory than as many bytes of small groups do. */
export const WIDE_GROUPS_MAX_BYTES = 3 * GROUP_MAX_BYTES;
/** Each change of one member stores them all. */
export const GROUP_MEMBERS_MAX = 1_000;

export interface Size {
  readonly members: number;
  readonly bytes: number;
  /** The part of `bytes` that stays in the leader's memory: a classic member offers several protocols, and only one is stored. */
  readonly unstoredBytes?: number;
}

export const NO_MEMBERS: Size = { members: 0, bytes: 0 };

const storedBytesOf = ({ bytes, unstoredBytes = 0 }: Size): number => bytes - unstoredBytes;

/** Bytes, and how many of them belong to the members of wide groups. */
interface Use {
  sizeBytes: number;
  wideBytes: number;
}

const useOf = ({ members, bytes }: Size): Use => ({
  sizeBytes: bytes,
  wideBytes: wideBytesOf(members, bytes),
});

function add(sum: Use, { sizeBytes, wideBytes }: Readonly<Use>, sign: 1 | -1 = 1): void {
  sum.sizeBytes += sign * sizeBytes;
  sum.wideBytes += sign * wideBytes;
}

/** How much of GROUPS_MAX_BYTES these take together. */
function chargeOf(...uses: readonly Readonly<Use>[]): number {
  const sum = { sizeBytes: 0, wideBytes: 0 };
  for (const use of uses) add(sum, use);
  return sum.sizeBytes - Math.min(sum.wideBytes, WIDE_GROUPS_MAX_BYTES);
}

/** Deletes groups other than `spared` that free this many bytes, if there are enough. */
type Evict = (bytes: number, spared: string) => void;

export class Room {
  readonly #table: GroupTable;
  readonly #evict: Evict;
  /** By how much the commands that are not committed yet enlarge the table. */
  readonly #storing: Use = { sizeBytes: 0, wideBytes: 0 };
  /** The share of each group's members in that. A later command replaces them, so only the last one counts. */
  readonly #storingMembers = new Map<string, Use>();
  /** Members with the classic protocol are in memory long before they are stored. By group, as of its last join. */
  readonly #joined = new Map<string, Use>();
  readonly #allJoined: Use = { sizeBytes: 0, wideBytes: 0 };

  constructor(table: GroupTable, evict: Evict) {
    this.#table = table;
    this.#evict = evict;
  }

  /** Members that were admitted must get their assignments, so these may exceed the limit, by the size of one group. May evict. */
  staysOverfull(group: string): boolean {
    return !this.#shrinkTo(GROUPS_MAX_BYTES + GROUP_MAX_BYTES, group);
  }

  /** Whether the group may grow by this much. Evicts other groups if that helps. */
  makeFor(group: string, growthBytes: number): boolean {
    return growthBytes <= 0 || this.#shrinkTo(GROUPS_MAX_BYTES - growthBytes, group);
  }

  #shrinkTo(bytes: number, spared: string): boolean {
    const excess = (): number => chargeOf(this.#table, this.#storing) - bytes;
    if (excess() > 0) this.#evict(excess(), spared);
    return excess() <= 0;
  }

  /** Refuses a member that would enlarge a group beyond the limits. */
  checkMember(id: string, group: Size, growth: Size): void {
    const refuse = (text: string): never => {
      throw new GroupRefusal('GROUP_MAX_SIZE_REACHED', text);
    };
    if (growth.members > 0 && group.members >= GROUP_MEMBERS_MAX)
      refuse(`A group may have at most ${GROUP_MEMBERS_MAX} members`);
    if (growth.bytes <= 0 && storedBytesOf(growth) <= 0) return;
    if (storedBytesOf(group) + storedBytesOf(growth) > GROUP_MAX_BYTES)
      refuse(
        `The members of a group may take at most ${GROUP_MAX_BYTES} bytes, and its ${group.members} members take ${storedBytesOf(group)}. ` +
          'For more members on many topics, use group.protocol=consumer with a pattern that the broker matches',
      );
    const tooMany = 'There are too many groups and members';
    if (chargeOf(this.#allJoined) + growth.bytes > GROUPS_MAX_BYTES) refuse(tooMany);
    // A member's metadata varies from one rebalance to the next. A full table must not end the groups that are in it.
    const hasRoom = growth.members > 0 ? this.makeFor(id, storedBytesOf(growth)) : !this.staysOverfull(id);
    if (!hasRoom) refuse(tooMany);
  }

  setJoined(group: string, size: Size): void {
    const former = this.#joined.get(group);
    if (former !== undefined) add(this.#allJoined, former, -1);
    const use = useOf(size);
    add(this.#allJoined, use);
    if (size.bytes > 0) this.#joined.set(group, use);
    else this.#joined.delete(group);
  }

  /** Counts commands until `stored` settles. */
  async whileStoring(commands: readonly GroupCommand[], stored: Promise<void>): Promise<void> {
    const shares = commands.map((command) => this.#reserve(command));
    try {
      await stored;
    } finally {
      for (const release of shares) release();
    }
  }

  /** Counts the room of evicted groups as free until `deleted` resolves, which it must. Later commands follow the deletion in the log. */
  async whileEvicting(bytes: number, deleted: Promise<unknown>): Promise<void> {
    this.#storing.sizeBytes -= bytes;
    await deleted;
    this.#storing.sizeBytes += bytes;
  }

  #reserve({ commitOffsets, setMembers }: GroupCommand): () => void {
    const share: Use = { sizeBytes: 0, wideBytes: 0 };
    const release = (one: Use | undefined): void => {
      if (one === undefined) return;
      add(this.#storing, one, -1);
      one.sizeBytes = 0;
      one.wideBytes = 0;
    };
    if (commitOffsets)
      share.sizeBytes = Math.max(0, this.#table.growthOf(commitOffsets.group, commitOffsets.offsets));
    if (setMembers) {
      const { group, membership } = setMembers;
      const { sizeBytes, wideBytes } = useOf({
        members: membership.members.length,
        bytes: sizeOf(membership),
      });
      share.sizeBytes = Math.max(0, sizeBytes - this.#table.membershipBytes(group));
      share.wideBytes = Math.min(share.sizeBytes, wideBytes);
      release(this.#storingMembers.get(group));
      this.#storingMembers.set(group, share);
    }
    add(this.#storing, share);
    return () => {
      release(share);
      if (setMembers && this.#storingMembers.get(setMembers.group) === share)
        this.#storingMembers.delete(setMembers.group);
    };
  }
}
