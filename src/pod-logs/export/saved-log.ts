// What the bucket knows about a log: its records, its topics' settings, the logs that it was restored from, and how a topic ended.

import { LoggerError } from '../../common/errors.ts';
import { overlaps } from '../../common/lib/spans.ts';
import { MemoryBudget } from '../../common/memory/memory-budget.ts';
import {
  type Backup,
  backupsIn,
  described,
  type Found,
  findBackup,
  folderOf,
  heirsOf,
  newestBackups,
  Objects,
  originsOf,
  partitionIn,
  Reader,
  readBackup,
  type SavedPartition,
  type Stores,
} from '../../storage/bucket/index.ts';
import {
  DEFAULT_TOPIC,
  type ErasedTopic,
  type Erasure,
  erasedTombstones,
  erasureIn,
  linesErasedBy,
  linesOf,
  type OffsetSpan,
  spansOf,
  type TopicSet,
  topicIdOf,
  topicsIn,
} from '../../storage/log/index.ts';
import { type Reading, readingOf, readingSettingsOf } from '../search/entries.ts';
import type { TableFile } from './files.ts';

/** The reader's cache gets a third, which holds the blocks that it fetches ahead. */
const BUDGET_BYTES = 24 * 1024 * 1024;

/** Of an earlier backup. */
interface Outline {
  readonly offset: number;
  /** Only for the partitions that have been deleted since. A run may outline hundreds of backups. */
  readonly hasRecords: ReadonlyMap<string, boolean>;
}

const lineageOf = ({ backup }: Found): string[] => [folderOf(backup.key), ...Object.keys(backup.sources)];

/** The logs at a URL that no restore has replaced. */
export async function currentLogs(stores: Stores, url: string, cluster?: string): Promise<Found[]> {
  const all = await newestBackups(stores, url);
  const backups = all.map(({ backup }) => backup);
  const logs = all.filter(({ backup }) => heirsOf(cluster ?? backup.cluster, backups).includes(backup));
  if (logs.length === 0)
    throw new LoggerError(
      'bucket-unavailable',
      `there is no backup${cluster ? ` of ${cluster}` : ''} in ${url}`,
    );
  for (const log of logs) {
    if (log.damage) throw log.damage;
    const related = logs.filter((other) =>
      lineageOf(other).some((folder) => lineageOf(log).includes(folder)),
    );
    if (related.length > 1) {
      const choices = related.map(described).join(', ');
      throw new LoggerError('bucket-unavailable', `these logs share records; name one of them: ${choices}`);
    }
  }
  return logs;
}

export class SavedLog {
  readonly backup: Backup;
  readonly folder: string;
  readonly erased: readonly ErasedTopic[];
  readonly #erasure: Erasure | undefined;
  readonly #stores: Stores;
  readonly #url: string;
  readonly #topics: TopicSet;
  readonly #origins: readonly Backup[];
  readonly #reader: Reader;
  /** Only of the partition that was asked for last. */
  #lines: { readonly id: string; readonly offsets: readonly number[] } | undefined;
  #history: readonly string[] | undefined;
  readonly #outlines = new Map<string, Outline>();

  static async open(stores: Stores, found: Found): Promise<SavedLog> {
    const tables = await new Objects(stores, found.url, found.backup).read(found.backup.tables);
    return new SavedLog(stores, found, topicsIn(tables), await originsOf(stores, found));
  }

  private constructor(stores: Stores, { url, backup }: Found, topics: TopicSet, origins: readonly Backup[]) {
    this.backup = backup;
    this.folder = folderOf(backup.key);
    this.#erasure = erasureIn(topics);
    this.erased = this.#erasure?.topics ?? [];
    this.#stores = stores;
    this.#url = url;
    this.#topics = topics;
    this.#origins = origins;
    this.#reader = new Reader(stores, undefined, new MemoryBudget(BUDGET_BYTES));
    this.#reader.remember(url, backup);
  }

  /** The first block of stored batches in a span. Empty if compaction has left none. */
  read({ id }: SavedPartition, span: OffsetSpan): Promise<Buffer> {
    return this.#reader.read({ url: this.#url, backup: this.backup.key }, id, span, Infinity);
  }

  /** The first offset with this log time or a later one. */
  async offsetAt({ id, start }: SavedPartition, timeMs: number): Promise<number> {
    const pointer = { url: this.#url, backup: this.backup.key };
    return Math.max(start, await this.#reader.startWithin(pointer, id, timeMs, Infinity));
  }

  readonly isAudit = (topic: string): boolean => this.#topics.named(topic)?.settings.isAudit === true;

  readingOf({ topic }: Pick<SavedPartition, 'topic'>): Reading {
    const settings = this.#topics.named(topic)?.settings ?? this.#topics.settingsOf(DEFAULT_TOPIC);
    return readingOf(readingSettingsOf(settings.given));
  }

  fileOf(
    { topic, partition, id }: SavedPartition,
    span: OffsetSpan,
    date: string,
    isMarker: boolean,
  ): TableFile {
    const { partitions, settings } = this.#topics.named(topic) ?? {};
    // Stored data: a leader of 0.5.0 ignored the recorded owner, and could delete any empty topic in a budget.
    const isGenerated = !!(settings?.isGenerated || settings?.budgetTopic);
    const kind = { createdAt: partitions?.[partition]?.createdAt ?? 0, isGenerated };
    return { topic, date, release: this.backup.cluster, log: this.folder, id, ...kind, ...span, isMarker };
  }

  /** Whether the file is from this log, or from one of the same release that it was restored from. */
  continues({ release, log }: TableFile): boolean {
    return (
      release === this.backup.cluster && (log === this.folder || Object.hasOwn(this.backup.sources, log))
    );
  }

  /** Whether a restore went back behind the end of this file. Its offsets may now belong to other records. */
  isUndone({ log, id, createdAt, to }: TableFile): boolean {
    const restores = this.#origins.findIndex(({ key }) => folderOf(key) === log) + 1;
    return this.#origins
      .slice(0, restores)
      .some((origin) => createdAt >= origin.offset || to > (partitionIn(origin, id)?.end ?? Infinity));
  }

  erasedSpans(id: string, erased = this.erased): OffsetSpan[] {
    return erased.flatMap((topic) => spansOf(topic)[id] ?? []);
  }

  /** The erased spans that overlap a file. The default topic's files may be in the folder of a former name. */
  erasedIn(file: TableFile, erased = this.erased): OffsetSpan[] {
    const { topic, id, createdAt } = file;
    const isWhole = ({ name, at, starts, deleted = [] }: ErasedTopic): boolean =>
      deleted.some((one) => one.id === topicIdOf(id)) ||
      (name === topic && createdAt < at && !(id in starts) && !partitionIn(this.backup, id));
    return erased.some(isWhole)
      ? [file]
      : this.erasedSpans(id, erased).filter((span) => overlaps(span, file));
  }

  erasedTombstones(id: string): ReturnType<typeof erasedTombstones> {
    return erasedTombstones(this.#erasure, id);
  }

  /** The erased lines of a partition, in ascending order. There are none while the bucket may have their text. */
  erasedLines(id: string): readonly number[] {
    if (this.linesErasedBy(id) === undefined) return [];
    if (this.#lines?.id !== id) this.#lines = { id, offsets: linesOf(this.erased, id) };
    return this.#lines.offsets;
  }

  linesErasedBy(id: string): number | undefined {
    return linesErasedBy(this.#erasure, id);
  }

  /** The last erasure that has overwritten any lines, or -1. */
  get lastLineErasure(): number {
    const ids = this.erased.flatMap(({ lines = {} }) => Object.keys(lines));
    return ids.reduce((last, id) => Math.max(last, this.linesErasedBy(id) ?? -1), -1);
  }

  /** With the newest backup of this log. */
  async renewed(): Promise<SavedLog> {
    const found = await findBackup(this.#stores, `${this.#url}/${this.folder}`);
    return found.backup.key === this.backup.key ? this : await SavedLog.open(this.#stores, found);
  }

  /**
   * Whether somebody has deleted the topic of a file. If the leader has, because a namespace's last records had expired, the table keeps
   * them. It also does if the bucket's history is too short to tell.
   */
  async isDeleted({ id, createdAt, isGenerated }: TableFile): Promise<boolean> {
    // A worker that started later may know a newer topic.
    if (partitionIn(this.backup, id) || createdAt >= this.backup.offset) return false;
    if (!isGenerated) return true;
    this.#history ??= await backupsIn(this.#stores(this.#url), this.folder);
    // A binary search for the last backup before the deletion.
    let hadRecords = false;
    for (let [low, high] = [0, this.#history.length]; low < high;) {
      const middle = Math.floor((low + high) / 2);
      const { offset, hasRecords } = await this.#outlineOf(this.#history[middle] as string);
      if (createdAt < offset && !hasRecords.has(id)) high = middle;
      else [low, hadRecords] = [middle + 1, hasRecords.get(id) ?? false];
    }
    return hadRecords;
  }

  async #outlineOf(key: string): Promise<Outline> {
    const known = this.#outlines.get(key);
    if (known) return known;
    const { offset, partitions } = await readBackup(this.#stores(this.#url), key);
    const deleted = partitions.filter(({ id }) => !partitionIn(this.backup, id));
    const outline = {
      offset,
      hasRecords: new Map(deleted.map(({ id, start, end }) => [id, start < end])),
    };
    this.#outlines.set(key, outline);
    return outline;
  }
}
