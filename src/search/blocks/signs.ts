// Finds the rows of a block whose text has the *signs* of a parser fix: what each line has that the fix may change. See outdated.ts.
import type { Word } from '../words.ts';
import type { Column, Pages } from './column.ts';
import { FIRST_ENTRY, OVERFLOW } from './layout.ts';
import type { Fix } from './revision.ts';
import { type Locations, pageBit } from './word-table.ts';

/** What is needed of an open block. */
export interface Indexed extends Pages {
  readonly head: { readonly rows: number };
  readonly revision: number;
  readonly contents: { readonly parts: readonly number[] };
  readonly columns: readonly Column[];
  addedColumns(fix: Fix): readonly Column[];
  columnsOf(field: string): Column[];
  mayLackCorrected(field: string): boolean;
  locationsOf(hash: number): Locations;
  trigrams(of: 'placeholderTrigrams'): Uint8Array;
}

/** Placeholders must not hide them. */
export interface Signs {
  readonly words: readonly Word[];
  /** A quick search through many entries, with a character for each byte. It has the flag `g`. */
  readonly inPage: RegExp;
  inEntry(text: string): boolean;
}

export const hasWords = (block: Indexed, words: readonly Word[]): boolean =>
  words.every(({ hash }) => {
    const { pages, parts } = block.locationsOf(hash);
    return pages !== 0 || parts?.length !== 0;
  });

export const recognizedIn = (block: Indexed, name: string): Column | undefined =>
  block.columns.find(({ layout }) => layout.role === 'recognized' && layout.name === name);

/** Keeps the rows of `among` whose recognized value passes. */
export function narrow(
  among: Uint8Array,
  block: Indexed,
  name: string,
  passes: (value: string | null | undefined) => boolean,
): void {
  const column = recognizedIn(block, name);
  if (column === undefined) return void (passes(null) || among.fill(0));
  const table = Uint8Array.from(column.values, (value) => Number(passes(value)));
  const { codes } = column;
  for (let row = 0, { length } = among; row < length; row += 1)
    (among[row] as number) &= table[codes[row] as number] as number;
}

/** By row, 0 for a line of JSON or logfmt, which no fix changes. */
export function textRowsOf(block: Indexed): Uint8Array {
  const among = new Uint8Array(block.head.rows).fill(1);
  for (const name of ['form', 'spelling'])
    if (among.includes(1)) narrow(among, block, name, (value) => value !== 'json' && value !== 'logfmt');
  return among;
}

/** By code, the entries that have these signs. */
export function entriesWith(block: Indexed, column: Column, signs: Signs): Map<number, string> {
  const { words, inPage, inEntry } = signs;
  const entries = new Map<number, string>();
  const pageBits = words.reduce((bits, { hash }) => bits & block.locationsOf(hash).pages, -1);
  let first = FIRST_ENTRY;
  for (const layout of column.layout.pages) {
    const page = pageBits & pageBit(layout.number) ? block.page(layout) : null;
    inPage.lastIndex = 0;
    for (let found = page && inPage.exec(page.latin1); page && found; found = inPage.exec(page.latin1)) {
      const entry = page.entryAt(found.index);
      const text = page.textOf(entry);
      if (inEntry(text)) entries.set(first + entry, text);
      inPage.lastIndex = page.starts[entry + 1] as number;
    }
    first += layout.entries;
  }
  return entries;
}

/** By row, OVERFLOW for each row of `among` whose value in one of the columns may have these signs. */
export function rowsWith(
  block: Indexed,
  columns: readonly Column[],
  signs: Signs,
  among: Uint8Array,
): Uint16Array {
  const { parts } = block.contents;
  const found = new Uint16Array(among.length);
  for (const column of columns) {
    const entries = entriesWith(block, column, signs);
    if (!column.layout.hasOverflow && entries.size === 0) continue;
    const table = new Uint8Array(column.size);
    for (const code of entries.keys()) table[code] = 1;
    const { codes } = column;
    for (const [part, from] of parts.entries()) {
      table[OVERFLOW] = Number(
        signs.words.every(({ hash }) => block.locationsOf(hash).parts?.includes(part) ?? true),
      );
      for (let row = from, to = parts[part + 1] ?? found.length; row < to; row += 1)
        if (among[row] === 1 && table[codes[row] as number] === 1) found[row] = OVERFLOW;
    }
  }
  return found;
}
