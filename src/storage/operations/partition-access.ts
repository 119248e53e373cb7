// One partition of a topic, as clients see it. All offsets here count its records alone.

import { countRecords, endOffsetOf, plainBatches, wholeBatches } from '../../common/batch/index.ts';
import type { AppendResult } from '../../common/contract/index.ts';
import { LoggerError } from '../../common/errors.ts';
import {
  type ActiveProducer,
  DEFAULT_TOPIC,
  erasedBelow,
  erasureIn,
  type LogOffset,
  localFirstOf,
  type Partition,
  type ProducerState,
  partitionIdIn,
  rewrittenBy,
  type SharedLog,
  type StoredPartition,
  type TopicOffset,
  type TopicSet,
  type TopicSettings,
} from '../log/index.ts';
import type { Appends } from './appends.ts';
import { caughtUp, reachedOrRuledOut } from './certainty.ts';
import { refuseIfAudit } from './ownership.ts';
import type { ReplicatedLog } from './replicated-log.ts';
import { TimeLookup } from './time-lookup.ts';
import type {
  AddressedBatch,
  OfferedBatch,
  PartitionLog,
  ReadResult,
  RecordSource,
  ServedTopic,
  TimedOffset,
  TopicOffsets,
} from './types.ts';
import type { TopicWaiters } from './waiters.ts';

/** Their labels make compact lines about this much larger. Merged lines beyond a reader's limit would be unpacked in vain. */
const LINE_GROWTH = 4;

export interface TopicParts {
  readonly log: SharedLog;
  readonly replicated: ReplicatedLog;
  readonly appends: Appends;
  readonly waiters: TopicWaiters;
  /** Called after each read with its number of records. */
  readonly onRead: (records: number) => void;
}

export class PartitionAccess implements PartitionLog {
  readonly #parts: TopicParts;
  readonly #owner: Pick<ServedTopic, 'name' | 'topicId' | 'settings'>;
  readonly #place: Partition;
  readonly #stored: StoredPartition;
  readonly index: number;
  readonly #timeLookup: TimeLookup = new TimeLookup(this, {
    createTimeSpan: () => this.#parts.log.tables.committed.createTimeSpanOf(this.#number),
    caughtUp: () => caughtUp(this.#parts),
  });

  constructor(
    parts: TopicParts,
    owner: Pick<ServedTopic, 'name' | 'topicId' | 'settings'>,
    partition: Partition,
  ) {
    this.#parts = parts;
    this.#owner = owner;
    this.#place = partition;
    this.#stored = parts.log.partition(partition);
    this.index = partition.index;
  }

  get name(): string {
    return this.#owner.name;
  }
  get topicId(): string {
    return this.#owner.topicId;
  }
  get settings(): TopicSettings {
    return this.#owner.settings;
  }

  #isIn(topics: TopicSet): boolean {
    const { number, topicId } = this.#place;
    return number === DEFAULT_TOPIC || topics.partitionOf(number)?.topicId === topicId;
  }

  get #isDeleted(): boolean {
    return !this.#isIn(this.#parts.log.tables.committed);
  }

  /** The log no longer tracks a topic whose deletion it holds, but a truncation may undo a deletion that is not committed. */
  #requireReadable(): void {
    this.#requireExisting();
    if (!this.#isIn(this.#parts.log.tables.atEnd))
      throw new LoggerError('not-ready', `the deletion of topic ${this.name} is not committed yet`);
  }

  /** Call it again after the last wait of a request: the tables show a deleted partition as empty and without gaps. */
  #requireExisting(): void {
    if (this.#isDeleted) throw new LoggerError('unknown-topic', `topic ${this.name} was deleted`);
  }

  get #number(): number {
    this.#requireExisting();
    return this.#place.number;
  }

  /** A new leader or a follower may hold the next partition with this number before it knows that the deletion is committed. */
  #requireNotReplaced(): void {
    const { atEnd } = this.#parts.log.tables;
    const number = this.#number;
    if (this.#isIn(atEnd) || !atEnd.isOpen(number)) return;
    // Not unknown-topic, after which clients give up: the next topic may have the same name.
    throw new LoggerError('not-ready', `topic ${this.name} is being deleted`);
  }

  /** All 0 if the topic was deleted. */
  get offsets(): TopicOffsets {
    if (this.#isDeleted) return { first: 0, commit: 0, end: 0 };
    const { log } = this.#parts;
    const { number } = this.#place;
    const commit = log.tables.commitOf(number);
    const end = this.#isIn(log.tables.atEnd) ? log.tables.endOf(number) : commit;
    return { first: this.#stored.first, commit, end };
  }

  isBeyondEnd(offset: TopicOffset): boolean {
    return this.#isIn(this.#parts.log.tables.atEnd) && offset > this.offsets.end;
  }

  get origin(): TopicOffset {
    return this.#stored.committed.firstOffset ?? 0;
  }

  get erasedBelow(): TopicOffset {
    const { committed } = this.#parts.log.tables;
    return erasedBelow(erasureIn(committed), partitionIdIn(committed, this.#place));
  }

  get keysErasedBy(): number {
    const { committed } = this.#parts.log.tables;
    return rewrittenBy(erasureIn(committed), partitionIdIn(committed, this.#place));
  }

  get gapsBelow(): TopicOffset {
    return this.#stored.committed.gapsBelow;
  }

  get lastLogMs(): number {
    return this.#parts.log.tables.committed.lastLogMsOf(this.#place.number);
  }

  get localFirst(): TopicOffset {
    return Math.max(this.offsets.first, localFirstOf(this.#stored.committed));
  }

  sourceOf(offset: TopicOffset): RecordSource {
    if (offset < this.localFirst && offset >= this.offsets.first) return 'bucket';
    return this.recentBytes(offset, 1) === null ? 'volume' : 'memory';
  }

  recentBytes(offset: TopicOffset, maxBytes: number): number | null {
    const { first, commit } = this.offsets;
    if (offset < first || offset >= commit || !this.#isIn(this.#parts.log.tables.atEnd)) return null;
    return this.#stored.recentBytes(offset, { maxBytes, below: this.#parts.replicated.commit });
  }

  async storedBytes(): Promise<number> {
    this.#requireReadable();
    const sizeBytes = await this.#stored.bytesFrom(0);
    this.#requireReadable();
    return sizeBytes;
  }

  async deleteBelow(offset: TopicOffset): Promise<TopicOffset> {
    const { replicated, appends } = this.#parts;
    refuseIfAudit(this);
    // A new leader may not know the commit yet, and a replaced one never will.
    if (offset > this.offsets.commit) await replicated.confirmLeadership();
    await this.requireReached(offset);
    // Even if the records are gone here: another logger may still have them.
    if (offset > this.#stored.committed.start)
      await appends.command({ startAt: { number: this.#number, createdAt: this.#place.createdAt, offset } });
    this.#requireExisting();
    return this.offsets.first;
  }

  appendBatch(batch: OfferedBatch): Promise<AppendResult> {
    refuseIfAudit(this);
    this.#requireNotReplaced();
    return this.#parts.appends.appendBatch(batch, this.#place.number, this.settings);
  }

  address(batch: OfferedBatch): AddressedBatch {
    refuseIfAudit(this);
    this.#requireNotReplaced();
    return { batch, number: this.#place.number, settings: this.settings };
  }

  requireCurrentCommit(): void {
    this.#requireExisting();
    if (!this.#parts.replicated.commitHasBeenCurrent)
      throw new LoggerError('not-ready', 'this logger has not caught up with a leader since it started');
  }

  async requireReached(offset: TopicOffset): Promise<void> {
    const isReached = (): boolean => offset <= this.offsets.commit;
    if (!isReached()) await reachedOrRuledOut(this.#parts, () => isReached() || this.#isDeleted);
    this.#requireExisting();
    if (isReached()) return;
    const { first, commit } = this.offsets;
    // The leader may have committed what a follower holds, and its message is late.
    if (!this.isBeyondEnd(offset) && this.#parts.replicated.role.kind !== 'leader')
      throw new LoggerError('not-ready', `this logger knows of commits up to offset ${commit} only`);
    throw new LoggerError('offset-out-of-range', `the log is committed up to offset ${commit}`, {
      extra: { first, commit },
    });
  }

  async read(offset: TopicOffset, limits: { maxRecords: number; maxBytes: number }): Promise<ReadResult> {
    if (offset > this.offsets.commit) await this.requireReached(offset);
    this.#requireExisting();
    const { first, commit } = this.offsets;
    if (offset < first)
      throw new LoggerError('offset-gone', `the log begins at offset ${first}`, { extra: { first, commit } });
    const stored = await this.readBatches(offset, limits.maxBytes);
    const batches = await wholeBatches(await plainBatches(stored, limits.maxBytes), offset, limits.maxBytes);
    this.#requireExisting();
    if (offset < this.gapsBelow) {
      const { count, next } = countRecords(batches, offset, limits.maxRecords);
      this.#parts.onRead(count);
      // The read may have continued behind a gap with records that were committed meanwhile.
      return { batches, commit: Math.max(commit, next), next };
    }
    const last = batches.at(-1);
    const next =
      last === undefined ? offset : Math.min(endOffsetOf(last), commit, offset + limits.maxRecords);
    this.#parts.onRead(next - offset);
    return { batches, commit, next };
  }

  async readBatches(offset: TopicOffset, maxBytes: number, keepsColumns = false): Promise<readonly Buffer[]> {
    this.#requireExisting();
    const { replicated } = this.#parts;
    if (offset >= this.offsets.commit) return [];
    this.#requireReadable();
    const isMergedLines = this.settings.otlpFormat === 'line' && offset < this.#stored.committed.packedBelow;
    const readBytes = isMergedLines && !keepsColumns ? Math.ceil(maxBytes / LINE_GROWTH) : maxBytes;
    return await this.#stored.read(offset, { maxBytes: readBytes, below: replicated.commit, keepsColumns });
  }

  async endOfEpoch(epoch: number): Promise<{ readonly epoch: number; readonly end: TopicOffset } | null> {
    this.#requireReadable();
    const { epochs } = this.#parts.log;
    const next = epochs.find((entry) => entry.epoch > epoch);
    const last = epochs.findLast((entry) => entry.epoch <= epoch);
    if (next !== undefined) return { epoch: last?.epoch ?? epoch, end: await this.endAt(next.start) };
    return last?.epoch === epoch ? { epoch, end: this.offsets.end } : null;
  }

  async offsetAt(timestampMs: number): Promise<TopicOffset> {
    const find = async (): Promise<TopicOffset> => {
      const found = await this.#stored.offsetAtTime(timestampMs);
      this.#requireReadable();
      return found;
    };
    const offset = await find();
    if (offset < this.offsets.commit) return offset;
    await caughtUp(this.#parts);
    return Math.min(await find(), this.offsets.commit);
  }

  async firstAtOrAfter(timestampMs: number): Promise<TimedOffset | null> {
    const found = await this.#timeLookup.firstAtOrAfter(timestampMs);
    this.#requireExisting();
    return found;
  }

  async latestByTime(): Promise<TimedOffset | null> {
    const found = await this.#timeLookup.latest();
    this.#requireExisting();
    return found;
  }

  async endAt(logOffset: LogOffset): Promise<TopicOffset> {
    const offset = await this.#stored.offsetAt(logOffset);
    this.#requireReadable();
    return Math.max(offset, this.origin);
  }

  waitForCommit(offset: TopicOffset, signal: AbortSignal): Promise<boolean> {
    return this.#parts.waiters.wait(this.#number, offset, signal);
  }

  watchCommit(offset: TopicOffset, wake: () => void): () => void {
    if (!this.#isDeleted) return this.#parts.waiters.watch(this.#place.number, offset, wake);
    wake();
    return () => {};
  }

  producer(id: bigint): ProducerState | null {
    this.#requireNotReplaced();
    return this.#stored.producer(id);
  }

  producers(): Iterable<ActiveProducer> {
    this.#requireNotReplaced();
    return this.#stored.producers();
  }
}
