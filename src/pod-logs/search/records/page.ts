// Unpacked bytes with one cell for each of their records. Parsing a record takes a hundred times as long as looking for a text in its bytes,
// so most records are ruled out here, with one pass over many cells for each text.
import { binarySearch } from '../../../common/lib/binary-search.ts';
import { searchOf } from './needle-search.ts';
import type { Needle } from './prefilter.ts';

/** Of a longer key or value, only this much is searched. */
export const SEARCHED_BYTES_MAX = 1024 * 1024;
/** A page is searched in pieces of about this size. V8 allocates larger texts three times as slowly. */
const PIECE_BYTES = 96 * 1024;

/** What can hide a needle: the escape of one of its characters or of a backslash, and the colours that are removed from a line. */
const HIDING_ESCAPE = /\\u00(?:1b|(?!2[267bf]|3[cde]|60)[2-7])/iy;
/** A clock may begin with the last digits of an escape. */
const STORED_HIDING_ESCAPE = new RegExp(String.raw`${HIDING_ESCAPE.source}|\\u00\d{2,3}:`, 'i');

const COLOUR_START = Buffer.from('\u001b[');
const ESCAPE_START = Buffer.from('\\u00');

/** For a page of a batch with columns, whose clocks are not restored yet. Most pages lack a rare needle, and are never decoded. */
export function mayBeInStored(stored: Buffer, needle: Needle): boolean {
  const search = searchOf(needle.text, true);
  for (let from = 0; from < stored.length; from += PIECE_BYTES) {
    const to = Math.min(stored.length, from + PIECE_BYTES + needle.text.length);
    if (search(stored, from, to)(from) >= 0) return true;
  }
  if (stored.includes(COLOUR_START)) return true;
  const escapeAt = stored.indexOf(ESCAPE_START);
  return escapeAt >= 0 && STORED_HIDING_ESCAPE.test(stored.toString('latin1', escapeAt));
}

const isAlphanumeric = (byte: number): boolean =>
  (byte >= 0x30 && byte <= 0x39) || ((byte | 0x20) >= 0x61 && (byte | 0x20) <= 0x7a);

/** The cells that begin in the same PIECE_BYTES. */
interface Piece {
  readonly from: number;
  readonly to: number;
  /** The cells that may hide a needle. */
  hiding: readonly number[] | null;
  /** Which cells contain each needle. */
  readonly marks: WeakMap<Needle, Uint8Array>;
}

/** Where the value is within a cell. */
interface Values {
  valueFrom(cell: number): number;
  valueTo(cell: number): number;
}

export class RecordPage {
  readonly bytes: Buffer;
  readonly #starts: Int32Array;
  readonly #cells: number;
  readonly #values: Values;
  readonly #pieces: (Piece | undefined)[] = [];
  #containing: WeakMap<Buffer, Uint8Array> | undefined;

  /** `starts` has where each cell begins, and where the last one ends. */
  constructor(bytes: Buffer, starts: Int32Array, values: Values) {
    this.bytes = bytes;
    this.#starts = starts;
    this.#cells = starts.length - 1;
    this.#values = values;
  }

  startOf(cell: number): number {
    return this.#starts[cell] as number;
  }

  sizeOf(cell: number): number {
    return this.startOf(cell + 1) - this.startOf(cell);
  }

  /** Whether the cell's value has exactly these bytes. */
  contains(cell: number, wanted: Buffer): boolean {
    return wanted.length === 0 || (this.#containing?.get(wanted) ?? this.#find(wanted))[cell] === 1;
  }

  #find(wanted: Buffer): Uint8Array {
    const marks = new Uint8Array(this.#cells);
    for (let cell = 0, at = this.bytes.indexOf(wanted); at >= 0;) {
      while (this.startOf(cell + 1) <= at) cell += 1;
      const from = this.#values.valueFrom(cell);
      if (at >= from && at + wanted.length <= this.#values.valueTo(cell)) marks[cell] = 1;
      at = this.bytes.indexOf(wanted, at < from ? from : this.startOf(cell + 1));
    }
    this.#containing ??= new WeakMap();
    this.#containing.set(wanted, marks);
    return marks;
  }

  /** False only if no field of the cell can have the needle. With `cutsWords`, a field may end within a word. */
  mayHave(cell: number, needle: Needle, cutsWords: boolean): boolean {
    // A word may end where the searched part does.
    if (this.sizeOf(cell) > SEARCHED_BYTES_MAX) return true;
    const index = Math.floor(this.startOf(cell) / PIECE_BYTES);
    const piece = this.#pieces[index] ?? this.#pieceAt(index);
    const marks = piece.marks.get(needle) ?? this.#mark(piece, needle, needle.endsWord && !cutsWords);
    return marks[cell - piece.from] === 1;
  }

  #pieceAt(index: number): Piece {
    const [from, to] = [index, index + 1].map((edge) =>
      binarySearch(this.#cells, (cell) => this.startOf(cell) >= edge * PIECE_BYTES),
    ) as [number, number];
    const piece: Piece = { from, to, hiding: null, marks: new WeakMap() };
    this.#pieces[index] = piece;
    return piece;
  }

  #hidingIn(start: number, end: number): number[] {
    const bytes = this.bytes.subarray(start, end);
    if (!bytes.includes(ESCAPE_START) && !bytes.includes(COLOUR_START)) return [];
    const text = bytes.toString('latin1');
    const hiding: number[] = [];
    const hide = (at: number): number => {
      const found = binarySearch(this.#cells, (cell) => this.startOf(cell + 1) > start + at);
      hiding.push(found);
      return this.startOf(found + 1) - start;
    };
    for (let at = text.indexOf('\\u00'); at >= 0;) {
      HIDING_ESCAPE.lastIndex = at;
      at = text.indexOf('\\u00', HIDING_ESCAPE.test(text) ? hide(at) : at + 1);
    }
    for (let at = text.indexOf('\u001b['); at >= 0;) at = text.indexOf('\u001b[', hide(at));
    return hiding;
  }

  #mark(piece: Piece, needle: Needle, endsWord: boolean): Uint8Array {
    const start = this.startOf(piece.from);
    const to = Math.min(this.startOf(piece.to), start + PIECE_BYTES + SEARCHED_BYTES_MAX);
    const marks = new Uint8Array(piece.to - piece.from);
    piece.hiding ??= this.#hidingIn(start, to);
    for (const cell of piece.hiding) marks[cell - piece.from] = 1;
    const find = searchOf(needle.text, false)(this.bytes, start, to);
    for (let cell = piece.from, at = find(start); at >= 0;) {
      const end = at + needle.text.length;
      while (this.startOf(cell + 1) < end) cell += 1;
      const continues = endsWord && isAlphanumeric(this.bytes[end] ?? 0) && this.#isInValue(cell, end);
      if (!continues) marks[cell - piece.from] = 1;
      // The next one may overlap this one.
      at = find(continues ? at + 1 : this.startOf(cell + 1));
    }
    piece.marks.set(needle, marks);
    return marks;
  }

  /** Outside of the value, a byte that looks like a letter may be a length. */
  #isInValue(cell: number, position: number): boolean {
    return position > this.#values.valueFrom(cell) && position < this.#values.valueTo(cell);
  }
}
