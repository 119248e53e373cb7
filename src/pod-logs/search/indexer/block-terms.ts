// What the columns of a block have in common: the words of their dictionaries, and the words and trigrams of text that is in none.
// `replaceWords` is the hottest loop of the indexer, so it copies four bytes at a time until it meets a digit.

import { anchorsIn, UNANCHORED_HASH } from '../anchors.ts';
import { NOT_HEX, PLACEHOLDERS, placeholderOf, SHORT_DIGITS_MAX } from '../blocks/layout.ts';
import { TrigramWriter } from '../blocks/trigrams.ts';
import { ALL_PARTS, pageLocation, WordTableWriter } from '../blocks/word-table.ts';
import { ByteView, commonBytes } from '../byte-view.ts';
import { ASCII_LETTERS, FNV_BASIS, hashStep, LONG_WORD_HASH, WordCursor } from '../words.ts';

export const VALUE_BYTES_MAX = 8 * 1024;

const REPLACED = new ByteView(Buffer.alloc(VALUE_BYTES_MAX));

/** The result of `BlockTerms.replaceWords`, until its next call. */
export const replaced = {
  text: REPLACED,
  sizeBytes: 0,
  numbers: new Uint16Array(VALUE_BYTES_MAX / 2),
  count: 0,
};

const SPACE = 0x20;
const MINUS = 0x2d;
const DOT = 0x2e;
const ZERO = 0x30;
const COLON = 0x3a;
const EQUALS = 0x3d;
const ASCII = 0x80;

const cursor = new WordCursor();

const isDigit = (byte: number): boolean => (byte - ZERO) >>> 0 < 10;

/** Its lowest set bit is in the first of the four bytes that is a digit. 0 if none is. */
function digitsIn(four: number): number {
  const distances = four ^ 0x30303030;
  return ((distances - 0x0a0a0a0a) | 0) & ~distances & 0x80808080;
}

/** Copies bytes to `targetAt` in REPLACED, and returns the position of the first digit, or else `to`. It may copy a few more. */
function copyToDigit(view: DataView, from: number, to: number, targetAt: number): number {
  const target = REPLACED.view;
  const shift = targetAt - from;
  let at = from;
  for (; at + 4 <= to; at += 4) {
    const four = view.getInt32(at, true);
    target.setInt32(at + shift, four, true);
    const digits = digitsIn(four);
    if (digits !== 0) return at + ((31 - Math.clz32(digits & -digits)) >>> 3);
  }
  for (; at < to && !isDigit(view.getUint8(at)); at += 1) target.setUint8(at + shift, view.getUint8(at));
  return at;
}

/** Where an address or a version ends whose first number ends at `from`. 0 if it has fewer than three numbers. */
function dottedEnd(bytes: Uint8Array, from: number, to: number): number {
  let at = from;
  let dots = 0;
  for (; at + 1 < to && bytes[at] === DOT && isDigit(bytes[at + 1] as number); dots += 1)
    for (at += 2; at < to && isDigit(bytes[at] as number);) at += 1;
  return dots >= 2 ? at : 0;
}

/** Whether a date, a time or a fraction continues at `at`. */
function continues(bytes: Uint8Array, at: number, to: number): boolean {
  if (at + 1 >= to) return false;
  const sign = bytes[at] as number;
  return sign >= MINUS && sign <= COLON && isDigit(bytes[at + 1] as number);
}

export class BlockTerms {
  readonly words = new WordTableWriter();
  /** The trigrams of replaced words. Hexadecimal words are left out: a few hundred of them have every such trigram. */
  readonly placeholderTrigrams = new TrigramWriter();
  readonly overflowTrigrams = new TrigramWriter();
  /** The part of each row. */
  readonly parts: Uint8Array;
  pages = 0;
  /** How many more keys anchors may add to the table of words. */
  anchorsLeft = 0;
  /** By a short number and its length: 1 if the table has it. */
  readonly #hasShort = new Uint8Array((SHORT_DIGITS_MAX + 1) * 10 ** SHORT_DIGITS_MAX);

  constructor(rows: number) {
    this.parts = new Uint8Array(rows);
  }

  add(bytes: Uint8Array, from: number, to: number, row: number): void {
    this.overflowTrigrams.add(bytes, from, to);
    this.addWords(bytes, from, to, this.parts[row] as number);
  }

  /** Adds the words of the entry [from, to) of a page, without those that the entry at `previous` begins with too. */
  addEntry({ bytes, view }: ByteView, previous: number, from: number, to: number, page: number): void {
    let start = from + commonBytes(view, previous, from, Math.min(from - previous, to - from));
    while (start > from && bytes[start - 1] !== SPACE) start -= 1;
    this.addWords(bytes, start, to, pageLocation(page));
  }

  /** The text is a line, or the value with its long word. */
  addLongWord(text: Uint8Array, row: number): void {
    const { words } = this;
    const part = this.parts[row] as number;
    words.add(LONG_WORD_HASH, part);
    const before = words.count;
    for (const hash of this.anchorsLeft > 0 ? anchorsIn(text) : [UNANCHORED_HASH]) words.add(hash, part);
    this.anchorsLeft -= words.count - before;
  }

  addWords(bytes: Uint8Array, from: number, to: number, location: number): void {
    for (let at = from; cursor.find(bytes, at, to); at = cursor.end) this.words.add(cursor.hash, location);
  }

  /** Writes the value to `replaced`. It keeps the short numbers that people search for: `status 503`, `code=137`, `10.0.3.17`. */
  replaceWords({ bytes, view }: ByteView, from: number, to: number, row: number): void {
    const text = REPLACED.bytes;
    let size = 0;
    let dottedTo = 0;
    replaced.count = 0;
    for (let at = from; ;) {
      const gap = at;
      at = copyToDigit(view, at, to, size);
      size += at - gap;
      if (at >= to) break;
      const start = at;
      const before = start === from ? SPACE : (bytes[start - 1] as number);
      let number = 0;
      for (; at < to && at - start < SHORT_DIGITS_MAX && isDigit(bytes[at] as number); at += 1)
        number = 10 * number + (bytes[at] as number) - ZERO;
      const after = at < to ? (bytes[at] as number) : SPACE;
      if ((before | after) >= ASCII || ASCII_LETTERS[before] !== 0 || ASCII_LETTERS[after] !== 0) {
        const placeholder = this.#hideWord(bytes, gap, start, to, row);
        size -= start - cursor.start;
        text[size++] = placeholder;
        at = cursor.end;
        continue;
      }
      this.#hideShort(bytes, start, at, number);
      if (after === DOT && at > dottedTo) dottedTo = dottedEnd(bytes, at, to);
      const isWanted =
        at <= dottedTo || ((before === SPACE || before === EQUALS) && !continues(bytes, at, to));
      const isKept = isWanted && (at - start === 1 || bytes[start] !== ZERO);
      if (isKept) replaced.numbers[replaced.count++] = number;
      text[size++] = isKept ? PLACEHOLDERS.kept : PLACEHOLDERS.short;
    }
    replaced.sizeBytes = size;
  }

  /** Times put each short number into nearly every part, so the table does not list those. */
  #hideShort(bytes: Uint8Array, from: number, to: number, number: number): void {
    const key = (SHORT_DIGITS_MAX + 1) * number + to - from;
    if (this.#hasShort[key] === 1) return;
    this.#hasShort[key] = 1;
    this.addWords(bytes, from, to, ALL_PARTS);
  }

  /** Moves the cursor to the word in [from, to) whose first digit is at `digit`, and returns its placeholder. */
  #hideWord(bytes: Uint8Array, from: number, digit: number, to: number, row: number): number {
    let start = digit;
    while (start > from && ASCII_LETTERS[bytes[start - 1] as number] !== 0) start -= 1;
    let hash = FNV_BASIS;
    let others = 0;
    let end = start;
    for (; end < to; end += 1) {
      const letter = ASCII_LETTERS[bytes[end] as number] as number;
      if (letter === 0) break;
      hash = hashStep(hash, letter);
      others += NOT_HEX[letter] as number;
    }
    const isAscii =
      (start === from || (bytes[start - 1] as number) < ASCII) &&
      (end === to || (bytes[end] as number) < ASCII);
    cursor.start = start;
    cursor.end = end;
    cursor.hash = hash;
    if (!isAscii) for (let at = from; cursor.find(bytes, at, to) && !cursor.hasDigit;) at = cursor.end;
    this.words.add(cursor.hash, this.parts[row] as number);
    if (others > 0 || !isAscii) this.placeholderTrigrams.add(bytes, cursor.start, cursor.end);
    return isAscii && others < 2 ? PLACEHOLDERS.id : placeholderOf(bytes, cursor.start, cursor.end);
  }
}
