import type { Disk } from './disk/disk.ts';
import type { RecoveryMark } from './disk/recovery-mark.ts';
import type { FormatFile } from './format/format-file.ts';
import type { PartitionReader } from './partitions/partition-reader.ts';
import type { UnpackedReader } from './partitions/unpacked-reader.ts';
import type { Content } from './segments/content.ts';
import type { LogReader } from './segments/reader.ts';
import type { SegmentFiles } from './segments/segment-files.ts';
import type { Writer } from './segments/writer.ts';

/** The parts of an open log, for the operations that change it (truncate.ts, retention.ts, reset.ts). */
export interface LogParts {
  readonly disk: Disk;
  /** The directory of the segments, the checkpoint and the recovery mark. */
  readonly directory: string;
  readonly content: Content;
  readonly files: SegmentFiles;
  readonly mark: RecoveryMark;
  readonly format: FormatFile;
  readonly reader: LogReader;
  readonly unpackedReader: UnpackedReader;
  readonly partitionReader: PartitionReader;
  readonly writer: Writer;
}
