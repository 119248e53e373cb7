// The table of topics (topic-table.ts) twice: as of the end of the log, and as of its commit offset.
import { type BatchHeader, hasCreateTime } from '../../../common/batch/index.ts';
import { DEFAULT_TOPIC, INTERNAL_TOPIC } from '../format/commands.ts';
import type { LogOffset, LogTables, PartitionPlace, TopicOffset } from '../types.ts';
import { type Change, commandsIn, DEFAULT_PLACE, TopicTable } from './topic-table.ts';

/**
 * The topics as of the end of the log, and how far each is committed. The changes in between are kept, so a truncation
 * needs no other source.
 */
export class Topics implements LogTables {
  #atEnd: TopicTable;
  #committed: TopicTable;
  /** Changes above the commit offset, oldest first. */
  #pending: Change[] = [];
  #end: number;
  #commit: number;
  /** Those that were committed here, without the default topic's. */
  #otherRecords = 0;
  onCommit: (numbers: ReadonlySet<number>) => void = () => {};

  /**
   * `table` is that of log offset `offset`. The batches from there on follow. Only a plain table may be ahead of the commit
   * offset.
   */
  constructor(table = new TopicTable(), offset = 0, commit = offset) {
    this.#atEnd = table;
    this.#committed = table.copy();
    this.#end = offset;
    this.#commit = commit;
  }

  /** The log was reset. */
  restart(table: TopicTable, offset: number): void {
    const former = this.#committed.partitions();
    this.#atEnd = table;
    this.#committed = table.copy();
    this.#pending = [];
    this.#end = offset;
    this.#commit = offset;
    this.onCommit(
      new Set([
        DEFAULT_TOPIC,
        INTERNAL_TOPIC,
        ...[...former, ...table.partitions()].map(({ number }) => number),
      ]),
    );
  }

  /** True if the log has only ever held the default topic. Its offsets are then those of the log. */
  get isPlain(): boolean {
    return this.#atEnd.isPlain;
  }
  /** The table as of the end of the log. */
  get atEnd(): TopicTable {
    return this.#atEnd;
  }

  get guardsDeletion(): boolean {
    return this.#atEnd.packs.guardsDeletion || this.#committed.packs.guardsDeletion;
  }

  /** Prepares the tables as of `first` for the snapshot of a reset, which the log with the tables `sender` sends. */
  awaitPacksOf(sender: Topics, first: LogOffset): void {
    this.#atEnd.packs.awaitPacksOf(sender.#committed.packs, first);
  }

  get committed(): TopicTable {
    return this.#committed;
  }

  /** The partition that has this number as of the end of the log. */
  placeOf(number: number): PartitionPlace {
    if (number === DEFAULT_TOPIC) return DEFAULT_PLACE;
    return this.#atEnd.partitionOf(number) ?? { number, createdAt: DEFAULT_PLACE.createdAt };
  }

  freeNumbers(count: number): number[] | null {
    // A number's new partition replaces the runs of the former one (topic-runs.ts), so no truncation may bring that one back.
    return this.#atEnd.numbersFreeBelow(this.#commit, count);
  }

  commitOf(number: number): TopicOffset {
    return this.#committed.endOf(number, this.#commit);
  }

  get recordCount(): number {
    return this.commitOf(DEFAULT_TOPIC) + this.#otherRecords;
  }

  endOf(number: number): TopicOffset {
    return this.#atEnd.endOf(number, this.#end);
  }

  /** Adds a batch at the end. Returns the topic offset of its first record. */
  append({ topic, baseOffset, count, maxTimestampMs }: BatchHeader, bytes: Buffer): TopicOffset {
    const offset = this.#atEnd.endOf(topic, baseOffset);
    this.#end = baseOffset + count;
    const isTimed = hasCreateTime(bytes);
    if (topic === DEFAULT_TOPIC && !isTimed) return offset;
    const commands = topic === INTERNAL_TOPIC ? commandsIn(bytes) : [];
    const change = {
      topic,
      base: baseOffset,
      end: this.#end,
      timestampMs: maxTimestampMs,
      commands,
      hasCreateTime: isTimed,
    };
    this.#atEnd.apply(change);
    this.#pending.push(change);
    return offset;
  }

  /** The log is committed up to `commit`, but at most to its end. */
  advance(commit: LogOffset): void {
    this.#commit = Math.max(this.#commit, Math.min(commit, this.#end));
    const [next] = this.#pending;
    if (next === undefined || next.end > this.#commit) return;
    const open = this.#pending.findIndex(({ end }) => end > this.#commit);
    const due = this.#pending.splice(0, open < 0 ? this.#pending.length : open);
    const changed = new Set<number>();
    for (const change of due) {
      this.#committed.apply(change);
      // The commit of the default topic follows from that of the log.
      if (change.topic === DEFAULT_TOPIC) continue;
      changed.add(change.topic);
      if (change.topic !== INTERNAL_TOPIC) this.#otherRecords += change.end - change.base;
    }
    this.onCommit(changed);
  }

  /** Removes the batches from `end` on, which are above the commit offset. */
  truncate(end: LogOffset): void {
    this.#end = end;
    if (this.#pending.length === 0) return;
    this.#pending = this.#pending.filter((change) => change.end <= end);
    this.#atEnd = this.#committed.copy();
    for (const change of this.#pending) this.#atEnd.apply(change);
  }
}
