// One run of one worker. It compares the table's files with the newest backup, removes those that must go, and writes those that are
// missing. Each step is complete in itself, so a run may be killed at any time, and the next may have another number of workers.

import { LoggerError } from '../../common/errors.ts';
import { without } from '../../common/lib/spans.ts';
import { isDamage, partitionIn, type SavedPartition, type Stores } from '../../storage/bucket/index.ts';
import type { OffsetSpan as Span } from '../../storage/log/index.ts';
import { ParquetFile } from './columns.ts';
import { type EraseParts, eraseKeys, eraseLines, eraseSpans, offsetsIn } from './erasure.ts';
import { dateOf, duplicatesIn, fileAt, gapsIn, keyOf, owns, type TableFile, type Worker } from './files.ts';
import type { Place } from './folder.ts';
import { mergeDays } from './merge.ts';
import { Rows } from './rows.ts';
import { currentLogs, SavedLog } from './saved-log.ts';
import { type Ownership, ownershipOf } from './takeovers.ts';

const PROBLEMS_MAX = 10;
const ROUNDS_MAX = 5;

export interface ExportOptions extends Pick<EraseParts, 'looksAgain' | 'keysMax'> {
  readonly stores: Stores;
  readonly source: string;
  readonly cluster: string | undefined;
  readonly place: Place;
  /** Names, and prefixes with a star. The files of other topics are left alone. */
  readonly topics: readonly string[];
  readonly retentionMs: number;
  /** The run removes what was erased, and exports nothing. */
  readonly onlyErases?: boolean;
  readonly worker: Worker;
  readonly now: () => number;
  readonly note: (text: string) => void;
  /** With the records since the last call, and the completed fraction of a log. It may throw to end the run. */
  readonly onProgress: (records: number, part: number) => void;
}

export interface Exported {
  readonly release: string;
  readonly records: number;
  readonly files: number;
  readonly removed: number;
  readonly backupTime: string;
  readonly backupAgeMs: number;
  /** The first few reasons why records are not in the table. The rest of the work is done. */
  readonly problems: readonly string[];
}

/** Yields a result for each log at the source. */
export async function* exportTable(options: ExportOptions): AsyncGenerator<Exported, void, void> {
  const { stores, source, cluster } = options;
  for (const found of await currentLogs(stores, source, cluster)) {
    const log = await SavedLog.open(stores, found);
    yield await new Run(options, log, await ownershipOf(options.place, log.folder)).run();
  }
}

/** The Parquet files that `retentionMs` would make the workers remove. It changes nothing. */
export async function expiredFiles(options: ExportOptions): Promise<TableFile[]> {
  const { stores, source, cluster } = options;
  const files: TableFile[][] = [];
  for (const found of await currentLogs(stores, source, cluster)) {
    const log = await SavedLog.open(stores, found);
    files.push(await new Run(options, log, await ownershipOf(options.place, log.folder)).expired());
  }
  return files.flat();
}

export const matches = (pattern: string, topic: string): boolean =>
  pattern.endsWith('*') ? topic.startsWith(pattern.slice(0, -1)) : topic === pattern;

const nameOf = ({ topic, partition }: SavedPartition): string => `topic ${topic}, partition ${partition}`;

interface Gap extends Span {
  readonly partition: SavedPartition;
  /** The records expired before they were exported. */
  readonly isLost: boolean;
}

class Run {
  readonly #options: ExportOptions;
  #log: SavedLog;
  readonly #ownership: Ownership;
  /** Of the files that this log continues. */
  readonly #writers = new Set<string>();
  readonly #counts = { records: 0, files: 0, removed: 0 };
  readonly #problems = new Set<string>();
  readonly #writtenFolders = new Set<string>();
  readonly #offsets = { done: 0, all: 0 };

  constructor(options: ExportOptions, log: SavedLog, ownership: Ownership) {
    this.#options = options;
    this.#log = log;
    this.#ownership = ownership;
  }

  async run(): Promise<Exported> {
    const { successor } = this.#ownership;
    const { cluster, timeMs } = this.#log.backup;
    if (successor === undefined) await this.#export();
    else this.#problems.add(`${successor} has taken over the files of ${this.#log.folder}`);
    return {
      release: cluster,
      ...this.#counts,
      backupTime: new Date(timeMs).toISOString(),
      backupAgeMs: Math.max(0, this.#options.now() - timeMs),
      problems: [...this.#problems].slice(0, PROBLEMS_MAX),
    };
  }

  async expired(): Promise<TableFile[]> {
    const firstDate = this.#firstDate;
    const files: TableFile[] = [];
    for (const topic of await this.#topics())
      for (const file of await this.#filesIn(`topic=${topic}/`))
        if (file.date < firstDate && !file.isMarker && this.#ownership.owned.has(file.log)) files.push(file);
    return files;
  }

  async #export(): Promise<void> {
    await this.#erase();
    if (this.#options.onlyErases) return await this.#eraseLate();
    let gaps: Gap[] = [];
    for (let round = 1; ; round += 1) {
      gaps = await this.#plan();
      if (round === 1 && !this.#mayWrite()) return;
      const missing = gaps.filter(({ isLost }) => !isLost);
      this.#offsets.all += missing.reduce((sum, { from, to }) => sum + to - from, 0);
      for (const gap of missing) await this.#fill(gap).catch((error) => this.#noteDamage(error));
      if (!(await this.#removeDuplicates())) break;
      if (round === ROUNDS_MAX)
        throw new LoggerError('bucket-unavailable', 'another export keeps writing the same records');
    }
    await this.#merge().catch((error) => this.#noteDamage(error));
    await this.#eraseLate().catch((error) => this.#noteDamage(error));
    // A loss is reported only once. It comes last, so that no other failure hides the report.
    for (const gap of gaps) if (gap.isLost) await this.#noteLoss(gap);
  }

  /** If lines were erased during this run, it may have written their text over a file that another run had cleaned. */
  async #eraseLate(): Promise<void> {
    for (let files = 0; files < this.#counts.files;) {
      ({ files } = this.#counts);
      const log = await this.#log.renewed();
      if (log.lastLineErasure <= this.#log.lastLineErasure) return;
      this.#log = log;
      await this.#erase(true);
    }
  }

  /** Rewrites the files that have erased records beside others. `#clean` removes those that have no others. */
  async #erase(looksAgain = this.#options.looksAgain): Promise<void> {
    const parts: EraseParts = {
      ...this.#options,
      looksAgain,
      log: this.#log,
      mayErase: (file) => this.#mayErase(file),
      remove: (file) => this.#remove(file),
      onWritten: (records) => {
        this.#counts.records += records;
        this.#counts.files += 1;
      },
    };
    for (const file of await this.#filesOfErased())
      await eraseSpans(parts, file).catch((error) => this.#noteDamage(error));
    for (const [id, files] of Map.groupBy(await this.#filesOfErased(), ({ id }) => id)) {
      await eraseKeys(parts, id, files).catch((error) => this.#noteDamage(error));
      await eraseLines(parts, id, files, (error) => this.#noteDamage(error));
    }
  }

  /** The files of the partitions that were ever erased. Those of the default topic may be in the folder of any former name. */
  async #filesOfErased(): Promise<TableFile[]> {
    const { erased, backup } = this.#log;
    if (erased.length === 0) return [];
    const ids = new Set(
      erased.flatMap(({ starts, spans, lines }) => Object.keys({ ...starts, ...spans, ...lines })),
    );
    const hasDefault = backup.partitions.some(({ id, isDefault }) => isDefault && ids.has(id));
    const found: TableFile[][] = [];
    for (const topic of await this.#topics()) {
      if (!hasDefault && !erased.some(({ name }) => name === topic)) continue;
      for (const [id, files] of await this.#clean(`topic=${topic}/`)) if (ids.has(id)) found.push(files);
    }
    return found.flat();
  }

  #mayErase({ log }: TableFile): boolean {
    const isOwned = this.#ownership.owned.has(log);
    if (!isOwned)
      this.#problems.add(`erasing from the files of ${log} needs an export with --take-over first`);
    return isOwned;
  }

  #merge(): Promise<void> {
    return mergeDays({
      ...this.#options,
      log: this.#log,
      files: () => this.#ownFiles(),
      write: (partition, span) => this.#write(partition, span),
      remove: (file) => this.#remove(file),
      noteDamage: (error) => this.#noteDamage(error),
    });
  }

  async #remove(file: TableFile): Promise<void> {
    await this.#options.place.remove(keyOf(file));
    this.#counts.removed += 1;
  }

  async *#ownFiles(): AsyncGenerator<[SavedPartition, TableFile[]]> {
    for (const topic of await this.#topics())
      for (const [id, files] of await this.#clean(`topic=${topic}/`)) {
        const partition = partitionIn(this.#log.backup, id);
        const isOwn = ({ log, from }: TableFile): boolean =>
          this.#ownership.owned.has(log) && owns(this.#options.worker, id, from);
        if (partition?.topic === topic) yield [partition, files.filter(isOwn)];
      }
  }

  /** A trial must not mix its records with the original's. */
  #mayWrite(): boolean {
    const { folder } = this.#log;
    const others = [...this.#writers].filter((writer) => !this.#ownership.owned.has(writer));
    if (others.length === 0) return true;
    const text = `${folder} was restored from ${others.join(' and ')}, whose files are in this table. If it replaces that log, run this command once with --take-over`;
    // Stored data: 0.5.0 exported a restored log without a takeover. A log that has such files goes on.
    const hasFiles = this.#writers.has(folder);
    if (hasFiles) this.#options.note(`${text}. Until then, none of those files is removed`);
    else this.#problems.add(`${text}. If it is only a test restore, export to another table`);
    return hasFiles;
  }

  /** One damaged object must not keep other records out of the table until they expire. */
  #noteDamage(error: unknown): void {
    if (!isDamage(error)) throw error;
    this.#problems.add(error.message);
  }

  get #firstDate(): string {
    return dateOf(Math.max(0, this.#options.now() - this.#options.retentionMs));
  }

  /** Those of the backup and those of the table. */
  async #topics(): Promise<string[]> {
    const { place, topics } = this.#options;
    const names = new Set(this.#log.backup.partitions.map(({ topic }) => topic));
    for await (const name of place.list(''))
      if (/^topic=.+\/$/.test(name)) names.add(name.slice('topic='.length, -1));
    for (const { name } of this.#log.erased) names.add(name);
    for (const name of topics)
      if (!name.endsWith('*') && !names.has(name)) this.#problems.add(`the backup has no topic ${name}`);
    // The table's readers need not be auditors, and a stranger's flood could make entries expire between two runs.
    for (const name of names) if (this.#log.isAudit(name) && !topics.includes(name)) names.delete(name);
    return [...names].filter((name) => topics.some((pattern) => matches(pattern, name)));
  }

  /** Cleans each topic's folder, and returns this worker's gaps. */
  async #plan(): Promise<Gap[]> {
    const topics = await this.#topics();
    const { partitions } = this.#log.backup;
    const byTopic = Map.groupBy(partitions, ({ topic }) => topic);
    const gaps: Gap[][] = [];
    const add = async (partition: SavedPartition, files: readonly TableFile[] = []): Promise<void> => {
      gaps.push((await this.#gapsOf(partition, files).catch((error) => this.#noteDamage(error))) ?? []);
    };
    // The default topic can be renamed, so its files may be in several folders.
    const renamable = partitions.find(({ isDefault, topic }) => isDefault && topics.includes(topic));
    const itsFiles: TableFile[][] = [];
    for (const topic of topics) {
      const files = await this.#clean(`topic=${topic}/`);
      itsFiles.push(files.get(renamable?.id ?? '') ?? []);
      for (const partition of byTopic.get(topic) ?? [])
        if (partition !== renamable) await add(partition, files.get(partition.id));
    }
    if (renamable) await add(renamable, itsFiles.flat());
    return gaps.flat();
  }

  /** Of two simultaneous runs, the later to finish sees the files of both. True if it removed some, which may leave a gap. */
  async #removeDuplicates(): Promise<boolean> {
    const { removed } = this.#counts;
    for (const folder of this.#writtenFolders) await this.#clean(folder);
    this.#writtenFolders.clear();
    return this.#counts.removed > removed;
  }

  /** The files that this log continues. */
  async #filesIn(folder: string): Promise<TableFile[]> {
    const files: TableFile[] = [];
    for await (const name of this.#options.place.list(folder, true)) {
      const file = fileAt(folder + name);
      if (file !== null && this.#log.continues(file)) files.push(file);
    }
    return files;
  }

  /** Returns the log's files that stay, by partition. */
  async #clean(folder: string): Promise<Map<string, TableFile[]>> {
    const [log, { worker }] = [this.#log, this.#options];
    const own = await this.#filesIn(folder);
    for (const file of own) this.#writers.add(file.log);
    const firstDate = this.#firstDate;
    const unwanted = new Set(own.filter(({ date }) => date < firstDate));
    for (const file of own)
      if (log.isUndone(file) || (await log.isDeleted(file).catch((error) => this.#noteDamage(error))))
        unwanted.add(file);
    for (const file of own)
      if (without(file, log.erasedIn(file)).length === 0 && this.#mayErase(file)) unwanted.add(file);
    const kept = (): Map<string, TableFile[]> =>
      Map.groupBy(
        own.filter((file) => !unwanted.has(file)),
        ({ id }) => id,
      );
    // Another run may be replacing a file with erased rows by its parts, which then are the only copy of its other rows.
    const stays = (file: TableFile): boolean => log.erasedIn(file).length === 0;
    for (const files of kept().values())
      for (const file of duplicatesIn(files.filter(stays))) unwanted.add(file);
    for (const file of unwanted) {
      if (!this.#ownership.owned.has(file.log) || !owns(worker, file.id, file.from)) continue;
      if (log.isUndone(file))
        this.#options.note(`removing ${keyOf(file)}: the log was restored to an earlier state`);
      await this.#remove(file);
    }
    return kept();
  }

  async #gapsOf(partition: SavedPartition, files: readonly TableFile[]): Promise<Gap[]> {
    const { id, start, end } = partition;
    const first = files.reduce(
      (least, { from, isMarker }) => (isMarker ? least : Math.min(least, from)),
      start,
    );
    const from = await this.#log.offsetAt(partition, Date.parse(this.#firstDate));
    // No error: a first export usually finds that old records have expired.
    if (start > 0 && files.every((file) => file.from > start) && from === start && start < end)
      this.#options.note(
        `${nameOf(partition)} begins at offset ${start}: earlier records were deleted from the bucket`,
      );
    const lost = gapsIn([...files, ...this.#log.erasedSpans(id)], { from: first, to: start });
    return [...lost, ...gapsIn(files, { from, to: end })]
      .filter((span) => owns(this.#options.worker, id, span.from))
      .map((span) => ({ ...span, partition, isLost: span.from < start }));
  }

  async #noteLoss({ partition, from, to }: Gap): Promise<void> {
    const problem = `offsets ${from} to ${to - 1} of ${nameOf(partition)} were deleted from the bucket before they were exported`;
    this.#problems.add(problem);
    // Before the marker, after which no run reports it again.
    this.#options.note(problem);
    await this.#mark(partition, { from, to });
  }

  async #fill({ partition, from, to }: Gap): Promise<void> {
    const offsets = this.#offsets;
    for (let next = from; next < to;) {
      const { end, records } = await this.#write(partition, { from: next, to });
      this.#counts.records += records;
      offsets.done += end - next;
      this.#options.onProgress(records, offsets.done / offsets.all);
      next = end;
    }
  }

  async #mark(partition: SavedPartition, span: Span): Promise<void> {
    const { place, now } = this.#options;
    await place.put(keyOf(this.#log.fileOf(partition, span, dateOf(now()), true)), Buffer.alloc(0));
  }

  /** Writes one file from the start of a span, and returns where it ends. */
  async #write(partition: SavedPartition, { from, to }: Span): Promise<{ end: number; records: number }> {
    const [log, { place }] = [this.#log, this.#options];
    using rows = new Rows(offsetsIn(log.erasedLines(partition.id), { from, to }));
    const span = { from, to: await rows.read(log, partition, { from, to }) };
    if (rows.count === 0) await this.#mark(partition, span);
    else {
      const file = new ParquetFile(log.backup.cluster, partition.partition);
      rows.writeTo(file);
      await place.put(keyOf(log.fileOf(partition, span, rows.date, false)), file.finish());
      this.#writtenFolders.add(`topic=${partition.topic}/date=${rows.date}/`);
      this.#counts.files += 1;
    }
    return { end: span.to, records: rows.count };
  }
}
