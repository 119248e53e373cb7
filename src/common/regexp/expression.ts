// An RE2 expression within the memory that all expressions of the thread share. re2js 2.14 lets the automaton of each grow to 8 MiB, so a
// dozen live searches would fill the heap. When the budget is spent, all programs are dropped, and each is compiled again when it next runs.
import { RE2JS } from 're2js';
import { Automaton, type Mode } from './automaton.ts';
import { OP, type Program } from './program.ts';

const MiB = 1024 * 1024;
const ALL_BYTES_MAX = 12 * MiB;
/** With a full automaton, re2js continues with a slower method that needs no memory. */
const AUTOMATON_BYTES_MAX = 4 * MiB;
/** An automaton that keeps growing by this much for each character is slower than none. re2js notices that only within one value. */
const THRASHING = { afterBytes: MiB / 2, bytesPerChar: 40 };
const PROGRAM_BYTES = 4096;
const INSTRUCTION_BYTES = 400;
const RUNE_BYTES = 8;

interface Loaded {
  readonly program: RE2JS;
  readonly tables: Record<Mode, Automaton | null>;
  /** What the automaton had left when it was last counted. */
  freeBytes: number;
}

const loaded = new Map<Expression, Loaded>();
let usedBytes = 0;

/** Also for after an interrupted match, which may have left an automaton half changed. */
export function dropPrograms(): void {
  loaded.clear();
  usedBytes = 0;
}

function use(bytes: number): void {
  usedBytes += bytes;
  if (usedBytes > ALL_BYTES_MAX) dropPrograms();
}

/** A class such as \pL has a thousand runes. Its repetitions share them. */
function sizeOf(program: RE2JS): number {
  const instructions: readonly { readonly runes: ArrayLike<number> }[] = program.re2().prog.inst;
  let bytes = PROGRAM_BYTES + INSTRUCTION_BYTES * instructions.length;
  for (const { length } of new Set(instructions.map(({ runes }) => runes))) bytes += RUNE_BYTES * length;
  return bytes;
}

export class Expression {
  readonly #source: string;
  readonly instructions: number;
  #chars = 0;
  #builtBytes = 0;

  /** Throws the syntax errors of re2js. */
  constructor(source: string) {
    this.#source = source;
    this.instructions = this.program.programSize();
  }

  /** Whether a match may depend on the characters around it. */
  get hasAnchors(): boolean {
    return this.#code.inst.some(({ op }) => op === OP.anchor);
  }

  /** Whether it matches only one text. */
  get isLiteral(): boolean {
    return this.#code.inst.every(({ op }) => op === OP.oneRune || op === OP.fail || op === OP.match);
  }

  get #code(): Program {
    return this.program.re2().prog;
  }

  /** Do not keep it. */
  automaton(mode: Mode): Automaton {
    const { program, tables } = this.#load();
    tables[mode] ??= new Automaton(program.re2().prog, mode, use);
    return tables[mode];
  }

  /** Do not keep it. */
  get program(): RE2JS {
    return this.#load().program;
  }

  #load(): Loaded {
    const known = loaded.get(this);
    if (known !== undefined) return known;
    const program = RE2JS.compile(this.#source);
    // This method for anchored expressions copies the runes for each repetition.
    Object.assign(program.re2(), { onepass: null });
    const { dfa } = program.re2();
    dfa.stateBudget = AUTOMATON_BYTES_MAX;
    dfa.clearCache();
    const one = { program, tables: { text: null, words: null, anywhere: null }, freeBytes: dfa.memBudget };
    loaded.set(this, one);
    use(sizeOf(program));
    return one;
  }

  test(value: string, isWhole = false): boolean {
    const end = isWhole ? null : this.automaton('text').matchEndIn(value);
    if (end !== null) return end >= 0;
    const one = this.#load();
    const isMatch = isWhole ? one.program.testExact(value) : one.program.test(value);
    this.#chars += value.length;
    if (one.program.re2().dfa.memBudget !== one.freeBytes) this.#count(one);
    return isMatch;
  }

  #count(one: Loaded): void {
    const { dfa } = one.program.re2();
    // It shrinks only by being emptied when it is full.
    this.#builtBytes += dfa.memBudget < one.freeBytes ? one.freeBytes - dfa.memBudget : AUTOMATON_BYTES_MAX;
    if (this.#builtBytes > THRASHING.afterBytes + THRASHING.bytesPerChar * this.#chars) {
      dfa.clearCache();
      dfa.failed = true;
    }
    if (loaded.has(this)) use(one.freeBytes - dfa.memBudget);
    one.freeBytes = dfa.memBudget;
  }
}
