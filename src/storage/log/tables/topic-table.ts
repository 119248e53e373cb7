// The topics that share the log. A batch names its partition by a number in its header, and the rest of the log knows
// only these numbers. Topics are created, changed and deleted by commands, which are batches of the internal topic, so all
// of this is a function of the batches in their order: the same on every replica, and restored by a truncation.
//
// Clients see topic offsets, which count the records of one partition. The default topic is number 0. Its offset is the log
// offset minus the records of all others, so a log without other topics needs no state here at all.
//
// The state of consumer groups (src/storage/groups/table.ts) also comes from commands, so it is kept and saved with the topics.

import { TOPIC_NUMBERS } from '../../../common/batch/batch.ts';
import {
  badField,
  type Check,
  flag,
  listOf,
  nullable,
  object,
  optional,
  text,
  whole,
} from '../../../common/lib/shapes.ts';
import { atOnce, eachInSteps, mapLazily, type Steps } from '../../../common/lib/turns.ts';
import { GroupTable } from '../../groups/index.ts';
import { UnknownFormatError } from '../failures.ts';
import {
  BUCKET_SHAPES,
  type BucketState,
  type OffsetSpan,
  type PlacedBucketState,
} from '../format/bucket-state.ts';
import {
  type Command,
  DEFAULT_TOPIC,
  INTERNAL_TOPIC,
  PARTITIONS_MAX,
  parseCommands,
  TOPIC_PARTITIONS_MAX,
} from '../format/commands.ts';
import { FORMAT, FORMAT_MIN } from '../format/levels.ts';
import { PACK_SHAPES } from '../format/pack-commands.ts';
import { NO_SETTINGS, type TopicSettings } from '../format/topic-settings.ts';
import type {
  DeletedTopic,
  LogOffset,
  Partition,
  PartitionPlace,
  TablesAt,
  Topic,
  TopicOffset,
} from '../types.ts';
import { moveOffsets, type Renamed, underNewName } from './default-name.ts';
import { DELETED_TOPICS, withDeleted } from './deleted-topics.ts';
import { PackTable } from './pack-table.ts';
import {
  configured,
  placesOf,
  restoredSettings,
  type SavedTopic,
  savedSettings,
  savedTopic,
  topicOf,
  withPartitions,
} from './topic.ts';

/** It has existed since before the first record. */
export const DEFAULT_PLACE: PartitionPlace = { number: DEFAULT_TOPIC, createdAt: -1 };

/** One batch, as far as it matters here. */
export interface Change {
  readonly topic: number;
  /** Log offsets: of the first record, and after the last one. */
  readonly base: number;
  readonly end: number;
  readonly timestampMs: number;
  readonly commands: readonly Command[];
  /** Whether its records have their producer's timestamps. */
  readonly hasCreateTime?: boolean;
}

const NUMBERS = listOf(whole, TOPIC_PARTITIONS_MAX);
const isPair: Check = (pair) =>
  Array.isArray(pair) && text(pair[0]) && (pair[1] === null || typeof pair[1] === 'string');
const PAIRS = listOf(isPair, 1000);
const SHAPE = {
  format: optional(whole),
  create: optional(
    object({
      name: text,
      number: optional(whole),
      id: text,
      numbers: optional(NUMBERS),
      settings: optional(PAIRS),
      createTime: optional(flag),
    }),
  ),
  addPartitions: optional(object({ id: text, from: whole, numbers: NUMBERS })),
  configure: optional(object({ id: nullable(text), settings: PAIRS, replace: flag })),
  delete: optional(text),
  keepsOffsets: optional(flag),
  renameDefault: optional(object({ from: text, to: text })),
  ...PACK_SHAPES,
  ...BUCKET_SHAPES,
};

/** A known command with an impossible value does nothing, on every replica and in every version. */
export const commandsIn = (batch: Buffer): Command[] =>
  parseCommands(batch).filter((command) => badField(command, SHAPE) === null);

/** Counted for all tables together, since one may replace another. */
let revisions = 0;

/** The topics as of one offset of the log. */
export class TopicTable implements TablesAt {
  /** The existing partitions by number, without the default topic's. */
  readonly #partitions = new Map<number, Partition>();
  /** Their topics by name and by id. Only `#put` and `#remove` change the three. */
  readonly #byName = new Map<string, Topic>();
  readonly #byId = new Map<string, Topic>();
  #list: readonly Topic[] | null = null;
  #revision = 0;
  /** The next topic offset of each partition, by number. `#put` enlarges it. */
  #ends = new Float64Array(INTERNAL_TOPIC);
  /** The log time of each partition's last batch, by number. */
  #lastMs = new Map<number, number>();
  /** See `createTimeSpanOf`. A snapshot has only a flag for each topic, so these spans can differ between replicas. */
  #createTimeSpans = new Map<number, OffsetSpan>();
  /** Deleted partitions whose batches may still be in the log: number and log offset of the deletion. */
  readonly #deleted = new Map<number, number>();
  #deletedTopics: readonly DeletedTopic[] = [];
  /** Records that do not belong to the default topic, deleted ones included. */
  #others = 0;
  /** Where generated partitions begin: the highest end of those that were deleted with `keepsOffsets`. */
  #firstOffset: TopicOffset = 0;
  #groups = new GroupTable();
  /** The highest level that a command has announced, or the one that any command implies. */
  #announced: number = FORMAT.topics;
  #renamed: Renamed | null = null;
  #defaultSettings = NO_SETTINGS;
  #packs = new PackTable();

  /** The format level that this table needs. */
  get format(): number {
    if (this.#packs.guardsDeletion) return Math.max(this.#announced, FORMAT.packs);
    return this.isPlain ? FORMAT.plain : this.#announced;
  }

  /** The level that decides what a batch does. Unlike `format`, it is no higher on a replica that awaits packs. */
  get announced(): number {
    return this.#announced;
  }

  /** Null until a command has renamed the default topic. */
  get defaultName(): string | null {
    return this.#renamed?.to ?? null;
  }

  /** The consumer groups, which no topic is needed for. */
  get groups(): GroupTable {
    return this.#groups;
  }

  get deletedTopics(): readonly DeletedTopic[] {
    return this.#deletedTopics;
  }

  get packs(): PackTable {
    return this.#packs;
  }

  get bucket(): PlacedBucketState | null {
    return this.#packs.bucket;
  }

  /** True if all records up to here belong to the default topic, and no packs are awaited. */
  get isPlain(): boolean {
    return this.#others === 0 && !this.#packs.isIncomplete;
  }

  /** True if the log has only ever held the default topic, and perhaps the one command that raised its level. */
  get hasOnlyDefaultTopic(): boolean {
    const raises = this.#announced >= FORMAT_MIN ? 1 : 0;
    return this.#others <= raises && !this.#packs.guardsDeletion;
  }

  copy(): TopicTable {
    const copy = new TopicTable();
    copy.#ends = this.#ends.slice();
    for (const topic of this.#byId.values()) copy.#put(topic);
    for (const [number, offset] of this.#deleted) copy.#deleted.set(number, offset);
    copy.#deletedTopics = this.#deletedTopics;
    copy.#lastMs = new Map(this.#lastMs);
    copy.#createTimeSpans = new Map(this.#createTimeSpans);
    copy.#others = this.#others;
    copy.#firstOffset = this.#firstOffset;
    copy.#announced = this.#announced;
    copy.#renamed = this.#renamed;
    copy.#defaultSettings = this.#defaultSettings;
    copy.#packs = this.#packs.copy();
    copy.#groups = this.#groups.copy();
    return copy;
  }

  #put(topic: Topic): void {
    for (const partition of topic.partitions) {
      this.#partitions.set(partition.number, partition);
      if (partition.number < this.#ends.length) continue;
      const ends = new Float64Array(2 * partition.number);
      ends.set(this.#ends);
      this.#ends = ends;
    }
    this.#byName.set(topic.name, topic);
    this.#byId.set(topic.id, topic);
    this.#changed();
  }

  #remove({ partitions, name, id }: Topic): void {
    for (const { number } of partitions) this.#partitions.delete(number);
    this.#byName.delete(name);
    this.#byId.delete(id);
    this.#changed();
  }

  #changed(): void {
    this.#list = null;
    this.#revision = ++revisions;
  }

  get revision(): number {
    return this.#revision;
  }

  list(): readonly Topic[] {
    this.#list ??= [...this.#byId.values()];
    return this.#list;
  }

  named(name: string): Topic | undefined {
    return this.#byName.get(name);
  }

  withId(id: string): Topic | undefined {
    return this.#byId.get(id);
  }

  numbered(number: number): Topic | undefined {
    const partition = this.#partitions.get(number);
    return partition && this.withId(partition.topicId);
  }

  partitionOf(number: number): Partition | undefined {
    return this.#partitions.get(number);
  }

  settingsOf(number: number): TopicSettings {
    return number === DEFAULT_TOPIC
      ? this.#defaultSettings
      : (this.numbered(number)?.settings ?? NO_SETTINGS);
  }

  /** The existing partitions, without the default topic's. */
  partitions(): Iterable<Partition> {
    return this.#partitions.values();
  }

  get partitionCount(): number {
    return this.#partitions.size;
  }

  places(): Iterable<PartitionPlace> {
    return [DEFAULT_PLACE, ...this.#partitions.values()];
  }

  /** Whether a batch may have this number. */
  isOpen(number: number): boolean {
    return number === DEFAULT_TOPIC || number === INTERNAL_TOPIC || this.#partitions.has(number);
  }

  /** The next topic offset. `logOffset` is the offset of this table. */
  endOf(number: number, logOffset: LogOffset): TopicOffset {
    return number === DEFAULT_TOPIC ? logOffset - this.#others : (this.#ends[number] ?? 0);
  }

  lastLogMsOf(number: number): number {
    return this.#lastMs.get(number) ?? (number !== DEFAULT_TOPIC && !this.#ends[number] ? 0 : Infinity);
  }

  createTimeSpanOf(number: number): OffsetSpan | null {
    return this.#createTimeSpans.get(number) ?? null;
  }

  /** `endOf` of every partition, by number. Null for a plain table. */
  ends(logOffset: number): Float64Array | null {
    if (this.isPlain) return null;
    const ends = this.#ends.slice(0, Math.max(DEFAULT_TOPIC, this.#ends.findLastIndex(Boolean)) + 1);
    ends[DEFAULT_TOPIC] = this.endOf(DEFAULT_TOPIC, logOffset);
    return ends;
  }

  /** The lowest numbers that no partition has had at `offset` or since. Null if there are fewer than `count`. */
  numbersFreeBelow(offset: LogOffset, count: number): number[] | null {
    const free: number[] = [];
    for (let number = DEFAULT_TOPIC + 1; number <= PARTITIONS_MAX + 1 && free.length < count; number += 1)
      if (!this.isOpen(number) && (this.#deleted.get(number) ?? -1) < offset) free.push(number);
    return free.length < count ? null : free;
  }

  apply({ topic, base, end, timestampMs, commands, hasCreateTime }: Change): void {
    if (hasCreateTime) {
      const from = this.endOf(topic, base);
      this.#noteCreateTimes(topic, { from, to: from + end - base });
    }
    if (topic === DEFAULT_TOPIC) return;
    this.#others += end - base;
    for (const command of commands) {
      this.#run(command, base);
      this.#packs.apply(command, { base, end }, this);
      if (command.renameDefault) this.#renameDefault(command.renameDefault, timestampMs);
      this.#groups.apply(underNewName(command, this.#renamed), timestampMs);
    }
    if (!this.#partitions.has(topic)) return;
    this.#ends[topic] = (this.#ends[topic] as number) + end - base;
    // Stored data: the snapshots of lower levels lack this time, and every replica must compute the same bytes.
    if (this.#announced >= FORMAT.pods) this.#lastMs.set(topic, timestampMs);
  }

  #noteCreateTimes(number: number, { from, to }: OffsetSpan): void {
    if (to <= from || !this.isOpen(number)) return;
    this.#createTimeSpans.set(number, { from: this.createTimeSpanOf(number)?.from ?? from, to });
  }

  /** Does nothing if another command took the new name first. If a topic has the old name, the offsets are its own. */
  #renameDefault({ from, to }: NonNullable<Command['renameDefault']>, timeMs: number): void {
    if (from === to || this.named(to) || (this.defaultName ?? from) !== from) return;
    const isTaken = this.named(from) !== undefined;
    this.#renamed = { from: isTaken ? null : from, to };
    if (!isTaken) moveOffsets(this.#groups, from, to, timeMs);
  }

  /** Ignores commands that are impossible. */
  #run(command: Command, offset: number): void {
    const { format = FORMAT.topics, create, addPartitions, configure, delete: id } = command;
    this.#announced = Math.max(this.#announced, format);
    if (create) this.#create(create, offset);
    if (addPartitions) this.#addPartitions(addPartitions, offset);
    if (configure) this.#configure(configure, offset);
    const gone = id === undefined ? undefined : this.withId(id);
    if (!gone) return;
    if (!command.keepsOffsets) this.#deletedTopics = withDeleted(this, gone, offset);
    this.#remove(gone);
    // Stored data: below this level, every deletion ends a budget. With thousands of topics, that costs too much.
    if (gone.settings.budgetBytes !== null || this.#announced < FORMAT.namespaces)
      this.#endBudget(gone, offset);
    for (const { number } of gone.partitions) {
      if (command.keepsOffsets) this.#firstOffset = Math.max(this.#firstOffset, this.#ends[number] as number);
      this.#close(number, offset);
    }
    this.#groups.deleteTopic(gone.name);
  }

  #create(create: NonNullable<Command['create']>, offset: number): void {
    const { name, id, number = DEFAULT_TOPIC, numbers = [number], settings = [], createTime } = create;
    const isPossible = this.#areFree(numbers) && !this.named(name) && name !== this.defaultName;
    if (!isPossible) return;
    const defaults = {
      ...NO_SETTINGS,
      defaultTimestampType: createTime ? 'CreateTime' : 'LogAppendTime',
    } as const;
    const topic = topicOf(name, id, this.#open(numbers, offset), configured(defaults, settings));
    this.#put(topic);
    this.#begin(topic.partitions, topic.settings);
    this.#packs.configure([], topic.settings, offset);
    if (this.#renamed?.from === name) this.#renamed = { ...this.#renamed, from: null };
    // The deletion of an earlier topic may have overtaken a commit. Its offset would make the group skip the new topic's records.
    this.#groups.deleteTopic(name);
  }

  #addPartitions({ id, from, numbers }: NonNullable<Command['addPartitions']>, offset: number): void {
    const topic = this.withId(id);
    if (topic?.partitions.length !== from || !this.#areFree(numbers)) return;
    const places = this.#open(numbers, offset);
    this.#put(withPartitions(topic, places));
    this.#begin(places, topic.settings);
  }

  /** To readers, the offsets below the first look expired. */
  #begin(places: readonly PartitionPlace[], { isGenerated }: TopicSettings): void {
    for (const place of isGenerated && this.#firstOffset > 0 ? places : []) {
      this.#ends[place.number] = this.#firstOffset;
      this.#lastMs.set(place.number, 0);
      this.#packs.begin(place, this.#firstOffset);
    }
  }

  #configure({ id, settings, replace }: NonNullable<Command['configure']>, offset: LogOffset): void {
    const topic = id === null ? null : this.withId(id);
    if (topic === undefined) return;
    const changed = configured(topic?.settings ?? this.#defaultSettings, settings, replace);
    if (topic === null) this.#defaultSettings = changed;
    else this.#put({ ...topic, settings: changed });
    this.#packs.configure(topic?.partitions ?? [DEFAULT_PLACE], changed, offset);
    if (topic !== null && changed.budgetBytes !== topic.settings.budgetBytes) this.#endBudget(topic, offset);
  }

  /** A start that was decided by a topic's former budget must not apply to the topics that share it. */
  #endBudget(topic: Topic, offset: LogOffset): void {
    for (const { partitions, settings } of this.list())
      if (settings.budgetTopic === topic.name) this.#packs.configure(partitions, settings, offset);
  }

  #areFree(numbers: readonly number[]): boolean {
    // Stored data: below this level, a command with a higher number did nothing.
    const below = this.#announced < FORMAT.namespaces ? INTERNAL_TOPIC : TOPIC_NUMBERS;
    const free = new Set(numbers.filter((number) => number < below && !this.isOpen(number)));
    return free.size > 0 && free.size === numbers.length;
  }

  /** New partitions get these numbers. */
  #open(numbers: readonly number[], offset: LogOffset): PartitionPlace[] {
    for (const number of numbers) this.#deleted.delete(number);
    return placesOf(numbers, offset);
  }

  /** The partition with this number is gone. */
  #close(number: number, offset: LogOffset): void {
    this.#ends[number] = 0;
    this.#lastMs.delete(number);
    this.#createTimeSpans.delete(number);
    this.#packs.forget(number);
    this.#deleted.set(number, offset);
  }

  /** See `restoredTables`. If the new cluster wants another name for the default topic, it renames it with the groups' offsets. */
  restoreFrom(bucket: BucketState, defaultName: string): void {
    this.#packs.restoreFrom(bucket, this);
    this.#renamed ??= { from: null, to: defaultName };
  }

  toJSON(): object {
    const saved = this.saved();
    return { ...saved, topics: [...saved.topics], packs: this.#packs.toJSON(), groups: this.#groups };
  }

  /** For snapshots: as `toJSON`, with iterators for the long lists. They give the table as it is at the call. */
  saved() {
    const ends = this.#ends.slice();
    const lastMs = new Map(this.#lastMs);
    const endOf = (number: number) => ({ end: ends[number] as number, lastMs: lastMs.get(number) });
    const timed = new Set(this.#createTimeSpans.keys());
    const topics = mapLazily(this.list(), (topic) => savedTopic(topic, endOf, timed));
    const defaultTopic =
      this.#defaultSettings === NO_SETTINGS
        ? undefined
        : savedSettings(this.#defaultSettings, timed.has(DEFAULT_TOPIC));
    const renamed = this.#renamed ?? undefined;
    return {
      others: this.#others,
      firstOffset: this.#firstOffset || undefined,
      topics,
      deleted: [
        ...this.#deleted,
        ...(this.#deletedTopics.length > 0 ? [[DELETED_TOPICS, this.#deletedTopics]] : []),
      ],
      renamed,
      defaultTopic,
      packs: this.#packs.saved(),
      announced: this.#announced < this.format ? this.#announced : undefined,
      groups: this.#groups.saved(),
    };
  }

  /** The table of a snapshot, whose CRC is correct. `offset` is the log offset of the snapshot. */
  static fromJSON(json: string, format: number = FORMAT.topics, offset: LogOffset = 0): TopicTable {
    return atOnce(TopicTable.restoring(json, format, offset));
  }

  /** As `fromJSON`, in steps. */
  static *restoring(json: string, format: number, offset: LogOffset): Steps<TopicTable> {
    const {
      others,
      firstOffset = 0,
      topics,
      deleted,
      renamed = null,
      defaultTopic,
      packs,
      announced = format,
      groups,
      ...rest
    } = JSON.parse(json);
    const [unknown] = Object.keys(rest);
    if (unknown !== undefined)
      throw new UnknownFormatError(`a snapshot has the unknown field ${JSON.stringify(unknown)}`);
    const table = new TopicTable();
    table.#announced = announced;
    table.#renamed = renamed;
    table.#others = others;
    table.#firstOffset = firstOffset;
    if (defaultTopic) table.#defaultSettings = restoredSettings(defaultTopic);
    if (defaultTopic?.hasHadCreateTime)
      table.#noteCreateTimes(DEFAULT_TOPIC, { from: 0, to: table.endOf(DEFAULT_TOPIC, offset) });
    yield* eachInSteps(topics as SavedTopic[], (saved) => {
      const partitions = [saved, ...(saved.more ?? [])];
      table.#put(topicOf(saved.name, saved.id, partitions, restoredSettings(saved)));
      for (const { number, end, lastMs } of partitions) {
        table.#ends[number] = end;
        if (lastMs !== undefined) table.#lastMs.set(number, lastMs);
        if (saved.hasHadCreateTime) table.#noteCreateTimes(number, { from: 0, to: end });
      }
    });
    for (const [key, value] of deleted) {
      if (key === DELETED_TOPICS) table.#deletedTopics = value;
      else table.#deleted.set(key, value);
    }
    table.#packs = PackTable.fromJSON(packs);
    table.#groups = GroupTable.fromJSON(groups);
    return table;
  }
}
