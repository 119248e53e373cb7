// Sorts the fields of a block's records into columns, and keeps those within their share of the records' size.
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { Steps } from '../../../common/lib/turns.ts';
import { hashOfEmbedded, hashOfName, type OpenBlock } from '../blocks/block.ts';
import { type Base, CodesWriter } from '../blocks/codes.ts';
import { formOf, spellingOf } from '../blocks/forms.ts';
import {
  ADDED_REST,
  type ColumnLayout,
  type Envelope,
  OVERFLOW,
  type Role,
  type Sizes,
} from '../blocks/layout.ts';
import type { SectionWriter } from '../blocks/sections.ts';
import type { ByteView } from '../byte-view.ts';
import { type Entry, isEnvelope, pairAt, pairsOf, visibleEmbeddedOf } from '../fields/entry.ts';
import type { Fields } from '../fields/json.ts';
import type { Origin } from '../fields/origin.ts';
import { mayBeTime } from '../fields/roles.ts';
import { isOfShipper } from '../fields/wrappings.ts';
import { hasLongWordIn } from '../words.ts';
import type { BlockTerms } from './block-terms.ts';
import { ColumnWriter } from './column-writer.ts';
import { framesOf } from './frames.ts';
import { holeBounds, type Shape } from './shapes.ts';

/** The limits of one dictionary before compression, and of all columns after it, as shares of the size of the records. */
const SHARES = { dictionary: 1 / 4, columns: 1 / 16 } as const;
/** A column is common if at least one record in so many has it. */
const COMMON_RARITY_MAX = 4;
const SMALL_BYTES_PER_ROW = 1 / 64;
const COMPACT_TIME_CHARACTERS = '0123456789-T:.Z';

/** Where a value went the last time. */
type Cell = { readonly column: ColumnWriter; readonly code: number } | null;

/** Where one value of a shape goes: that of a hole, or else a fixed text. */
interface Target {
  readonly column: ColumnWriter;
  readonly hole: number;
  readonly text: string;
  /** See `ColumnWriter.lastCode`. */
  code: number | null;
}

const envelopeInOrigin = (name: string): Envelope => (isOfShipper('otlp', name) ? 'all' : 'some');

function envelopeAt(entry: Entry, field: number, isMessage: boolean): Envelope {
  if (field < entry.lineTo && (field >= entry.lineFrom || (isMessage && entry.syntax === null)))
    return 'none';
  return isEnvelope(entry, field) ? 'all' : 'some';
}

type Group = 'level' | 'embedded' | 'others';

/** Embedded fields have their own limits, so they take no column and no room from other fields. */
const quotaOf = (role: Role) => (role === 'embedded' ? role : 'others');

function groupOf({ name, role }: ColumnWriter): Group {
  if (role === 'embedded') return role;
  return role === 'recognized' && name === 'level' ? 'level' : 'others';
}

export class FieldsWriter {
  readonly #sizes: Sizes;
  readonly #terms: BlockTerms;
  readonly #columns: ColumnWriter[] = [];
  /** The first column of each name. */
  readonly #named: Record<Role, Map<string, ColumnWriter>> = {
    field: new Map(),
    embedded: new Map(),
    message: new Map(),
    time: new Map(),
    recognized: new Map(),
    frame: new Map(),
    rest: new Map(),
  };
  /** The cell of each field of an origin, which many records share. */
  readonly #cellsOf = remembered<Fields, Cell[]>(() => []);
  readonly #shaped = new WeakMap<Shape, Target[]>();
  readonly #timeCharacters = new Uint8Array(0x80);
  #compactTime: ColumnWriter | null = null;
  #row = -1;
  /** The latest row with a field that got no column. */
  #restRow = -1;
  readonly #counts = { embedded: 0, others: 0 };
  cells = 0;
  /** See `BlockWriter.follow`. */
  previousColumns: readonly ColumnLayout[] = [];

  constructor(terms: BlockTerms, sizes: Sizes) {
    this.#terms = terms;
    this.#sizes = sizes;
  }

  get timeCharacters(): string {
    return String.fromCharCode(...this.#timeCharacters.filter((code) => code !== 0));
  }

  /** Begins the row of a compact line with its time, and with those fields of its origin that need a column here. */
  beginLine(others: Fields, row: number): void {
    this.#row = row;
    if (this.#compactTime !== null) this.#compactTime.addCode(OVERFLOW, row);
    else {
      this.#compactTime = this.#addTime('time', COMPACT_TIME_CHARACTERS);
      this.#compactTime?.noteEnvelope(envelopeInOrigin('time'));
    }
    this.#addShared(others);
  }

  /** Ends that row with the line's own fields. */
  addLine(entry: Entry, origin: Origin): void {
    const messageField = entry.values.indexOf(entry.message);
    this.#addEntry(
      entry,
      messageField,
      messageField < 0 && origin.values.includes(entry.message),
      origin.names,
    );
  }

  /** The same for a line that `shapeOf` has just matched. False if it must be parsed after all; nothing is added then. */
  addShaped(shape: Shape, page: ByteView): boolean {
    const row = this.#row;
    const targets = this.#shaped.get(shape) ?? this.#targetsOf(shape);
    if (targets === null || this.#restRow === row) return false;
    for (const { column } of targets) if (column.lastRow === row) return false;
    this.cells += shape.sample.names.length;
    for (const target of targets) {
      const { column, hole, code } = target;
      if (hole >= 0) {
        const from = holeBounds[2 * hole] as number;
        const to = holeBounds[2 * hole + 1] as number;
        column.add(page, from, to, row);
        if (hasLongWordIn(page.bytes, from, to)) this.#terms.addLongWord(page.bytes.subarray(from, to), row);
      } else if (code !== null && !column.hasPlaceholders) column.addCode(code, row);
      else {
        column.addText(target.text, row);
        target.code = column.lastCode;
      }
    }
    return true;
  }

  /** What `#addEntry` would do with the sample. Null until parsed lines have made all its columns, and noted their envelopes. */
  #targetsOf(shape: Shape): Target[] | null {
    const { sample, fields, messageHole } = shape;
    const targets: Target[] = [];
    const add = (name: string, role: Role, text: string | null, hole = -1): boolean => {
      if (text === null) return true;
      let column = this.#named[role].get(name) ?? null;
      while (column !== null && targets.some((target) => target.column === column)) column = column.next;
      if (column === null || column.envelope === 'all') return false;
      targets.push({ column, hole, text, code: null });
      return true;
    };
    for (const [field, name] of sample.names.entries()) {
      const role = field === fields[messageHole] ? 'message' : 'field';
      if (!add(name, role, sample.values[field] as string, fields.indexOf(field))) return null;
    }
    const frames = framesOf(sample);
    const hasAll =
      frames.every((frame) => add('', 'frame', frame)) &&
      add('level', 'recognized', sample.level) &&
      add('form', 'recognized', formOf(sample)) &&
      add('spelling', 'recognized', spellingOf(sample, messageHole >= 0, frames.length > 0));
    if (!hasAll) return null;
    this.#shaped.set(shape, targets);
    return targets;
  }

  add(entry: Entry, row: number): void {
    this.#row = row;
    this.#addEntry(entry, entry.values.indexOf(entry.message), false);
  }

  /** False if a column finds no room. Throws DamagedBlock. */
  *addBlock(block: OpenBlock, firstRow: number): Steps<boolean> {
    this.#row = firstRow;
    this.#noteTime(block.contents.timeCharacters);
    const added = block.embeddedColumns;
    for (const column of [...block.columns.slice(0, block.contents.columns.length), ...added]) {
      const own = this.#columnOf(column.layout.name, column.layout.role);
      if (own === null) return false;
      this.cells -= own.uses;
      own.addColumn(block, column, firstRow);
      this.cells += own.uses;
      // The next column of this name then gets another one.
      own.lastRow = firstRow;
      yield;
    }
    return true;
  }

  #addEntry(entry: Entry, messageField: number, isMessageLost: boolean, others?: readonly string[]): void {
    const { names, values, timeField, level, service, message } = entry;
    let hasMessage = false;
    for (let field = 0; field < names.length; field += 1) {
      if (pairAt(entry, field) !== undefined) continue;
      this.cells += 1;
      const name = names[field] as string;
      const value = values[field] as string;
      const isMessage = field === messageField;
      const column =
        field === timeField
          ? this.#addTime(name, value)
          : this.#addText(name, isMessage ? 'message' : 'field', value);
      column?.noteEnvelope(envelopeAt(entry, field, isMessage));
      hasMessage ||= column?.role === 'message';
    }
    if (isMessageLost || (messageField >= 0 && !hasMessage)) this.addToRest('message', Buffer.from(message));
    for (const { name, value } of pairsOf(entry)) this.#addEmbedded(name, value);
    for (const [name, value] of visibleEmbeddedOf(entry, others, isMessageLost || messageField >= 0))
      this.#addEmbedded(name, value);
    const frames = framesOf(entry);
    for (const frame of frames) this.#addText('', 'frame', frame);
    this.addRecognized('level', level);
    if (entry.source?.names.service === undefined) this.addRecognized('service', service);
    this.addRecognized('form', formOf(entry));
    if (this.#restRow !== this.#row)
      this.addRecognized('spelling', spellingOf(entry, hasMessage, frames.length > 0));
  }

  #addEmbedded(name: string, value: string): void {
    const column = this.#columnOf(name, 'embedded');
    if (column === null) this.#noteLacking(name);
    else this.cells += 1;
    column?.addText(value, this.#row);
  }

  /** See `OpenBlock.lacking`. */
  #noteLacking(name: string): void {
    if (this.#named.embedded.get(ADDED_REST)?.lastRow !== this.#row)
      this.#columnOf(ADDED_REST, 'embedded')?.addCode(OVERFLOW, this.#row);
    const part = this.#terms.parts[this.#row] as number;
    for (let end = name.length; end > 0; end = name.lastIndexOf('.', end - 1))
      this.#terms.words.add(hashOfEmbedded(name.slice(0, end)), part);
  }

  /** Adds a value to the current row, at most once for each name. */
  addRecognized(name: string, value: string | null): void {
    if (value === null) return;
    const column = this.#named.recognized.get(name) ?? this.#columnOf(name, 'recognized');
    column?.addText(value, this.#row);
  }

  #addShared(fields: Fields): void {
    const { names, values } = fields;
    const cells = this.#cellsOf(fields);
    this.cells += names.length;
    for (let field = 0; field < names.length; field += 1) {
      const cell = cells[field];
      // `usePlaceholders` changes all codes of a column.
      if (cell && !cell.column.hasPlaceholders) {
        cell.column.addCode(cell.code, this.#row);
        continue;
      }
      const column = this.#addText(names[field] as string, 'field', values[field] as string);
      if (cell === undefined) column?.noteEnvelope(envelopeInOrigin(column.name));
      const code = column?.lastCode ?? null;
      cells[field] = column === null || code === null ? null : { column, code };
    }
  }

  /** Returns the column that took the text, or null if it went to the rest. */
  #addText(name: string, role: Role, text: string): ColumnWriter | null {
    const column = this.#columnOf(name, role);
    if (column === null) this.addToRest(name, Buffer.from(text));
    else column.addText(text, this.#row);
    return column;
  }

  #noteTime(text: string): void {
    for (let at = 0; at < text.length; at += 1) {
      const code = text.charCodeAt(at) & 0x7f;
      this.#timeCharacters[code] = code;
    }
  }

  #addTime(name: string, text: string): ColumnWriter | null {
    this.#noteTime(text);
    const column = this.#columnOf(name, 'time');
    if (column === null) this.addToRest(name, Buffer.alloc(0));
    else column.addCode(OVERFLOW, this.#row);
    return column;
  }

  addToRest(name: string, value: Uint8Array): void {
    this.#hide(value);
    this.#hide(Buffer.from(name));
    this.#terms.words.add(hashOfName(name), this.#terms.parts[this.#row] as number);
    this.#restRow = this.#row;
    const rest = this.#named.rest.get('') ?? (this.#columnOf('', 'rest') as ColumnWriter);
    if (rest.lastRow !== this.#row) rest.addCode(OVERFLOW, this.#row);
  }

  #hide(bytes: Uint8Array): void {
    this.#terms.add(bytes, 0, bytes.length, this.#row);
  }

  /** A column of this name that has no value in this row yet. Null if a field can get none. */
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
    if (!this.#hasRoomFor(name, role, repeats)) return null;
    this.#counts[quotaOf(role)] += 1;
    // A copy, since a slice keeps its whole line in memory.
    column = new ColumnWriter(structuredClone(name), role, this.#terms, this.#sizes.blockBytes);
    if (last === null && this.#hadPlaceholders(name, role)) column.usePlaceholders();
    this.#columns.push(column);
    if (last === null) named.set(column.name, column);
    else last.next = column;
    return column;
  }

  #hasRoomFor(name: string, role: Role, repeats: number): boolean {
    // A block has only a few columns of these kinds.
    if (role === 'recognized' || role === 'frame' || role === 'rest') return true;
    if (role === 'embedded' && name === ADDED_REST) return true;
    if (repeats >= this.#sizes.repeats) return false;
    return this.#counts[quotaOf(role)] < this.#sizes.columns;
  }

  #hadPlaceholders(name: string, role: Role): boolean {
    return (
      this.previousColumns.find((one) => one.name === name && one.role === role)?.hasPlaceholders === true
    );
  }

  /** Gives placeholders to the columns that would get them in a larger block too. Of others, a few rows do not show whether their values repeat. */
  usePlaceholdersInProse(budgetBytes: number): void {
    for (const column of this.#columns) {
      const isProse = column.role === 'message' || column.role === 'frame' || mayBeTime(column.name);
      if (isProse && column.variesTooMuch(budgetBytes)) column.usePlaceholders();
    }
  }

  *fit(budgetBytes: number): Steps<void> {
    for (const group of Map.groupBy(this.#columns, ({ role }) => quotaOf(role)).values())
      yield* this.#fit(group, budgetBytes);
  }

  /** Gives up values until the columns are small enough, those of the largest column first. */
  *#fit(columns: readonly ColumnWriter[], budgetBytes: number): Steps<void> {
    const costs: { column: ColumnWriter; sizeBytes: number }[] = [];
    for (const column of columns) {
      if (column.variesTooMuch(budgetBytes)) column.usePlaceholders();
      column.trim(SHARES.dictionary * budgetBytes);
      costs.push({ column, sizeBytes: column.estimateBytes() });
      yield;
    }
    while (costs.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0) > SHARES.columns * budgetBytes) {
      const largest = costs.reduce((best, one) => (one.sizeBytes > best.sizeBytes ? one : best));
      largest.column.shrink();
      largest.sizeBytes = largest.column.estimateBytes();
      yield;
    }
  }

  /** Writes one group of the columns. Adds the codes that tell streams apart to `keys`. */
  *finish(
    which: Group,
    sections: SectionWriter,
    rows: number,
    sources: Base | null,
    keys: Uint16Array[],
  ): Steps<ColumnLayout[]> {
    const codesWriter = new CodesWriter(sections, sources);
    const layouts: ColumnLayout[] = [];
    for (const column of this.#columns.sort((a, b) => b.size - a.size)) {
      const { name, role, hasPlaceholders } = column;
      if (groupOf(column) !== which) continue;
      const { pages, codes, numbers } = column.finish(sections, rows, this.#sizes.pageBytes);
      if (role === 'recognized') keys.push(codes);
      const isCommon = COMMON_RARITY_MAX * column.uses >= rows;
      const isSmall =
        (column.uses === rows ? column.estimateBytes() : column.uses) < SMALL_BYTES_PER_ROW * rows;
      const stored = codesWriter.add(layouts.length, codes, column.size, isSmall);
      layouts.push({
        name,
        role,
        envelope: column.envelope ?? 'none',
        hasPlaceholders,
        hasOverflow: codes.includes(OVERFLOW),
        isCommon,
        pages,
        codes: stored,
        numbers,
      });
      yield;
    }
    return layouts;
  }
}
