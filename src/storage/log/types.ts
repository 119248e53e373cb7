// The interface of the log, to be read before the files behind it. Offsets are JavaScript numbers (integers below
// 2^53); producer ids are bigint (63 bits). A batch is the bytes of a Kafka record batch v2: it is encoded, and perhaps
// compressed, once, then stored, replicated and served unchanged. Only the base offset, the epoch and the leader's time
// are written later.

import type { LogOffset, ProducerStamp, TopicOffset } from '../../common/batch/index.ts';
import type { DurableState, EpochEntry, Position } from '../../consensus/replica/index.ts';
import type { GroupTable } from '../groups/index.ts';
import type { OffsetSpan, PlacedBucketState } from './format/bucket-state.ts';
import type { Tombstones } from './format/pack-commands.ts';
import type { TopicSettings } from './format/topic-settings.ts';

export type { LogOffset, TopicOffset } from '../../common/batch/index.ts';
export type {
  DurableState,
  EpochEntry,
  Member,
  MembersVersion,
  Position,
} from '../../consensus/replica/index.ts';

export interface ReadLimits {
  readonly maxBytes: number;
  /** No batch that ends above this offset is returned. */
  readonly below: LogOffset;
  /** For `StoredPartition.read`: merged batches with columns stay merged. */
  readonly keepsColumns?: boolean;
}

/** Result of checking a producer's batch against the log before it is appended. */
export type ProducerVerdict =
  | { readonly kind: 'next' }
  /**
   * The log already holds this batch, from `offset` on: wait until `offset + count` is committed, then acknowledge it
   * again, with its offset in the topic.
   */
  | {
      readonly kind: 'repeat';
      readonly offset: LogOffset;
      readonly topicOffset: TopicOffset;
      readonly count: number;
      readonly epoch: number;
    }
  | {
      readonly kind: 'refused';
      readonly code: 'sequence-gap' | 'sequence-conflict' | 'producer-fenced' | 'producer-moved';
      /** Where a batch with the same sequence and count, but other bytes, begins. */
      readonly storedOffset?: TopicOffset;
    };

export interface ProducerState {
  readonly id: bigint;
  readonly epoch: number;
  readonly lastSequence: number;
  /** Offset in the topic of the record with `lastSequence`. */
  readonly lastOffset: TopicOffset;
}

export interface ActiveProducer extends ProducerState {
  /** The time of its last batch, in milliseconds since 1970. */
  readonly timestampMs: number;
}

/** What it takes to find the records of a partition. Together, the two differ from those of any other committed partition. */
export interface PartitionPlace {
  /** In the attributes of its batches. Once its topic is deleted, another partition may get the same number. */
  readonly number: number;
  /** Log offset of the command that created it. */
  readonly createdAt: LogOffset;
}

export interface Partition extends PartitionPlace {
  readonly topicId: string;
  readonly index: number;
}

/** A topic besides the default one. Its own place is that of its first partition. A change replaces the object. */
export interface Topic extends PartitionPlace {
  readonly name: string;
  /** 16 random bytes in base64url. They differ from those of any other topic, also of one with the same name. */
  readonly id: string;
  readonly partitions: readonly Partition[];
  readonly settings: TopicSettings;
}

/** The topics that commands have created, as of one offset of the log. Lookups take constant time. */
export interface TopicSet {
  /** The same array until a topic is created, changed or deleted. */
  list(): readonly Topic[];
  /** The same number until then. */
  readonly revision: number;
  named(name: string): Topic | undefined;
  /** The topic of the partition with this number. */
  numbered(number: number): Topic | undefined;
  partitionOf(number: number): Partition | undefined;
  /** Without the default topic's. */
  readonly partitionCount: number;
  /** All partitions, the default topic's first. */
  places(): Iterable<PartitionPlace>;
  /** Also of the default topic. */
  settingsOf(number: number): TopicSettings;
  withId(id: string): Topic | undefined;
}

export type DeletedTopic = Pick<Topic, 'name' | 'id' | 'createdAt'>;

/** The tables as of one offset of the log. */
export interface TablesAt extends TopicSet {
  /** The last topics that clients have deleted, oldest first. Stored data: snapshots from before 0.7.0 lack them. */
  readonly deletedTopics: readonly DeletedTopic[];
  /** The format level that the commands have agreed on. */
  readonly format: number;
  /** The name that a command has given the default topic; null if none has. */
  readonly defaultName: string | null;
  readonly groups: GroupTable;
  /** The starts and packs of the partitions. */
  readonly packs: Packs;
  /** Null unless the log is saved to a bucket. */
  readonly bucket: PlacedBucketState | null;
  /**
   * The log time of a partition's last record; 0 if it has never had one. Infinity if it is unknown, as for the default topic.
   * Stored data: it is also unknown for records from below `FORMAT.pods`, or from before a snapshot of 0.5.0.
   */
  lastLogMsOf(number: number): number;
  /** No record of the partition outside this span of topic offsets has a producer's timestamp. Null if no record has one. */
  createTimeSpanOf(number: number): OffsetSpan | null;
  /** Whether a batch may have this partition number. */
  isOpen(number: number): boolean;
}

/** The state that follows from the batches. A reset replaces both sets of tables, and a truncation `atEnd`: keep neither. */
export interface LogTables {
  /** As of the commit offset. Clients see only this. */
  readonly committed: TablesAt;
  /** As of the end of the log. Its newest changes may still be undone. */
  readonly atEnd: TablesAt;
  /** True if segments are deleted only below `committed.packs.floor`. It holds from the append of the command that causes it. */
  readonly guardsDeletion: boolean;
  /** The partition that has this number at the end of the log. */
  placeOf(number: number): PartitionPlace;
  /** So many numbers that no partition has or can get back by a truncation; null if there are fewer. */
  freeNumbers(count: number): number[] | null;
  /** Topic offset after the last committed record. */
  commitOf(number: number): TopicOffset;
  /** It grows with each committed record of any topic, and not with commands. Only its differences have a meaning. */
  readonly recordCount: number;
  /** Topic offset after the last record. */
  endOf(number: number): TopicOffset;
  /** Called with the numbers of the partitions that new commits belong to. */
  onCommit: (numbers: ReadonlySet<number>) => void;
}

export interface Pack {
  /** It stands for all offsets from `from` to below `to`. After compaction some of them have no record. */
  readonly from: TopicOffset;
  readonly to: TopicOffset;
  /** Of its batches. */
  readonly sizeBytes: number;
  /** Log time of its last batch. */
  readonly maxTimestampMs: number;
  /** Where the batch of its command begins. */
  readonly logOffset: LogOffset;
}

/** The same object until something changes. */
export interface PartitionPacks {
  /** The offset of the first record that the partition ever got. Absent if it is 0. */
  readonly firstOffset?: TopicOffset;
  /** No offset below it can be read. */
  readonly start: TopicOffset;
  /** The last offsets below `start` that clients have deleted, in order. Others expired. Stored data: versions before 0.7.0 recorded none. */
  readonly trimmed?: readonly OffsetSpan[];
  /** Offsets from `start` to below it are in packs, or else in the bucket. The others are where they were appended. */
  readonly packedBelow: TopicOffset;
  /** In the order of their offsets, each beginning where the one before ends. The first may begin below `start`. */
  readonly packs: readonly Pack[];
  /** Where the last complete pass of compaction ended. */
  readonly compactedBelow: TopicOffset;
  /** Where merging continues. Absent until it has begun. */
  readonly mergedBelow?: TopicOffset;
  /** From here on every offset has its record. */
  readonly gapsBelow: TopicOffset;
  /** The next ones to be removed; null if there are none. */
  readonly tombstones: Tombstones | null;
  /** Where its settings and its packs last changed. */
  readonly configuredAt: LogOffset;
  readonly packedAt: LogOffset;
}

/** The log may be deleted below `offset` by a logger that has it on disk up to `allowedAt`, the end of the command. */
export interface Floor {
  readonly offset: LogOffset;
  readonly allowedAt: LogOffset;
}

/** What readers and the cleaner see of tables/pack-table.ts. */
export interface Packs {
  /** True from the first retention or compaction of a topic on. Only `deleteBelow` commands then delete segments. */
  readonly isUsed: boolean;
  /** True after a reset, until the packs that replace the deleted part of the log have arrived. */
  readonly isIncomplete: boolean;
  readonly floor: Floor;
  /** The number of packs, without the first one of each partition. */
  readonly laterPacks: number;
  of(partition: PartitionPlace): PartitionPacks;
}

/** A completed sync. Everything below `end` is durable as long as the log's generation is still `generation`. */
export interface Synced {
  readonly end: LogOffset;
  readonly generation: number;
}

/**
 * Decides how much of a nearly full disk a batch may use. What a leader has `proposed` leaves more free than what a follower has
 * `received`. `tombstones` are a leader's batch that only deletes keys of a compacted topic.
 */
export type BatchOrigin = 'proposed' | 'tombstones' | 'received';

export interface Log {
  /** A UUID, created with the data directory. A log that replaces a quarantined one gets a new uid. */
  readonly uid: string;
  readonly first: LogOffset;
  readonly end: LogOffset;
  /** Everything below is durable. Never above `end`. */
  readonly syncedEnd: LogOffset;
  /** Incremented by every truncation and reset. Syncs of an older generation no longer count. */
  readonly generation: number;
  readonly position: Position;
  readonly epochs: readonly EpochEntry[];
  /** The highest commit offset that was stored. After a restart, a lower bound of the real one. */
  readonly storedCommit: LogOffset;
  readonly sizeBytes: number;
  readonly segmentCount: number;
  /** Timestamp of the last record, 0 for an empty log. The leader never uses a lower timestamp. */
  readonly lastTimestampMs: number;
  /** True while the disk is full. Appends then fail with `disk-full`; reads continue. */
  readonly full: boolean;

  /**
   * Appends whole batches that carry their base offset and epoch and continue at `end`. `end`, `read` and the producer
   * table change immediately; the bytes are written in order in the background. Throws LoggerError `disk-full`, or
   * `overloaded` when too many bytes wait for the disk, and RangeError when the batches do not continue the log in
   * offset, epoch (that of the last epoch entry) and timestamp, and UnknownFormatError for a command of a later version.
   * The log is unchanged in all these cases. CRCs are not
   * checked here: see `batchesProblem`.
   */
  append(batches: readonly Buffer[], origin?: BatchOrigin): void;
  /**
   * Resolves when everything appended before the call is durable. Group commit: one fdatasync runs at a time and covers
   * everything written during the previous one. A failed fsync ends the log: see `onFatal`.
   */
  sync(): Promise<Synced>;
  /**
   * Truncates to `end` (records first, then epoch entries, both synced) and restores the tables as they were
   * there.
   */
  truncate(end: LogOffset): Promise<void>;
  /**
   * Stores an epoch entry that starts at the current end. The records below `start` are synced first. Only one change
   * runs at a time: during this call, the next two and `truncate`, appends and other changes throw.
   */
  addEpoch(epochEntry: EpochEntry): Promise<void>;
  /** Removes every epoch entry above `epoch` that has no records, when the leader does not have them. Synced. */
  truncateEpochsAbove(epoch: number): Promise<void>;
  /**
   * Deletes everything and continues, empty, at `first` with the leader's snapshot and its epoch entries up to
   * `first`. Crash-safe.
   */
  reset(first: LogOffset, epochs: readonly EpochEntry[], snapshot: Buffer): Promise<void>;
  /**
   * Returns whole batches, starting with the one that holds `offset`: at least one, then up to about `maxBytes`, none
   * that ends above `below`. A buffer may hold several batches. Rejects with `offset-gone` or `offset-out-of-range`.
   */
  read(offset: LogOffset, limits: ReadLimits): Promise<Buffer[]>;
  /** Like `read`, but from memory and synchronous. Returns null when the batches are no longer in memory. */
  readRecent(offset: LogOffset, limits: ReadLimits): Buffer[] | null;
  /** Offset of the first record with this timestamp or a later one; `end` if there is none. */
  offsetAt(timestampMs: number): Promise<LogOffset>;
  readonly tables: LogTables;
  /**
   * Checks a batch against the producer table (rule 9 of the protocol). `crc` is the `contentCrc` of the batch. Each
   * partition has its own sequences.
   */
  judge(stamp: ProducerStamp, count: number, crc: number, number?: number): ProducerVerdict;
  partition(place: PartitionPlace): Pick<StoredPartition, 'producer'>;
  /** The producers, topics and groups as of `offset`, as bytes, for a follower that restarts at `first`. */
  snapshotAt(offset: LogOffset): Promise<Buffer>;
  /** Records the commit offset. It is stored with the next segment roll, on close, and about once a second. */
  noteCommit(commit: LogOffset): void;
  /** Deletes whole old segments by size and age, never above `commit`. Returns the new first offset. */
  retain(policy: {
    maxBytes: number;
    maxAgeMs: number;
    nowMs: number;
    commit: LogOffset;
  }): Promise<LogOffset>;
  /** Deletes whole segments below `first`, following the leader's decision. */
  deleteBelow(first: LogOffset): Promise<void>;
  /** Writes and syncs everything, then closes the files. */
  close(): Promise<void>;
}

export interface SegmentSpan {
  readonly base: LogOffset;
  readonly end: LogOffset;
  readonly sizeBytes: number;
  readonly maxTimestampMs: number;
  /** Topic offset of the partition's first record in the segment or after it. */
  startOf(partition: PartitionPlace): TopicOffset;
}

/** The segments, and the bytes that a partition's records take where they were appended. */
export interface LogLayout {
  /** Oldest first. The last one is active. */
  readonly segments: readonly SegmentSpan[];
  /** The size of the partition's batches from the one with the committed offset `from` on, by the base of their segments, ascending. */
  bytesFrom(partition: PartitionPlace, from: TopicOffset): Promise<Map<LogOffset, number>>;
  /** The highest offset, not below `from`, from which the partition's batches have at least `keptBytes`. */
  offsetKeeping(partition: PartitionPlace, from: TopicOffset, keptBytes: number): Promise<TopicOffset>;
}

/** One partition, wherever its records are: where they were appended, in packs, or in the bucket. */
export interface StoredPartition {
  /** Offset of the first record that is kept. */
  readonly first: TopicOffset;
  /** Its start and its packs as of the commit offset. */
  readonly committed: PartitionPacks;
  /** Like `Log.read`. The base offsets in the returned batches are the partition's. */
  read(offset: TopicOffset, limits: ReadLimits): Promise<Buffer[]>;
  /** The same, but merged batches stay merged. */
  readStored(offset: TopicOffset, limits: ReadLimits): Promise<Buffer[]>;
  /**
   * The size of what `read` would return for a committed offset; null unless that is among the recent batches in memory. Infinity if
   * the batches grow on their way to a consumer (common/batch/whole.ts).
   */
  recentBytes(offset: TopicOffset, limits: ReadLimits): number | null;
  /** Offset of the first record with this log time or a later one; the end if there is none. */
  offsetAtTime(timestampMs: number): Promise<TopicOffset>;
  /** Offset of the first record at or after a log offset, without regard to packs and the partition's start. */
  offsetAt(logOffset: LogOffset): Promise<TopicOffset>;
  /** The size of its batches on the volume from about `from` on: a pack counts as a whole. */
  bytesFrom(from: TopicOffset): Promise<number>;
  /** About the size of a span in the last backup. */
  savedBytes(span: OffsetSpan): Promise<number>;
  /** See `OldRecords.startWithin`. */
  savedStart(sinceMs: number, bytes: number): Promise<TopicOffset>;
  /** Both as of the end of the log, for the partition that has this number there. */
  producer(id: bigint): ProducerState | null;
  producers(): Iterable<ActiveProducer>;
}

/** A log that can be read by partition. */
export interface SharedLog extends Log {
  partition(place: PartitionPlace): StoredPartition;
  /** See `OldRecords.confirm`. */
  confirmSaved(offset: LogOffset, ends: readonly TopicOffset[]): Promise<void>;
  bytesFrom(offset: LogOffset): number;
  /** The size of the batches that wait to be written. 0 while a full disk stops the writes: appends then fail at once, and must not wait. */
  readonly unwrittenBytes: number;
  readonly layout: LogLayout;
  /** True if the volume is full or nearly so. */
  readonly isTight: boolean;
  /** By how much the log can grow before it is tight; negative after that. */
  readonly spareBytes: number;
  /** True if records are refused, or are about to be. It implies `isTight`. */
  readonly isNearlyFull: boolean;
  /** The free space that records must leave for packs; 0 if this log cannot or need not have any. */
  readonly headroomBytes: number;
  /** The size of the packs that can be appended now. */
  readonly roomForPacksBytes: number;
  /** False if the rest of the volume is needed to move what is wanted of the oldest segment. */
  readonly hasRoomToCompact: boolean;
  /** The same for merging. A log without packs must also be able to spare their headroom. */
  readonly hasRoomToMerge: boolean;
  /** The largest pack that compaction may write now. */
  readonly roomToCompactBytes: number;
  /** Free space that records could use if they did not have to leave it for packs. */
  readonly heldBackBytes: number;
}

/** The state that a replica keeps besides its log. A change is durable when `save` resolves. */
export interface StateFile {
  readonly value: DurableState;
  save(value: DurableState): Promise<void>;
}
