// Finds a trace id that is asked for as a substring, as Grafana's link from a trace does. A substring may be a part of a longer word. So the
// table of words also has a mark for the parts with a line in which that could be so, and the anchors of such lines (anchors.ts).
import { anchorsIn, UNANCHORED_HASH } from '../anchors.ts';
import type { OpenBlock } from '../blocks/block.ts';
import { ID, LONG_WORD_HASH, wordsOf } from '../words.ts';
import { type BlockFilter, filterParts, filterRare } from './filter-block.ts';
import { filterLines } from './filter-spanning.ts';
import { both, either, type MatchMask, NO, possible } from './match-mask.ts';

function filterLongWords(block: OpenBlock, anchor: number): MatchMask {
  const partsWith = (hash: number): MatchMask => filterParts(block, block.locationsOf(hash).parts);
  const marked = partsWith(LONG_WORD_HASH);
  if (marked === NO || !block.contents.hasAnchors) return marked;
  return both(marked, either(partsWith(anchor), partsWith(UNANCHORED_HASH)));
}

/** Gives NO to rows whose line lacks the text, and YES to all others. Null unless the text has an id. The result throws DamagedBlock. */
export function idFilterOf(text: string): ((filter: BlockFilter) => MatchMask) | null {
  const id = ID.exec(text)?.[0] ?? '';
  const [word] = wordsOf(id);
  const [anchor] = anchorsIn(Buffer.from(id));
  if (word === undefined || anchor === undefined) return null;
  return (filter) => {
    const asWord = filterRare(filter.block, [word]) ?? filterLines(filter, word, 'all');
    return possible(either(asWord, filterLongWords(filter.block, anchor)));
  };
}
