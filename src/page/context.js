// The lines before and after a record, from the same source, in a dialog. Its address is that of the record with `&context`.

import { inOrder } from '../display/line.js';
import { messageOf } from './api.js';
import { byId, element, fill, onClick, say } from './dom.js';
import { zone } from './format.js';
import { currentView } from './navigation.js';
import { headsOf, layoutOf, rowOf, walkRows } from './row.js';
import { findContextByTime } from './search.js';
import { continues } from './trace.js';
import { placeIn } from './view.js';

/** @import { Row } from './search.js' */

const FIRST_LINES = 25;
const MORE_LINES = 50;
/** The limit of the API, on each side. */
const LINES_MAX = 500;

const dialog = byId('context', HTMLDialogElement);
const table = byId('context-rows', HTMLTableElement);
const anySource = byId('context-any', HTMLInputElement);
let wanted = { before: FIRST_LINES, after: FIRST_LINES };
let running = new AbortController();

const placeWanted = () => (location.hash.endsWith('&context') ? placeIn(location.hash) : null);

export function makeContext() {
  addEventListener('hashchange', showContext);
  walkRows(byId('context-scroll'));
  onClick('context-close', () => dialog.close());
  dialog.addEventListener('close', () => {
    running.abort();
    if (placeWanted() !== null) history.replaceState(null, '', location.pathname + location.search);
  });
  anySource.addEventListener('change', () => load(true));
  for (const side of /** @type {const} */ (['before', 'after']))
    onClick(`context-${side}`, () => {
      wanted[side] = Math.min(LINES_MAX, wanted[side] + MORE_LINES);
      load(false);
    });
  showContext();
}

/** Shows the context that the page's address names, or closes the dialog. */
export function showContext() {
  if (placeWanted() === null) return dialog.close();
  wanted = { before: FIRST_LINES, after: FIRST_LINES };
  anySource.checked = false;
  draw([], null);
  if (!dialog.open) dialog.showModal();
  load(true);
}

/** @param {boolean} isCentred Whether to scroll to the record. Otherwise the lines in sight stay there. */
async function load(isCentred) {
  const place = placeWanted();
  if (place === null) return;
  running.abort();
  running = new AbortController();
  const { signal } = running;
  say(byId('context-title'), `Lines around record ${place.offset}${place.topic ? ` of ${place.topic}` : ''}`);
  say(byId('context-source'), 'Searching…');
  say(byId('context-error'), '');
  try {
    const { rows, end, lacksEvents } = await findContextByTime(place, {
      ...wanted,
      q: currentView().q,
      isAnySource: anySource.checked,
      signal,
    });
    const hitTop = () => table.querySelector('.hit')?.getBoundingClientRect().top ?? 0;
    const formerTop = hitTop();
    draw(rows, place);
    if (isCentred) table.querySelector('.hit')?.scrollIntoView({ block: 'center' });
    else byId('context-scroll').scrollTop += hitTop() - formerTop;
    if (isCentred && document.activeElement !== anySource)
      table.querySelector('.hit')?.querySelector('button')?.focus();
    const source = end.source.map(({ name, value }) => `${name}=${value}`).join(' ');
    say(byId('context-source'), source === '' ? 'All lines of the partition' : inOrder(`From ${source}`));
    byId('context-sources').hidden = source === '' && !anySource.checked;
    if (lacksEvents) say(byId('context-error'), 'Only the nearest Events are shown.');
    if (!end.complete)
      say(byId('context-error'), `Lines may be missing: ${end.error?.detail ?? 'the search timed out'}.`);
  } catch (error) {
    if (signal.aborted) return;
    say(byId('context-source'), '');
    say(byId('context-error'), messageOf(error));
  }
}

/** @param {readonly Row[]} rows @param {import('./api.js').Place | null} place That of the record in the middle. */
function draw(rows, place) {
  const layout = { ...layoutOf(rows), hasTopic: false };
  const at = rows.findIndex(
    ({ partition, offset }) => partition === place?.partition && offset === place.offset,
  );
  const made = rows.map((row) => rowOf(row, layout));
  for (const [index, row] of rows.entries())
    made[index]?.classList.toggle('continues', continues(row, rows[index - 1]));
  made[at]?.classList.add('hit');
  made[at]?.setAttribute('aria-current', 'true');
  for (const body of [...table.tBodies]) body.remove();
  table.append(...made);
  table.hidden = rows.length === 0;
  const time = element(
    'th',
    { scope: 'col', className: 'time' },
    `Time (${zone(rows[0]?.time ?? Date.now())})`,
  );
  fill(byId('context-head'), [time, ...headsOf(layout)]);
  byId('context-before').hidden = at < wanted.before || wanted.before === LINES_MAX;
  byId('context-after').hidden = rows.length - 1 - at < wanted.after || wanted.after === LINES_MAX;
}
