// What the index can look for in place of a term: words that a matching text has, or fragments of words.

import type { Prefilter } from '../records/prefilter.ts';
import { type Word, wordsOf } from '../words.ts';

/** ASCII letters and digits in lower case. */
export interface Fragment {
  readonly kind: 'fragment';
  readonly text: string;
}

/** The characters beside a leaf in the line as it was written. Each is empty if any may stand there. */
interface Neighbours {
  readonly before: string;
  readonly after: string;
}

/** A leaf with `neighbours` comes from a needle, so a line of JSON may have it outside of its values. */
export type Leaf = (Word | Fragment) & { readonly neighbours?: Neighbours };

export interface Group {
  readonly kind: 'all' | 'any';
  readonly parts: readonly IndexTerms[];
  /** For the leaves of a needle: words and spaces in it that a line of JSON can have only within one of its strings. */
  readonly phrase?: string | undefined;
}

export type IndexTerms = Leaf | Group;

/** Any text may match. */
export const NO_TERMS: IndexTerms = { kind: 'all', parts: [] };

const FRAGMENTS = /[a-z\d]{3,}/g;
/** Each takes a pass over the dictionaries. */
const LEAVES_MAX = 4;

/** Requires the longest of these leaves, which rule out the most rows. */
export const allLeaves = (leaves: readonly Leaf[]): Group => ({
  kind: 'all',
  parts: leaves.toSorted((a, b) => b.text.length - a.text.length).slice(0, LEAVES_MAX),
});

/** A terminal's colours have these two, and no value keeps them. */
const neighbourOf = (character = ''): string => (character === '[' || character === ';' ? '' : character);

/** Letters between two other characters are a whole word, which the index finds far more exactly: ids have nearly all trigrams. */
function leafOf({ 0: text, index, input }: RegExpExecArray): Leaf {
  const neighbours = {
    before: neighbourOf(input[index - 1]),
    after: neighbourOf(input[index + text.length]),
  };
  const isWord = neighbours.before !== '' && neighbours.after !== '';
  return isWord ? { ...(wordsOf(text)[0] as Word), neighbours } : { kind: 'fragment', text, neighbours };
}

/** All of a needle's leaves that are whole words. Each costs only a look-up. */
export const wholeWordsOf = (needle: Prefilter): (Word & Leaf)[] =>
  typeof needle === 'object' && needle.kind === 'needle'
    ? Array.from(needle.text.matchAll(FRAGMENTS), leafOf).filter((leaf) => leaf.kind === 'word')
    : [];

export function fragmentsOf(needles: Prefilter): IndexTerms {
  if (typeof needles === 'boolean') return NO_TERMS;
  if (needles.kind === 'expression') return fragmentsOf(needles.needles);
  if (needles.kind !== 'needle') return { kind: needles.kind, parts: needles.parts.map(fragmentsOf) };
  return {
    ...allLeaves(Array.from(needles.text.matchAll(FRAGMENTS), leafOf)),
    phrase: phraseIn(needles.text),
  };
}

const PHRASE = /(?<![a-z\d])[a-z\d]+(?: +[a-z\d]+)+/;
/** Outside of its strings, JSON has punctuation between any two words. */
function phraseIn(needle: string): string | undefined {
  const found = PHRASE.exec(needle);
  if (found === null) return undefined;
  const phrase = neighbourOf(needle[found.index - 1]) === '' ? afterEscapes(found[0]).trimStart() : found[0];
  return phrase.includes(' ') ? phrase : undefined;
}

/** The ends of JSON's escapes and of a terminal's colours. */
const ESCAPES = [/^u?[\da-f]{0,4}/, /^[nrt]/, /^\d*[mk]?/];

/** A line of JSON may have `nfoo` where its value has a line feed and `foo`. Returns the part of a fragment that a value must have. */
export const afterEscapes = (text: string): string =>
  text.slice(Math.max(...ESCAPES.map((pattern) => pattern.exec(text)?.[0].length ?? 0)));
