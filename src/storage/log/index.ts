// The public face of the log. types.ts describes it; durable-log.ts implements it. Behind that:
//   - integrity/: finding and repairing damage while the log runs;
//   - recovery/: what a start finds in a data directory;
//   - partitions/: reading one partition, wherever its records are;
//   - segments/: batches in memory and in files, their writer and their reader;
//   - tables/: producers, topics, groups and packs, which follow from the batches;
//   - format/: the format level, and the commands and settings that each level knows;
//   - disk/: the file system as an interface, file names and free space.
export type { DirectoryLock } from '../../common/lib/directory-lock.ts';
export type { Disk, DiskFile, OpenMode } from './disk/disk.ts';
export { isSetAside, LOG_DIRECTORY, QUARANTINE_PREFIX, RESTORE_FILE, STATE_FILE } from './disk/files.ts';
export { NodeDisk } from './disk/node-disk.ts';
export type { DurableLog } from './durable-log.ts';
export { RefusedError, UnknownFormatError } from './failures.ts';
export {
  type BucketState,
  isSaved,
  type OffsetSpan,
  type OldRecords,
} from './format/bucket-state.ts';
export {
  type Command,
  DEFAULT_TOPIC,
  encodeCommands,
  INTERNAL_TOPIC,
  levelOfCommands,
  PARTITIONS_MAX,
  raiseTo,
  TOPIC_PARTITIONS_MAX,
} from './format/commands.ts';
export * from './format/erasure.ts';
export { assertKnownAttributes, FORMAT, FORMAT_MAX, FORMAT_MIN } from './format/levels.ts';
export { decodeOffsets, encodeOffsets } from './format/offset-list.ts';
export { decodePack, encodePack } from './format/pack-batch.ts';
export { BEGIN_PACKS } from './format/pack-commands.ts';
export {
  ALLOWANCES,
  checkSettings,
  type GivenSettings,
  NO_SETTINGS,
  SETTINGS,
  type SettingBounds,
  type SettingChanges,
  type SettingKind,
  settingsOf,
  type TimestampType,
  type TopicSettings,
  withChanges,
} from './format/topic-settings.ts';
export type { Integrity } from './integrity/integrity.ts';
export type { Copies, SegmentCheck, Wanted } from './integrity/segment-check.ts';
export { type OpenedLog, type OpenOptions, openLog } from './open-log.ts';
export {
  type Cut,
  type CutPartition,
  partitionIdIn,
  restoredTables,
  topicIdOf,
  topicsIn,
} from './partitions/cut.ts';
export { renewIdentity, unquarantine } from './repairs.ts';
export { dueSegments } from './retention.ts';
export { hasOwnRetention, localFirstOf, TRIMS_MAX } from './tables/pack-table.ts';
export { DEFAULT_PLACE } from './tables/topic-table.ts';
export type * from './types.ts';
