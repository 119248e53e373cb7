// Replaces all matches of an RE2 expression in linear time. re2js compiles the expression, but its own search is too slow for every line,
// and forgets at each match what it has read ahead, which makes a loop over the matches quadratic. This search backtracks, and remembers
// for the whole text at which positions each branch has been tried.
import { RE2JS } from 're2js';
import { ASCII, type Instruction, OP, type Program } from '../../common/regexp/program.ts';
import { type Sign, signOf } from './signs.ts';

const CAPTURE = 3;
const AT = { lineStart: 1, lineEnd: 2, start: 4, end: 8, wordEdge: 16, noWordEdge: 32 } as const;
const LINE_FEED = 0x0a;
/** For each of the two arrays below. They take memory only as far as a search has written to them. */
const WORDS_MAX = 2 * 1024 * 1024;

/** A bit for each branch at each position from `origin` on. All bits are 0 between two searches. */
const tried = new Int32Array(WORDS_MAX);
/** Pairs of an instruction and a position to try next, or of a group's edge, as a negative number, and its former position. */
const stack = new Int32Array(WORDS_MAX);

/** The searches in a text have taken too much time or memory. */
export class TooCostly extends Error {}

/** The instructions that all searches in one text may still run. */
export interface Budget {
  steps: number;
}

const isWordCode = (code: number): boolean =>
  (code >= 0x30 && code <= 0x39) || code === 0x5f || ((code | 0x20) >= 0x61 && (code | 0x20) <= 0x7a);

function anchorsAt(text: string, at: number): number {
  const before = at > 0 ? text.charCodeAt(at - 1) : -1;
  const after = at < text.length ? text.charCodeAt(at) : -1;
  let anchors: number = isWordCode(before) === isWordCode(after) ? AT.noWordEdge : AT.wordEdge;
  if (before < 0) anchors |= AT.start | AT.lineStart;
  if (before === LINE_FEED) anchors |= AT.lineStart;
  if (after < 0) anchors |= AT.end | AT.lineEnd;
  if (after === LINE_FEED) anchors |= AT.lineEnd;
  return anchors;
}

/** A set of code points, with a table for ASCII. */
class Characters {
  readonly #ascii: Uint8Array;
  readonly #test: (rune: number) => boolean;

  constructor(test: (rune: number) => boolean) {
    this.#ascii = Uint8Array.from({ length: ASCII }, (_, rune) => Number(test(rune)));
    this.#test = test;
  }

  has(rune: number): boolean {
    return rune < ASCII ? this.#ascii[rune] === 1 : this.#test(rune);
  }
}

const widthOf = (rune: number): number => (rune > 0xffff ? 2 : 1);

/** Thousands of instructions share a few hundred of these. */
const knownCharacters = new Map<string, Characters>();

function charactersOf(instruction: Instruction): Characters {
  const key = `${instruction.arg} ${instruction.runes.join()}`;
  let known = knownCharacters.get(key);
  if (known === undefined) {
    known = new Characters((rune) => instruction.matchRune(rune));
    knownCharacters.set(key, known);
  }
  return known;
}

/** The characters at which a match can begin. Null if it can be empty. */
function firstCharactersOf({ inst, start }: Program): Characters | null {
  const first = new Set<Characters>();
  const reached = new Set([start]);
  for (const at of reached) {
    const instruction = inst[at] as Instruction;
    const { op, out, arg } = instruction;
    if (op === OP.match) return null;
    if (op >= OP.rune) first.add(charactersOf(instruction));
    else if (op !== OP.fail) reached.add(out);
    if (op <= OP.altMatch) reached.add(arg);
  }
  const all = [...first];
  return new Characters((rune) => all.some((one) => one.has(rune)));
}

/** Returns the replacement of a match. A group that took no part in it is empty. */
export type Replacer = (group: (index: 0 | 1 | 2) => string) => string;

export class Pattern {
  readonly instructions: number;
  /** Four numbers for each instruction: its operation, the next instruction, its argument, and for a branch its bit in `tried`. */
  readonly #code: Int32Array;
  readonly #characters: readonly (Characters | null)[];
  readonly #start: number;
  readonly #first: Characters | null;
  readonly #sign: Sign | null;
  readonly #wordsPerPosition: number;
  /** The start and the end of the match and of two groups. */
  readonly #edges = new Int32Array(6);
  #origin = 0;
  /** The last position that has bits in `tried`. */
  #furthest = -1;
  /** Where the sign was last found in the current text. */
  #signAt = -1;

  /** Throws the syntax errors of re2js. */
  constructor(source: string) {
    const program: Program = RE2JS.compile(source).re2().prog;
    let branches = 0;
    this.#code = Int32Array.from(
      program.inst.flatMap(({ op, out, arg }) => [op, out, arg, op <= OP.altMatch ? branches++ : 0]),
    );
    this.#characters = program.inst.map((one) => (one.op >= OP.rune ? charactersOf(one) : null));
    this.instructions = program.inst.length;
    this.#start = program.start;
    this.#sign = signOf(program);
    this.#first = firstCharactersOf(program);
    this.#wordsPerPosition = Math.ceil(branches / 32);
  }

  /** Has the results of Go's Regexp.ReplaceAllString. Throws TooCostly. */
  replaceAll(text: string, replacer: Replacer, budget: Budget): string {
    const edges = this.#edges;
    const group = (index: number): string => text.slice(edges[2 * index], edges[2 * index + 1]);
    let result = '';
    let lastEnd = -1;
    this.#signAt = -1;
    try {
      for (let at = this.#skip(text, 0); at <= text.length; at = this.#skip(text, at)) {
        const end = this.#matchAt(text, at, budget);
        // An empty match right after another does not count.
        if (end > lastEnd) {
          edges[0] = at;
          edges[1] = end;
          result += text.slice(Math.max(0, lastEnd), at) + replacer(group);
          lastEnd = end;
        }
        if (end >= 0) edges.fill(0);
        at = end > at ? end : at + widthOf(text.codePointAt(at) ?? 0);
      }
    } finally {
      edges.fill(0);
      this.#forget(0);
    }
    return lastEnd < 0 ? text : result + text.slice(lastEnd);
  }

  /** The next position at which a match can begin, or one beyond the text. */
  #skip(text: string, from: number): number {
    const first = this.#first;
    if (first === null) return from;
    for (let at = this.#skipToSign(text, from); at < text.length;) {
      const rune = text.codePointAt(at) as number;
      if (first.has(rune)) return at;
      at += widthOf(rune);
    }
    return text.length + 1;
  }

  #skipToSign(text: string, from: number): number {
    const sign = this.#sign;
    if (sign === null) return from;
    if (this.#signAt < from) this.#signAt = text.indexOf(sign.text, from);
    // A character takes up to two code units.
    return this.#signAt < 0 ? text.length : Math.max(from, this.#signAt - 2 * sign.charsBefore);
  }

  #forget(origin: number): void {
    const words = Math.min(WORDS_MAX, (this.#furthest - this.#origin + 1) * this.#wordsPerPosition);
    for (let word = 0; word < words; word += 1) tried[word] = 0;
    this.#origin = origin;
    this.#furthest = origin - 1;
  }

  /** The end of the preferred match that begins at a position, or -1. */
  #matchAt(text: string, from: number, budget: Budget): number {
    const code = this.#code;
    const edges = this.#edges;
    const width = this.#wordsPerPosition;
    // In a long word, each attempt overlaps the next. Forgetting then repeats some steps, but makes room.
    if (from > this.#furthest || (from - this.#origin) * width > WORDS_MAX / 2) this.#forget(from);
    let next = this.#start;
    let at = from;
    let depth = 0;
    for (;;) {
      budget.steps -= 1;
      if (budget.steps < 0 || depth === WORDS_MAX) throw new TooCostly();
      const current = next;
      const op = code[4 * current] as number;
      const arg = code[4 * current + 2] as number;
      next = code[4 * current + 1] as number;
      if (op >= OP.rune) {
        if (at < text.length) {
          const rune = text.codePointAt(at) as number;
          at += widthOf(rune);
          if ((this.#characters[current] as Characters).has(rune)) continue;
        }
      } else if (op <= OP.altMatch) {
        const bit = code[4 * current + 3] as number;
        const word = (at - this.#origin) * width + (bit >> 5);
        if (word >= WORDS_MAX) throw new TooCostly();
        if (((tried[word] as number) & (1 << bit)) === 0) {
          tried[word] = (tried[word] as number) | (1 << bit);
          if (at > this.#furthest) this.#furthest = at;
          stack[depth++] = arg;
          stack[depth++] = at;
          continue;
        }
      } else if (op === OP.match) {
        // The branches that led here have not failed, and the next match may begin at this position.
        tried.fill(0, (at - this.#origin) * width, (at - this.#origin + 1) * width);
        return at;
      } else if (op === CAPTURE && arg < edges.length) {
        stack[depth++] = -arg;
        stack[depth++] = edges[arg] as number;
        edges[arg] = at;
        continue;
      } else if (op === OP.anchor ? (arg & ~anchorsAt(text, at)) === 0 : op !== OP.fail) continue;
      // This way has failed, so go back to the last branch.
      do {
        if (depth === 0) return -1;
        at = stack[--depth] as number;
        next = stack[--depth] as number;
        if (next < 0) edges[-next] = at;
      } while (next < 0);
    }
  }
}
