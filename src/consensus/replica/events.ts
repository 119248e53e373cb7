// The interface of the core: the driver passes an Event to `Replica.step(event, nowMs)`, whose `nowMs` never falls, and
// carries out the returned Effects in order. The driver decides nothing.

import type { Heartbeat, Message } from './messages.ts';
import type {
  DurableState,
  EpochEntry,
  LogView,
  Member,
  OffsetRange,
  Position,
  RegisterOutcome,
  RegisterSnapshot,
  RegisterValue,
} from './types.ts';

export type Event = LocalEvent | ConsulEvent | OperatorEvent;

/** From the clock, the log and the other loggers. */
type LocalEvent =
  | { readonly type: 'tick' }
  /** A connection to a peer was opened. If it replaces one to the same uid, `disconnected` came first. */
  | { readonly type: 'connected'; readonly link: number; readonly peer: Member }
  | { readonly type: 'disconnected'; readonly link: number }
  | { readonly type: 'message'; readonly link: number; readonly message: Message }
  | { readonly type: 'heartbeat'; readonly uid: string; readonly heartbeat: Heartbeat }
  /** `store-state` with that token is durable. */
  | { readonly type: 'state-stored'; readonly token: number }
  /** Everything below `end` is on disk, if the log still has this `generation`. */
  | { readonly type: 'synced'; readonly end: number; readonly generation: number }
  /** The pending change of the log (truncation, epoch entry or reset) is durable. */
  | { readonly type: 'log-changed'; readonly log: LogView }
  /** The change is impossible and the log is unchanged. If a peer requested it, its stream ends; otherwise it is a fault. */
  | { readonly type: 'change-refused'; readonly log: LogView; readonly text: string }
  /** The log deleted old segments, so `first` moved. */
  | { readonly type: 'log-trimmed'; readonly first: number }
  /** As leader: records were appended up to `end`. Only between `role` leading and the next role. */
  | { readonly type: 'appended'; readonly end: number }
  /** As follower: the batches of an `append` effect were refused; the log still ends at `end`. */
  | { readonly type: 'append-failed'; readonly reason: 'disk-full' | 'gap'; readonly end: number }
  /** The records that a stream should send next were deleted from the log: match again. */
  | { readonly type: 'stream-behind'; readonly link: number; readonly stream: number };

export type ConsulEvent =
  /** From the watch, or the answer to `read-register` with that token; always read consistently. */
  | { readonly type: 'register'; readonly snapshot: RegisterSnapshot; readonly token: number | null }
  | { readonly type: 'register-read-failed'; readonly token: number }
  | { readonly type: 'register-written'; readonly token: number; readonly outcome: RegisterOutcome }
  | { readonly type: 'session-opened'; readonly session: string }
  | { readonly type: 'session-failed' }
  | { readonly type: 'session-ended'; readonly session: string };

/** From the operator, the API and the process itself. */
export type OperatorEvent =
  | { readonly type: 'transfer'; readonly to: string | null; readonly preferred?: readonly string[] }
  | { readonly type: 'confirm'; readonly request: number }
  /** Ids that should be members; null: those in the register and the configured ones. */
  | { readonly type: 'want-members'; readonly ids: readonly string[] | null }
  /** The operator allows a rebuild of the lost register without the missing members. `empty`: with an empty log (rule 6). */
  | { readonly type: 'rebuild-register'; readonly empty: boolean }
  /** The operator allows an election without these offsets, which uncertain voters may have lost (rule 2). */
  | { readonly type: 'give-up'; readonly offsets: OffsetRange }
  /** Do not run for leader any more. If the leadership should be transferred, that comes first. */
  | { readonly type: 'retire' };

/** Who leads, as far as this replica knows. Clients are sent only to a leader that accepts records. */
export type ReplicaRole =
  | { readonly kind: 'leading'; readonly epoch: number }
  | {
      readonly kind: 'following';
      readonly epoch: number;
      readonly leader: { readonly id: string; readonly api: string };
    }
  | {
      readonly kind: 'leaderless';
      readonly epoch: number;
      /** Another replica that has won the register, but accepts no records yet. */
      readonly winner?: { readonly id: string; readonly api: string };
    };

/** Why leadership ended; also the label of a metric. */
export type StepDownReason =
  | 'higher-epoch'
  /** A voter promised the same epoch to another incarnation. Two claims share the epoch, so neither may continue. */
  | 'same-epoch'
  | 'register'
  | 'transferred'
  | 'quiet'
  | 'stuck'
  | 'no-promises'
  | 'adoption'
  | 'retired';

export type Fault =
  /** A leader wants to truncate records that are committed here: some disk returned wrong data. */
  | 'truncation-below-commit'
  /** An epoch starts at another offset in the leader's log: some disk returned wrong data, or the epoch was used twice. */
  | 'epochs-disagree'
  /** A batch is not at the offset that it contains. */
  | 'log-mismatch';

export type Effect =
  | { readonly type: 'send'; readonly link: number; readonly message: Message }
  | { readonly type: 'heartbeat'; readonly heartbeat: Heartbeat }
  /** Keep connections to these members, besides the configured addresses. */
  | { readonly type: 'peers'; readonly members: readonly Member[] }
  | { readonly type: 'store-state'; readonly token: number; readonly state: DurableState }
  | {
      readonly type: 'append';
      readonly end: number;
      readonly batches: readonly Buffer[];
    }
  /** Sync everything appended so far. At most one is pending, besides the log's own group commit. */
  | { readonly type: 'sync' }
  /** The next three change the log, one at a time. `log-changed` answers each. Records change first, then epochs. */
  | { readonly type: 'truncate'; readonly end: number; readonly sharedEpoch: number }
  | { readonly type: 'add-epoch'; readonly epochEntry: EpochEntry }
  | {
      readonly type: 'reset';
      readonly first: number;
      readonly epochs: readonly EpochEntry[];
      readonly snapshot: Buffer;
    }
  /** Delete whole segments below `first`, as the leader did. */
  | { readonly type: 'trim'; readonly first: number }
  /** Send the entries after `position` on `link`: batches and epochs in order, up to `until` unless it is null. */
  | {
      readonly type: 'stream';
      readonly link: number;
      readonly epoch: number;
      readonly stream: number;
      readonly position: Position;
      readonly until: Position | null;
    }
  | { readonly type: 'stream-stop'; readonly link: number; readonly stream: number }
  /** The receiver has everything below `end`, so the send window moves there. */
  | { readonly type: 'stream-acked'; readonly link: number; readonly stream: number; readonly end: number }
  /** Send a `restart` with the log's first offset, epoch entries and producer table. */
  | {
      readonly type: 'stream-restart';
      readonly link: number;
      readonly epoch: number;
      readonly stream: number;
    }
  | { readonly type: 'open-session' }
  | { readonly type: 'destroy-session'; readonly session: string }
  | { readonly type: 'read-register'; readonly token: number }
  | {
      readonly type: 'take-register' | 'update-register';
      readonly token: number;
      readonly seen: RegisterSnapshot;
      readonly value: RegisterValue;
      readonly session: string;
    }
  /** Leading: accept records from now on. Otherwise: the outcome of every pending append is unknown. */
  | { readonly type: 'role'; readonly role: ReplicaRole; readonly reason: StepDownReason | null }
  /** While true, new appends wait for the end of a transfer. */
  | { readonly type: 'hold'; readonly held: boolean }
  | { readonly type: 'commit'; readonly commit: number }
  | { readonly type: 'transfer-started'; readonly to: string; readonly epoch: number }
  | { readonly type: 'transfer-refused'; readonly reason: string }
  /** `refused` is the reason why the register was not rebuilt, or null if this replica has written it. */
  | { readonly type: 'rebuild-ended'; readonly refused: string | null }
  | { readonly type: 'confirmed'; readonly request: number; readonly ok: boolean }
  /** Send a `tick` at that time, unless one is due earlier. */
  | { readonly type: 'wake'; readonly atMs: number }
  /** A line for the log. Rare, and never on the hot path. */
  | { readonly type: 'note'; readonly text: string }
  /** Stop for good: continuing could lose records. */
  | { readonly type: 'fault'; readonly fault: Fault; readonly text: string };
