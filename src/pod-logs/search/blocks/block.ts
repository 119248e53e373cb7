// What the index knows of a range of offsets. It is one file, of which only the head stays in memory. A record's row is its offset
// counted from the block's first.
//
//   head | stamp | columns | sources | line sizes | trigrams | times | bounds | level | summary | contents | table of words
//                                                                    └──────── footer: one request ────────┘
//
//   section         holds                                 is read for                       is bounded by
//   head            the numbers of HEAD                   choosing blocks                   HEAD_BYTES
//   stamp           the parser's revision                 finding outdated blocks           17 bytes
//   columns         for each: pages, kept numbers, codes  terms on fields, groups           about 1/16 of a full block's records
//                   those of embedded fields and text pairs come last                       1/16 more
//   sources         their fields, and each row's source   namespaces, pods, labels          about 4 Mi characters, 2 bytes a row
//   line sizes      the bytes of each line                LogQL's bytes_over_time           2 bytes a row
//   trigrams        two sets, of the hidden words         substrings, expressions           37³ bits each
//   times           the steps between the rows' times     parts that a period's edge cuts   8 bytes a row
//   bounds          each part's lowest and highest time   periods, buckets                  24 bytes for each of PARTS
//   level           the level, and the rollback's marks   level:error, histograms           1 byte a row
//   summary         each stream's lines by slot of time   counts by source and level        4,096 streams, about 1 byte a row
//   contents        where the sections are, as JSON       all of the above but the head     the number of columns
//   table of words  the pages and parts of each word      words, ids                        1/8 of a full block's records
//
// Each consists of sections with a CRC (sections.ts). `BlockWriter.finish` writes them.

import { LEVELS } from '../../../common/contract/search.ts';
import { mayBeEmbedded } from '../fields/embedded.ts';
import { CRITICAL_FIELD, namesFor } from '../fields/entry.ts';
import { isSourceField, isSourceName } from '../fields/source.ts';
import { FNV_BASIS, hashStep, type Word, wordsOf } from '../words.ts';
import { BlockCache } from './block-cache.ts';
import { readPlanes } from './codes.ts';
import { Column, DictionaryPage } from './column.ts';
import {
  ADDED_REST,
  type ColumnLayout,
  MISSING,
  OVERFLOW,
  type PageLayout,
  ROLLBACK_REST,
  SOURCE_BASE,
  type SourcesLayout,
} from './layout.ts';
import { isOutdated, revisionAt } from './revision.ts';
import { CRC_BYTES, type Section, SectionReader, sealed } from './sections.ts';
import type { SummaryLayout } from './summary-layout.ts';
import { readTimes, type TimedPart, type TimesLayout } from './times.ts';
import { mapped } from './vectors.ts';
import { endOfBuckets, type Locations, locationsOf } from './word-table.ts';

/**
 * Names the directory. It must rise with any change of the encoding, of the words, times or sources; another change of the parser gets a
 * revision instead (revision.ts). A new version must go on reading the blocks of the last release, or all loggers would rebuild at once:
 * test/compat/index.test.ts checks that.
 */
export const INDEX_VERSION = 15;

/** Stands for a line of this size or more. */
export const LINE_BYTES_MAX = 0xffff;

/** In the names of archived blocks. It must rise if records get other times, or if HEAD changes. Until then, old blocks still bound a period. */
export const TIMES_VERSION = 2;

export const HEAD = [
  // The offsets [from, to). Those beyond the rows have no records.
  'from',
  'to',
  'rows',
  // Fewer than the rows if compaction had removed some.
  'records',
  // The lowest and highest time of the events.
  'minMs',
  'maxMs',
  // The log time of the first and the last record.
  'firstLogMs',
  'lastLogMs',
  // Of the records, and of their batches when they were indexed. These only guide how much is read at a time.
  'plainBytes',
  'storedBytes',
  'batchBytesMax',
  // The largest share that it has of any limit of a block. Blocks fit into one if their sum is at most 1.
  'fill',
  // 1 if no later block will take it in.
  'isFinal',
  'wordsAt',
  'wordsRange',
  'buckets',
  'groupBytes',
  // The footer ends with the contents, and has all that a histogram reads: the bounds of the parts, the level and the summary.
  'footerAt',
  'contentsAt',
  'contentsStoredBytes',
  'contentsPlainBytes',
] as const;

export type Head = Readonly<Record<(typeof HEAD)[number], number>>;

export interface Block extends Head {
  readonly path: string;
  /** Set for a block of the archive, whose file has only what was fetched. */
  readonly key?: string;
  readonly sizeBytes: number;
  /** Stored data: the file of an archived block may have a later revision (revision.ts), if an earlier version has uploaded it. */
  readonly revision: number;
}

/** The last section before the table of words, as JSON. */
export interface Contents {
  readonly columns: readonly ColumnLayout[];
  readonly sources: SourcesLayout;
  readonly lineBytes: readonly Section[];
  /** The first row of each part. */
  readonly parts: readonly number[];
  readonly times: TimesLayout;
  readonly summary: SummaryLayout | null;
  /** The characters of the fields with the role `time`. */
  readonly timeCharacters: string;
  readonly placeholderTrigrams: Section;
  readonly overflowTrigrams: Section;
  /** Stored data: missing if 0.7.0 has indexed some of its records: the table of words then lacks their anchors (anchors.ts). */
  readonly hasAnchors?: boolean;
  /** The members of JSON within messages, and text pairs. Stored data: missing before 0.9.0. */
  readonly embedded?: readonly ColumnLayout[];
  /** The levels for 0.12.0: see indexer/rollback.ts. In the file, this column is the last of `columns`, and ours is in `level`. */
  readonly rollbackLevel?: ColumnLayout | undefined;
}

/** The members of `Contents` and of its columns that have another key in the file. */
const STORED_KEYS = {
  hasPlaceholders: 'isMasked',
  hasOverflow: 'hasUnknown',
  placeholderTrigrams: 'maskedTrigrams',
  overflowTrigrams: 'unknownTrigrams',
} as const;

/** No field's name can pass for a key, since JSON escapes its quotes. A replacer would take several times as long. */
export function encodeContents({ rollbackLevel, ...contents }: Contents): Buffer {
  const { level = [], others = [] } = Object.groupBy(contents.columns, ({ role, name }) =>
    role === 'recognized' && name === 'level' ? 'level' : 'others',
  );
  let json = JSON.stringify(
    rollbackLevel ? { ...contents, columns: [...others, rollbackLevel], level } : contents,
  );
  for (const [member, stored] of Object.entries(STORED_KEYS))
    json = json.replaceAll(`"${member}":`, `"${stored}":`);
  return Buffer.from(json);
}

/** To replace the keys in the text would take half as long as to parse it. */
function decodeContents(bytes: Buffer): Contents {
  const contents = JSON.parse(bytes.toString());
  contents.placeholderTrigrams = contents[STORED_KEYS.placeholderTrigrams];
  contents.overflowTrigrams = contents[STORED_KEYS.overflowTrigrams];
  const { columns, sources } = contents;
  if (columns.at(-1)?.role === 'rest' && columns.at(-1).name === ROLLBACK_REST) columns.pop();
  // Stored data: see `rollbackLevel`.
  if (contents.level) [contents.rollbackLevel] = columns.splice(-1, 1, ...contents.level);
  for (const column of [...columns, ...sources.columns, ...sources.resource, ...(contents.embedded ?? [])]) {
    column.hasPlaceholders = column[STORED_KEYS.hasPlaceholders];
    column.hasOverflow = column[STORED_KEYS.hasOverflow];
  }
  return contents;
}

const NUMBER_BYTES = 8;
export const HEAD_BYTES = CRC_BYTES + NUMBER_BYTES * HEAD.length;

export function encodeHead(head: Head): Buffer {
  const bytes = Buffer.alloc(HEAD_BYTES - CRC_BYTES);
  for (const [at, name] of HEAD.entries()) bytes.writeDoubleLE(head[name], NUMBER_BYTES * at);
  return sealed(bytes, 0);
}

const headIn = (numbers: Buffer): Head =>
  Object.fromEntries(HEAD.map((name, at) => [name, numbers.readDoubleLE(NUMBER_BYTES * at)])) as Head;

/** Of a whole file. Null if its head is damaged, or gives another size. */
export function decodeHead(file: Buffer): Head | null {
  if (file.length < HEAD_BYTES) return null;
  const head = headIn(file.subarray(CRC_BYTES));
  const isIntact = encodeHead(head).equals(file.subarray(0, HEAD_BYTES));
  return isIntact && endOfBuckets(head) === file.length ? head : null;
}

/** Of a file, or of its start. */
export const revisionOf = (file: Buffer): number => revisionAt(file, HEAD_BYTES);

export const blockOf = (path: string, head: Head, revision: number): Block => ({
  ...head,
  path,
  revision,
  sizeBytes: endOfBuckets(head),
});

/** Throws DamagedBlock, also if the file is cut off. Other damage shows when its section is read. */
export function readBlock(path: string): Block {
  using file = new SectionReader(path);
  const bytes = file.read([0, HEAD_BYTES - CRC_BYTES, HEAD_BYTES - CRC_BYTES]);
  const head = headIn(bytes);
  const start = file.unchecked(0, Math.min(2 * HEAD_BYTES, endOfBuckets(head)));
  const block = blockOf(path, head, revisionOf(start));
  file.unchecked(block.sizeBytes - 1, 1);
  return block;
}

/** The table of words also has the names of text pairs, and of the fields that got no column. */
export function hashOfName(name: string): number {
  let hash = hashStep(FNV_BASIS, 0);
  for (let at = 0; at < name.length; at += 1) hash = hashStep(hash, name.charCodeAt(at));
  return hash;
}

/** The same for the embedded fields that got no column, and for the parents of their names. */
export const hashOfEmbedded = (name: string): number => hashOfName(`\0${name}`);

const LEVEL_HASHES = LEVELS.flatMap(wordsOf).map(({ hash }) => hash);

/** To parse the contents takes as long as the rest of a simple search. They take about twice the size of their JSON. */
const keptContents = new BlockCache<Contents>(10 * 1024 * 1024);

/** Of the memory, for each word that was looked up. */
const LOCATIONS_BYTES = 200;

/** A block during one step of a search, or longer (open-blocks.ts). It reads each section once, when that is first needed. All reads throw DamagedBlock. */
export class OpenBlock implements Disposable {
  readonly head: Block;
  readonly file: SectionReader;
  readonly #locations = new Map<number, Locations>();
  readonly #trigrams: Partial<Record<'placeholderTrigrams' | 'overflowTrigrams', Uint8Array>> = {};
  readonly #pages = new Map<PageLayout, DictionaryPage>();
  readonly #byNames = new Map<string, readonly Column[]>();
  /** By field of the source. Only a pass over all rows tells whether the lines add values to it. */
  readonly #remainders = new Map<string, readonly Column[]>();
  #embedded: Column[] | null = null;
  #contents: Contents | null = null;
  #columns: Column[] | null = null;
  #sourceColumns: Column[] | null = null;
  #sourceNumbers: Uint16Array | null = null;
  #timedParts: TimedPart[] | null = null;
  #keptColumns = 0;

  constructor(head: Block) {
    this.head = head;
    this.file = new SectionReader(head.path);
  }

  [Symbol.dispose](): void {
    this.file[Symbol.dispose]();
  }

  /** The memory of what it has decoded, roughly. A row takes 8 bytes for its time, and 2 for its source and for each column. */
  get sizeBytes(): number {
    let bytes = (10 + 2 * this.#keptColumns) * this.head.rows + LOCATIONS_BYTES * this.#locations.size;
    for (const page of this.#pages.values()) bytes += 2 * page.bytes.length;
    return bytes + 4 * this.head.contentsPlainBytes;
  }

  read(section: Section): Buffer {
    return this.file.read(section);
  }

  locationsOf(hash: number): Locations {
    const known = this.#locations.get(hash);
    if (known !== undefined) return known;
    const found = locationsOf(hash, this.head, this.file);
    // The name of a level is a word of its rows, and an outdated block may lack some of their levels.
    const mayLack = isOutdated(this.head) && LEVEL_HASHES.includes(hash);
    const locations = mayLack && found.pages === 0 ? { ...found, pages: 1 } : found;
    this.#locations.set(hash, locations);
    return locations;
  }

  get contents(): Contents {
    const { contentsAt, contentsStoredBytes, contentsPlainBytes } = this.head;
    const read = (): Contents =>
      decodeContents(this.file.read([contentsAt, contentsStoredBytes, contentsPlainBytes]));
    this.#contents ??=
      keptContents.get(this.head) ?? keptContents.set(this.head, read(), 2 * contentsPlainBytes);
    return this.#contents;
  }

  trigrams(of: 'placeholderTrigrams' | 'overflowTrigrams'): Uint8Array {
    this.#trigrams[of] ??= this.file.read(this.contents[of]);
    return this.#trigrams[of];
  }

  page(layout: PageLayout): DictionaryPage {
    const page = this.#pages.get(layout) ?? new DictionaryPage(this.file.read(layout.text), layout.entries);
    this.#pages.set(layout, page);
    return page;
  }

  get timedParts(): readonly TimedPart[] {
    this.#timedParts ??= readTimes(this.contents.times, this.contents.parts, this.head.rows, this.file);
    return this.#timedParts;
  }

  get columns(): readonly Column[] {
    this.#columns ??= this.#columnsFor([...this.contents.columns, ...this.contents.sources.resource]);
    return this.#columns;
  }

  #columnsFor(layouts: readonly ColumnLayout[]): Column[] {
    return layouts.map((layout) => new Column(layout, this, (rows) => this.#codesOf(layout, rows)));
  }

  #codesOf({ codes, role, isCommon }: ColumnLayout, rows?: Uint16Array): Uint16Array {
    if (isCommon && rows === undefined) this.#keptColumns += 1;
    if ('constant' in codes) return new Uint16Array(rows?.length ?? this.head.rows).fill(codes.constant);
    const picked = (all: Uint16Array): Uint16Array => (rows === undefined ? all : mapped(rows, all));
    if (!('base' in codes)) return readPlanes(codes.planes, this.file, rows);
    const own = readPlanes(codes.planes, this.file);
    const bases = role === 'embedded' ? this.embeddedColumns : this.columns;
    if (codes.base !== SOURCE_BASE) return mapped(picked((bases[codes.base] as Column).codes), own);
    this.#sourceNumbers ??= readPlanes(this.contents.sources.numbers, this.file);
    return mapped(picked(this.#sourceNumbers), own);
  }

  /** By row, the size of `Entry.line` in UTF-8, up to LINE_BYTES_MAX. Each call reads them again. */
  get lineBytes(): Uint16Array {
    return readPlanes(this.contents.lineBytes, this.file);
  }

  /** The fields of the sources. They are not among `columns`, since they repeat what those have. */
  get sourceColumns(): readonly Column[] {
    this.#sourceColumns ??= this.#columnsFor(this.contents.sources.columns);
    return this.#sourceColumns;
  }

  /** They are not among `columns`, since they repeat parts of the messages. */
  get embeddedColumns(): readonly Column[] {
    this.#embedded ??= isOutdated(this.head) ? [] : this.#columnsFor(this.contents.embedded ?? []);
    return this.#embedded;
  }

  /** At most one column, which marks the rows whose records must decide about this embedded field, or about any. */
  lacking(field?: string): Column[] {
    if (isOutdated(this.head)) return this.#columnsFor([UNKNOWN]);
    const rest = this.embeddedColumns.find(({ layout }) => layout.name === ADDED_REST);
    if (rest === undefined) return [];
    if (field !== undefined && this.locationsOf(hashOfEmbedded(field)).parts?.length === 0) return [];
    return [this.#unknownIn(rest)];
  }

  /** These columns of fields. In an outdated block, they only mark the rows that may have a value. */
  trusted(columns: Column[]): Column[] {
    return isOutdated(this.head) ? columns.map((column) => this.#unknownIn(column)) : columns;
  }

  #unknownIn(column: Column): Column {
    return new Column({ ...UNKNOWN, codes: { planes: [] } }, this, (rows) =>
      (rows === undefined ? column.codes : column.codesAt(rows)).map((code) => Math.min(code, OVERFLOW)),
    );
  }

  /** The columns with the values that `readerOf` gives for this field. */
  columnsOf(field: string): Column[] {
    const own = this.ownColumnsOf(field);
    if (!mayBeEmbedded(field) || isSourceField(field) || isOutdated(this.head)) return own;
    return [...own, ...this.#addedColumnsOf(field)];
  }

  #addedColumnsOf(field: string): Column[] {
    return [...this.embeddedColumns.filter(({ layout }) => layout.name === field), ...this.lacking(field)];
  }

  /** The columns with the text pairs of this name, which embedded fields share. The table of words has the names of all text pairs. */
  pairColumnsOf(field: string): Column[] {
    const columns = mayBeEmbedded(field) ? this.#addedColumnsOf(field) : [];
    return columns.length > 0 && this.locationsOf(hashOfName(field)).parts?.length !== 0 ? columns : [];
  }

  /** The columns with the values that `ownReaderOf` gives. */
  ownColumnsOf(field: string): Column[] {
    if (isCompactField(field))
      return this.columns
        .slice(this.contents.columns.length)
        .filter(({ layout }) => compactField(layout.name) === field);
    if (field.startsWith(IN_SOURCE)) return this.#columnsInSources(field.slice(IN_SOURCE.length));
    if (!isSourceField(field)) return this.#columnsInLines(field);
    const own = this.#columnsInSources(field);
    let remainder = this.#remainders.get(field);
    if (remainder === undefined) {
      remainder = remainderOf(this.#columnsInLines(field), own);
      this.#remainders.set(field, remainder);
      this.#keptColumns += remainder.length;
    }
    return [...own, ...remainder];
  }

  #columnsInSources(field: string): Column[] {
    const own = this.sourceColumns.filter(({ layout }) => layout.name === field);
    // Of a source, only labels can be in the rest.
    return isSourceName(field) ? own : [...own, ...this.#restWith([field])];
  }

  #columnsInLines(field: string): Column[] {
    const { columns } = this;
    if (isSourceField(field) && field !== 'service') return this.trusted(this.#named(namesFor(field)));
    if (isOutdated(this.head)) return this.lacking();
    if (field === 'level' || field === 'service' || field === CRITICAL_FIELD)
      return columns.filter(({ layout }) => layout.role === 'recognized' && layout.name === field);
    if (field === 'message')
      return [...columns.filter(({ layout }) => layout.role === 'message'), ...this.#restWith([field])];
    const named = this.#named(namesFor(field));
    if (field !== 'log' && field !== 'msg') return named;
    const own = this.#named([field]);
    const messages = this.columnsOf('message').filter((column) => !own.includes(column));
    return [...named, ...messages.map((column) => column.without(own))];
  }

  #named(names: readonly string[]): Column[] {
    const key = JSON.stringify(names);
    const columns = this.#byNames.get(key) ?? this.#findNamed(names);
    this.#byNames.set(key, columns);
    return [...columns];
  }

  #findNamed(names: readonly string[]): Column[] {
    const named = this.columns.filter(({ layout }) => isField(layout) && names.includes(layout.name));
    // A text pair under another of the names keeps its punctuation, which only the record has.
    const paired = names.slice(1).flatMap((name) => this.pairColumnsOf(name));
    return [...named, ...this.#restWith(names), ...paired.map((column) => this.#unknownIn(column))];
  }

  /** The column `rest`, if it may stand for one of these names. */
  #restWith(names: readonly string[]): Column[] {
    const isInRest = (name: string): boolean => this.locationsOf(hashOfName(name)).parts?.length !== 0;
    return this.columns.filter(({ layout }) => layout.role === 'rest' && names.some(isInRest));
  }
}

export const UNKNOWN: ColumnLayout = {
  name: '',
  role: 'rest',
  envelope: 'none',
  hasPlaceholders: false,
  hasOverflow: true,
  isCommon: false,
  pages: [],
  codes: { constant: OVERFLOW },
  numbers: undefined,
};

export const hasWords = (block: OpenBlock, words: readonly Word[]): boolean =>
  words.every(({ hash }) => {
    const { pages, parts } = block.locationsOf(hash);
    return pages !== 0 || parts?.length !== 0;
  });

/** The columns, in the rows where `winners` have no value. An empty one is dropped: it would keep a search from using the summary. */
function remainderOf(columns: Column[], winners: readonly Column[]): Column[] {
  if (columns.length === 0 || winners.length === 0) return columns;
  if (winners.some(({ codes }) => !codes.includes(MISSING))) return [];
  return columns
    .map((column) => column.without(winners))
    .filter(({ codes }) => codes.some((code) => code !== MISSING));
}

const COMPACT = '\0compact.';

/** For `columnsOf`: a field of the resource, but only where a compact line's header has it. */
export const compactField = (name: string): string => COMPACT + name;
export const isCompactField = (field: string): boolean => field.startsWith(COMPACT);

const IN_SOURCE = '\0source.';

/** For `columnsOf`: a field of the source, without the fields of the lines that a query finds under its name. */
export const sourceField = (name: string): string => IN_SOURCE + name;

/** Whether its name is that of a field in the records. */
export const isField = ({ role }: ColumnLayout): boolean =>
  role === 'field' || role === 'message' || role === 'time';
