// What the index can look for in place of a term: words that a matching text has, or fragments of words.

import type { Prefilter } from '../records/prefilter.ts';
import type { Word } from '../words.ts';

/** ASCII letters and digits in lower case. */
export interface Fragment {
  readonly kind: 'fragment';
  readonly text: string;
}

export type Leaf = Word | Fragment;
export type IndexTerms = Leaf | { readonly kind: 'all' | 'any'; readonly parts: readonly IndexTerms[] };

/** Any text may match. */
export const NO_TERMS: IndexTerms = { kind: 'all', parts: [] };

const FRAGMENTS = /[a-z\d]{3,}/g;
/** Each takes a pass over the dictionaries. */
const LEAVES_MAX = 4;

/** The longest ones. */
export const allLeaves = (leaves: readonly Leaf[]): IndexTerms => ({
  kind: 'all',
  parts: leaves.toSorted((a, b) => b.text.length - a.text.length).slice(0, LEAVES_MAX),
});

export function fragmentsOf(needles: Prefilter): IndexTerms {
  if (typeof needles === 'boolean') return NO_TERMS;
  if (needles.kind !== 'needle') return { kind: needles.kind, parts: needles.parts.map(fragmentsOf) };
  return allLeaves((needles.text.match(FRAGMENTS) ?? []).map((text) => ({ kind: 'fragment', text })));
}

/** The ends of JSON's escapes and of a terminal's colours. */
const ESCAPES = [/^u?[\da-f]{0,4}/, /^[nrt]/, /^\d*[mk]?/];

/** A line of JSON may have `nfoo` where its value has a line feed and `foo`. Returns the part of a fragment that a value must have. */
export const afterEscapes = (text: string): string =>
  text.slice(Math.max(...ESCAPES.map((pattern) => pattern.exec(text)?.[0].length ?? 0)));
