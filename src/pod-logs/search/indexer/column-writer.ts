// Collects the values of one column. They stay as they are while they repeat, or are numbers. Otherwise placeholders replace their words with digits,
// and if they still vary too much, the rare ones overflow. The words that a dictionary loses so are hidden: see `BlockTerms`.

import { free } from '../../../common/lib/buffers.ts';
import type { OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import {
  type ColumnLayout,
  END,
  type Envelope,
  FIRST_ENTRY,
  MISSING,
  OVERFLOW,
  type PageLayout,
  PLACEHOLDERS,
  type Role,
} from '../blocks/layout.ts';
import { writeNumbers } from '../blocks/numbers.ts';
import type { SectionWriter } from '../blocks/sections.ts';
import { areSame, ByteView, copy } from '../byte-view.ts';
import { type BlockTerms, replaced, VALUE_BYTES_MAX } from './block-terms.ts';
import { Dictionary } from './dictionary.ts';

const UNSLICED_CHARS_MAX = 12;
const ID_BYTES_MAX = 40;
const NUMBER_BYTES_MAX = 24;
const MINUTES_AT = '2026-01-31T12'.length;
const MINUS = 0x2d;
const COLON = 0x3a;
/** A dictionary of this share of the block's records is cheap enough, even if no value repeats. */
const EXACT_SHARE = 1 / 256;
const REPEATS_MIN = 4;
/** About what zstd leaves of a dictionary. Entries with placeholders are sorted variants of a few messages. */
const COMPRESSED_SHARES = { exact: 0.25, replaced: 0.1 } as const;
const KEPT_NUMBER_BYTES = 1;
/** A column with more kept numbers gives them up. */
const KEPT_NUMBERS_MAX = 2 ** 20;

const ENCODED = new ByteView(Buffer.alloc(3 * VALUE_BYTES_MAX));
const COPIED_CHARS_MAX = 16;

/** Returns its size in ENCODED. For a short text, a loop is faster than a call of Node. */
function encode(text: string): number {
  const { bytes } = ENCODED;
  if (text.length > COPIED_CHARS_MAX) return bytes.write(text);
  for (let at = 0; at < text.length; at += 1) {
    const code = text.charCodeAt(at);
    if (code >= 0x80) return bytes.write(text);
    bytes[at] = code;
  }
  return text.length;
}

/** Whether `addText` keeps this value, while its dictionary has room. */
export const fitsDictionary = (text: string): boolean =>
  3 * text.length <= VALUE_BYTES_MAX && text.isWellFormed();

/** A quantity or an address counts too, but not a date with its time. */
function looksLikeNumber(bytes: Uint8Array, from: number, to: number): boolean {
  const first = bytes[from] as number;
  const isTime = to - from > MINUTES_AT && bytes[from + 4] === MINUS && bytes[from + MINUTES_AT] === COLON;
  return to - from <= NUMBER_BYTES_MAX && ((first >= 0x30 && first <= 0x39) || first === MINUS) && !isTime;
}

/** The pages of a column as one. `starts` is by code. */
function entriesOf(block: OpenBlock, { layout, size }: Column): { source: ByteView; starts: Int32Array } {
  const bytes = Buffer.concat(layout.pages.map(({ text }) => block.read(text)));
  const starts = new Int32Array(size + 1);
  for (let code = FIRST_ENTRY; code < size; code += 1)
    starts[code + 1] = bytes.indexOf(END, starts[code]) + 1;
  return { source: new ByteView(bytes), starts };
}

export class ColumnWriter {
  readonly name: string;
  readonly role: Role;
  readonly #terms: BlockTerms;
  readonly #blockBytes: number;
  #dictionary = new Dictionary();
  /** How many entries look like a number or a quantity. */
  #numbers = 0;
  /** For each record that has a value, its row and its code. */
  #cells = new Uint16Array(16);
  #usesMax = this.#cells.length / 2;
  /** The latest value, if it came as a text. */
  #lastText: string | null = null;
  /** The numbers behind the placeholders `kept`, in the order of the cells. Null once they are given up. */
  #kept: Uint16Array<ArrayBuffer> | null = new Uint16Array(0);
  #keptCount = 0;
  /** By entry of a column with placeholders, how many numbers it keeps. */
  #widths: number[] = [];
  /** The latest short value without kept numbers. The lines of a request repeat its ids, and a part needs their words once. */
  readonly #lastId = {
    view: new ByteView(Buffer.allocUnsafe(ID_BYTES_MAX)).view,
    size: -1,
    part: 0,
    entry: 0,
  };
  envelope: Envelope | null = null;
  uses = 0;
  hasPlaceholders = false;
  lastRow = -1;
  /** The column for a record's next value of this name. */
  next: ColumnWriter | null = null;

  constructor(name: string, role: Role, terms: BlockTerms, blockBytes: number) {
    this.name = name;
    this.role = role;
    this.#terms = terms;
    this.#blockBytes = blockBytes;
  }

  /** The number of different codes, those without an entry included. */
  get size(): number {
    return FIRST_ENTRY + this.#dictionary.count;
  }

  noteEnvelope(envelope: Envelope): void {
    if (this.envelope !== envelope) this.envelope = this.envelope === null ? envelope : 'some';
  }

  /** The value is UTF-8. */
  add(source: ByteView, from: number, to: number, row: number): void {
    const { count } = this.#dictionary;
    this.addCode(this.#codeOf(source, from, to, row), row);
    if (this.hasPlaceholders || this.#dictionary.count === count) return;
    if (looksLikeNumber(source.bytes, from, to)) this.#numbers += 1;
    if (this.variesTooMuch(this.#blockBytes)) this.usePlaceholders();
  }

  addText(text: string, row: number): void {
    const lastCode = text === this.#lastText ? this.lastCode : null;
    if (lastCode !== null) this.addCode(lastCode, row);
    else if (text.length <= VALUE_BYTES_MAX && text.isWellFormed()) this.add(ENCODED, 0, encode(text), row);
    else {
      const bytes = Buffer.from(text);
      this.#terms.add(bytes, 0, bytes.length, row);
      this.addCode(OVERFLOW, row);
    }
    // Only a short one, which is no slice that would keep its line in memory.
    this.#lastText = text.length <= UNSLICED_CHARS_MAX ? text : null;
  }

  /** The code of the latest value, as long as `addCode` may repeat it. Otherwise null. */
  get lastCode(): number | null {
    const code = this.#cells[2 * this.uses - 1] ?? OVERFLOW;
    // A value with hidden words must give its words again.
    return this.hasPlaceholders || code === OVERFLOW ? null : code;
  }

  addCode(code: number, row: number): void {
    const at = 2 * this.uses;
    if (this.uses === this.#usesMax) this.#growCells();
    this.#cells[at] = row;
    this.#cells[at + 1] = code;
    this.uses += 1;
    this.lastRow = row;
    this.#lastText = null;
  }

  #growCells(): void {
    this.#cells = new Uint16Array(this.#cells.buffer.transfer(4 * this.#cells.byteLength));
    this.#usesMax *= 4;
  }

  /** Adds a column of another block, whose rows begin at `firstRow`. The caller adds its hidden words. Throws DamagedBlock. */
  addColumn(block: OpenBlock, column: Column, firstRow: number): void {
    const { codes, layout } = column;
    const numbers = column.numbersOf(codes);
    const { source, starts } = entriesOf(block, column);
    this.noteEnvelope(layout.envelope);
    if (layout.hasPlaceholders) this.usePlaceholders();
    if (numbers === null && source.bytes.includes(PLACEHOLDERS.kept)) this.#kept = null;
    const recoded = new Uint16Array(column.size).fill(OVERFLOW, OVERFLOW, FIRST_ENTRY);
    for (let row = 0, { length } = codes; row < length; row += 1) {
      const code = codes[row] as number;
      if (code === MISSING) continue;
      const width = numbers === null ? 0 : (numbers.widths[code] as number);
      // An exact value that gets placeholders here gives its words and numbers for each row.
      const isKnown =
        code === OVERFLOW ||
        ((recoded[code] as number) > OVERFLOW && layout.hasPlaceholders === this.hasPlaceholders);
      if (isKnown) this.addCode(recoded[code] as number, firstRow + row);
      else {
        const from = starts[code] as number;
        const to = (starts[code + 1] as number) - 1;
        if (layout.hasPlaceholders) this.#addWithPlaceholders(source, from, to, firstRow + row, width);
        else this.add(source, from, to, firstRow + row);
        recoded[code] = this.#cells[2 * this.uses - 1] as number;
      }
      if (numbers === null) continue;
      if (recoded[code] !== OVERFLOW) this.#keep(numbers.values, numbers.starts[code] as number, width);
      (numbers.starts[code] as number) += width;
    }
  }

  #addWithPlaceholders(source: ByteView, from: number, to: number, row: number, width: number): void {
    const entry = this.#dictionary.entryOf(source, from, to);
    if (entry < 0) this.#terms.add(source.bytes, from, to, row);
    else this.#widths[entry] = width;
    this.addCode(entry < 0 ? OVERFLOW : FIRST_ENTRY + entry, row);
  }

  #codeOf(source: ByteView, from: number, to: number, row: number): number {
    let entry = -1;
    if (to - from <= VALUE_BYTES_MAX)
      entry = this.hasPlaceholders
        ? this.#entryWithPlaceholders(source, from, to, row)
        : this.#dictionary.entryOf(source, from, to);
    if (entry >= 0) return FIRST_ENTRY + entry;
    this.#terms.add(source.bytes, from, to, row);
    return OVERFLOW;
  }

  #entryWithPlaceholders(source: ByteView, from: number, to: number, row: number): number {
    const size = to - from;
    const part = this.#terms.parts[row] as number;
    const last = this.#lastId;
    if (last.size === size && last.part === part && areSame(last.view, 0, source.view, from, size))
      return last.entry;
    this.#terms.replaceWords(source, from, to, row);
    const entry = this.#dictionary.entryOf(replaced.text, 0, replaced.sizeBytes);
    if (entry === this.#widths.length) this.#widths.push(replaced.count);
    if (entry >= 0) this.#keep(replaced.numbers, 0, replaced.count);
    if (size <= ID_BYTES_MAX && replaced.count === 0) {
      copy(source.view, from, last.view, 0, size);
      last.size = size;
      last.part = part;
      last.entry = entry;
    }
    return entry;
  }

  #keep(numbers: Uint16Array, from: number, count: number): void {
    if (count === 0) return;
    const size = this.#keptCount + count;
    if (size > KEPT_NUMBERS_MAX) this.#kept = null;
    if (this.#kept === null) return;
    if (size > this.#kept.length) this.#kept = new Uint16Array(this.#kept.buffer.transfer(4 * size));
    for (let at = 0; at < count; at += 1) this.#kept[this.#keptCount + at] = numbers[from + at] as number;
    this.#keptCount = size;
  }

  /** Gives up the next thing that takes room: exact values, then kept numbers, then the rarer half of the entries. */
  shrink(): void {
    if (!this.hasPlaceholders) this.usePlaceholders();
    else if (this.#kept !== null) this.#kept = null;
    else this.trim(this.#dictionary.sizeBytes >> 1);
  }

  variesTooMuch(blockBytes: number): boolean {
    const { count, sizeBytes } = this.#dictionary;
    return (
      sizeBytes > EXACT_SHARE * blockBytes && REPEATS_MIN * count > this.uses && this.#numbers < 0.9 * count
    );
  }

  /** Gives each record that has an entry a new code, in a new dictionary. */
  #recode(codeOf: (source: ByteView, from: number, to: number, row: number, code: number) => number): void {
    const { entries, starts } = this.#dictionary;
    const cells = this.#cells;
    this.#dictionary = new Dictionary();
    this.#lastId.size = -1;
    for (let at = 0; at < 2 * this.uses; at += 2) {
      const code = cells[at + 1] as number;
      if (code === OVERFLOW) continue;
      const from = starts[code - FIRST_ENTRY] as number;
      cells[at + 1] = codeOf(
        entries,
        from,
        starts[code - FIRST_ENTRY + 1] as number,
        cells[at] as number,
        code,
      );
    }
    free(entries.bytes);
  }

  usePlaceholders(): void {
    if (this.hasPlaceholders) return;
    this.hasPlaceholders = true;
    this.#numbers = 0;
    this.#recode((source, from, to, row) => this.#codeOf(source, from, to, row));
  }

  /** The number of rows with each code. */
  #counts(): Int32Array {
    const counts = new Int32Array(this.size);
    const cells = this.#cells;
    for (let at = 1; at < 2 * this.uses; at += 2) (counts[cells[at] as number] as number)++;
    return counts;
  }

  /** Keeps the most frequent entries that fit. */
  trim(maxBytes: number): void {
    const { count, sizeBytes, starts } = this.#dictionary;
    if (sizeBytes + count <= maxBytes) return;
    const counts = this.#counts();
    const codes = Array.from({ length: count }, (_, entry) => FIRST_ENTRY + entry);
    const kept = new Uint8Array(this.size);
    let leftBytes = maxBytes;
    for (const code of codes.sort((a, b) => (counts[b] as number) - (counts[a] as number))) {
      leftBytes -= 1 + (starts[code - FIRST_ENTRY + 1] as number) - (starts[code - FIRST_ENTRY] as number);
      if (leftBytes >= 0) kept[code] = 1;
    }
    const widths = this.#widths;
    this.#widths = [];
    this.#keptCount = 0;
    let numbersTo = 0;
    this.#recode((source, from, to, row, code) => {
      const width = widths[code - FIRST_ENTRY] ?? 0;
      numbersTo += width;
      if (kept[code] === 1) {
        const entry = this.#dictionary.entryOf(source, from, to);
        if (this.hasPlaceholders) this.#widths[entry] = width;
        if (this.#kept !== null) this.#keep(this.#kept, numbersTo - width, width);
        return FIRST_ENTRY + entry;
      }
      this.#terms.add(source.bytes, from, to, row);
      return OVERFLOW;
    });
  }

  /** About what its values take on disk: the dictionary, the entropy of the codes, and the kept numbers. */
  estimateBytes(): number {
    let bits = 0;
    const counts = this.#counts();
    for (let code = 0, { size } = this; code < size; code += 1) {
      const count = counts[code] as number;
      if (count > 0) bits += count * Math.log2(this.uses / count);
    }
    const keptBytes = this.#kept === null ? 0 : KEPT_NUMBER_BYTES * this.#keptCount;
    const share = COMPRESSED_SHARES[this.hasPlaceholders ? 'replaced' : 'exact'];
    return share * this.#dictionary.sizeBytes + bits / 8 + keptBytes;
  }

  /** Writes the dictionary, notes the page of each word, and frees the entries. Returns the final code of each row. */
  finish(
    sections: SectionWriter,
    rows: number,
    pageBytes: number,
  ): Pick<ColumnLayout, 'pages' | 'numbers'> & { codes: Uint16Array } {
    const { count, sizeBytes } = this.#dictionary;
    // Similar entries then share a page, which compresses better, and a word is in fewer pages.
    const order = this.#dictionary.sortedEntries();
    const finals = new Uint16Array(this.size).fill(OVERFLOW);
    const pages: PageLayout[] = [];
    const text = new ByteView(Buffer.allocUnsafe(Math.min(sizeBytes + count, pageBytes + VALUE_BYTES_MAX)));
    for (let at = 0; at < count;) {
      const first = at;
      const number = this.#terms.pages++;
      let size = 0;
      for (let previous = 0; at < count && size < pageBytes; at += 1) {
        const entry = order[at] as number;
        const end = this.#dictionary.copyEntry(entry, text, size);
        text.bytes[end] = END;
        this.#terms.addEntry(text, previous, size, end, number);
        finals[FIRST_ENTRY + entry] = FIRST_ENTRY + at;
        previous = size;
        size = end + 1;
      }
      pages.push({ number, entries: at - first, text: sections.add(text.bytes.subarray(0, size), 'text') });
    }
    free(this.#dictionary.entries.bytes);
    free(text.bytes);
    const codes = this.#codesOf(rows, finals);
    if (this.#kept === null || this.#keptCount === 0) return { pages, codes };
    const widths = new Uint16Array(this.size);
    for (const [entry, width] of this.#widths.entries())
      widths[finals[FIRST_ENTRY + entry] as number] = width;
    const numbers = writeNumbers(this.#kept.subarray(0, this.#keptCount), codes, widths, sections);
    return { pages, codes, numbers };
  }

  #codesOf(rows: number, finals: Uint16Array): Uint16Array {
    const codes = new Uint16Array(rows);
    const cells = this.#cells;
    for (let at = 0; at < 2 * this.uses; at += 2)
      codes[cells[at] as number] = finals[cells[at + 1] as number] as number;
    return codes;
  }
}
