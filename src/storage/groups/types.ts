// What the coordinator of consumer groups needs and returns. It follows the rules of Kafka's group coordinator, so errors have
// Kafka's names, which src/interfaces/kafka sends as they are.
import type { LoopShare } from '../../common/lib/loop-share.ts';
import type { GroupCommand } from './table.ts';

export type GroupErrorCode =
  | 'COORDINATOR_LOAD_IN_PROGRESS'
  | 'COORDINATOR_NOT_AVAILABLE'
  | 'NOT_COORDINATOR'
  | 'ILLEGAL_GENERATION'
  | 'INCONSISTENT_GROUP_PROTOCOL'
  | 'INVALID_GROUP_ID'
  | 'UNKNOWN_MEMBER_ID'
  | 'INVALID_SESSION_TIMEOUT'
  | 'REBALANCE_IN_PROGRESS'
  | 'INVALID_COMMIT_OFFSET_SIZE'
  | 'INVALID_REQUEST'
  | 'NON_EMPTY_GROUP'
  | 'GROUP_ID_NOT_FOUND'
  | 'MEMBER_ID_REQUIRED'
  | 'GROUP_MAX_SIZE_REACHED'
  | 'FENCED_INSTANCE_ID'
  | 'FENCED_MEMBER_EPOCH'
  | 'UNRELEASED_INSTANCE_ID'
  | 'UNSUPPORTED_ASSIGNOR'
  | 'STALE_MEMBER_EPOCH'
  | 'INVALID_REGULAR_EXPRESSION';

/** The coordinator refuses a request. Clients react to the code; only some APIs also send the text. */
export class GroupRefusal extends Error {
  override readonly name = 'GroupRefusal';
  readonly code: GroupErrorCode;
  /** With MEMBER_ID_REQUIRED: the id with which the member joins again. */
  readonly memberId: string;

  constructor(
    code: GroupErrorCode,
    text: string = code,
    { memberId = '', cause }: { readonly memberId?: string; readonly cause?: unknown } = {},
  ) {
    super(text, { cause });
    this.code = code;
    this.memberId = memberId;
  }
}

/** What groups use of the outside. Tests pass a simulated clock. */
export interface GroupParts {
  /**
   * Adds commands to the log. Resolves when these and all earlier ones are committed and applied to the table; rejects if
   * they may not be. Without commands it only waits for the earlier ones.
   */
  store(commands: readonly GroupCommand[]): Promise<void>;
  /** Calls `run` once after `ms`. Returns a function that cancels it. */
  after(ms: number, run: () => void): () => void;
  /** Returns a text that was never returned before. */
  newId(): string;
  /** Long loops wait for a later turn of the event loop when this is spent. */
  readonly share: Pick<LoopShare, 'spent' | 'turn'>;
}

export interface GroupTopic {
  readonly id: string;
  readonly name: string;
  /** Their number. */
  readonly partitions: number;
}

/** Who sent a request. Operators see it in the description of a group. */
export interface GroupClient {
  readonly clientId: string;
  readonly clientHost: string;
}

/** Identifies a member in later requests. */
export interface MemberIdentity {
  readonly memberId: string;
  /** A static member keeps its place in the group while it restarts (KIP-345). Null for a dynamic member. */
  readonly instanceId: string | null;
}

export type GroupStatus = 'Empty' | 'PreparingRebalance' | 'CompletingRebalance' | 'Reconciling' | 'Stable';
