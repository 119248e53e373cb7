// A test of records before they are parsed: all match, none does, or only those can match whose bytes contain certain texts.
// sieve.ts applies it.
import type { Expression } from '../../../common/regexp/expression.ts';

/** Printable ASCII in lower case, which the bytes of a matching record contain in some case. */
export interface Needle {
  readonly kind: 'needle';
  readonly text: string;
  /** No letter or digit follows it. */
  readonly endsWord: boolean;
}

/** A field or the line of a matching record matches the expression. `needles` serve the index, and bytes that the automaton cannot read. */
export interface ExpressionFilter {
  readonly kind: 'expression';
  readonly expression: Expression;
  readonly needles: Prefilter;
}

export type Prefilter =
  | boolean
  | Needle
  | ExpressionFilter
  | { readonly kind: 'all' | 'any'; readonly parts: readonly Prefilter[] };

/** Each record must be parsed to decide. */
export const MAYBE: Prefilter = { kind: 'all', parts: [] };

export function allOf(prefilters: readonly Prefilter[]): Prefilter {
  if (prefilters.includes(false)) return false;
  const parts = prefilters.filter((one) => one !== true);
  return parts.length > 1 ? { kind: 'all', parts } : (parts[0] ?? true);
}

export const isNeedle = (prefilter: Prefilter): prefilter is Needle =>
  typeof prefilter === 'object' && prefilter.kind === 'needle';

/** Bytes with `user:bob` have `bob`, so one pass over them serves for both. */
const implies = (one: Prefilter, other: Prefilter): boolean =>
  isNeedle(one) &&
  isNeedle(other) &&
  one.text.length > other.text.length &&
  (other.endsWord ? one.endsWord && one.text.endsWith(other.text) : one.text.includes(other.text));

export function anyOf(prefilters: readonly Prefilter[]): Prefilter {
  if (prefilters.includes(true)) return true;
  if (prefilters.includes(MAYBE)) return MAYBE;
  const parts = prefilters.filter((one) => one !== false && !prefilters.some((other) => implies(one, other)));
  return parts.length > 1 ? { kind: 'any', parts } : (parts[0] ?? false);
}

/** Characters that no usual JSON encoder escapes. page.ts handles records that escape them anyway. */
const PLAIN_RUN = /[ !#$%()*,\-.0-9:;?@A-Z[\]^_a-z{|}~]+/g;
const NEEDLE_CHARS_MIN = 2;
const NEEDLE_CHARS_MAX = 64;

/** For records with a value that contains `literal`. With `endsWord`, no word continues after it. */
export function needleOf(literal: string, endsWord: boolean): Prefilter {
  let best = { text: '', end: 0 };
  for (const { 0: run, index } of literal.matchAll(PLAIN_RUN)) {
    const text = run.slice(0, NEEDLE_CHARS_MAX);
    if (text.length > best.text.length) best = { text, end: index + text.length };
  }
  if (best.text.length < NEEDLE_CHARS_MIN) return MAYBE;
  const text = best.text.toLowerCase();
  return { kind: 'needle', text, endsWord: endsWord && best.end === literal.length && /[a-z\d]$/.test(text) };
}

/** V8 skips through a page for a needle of this length, and so is faster than the automaton. */
const LEADING_CHARS_MIN = 4;

function requiredIn(prefilter: Prefilter): Needle[] {
  if (isNeedle(prefilter)) return [prefilter];
  return typeof prefilter === 'object' && prefilter.kind === 'all' ? prefilter.parts.flatMap(requiredIn) : [];
}

/** The needle that is looked for before the automaton runs, if that pays. */
export const leadingNeedleOf = ({ needles }: ExpressionFilter): Needle | undefined =>
  requiredIn(needles)
    .filter(({ text }) => text.length >= LEADING_CHARS_MIN)
    .sort((one, other) => other.text.length - one.text.length)[0];
