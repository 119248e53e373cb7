// The messages between replicas. All fields except `batches` and `snapshot` can be written as JSON. Messages of one
// connection arrive in order, or not at all once it breaks.
import type { Claim, EpochEntry, LeaderEntry, MemberSet, MembersVersion, Position } from './types.ts';

/** Rule 8: a candidate asks whether it may run for leader. The answer repeats `attempt`, the candidate's counter. */
export interface PreVote {
  readonly type: 'pre-vote';
  readonly attempt: number;
  /** The epoch whose leader the candidate considers lost. */
  readonly lostEpoch: number;
  readonly position: Position;
  /** The claim of the leader that named the candidate in a transfer; null otherwise. */
  readonly transfer: Claim | null;
}

export interface PreVoteAnswer {
  readonly type: 'pre-vote-answer';
  readonly attempt: number;
  readonly yes: boolean;
  /** The reason for the vote, for logs and traces. */
  readonly reason: 'yes' | 'leader-alive' | 'leading' | 'position' | 'mismatch';
  /** Highest epoch that this voter knows. The new epoch must be higher. */
  readonly knownEpoch: number;
  readonly position: Position;
  /** This voter has never promised, stored or seen anything (rule 6, first start). */
  readonly empty: boolean;
  /** Uids of the newest members known here, sorted: rule 6. */
  readonly lastSeen: readonly string[];
  /** Of `lastSeen`. */
  readonly membersVersion: MembersVersion;
  /** Rule 2: this voter may have lost what it acknowledged. Absent from one that is certain of its log. */
  readonly uncertain?: boolean;
  /** With `uncertain`: its position was at most this before the loss. Absent if unknown. */
  readonly upperBound?: Position;
  /** This voter's log must begin with a backup, so only a logger that has the same order may start it. */
  readonly restoring?: boolean;
}

/**
 * Rule 2: promise to follow this claim and no lower or other one. Sent to members and to loggers that want to
 * join.
 */
export interface PromiseRequest {
  readonly type: 'promise';
  readonly claim: Claim;
  /** Where clients find this leader, once it is established. */
  readonly leader: LeaderEntry;
  /** The members whose majority this claim needs: the voter stores them with its promise (rule 6). */
  readonly electorate: MemberSet;
}

/** The promise is on disk, and so is every appended byte below `position.end`. */
export interface Promised {
  readonly type: 'promised';
  readonly claim: Claim;
  readonly position: Position;
  /**
   * Rule 6: the voter knows newer members than the claim's electorate. It follows, but its promise does not count: what
   * those members committed may be in no log of the electorate. Absent from a promise that counts.
   */
  readonly newerMembers?: MembersVersion;
  /** As in `PreVoteAnswer`. */
  readonly uncertain?: boolean;
  readonly upperBound?: Position;
}

/** The answer to any request of a claim that is not the promised one. It contains the higher epoch (rule 7). */
export interface Refused {
  readonly type: 'refused';
  readonly claim: Claim;
  readonly promisedEpoch: number;
}

/**
 * Rule 4: the leader opens a stream to a follower; it answers with its `tail`. Streams live on one connection, are
 * numbered by the leader, and messages of older streams are ignored.
 */
export interface Follow {
  readonly type: 'follow';
  readonly claim: Claim;
  readonly stream: number;
  readonly start: number;
  /**
   * Where the stream begins at once, without matching: the receiver's whole log, as it was promised, is the leader's too.
   * A receiver that does not find itself exactly there shows its tail instead. Null: match.
   */
  readonly from: (EpochEntry & { readonly end: number }) | null;
}

/**
 * The receiver of a stream shows its last epochs (rule 4). Under `purpose` "adopt" the receiver is a new leader that
 * fetches from a member with a higher position (rule 2), and this message opens the stream.
 */
export interface Tail {
  readonly type: 'tail';
  readonly claim: Claim;
  readonly stream: number;
  readonly purpose: 'follow' | 'adopt';
  readonly first: number;
  /** Where the last of `epochs` ends: the end of the log, or the start of the next epoch above the page. */
  readonly end: number;
  /** For diagnosis only. A receiver never truncates below its own commit. */
  readonly commit: number;
  /** The highest epochs, rising; or those below the epoch that `older` requested. At most TAIL_EPOCHS_MAX. */
  readonly epochs: readonly EpochEntry[];
  /** No lower epochs exist. */
  readonly complete: boolean;
}

/** The sender found no shared epoch in the `tail`: send the epochs below `below`. */
export interface Older {
  readonly type: 'older';
  readonly epoch: number;
  readonly stream: number;
  readonly below: number;
}

/** Keep the records below `end` and the epochs up to `sharedEpoch`, truncate the rest, then answer `ready`. */
export interface Truncate {
  readonly type: 'truncate';
  readonly epoch: number;
  readonly stream: number;
  readonly end: number;
  readonly sharedEpoch: number;
}

/** The logs cannot be matched, because an epoch starts at different offsets. The receiver stops. */
export interface Diverged {
  readonly type: 'diverged';
  readonly epoch: number;
  readonly stream: number;
  /** The epoch that starts at two offsets. */
  readonly at: number;
}

/** The receiver's log ends below the sender's `first`, or shares no epoch: restart it there (rule 4), then answer `ready`. */
export interface Restart {
  readonly type: 'restart';
  readonly epoch: number;
  readonly stream: number;
  readonly first: number;
  readonly epochs: readonly EpochEntry[];
  readonly snapshot: Buffer;
}

/** The truncation is durable: send what follows this position. */
export interface Ready {
  readonly type: 'ready';
  readonly epoch: number;
  readonly stream: number;
  readonly position: Position;
}

/** The last batch that both ends of a stream have, as the sender has it. */
export interface SharedBatch {
  /** Offset after its last record. */
  readonly end: number;
  /** Of its header: CRC-32C, which leaves out base offset and epoch. */
  readonly crc: number;
}

/** Whole batches [from, end), as on disk, with the leader's commit and first offset. */
export interface Batches {
  readonly type: 'batches';
  readonly epoch: number;
  readonly stream: number;
  readonly from: number;
  readonly end: number;
  readonly commit: number;
  readonly first: number;
  readonly batches: readonly Buffer[];
}

/** The next entry of the log begins an epoch, at the receiver's end. */
export interface EpochEntryMessage {
  readonly type: 'epoch-entry';
  readonly epoch: number;
  readonly stream: number;
  readonly epochEntry: EpochEntry;
}

/** The commit or the first offset moved, and no batch was due that could carry the change. */
export interface CommitNote {
  readonly type: 'commit';
  readonly epoch: number;
  readonly stream: number;
  readonly commit: number;
  readonly first: number;
  /** Rule 6, with the first note of a stream and after a change: the members to store, answered by `members-stored`. */
  readonly members?: MemberSet;
  /** Once in a stream, for the receiver to compare. */
  readonly shared?: SharedBatch;
}

/** Rule 6: the members of this version, or newer ones, are on the sender's disk. */
export interface MembersStored {
  readonly type: 'members-stored';
  readonly epoch: number;
  readonly stream: number;
  readonly version: MembersVersion;
}

/** Everything below `position` is on the receiver's disk, records and epoch entries. */
export interface Ack {
  readonly type: 'ack';
  readonly epoch: number;
  readonly stream: number;
  readonly position: Position;
}

/** The receiver ended the stream, because its disk is full or an entry did not fit. Open another one later. */
export interface StreamEnd {
  readonly type: 'stream-end';
  readonly epoch: number;
  readonly stream: number;
  readonly reason: 'disk-full' | 'gap' | 'overrun';
}

/** Transfer: take the register now. The leader continues until it receives `taken`. */
export interface TakeOver {
  readonly type: 'take-over';
  readonly claim: Claim;
}

/**
 * Transfer, the answer: the register is taken from the leader of this claim, which drains and then sends
 * `drained`.
 */
export interface Taken {
  readonly type: 'taken';
  readonly claim: Claim;
  /** The claim of the sender, and where clients find it. */
  readonly successor: Claim;
  readonly leader: LeaderEntry;
}

/** Transfer: all records of this leader are committed and on the successor's disk. It accepts no more. */
export interface Drained {
  readonly type: 'drained';
  readonly claim: Claim;
  /** What the leader has read in the register about the successor, if anything. */
  readonly seen?: SuccessorSeen;
  /** For how long the leader has accepted no records. Only for the history of leaderships. */
  readonly heldMs?: number;
}

/** What a leader read in the register about its successor, whose own answer from Consul may be late. */
export interface SuccessorSeen {
  readonly successor: Claim;
  /** Of the value read (RegisterValue). */
  readonly revision: number;
  /** Of the register's last change (RegisterSnapshot). */
  readonly index: number;
}

/** Linearizable reads: asks whether the receiver still follows this claim. */
export interface Confirm {
  readonly type: 'confirm';
  readonly claim: Claim;
  readonly round: number;
}

export interface Confirmed {
  readonly type: 'confirmed';
  readonly claim: Claim;
  readonly round: number;
}

export type Message =
  | PreVote
  | PreVoteAnswer
  | PromiseRequest
  | Promised
  | Refused
  | Follow
  | Tail
  | Older
  | Truncate
  | Restart
  | Diverged
  | Ready
  | Batches
  | EpochEntryMessage
  | CommitNote
  | MembersStored
  | Ack
  | StreamEnd
  | TakeOver
  | Taken
  | Drained
  | Confirm
  | Confirmed;

/** The content of a heartbeat. It is repeated on a separate connection, by a leader every `heartbeatMs`. */
export interface Heartbeat {
  /** Highest epoch that the sender has promised. */
  readonly promisedEpoch: number;
  /** The sender's own claim while it leads or starts to; null otherwise. */
  readonly claim: Claim | null;
  /** The sender leads and accepts records. */
  readonly established: boolean;
}

/** Epoch entries in one `tail`. */
export const TAIL_EPOCHS_MAX = 64;
