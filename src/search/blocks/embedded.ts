// Finds the rows that may have an embedded field (fields/embedded.ts) for which their block has no column. That happens if the block ran
// out of columns, or if 0.8.0 or an earlier version indexed the rows. Such a block needs no rebuild: the message of a row has all words
// of its embedded fields, so the block can rule out the other rows, and the records decide the rest.
import { OBJECT_START } from '../fields/embedded.ts';
import { EXTRACTED } from '../fields/source.ts';
import { fold, type Word, wordsOf } from '../words.ts';
import { Column, type Pages } from './column.ts';
import { type ColumnLayout, FIRST_ENTRY, MISSING, OVERFLOW } from './layout.ts';
import { mapped } from './vectors.ts';
import { type Locations, pageBit } from './word-table.ts';

/** What is needed of an open block. */
interface Indexed extends Pages {
  readonly head: { readonly rows: number };
  readonly contents: { readonly parts: readonly number[]; readonly embedded?: readonly ColumnLayout[] };
  readonly columns: readonly Column[];
  readonly embeddedColumns: readonly Column[];
  columnsOf(field: string): Column[];
  locationsOf(hash: number): Locations;
}

/** The name of the embedded column that marks the rows whose embedded fields did not all get a column. */
export const EMBEDDED_REST = '';

const UNKNOWN_VALUES: ColumnLayout = {
  name: '',
  role: 'rest',
  envelope: 'none',
  hasPlaceholders: false,
  hasOverflow: true,
  isCommon: false,
  pages: [],
  codes: { planes: [] },
  numbers: undefined,
};

/** What a message shows if it has an embedded field. */
interface Signs {
  readonly words: readonly Word[];
  /** The end of the member's name, or of its parent's. Null if a placeholder may hide it. */
  readonly nameEnd: RegExp | null;
}

const OBJECT_AFTER_BLANK = new RegExp(`(?:^|[\\0- ])${OBJECT_START.source}`);

function signsOf(field: string): Signs {
  // A placeholder may hide a word with a digit, and the message lacks the suffix.
  const all = wordsOf(field);
  const words = all.filter(({ hasDigit, text }) => !hasDigit && `_${text}` !== EXTRACTED);
  const last = all.at(-1);
  const isShown = last !== undefined && words.includes(last) && fold(field).endsWith(last.text);
  return { words, nameEnd: isShown ? new RegExp(String.raw`${last.text}(?:"\s*:|\.)`) : null };
}

const hasSigns = (text: string, { words, nameEnd }: Signs): boolean =>
  OBJECT_AFTER_BLANK.test(text) &&
  words.every((word) => text.includes(word.text)) &&
  (nameEnd?.test(text) ?? true);

/** By code, 1 for the entries that have these signs. */
function entriesWithObject(block: Indexed, column: Column, signs: Signs): Uint8Array {
  const table = new Uint8Array(column.size);
  const pageBits = signs.words.reduce((bits, { hash }) => bits & block.locationsOf(hash).pages, -1);
  let first = FIRST_ENTRY;
  for (const layout of column.layout.pages) {
    const page = pageBits & pageBit(layout.number) ? block.page(layout) : null;
    if (page !== null && OBJECT_START.test(page.latin1))
      for (let entry = 0; entry < layout.entries; entry += 1)
        if (hasSigns(fold(page.textOf(entry)), signs)) table[first + entry] = 1;
    first += layout.entries;
  }
  return table;
}

/** By row, OVERFLOW if its message may have these signs. */
function rowsWithObject(block: Indexed, signs: Signs): Uint16Array {
  const { parts } = block.contents;
  const found = new Uint16Array(block.head.rows);
  for (const column of block.columnsOf('message')) {
    const table = entriesWithObject(block, column, signs);
    if (!column.layout.hasOverflow && !table.includes(1)) continue;
    const { codes } = column;
    for (const [part, from] of parts.entries()) {
      table[OVERFLOW] = Number(
        signs.words.every(({ hash }) => block.locationsOf(hash).parts?.includes(part) ?? true),
      );
      for (let row = from, to = parts[part + 1] ?? found.length; row < to; row += 1)
        if (table[codes[row] as number] === 1) found[row] = OVERFLOW;
    }
  }
  return found;
}

function dropRows(found: Uint16Array, { codes }: Column, isDropped: (code: number) => boolean): void {
  for (let row = 0, { length } = found; row < length; row += 1)
    if (isDropped(codes[row] as number)) found[row] = MISSING;
}

/**
 * A column like `rest` for the rows that may have this embedded field, or one within it, without a column. An empty name stands for any
 * field. Null if there are no such rows. Throws DamagedBlock.
 */
export function unindexedEmbeddedOf(block: Indexed, field: string): Column | null {
  const rest = block.embeddedColumns.find(({ layout }) => layout.name === EMBEDDED_REST);
  if (block.contents.embedded !== undefined && rest === undefined) return null;
  const found = rowsWithObject(block, signsOf(field));
  if (!found.includes(OVERFLOW)) return null;
  if (rest !== undefined) dropRows(found, rest, (code) => code === MISSING);
  const form = block.columns.find(({ layout }) => layout.role === 'recognized' && layout.name === 'form');
  if (form !== undefined) {
    const { values } = form;
    dropRows(found, form, (code) => values[code] === 'json' || values[code] === 'logfmt');
  }
  if (!found.includes(OVERFLOW)) return null;
  return new Column(UNKNOWN_VALUES, block, (rows) => (rows === undefined ? found : mapped(rows, found)));
}
