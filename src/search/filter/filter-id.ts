// Finds a trace id that is asked for as a substring, as Grafana's link from a trace does. A substring may be a part of a longer word, which
// no table of words can find. So the table also has a mark for the parts with a line in which that could be so.
import type { OpenBlock } from '../blocks/block.ts';
import { ID, LONG_WORD, wordsOf } from '../words.ts';
import { filterRare } from './filter-block.ts';
import { either, type MatchMask, YES } from './match-mask.ts';

/** Rules out rows whose line lacks the text, and gives YES if it knows nothing. Null unless the text has an id. Throws DamagedBlock. */
export function idFilterOf(text: string): ((block: OpenBlock) => MatchMask) | null {
  const words = wordsOf(ID.exec(text)?.[0] ?? '');
  if (words.length === 0) return null;
  return (block) => {
    const asWord = filterRare(block, words);
    const inLongWords = asWord === null ? null : filterRare(block, [LONG_WORD], Number.POSITIVE_INFINITY);
    return asWord === null || inLongWords === null ? YES : either(asWord, inLongWords);
  };
}
