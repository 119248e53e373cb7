// The interface that both front doors call: the topics, the consumer groups and the cluster.

import type { ProducerStamp, TimeRange } from '../../common/batch/index.ts';
import type {
  AppendResult,
  GroupInfo,
  LeaderAddress,
  LeadershipEpoch,
  Membership,
  Risk,
  Stats,
  Status,
  TopicUsage,
} from '../../common/contract/index.ts';
import type { LoggerError } from '../../common/errors.ts';
import type { MemoryBudget } from '../../common/memory/memory-budget.ts';
import type { Coordinator } from '../groups/index.ts';
import type {
  ActiveProducer,
  LogOffset,
  ProducerState,
  SettingChanges,
  TopicOffset,
  TopicSettings,
} from '../log/index.ts';

/** Records that a client has encoded as one batch, validated by `judgeOffered`. */
export interface OfferedBatch {
  /** The batch, which belongs to the log after the call. The leader still sets offset, epoch and time. */
  readonly bytes: Buffer;
  readonly count: number;
  readonly producer: ProducerStamp | null;
  /** From `judgeCompressed`. A compacted topic takes a compressed batch only with it. */
  readonly isKeyed?: true | undefined;
  /** From there too: every record is a tombstone. */
  readonly isTombstones?: true | undefined;
  /** Of its records. A compressed batch needs it for a topic with `timestampLimits`. */
  readonly createTimes?: TimeRange | undefined;
  /** Its producer has chosen to set times, so a topic that would discard them refuses it. Kafka's clients always set times. */
  readonly needsCreateTime?: boolean;
}

/** A batch with the number and the settings of its partition. */
export interface AddressedBatch {
  readonly batch: OfferedBatch;
  readonly number: number;
  readonly settings: TopicSettings;
}

/** Consecutive committed records, and the offset at which to continue. */
export interface ReadResult {
  /** Whole batches without compression. They may also hold records before the offset that was asked for, and from `next` on. */
  readonly batches: readonly Buffer[];
  readonly commit: TopicOffset;
  readonly next: TopicOffset;
}

export type AppendRefusal = 'too-many-requests' | 'overloaded';

/** Bounds the appends in progress, by number and by bytes. */
export interface AppendGate {
  /** Milliseconds since the last append was admitted; Infinity before the first. */
  readonly idleMs: number;
  /** For an append that has not arrived yet. It counts as nothing so far. */
  begin(): ArrivingTicket;
  /** Counts an append that has arrived, until it leaves. Throws LoggerError: too-many-requests, overloaded. */
  enter(sizeBytes: number): AppendTicket;
  /** The code with which `enter` would refuse an append of this size now; null if it would not. */
  refusal(sizeBytes: number): AppendRefusal | null;
}

export interface AppendTicket {
  /** Sets the bytes that the append holds in memory, now that it has arrived. Throws LoggerError: too-many-requests, overloaded. */
  resize(sizeBytes: number): void;
  /** Must be called once the append is answered, whatever the answer. Further calls have no effect. */
  leave(): void;
}

export interface ArrivingTicket extends AppendTicket {
  /**
   * Counts the bytes that have arrived. `wholeBytes` is null if the sender has not announced a size; when the two are equal, the append
   * has arrived. False if there is no room: stop reading then, and `wait`.
   */
  receive(sizeBytes: number, wholeBytes: number | null, sender: Sender): boolean;
  /**
   * Resolves with true once the last `receive` has found room; with false at the deadline, and after `leave`. A brief wait is for senders
   * that can be refused: it only lasts while senders that may have stalled hold the room.
   */
  wait(isBrief: boolean): Promise<boolean>;
  /** Why there is no room. */
  refusal(): LoggerError;
}

export interface Sender {
  readonly socket: { readonly remoteAddress?: string | undefined };
  /** The sender has stalled while others needed its memory. The ticket has left: drop what has arrived. */
  onEvicted(): void;
}

/** Where a record is read from. New records are still in memory. */
export type RecordSource = 'memory' | 'volume' | 'bucket';

export interface TopicOffsets {
  readonly first: TopicOffset;
  readonly commit: TopicOffset;
  readonly end: TopicOffset;
}

/** A record that was found by its time. */
export interface TimedOffset {
  readonly offset: TopicOffset;
  /** As Kafka's clients see it: the producer's if the record was stored with CreateTime, otherwise the log's. */
  readonly timestampMs: number;
  readonly epoch: number;
}

/** A topic as of the commit. It is the same object for as long as the topic exists, and so is each of its partitions. */
export interface ServedTopic {
  readonly name: string;
  /** Differs from that of an earlier topic with the same name. */
  readonly topicId: string;
  readonly settings: TopicSettings;
  /** By index; at least one. The same array until partitions are added. */
  readonly partitions: readonly PartitionLog[];
  /** Throws unknown-partition. */
  partition(index: number): PartitionLog;
  /** The topic for a reader who may see only the lines that were written and stored at this time or later. With 0, the topic itself. */
  since(sinceMs: number): ServedTopic;
}

export interface Validation {
  /** Checks everything, and changes nothing. */
  readonly validateOnly?: boolean;
}

export interface ByPattern {
  /** Set if a declared pattern asks for the change: of the topic with its budget, or of one that it generated. */
  readonly pattern?: 'parent' | 'member' | undefined;
  /** Set if a declaration of this very topic asks for the change. */
  readonly isDeclared?: boolean;
}

export interface NewTopic extends Validation, ByPattern {
  /** 1 by default. */
  readonly partitions?: number;
  readonly settings?: SettingChanges;
}

export interface CreatedTopic {
  readonly name: string;
  /** Null if it would be new, but `validateOnly` was set. */
  readonly topic: ServedTopic | null;
  /** '' without `topic`. */
  readonly id: string;
  /** False if it existed. It is unchanged then, whatever was asked for. */
  readonly isNew: boolean;
  readonly partitions: number;
  readonly settings: TopicSettings;
}

/**
 * One partition of a topic. All offsets count its records alone. Once the topic is deleted, its offsets are 0, and everything else throws
 * or rejects with unknown-topic.
 */
export interface PartitionLog {
  /** These three are the topic's. */
  readonly name: string;
  readonly topicId: string;
  readonly settings: TopicSettings;
  readonly index: number;
  /** Only from `ServedTopic.since`. Earlier lines are gaps, and a read is empty if only those are left below the commit. */
  readonly sinceMs?: number;
  /** Throws not-ready while the known commit may be lower than one that this logger reported before it restarted. */
  requireCurrentCommit(): void;
  /**
   * Resolves if the commit has reached `offset`, perhaps after a short wait. Rejects with offset-out-of-range (extra: first, commit) if
   * the offset is beyond it, and with not-ready if this logger cannot know.
   */
  requireReached(offset: TopicOffset): Promise<void>;
  /** The end of this topic in a log that ends at `logEnd`, such as that of a follower. */
  endAt(logEnd: LogOffset): Promise<TopicOffset>;
  /**
   * Stores a batch and resolves once it is committed. It enters the log synchronously, so calls keep their order. Enter `admission` first.
   * Rejects with LoggerError: not-leader, outcome-unknown, overloaded, disk-full, sequence-gap, sequence-conflict, producer-fenced,
   * producer-moved, shutting-down; record-too-large if the batch exceeds `max.message.bytes`.
   */
  appendBatch(batch: OfferedBatch): Promise<AppendResult>;
  /** For `Topics.appendAll`, which must follow without a wait. Throws if the topic was deleted. */
  address(batch: OfferedBatch): AddressedBatch;
  /**
   * Returns committed records from `offset` on, with gaps only below `gapsBelow`: at least one if `offset` is below the commit, even above `maxBytes`. Rejects
   * with offset-gone (extra: first, commit), and as `requireReached`. Compact lines have all their labels.
   */
  read(offset: TopicOffset, limits: { maxRecords: number; maxBytes: number }): Promise<ReadResult>;
  /**
   * Committed batches as they are stored, from the one that holds `offset`: at least one if `offset` is below the commit, then
   * up to about `maxBytes`. Empty at the commit or above. Rejects with offset-gone below the first offset.
   * Merged batches come as their originals, except for those with columns if `keepsColumns` is set.
   */
  readBatches(offset: TopicOffset, maxBytes: number, keepsColumns?: boolean): Promise<readonly Buffer[]>;
  /**
   * The last epoch up to `epoch` that the log has, and where it ends in this topic: at the start of the next one, or at `end`. Null for
   * an epoch later than all in the log.
   */
  endOfEpoch(epoch: number): Promise<{ readonly epoch: number; readonly end: TopicOffset } | null>;
  /**
   * Offset of the first committed record with this log time or a later one, or else of the next record to be committed. Rejects with
   * not-ready while this logger cannot know it.
   */
  offsetAt(timestampMs: number): Promise<TopicOffset>;
  /** The first committed record whose timestamp, as Kafka's clients see it, is this or a later one. Rejects as `offsetAt`. */
  firstAtOrAfter(timestampMs: number): Promise<TimedOffset | null>;
  /** A committed record with the highest such timestamp; null if there are no records. Rejects as `offsetAt`. */
  latestByTime(): Promise<TimedOffset | null>;
  /** Resolves with true once the commit is above `offset`, with false when `signal` aborts first. */
  waitForCommit(offset: TopicOffset, signal: AbortSignal): Promise<boolean>;
  /** Calls `wake` once the commit is above `offset` or the topic is deleted, perhaps at once. Returns a function that cancels this. */
  watchCommit(offset: TopicOffset, wake: () => void): () => void;
  readonly offsets: TopicOffsets;
  /** False while the log holds a deletion of the topic that is not committed: the end is not known then, and the topic may stay. */
  isBeyondEnd(offset: TopicOffset): boolean;
  /** The offset at which the partition was created. It is 0 unless a pattern has deleted topics before. */
  readonly origin: TopicOffset;
  /** From here on, every offset has its record. 0 unless compaction has removed some. It only rises. */
  readonly gapsBelow: TopicOffset;
  /** Nothing that is derived from the records below it may be kept. */
  readonly erasedBelow: TopicOffset;
  /** The id of the last erasure of single lines, or of the records that its tombstones have deleted; 0 if there was none. */
  readonly keysErasedBy: number;
  /** No committed record has a later log time. It costs no read; Infinity if it is unknown. */
  readonly lastLogMs: number;
  /** Records below it are read from the bucket. Without one it is the first offset. */
  readonly localFirst: TopicOffset;
  sourceOf(offset: TopicOffset): RecordSource;
  /** The size of what `readBatches` would return now; null unless that is in memory, and Infinity if it grows for consumers. */
  recentBytes(offset: TopicOffset, maxBytes: number): number | null;
  /** The size of the batches on the volume from about the first offset on. */
  storedBytes(): Promise<number>;
  /**
   * Makes the records below `offset` unreadable, and resolves with the first offset once that is committed. Rejects with
   * offset-out-of-range (extra: first, commit) above the commit, topics-unsupported, and as `append`.
   */
  deleteBelow(offset: TopicOffset): Promise<TopicOffset>;
  /** What the log knows of a producer, including uncommitted records. */
  producer(id: bigint): ProducerState | null;
  /** The same for all producers that the log remembers. */
  producers(): Iterable<ActiveProducer>;
}

/**
 * The consumer groups. All calls reject with LoggerError: not-leader; no-leader until the leader knows all commits of its predecessors;
 * those that change something also with group-in-use while the group has members, and as `PartitionLog.append`.
 */
export interface Groups {
  /** For the members of consumer groups. Throws GroupRefusal if this logger does not coordinate them. */
  coordinator(): Coordinator;
  /** Each group is looked up when its turn comes, so a slow reader holds little. */
  list(isShown?: (group: GroupInfo) => boolean): Promise<AsyncIterable<GroupInfo>>;
  /** The groups with the highest lag, highest first and the abandoned ones last, and the number of all. */
  mostLagging(
    limit: number,
    isShown?: (group: GroupInfo) => boolean,
  ): Promise<{ readonly groups: AsyncIterable<GroupInfo>; readonly total: number }>;
  /** The highest lags of a group in a topic, without abandoned groups. Does not reject or wait: empty unless this logger coordinates. */
  highestLags(limit: number): Promise<readonly GroupLag[]>;
  /** The topics in which a group has offsets, or to which its members subscribe. */
  topicsOf(group: string): Promise<ReadonlySet<string>>;
  /** Marks a group that is being read as used. A follower tells the leader. Does not reject. */
  renew(group: string): void;
  /** The next offset that a group reads in a partition, by default 0; null if it has committed none. */
  offset(group: string, topic: string, partition?: number): Promise<TopicOffset | null>;
  /** Rejects with unknown-topic, unknown-partition, offset-out-of-range, too-many-groups. */
  commit(group: string, topic: string, offset: TopicOffset, partition?: number): Promise<void>;
  /** The offset in one partition, by default those in all. Rejects with unknown-group. */
  delete(group: string, topic: string, partition?: number): Promise<void>;
  /** With all its offsets. Rejects with unknown-group. */
  deleteGroup(group: string): Promise<void>;
}

export interface GroupLag {
  readonly group: string;
  readonly topic: string;
  /** In all partitions together. */
  readonly lag: number;
  /** Only if the topic has several. */
  readonly partitions?: readonly { readonly partition: number; readonly lag: number }[];
}

/** A topic is found by its name or by its id. */
export type TopicKey = { readonly name: string } | { readonly id: string };

/** A logger shows a topic from the commit of its creation until the commit of its deletion. */
export interface Topics {
  /** The topic of requests that name none. */
  readonly default: ServedTopic;
  /** Takes constant time. */
  find(key: TopicKey): ServedTopic | undefined;
  /** Whether `find` may miss a committed topic with this key, because this logger is behind or has no leader. */
  mayMiss(key: TopicKey): boolean;
  /** Like `find`, but throws unknown-topic. */
  named(name: string): ServedTopic;
  /** The default topic comes first. */
  readonly all: readonly ServedTopic[];
  /**
   * Resolves once the topic exists, which it may have done before, and its creation is committed. Rejects with LoggerError:
   * invalid-request (the name), invalid-partitions, invalid-setting, too-many-topics, topics-unsupported, and as `append`.
   */
  create(name: string, options?: NewTopic): Promise<CreatedTopic>;
  /**
   * Raises the number of partitions to `total`. Resolves with false if the topic has just as many. Rejects with unknown-topic,
   * invalid-partitions (it has more, or is the default topic), too-many-topics, topics-unsupported, and as `append`.
   */
  addPartitions(name: string, total: number, options?: Validation): Promise<boolean>;
  /**
   * Changes the named settings. With `replace`, all others are taken back. Rejects with unknown-topic, invalid-setting,
   * topics-unsupported, and as `append`.
   */
  configure(
    name: string,
    changes: SettingChanges,
    options?: Validation & ByPattern & { readonly replace?: boolean },
  ): Promise<void>;
  /** Figures that are a few seconds old, so a new topic has none. Does not reject. */
  usage(): Promise<ReadonlyMap<ServedTopic, TopicUsage>>;
  /** The same for a bounded number of the topics in budgets: those that were appended to last. */
  watchedUsage(): ReturnType<Topics['usage']>;
  readonly autoCreates: boolean;
  /** Of a topic that is created automatically, or by a Kafka client that leaves the number to the cluster. */
  readonly defaultPartitions: number;
  /**
   * For a client that has the produce role and misses a topic. Resolves with the topic, or with null if it is not there within a second.
   * Rejects with unknown-topic if automatic creation is off, which also warns the operator; otherwise as `create`.
   */
  autoCreate(name: string): Promise<ServedTopic | null>;
  /**
   * Resolves with the topic `PARENT.KEY`, which is created if the parent has a budget; with the parent if there can be no such topic.
   * Rejects as `append`.
   */
  route(parent: ServedTopic, key: string): Promise<ServedTopic>;
  /** The same without a wait; undefined if `route` may have to create the topic. */
  routeIfExists(parent: ServedTopic, key: string): ServedTopic | undefined;
  /**
   * Stores one or more batches of any partitions, or refuses all of them: a sender can only repeat its whole request. Their producer
   * fields enter the producer table, but are not checked against it.
   * Resolves with the offset of the first and the count of all. Rejects as `PartitionLog.appendBatch`.
   */
  appendAll(batches: readonly AddressedBatch[]): Promise<AppendResult>;
  /** Why `route` can create no further topic; null if it can. Every logger knows it. */
  readonly shortage: string | null;
  /** As `shortage`, for one parent. A remote cluster may also have used up its share of the partitions. */
  shortageIn(parent: string): string | null;
  /**
   * Of the generated topics that have been empty for a minute, deletes those beyond `emptyMax`, or more if partitions are scarce.
   * Resolves with them. Rejects as `append`.
   */
  deleteUnused(topics: readonly ServedTopic[], emptyMax?: number): Promise<readonly ServedTopic[]>;
  /** Resolves once the deletion is committed. Rejects with unknown-topic, default-topic, and as `append`. */
  delete(name: string): Promise<void>;
}

/** This logger's place in its cluster, and what operators ask of the cluster. */
export interface Cluster {
  status(): Status;
  /** Asks Kubernetes and Consul's servers now. Takes a few seconds at most. */
  inspect(): Promise<readonly Risk[]>;
  /** The epoch of the present leadership, as far as this logger knows. */
  readonly epoch: number;
  /** Whether this logger leads; if not, the established leader, if there is one. */
  leadership():
    | { readonly leading: true }
    | { readonly leading: false; readonly leader: LeaderAddress | null };
  /** True while this logger leads, and no transfer is in progress. */
  readonly staysLeader: boolean;
  /**
   * Resolves with null once an established leader is known, which may be this logger, or after about a second. With `orWinner`, it may
   * resolve earlier, with another logger that has won the election.
   */
  leaderKnown(orWinner?: boolean): Promise<LeaderAddress | null>;
  /** Resolves once an established leader of a higher epoch is known, when `signal` aborts, or at once if too many requests wait. */
  leaderAbove(epoch: number, signal: AbortSignal): Promise<void>;
  /** True from the start until this logger has caught up, and while it trails the leader by seconds. It is not ready then. */
  readonly isFarBehind: boolean;
  /**
   * Call it before an answer that names the end of a topic or lists all topics. Rejects with not-ready if this logger knows that it
   * is behind and does not catch up within a second.
   */
  caughtUp(): Promise<void>;
  /** Resolves once `isReached` holds, or nothing that was acknowledged so far can make it hold. Rejects with not-ready. */
  reached(isReached: () => boolean): Promise<void>;
  /** The log time of this logger's last record, which may be uncommitted. */
  readonly logEndMs: number;
  /** Hands leadership over. Resolves with the next epoch once the handover has begun. */
  transfer(to: string | null): Promise<{ epoch: number; to: string }>;
  /**
   * Resolves once a majority has confirmed, after the call, that this logger still leads. Reads then include everything that was committed
   * before the call. Rejects with not-leader, no-leader or outcome-unknown.
   */
  confirmLeadership(): Promise<void>;
  membership(): Membership;
  /**
   * Sets the ids that should be members. The leader changes one member at a time, and forgets the list when its leadership ends. Throws
   * LoggerError: members-managed, or invalid-request if none of them is a member now.
   */
  setWantedMembers(ids: readonly string[] | null): void;
  /**
   * Rebuilds a lost register with the members that are connected to this logger or, if `empty`, with an empty log. Resolves once it
   * is written. Rejects with LoggerError: leader-present, rebuild-impossible, shutting-down.
   */
  rebuildRegister(empty: boolean): Promise<void>;
  /** Allows an election without the offsets in doubt, named as in the status. Throws LoggerError: leader-present, not-in-doubt. */
  giveUp(offsets: string): void;
  /** Samples later than `since`, in milliseconds since 1970; oldest first. */
  stats(since: number): Stats;
  /** The last epochs, newest first. */
  history(): Promise<readonly LeadershipEpoch[]>;
  live(): { ok: boolean; reason: string };
  ready(): { ok: boolean; reason: string };
}

export interface LoggerService {
  readonly topics: Topics;
  readonly groups: Groups;
  readonly cluster: Cluster;
  /** Every append must hold a ticket of this gate until it is answered. */
  readonly admission: AppendGate;
  /** Appends and readers share it. */
  readonly memory: MemoryBudget;
}
