// Finds the rows for which a block lacks what a fix of the parser adds (revision.ts). That happens in an outdated block, and in one
// that ran out of columns. Each fix names the *signs* that a message must have to be affected. The block rules out the rows without
// them, and the records decide the rest.
import { mayBeEmbedded, OBJECT_START } from '../fields/embedded.ts';
import { EXTRACTED } from '../fields/source.ts';
import { fold, type Word, wordsOf } from '../words.ts';
import { Column, type Pages } from './column.ts';
import { type ColumnLayout, FIRST_ENTRY, MISSING, OVERFLOW } from './layout.ts';
import { REVISIONS } from './revision.ts';
import { mapped } from './vectors.ts';
import { type Locations, pageBit } from './word-table.ts';

/** What is needed of an open block. */
interface Indexed extends Pages {
  readonly head: { readonly rows: number };
  readonly revision: number;
  readonly contents: { readonly parts: readonly number[] };
  readonly columns: readonly Column[];
  addedColumns(fix: Fix): readonly Column[];
  columnsOf(field: string): Column[];
  locationsOf(hash: number): Locations;
}

/** Also the key of its columns in `Contents`, and their role. */
export type Fix = keyof typeof REVISIONS;
export const FIXES = Object.keys(REVISIONS) as Fix[];

/** Among the columns of a fix, the name of the one that marks the rows whose fields did not all get a column. */
export const ADDED_REST = '';
/** In place of a field's name. */
export const ANY_FIELD = '';

/** Placeholders in a message must not hide them. */
interface Signs {
  readonly words: readonly Word[];
  /** A quick test of many messages at once, with a character for each byte. */
  readonly inPage: RegExp;
  inMessage(text: string): boolean;
}

/** `end` follows the last word of the name. The message has it in any case, unless a placeholder hides it. */
function signsOfName(field: string, end: string, inPage: RegExp, inMessage: RegExp): Signs {
  // A placeholder may hide a word with a digit, and the message lacks the suffix.
  const all = wordsOf(field);
  const words = all.filter(({ hasDigit, text }) => !hasDigit && `_${text}` !== EXTRACTED);
  const last = all.at(-1);
  const isShown = last !== undefined && words.includes(last) && fold(field).endsWith(last.text);
  const nameEnd = isShown ? new RegExp(String.raw`${last.text}(?:${end}|\.)`) : null;
  const hasName = (text: string): boolean =>
    words.every((word) => text.includes(word.text)) && (nameEnd?.test(text) ?? true);
  return { words, inPage, inMessage: (text) => inMessage.test(text) && hasName(fold(text)) };
}

const OBJECT_AFTER_BLANK = new RegExp(`(?:^|[\\0- ])${OBJECT_START.source}`);

/** By fix, the ways in which it may change a field, or one within it. */
const SIGNS: Record<Fix, (field: string) => Signs[]> = {
  embedded: (field) =>
    field === ANY_FIELD || mayBeEmbedded(field)
      ? [signsOfName(field, String.raw`"\s*:`, OBJECT_START, OBJECT_AFTER_BLANK)]
      : [],
};

/** By code, 1 for the entries that have these signs. */
function entriesWith(block: Indexed, column: Column, signs: Signs): Uint8Array {
  const table = new Uint8Array(column.size);
  const pageBits = signs.words.reduce((bits, { hash }) => bits & block.locationsOf(hash).pages, -1);
  let first = FIRST_ENTRY;
  for (const layout of column.layout.pages) {
    const page = pageBits & pageBit(layout.number) ? block.page(layout) : null;
    if (page !== null && signs.inPage.test(page.latin1))
      for (let entry = 0; entry < layout.entries; entry += 1)
        if (signs.inMessage(page.textOf(entry))) table[first + entry] = 1;
    first += layout.entries;
  }
  return table;
}

/** Sets OVERFLOW for each row of `among` whose message may have these signs. */
function markRows(block: Indexed, signs: Signs, among: Uint8Array, found: Uint16Array): void {
  const { parts } = block.contents;
  for (const column of block.columnsOf('message')) {
    const table = entriesWith(block, column, signs);
    if (!column.layout.hasOverflow && !table.includes(1)) continue;
    const { codes } = column;
    for (const [part, from] of parts.entries()) {
      table[OVERFLOW] = Number(
        signs.words.every(({ hash }) => block.locationsOf(hash).parts?.includes(part) ?? true),
      );
      for (let row = from, to = parts[part + 1] ?? found.length; row < to; row += 1)
        if (among[row] === 1 && table[codes[row] as number] === 1) found[row] = OVERFLOW;
    }
  }
}

/** Keeps the rows whose recognized value passes. */
function narrow(among: Uint8Array, block: Indexed, name: string, passes: (value: unknown) => boolean): void {
  const column = block.columns.find(({ layout }) => layout.role === 'recognized' && layout.name === name);
  if (column === undefined) return void (passes(null) || among.fill(0));
  const table = Uint8Array.from(column.values, (value) => Number(value === undefined || passes(value)));
  const { codes } = column;
  for (let row = 0, { length } = among; row < length; row += 1)
    (among[row] as number) &= table[codes[row] as number] as number;
}

/** By row, OVERFLOW where the block may lack something. Null if it lacks nothing. */
function unsureRowsOf(block: Indexed, fix: Fix, field: string): Uint16Array | null {
  const rest = block.addedColumns(fix).find(({ layout }) => layout.name === ADDED_REST);
  if (block.revision >= REVISIONS[fix] && rest === undefined) return null;
  const ways = SIGNS[fix](field);
  if (ways.length === 0) return null;
  const { rows } = block.head;
  const among = rest
    ? Uint8Array.from(rest.codes, (code) => +(code !== MISSING))
    : new Uint8Array(rows).fill(1);
  // No fix changes a line of JSON or logfmt.
  narrow(among, block, 'form', (form) => form !== 'json' && form !== 'logfmt');
  if (!among.includes(1)) return null;
  const found = new Uint16Array(rows);
  for (const signs of ways) markRows(block, signs, among, found);
  return found.includes(OVERFLOW) ? found : null;
}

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

/** A column like `rest` for the rows in which this fix may give the field a value that no column has, or none. Throws DamagedBlock. */
export function unsureColumnsOf(block: Indexed, fix: Fix, field: string): Column[] {
  const found = unsureRowsOf(block, fix, field);
  if (found === null) return [];
  return [new Column(UNKNOWN_VALUES, block, (rows) => (rows === undefined ? found : mapped(rows, found)))];
}
