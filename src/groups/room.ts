// The limits of consumer groups. All groups are in memory on every logger and in the snapshot of each segment, and the members of
// one group are assigned and stored in one step. The table knows only what is committed, so what is on its way is counted here.
import { type GroupCommand, type GroupTable, sizeOf } from './table.ts';
import { GroupRefusal } from './types.ts';

const MiB = 1024 * 1024;
/** For the members and offsets of all groups. */
export const GROUPS_MAX_BYTES = 8 * MiB;
/** For the members of one group, with their subscriptions. */
export const GROUP_MAX_BYTES = 2 * MiB;
/** For the assignments that the leader of a classic group makes. */
export const GROUP_ASSIGNMENTS_MAX_BYTES = 4 * MiB;
/** About twice the number of partitions, each of which only one member reads. */
export const GROUP_MEMBERS_MAX = 1_000;

export interface Size {
  readonly members: number;
  readonly bytes: number;
}

export class Room {
  readonly #table: GroupTable;
  /** By how much the commands that are not committed yet enlarge the table. */
  #storingBytes = 0;
  /** The share of each group's members in that. A later command replaces them, so only the last one counts. */
  readonly #storingMembers = new Map<string, { bytes: number }>();
  /** Members with the classic protocol are in memory long before they are stored. By group, as of its last join. */
  readonly #joined = new Map<string, number>();
  #joinedBytes = 0;

  constructor(table: GroupTable) {
    this.#table = table;
  }

  /** Members that were admitted must get their assignments, so these may exceed the limit, by the size of one group. */
  get isOverfull(): boolean {
    return this.#table.sizeBytes + this.#storingBytes > GROUPS_MAX_BYTES + GROUP_MAX_BYTES;
  }

  fits(growthBytes: number): boolean {
    return growthBytes <= 0 || this.#table.sizeBytes + this.#storingBytes + growthBytes <= GROUPS_MAX_BYTES;
  }

  /** Refuses a member that would enlarge a group beyond the limits. */
  checkMember(group: Size, growth: Size): void {
    const refuse = (text: string): never => {
      throw new GroupRefusal('GROUP_MAX_SIZE_REACHED', text);
    };
    if (growth.members > 0 && group.members >= GROUP_MEMBERS_MAX)
      refuse(`A group may have ${GROUP_MEMBERS_MAX} members`);
    if (growth.bytes <= 0) return;
    if (group.bytes + growth.bytes > GROUP_MAX_BYTES)
      refuse(`The members of a group may take ${GROUP_MAX_BYTES} bytes`);
    // A member's metadata varies from one rebalance to the next. A full table must not end the groups that are in it.
    const hasRoom = growth.members > 0 ? this.fits(growth.bytes) : !this.isOverfull;
    if (!hasRoom || this.#joinedBytes + growth.bytes > GROUPS_MAX_BYTES)
      refuse('There are too many groups and members');
  }

  setJoined(group: string, bytes: number): void {
    this.#joinedBytes += bytes - (this.#joined.get(group) ?? 0);
    if (bytes > 0) this.#joined.set(group, bytes);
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

  #reserve({ commitOffsets, setMembers }: GroupCommand): () => void {
    const share = { bytes: 0 };
    const release = (one: { bytes: number } | undefined): void => {
      if (one === undefined) return;
      this.#storingBytes -= one.bytes;
      one.bytes = 0;
    };
    if (commitOffsets) share.bytes = this.#table.growthOf(commitOffsets.group, commitOffsets.offsets);
    if (setMembers) {
      share.bytes = sizeOf(setMembers.membership) - this.#table.membershipBytes(setMembers.group);
      release(this.#storingMembers.get(setMembers.group));
      this.#storingMembers.set(setMembers.group, share);
    }
    share.bytes = Math.max(0, share.bytes);
    this.#storingBytes += share.bytes;
    return () => {
      release(share);
      if (setMembers && this.#storingMembers.get(setMembers.group) === share)
        this.#storingMembers.delete(setMembers.group);
    };
  }
}
