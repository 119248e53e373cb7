// Makes a block of records: sorts their fields into columns, and keeps the whole within its share of their size.

import type { Steps } from '../../lib/turns.ts';
import type { Entry } from '../fields/entry.ts';
import type { Shipped } from '../fields/shipped.ts';
import { type Name, Skimmed } from '../fields/skim.ts';
import type { Records } from '../records/records.ts';
import { type Contents, encodeHead, HEAD_BYTES, type Head, hashOfName, LINE_BYTES_MAX } from './block.ts';
import { CodesWriter, planesOf } from './codes.ts';
import { ColumnWriter, Hidden } from './column-writer.ts';
import { framesOf } from './frames.ts';
import { type ColumnLayout, type Role, UNKNOWN } from './layout.ts';
import { SectionWriter } from './sections.ts';
import { SourceWriter } from './source-writer.ts';
import { writeSummary } from './summary-layout.ts';
import { writeTimes } from './times.ts';
import { PARTS } from './word-table.ts';

const KiB = 1024;

export const SIZES = {
  /** The records of a part, which is what a hidden word leads to. It is the size of a batch of lines. */
  partBytes: 192 * KiB,
  blockBytes: PARTS * 192 * KiB,
  /** Fewer new records wait for more. */
  tailBytes: 64 * KiB,
  /** A smaller block may spend as much as one of this size. */
  budgetBytesMin: 128 * KiB,
  pageBytes: 64 * KiB,
  columns: 512,
  /** The columns of one name. */
  repeats: 8,
};
export type Sizes = typeof SIZES;

/** Rows and codes have 16 bits. */
const ROWS_MAX = 65_000;
const CELLS_MAX = 2 ** 21;
/** Of the size of the records. Those of a dictionary and of the vocabulary are before compression. */
const SHARES = {
  dictionary: 1 / 10,
  vocabulary: 1 / 100,
  columns: 1 / 16,
  words: 1 / 48,
  wordsMax: 1 / 8,
} as const;
/** A column is common if at least one record in so many has it. */
const COMMON_RARITY_MAX = 4;
const SMALL_BYTES_PER_ROW = 1 / 64;

export class BlockWriter {
  readonly #sizes: Sizes;
  readonly #from: number;
  readonly #hidden = new Hidden(ROWS_MAX);
  readonly #skimmed = new Skimmed<ColumnWriter>();
  readonly #columns: ColumnWriter[] = [];
  /** The first column of each name. */
  readonly #named: Record<Role, Map<string, ColumnWriter>> = {
    field: new Map(),
    message: new Map(),
    time: new Map(),
    recognized: new Map(),
    frame: new Map(),
    rest: new Map(),
  };
  readonly #sources: SourceWriter;
  /** By field of a shipper's object, where its value went the last time. */
  readonly #shipped = new WeakMap<Shipped, ({ column: ColumnWriter; code: number } | null)[]>();
  readonly #lineBytes = new Uint16Array(ROWS_MAX);
  readonly #timesMs: number[] = [];
  readonly #timeCharacters = new Uint8Array(0x80);
  readonly #parts = [0];
  /** That of the latest record. */
  #row = -1;
  #records = 0;
  #cells = 0;
  #partBytes = 0;
  #minMs = Number.MAX_SAFE_INTEGER;
  #maxMs = 0;
  plainBytes = 0;

  constructor(from: number, sizes: Sizes) {
    this.#from = from;
    this.#sizes = sizes;
    this.#sources = new SourceWriter(this.#hidden, ROWS_MAX, sizes.columns);
  }

  hasRoomFor(offset: number): boolean {
    return (
      offset - this.#from < ROWS_MAX &&
      this.plainBytes < this.#sizes.blockBytes &&
      this.#cells < CELLS_MAX &&
      !this.#sources.isFull &&
      !this.#hidden.words.isFull
    );
  }

  /** The records must come in the order of their offsets. */
  add(records: Records, place: number): void {
    const entry = records.entryAt(place, this.#skimmed);
    const row = records.offsetAt(place) - this.#from;
    // A part that ends with a batch is read without the next one.
    const isPartFull = this.#partBytes >= (place === 0 ? 0.75 : 1.25) * this.#sizes.partBytes;
    if (isPartFull && this.#parts.length < PARTS) {
      this.#parts.push(row);
      this.#partBytes = 0;
    }
    while (this.#timesMs.length <= row) this.#timesMs.push(entry.timeMs);
    this.#hidden.parts[row] = this.#parts.length - 1;
    this.#row = row;
    this.#records += 1;
    this.#partBytes += records.plainBytesAt(place);
    this.plainBytes += records.plainBytesAt(place);
    this.#minMs = Math.min(this.#minMs, entry.timeMs);
    this.#maxMs = Math.max(this.#maxMs, entry.timeMs);
    this.#lineBytes[row] = Math.min(this.#skimmed.lineBytes, LINE_BYTES_MAX);
    this.#addFields(entry);
    if (entry.source === null) return;
    for (const [name, value] of this.#sources.add(entry.source, row))
      this.#addToRest(name, Buffer.from(value));
  }

  #addFields(entry: Entry): void {
    const { names, values, timeField, level, service, message } = entry;
    const messageField = values.indexOf(message);
    const { source, shipped, count, names: skimmedNames, starts, ends } = this.#skimmed;
    this.#cells += count + names.length;
    let isMessageLost = messageField >= 0 && messageField === timeField;
    if (shipped !== null) {
      this.#addShipped(shipped);
      isMessageLost ||= messageField < 0 && shipped.values.includes(message);
    }
    for (let at = 0; at < count; at += 1) {
      const name = skimmedNames[at] as Name<ColumnWriter>;
      const from = starts[at] as number;
      const to = ends[at] as number;
      const column =
        name.note !== null && name.note.lastRow !== this.#row
          ? name.note
          : this.#columnOf(name.text, 'field');
      if (column !== null) column.add(source, from, to, this.#row);
      else this.#addToRest(name.text, source.bytes.subarray(from, to));
      name.note ??= this.#named.field.get(name.text) ?? null;
      // This field may be a copy of a line that gave way to its fields, and would then be the message.
      isMessageLost ||= messageField < 0 && to - from === message.length;
    }
    for (let field = 0; field < names.length; field += 1) {
      const name = names[field] as string;
      const value = values[field] as string;
      if (field === timeField) this.#addTime(name, value);
      else if (this.#addText(name, field === messageField ? 'message' : 'field', value) === null)
        isMessageLost ||= field === messageField;
    }
    if (isMessageLost) this.#addToRest('message', Buffer.from(message));
    if (level !== null) this.#addText('level', 'recognized', level);
    if (service !== null && entry.source?.names.service === undefined)
      this.#addText('service', 'recognized', service);
    if (entry.textLines.length + entry.jsonLines.length > 0)
      for (const frame of framesOf(entry)) this.#addText('', 'frame', frame);
  }

  #addShipped(shipped: Shipped): void {
    const { names, values } = shipped;
    let places = this.#shipped.get(shipped);
    if (places === undefined) {
      places = [];
      this.#shipped.set(shipped, places);
    }
    this.#cells += names.length;
    for (let field = 0; field < names.length; field += 1) {
      const place = places[field];
      // Masking changes all codes of a column.
      if (place && !place.column.isMasked) {
        place.column.addCode(place.code, this.#row);
        continue;
      }
      const column = this.#addText(names[field] as string, 'field', values[field] as string);
      const code = column?.lastCode ?? null;
      places[field] = column === null || code === null ? null : { column, code };
    }
  }

  /** Null if it got no column. */
  #addText(name: string, role: Role, text: string): ColumnWriter | null {
    const column = this.#columnOf(name, role);
    if (column === null) this.#addToRest(name, Buffer.from(text));
    else column.addText(text, this.#row);
    return column;
  }

  #addTime(name: string, text: string): void {
    for (let at = 0; at < text.length; at += 1) {
      const code = text.charCodeAt(at) & 0x7f;
      this.#timeCharacters[code] = code;
    }
    const column = this.#columnOf(name, 'time');
    if (column === null) this.#addToRest(name, Buffer.alloc(0));
    else column.addCode(UNKNOWN, this.#row);
  }

  #addToRest(name: string, value: Uint8Array): void {
    this.#hide(value);
    this.#hide(Buffer.from(name));
    this.#hidden.words.add(hashOfName(name), this.#parts.length - 1);
    const rest = this.#named.rest.get('') ?? (this.#columnOf('', 'rest') as ColumnWriter);
    if (rest.lastRow !== this.#row) rest.addCode(UNKNOWN, this.#row);
  }

  #hide(bytes: Uint8Array): void {
    this.#hidden.add(bytes, 0, bytes.length, this.#row);
  }

  /** One without a value of this record. Null if a field can get none. */
  #columnOf(name: string, role: Role): ColumnWriter | null {
    const named = role === 'field' ? this.#named.field : this.#named[role];
    let column = named.get(name) ?? null;
    let last: ColumnWriter | null = null;
    let repeats = 0;
    for (; column !== null && column.lastRow === this.#row; column = column.next) {
      last = column;
      repeats += 1;
    }
    if (column !== null) return column;
    const isBounded = role === 'recognized' || role === 'frame' || role === 'rest';
    if (!isBounded && (repeats >= this.#sizes.repeats || this.#columns.length >= this.#sizes.columns))
      return null;
    // A copy, since a slice keeps its whole line in memory.
    column = new ColumnWriter(structuredClone(name), role, this.#hidden, this.#sizes.blockBytes);
    this.#columns.push(column);
    if (last === null) named.set(column.name, column);
    else last.next = column;
    return column;
  }

  /** Gives up values until the columns are small enough, those of the largest column first. */
  *#fit(budgetBytes: number): Steps<void> {
    const costs: { column: ColumnWriter; sizeBytes: number }[] = [];
    for (const column of this.#columns) {
      if (column.variesTooMuch(budgetBytes)) column.mask();
      column.trim(SHARES.dictionary * budgetBytes);
      costs.push({ column, sizeBytes: column.estimateBytes() });
      yield;
    }
    while (costs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > SHARES.columns * budgetBytes) {
      const largest = costs.reduce((best, one) => (one.sizeBytes > best.sizeBytes ? one : best));
      if (largest.column.isMasked) largest.column.trim(0);
      else largest.column.mask();
      largest.sizeBytes = largest.column.estimateBytes();
      yield;
    }
  }

  /** Adds the codes that tell streams apart to `keys`. */
  *#writeColumns(sections: SectionWriter, rows: number, keys: Uint16Array[]): Steps<ColumnLayout[]> {
    const codesWriter = new CodesWriter(sections, this.#sources.baseOf(rows));
    const layouts: ColumnLayout[] = [];
    for (const column of this.#columns.sort((a, b) => b.size - a.size)) {
      const { name, role, isMasked } = column;
      const { pages, isInVocabulary, codes } = column.finish(sections, rows, this.#sizes.pageBytes);
      if (role === 'recognized') keys.push(codes);
      const isCommon = COMMON_RARITY_MAX * column.uses >= rows;
      const isSmall =
        (column.uses === rows ? column.estimateBytes() : column.uses) < SMALL_BYTES_PER_ROW * rows;
      const stored = codesWriter.add(layouts.length, codes, column.size, isSmall);
      layouts.push({
        name,
        role,
        isMasked,
        hasUnknown: codes.includes(UNKNOWN),
        isCommon,
        isInVocabulary,
        pages,
        codes: stored,
      });
      yield;
    }
    return layouts;
  }

  /** Returns the head, and the bytes of the file. */
  *finish(
    known: Pick<Head, 'to' | 'firstLogMs' | 'lastLogMs' | 'storedBytes' | 'batchBytesMax' | 'isFull'>,
  ): Steps<{ head: Head; bytes: Buffer }> {
    const { plainBytes } = this;
    const hidden = this.#hidden;
    const rows = this.#row + 1;
    const budgetBytes = Math.max(plainBytes, this.#sizes.budgetBytesMin);
    const sections = new SectionWriter(HEAD_BYTES);
    yield* this.#fit(budgetBytes);
    const keys = [this.#sources.baseOf(rows)?.codes ?? new Uint16Array(rows)];
    const contents: Contents = {
      columns: yield* this.#writeColumns(sections, rows, keys),
      summary: writeSummary(
        { keys, timesMs: this.#timesMs, lineBytes: this.#lineBytes.subarray(0, rows) },
        sections,
      ),
      sources: yield* this.#sources.finish(sections, rows, this.#sizes.pageBytes),
      lineBytes: planesOf(this.#lineBytes.subarray(0, rows), LINE_BYTES_MAX + 1, sections),
      vocabulary: hidden.writeVocabulary(sections, SHARES.vocabulary * budgetBytes),
      parts: this.#parts,
      times: writeTimes(this.#timesMs, this.#parts, sections),
      timeCharacters: String.fromCharCode(...this.#timeCharacters.filter((code) => code !== 0)),
      maskedTrigrams: sections.add(hidden.maskedTrigrams.set, 'text'),
      unknownTrigrams: sections.add(hidden.unknownTrigrams.set, 'text'),
    };
    yield;
    const table = hidden.words.finish(sections, SHARES.words * budgetBytes, SHARES.wordsMax * budgetBytes);
    const [contentsAt, contentsStoredBytes, contentsPlainBytes] = sections.add(
      Buffer.from(JSON.stringify(contents)),
      'text',
    );
    const head = {
      ...known,
      ...table,
      from: this.#from,
      rows,
      records: this.#records,
      minMs: this.#minMs,
      maxMs: this.#maxMs,
      plainBytes,
      contentsAt,
      contentsStoredBytes,
      contentsPlainBytes,
    };
    return { head, bytes: Buffer.concat([encodeHead(head), ...sections.chunks]) };
  }
}
