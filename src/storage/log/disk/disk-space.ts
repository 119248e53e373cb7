// Tracks free disk space. An append takes effect before its bytes are written, so a full disk must be detected in
// advance: appends use up a budget, which is the free space at the last measurement minus a reserve. The reserve is for
// data that must be written even on a full disk: promises, epoch entries, and the rest of an append if another program
// used the space first.
//
// The budget is an estimate, because other programs may write to the same disk. If a write fails because the disk is
// full, its bytes stay in memory, neither synced nor acknowledged, and are written when there is space again.

import type { Disk } from './disk.ts';

/** Measure again after this many appended bytes, or after this share of the budget: the other loggers may write to the same disk. */
const RECHECK_BYTES = 64 * 1024 * 1024;
const RECHECK_SHARE = 1 / 8;
/** The disk is no longer full when this much is free, even if a larger append was refused. */
const NEED_MAX_BYTES = 16 * 1024 * 1024;

/**
 * How much of the free space an append may use. Deleting can need appends (tables/pack-table.ts), so each kind leaves room for the next:
 *   - `records`: what clients append. They leave the headroom.
 *   - `received`: what a follower stores while deleting needs no appends. It leaves the reserve.
 *   - `upkeep`: tombstones and the commands of groups. Clients can send any number of them, so they have an allowance.
 *   - `packs`: they may use some of the reserve, because a volume may be full before any headroom was kept.
 *   - `release`: commands that make records unwanted. Clients can repeat them.
 *   - `deletion`: commands that delete a topic or segments. Each can be repeated only after it has had its effect.
 *   - `following`: what a follower must store to get to such a command.
 */
export type Use = 'records' | 'received' | 'upkeep' | 'packs' | 'release' | 'deletion' | 'following';

const RESERVE_SHARE = {
  received: 0,
  upkeep: 0.125,
  packs: 0.25,
  release: 0.375,
  deletion: 0.4,
  following: 0.5,
};
/** The allowance of `upkeep`, as a share of the headroom. */
const ALLOWANCE_SHARE = 1 / 8;
/** What `upkeep` gets beyond that, as a share of the reserve: packs borrow the headroom while they are copied, and some logs have none. */
const OVERDRAFT_SHARE = 1 / 16;
/** What compaction leaves of the headroom: one segment for the copies, and a quarter of one for the lists of the packs that they make. */
const RECLAIM_SHARE = 5 / 8;

interface DiskSpaceParts {
  readonly disk: Disk;
  readonly directory: string;
  /** Free space that appends do not use. */
  readonly reserveBytes: number;
  /** Further space that records leave for packs, on a volume that the log can fill up to this size. */
  readonly headroomBytes: (capacityBytes: number) => number;
  /** The size of the log. */
  readonly sizeBytes: () => number;
  /** Resolves when the full disk should be checked again; rejects when `signal` aborts. */
  readonly waitForRoom: (signal: AbortSignal) => Promise<void>;
}

export class DiskSpace {
  readonly #parts: DiskSpaceParts;
  readonly #closing = new AbortController();
  /** The rest of the budget. */
  #leftBytes = 0;
  #recheckAtBytes = 0;
  /** The space that the disk must have before it counts as no longer full; null while it is not full. */
  #neededBytes: number | null = null;
  #waiting = false;
  /** What `upkeep` has taken since its allowance last had room. */
  #overdraftBytes = 0;
  /** A leader's records must fit into this too, or its followers could not store the commands behind them that free space. */
  followersCapacityBytes = Number.POSITIVE_INFINITY;

  constructor(parts: DiskSpaceParts) {
    this.#parts = parts;
  }

  /** True from a refused append until enough space was found. */
  get isFull(): boolean {
    return this.#neededBytes !== null;
  }

  /** True if records will soon be refused. */
  get isTight(): boolean {
    return this.isFull || this.#usableBytes < 2 * this.headroomBytes;
  }

  /** By how much the log can grow before it is tight. */
  get spareBytes(): number {
    return this.#usableBytes - 2 * this.headroomBytes;
  }

  /** True if records are refused, or are about to be. */
  get isNearlyFull(): boolean {
    return this.isFull || this.#budget('records') < ALLOWANCE_SHARE * this.headroomBytes;
  }

  get headroomBytes(): number {
    const { headroomBytes, sizeBytes } = this.#parts;
    return headroomBytes(sizeBytes() + this.#usableBytes);
  }

  get roomForPacksBytes(): number {
    return this.#budget('packs');
  }

  /** The largest pack that compaction may write. A pack may be larger than a small headroom, so the last one can use the reserve. */
  get roomToCompactBytes(): number {
    const leftBytes = RECLAIM_SHARE * this.headroomBytes;
    return this.#usableBytes < leftBytes ? 0 : this.roomForPacksBytes - leftBytes;
  }

  /** Whether records would still be accepted with this headroom. */
  canSpare(headroomBytes: number): boolean {
    return !this.isFull && this.#usableBytes > (1 + ALLOWANCE_SHARE) * headroomBytes;
  }

  /** As much of the headroom as is free. */
  get heldBackBytes(): number {
    return Math.max(0, Math.min(this.#usableBytes, this.headroomBytes));
  }

  /** The size at which the log would reach the reserve. Unlike the free space, it does not depend on how far a follower lags. */
  get capacityBytes(): number {
    return this.#parts.sizeBytes() + this.#leftBytes;
  }

  /** True if the followers have less room than this disk. */
  get isLimitedByFollowers(): boolean {
    return this.#usableBytes < this.#leftBytes;
  }

  get #usableBytes(): number {
    return Math.min(this.#leftBytes, this.followersCapacityBytes - this.#parts.sizeBytes());
  }

  /** True when free space should be measured again. */
  get isDue(): boolean {
    return this.#leftBytes < this.#recheckAtBytes;
  }

  /** A new segment brings an index and a snapshot, which no append has paid for. They must not eat the headroom unnoticed. */
  noteRoll(): void {
    if (this.headroomBytes > 0) this.#recheckAtBytes = Number.POSITIVE_INFINITY;
  }

  /** A write has failed. Nothing is measured until it succeeds, and the last measurement would promise room to the other loggers. */
  noteNoSpace(): void {
    this.#leftBytes = -this.#parts.reserveBytes;
  }

  /**
   * Measures free space. `unwrittenBytes` is called afterwards, and its result is subtracted. Nothing may be written
   * meanwhile.
   */
  async measure(unwrittenBytes: () => number): Promise<void> {
    const free = await this.#parts.disk.freeBytes(this.#parts.directory);
    this.#leftBytes = free - this.#parts.reserveBytes - unwrittenBytes();
    this.#recheckAtBytes = this.#leftBytes - Math.min(RECHECK_BYTES, RECHECK_SHARE * this.#leftBytes);
    if (this.#allowanceBytes > 0) this.#overdraftBytes = 0;
    if (this.#neededBytes !== null && this.#neededBytes <= this.#budget('records')) this.#neededBytes = null;
  }

  /** Takes `bytes` from the budget. Returns false if it is too small. */
  take(bytes: number, use: Use): boolean {
    if (bytes > this.#budget(use)) return false;
    if (use === 'upkeep') this.#overdraftBytes += Math.max(0, bytes - Math.max(0, this.#allowanceBytes));
    this.#leftBytes -= bytes;
    return true;
  }

  get #allowanceBytes(): number {
    return this.#usableBytes - (1 - ALLOWANCE_SHARE) * this.headroomBytes;
  }

  #budget(use: Use): number {
    if (use === 'records') return this.#usableBytes - this.headroomBytes;
    const { reserveBytes } = this.#parts;
    // An append that the followers cannot store would hold up the deletions behind it.
    const budgetBytes = this.#usableBytes + RESERVE_SHARE[use] * reserveBytes;
    if (use !== 'upkeep') return budgetBytes;
    const overdraftLeftBytes = OVERDRAFT_SHARE * reserveBytes - this.#overdraftBytes;
    return Math.min(budgetBytes, Math.max(0, this.#allowanceBytes) + overdraftLeftBytes);
  }

  /**
   * Waits and calls `retry` repeatedly until a measurement in it finds space for `bytes`. Rejects when `retry` does.
   * Only one wait runs at a time; another call only raises the space that is needed.
   */
  async wait(bytes: number, retry: () => Promise<void>): Promise<void> {
    this.#neededBytes = Math.max(this.#neededBytes ?? 0, Math.min(bytes, NEED_MAX_BYTES));
    if (this.#waiting) return;
    this.#waiting = true;
    try {
      while (this.isFull && (await this.#pause())) await retry();
    } finally {
      this.#waiting = false;
    }
  }

  /** Resolves with false if the log was closed meanwhile. */
  async #pause(): Promise<boolean> {
    const { signal } = this.#closing;
    if (signal.aborted) return false;
    try {
      await this.#parts.waitForRoom(signal);
    } catch (error) {
      if (!signal.aborted) throw error;
    }
    return !signal.aborted;
  }

  /** Ends the wait. */
  close(): void {
    this.#closing.abort(new Error('the log is closed'));
  }
}
