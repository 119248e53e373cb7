// Implements the log (types.ts). It consists of the content in memory, a writer that stores it, and a reader for what
// is no longer in memory. This class checks that a call is allowed now and passes it on. Only one change runs at a
// time.

import { type ProducerStamp, topicOf } from '../../common/batch/index.ts';
import { LoggerError } from '../../common/errors.ts';
import type { DirectoryLock } from '../../common/lib/directory-lock.ts';
import type { DiskSpace, Use } from './disk/disk-space.ts';
import type { DurableStateFile } from './disk/state-file.ts';
import type { Fatal } from './failures.ts';
import type { OldRecords } from './format/bucket-state.ts';
import { type Command, INTERNAL_TOPIC, levelOfBatch, parseCommands } from './format/commands.ts';
import { Integrity } from './integrity/integrity.ts';
import { type Cut, cutOf, type LogPartition, partitionIdIn } from './partitions/cut.ts';
import { Layout } from './partitions/layout.ts';
import { type PartitionParts, PartitionView } from './partitions/stored-partition.ts';
import type { LogParts } from './parts.ts';
import { reset } from './reset.ts';
import { deleteBelow, type RetentionPolicy, retain } from './retention.ts';
import { addEpoch, lastEpoch, settleEpochs, truncateEpochsAbove } from './segments/epochs.ts';
import { offsetGone } from './segments/reader.ts';
import { tablesAt, truncate } from './truncate.ts';
import type {
  BatchOrigin,
  EpochEntry,
  LogOffset,
  LogTables,
  PartitionPlace,
  Position,
  ProducerVerdict,
  ReadLimits,
  SharedLog,
  StoredPartition,
  Synced,
} from './types.ts';

interface DurableLogParts extends LogParts {
  readonly uid: string;
  readonly diskSpace: DiskSpace;
  readonly fatal: Fatal;
  readonly state: DurableStateFile;
  readonly lock: DirectoryLock;
  /** Limit of the bytes that are appended but not written yet. */
  readonly unwrittenMaxBytes: number;
}

export class DurableLog implements SharedLog {
  readonly #parts: DurableLogParts & PartitionParts;
  /** Name of the change that is running. Nothing can be appended until it has ended. */
  #changing: string | null = null;
  #closed: Promise<void> | null = null;

  readonly layout: Layout;
  readonly integrity: Integrity;

  constructor(parts: DurableLogParts) {
    this.layout = new Layout(parts);
    this.integrity = new Integrity(parts);
    this.#parts = { ...parts, layout: this.layout };
  }

  get uid(): string {
    return this.#parts.uid;
  }
  get first(): LogOffset {
    return this.#parts.content.first;
  }
  get end(): LogOffset {
    return this.#parts.content.end;
  }
  get syncedEnd(): LogOffset {
    return this.#parts.writer.syncedEnd;
  }
  get generation(): number {
    return this.#parts.writer.generation;
  }
  get position(): Position {
    return { epoch: lastEpoch(this.epochs), end: this.end };
  }
  get epochs(): readonly EpochEntry[] {
    return this.#parts.content.epochs;
  }
  get storedCommit(): LogOffset {
    return this.#parts.mark.values.commit;
  }
  get sizeBytes(): number {
    return this.#parts.content.segments.sizeBytes;
  }
  get segmentCount(): number {
    return this.#parts.content.segments.list.length;
  }
  get lastTimestampMs(): number {
    return this.#parts.content.lastTimestampMs;
  }
  /** Damage that was found and is not repaired yet; null if none. */
  get damage(): string | null {
    return this.#parts.reader.damage;
  }
  get full(): boolean {
    return this.#parts.diskSpace.isFull;
  }

  get hasRoomToCompact(): boolean {
    return this.roomToCompactBytes > 0;
  }

  get hasRoomToMerge(): boolean {
    const { content, diskSpace } = this.#parts;
    if (this.tables.guardsDeletion) return this.hasRoomToCompact;
    const headroomBytes = content.headroomWithTopicsBytes(diskSpace.capacityBytes);
    return headroomBytes > 0 && diskSpace.canSpare(headroomBytes);
  }

  get hasRoomForRecords(): boolean {
    const { diskSpace } = this.#parts;
    return diskSpace.canSpare(diskSpace.headroomBytes);
  }

  get roomToCompactBytes(): number {
    return this.#parts.diskSpace.roomToCompactBytes;
  }

  get heldBackBytes(): number {
    return this.#parts.diskSpace.heldBackBytes;
  }

  get isTight(): boolean {
    return this.#parts.diskSpace.isTight;
  }

  get spareBytes(): number {
    return this.#parts.diskSpace.spareBytes;
  }

  get isNearlyFull(): boolean {
    return this.#parts.diskSpace.isNearlyFull;
  }

  get roomForPacksBytes(): number {
    return this.#parts.diskSpace.roomForPacksBytes;
  }

  get headroomBytes(): number {
    return this.#parts.diskSpace.headroomBytes;
  }

  get isLimitedByFollowers(): boolean {
    return this.#parts.diskSpace.isLimitedByFollowers;
  }

  /** The size that the log can reach on its volume, as last measured. */
  get capacityBytes(): number {
    return this.#parts.diskSpace.capacityBytes;
  }

  /** Resolves with the present `capacityBytes`. */
  measureCapacity(): Promise<number> {
    const { writer, diskSpace } = this.#parts;
    return writer.turn(async () => {
      // A full log measures by itself, and only once its writes succeed again.
      if (!diskSpace.isFull) await writer.measureSpace();
      return diskSpace.capacityBytes;
    });
  }

  /** Refuses records as if the volume had no more than this capacity. Infinity lifts the limit. */
  limitToFollowers(capacityBytes: number): void {
    this.#parts.diskSpace.followersCapacityBytes = capacityBytes;
  }

  /** Segments and headroom that are too large for the retention in force would make it delete far more than it says. */
  fitSegmentsTo(retentionBytes: number): void {
    this.#parts.content.fitSegmentsTo(retentionBytes);
  }

  /** The format level of the data directory (format/levels.ts). */
  get format(): number {
    return this.#parts.format.level;
  }

  /** Sets the handler that is called when the level has risen, before anything of the new level can be read. */
  onFormat(handler: () => void): void {
    this.#parts.format.onRaise = handler;
  }

  /** Bytes from `offset` to the end, an estimate from memory. In the last segment it is accurate to one index entry. */
  bytesFrom(offset: LogOffset): number {
    const { segments, first, end } = this.#parts.content;
    return segments.bytesFrom(Math.max(first, Math.min(offset, end)), end);
  }

  get unwrittenBytes(): number {
    const { writer, content } = this.#parts;
    return writer.isStalled ? 0 : content.recentBatches.unwrittenBytes;
  }

  append(batches: readonly Buffer[], origin: BatchOrigin = 'received'): void {
    const { fatal, content, format, writer, unwrittenMaxBytes } = this.#parts;
    fatal.check();
    if (this.#changing) throw new Error(`append during ${this.#changing}`);
    const parsed = content.parse(batches);
    let size = 0;
    let { level } = format;
    for (const { bytes } of parsed) {
      size += bytes.length;
      level = Math.max(level, levelOfBatch(bytes));
    }
    const unwritten = content.recentBatches.unwrittenBytes;
    if (unwritten > 0 && unwritten + size > unwrittenMaxBytes)
      throw new LoggerError('overloaded', `${unwritten} bytes are waiting for the disk`);
    if (!writer.reserve(size, () => this.#useOf(parsed, origin))) throw new LoggerError('disk-full');
    format.raise(level);
    content.append(parsed);
    writer.wake();
  }

  #useOf(batches: readonly { readonly bytes: Buffer }[], origin: BatchOrigin): Use {
    const commands = batches.flatMap(({ bytes }) =>
      topicOf(bytes) === INTERNAL_TOPIC ? parseCommands(bytes) : [],
    );
    if (origin === 'received')
      return commands.length > 0 || this.tables.guardsDeletion ? 'following' : 'received';
    const has = (...names: readonly (keyof Command)[]): boolean =>
      commands.some((command) => names.some((name) => command[name]));
    if (has('delete', 'deleteBelow', 'newSegment')) return 'deletion';
    if (has('configure', 'startAt', 'compacted', 'bucket', 'leaveBucket')) return 'release';
    if (has('pack')) return 'packs';
    const isOfGroups = has('commitOffsets', 'deleteOffsets', 'setMembers', 'deleteGroup');
    return isOfGroups || origin === 'tombstones' ? 'upkeep' : 'records';
  }

  sync(): Promise<Synced> {
    return this.#parts.writer.sync();
  }

  truncate(end: LogOffset): Promise<void> {
    return this.#change('truncate', () => truncate(this.#parts, end));
  }

  addEpoch(epochEntry: EpochEntry): Promise<void> {
    return this.#change('addEpoch', () => addEpoch(this.#parts, epochEntry));
  }

  truncateEpochsAbove(epoch: number): Promise<void> {
    return this.#change('truncateEpochsAbove', () => truncateEpochsAbove(this.#parts, epoch));
  }

  reset(first: LogOffset, epochs: readonly EpochEntry[], snapshot: Buffer): Promise<void> {
    return this.#change('reset', () => reset(this.#parts, { first, epochs, snapshot }));
  }

  async #change(name: string, work: () => Promise<void>): Promise<void> {
    this.#parts.fatal.check();
    if (this.#changing) throw new Error(`${name} during ${this.#changing}`);
    this.#changing = name;
    try {
      await work();
    } finally {
      this.#changing = null;
    }
  }

  async read(offset: LogOffset, limits: ReadLimits): Promise<Buffer[]> {
    this.#parts.fatal.check();
    return await this.#parts.reader.read(offset, limits);
  }

  readRecent(offset: LogOffset, limits: ReadLimits): Buffer[] | null {
    this.#parts.fatal.check();
    return this.#parts.reader.readRecent(offset, limits);
  }

  async offsetAt(timestampMs: number): Promise<LogOffset> {
    this.#parts.fatal.check();
    return await this.#parts.reader.offsetAt(timestampMs);
  }

  get tables(): LogTables {
    return this.#parts.content.tables.topics;
  }

  partition(place: PartitionPlace): StoredPartition {
    return new PartitionView(this.#parts, place);
  }

  /** Without this, reads of records that are only in the bucket are rejected with `bucket-unavailable`. */
  useBucket(bucket: OldRecords): void {
    this.#parts.partitionReader.bucket = bucket;
  }

  async confirmSaved(offset: LogOffset, ends: readonly number[]): Promise<void> {
    await this.#parts.partitionReader.requireBucket().confirm(offset, ends);
  }

  /** As of the commit offset. */
  partitions(): LogPartition[] {
    const { committed } = this.tables;
    return Array.from(committed.places(), ({ number, createdAt }) => {
      const place = { number, createdAt };
      const id = partitionIdIn(committed, place) as string;
      const { start } = committed.packs.of(place);
      return {
        number,
        createdAt,
        id,
        settings: committed.settingsOf(number),
        start,
        firstHeld: this.partition(place).first,
      };
    });
  }

  cut(defaultName: string, timeMs: number): Cut {
    return cutOf(this.#parts.content, defaultName, timeMs);
  }

  judge(stamp: ProducerStamp, count: number, crc: number, number = 0): ProducerVerdict {
    const { producers, topics } = this.#parts.content.tables;
    return producers.judge(stamp, count, crc, topics.placeOf(number));
  }

  snapshotAt(offset: LogOffset): Promise<Buffer> {
    const { content, writer } = this.#parts;
    return writer.turn(async () => {
      if (offset < content.first) throw offsetGone(content.first);
      if (offset > content.end)
        throw new LoggerError('offset-out-of-range', `the log ends at ${content.end}`);
      const tables = await tablesAt(this.#parts, offset);
      tables.topics.awaitPacksOf(content.tables.topics, offset);
      return tables.snapshot(offset)();
    });
  }

  noteCommit(commit: LogOffset): void {
    this.#parts.writer.noteCommit(commit);
    this.#parts.content.tables.topics.advance(commit);
  }

  /**
   * Stores the recovery mark and the commit offset if they have changed, and updates the checkpoint. Call it about once
   * a second, because the log has no clock. The more recent the mark, the shorter the tail that is in doubt after a
   * power failure. Rejects with `disk-full` if there is no space for the checkpoint; the mark still has its epoch
   * entry.
   */
  saveMark(): Promise<void> {
    return this.#parts.writer.turn(async () => {
      await this.#parts.writer.saveMark();
      await settleEpochs(this.#parts);
    });
  }

  retain(policy: RetentionPolicy): Promise<LogOffset> {
    return retain(this.#parts, policy, this.full);
  }

  deleteBelow(first: LogOffset): Promise<void> {
    return deleteBelow(this.#parts, first);
  }

  close(): Promise<void> {
    this.#closed ??= this.#close();
    return this.#closed;
  }

  /**
   * Other programs that read the files then find a complete checkpoint. On a full disk the missing epoch entry remains
   * in the mark.
   */
  async #settleEpochs(): Promise<void> {
    try {
      await this.#parts.writer.turn(() => settleEpochs(this.#parts));
    } catch (error) {
      if (!(error instanceof LoggerError && error.code === 'disk-full')) throw error;
    }
  }

  async #close(): Promise<void> {
    const { writer, reader, mark, lock, state, fatal } = this.#parts;
    try {
      await state.close();
      if (!fatal.error) await this.#settleEpochs();
      await writer.close(new LoggerError('shutting-down', 'the log is closed'));
    } finally {
      await reader.close();
      await mark.close();
      await lock.release();
    }
  }
}
