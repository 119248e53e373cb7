// Picks clusters, namespaces, workloads and pods. A list's picks are one term of the query. Each list ignores the picks at and below its own level, so
// that its other values stay in sight, and each count is the number of matches that a click gives.

import { inOrder } from '../display/line.js';
import { counted } from './cells.js';
import { hasSeveralClusters } from './clusters.js';
import { byId, element, fill } from './dom.js';
import { requiredIn, withoutFilters, withPicks } from './filters.js';
import { count } from './format.js';
import { currentView, filterButton, go, isGroupFilterable, typedQuery, viewButton } from './navigation.js';
import { TIMEOUT_MAX_MS, wholeSummaryOf } from './search.js';

/** @import { SearchValues } from '../contract/search.ts' */
/** @import { Loading } from './search.js' */
/** @import { View } from './view.js' */

/** From the widest to the narrowest. */
const PICKED = ['cluster', 'namespace', 'workload', 'pod'];
/** The limit of the API. */
const VALUES_MAX = 1000;
/** In a low window, longer lists would push the lines' own fields out of sight. */
const lowWindow = matchMedia('(max-height: 860px)');
const firstValues = () => (lowWindow.matches ? 3 : 6);

/** @type {Map<string, SearchValues>} */
const answers = new Map();
/** The lists that show all their values. */
const expanded = new Set();
const closed = new Set();
const wanted = byId('fields-filter', HTMLInputElement);

/** @param {string} query @param {string} name */
const widened = (query, name) => withoutFilters(query, PICKED.slice(PICKED.indexOf(name)));

/** @param {string} query @param {string} name */
const picksIn = (query, name) => requiredIn(query, name)?.values ?? [];

/** Null if the list may lack a value. @param {string} name */
function allValuesOf(name) {
  const answer = answers.get(name);
  const isWhole = answer?.complete && answer.exact && answer.values.length < VALUES_MAX;
  return isWhole ? answer.values.map(({ value }) => value) : null;
}

/**
 * One request at a time: a browser has six connections to a logger, and the status needs one.
 * @param {View} view @param {Loading} loading
 */
export async function loadSources(view, loading) {
  /** @type {Map<string, SearchValues>} */
  const found = new Map();
  for (const field of PICKED) {
    if (field === 'cluster' && !hasSeveralClusters()) continue;
    const q = widened(view.q, field);
    // Lines without a namespace have no workload.
    if (field === 'workload' && q === view.q && found.get('namespace')?.values.length === 0) continue;
    // A pick makes a search shorter, so the values beside it must not take a scan of everything.
    const limitMs = q === view.q ? undefined : TIMEOUT_MAX_MS;
    const draw = (/** @type {SearchValues} */ part) => showPart(found.set(field, part));
    found.set(
      field,
      await wholeSummaryOf(
        'values',
        { ...view, q },
        { field, limit: VALUES_MAX },
        { ...loading, limitMs },
        draw,
      ),
    );
  }
  showAnswers(found);
}

/** The lists that wait for their turn stay, so that a pick can narrow a long search. @param {ReadonlyMap<string, SearchValues>} found */
function showPart(found) {
  for (const [field, answer] of answers) {
    const values = answer.values.map(({ value }) => ({ value, count: 0 }));
    answers.set(field, { ...answer, values, complete: false });
  }
  showAnswers(new Map([...answers, ...found]));
}

/** @param {ReadonlyMap<string, SearchValues>} found */
function showAnswers(found) {
  answers.clear();
  for (const [field, answer] of found) answers.set(field, answer);
  showSources();
}

export const makeSources = () => lowWindow.addEventListener('change', showSources);

export function clearSources() {
  answers.clear();
  showSources();
}

export function showSources() {
  fill(
    byId('sources'),
    [...answers].flatMap(([name, answer]) => listOf(name, answer)),
  );
}

/** Nothing if no value is left to show. @param {string} name @param {SearchValues} answer */
function listOf(name, { values, exact, complete }) {
  const picked = picksIn(currentView().q, name);
  const missing = picked.filter((pick) => !values.some(({ value }) => value === pick));
  const isCut = values.length === VALUES_MAX;
  const part = name.includes(wanted.value.toLowerCase()) ? '' : wanted.value.toLowerCase();
  // A pick without matches stays in its list, so that it can be taken back.
  const all = [...values, ...missing.map((value) => ({ value, count: 0 }))].filter(({ value }) =>
    value.toLowerCase().includes(part),
  );
  if (all.length === 0) return [];
  const isShort = expanded.has(name) || all.length <= firstValues() + 1;
  const shown = all.filter(({ value }, at) => isShort || at < firstValues() || picked.includes(value));
  const items = shown.map((one) =>
    itemOf(name, one.value, picked.includes(one.value), {
      matches: one.count,
      highest: values[0]?.count || 1,
      isExact: exact && complete && !(isCut && one.count === 0),
    }),
  );
  const summary = element(
    'summary',
    {},
    element('bdi', {}, name),
    element('span', { className: 'quiet' }, `${count(values.length)}${isCut || !complete ? '+' : ''}`),
  );
  const made = element('details', { open: !closed.has(name) }, summary, element('ul', {}, ...items));
  summary.addEventListener('click', () => (made.open ? closed.add(name) : closed.delete(name)));
  if (all.length > firstValues() + 1) made.append(moreOf(name, all.length - shown.length));
  return [made];
}

/** @param {string} name @param {string} value @param {boolean} isPicked @param {Parameters<typeof counted>[1]} amount */
function itemOf(name, value, isPicked, amount) {
  if (!isGroupFilterable(name, value))
    return element('li', {}, element('span', { className: 'value' }, ...counted(value, amount)));
  const picking = (/** @type {string[]} */ values) => ({
    q: withPicks(widened(typedQuery(), name), name, values, allValuesOf(name)),
  });
  const others = () => picksIn(typedQuery(), name).filter((one) => one !== value);
  // As in the menu of topics, the name chooses this value alone, and the box adds it to the others.
  const label = inOrder(`${name} ${value}`);
  const pick = viewButton(label, '', 'name value', () =>
    picking(isPicked && others().length === 0 ? [] : [value]),
  );
  const onchange = () => go(picking(isPicked ? others() : [...others(), value]));
  const box = element('input', { type: 'checkbox', checked: isPicked, ariaLabel: label, onchange });
  // Screen readers get the count too.
  pick.ariaLabel = null;
  pick.ariaPressed = String(isPicked);
  pick.append(...counted(value, amount));
  return element(
    'li',
    {},
    box,
    pick,
    isPicked ? '' : filterButton({ name, value, isExcluded: true, among: allValuesOf(name) }, '−', 'sign'),
  );
}

/** @param {string} name @param {number} hidden */
function moreOf(name, hidden) {
  const onclick = () => {
    if (!expanded.delete(name)) expanded.add(name);
    showSources();
  };
  const text = expanded.has(name) ? 'Fewer' : `${count(hidden)} more`;
  return element(
    'button',
    { type: 'button', id: `more-${name}`, className: 'link more-values', onclick },
    text,
  );
}
