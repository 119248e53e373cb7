// The hints below the query. The list, the chart and the tables each have their own request, and the answers often repeat a hint.
import { inOrder } from '../display/line.js';
import { byId, element, fill } from './dom.js';
import { viewButton } from './navigation.js';

/** @import { SearchHint } from '../contract/search.ts' */

/** Of equal hints, the first is shown. A count covers the whole period, and the rows only its start. */
const PARTS = /** @type {const} */ (['table', 'chart', 'rows', 'patterns', 'changes', 'trouble']);
/** @type {Map<string, readonly SearchHint[]>} */
const byPart = new Map();

/** Answers cover different records, so the same hint may have another time or count. @param {SearchHint} hint */
const keyOf = ({ code, detail }) =>
  code === 'deleted-period' ? code : detail.replace(/^(?:At least )?[\d,]+ values? /, '');

/** Replaces the hints of one part of the view. @param {(typeof PARTS)[number]} part @param {readonly SearchHint[]} hints */
export function showHints(part, hints) {
  byPart.set(part, hints);
  draw();
}

/** @param {(typeof PARTS)[number]} [kept] */
export function clearHints(kept) {
  for (const part of PARTS) if (part !== kept) byPart.delete(part);
  draw();
}

function draw() {
  // The hint of a comparison also says what a deletion means for new patterns.
  const compared = byPart.get('changes')?.filter(({ code }) => code === 'deleted-period') ?? [];
  const all = [...compared, ...PARTS.flatMap((part) => byPart.get(part) ?? [])];
  const once = all.filter((hint, at) => all.findIndex((other) => keyOf(other) === keyOf(hint)) === at);
  fill(byId('log-hints'), once.map(hintOf));
}

/** @param {SearchHint} hint */
function hintOf({ detail, query: q }) {
  const text = inOrder(`Try ${q}`);
  const fix = q === undefined ? '' : viewButton(text, text, '', () => ({ q }));
  return element('p', {}, element('bdi', {}, inOrder(detail)), fix);
}
