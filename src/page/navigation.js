// The present state of the Logs view, and the one way to change it: through the page's address.

import { inOrder } from '../display/line.js';
import { byId, element } from './dom.js';
import { quoted, withFilter } from './filters.js';
import { placeIn, searchOf, viewIn } from './view.js';

/** @import { Among, Filter } from './filters.js' */
/** @import { View } from './view.js' */

/** A query has 4,096 characters at most, and its box one line. */
const FILTERABLE = /^[^\n\r]{1,500}$/;

const query = byId('log-query', HTMLInputElement);
let view = viewIn(location.search);
// A link to a record shows its topic behind it.
view.topic ||= placeIn(location.hash)?.topic ?? '';
let shownAddress = location.search;
/** @type {(changed: string[]) => void} */
let onChange = () => {};

export const currentView = () => view;
/** The query in its box, which may not have been sent yet. */
export const typedQuery = () => query.value;

/** Shows this topic if the address names no search and no record. It adds no step to the history. @param {string} topic */
export function landOn(topic) {
  if (location.search !== '' || placeIn(location.hash) !== null) return;
  view = { ...view, topic };
  history.replaceState(null, '', location.pathname + searchOf(view) + location.hash);
  shownAddress = location.search;
}

/** @param {(changed: string[]) => void} listener Gets the names of the properties of the view that were set. */
export function whenViewChanges(listener) {
  onChange = listener;
  addEventListener('popstate', () => {
    if (location.search === shownAddress) return;
    shownAddress = location.search;
    view = viewIn(location.search);
    listener(Object.keys(view));
  });
}

/** A query that was typed but not yet sent is part of every change. @param {Partial<View>} change */
export function go(change) {
  const all = query.value === view.q ? change : { q: query.value, ...change };
  view = viewIn(searchOf({ ...view, ...all }));
  const address = searchOf(view);
  if (address !== location.search || placeIn(location.hash) !== null)
    history.pushState(null, '', location.pathname + address);
  shownAddress = location.search;
  onChange(Object.keys(all));
}

/** @param {string} label @param {string} text @param {string} className @param {() => Partial<View>} change */
export function viewButton(label, text, className, change) {
  const onclick = () => go(change());
  return element('button', { type: 'button', className, title: label, ariaLabel: label, onclick }, text);
}

/** @param {string} name @param {string} value */
export const isFilterable = (name, value) => name !== '' && FILTERABLE.test(name + value);

/** As `isFilterable`, for a value that the API has counted. It cuts longer ones, so a filter would not find them. @param {string} name @param {string} value */
export const isGroupFilterable = (name, value) => value.length < 256 && isFilterable(name, value);

/** A button that narrows the query. @param {Filter} filter @param {string} text @param {string} className */
export function filterButton(filter, text, className) {
  const label = inOrder(`${filter.isExcluded ? 'Hide' : 'Only'} ${filter.name}: ${filter.value}`);
  const button = viewButton(label, inOrder(text), className, () => ({ q: withFilter(query.value, filter) }));
  // `fill` keeps an equal button with its handler, so a button for another term must differ.
  button.value = withFilter('', filter);
  return button;
}

/** The buttons + and −. @param {string} name @param {string} value @param {Among} among */
export const filterSigns = (name, value, among = null) =>
  isFilterable(name, value)
    ? [false, true].map((isExcluded) =>
        filterButton({ name, value, isExcluded, among }, isExcluded ? '−' : '+', 'sign'),
      )
    : [];

/** A button that searches all topics and all time for a value, under any name. @param {string} value @param {string} text @param {string} className */
export const findButton = (value, text, className) =>
  viewButton(inOrder(`Find ${value} everywhere`), text, className, () => ({
    topic: '*',
    q: quoted(value),
    since: 'all',
    until: '',
    show: 'lines',
  }));

/** Adds or removes the column of a field. @param {string} name @returns {Partial<View>} */
export const toggledColumn = (name) => ({
  columns: view.columns.includes(name) ? view.columns.filter((one) => one !== name) : [...view.columns, name],
  ...(name === view.sort && { order: 'newest' }),
});
