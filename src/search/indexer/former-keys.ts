// Keeps the searches of 0.10.0 exact in a block of a later revision. That version takes such a block for current, and trusts what it finds
// under the keys `corrected` and `revised`. But if a key has the column ADDED_REST, it treats the fix as in an outdated block: it derives
// levels from the messages, and reads the records that may have a pair. It keeps that column when it joins small blocks.
import type { Contents } from '../blocks/block.ts';
import { type ColumnLayout, FIRST_ENTRY, OVERFLOW, type Sizes } from '../blocks/layout.ts';
import { ADDED_REST } from '../blocks/outdated.ts';
import type { SectionWriter } from '../blocks/sections.ts';
import type { BlockTerms } from './block-terms.ts';
import { ColumnWriter } from './column-writer.ts';

const IN_ALL_ROWS = { name: ADDED_REST, envelope: 'none', hasPlaceholders: false, isCommon: true } as const;

/** For a block with text lines. Neither fix changes a line of JSON or logfmt. */
export function formerKeysOf(
  terms: BlockTerms,
  sections: SectionWriter,
  { blockBytes, pageBytes }: Sizes,
): Pick<Contents, 'corrected' | 'revised'> {
  // 0.10.0 gives a measurement the level `error`, and skips a block unless one of its dictionaries has that word.
  const word = new ColumnWriter(ADDED_REST, 'revised', terms, blockBytes);
  word.addText('error', 0);
  const revised: ColumnLayout = {
    ...IN_ALL_ROWS,
    role: 'revised',
    hasOverflow: false,
    pages: word.finish(sections, 1, pageBytes).pages,
    codes: { constant: FIRST_ENTRY },
  };
  const corrected: ColumnLayout = {
    ...IN_ALL_ROWS,
    role: 'corrected',
    hasOverflow: true,
    pages: [],
    codes: { constant: OVERFLOW },
  };
  return { corrected: [corrected], revised: [revised] };
}
