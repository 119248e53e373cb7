// A column of a block, read as far as a search needs it.

import { binarySearch } from '../../../common/lib/binary-search.ts';
import { type ColumnLayout, END, FIRST_ENTRY, MISSING, type PageLayout } from './layout.ts';
import { type Numbers, readNumbers } from './numbers.ts';
import type { Section } from './sections.ts';
import { mapped } from './vectors.ts';

const END_CHARACTER = String.fromCharCode(END);
const ANY_PLACEHOLDER = /[\xfb-\xfe]/;

/** Some entries of a dictionary. */
export class DictionaryPage {
  readonly bytes: Buffer;
  /** A character for each byte. */
  readonly latin1: string;
  readonly #entries: number;
  #starts: Int32Array | null = null;

  constructor(bytes: Buffer, entries: number) {
    this.bytes = bytes;
    this.latin1 = bytes.toString('latin1');
    this.#entries = entries;
  }

  /** Of each entry, and of the end. Most pages have no match, and never need them. */
  get starts(): Int32Array {
    if (this.#starts !== null) return this.#starts;
    this.#starts = new Int32Array(this.#entries + 1);
    for (let entry = 1, at = 0; entry <= this.#entries; entry += 1) {
      at = this.latin1.indexOf(END_CHARACTER, at) + 1;
      this.#starts[entry] = at;
    }
    return this.#starts;
  }

  /** The entry that has this byte. */
  entryAt(position: number): number {
    return binarySearch(this.starts.length, (entry) => (this.starts[entry] as number) > position) - 1;
  }

  #latin1Of(entry: number): string {
    return this.latin1.slice(this.starts[entry], (this.starts[entry + 1] as number) - 1);
  }

  hasPlaceholders(entry: number): boolean {
    return ANY_PLACEHOLDER.test(this.#latin1Of(entry));
  }

  /** A placeholder becomes U+FFFD. */
  textOf(entry: number): string {
    const text = this.#latin1Of(entry);
    if (!/[\u0080-\u00ff]/.test(text)) return text;
    return this.bytes.toString('utf8', this.starts[entry], (this.starts[entry + 1] as number) - 1);
  }
}

/** Of these rows, or of all. */
type ReadCodes = (rows?: Uint16Array) => Uint16Array;

export interface Pages {
  page(layout: PageLayout): DictionaryPage;
  read(section: Section): Buffer;
}

/** Its reads throw DamagedBlock. */
export class Column {
  readonly layout: ColumnLayout;
  readonly #block: Pages;
  readonly #readCodes: ReadCodes;
  #codes: Uint16Array | null = null;

  constructor(layout: ColumnLayout, block: Pages, readCodes: ReadCodes) {
    this.layout = layout;
    this.#block = block;
    this.#readCodes = readCodes;
  }

  /** All codes are below it. */
  get size(): number {
    return this.layout.pages.reduce((sum, { entries }) => sum + entries, FIRST_ENTRY);
  }

  /** By row. */
  get codes(): Uint16Array {
    const codes = this.#codes ?? this.#readCodes();
    // Those of hundreds of rare fields would fill the memory.
    if (this.layout.isCommon) this.#codes = codes;
    return codes;
  }

  /** Null if it has none. Each call reads them again. */
  numbersOf(codes: Uint16Array): Numbers | null {
    const { numbers } = this.layout;
    return numbers === undefined ? null : readNumbers(numbers, codes, this.#block);
  }

  codesAt(rows: Uint16Array): Uint16Array {
    return this.#codes === null ? this.#readCodes(rows) : mapped(rows, this.#codes);
  }

  /** One of `values`. It reads only the page of that code. */
  valueAt(code: number): string | null | undefined {
    let entry = code - FIRST_ENTRY;
    for (const layout of entry < 0 ? [] : this.layout.pages) {
      const page = entry < layout.entries ? this.#block.page(layout) : null;
      if (page !== null)
        return this.layout.hasPlaceholders && page.hasPlaceholders(entry) ? undefined : page.textOf(entry);
      entry -= layout.entries;
    }
    return code === MISSING ? null : undefined;
  }

  /** By code: null for a missing value, and undefined for one that only the record has. */
  get values(): (string | null | undefined)[] {
    const values: (string | null | undefined)[] = [null, undefined];
    for (const layout of this.layout.pages) {
      const page = this.#block.page(layout);
      for (let entry = 0; entry < layout.entries; entry += 1)
        values.push(
          this.layout.hasPlaceholders && page.hasPlaceholders(entry) ? undefined : page.textOf(entry),
        );
    }
    return values;
  }

  /** This column, but missing where one of the others has a value. */
  without(others: readonly Column[]): Column {
    if (others.length === 0) return this;
    const readCodes: ReadCodes = (rows) => {
      const own = this.codes.slice();
      for (const { codes } of others)
        for (let row = 0, { length } = own; row < length; row += 1) if (codes[row] !== 0) own[row] = 0;
      return rows === undefined ? own : mapped(rows, own);
    };
    return new Column({ ...this.layout, codes: { planes: [] }, numbers: undefined }, this.#block, readCodes);
  }
}
