// What is measured and how it is grouped: the choices above the chart, and the table of statistics.

import { inOrder } from '../display/line.js';
import { distinctErrorOf, inexactText, shareText } from '../display/shares.js';
import { noMatchText, shortfallNote } from './coverage.js';
import { byId, element, fill, say } from './dom.js';
import { escaped, groupNamesIn, withFilter, withTerm } from './filters.js';
import { count, measure } from './format.js';
import { currentView, filterButton, go, isGroupFilterable, typedQuery, viewButton } from './navigation.js';
import { STATUS_FIELDS } from './requests.js';
import { offerSorting } from './rows.js';
import { wholeSummaryOf } from './search.js';
import { PERCENTILES, parametersFor, statisticIn, titleOf } from './series.js';

/** @import { SearchFields, SearchStats } from '../contract/search.ts' */
/** @import { Filter } from './filters.js' */
/** @import { Loading } from './search.js' */
/** @import { View } from './view.js' */

const GROUPS_MAX = 100;
/** The sidebar's *Chart* groups by any other field. */
const OFFERED_FIELDS_MAX = 15;
const SOURCES = ['cluster', 'namespace', 'workload', 'pod', 'container', 'node', 'stream', 'service'];
/** These lead to the lines at or above them. */
const THRESHOLDS = [...PERCENTILES.map((percent) => `p${percent}`), 'max'];
const MEASURES = ['sum', 'avg', 'min', ...THRESHOLDS];
/** The columns after the count, for the statistics that need no numeric field. @type {Record<string, string[]>} */
const COUNTED = { count: [], distinct: ['distinct'], share: ['matching', 'share'] };

const [stat, field] = [byId('chart-stat', HTMLSelectElement), byId('chart-field', HTMLSelectElement)];
const share = byId('chart-share', HTMLInputElement);
const groupings = [byId('chart-by', HTMLSelectElement), byId('chart-then', HTMLSelectElement)];
/** @type {SearchFields['fields']} */
let fields = [];
/** The table as plain values, with the names of its columns first. @type {(string | number | null)[][]} */
let cells = [];

/** The query's named groups come first. They are offered before a long search has found their type. */
function measurable() {
  const named = new Set(groupNamesIn(currentView().q));
  const groups = [...named].map(
    (name) => fields.find((one) => one.name === name) ?? { name, type: 'number' },
  );
  const others = fields.filter(({ name }) => !named.has(name));
  const durationsFirst = others.toSorted(
    (one, other) => Number(other.type === 'duration') - Number(one.type === 'duration'),
  );
  return [...groups, ...durationsFirst].filter(({ type }) => type !== 'text');
}

export const statisticsTable = () => cells;

/** What a statistic needs, until the user chooses. @param {string} statistic @returns {Partial<View>} */
function likelyChoicesFor(statistic) {
  const view = currentView();
  if (statistic === 'count') return {};
  if (statistic === 'share') {
    const status = fields.find(({ name, type }) => type === 'number' && STATUS_FIELDS.includes(name));
    if (status === undefined) return { share: 'level:>=error' };
    // A share divides by the matches, so these must be the requests.
    return { q: withTerm(typedQuery(), `${status.name}:>=100`), share: `${status.name}:>=500` };
  }
  if (statistic === 'distinct') {
    const names = Object.values(groupable(fields.length)).flat();
    return { field: names.find((name) => /user|trace/i.test(name)) ?? names[0] ?? 'level' };
  }
  return { field: (view.stat !== 'distinct' && view.field) || (measurable()[0]?.name ?? '') };
}

export function makeStatistics() {
  stat.addEventListener('change', () => go({ stat: stat.value, field: '', ...likelyChoicesFor(stat.value) }));
  share.addEventListener('change', () => go({ share: share.value.trim() }));
  field.addEventListener('change', () => go({ field: field.value }));
  for (const select of groupings)
    select.addEventListener('change', () => go({ by: groupings.map(({ value }) => value).filter(Boolean) }));
}

/** @param {SearchFields['fields']} [found] The fields of the matches, if they have changed. */
export function showChoices(found = fields) {
  fields = found;
  const view = currentView();
  const isTable = view.show === 'statistics';
  const numeric = measurable().map(({ name }) => name);
  offerSorting(numeric);
  for (const option of stat.options)
    option.disabled =
      MEASURES.includes(option.value) && !MEASURES.includes(view.stat) && numeric.length === 0;
  stat.value = view.stat;
  offer(
    field,
    view.stat === 'distinct' ? groupable(fields.length) : { Fields: numeric.sort() },
    view.field,
    null,
  );
  byId('chart-of').hidden = view.stat === 'count' || view.stat === 'share';
  byId('chart-matching').hidden = view.stat !== 'share';
  // A live search renews the choices, which must not undo what the user is typing.
  if (share.defaultValue !== view.share)
    Object.assign(share, { defaultValue: view.share, value: view.share });
  const nothing = view.stat === 'count' ? 'level' : 'nothing';
  for (const [at, select] of groupings.entries())
    offer(select, groupable(), view.by[at] ?? '', at === 0 ? nothing : 'nothing');
  byId('chart-and').hidden = view.by.length < 2 && (!isTable || view.by.length === 0);
}

/** The source, and the most frequent of the lines' own fields. Most of the envelope only repeats the source. */
function groupable(most = OFFERED_FIELDS_MAX) {
  const named = [...new Set(groupNamesIn(currentView().q))];
  const own = fields.filter(
    ({ name, envelope }) => !envelope && name !== 'message' && ![...SOURCES, ...named].includes(name),
  );
  return {
    'Named in the query': named,
    Source: SOURCES.filter((source) => fields.some(({ name }) => name === source)),
    'Frequent fields': own
      .slice(0, most)
      .map(({ name }) => name)
      .sort(),
  };
}

/** @param {HTMLSelectElement} select @param {Record<string, string[]>} groups @param {string} chosen @param {string | null} nothing */
function offer(select, groups, chosen, nothing) {
  const optionOf = (/** @type {string} */ name) => element('option', { value: name }, inOrder(name));
  const value = chosen === nothing ? '' : chosen;
  const isOffered = value === '' || Object.values(groups).flat().includes(value);
  const offered = Object.entries(groups).map(([label, names]) =>
    element('optgroup', { label }, ...names.filter((name) => name !== nothing).map(optionOf)),
  );
  fill(select, [
    ...(nothing === null ? [] : [element('option', { value: '' }, nothing)]),
    ...(isOffered ? [] : [optionOf(value)]),
    ...offered.filter((group) => group.hasChildNodes()),
  ]);
  if (select.value !== value) select.value = value;
}

/** @param {View} view @param {Loading} loading */
export async function loadTable(view, loading) {
  if (view.show !== 'statistics') return;
  const isCount = view.stat === 'count';
  const by = view.by.length === 0 && isCount ? ['level'] : view.by;
  const more = { ...parametersFor(view), by, sort: view.stat, limit: GROUPS_MAX };
  const draw = (/** @type {SearchStats} */ answer) => showTable(answer, { ...view, by });
  draw(await wholeSummaryOf('stats', view, more, loading, draw));
}

/** Null empties it. @param {SearchStats | null} answer @param {View} view */
export function showTable(answer, view) {
  const { by, stat: sortedBy } = view;
  const { groups = [], groupCount = 0, unit = null, matches = 0 } = answer ?? {};
  const stats = ['count', ...(MEASURES.includes(sortedBy) ? MEASURES : (COUNTED[sortedBy] ?? []))];
  const heads = stats.map((name) => (name === 'count' || unit === null ? name : `${name}_${unit}`));
  const isDistinct = sortedBy === 'distinct';
  cells = [
    [...by, ...heads, ...(isDistinct ? ['distinct_error'] : [])],
    ...groups.map((group) => [
      ...group.by,
      ...stats.map((name) => statisticIn(group, name)),
      ...(isDistinct ? [group.distinctError ?? 0] : []),
    ]),
  ];
  fill(byId('statistics-head'), [
    ...by.map((name) => element('th', { scope: 'col' }, inOrder(name))),
    ...stats.map((name) =>
      element(
        'th',
        { scope: 'col', className: 'number', ariaSort: name === sortedBy ? 'descending' : null },
        name,
      ),
    ),
    element(
      'th',
      { scope: 'col', className: 'share' },
      sortedBy === 'count' ? 'share' : inOrder(titleOf(view)),
    ),
  ]);
  const highest = Math.max(0, ...groups.map((group) => statisticIn(group, sortedBy) ?? 0));
  const isWhole = answer?.complete && groupCount === groups.length;
  const listed = by.map((_, at) => (isWhole ? groups.map((group) => group.by[at]) : null));
  /** @param {string} value @param {number} at @returns {Filter} */
  const filterOf = (value, at) => ({
    name: by[at] ?? '',
    value,
    isExcluded: false,
    among: listed[at] ?? null,
  });
  const rowOf = (/** @type {SearchStats['groups'][number]} */ group) => {
    const filters = group.by.map((value, at) => (value === null ? null : filterOf(value, at)));
    const bar = element('i');
    bar.style.width = `${Math.round((80 * (statisticIn(group, sortedBy) ?? 0)) / (highest || 1))}%`;
    const percent = sortedBy === 'count' ? `${((100 * group.count) / matches).toFixed(1)} %` : '';
    return element(
      'tr',
      {},
      ...by.map((name, at) => groupCell(name, filters[at] ?? null)),
      ...stats.map((name) =>
        element('td', { className: 'number' }, numberOf(group, name, { ...view, unit, filters })),
      ),
      element('td', { className: 'share' }, bar, percent),
    );
  };
  fill(byId('statistics-rows'), groups.map(rowOf));
  byId('statistics').hidden = groups.length === 0;
  say(byId('statistics-note'), answer === null ? '' : noteOn(answer));
}

/**
 * @param {SearchStats['groups'][number]} group @param {string} statistic
 * @param {View & { unit: string | null, filters: (Filter | null)[] }} options `filters` select the group.
 */
function numberOf(group, statistic, { by, field: measured, share: second, unit, filters }) {
  const amount = statisticIn(group, statistic);
  if (amount === null || statistic === 'count') return count(amount);
  if (statistic === 'distinct') return `${group.distinctError ? '~' : ''}${count(amount)}`;
  if (statistic === 'share') return shareText(amount);
  const isMatching = statistic === 'matching';
  const text = isMatching ? count(amount) : measure(amount, unit);
  const isSelectable = group.by.every(
    (value, at) => value === null || isGroupFilterable(by[at] ?? '', value),
  );
  if (!isSelectable || !(isMatching ? amount > 0 : THRESHOLDS.includes(statistic))) return text;
  const terms = by.map((name, at) => {
    const filter = filters[at];
    return filter ? withFilter('', filter) : `NOT ${escaped(name)}:*`;
  });
  terms.push(isMatching ? `(${second})` : `${escaped(measured)}:>=${amount}${unit ?? ''}`);
  const button = viewButton(
    inOrder(`${text}: show the lines with ${terms.join(' AND ')}`),
    text,
    'link',
    () => ({
      q: terms.reduce(withTerm, typedQuery()),
      columns: [...currentView().columns, ...(isMatching ? [] : [measured])],
      show: 'lines',
    }),
  );
  // The button is hidden with its table, and would take the keyboard's focus with it.
  button.addEventListener('click', () => byId('log-scroll').focus());
  return button;
}

/** @param {string} name @param {Filter | null} filter */
function groupCell(name, filter) {
  if (filter === null) return element('th', { scope: 'row', className: 'quiet' }, inOrder(`no ${name}`));
  const text = filter.value || '(empty)';
  return element(
    'th',
    { scope: 'row' },
    isGroupFilterable(name, filter.value) ? filterButton(filter, text, 'name') : inOrder(text),
  );
}

/** @param {SearchStats} answer */
function noteOn(answer) {
  const { groups, groupCount, exact, percentileError, complete, matches } = answer;
  const distinctError = distinctErrorOf(groups);
  return [
    complete && matches === 0 && noMatchText(answer.hints),
    groupCount > groups.length && `These are the first ${groups.length} of ${count(groupCount)} groups.`,
    !exact && `There were too many groups, so ${inexactText(groups)}.`,
    !complete && shortfallNote(answer),
    distinctError > 0 &&
      `Numbers with ~ are estimates, within ${shareText(distinctError)} of the exact ones.`,
    percentileError > 0 && `Percentiles are accurate to within ${(100 * percentileError).toPrecision(1)} %.`,
  ]
    .filter(Boolean)
    .join(' ');
}
