// The data that replicas keep and exchange. All of it is plain data, so a run can be written down, replayed and compared.
// Offsets, epochs and milliseconds are whole numbers below 2^53. Rule numbers refer to docs/internals/protocol.md.

/** The start of an epoch. It is an entry of the log like a batch, but takes no offset (rule 3). */
export interface EpochEntry {
  readonly epoch: number;
  /** End of the leader's log when its epoch began. */
  readonly start: number;
}

/** How much of the log a replica has. Compared by epoch first (rule 2). Epoch 0 means that there is no epoch entry. */
export interface Position {
  readonly epoch: number;
  readonly end: number;
}

/** A logger that counts in majorities, or wants to. Its identity is the `uid` of its data directory (rule 6). */
export interface Member {
  readonly id: string;
  readonly uid: string;
  readonly peer: string;
}

/** One attempt to lead. A replica promises at most one incarnation per epoch (rule 2). */
export interface Claim {
  readonly epoch: number;
  readonly incarnation: string;
}

export interface LeaderEntry {
  readonly id: string;
  /** A new UUID for each attempt to lead. */
  readonly incarnation: string;
  /** Base URL of its HTTP API. */
  readonly api: string;
  /** host:port of its replication listener. */
  readonly peer: string;
}

/**
 * When a set of members was written: the epoch of the leader that wrote it, and the register's revision. Compared epoch
 * first. Epoch 0 means unknown. Stored data: the earliest registers and state files have no version.
 */
export interface MembersVersion {
  readonly epoch: number;
  readonly revision: number;
}

/** Members, and when they were written. */
export interface MemberSet {
  readonly members: readonly Member[];
  readonly version: MembersVersion;
}

export interface RegisterValue {
  readonly epoch: number;
  readonly leader: LeaderEntry;
  readonly members: readonly Member[];
  /** Of `members`. A new leader keeps it: only a change of members, a first start or a forced rebuild sets a new one. */
  readonly membersVersion: MembersVersion;
  /**
   * Grows with every write. Consul (1.8.7, 1.19.2) accepts a write of an identical value without changing ModifyIndex, although
   * its KV API calls that "the last index that modified this key": several writers with one index would all win.
   */
  readonly revision: number;
}

export interface RegisterSnapshot {
  /** Null when there is no register. */
  readonly value: RegisterValue | null;
  /** Consul's ModifyIndex of the last change; 0 if there is no register. */
  readonly index: number;
  /** The session that holds the lock. */
  readonly session: string | null;
}

export type RegisterOutcome =
  | { readonly kind: 'done'; readonly snapshot: RegisterSnapshot }
  | {
      readonly kind: 'refused';
      readonly reason: 'index-moved' | 'session-invalid' | 'lock-held';
      readonly now: RegisterSnapshot;
    }
  | { readonly kind: 'unknown' };

/** What a replica remembers besides its log. */
export interface DurableState {
  /** Highest epoch ever promised; never falls. */
  readonly promisedEpoch: number;
  /** The incarnation that got this promise; null exactly when `promisedEpoch` is 0. */
  readonly promisedIncarnation: string | null;
  /** The newest members known, from the register or from a leader; empty when none ever were. */
  readonly members: readonly Member[];
  readonly membersVersion: MembersVersion;
  /** Rule 2: the log may lack records that this replica acknowledged. */
  readonly uncertain?: true;
  /** With `uncertain`: the log's position was at most this before the loss. Absent if unknown. */
  readonly upperBound?: Position;
}

/** The log as the core needs to know it. `first <= syncedEnd <= end`; epochs rise, and their starts never fall. */
export interface LogView {
  readonly first: number;
  readonly end: number;
  readonly syncedEnd: number;
  readonly generation: number;
  readonly epochs: readonly EpochEntry[];
}

/** A backup that a new log begins with: the snapshot at `first`, and the last epoch entry before it. */
export interface Seed {
  readonly first: number;
  readonly epochEntry: EpochEntry;
  readonly snapshot: Buffer;
}

/** Offsets of the log. `below` is Infinity if the end is unknown. */
export interface OffsetRange {
  readonly from: number;
  readonly below: number;
}
