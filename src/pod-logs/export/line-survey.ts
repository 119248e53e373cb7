// Reads a table for an erasure of single lines: before it, for the lines that have left the log, and afterwards, for what is left.

import { LINE_ERASURE_LIMITS, type PartitionLines } from '../../common/contract/erasure.ts';
import { UNITS_MS } from '../../common/lib/duration.ts';
import { grouped } from '../../common/lib/text.ts';
import { findBackup, partitionIn, type SavedPartition, type Stores } from '../../storage/bucket/index.ts';
import { linesOf, topicIdOf } from '../../storage/log/index.ts';
import { AHEAD_MS_MAX, type Entry, paced, secondQueryOf, visibleFieldsOf } from '../search/entries.ts';
import { offsetsIn } from './erasure.ts';
import { surveyTable, type TableSurvey } from './erasure-survey.ts';
import { matches } from './export.ts';
import { fileAt, keyOf, type TableFile } from './files.ts';
import type { Place } from './folder.ts';
import { entryIn, timeMsOf, withStoredFields } from './row-entries.ts';
import { SavedLog } from './saved-log.ts';
import { StoredFile, type StoredRow } from './stored-file.ts';
import { ownershipOf } from './takeovers.ts';

interface Table {
  readonly stores: Stores;
  /** The URL of the log's folder. */
  readonly source: string;
  readonly place: Place;
  /** With the rows since the last call, and the completed fraction of the files. It may throw to end the work. */
  readonly onProgress: (rows: number, part: number) => void;
}

export interface LineSearch {
  readonly query: string;
  readonly sinceMs?: number | undefined;
  /** Not included. */
  readonly untilMs?: number | undefined;
  /** Names, and prefixes with a star. */
  readonly topics: readonly string[];
  /** If it is given, the line or one of its fields must pass it too. */
  readonly contains?: ((text: string) => boolean) | undefined;
}

/** A partition as the log has it now. */
export interface LivingPartition {
  readonly topic: string;
  readonly topicId: string;
  readonly first: number;
}

/** `saved` is the partition in the newest backup. Resolves with undefined if the topic was deleted. */
type Lookup = (id: string, saved: SavedPartition | undefined) => Promise<LivingPartition | undefined>;

/** Those of the log, and of the logs that it was restored from. */
async function filesOf(log: SavedLog, place: Place): Promise<TableFile[]> {
  const files: TableFile[] = [];
  for await (const name of place.list('', true)) {
    const file = fileAt(name);
    if (file === null || file.isMarker) continue;
    if (file.log === log.folder || Object.hasOwn(log.backup.sources, file.log)) files.push(file);
  }
  return files;
}

/** Opens the wanted files. If an export removes one meanwhile, its rows may be in a new one, so the table is listed again. */
async function* opened(
  { place, onProgress }: Table,
  log: SavedLog,
  isWanted: (file: TableFile) => boolean | Promise<boolean>,
): AsyncGenerator<{ file: TableFile; stored: StoredFile; advance: (rows: number) => void }> {
  const seen = new Set<string>();
  for (let isComplete = false; !isComplete;) {
    isComplete = true;
    const files: TableFile[] = [];
    for (const file of await filesOf(log, place))
      if (!seen.has(keyOf(file)) && (await isWanted(file))) files.push(file);
    for (const [at, file] of files.entries()) {
      seen.add(keyOf(file));
      const stored = await StoredFile.open(place, file);
      if (stored === null) isComplete = false;
      else yield { file, stored, advance: (rows) => onProgress(rows, at / files.length) };
    }
  }
}

function testOf({ query, contains }: LineSearch): (entry: Entry, row: StoredRow) => boolean {
  const compiled = secondQueryOf(query, '');
  return (entry, row) =>
    compiled.matches(entry) &&
    (contains === undefined ||
      contains(String(row.value ?? '')) ||
      contains(entry.message) ||
      visibleFieldsOf(entry).some(([, value]) => contains(value)));
}

function excessOf(lines: readonly PartitionLines[], count: number): string | null {
  const topics = new Set(lines.map(({ topicId }) => topicId)).size;
  const counts = { lines: count, topics, partitions: lines.length };
  const names = ['lines', 'topics', 'partitions'] as const;
  const name = names.find((one) => counts[one] > LINE_ERASURE_LIMITS[one]);
  return name ? `more than ${grouped(LINE_ERASURE_LIMITS[name])} ${name} match` : null;
}

/**
 * Finds the matches below the start of each partition. A search of the log decides about the others. Rejects with `bucket-damaged` if a
 * file cannot be read. If the survey has an obstacle, there are no lines.
 */
export async function findLines(
  table: Table,
  search: LineSearch,
  lookUp: Lookup,
): Promise<{ lines: PartitionLines[]; survey: TableSurvey }> {
  const { stores, source, place } = table;
  const { sinceMs = -Infinity, untilMs = Infinity, topics } = search;
  const survey = await surveyTable(table, null);
  const refusal = (obstacle: string) => ({ lines: [], survey: { ...survey, obstacle } });
  if (survey.obstacle !== null) return refusal(survey.obstacle);
  const log = await SavedLog.open(stores, await findBackup(stores, source));
  const { owned } = await ownershipOf(place, log.folder);
  const isMatch = testOf(search);
  const living = new Map<string, LivingPartition | undefined>();
  const endOf = (file: TableFile): number =>
    log.isUndone(file) ? Infinity : (living.get(file.id)?.first ?? Infinity);
  const needsTakeover = (file: TableFile): boolean => log.continues(file) && !owned.has(file.log);
  const isWanted = async (file: TableFile): Promise<boolean> => {
    const saved = partitionIn(log.backup, file.id);
    const name = saved?.topic ?? file.topic;
    if (!topics.some((one) => (log.isAudit(name) ? one === name : matches(one, name)))) return false;
    // A line may be stored long after its time, so only the start of the period rules out days.
    if (Date.parse(file.date) + UNITS_MS.d + AHEAD_MS_MAX < sinceMs) return false;
    if (!living.has(file.id)) living.set(file.id, await lookUp(file.id, saved));
    return file.from < endOf(file) || needsTakeover(file);
  };
  const found = new Map<string, PartitionLines & { readonly all: Set<number> }>();
  // An interrupted command may have erased lines in the log, where no search finds them now.
  const holders = await filesWithLines(table, log, new Map());
  let count = 0;
  for await (const { file, stored, advance } of opened(table, log, isWanted)) {
    if (needsTakeover(file))
      return refusal(`${place.url} has files of ${file.log}: export once with --take-over first`);
    const { id } = file;
    const [partition, end] = [living.get(id), endOf(file)];
    const reading = log.readingOf(partitionIn(log.backup, id) ?? file);
    const offsets = new Set<number>();
    for await (const rows of stored.rows()) {
      let next = 0;
      // A scan that is postponed continues with the same row.
      await paced(() => {
        for (; next < rows.length; next += 1) {
          const row = rows[next] as StoredRow;
          if (row.offset >= end || timeMsOf(row) < sinceMs || timeMsOf(row) >= untilMs) continue;
          const entry = entryIn(row, reading);
          if (isMatch(partition ? entry : withStoredFields(entry, row), row)) offsets.add(row.offset);
        }
      });
      advance(rows.length);
    }
    if (offsets.size === 0) continue;
    holders.push(file);
    // Its offsets belong to other lines now.
    if (log.isUndone(file)) {
      if (!log.continues(file)) continue;
      return refusal(
        `the log was restored to a state older than ${place.url}/${keyOf(file)}: export once first`,
      );
    }
    const { topic, topicId } = partition ?? { topic: file.topic, topicId: topicIdOf(id) };
    const index = Number(id.slice(id.lastIndexOf('-') + 1));
    const lines = found.getOrInsertComputed(id, () => ({
      topic,
      topicId,
      partition: index,
      offsets: [],
      all: new Set(),
    }));
    count -= lines.all.size;
    for (const offset of offsets) lines.all.add(offset);
    count += lines.all.size;
    const excess = excessOf([...found.values()], count);
    if (excess !== null) return refusal(`${excess} in ${place.url}: narrow the query or its time range`);
  }
  const own = holders.filter((file) => log.continues(file));
  const others = holders.filter((file) => !log.continues(file)).map((file) => inRelease(place, file));
  return {
    lines: Array.from(found.values(), ({ all, ...lines }) => ({
      ...lines,
      offsets: [...all].sort((one, other) => one - other),
    })),
    survey: {
      ...survey,
      partly: [...new Set(own.map(keyOf))],
      remaining: [...new Set([...survey.remaining, ...others])],
    },
  };
}

/** Offsets by the id of their partition. */
type Offsets = ReadonlyMap<string, readonly number[]>;

/** Returns a function that gives a file's offsets among these, and among those that the log lists as erased. */
function erasedOf(log: SavedLog, given: Offsets): (file: TableFile) => readonly number[] {
  const known = new Map<string, number[]>();
  return (file) => {
    const { id } = file;
    const all =
      known.get(id) ??
      [...(given.get(id) ?? []), ...linesOf(log.erased, id)].sort((one, other) => one - other);
    known.set(id, all);
    return log.isUndone(file) ? [] : offsetsIn(all, file);
  };
}

/** The topics in whose folders the rows of erased lines may be. */
export async function foldersOfLines({ stores, source, place }: Table, given: Offsets): Promise<string[]> {
  const log = await SavedLog.open(stores, await findBackup(stores, source));
  const erasedIn = erasedOf(log, given);
  const files = (await filesOf(log, place)).filter((file) => erasedIn(file).length > 0);
  return [...new Set(files.map(({ topic }) => topic))];
}

/** The files that have rows of erased lines. */
async function filesWithLines(table: Table, log: SavedLog, given: Offsets): Promise<TableFile[]> {
  const erasedIn = erasedOf(log, given);
  const files: TableFile[] = [];
  for await (const { file, stored, advance } of opened(table, log, (one) => erasedIn(one).length > 0)) {
    const [offsets, erased] = [await stored.offsets(), new Set(erasedIn(file))];
    advance(offsets.length);
    if (offsets.some((offset) => erased.has(offset))) files.push(file);
  }
  return files;
}

const inRelease = ({ url }: Place, { release }: TableFile): string =>
  `${url} has these records in files of the release ${release}`;

/** Reads the table back, and describes the copies that remain. */
export async function copiesOfLines(table: Table, given: Offsets): Promise<string[]> {
  const { stores, source, place } = table;
  const { obstacle, remaining } = await surveyTable(table, null);
  const copies = new Set([...(obstacle === null ? [] : [obstacle]), ...remaining]);
  const log = await SavedLog.open(stores, await findBackup(stores, source));
  const left: string[] = [];
  for (const file of await filesWithLines(table, log, given))
    if (log.continues(file)) left.push(keyOf(file));
    else copies.add(inRelease(place, file));
  const more =
    left.length > 1
      ? `, as ${left.length === 2 ? 'does 1 more file' : `do ${grouped(left.length - 1)} more files`}`
      : '';
  if (left.length > 0) copies.add(`${place.url}/${left[0]} still has erased lines${more}`);
  return [...copies];
}
