// The interface of leadership and replication for the logger's other parts: one log, a role, and a commit offset that never falls.
// src/logger/driver/driver.ts implements it.

import type { ProducerStamp } from '../../common/batch/index.ts';
import type { AppendResult, MemberStatus } from '../../common/contract/index.ts';
import type { Role, TransferReason } from '../../leadership/index.ts';
import type { LogOffset } from '../log/index.ts';

export type { Role, TransferReason };

/** What a logger knows about its distance from the committed end of the log. */
export type CatchUp =
  /** It leads or follows a leader, and its log holds every record that it knows to be committed. */
  | 'current'
  /** It has caught up before, but now has no leader, or the leader's newest records are on their way. */
  | 'unsure'
  /** It has just begun to lead or to follow, and its commit is still below what was acknowledged before. */
  | 'behind'
  /** It has not caught up since its start or since a reset of its log, or it trails the leader by seconds. */
  | 'far-behind';

export interface ReplicatedLog {
  readonly role: Role;
  readonly commit: LogOffset;
  /**
   * True once the commit offset has reached that of a leader since the start. Until then it may be lower than what this logger
   * reported before it restarted.
   */
  readonly commitHasBeenCurrent: boolean;
  readonly catchUp: CatchUp;
  /** True while this logger leads and a transfer is in progress. */
  readonly isTransferring: boolean;
  readonly members: readonly MemberStatus[];
  /** Why no leader can be elected, as far as this logger knows; null if there is one, or if no obstacle is known. */
  readonly obstacle: string | null;
  /** The timestamp for records appended now, unless the log's last timestamp is higher: see src/logger/driver/log-time.ts. */
  readonly time: { now(): number; certainMs(): number };
  /** Id of the Consul session held now. */
  readonly session: string | null;
  /** Base URL under which this logger announces its API. */
  readonly ownApi: string;
  /** Called at once with the present role, and synchronously with every change. */
  onRole(handler: (role: Role, reason: string) => void): void;
  /** Called synchronously with every advance of the commit offset. */
  onCommit(handler: (commit: LogOffset) => void): void;
  /**
   * Appends one encoded batch as the leader and resolves once it is committed. Rejects with LoggerError: not-leader,
   * outcome-unknown, disk-full, sequence-gap, sequence-conflict, producer-fenced, producer-moved, overloaded, unknown-topic,
   * shutting-down. The batch belongs to the log from here on. A full disk still takes one that `isTombstones`.
   */
  propose(
    batch: Buffer,
    count: number,
    producer: ProducerStamp | null,
    isTombstones?: boolean,
  ): Promise<AppendResult>;
  /** As `propose`, for batches without a producer. A refusal stores none. The result has the offset of the first and the count of all. */
  proposeAll(batches: readonly Buffer[]): Promise<AppendResult>;
  /** Hands leadership to `to`, or to the most caught-up follower. Rejects with not-leader or transfer-impossible. */
  transfer(to: string | null, reason?: TransferReason): Promise<{ epoch: number; to: string }>;
  /** Resolves once it is certain that this logger leads now; rejects with not-leader or outcome-unknown. */
  confirmLeadership(): Promise<void>;
  /**
   * Allows a rebuild of the lost register by the members that are connected or, if `empty`, the beginning of an empty log.
   * Resolves once this logger has written it. Rejects with rebuild-impossible or shutting-down.
   */
  rebuildRegister(empty: boolean): Promise<void>;
  /** Allows an election without the offsets in doubt, named as in `obstacle`. Throws not-in-doubt for any others. */
  giveUp(offsets: string): void;
  /** Stops leading at once, and no longer takes part. Transfer leadership first. The log stays open. */
  stop(): Promise<void>;
}
