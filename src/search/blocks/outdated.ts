// Stands in for the columns of a parser fix (revision.ts) that a block lacks, because it is outdated or has run out of columns. The
// block rules out the rows without the signs of the fix (signs.ts). The other rows are unsure, so their records decide.
import { OBJECT_START } from '../fields/embedded.ts';
import { PUNCTUATED_PAIR } from '../fields/pairs.ts';
import { SERVICE_END } from '../fields/revised.ts';
import { EXTRACTED } from '../fields/source.ts';
import { fold, wordsOf } from '../words.ts';
import { BlockCache } from './block-cache.ts';
import { Column } from './column.ts';
import { type ColumnLayout, MISSING, OVERFLOW } from './layout.ts';
import { DERIVED_LEVELS, revisedLevelsIn } from './outdated-levels.ts';
import { type Fix, REVISIONS } from './revision.ts';
import {
  entriesWith,
  hasWords,
  type Indexed,
  recognizedIn,
  rowsWith,
  type Signs,
  textRowsOf,
} from './signs.ts';
import { mapped } from './vectors.ts';

/** Among the columns of a fix, the name of the one that marks the rows whose fields did not all get a column. */
export const ADDED_REST = '';
/** In place of a field's name. */
export const ANY_FIELD = '';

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
  return { words, inPage, inEntry: (text) => inMessage.test(text) && hasName(fold(text)) };
}

const OBJECT_IN_PAGE = new RegExp(OBJECT_START, 'g');
const OBJECT_AFTER_BLANK = new RegExp(`(?:^|[\\0- ])${OBJECT_START.source}`);
const PUNCTUATED_SERVICE: Signs = {
  words: [],
  inPage: new RegExp(`${SERVICE_END}\\xff`, 'g'),
  inEntry: () => true,
};

/** `rest` has the rows that ran out of columns. Without it, all rows lack the columns of the fix. */
function unsureMessagesIn(block: Indexed, signs: Signs, rest: Column | undefined): Uint16Array | null {
  const among = rest ? Uint8Array.from(rest.codes, (code) => Number(code !== MISSING)) : textRowsOf(block);
  if (!among.includes(1) || !hasWords(block, signs.words)) return null;
  return rowsWith(block, block.columnsOf('message'), signs, among);
}

function unsureServicesIn(block: Indexed): Uint16Array | null {
  const column = recognizedIn(block, 'service');
  if (column === undefined || entriesWith(block, column, PUNCTUATED_SERVICE).size === 0) return null;
  return rowsWith(block, [column], PUNCTUATED_SERVICE, textRowsOf(block));
}

/** By row: OVERFLOW where the fix may change the field or one within it, or the code of a derived level. Null if it changes no row. */
const CHANGES: Record<Fix, (block: Indexed, field: string, rest?: Column) => Uint16Array | null> = {
  embedded: (block, field, rest) =>
    unsureMessagesIn(block, signsOfName(field, String.raw`"\s*:`, OBJECT_IN_PAGE, OBJECT_AFTER_BLANK), rest),
  corrected(block, field, rest) {
    if (rest !== undefined && field !== ANY_FIELD && !block.mayLackCorrected(field)) return null;
    return unsureMessagesIn(block, signsOfName(field, PUNCTUATED_PAIR.source, /=/g, PUNCTUATED_PAIR), rest);
  },
  revised: (block, field) => (field === 'level' ? revisedLevelsIn(block) : unsureServicesIn(block)),
};

/** Each has 16 bits of a row, and 16 bits of its code. */
type Cells = Uint32Array;

function cellsOf(codes: Uint16Array | null): Cells {
  const cells: number[] = [];
  for (let row = 0; codes !== null && row < codes.length; row += 1)
    if (codes[row] !== MISSING) cells.push(row * 0x10000 + (codes[row] as number));
  return Uint32Array.from(cells);
}

/** Nearly every view asks for levels, and a query asks for its field several times. */
const kept = new BlockCache<{ readonly cells: Map<string, Cells>; sizeBytes: number }>(4 * 1024 * 1024);
const KEPT = { fieldsMax: 16, bytesPerField: 300 } as const;

function keptCellsOf(block: Indexed, fix: Fix, field: string, rest: Column | undefined): Cells {
  const key = `${fix} ${field}`;
  const known = kept.get(block.head) ?? { cells: new Map(), sizeBytes: 0 };
  const cells = known.cells.get(key) ?? cellsOf(CHANGES[fix](block, field, rest));
  if (known.cells.has(key) || known.cells.size >= KEPT.fieldsMax) return cells;
  known.cells.set(key, cells);
  known.sizeBytes += KEPT.bytesPerField + 2 * key.length + cells.byteLength;
  kept.set(block.head, known, known.sizeBytes);
  return cells;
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

/** At most one column like `rest` for the unsure rows, and one with derived levels. Throws DamagedBlock. */
export function standInsOf(block: Indexed, fix: Fix, field: string): Column[] {
  const rest = block.addedColumns(fix).find(({ layout }) => layout.name === ADDED_REST);
  if (block.revision >= REVISIONS[fix] && rest === undefined) return [];
  let unsure: Uint16Array | undefined;
  let levels: Uint16Array | undefined;
  for (const cell of keptCellsOf(block, fix, field, rest)) {
    const code = cell & 0xffff;
    if (code === OVERFLOW) unsure ??= new Uint16Array(block.head.rows);
    else levels ??= new Uint16Array(block.head.rows);
    ((code === OVERFLOW ? unsure : levels) as Uint16Array)[cell >>> 16] = code;
  }
  const columnsOf = (layout: ColumnLayout, codes?: Uint16Array): Column[] =>
    codes ? [new Column(layout, block, (rows) => (rows === undefined ? codes : mapped(rows, codes)))] : [];
  return [...columnsOf(UNKNOWN_VALUES, unsure), ...columnsOf(DERIVED_LEVELS, levels)];
}
