// The program of an RE2 expression, and what it tells about the bytes of a match.
import { BytePairs } from './byte-pairs.ts';

/** These types and the numbers below are those of re2js 2.14. */
export interface Instruction {
  readonly op: number;
  readonly out: number;
  readonly arg: number;
  readonly runes: Int32Array;
  matchRune(rune: number): boolean;
}

export interface Program {
  readonly inst: readonly Instruction[];
  readonly start: number;
}

export const OP = { altMatch: 2, anchor: 4, fail: 5, match: 6, rune: 8, oneRune: 9, last: 11 } as const;

export const ASCII = 128;
export const BACKSLASH = 0x5c;
/** The characters that JSON writes as a backslash and a letter. */
export const ESCAPED: Readonly<Record<string, number>> = { b: 0x08, f: 0x0c, n: 0x0a, r: 0x0d, t: 0x09 };

/** With shorter matches or more pairs, an automaton is as fast. */
const MATCH_CHARS_MIN = 4;
const PAIRS_MAX = 400;
const MATCH_CHARS_MAX = 32;

const BYTES = Array.from({ length: 256 }, (_, byte) => byte);
/** These may be a part of any character. */
const PARTIAL_BYTES = [BACKSLASH, ...BYTES.slice(ASCII)];

/** The instructions that come next and take a character or end a match, if all anchors hold. */
function reachedFrom({ inst }: Program, starts: readonly number[]): Instruction[] {
  const reached = new Set(starts);
  for (const at of reached) {
    const { op, out, arg } = inst[at] as Instruction;
    if (op < OP.rune && op !== OP.match && op !== OP.fail) reached.add(out);
    if (op <= OP.altMatch) reached.add(arg);
  }
  return Array.from(reached, (at) => inst[at] as Instruction).filter(
    ({ op }) => op >= OP.rune || op === OP.match,
  );
}

function shortestMatchOf(program: Program): number {
  let starts = [program.start];
  for (let chars = 0; chars < MATCH_CHARS_MAX; chars += 1) {
    const reached = reachedFrom(program, starts);
    if (reached.some(({ op }) => op === OP.match)) return chars;
    starts = reached.map(({ out }) => out);
  }
  return MATCH_CHARS_MAX;
}

/** For bytes that may have JSON's escapes, except `\u`. Null if a search for the pairs would not pay. */
export function pairsOf(program: Program): BytePairs | null {
  const matchChars = shortestMatchOf(program);
  if (matchChars < MATCH_CHARS_MIN) return null;
  const pairs = new BytePairs(matchChars);
  const taken = new Map<Instruction, number[]>();
  for (const one of program.inst.filter(({ op }) => op >= OP.rune))
    taken.set(
      one,
      BYTES.filter((byte) => byte < ASCII && one.matchRune(byte)),
    );
  for (const [{ out }, codes] of taken) {
    const next = new Set(reachedFrom(program, [out]).flatMap((one) => taken.get(one) ?? []));
    const letters = Object.keys(ESCAPED).filter((letter) => codes.includes(ESCAPED[letter] as number));
    pairs.add([...codes, ...Buffer.from(letters.join(''))], [...next]);
    if (pairs.size > PAIRS_MAX) return null;
  }
  pairs.add(PARTIAL_BYTES, BYTES);
  pairs.add(BYTES, PARTIAL_BYTES);
  return pairs;
}
