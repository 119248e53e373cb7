// Rules out records for a term that may span fields, such as a phrase or an expression. The index has no lines, so it never gives YES.
// A phrase spans logfmt fields only through the name of the next field, and JSON fields only if it has JSON punctuation, such as `":`.
import { remembered } from '../../../common/lib/bounded-cache.ts';
import type { Contents, OpenBlock } from '../blocks/block.ts';
import { fold, type Word } from '../words.ts';
import {
  type BlockFilter,
  byLeaves,
  filterColumns,
  filterPresent,
  filterRare,
  type Probe,
  wordsIn,
} from './filter-block.ts';
import { afterEscapes, allLeaves, type Group, type IndexTerms, type Leaf } from './index-terms.ts';
import { Literal } from './literal.ts';
import { both, either, joined, type MatchMask, NO, UNSURE } from './match-mask.ts';

/** `unwrap` removes these. */
const REMOVED_NAMES = 'log\nmsg\nmessage';

const namesOf = remembered(({ columns, sources }: Contents) =>
  fold([REMOVED_NAMES, ...[...columns, ...sources.resource].map(({ name }) => name)].join('\n')),
);

/** Whether a line may have this part of a needle in a name or a time. A needle has no quotes, so a name also has its neighbours. */
function mayBeOutsideValues({ contents }: OpenBlock, text: string, withNeighbours = text): boolean {
  const ofTimes = contents.timeCharacters.toLowerCase();
  return namesOf(contents).includes(withNeighbours) || [...text].every((one) => ofTimes.includes(one));
}

/** As `filterRare`, for the words within a needle, such as the middle of a UUID. It reads no column. */
export function filterWholeWords(block: OpenBlock, words: readonly (Word & Leaf)[]): MatchMask | null {
  const isInValue = ({ text, neighbours }: Leaf): boolean =>
    neighbours !== undefined && !mayBeOutsideValues(block, text, neighbours.before + text + neighbours.after);
  return filterRare(block, words.filter(isInValue));
}

const phraseProbeOf = remembered(({ phrase = '' }: Group): Probe => {
  const fragments = (phrase.match(/[a-z\d]{3,}/g) ?? []).map((text): Leaf => ({ kind: 'fragment', text }));
  return { indexTerms: allLeaves(fragments), literal: Literal.substring(phrase, true), test: null, cost: 0 };
});

/** Finds the records whose fields and frames together have the index terms. With `text`, only rows with a frame count. With `all`, ordinary JSON does too. */
export function filterLines(filter: BlockFilter, indexTerms: IndexTerms, lines: 'text' | 'all'): MatchMask {
  const { block } = filter;
  const frames = block.columns.filter(({ layout }) => layout.role === 'frame');
  if (lines === 'text' && frames.length === 0) return NO;
  const columns = block.columns.filter(
    ({ layout }) => layout.role !== 'time' && layout.role !== 'recognized',
  );
  const framed = (): MatchMask => both(filterPresent(filter, frames), UNSURE);
  const rowsWith = (leaf: Leaf): MatchMask =>
    filterColumns(filter, columns, { indexTerms: leaf, test: null, cost: 0 }, false);
  if (lines === 'text') return both(framed(), byLeaves(indexTerms, rowsWith));
  const byLeaf = (leaf: Leaf): MatchMask => {
    if (leaf.neighbours === undefined) return rowsWith(leaf);
    const { before, after } = leaf.neighbours;
    const text = before === '' ? afterEscapes(leaf.text) : leaf.text;
    if (mayBeOutsideValues(block, text, before + text + after)) return UNSURE;
    return rowsWith(text === leaf.text ? leaf : { kind: 'fragment', text });
  };
  const byTerms = (terms: IndexTerms): MatchMask => {
    if (!('parts' in terms)) return byLeaf(terms);
    const byParts = (): MatchMask => joined(terms.kind === 'all', terms.parts, byTerms);
    if (terms.phrase === undefined || mayBeOutsideValues(block, terms.phrase)) return byParts();
    // Without a frame, one value has the whole phrase. Its words alone are in far more rows.
    const inValue = filterColumns(filter, columns, phraseProbeOf(terms), false);
    return frames.length === 0 ? inValue : either(inValue, both(framed(), byParts()));
  };
  return filterWholeWords(block, wordsIn(indexTerms)) ?? both(UNSURE, byTerms(indexTerms));
}
