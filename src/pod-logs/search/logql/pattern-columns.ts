// Answers a capture of `| pattern` from the index, for the lines that are their own message, as in an access log. The pattern runs once on
// each entry of the dictionary, and the kept numbers of each row fill in the placeholders of the capture.
import type { OpenBlock } from '../blocks/block.ts';
import type { Column } from '../blocks/column.ts';
import { FIRST_ENTRY, MISSING, OVERFLOW, PLACEHOLDERS } from '../blocks/layout.ts';
import { mapped } from '../blocks/vectors.ts';
import { type Coded, codedIn } from '../summaries/coded.ts';

// Entries and the pattern's texts have a character for each byte here.

const KEPT = String.fromCharCode(PLACEHOLDERS.kept);
const PLACEHOLDER = /[\xfb-\xfe]/;
const LOST_WORD = /[\xfc-\xfe]/;
/** Longer patterns and captures are left to the records, whose scan can pause. */
const PATTERN_CHARS_MAX = 256;
const CAPTURE_CHARS_MAX = 256;
const VALUES_MAX = 8192;
/** If so many entries in a row decide no row, as where the column has given up its numbers, the others are not tried. */
const VAIN_ENTRIES_MAX = 1024;

/** A text of the pattern, between two captures. */
interface Delimiter {
  readonly text: string;
  /** Also matches where placeholders may hide words of the text. */
  readonly possible: RegExp;
}

/** A capture in one entry: its pieces around the kept numbers, and how many such numbers the entry has before it. */
interface Capture {
  readonly pieces: readonly string[];
  readonly numbersBefore: number;
}

const EMPTY: Capture = { pieces: [''], numbersBefore: 0 };

function delimiterOf(text: string): Delimiter {
  const source = text.replace(/([a-z\d]+)|./gi, (found: string, word: string | undefined, at: number) => {
    if (word === undefined) return `\\${found}`;
    // A word at an end of the text may be a part of a longer one, which has a digit.
    const mayBeHidden = /\d/.test(word) || at === 0 || at + word.length === text.length;
    return mayBeHidden ? `(?:${word}|${PLACEHOLDER.source})` : word;
  });
  // A message lacks the spaces at the end of its line.
  return {
    text,
    possible: new RegExp(
      source.replace(/(?:\\ )+$/, (spaces) => `(?:${spaces}| *$)`),
      'g',
    ),
  };
}

/** Where the line first has the text, as a position in its entry. -1 if it has none, and null if only the line tells. */
function positionOf({ text, possible }: Delimiter, entry: string, from: number): number | null {
  possible.lastIndex = from;
  const found = possible.exec(entry);
  if (found === null) return -1;
  return found[0] === text ? found.index : null;
}

/** The capture before the last delimiter, as `patternParser` finds it. Null if only the line tells. */
function captureIn(entry: string, delimiters: readonly Delimiter[]): Capture | null {
  let from = 0;
  for (const [index, delimiter] of delimiters.entries()) {
    const at = positionOf(delimiter, entry, from);
    if (at === null) return null;
    if (index === delimiters.length - 1) {
      const value = entry.slice(from, at);
      // Without its delimiter, a capture takes the rest of the line, with any space at its end.
      if (at < 0 || LOST_WORD.test(value) || value.length > CAPTURE_CHARS_MAX) return null;
      const pieces = value.split(KEPT).map((piece) => Buffer.from(piece, 'latin1').toString());
      return { pieces, numbersBefore: entry.slice(0, from).split(KEPT).length - 1 };
    }
    if (at < 0 || (index === 0 && at > 0)) break;
    from = at + delimiter.text.length;
  }
  return EMPTY;
}

/** Gives each different value a code. */
class Values {
  readonly all: (string | null | undefined)[] = [null, undefined];
  readonly #codes = new Map<string, number>();

  codeOf(value: string): number {
    const known = this.#codes.get(value);
    if (known !== undefined || this.all.length === VALUES_MAX) return known ?? OVERFLOW;
    this.#codes.set(value, this.all.length);
    return this.all.push(value) - 1;
  }
}

/** Sets the code of each row whose capture this column decides. */
function addCaptures(
  result: Uint16Array,
  values: Values,
  column: Column,
  captureOf: (code: number) => Capture | null,
  isOwnMessage: (row: number) => boolean,
): void {
  const { codes } = column;
  const numbers = column.numbersOf(codes);
  const captures = new Array<Capture | null | undefined>(column.size);
  let vainEntries = 0;
  for (let row = 0, { length } = codes; row < length && vainEntries < VAIN_ENTRIES_MAX; row += 1) {
    const code = codes[row] as number;
    if (code < FIRST_ENTRY) continue;
    // The numbers of an entry's rows follow each other.
    const start = numbers?.starts[code] ?? 0;
    if (numbers !== null) numbers.starts[code] = start + (numbers.widths[code] as number);
    if (!isOwnMessage(row)) continue;
    if (captures[code] === undefined) {
      captures[code] = captureOf(code);
      vainEntries += 1;
    }
    const capture = captures[code];
    if (!capture || (numbers === null && capture.pieces.length > 1)) continue;
    vainEntries = 0;
    let value = capture.pieces[0] as string;
    for (let piece = 1; piece < capture.pieces.length; piece += 1)
      value += `${numbers?.values[start + capture.numbersBefore + piece - 1]}${capture.pieces[piece]}`;
    result[row] = values.codeOf(value);
  }
}

/**
 * The value that the pattern gives this label, for some rows or for all. `parts` has texts and the names of captures in turns.
 * Throws DamagedBlock.
 */
export function capturedOf(
  block: OpenBlock,
  parts: readonly string[],
  label: string,
  rows?: Uint16Array,
): Coded {
  const position = parts.findIndex((name, at) => at % 2 === 1 && name === label && name !== '_');
  if (position < 0) return codedIn([]);
  const texts = parts.slice(0, position + 2).filter((_, at) => at % 2 === 0);
  const isSimple =
    texts.at(-1) !== '' && parts.join('').length <= PATTERN_CHARS_MAX && /^[ -~]*$/.test(texts.join(''));
  const spelling = codedIn(
    block.columns.filter(({ layout }) => layout.role === 'recognized' && layout.name === 'spelling'),
  );
  const ownMessage = spelling.values.indexOf('message');
  const codes = new Uint16Array(block.head.rows).fill(OVERFLOW);
  const values = new Values();
  if (isSimple && ownMessage >= 0) {
    const delimiters = texts.map(delimiterOf);
    const isOwnMessage = (row: number): boolean => (spelling.codes?.[row] ?? MISSING) === ownMessage;
    for (const column of block.columns.filter(({ layout }) => layout.role === 'message')) {
      const entries = column.layout.pages.flatMap((page) =>
        block.page(page).latin1.split('\xff', page.entries),
      );
      const captureOf = (code: number): Capture | null =>
        captureIn(entries[code - FIRST_ENTRY] as string, delimiters);
      addCaptures(codes, values, column, captureOf, isOwnMessage);
    }
  }
  return { codes: rows === undefined ? codes : mapped(rows, codes), values: values.all, isComplete: false };
}
