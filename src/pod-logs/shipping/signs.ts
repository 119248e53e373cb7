// Finds punctuation that every match of an RE2 expression has near its start, such as the @ of an e-mail address. A search then tries
// only the positions before it. Otherwise `\w{1,64}@` reads 64 characters ahead at each position of a long word.
import { type Instruction, OP, type Program } from '../../common/regexp/program.ts';

export interface Sign {
  readonly text: string;
  /** The most characters that a match has before its first sign. */
  readonly charsBefore: number;
}

/** Bounds the recursion. */
const DEPTH_MAX = 1000;

const literalOf = ({ op, runes }: Instruction): string =>
  op === OP.oneRune ? String.fromCodePoint(runes[0] as number) : '';

/** Infinity if there is no bound, or if a match can do without the sign. */
function charsBefore({ inst, start }: Program, sign: string): number {
  const known = new Map<number, number>();
  function from(at: number, depth: number): number {
    const instruction = inst[at] as Instruction;
    const { op, out, arg } = instruction;
    if (op === OP.fail || literalOf(instruction) === sign) return 0;
    if (op === OP.match || depth > DEPTH_MAX) return Infinity;
    if (!known.has(at)) {
      // A loop comes back here, and finds this value.
      known.set(at, Infinity);
      const next = from(out, depth + 1) + (op >= OP.rune ? 1 : 0);
      known.set(at, op <= OP.altMatch && next < Infinity ? Math.max(next, from(arg, depth + 1)) : next);
    }
    return known.get(at) as number;
  }
  return from(start, 0);
}

/** The nearest one, or null. Letters and digits do not count, because long words are full of them. */
export function signOf(program: Program): Sign | null {
  const signs = [...new Set(program.inst.map(literalOf))]
    .filter((text) => /^[^\w\p{Surrogate}]$/u.test(text))
    .map((text) => ({ text, charsBefore: charsBefore(program, text) }))
    .filter((sign) => sign.charsBefore < Infinity);
  return signs.sort((one, other) => one.charsBefore - other.charsBefore)[0] ?? null;
}
