// Chooses the archived blocks to fetch ahead of a walk. When one block lacks a section, the next ones probably lack it too, and requests
// to the bucket mostly wait. So they are sent together.
import type { SearchedIndex } from '../blocks/searched-index.ts';
import type { Span } from '../blocks/spans.ts';

/** The most blocks of the archive that one search fetches from at once. */
export const ARCHIVED_AT_ONCE = 32;

/** The offsets in `left` of each archived block that follows the walk's present one. It stops at a gap, or at a block on the volume. */
export function spansToPrefetch(index: SearchedIndex, left: Span, isBackward: boolean): Span[] {
  const spans: Span[] = [];
  let { from, to } = left;
  while (from < to && spans.length <= ARCHIVED_AT_ONCE) {
    const block = index.blockAt(isBackward ? to - 1 : from);
    if (block?.key === undefined) break;
    spans.push({ from: Math.max(from, block.from), to: Math.min(to, block.to) });
    if (isBackward) to = block.from;
    else from = block.to;
  }
  return spans.slice(1);
}
