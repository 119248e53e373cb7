// Finds the offsets of a commit that change anything. Java's consumer commits all its positions every five seconds, also when it is
// idle. With thousands of partitions, each commit would add a megabyte to the log.
//
// The table shows only what is committed. It decides only while no earlier command can still change the group's offsets.
import type { CommittedOffset, GroupCommand, GroupTable } from './table.ts';

/** Half the time after which 0.11.0 forgot an idle group. See `restating`. */
const RESTATE_AFTER_MS = 3.5 * 24 * 3600 * 1000;
/** Each offset may have 4 KiB of metadata, and a command must fit into a batch. */
const RESTATED_AT_ONCE = 32;

export class OffsetChanges {
  readonly #table: GroupTable;
  /** Commands are numbered in the order of the log. */
  #lastNumber = 0;
  /** The last command of each group, until it is committed or has failed. */
  readonly #pending = new Map<string, number>();
  /** A failed command may still take effect, until a later one is committed. */
  #lastFailed = 0;
  #lastCommitted = 0;

  constructor(table: GroupTable) {
    this.#table = table;
  }

  isPending(group: string): boolean {
    return this.#pending.has(group);
  }

  /**
   * Commands that repeat all offsets of a group that is used again after a long time.
   *
   * Stored data: 0.11.0 dropped a group from its table after seven idle days. The snapshots of a replica that ran it may still lack a
   * group that the others have. These commands give every replica the offsets that the leader has.
   */
  restating(group: string, logTimeMs: number): readonly GroupCommand[] {
    const idleMs = logTimeMs - (this.#table.idleSinceMs(group) ?? logTimeMs);
    if (idleMs < RESTATE_AFTER_MS || this.isPending(group)) return [];
    const all = this.#table.offsets(group);
    const commands: GroupCommand[] = [];
    for (let at = 0; at < all.length; at += RESTATED_AT_ONCE)
      commands.push({ commitOffsets: { group, offsets: all.slice(at, at + RESTATED_AT_ONCE) } });
    return commands;
  }

  /** The offsets that must be stored. The first one always is, because a commit also marks the group as used. */
  among(group: string, offsets: readonly CommittedOffset[]): readonly CommittedOffset[] {
    if (this.isPending(group) || this.#lastFailed > this.#lastCommitted) return offsets;
    return offsets.filter((one, at) => at === 0 || !this.#table.holds(group, one));
  }

  /** Call it for each command that changes the offsets of a group. Settles like `stored`. */
  async whileStoring(group: string, stored: Promise<unknown>): Promise<void> {
    this.#lastNumber += 1;
    const number = this.#lastNumber;
    this.#pending.set(group, number);
    try {
      await stored;
      this.#lastCommitted = Math.max(this.#lastCommitted, number);
    } catch (error) {
      this.#lastFailed = Math.max(this.#lastFailed, number);
      throw error;
    } finally {
      if (this.#pending.get(group) === number) this.#pending.delete(group);
    }
  }
}
