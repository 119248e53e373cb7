// The table of matches, in the order of their events or of a numeric column.

import { fieldsNamed, inOrder } from '../display/line.js';
import { token } from './api.js';
import { deletedBefore, noMatchText } from './coverage.js';
import { byId, element, fill, say } from './dom.js';
import { zone } from './format.js';
import { currentView, viewButton } from './navigation.js';
import { closeRow, headsOf, layoutOf, rowOf, walkRows } from './row.js';
import { onScreen } from './shown-period.js';
import { continues, withTracesUpright } from './trace.js';
import { isRanked } from './view.js';

/** @import { TopicInfo } from '../contract/index.ts' */
/** @import { SearchHint } from '../contract/search.ts' */
/** @import { Row } from './search.js' */

const table = byId('log', HTMLTableElement);
const head = byId('log-head');
const scroll = byId('log-scroll');
/** @type {readonly Row[]} */
let rows = [];
/** Rows keep their elements while the layout stays, and with them their state. @type {WeakMap<Row, HTMLElement>} */
let drawn = new WeakMap();
let drawnLayout = '';
let isPressed = false;
/** The fields that hold numbers, durations or sizes. @type {{ name: string, value: string }[]} */
let numeric = [];

export function makeRows() {
  walkRows(scroll);
  scroll.addEventListener('keydown', ({ key }) => key === 'Escape' && release());
  for (const type of ['pointerdown', 'pointerup', 'pointercancel'])
    addEventListener(type, ({ target }) => {
      isPressed = type === 'pointerdown' && target instanceof Node && table.contains(target);
    });
}

/** On a narrow screen the whole view scrolls, and not the table. */
const isScrolled = () => scroll.scrollTop > 0 || byId('main').scrollTop > 0;
const hasSelection = () =>
  getSelection()?.isCollapsed === false && table.contains(getSelection()?.anchorNode ?? null);

/** Rows must not move away under somebody who reads them. */
export const isHeld = () =>
  isPressed || hasSelection() || isScrolled() || table.querySelector('.opened, .row :focus-visible') !== null;

export function release() {
  if (table.contains(document.activeElement)) scroll.focus();
  if (hasSelection()) getSelection()?.removeAllRanges();
  for (const row of table.tBodies) closeRow(row);
  scroll.scrollTop = 0;
  byId('main').scrollTop = 0;
}

/** The columns of these fields can be sorted. @param {readonly string[]} names */
export function offerSorting(names) {
  numeric = names.map((name) => ({ name, value: '' }));
  drawRows();
}

export const rowCount = () => rows.length;

/** @param {readonly Row[]} found */
export function showRows(found) {
  rows = found;
  scroll.scrollTop = 0;
  drawRows();
}

/** Keeps the place that the user has scrolled to. @param {readonly Row[]} found */
export function updateRows(found) {
  if (found.length === rows.length && found.at(-1) === rows.at(-1)) return;
  rows = found;
  drawRows();
}

/** A late line goes where its time belongs. Beyond `max` rows, the oldest go. @param {readonly Row[]} found As stored. @param {number} max */
export function addLive(found, max) {
  rows = newestOf([...found.toReversed(), ...rows], max);
  drawRows();
}

/** Adds to a live list those rows of a search that it lacks. @param {readonly Row[]} found @param {number} max */
export function addStored(found, max) {
  const placeOf = (/** @type {Row} */ { topic, partition, offset }) => `${topic} ${partition} ${offset}`;
  const present = new Set(rows.map(placeOf));
  const added = found.filter((row) => !present.has(placeOf(row)));
  updateRows(newestOf([...rows, ...added], max));
}

/** Equal times keep their order. @param {readonly Row[]} all @param {number} max */
export const newestOf = (all, max) => all.toSorted((one, other) => other.time - one.time).slice(0, max);

export function drawRows() {
  onScreen.rows = rows;
  const layout = layoutOf(rows);
  const wanted = JSON.stringify([layout, currentView().zone]);
  if (wanted !== drawnLayout) [drawn, drawnLayout] = [new WeakMap(), wanted];
  const made = (isRanked(currentView()) ? rows : withTracesUpright(rows)).map((row, at, all) => {
    const one = drawn.get(row) ?? rowOf(row, layout);
    drawn.set(row, one);
    one.classList.toggle('continues', continues(row, all[at - 1]));
    return one;
  });
  const hadFocus = table.contains(document.activeElement);
  const kept = new Set(made);
  for (const body of [...table.tBodies]) if (!kept.has(body)) body.remove();
  for (const [at, body] of made.entries())
    if (table.tBodies[at] !== body) table.insertBefore(body, table.tBodies[at] ?? null);
  fill(head, [timeHead(), ...headsOf(layout, columnTitleOf)]);
  if (hadFocus && !table.contains(document.activeElement)) scroll.focus();
  // The head of an empty sorted list leads back to the order by time.
  table.hidden = rows.length === 0 && !isRanked(currentView());
}

/** A button, or null if the column cannot be sorted. The first click shows the highest values. @param {string} name */
function columnTitleOf(name) {
  const { order, sort } = currentView();
  const text = inOrder(name);
  if (name !== sort && fieldsNamed({ fields: numeric }, name).length === 0) return null;
  const next = name === sort && order === 'highest' ? 'lowest' : 'highest';
  const arrow = name !== sort ? '↕' : order === 'highest' ? '↓' : '↑';
  const button = viewButton(`${text}: show the ${next} first`, `${text} ${arrow}`, 'name', () => ({
    order: next,
    sort: name,
  }));
  button.id = `log-sort-${currentView().columns.indexOf(name)}`;
  return button;
}

function timeHead() {
  const isByTime = !isRanked(currentView());
  const isNewest = currentView().order === 'newest';
  const name = `Time (${zone(rows[0]?.time ?? Date.now())})`;
  const order = isNewest ? 'oldest' : 'newest';
  const button = viewButton(
    `${name}: show the ${order} first`,
    isByTime ? `${name} ${isNewest ? '↓' : '↑'}` : name,
    'name',
    () => ({ order }),
  );
  button.id = 'log-order';
  const direction = isNewest ? 'descending' : 'ascending';
  return element('th', { scope: 'col', className: 'time', ariaSort: isByTime ? direction : null }, button);
}

/**
 * What the table says when it has no rows, and what to do next.
 * @param {readonly TopicInfo[] | null} topics Null hides it. @param {readonly SearchHint[]} [hints]
 */
export function showEmpty(topics, hints) {
  const { q, since, until } = currentView();
  const isNew = topics?.every(
    ({ partitions = [] }) =>
      deletedBefore(hints) === undefined && partitions.every(({ first, commit }) => first === commit),
  );
  say(byId('log-no-match-title'), noMatchText(hints));
  byId('log-empty').hidden = isNew !== true;
  byId('log-no-match').hidden = isNew !== false;
  byId('log-all-time').hidden = since === 'all' && until === '';
  byId('log-clear').hidden = q === '';
  const url = new URL(`api/v1/topics/${encodeURIComponent(topics?.[0]?.name ?? '')}/lines`, location.href);
  const header = token() === null ? '' : ' -H "Authorization: Bearer $TOKEN"';
  say(
    byId('log-example'),
    `echo 'level=info service=demo msg=hello' | curl${header} --data-binary @- ${url}`,
  );
}
