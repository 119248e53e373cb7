// The sidebar: the sources, and below them the fields of the matches. A field can become a column or a chart, and a value a filter.
// The names come from a sample of the matches. The counts of an opened field cover all of them.

import { inOrder, isTime } from '../display/line.js';
import { messageOf } from './api.js';
import { counted } from './cells.js';
import { learnFields } from './completion.js';
import { byId, element, fill, say } from './dom.js';
import { count } from './format.js';
import { currentView, filterSigns, isGroupFilterable, toggledColumn, viewButton } from './navigation.js';
import { summaryOf, wholeSummaryOf } from './search.js';
import { clearSources, loadSources, makeSources, showSources } from './sources.js';
import { showChoices } from './statistics.js';

/** @import { SearchFields, SearchValues } from '../contract/search.ts' */
/** @import { Loading } from './search.js' */
/** @import { View } from './view.js' */
/** @typedef {SearchFields['fields'][number]} Field */

const SAMPLE = { limit: 200, values: 5, sample: 5000 };
/** Every row shows these. */
const HAVE_COLUMNS = ['level', 'service', 'message'];
/** Numbers with so few values are codes, such as HTTP's status: they are counted, not measured. */
const CODES_MAX = 12;
const ENVELOPE_RANK = 5;

const wanted = byId('fields-filter', HTMLInputElement);
/** The fields that the user has opened or closed. @type {Map<string, boolean>} */
const toggled = new Map();
let isEnvelopeOpen = false;
/**
 * `values` has the counts over all matches, or why there are none, for the opened fields of an incomplete sample.
 * @type {{ view: View, signal: AbortSignal, sample: SearchFields, values: Map<string, SearchValues | string> } | null}
 */
let shown = null;

export function makeSidebar() {
  makeSources();
  wanted.addEventListener('input', () => {
    showSources();
    showFields();
  });
}

export function clearSidebar() {
  shown = null;
  clearSources();
  showFields();
}

/** @param {View} view @param {Loading} loading */
export async function loadSidebar(view, loading) {
  const { signal, isRenewed } = loading;
  /** @type {Loading['onPart']} */
  const onPart = (part) => {
    // The fields of another search must not stay through a long count.
    if (!isRenewed) shown = null;
    showFields();
    return loading.onPart(part);
  };
  // The index has these counts, so they arrive long before the sample.
  await loadSources(view, { ...loading, onPart });
  const draw = (/** @type {SearchFields} */ answer) => showSample(answer, view, signal);
  const { sample, values } = draw(await wholeSummaryOf('fields', view, SAMPLE, loading, draw));
  for (const { name } of sample.fields)
    if (isOpen(name)) await countValues(name);
    else values.delete(name);
}

/** @param {SearchFields} answer @param {View} view @param {AbortSignal} signal */
function showSample(answer, view, signal) {
  learnFields(answer.fields);
  // The chart has the time, and `message` stands for `msg`.
  const fields = answer.fields.filter(
    ({ name, values }) => name !== 'msg' && !isTime(name, values[0]?.value ?? ''),
  );
  showChoices(fields);
  // While live, the last counts stay until they are renewed.
  const values = shown?.signal === signal ? shown.values : new Map();
  shown = { view, signal, sample: { ...answer, fields }, values };
  showFields();
  return shown;
}

const hasPods = () => shown?.sample.fields.some((field) => field.name === 'pod');

/** With pods, their lists take the place of the services. @param {string} name */
const isOpen = (name) => toggled.get(name) ?? (!hasPods() && ['service', 'status'].includes(name));

/** @param {string} field */
async function countValues(field) {
  if (shown === null || shown.sample.complete) return;
  const { view, signal, values } = shown;
  const answer = await summaryOf('values', view, { field, limit: SAMPLE.values }, signal).catch(messageOf);
  if (!signal.aborted) values.set(field, answer);
  showFields();
}

function showFields() {
  const { fields = [], matches = 0, complete = true } = shown?.sample ?? {};
  // By name, since an order by frequency would change under the pointer.
  const sorted = fields
    .filter(({ name }) => name.toLowerCase().includes(wanted.value.toLowerCase()))
    .toSorted((one, other) => rankOf(one) - rankOf(other) || one.name.localeCompare(other.name, 'en'));
  const folded = wanted.value === '' ? sorted.filter((field) => rankOf(field) === ENVELOPE_RANK) : [];
  const listed = sorted.filter((field) => !folded.includes(field)).map(fieldOf);
  fill(byId('line-fields'), folded.length === 0 ? listed : [...listed, envelopeOf(folded)]);
  say(
    byId('fields-note'),
    complete
      ? ''
      : `These fields occur in the last ${count(matches)} matches. Their values are counted over all matches.`,
  );
}

/** Below the lists of pods, the service says nothing new, so the lines' own fields come first. @param {Field} field */
function rankOf({ name, envelope }) {
  const common = ['service', 'level'].indexOf(name);
  if (common < 0) return envelope ? ENVELOPE_RANK : 2;
  return hasPods() ? 3 + common : common;
}

/** @param {readonly Field[]} fields */
function envelopeOf(fields) {
  const summary = element('summary', {}, `Labels and envelope (${fields.length})`);
  const made = element(
    'details',
    { className: 'envelope', open: isEnvelopeOpen },
    summary,
    ...fields.map(fieldOf),
  );
  summary.addEventListener('click', () => {
    isEnvelopeOpen = !made.open;
  });
  return made;
}

/** @param {Field} field */
function fieldOf(field) {
  const { name, type, distinct, exact } = field;
  const amount = `${count(distinct)}${exact ? '' : '+'} ${distinct === 1 ? 'value' : 'values'}`;
  const summary = element(
    'summary',
    { title: inOrder(name) },
    element('bdi', {}, inOrder(name)),
    element('span', { className: 'quiet' }, type === 'text' && shown?.sample.complete ? amount : type),
  );
  const made = element(
    'details',
    { open: isOpen(name) },
    summary,
    element('ul', {}, ...itemsOf(field)),
    element('p', { className: 'uses' }, ...usesOf(field)),
  );
  summary.addEventListener('click', () => {
    toggled.set(name, !made.open);
    if (!made.open) countValues(name);
  });
  return made;
}

/** @param {Field} field */
function itemsOf(field) {
  const { name } = field;
  const all = shown?.sample.complete
    ? { ...field, complete: true }
    : (shown?.values.get(name) ?? (shown?.signal.aborted ? 'Not counted' : 'Counting…'));
  if (typeof all === 'string') return [element('li', { className: 'quiet' }, all)];
  const amount = { highest: all.values[0]?.count ?? 1, isExact: all.exact && all.complete };
  const among =
    amount.isExact && all.values.length < SAMPLE.values ? all.values.map(({ value }) => value) : null;
  return all.values.map(({ value, count: matches }) => {
    const label = element('span', { className: 'value' }, ...counted(value, { ...amount, matches }));
    return element(
      'li',
      {},
      label,
      ...(isGroupFilterable(name, value) ? filterSigns(name, value, among) : []),
    );
  });
}

/** @param {Field} field */
function usesOf({ name, type, distinct }) {
  const column = viewButton(`Column ${name}`, 'Column', '', () => toggledColumn(name));
  column.ariaPressed = String(currentView().columns.includes(name));
  const isCounted = type === 'text' || (type === 'number' && distinct <= CODES_MAX);
  const charted = isCounted ? { stat: 'count', field: '', by: [name] } : { stat: 'p95', field: name };
  return [
    ...(HAVE_COLUMNS.includes(name) ? [] : [column]),
    viewButton(`Chart ${name}`, 'Chart', '', () => charted),
    viewButton(`Statistics ${name}`, 'Statistics', '', () => ({ ...charted, show: 'statistics' })),
  ];
}
