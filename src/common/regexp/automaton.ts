// Runs the program of an RE2 expression as a table with a row for each state, which takes one look-up for each character and never
// backtracks. re2js takes ten times as long, and far longer with `\b` or `^`. Rows are filled when a text first needs them.
//
// It answers one of two questions:
//
//   text             whether the expression matches a text. It is unsure about characters beyond ASCII.
//   words, anywhere  whether it may match a field that is parsed from some bytes. Such a field is a piece of the bytes, perhaps with
//                    JSON's escapes resolved, in several layers. With `words`, no field begins or ends between two letters or digits.
import { type BytePairs, PAIRS_BYTES } from './byte-pairs.ts';
import { ASCII, BACKSLASH, ESCAPED, type Instruction, OP, type Program, pairsOf } from './program.ts';

export type Mode = 'text' | 'words' | 'anywhere';

const AT = { lineStart: 1, lineEnd: 2, start: 4, end: 8, wordEdge: 16, noWordEdge: 32, all: 63 } as const;

/** These two bound the time for filling the table, and its size to 1 MiB. Beyond them, it is unsure. */
const INSTRUCTIONS_MAX = 500;
const STATES_MAX = 1024;
/** For the bytes of one record, which are read without a time limit. */
const FILLS_MAX = 256;
/** From a longer run of possible pairs on, all bytes are read. */
const RUN_BYTES_MAX = 96;

/** The column after those of the bytes. */
const END = 256;
const COLUMNS = END + 1;
/** A cell has the position of the next row, which is above 0, or one of these. */
const UNFILLED = 0;
const NO = -1;
const YES = -2;
const UNSURE = -3;
const FIRST_ROW = 1;
/** What a state takes of V8's heap, roughly. */
const BYTES = { state: 200, thread: 12 } as const;

const LINE_FEED = 0x0a;
/** Without case, k and s also match the Kelvin sign and the long s. */
const OTHER_CASES = [0x212a, 0x17f];

/** What anchors and escapes need to know about a character. `edge` is the start or the end of the text. */
type Kind = 'edge' | 'word' | 'lineFeed' | 'backslash' | 'other';

interface State {
  /** The instructions at which begun matches continue, ascending. */
  readonly threads: readonly number[];
  readonly before: Kind;
}

const answerOf = (cell: number): boolean | null => (cell === UNSURE ? null : cell === YES);
const endOf = (cell: number, at: number): number | null => (cell === UNSURE ? null : cell === YES ? at : -1);

function takes(instruction: Instruction, code: number): boolean {
  if (code < ASCII) return instruction.matchRune(code);
  return (instruction.runes.at(-1) ?? 0) >= ASCII || OTHER_CASES.some((rune) => instruction.matchRune(rune));
}

/** The anchors that hold between two characters of a text. */
function anchorsBetween(before: Kind, after: Kind): number {
  let anchors: number = (before === 'word') === (after === 'word') ? AT.noWordEdge : AT.wordEdge;
  if (before === 'edge') anchors |= AT.start | AT.lineStart;
  if (before === 'lineFeed') anchors |= AT.lineStart;
  if (after === 'edge') anchors |= AT.end | AT.lineEnd;
  if (after === 'lineFeed') anchors |= AT.lineEnd;
  return anchors;
}

export class Automaton {
  readonly #program: Program;
  readonly #mode: Mode;
  readonly #onGrowth: (bytes: number) => void;
  readonly #hasAnchors: boolean;
  /** True if a match can only begin at the start of the text. */
  readonly #isAnchored: boolean;
  readonly #pairs: BytePairs | null = null;
  readonly #states: State[] = [];
  readonly #rows = new Map<string, number>();
  /** By instruction, the last call of `#follow` that came to it. */
  readonly #visits: Int32Array;
  #visit = 0;
  #fillsLeft = 0;
  #table = new Int32Array(0);

  constructor(program: Program, mode: Mode, onGrowth: (bytes: number) => void) {
    const { inst } = program;
    this.#program = program;
    this.#mode = mode;
    this.#onGrowth = onGrowth;
    this.#visits = new Int32Array(inst.length);
    this.#hasAnchors = inst.some(({ op }) => op === OP.anchor);
    this.#isAnchored = mode === 'text' && this.#follow([], AT.all & ~AT.start)?.length === 0;
    this.#rowOf([], this.#hasAnchors ? 'edge' : 'other');
    if (inst.length > INSTRUCTIONS_MAX || inst.some(({ op }) => op > OP.last)) this.#table.fill(UNSURE);
    else if (mode !== 'text') this.#pairs = pairsOf(program);
    if (this.#pairs !== null) onGrowth(PAIRS_BYTES);
  }

  /** For the mode `text`: the first position at which a match ends, or -1. Null if it is unsure. */
  matchEndIn(text: string): number | null {
    let table = this.#table;
    let row = FIRST_ROW;
    for (let at = 0, { length } = text; at < length; at += 1) {
      const code = text.charCodeAt(at);
      if (code >= ASCII) return null;
      const next = table[row + code] as number;
      if (next > 0) row = next;
      else {
        row = this.#cellAt(row, code);
        if (row < 0) return endOf(row, at);
        table = this.#table;
      }
    }
    return endOf(this.#cellAt(row, END), text.length);
  }

  /**
   * For the other modes, and bytes without colours and `\u`. It reads only the runs of pairs that a match can have.
   * Only false is certain. Null means that it has given up.
   */
  testBytes(bytes: Uint8Array, from: number, to: number): boolean | null {
    const pairs = this.#pairs;
    this.#fillsLeft = FILLS_MAX;
    if (pairs === null) return this.#read(bytes, from, to);
    for (let start = pairs.find(bytes, from, to); start >= 0;) {
      let end = start + 2;
      while (start > from && pairs.hasAt(bytes, start - 1)) start -= 1;
      while (end < to && pairs.hasAt(bytes, end - 1)) end = end - start < RUN_BYTES_MAX ? end + 1 : to;
      // Anchors depend on the characters beside the run, and the one before it may be an escape.
      const verdict =
        end - start >= pairs.matchBytes &&
        this.#read(bytes, Math.max(from, start - 2), Math.min(to, end + 1));
      if (verdict !== false) return verdict;
      start = pairs.find(bytes, end, to);
    }
    return false;
  }

  #read(bytes: Uint8Array, from: number, to: number): boolean | null {
    let row = FIRST_ROW;
    for (let at = from; this.#fillsLeft > 0; at += 1) {
      // Without a call in this loop, V8 checks the two arrays only before it.
      for (const table = this.#table; at < to; at += 1) {
        const next = table[row + (bytes[at] as number)] as number;
        if (next <= 0) break;
        row = next;
      }
      row = this.#cellAt(row, at < to ? (bytes[at] as number) : END);
      if (row < 0) return answerOf(row);
    }
    return null;
  }

  #cellAt(row: number, code: number): number {
    const known = this.#table[row + code] as number;
    if (known !== UNFILLED) return known;
    this.#fillsLeft -= 1;
    // A full table learns nothing more, so that no expression keeps it busy.
    if (this.#states.length === STATES_MAX) return UNSURE;
    const state = this.#states[(row - FIRST_ROW) / COLUMNS] as State;
    const cell = this.#mode === 'text' ? this.#stepInText(state, code) : this.#stepInBytes(state, code);
    if (code < ASCII || code === END) this.#table[row + code] = cell;
    else this.#table.fill(cell, row + ASCII, row + END);
    return cell;
  }

  #kindOf(code: number): Kind {
    if (this.#mode !== 'text' && code === BACKSLASH) return 'backslash';
    if (!this.#hasAnchors || this.#mode === 'anywhere') return 'other';
    const character = String.fromCharCode(code);
    if (this.#mode === 'words') return /[A-Za-z\d]/.test(character) ? 'word' : 'other';
    if (code === END) return 'edge';
    if (code === LINE_FEED) return 'lineFeed';
    return /\w/.test(character) ? 'word' : 'other';
  }

  #stepInText({ threads, before }: State, code: number): number {
    const kind = this.#kindOf(code);
    const waiting = this.#follow(threads, anchorsBetween(before, kind));
    if (waiting === null) return YES;
    if (code === END) return NO;
    const next = waiting.filter((one) => takes(one, code)).map(({ out }) => out);
    return next.length === 0 && this.#isAnchored ? NO : this.#rowOf(next, kind);
  }

  /** Follows all readings of a byte at once. */
  #stepInBytes({ threads, before }: State, code: number): number {
    const character = String.fromCharCode(code);
    const escaped = before === 'backslash' ? ESCAPED[character] : undefined;
    const kind = escaped === undefined ? this.#kindOf(code) : 'other';
    const waiting = this.#follow(threads, before === 'word' && kind === 'word' ? AT.noWordEdge : AT.all);
    if (waiting === null) return YES;
    if (code === END) return NO;
    const next = waiting
      .filter((one) => takes(one, code) || (escaped !== undefined && takes(one, escaped)))
      .map(({ out }) => out);
    // The byte may be no character: it may begin an escape, or belong to a character of several bytes.
    if (code === BACKSLASH || code >= ASCII) next.push(...threads);
    return this.#rowOf(next, kind);
  }

  /** The instructions at which these threads and a new one wait for a character. Null if one has matched. */
  #follow(threads: readonly number[], anchors: number): Instruction[] | null {
    const waiting: Instruction[] = [];
    const left = [this.#program.start, ...threads];
    this.#visit += 1;
    for (let at = left.pop(); at !== undefined; at = left.pop()) {
      if (this.#visits[at] === this.#visit) continue;
      this.#visits[at] = this.#visit;
      const instruction = this.#program.inst[at] as Instruction;
      const { op, out, arg } = instruction;
      if (op === OP.match) return null;
      if (op === OP.fail || (op === OP.anchor && (arg & ~anchors) !== 0)) continue;
      if (op >= OP.rune) waiting.push(instruction);
      else left.push(out);
      if (op <= OP.altMatch) left.push(arg);
    }
    return waiting;
  }

  #rowOf(given: number[], before: Kind): number {
    const threads = given.length < 2 ? given : [...new Set(given)].sort((one, other) => one - other);
    const key = before + String.fromCharCode(...threads);
    const known = this.#rows.get(key);
    if (known !== undefined) return known;
    const row = FIRST_ROW + COLUMNS * this.#states.length;
    const former = this.#table;
    if (row >= former.length) {
      this.#table = new Int32Array(FIRST_ROW + COLUMNS * Math.max(1, 2 * this.#states.length));
      this.#table.set(former);
    }
    this.#states.push({ threads, before });
    this.#rows.set(key, row);
    this.#onGrowth(this.#table.byteLength - former.byteLength + BYTES.state + BYTES.thread * threads.length);
    return row;
  }
}
