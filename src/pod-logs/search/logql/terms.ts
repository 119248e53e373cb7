// Builds the engine's conditions.
import { RE2JS } from 're2js';
import type { Syntax, Term } from '../query/syntax.ts';

export type Test = Extract<Term, { kind: 'test' }>;

/** A part of a text rules out nearly as much, and keeps its expression small. */
const LOOKED_UP_CHARS_MAX = 64;

export const all = (operands: readonly Syntax[]): Syntax => ({ kind: 'and', operands });
export const any = (operands: readonly Syntax[]): Syntax => ({ kind: 'or', operands });
export const not = (operand: Syntax): Syntax => ({ kind: 'not', operand });
export const [EVERYTHING, NOTHING] = [all([]), any([])];

/** Each value that passes also matches `like`, which the index can look up. */
export const passing = (field: string | null, test: Test['test'], like: Term | null = null): Test => ({
  kind: 'test',
  field,
  position: 0,
  test,
  like,
  cost: 0,
});

export const inFields = (
  names: (field: string) => boolean,
  test: Test['test'],
  like: Term | null = null,
): Test => ({
  ...passing(null, test, like),
  names,
});

/** The words of the text are in a value of any field. */
export const wordsOf = (text: string): Term => ({
  kind: 'text',
  field: null,
  position: 0,
  text,
  isWhole: true,
});

const matching = (source: string): Term => ({ kind: 'expression', field: null, position: 0, source });

export const partOf = (text: string): Term =>
  matching(RE2JS.quote([...text].slice(0, LOOKED_UP_CHARS_MAX).join('')));

// These two are only for the `like` of a check.

export const expressionOf = (source: string): Term => passing(null, () => true, matching(source));

export const containing = (text: string): Syntax =>
  text === '' ? EVERYTHING : passing(null, () => true, partOf(text));
