// The fields of the matches with their most frequent values. A field can become a column or a chart, and a value a filter.
import { byId, element, fill, onClick, say } from './dom.js';
import { count } from './format.js';
import { inOrder } from './line.js';
import { currentView, filterSigns, toggledColumn, viewButton } from './navigation.js';

/** @import { SearchFields } from '../contract/search.ts' */
/** @typedef {SearchFields['fields'][number]} Field */

/** Every row shows these. */
const HAVE_COLUMNS = ['level', 'service', 'message'];
/** Numbers with so few values are codes, such as HTTP's status: they are counted, not measured. */
const CODES_MAX = 12;

const list = byId('fields-list');
const wanted = byId('fields-filter', HTMLInputElement);
const opened = new Set(['service', 'status']);
/** @type {SearchFields | null} */
let shown = null;

export function makeSidebar() {
  wanted.addEventListener('input', () => showFields(shown));
  onClick('fields-toggle', () => {
    byId('fields-toggle').ariaExpanded = String(byId('fields').classList.toggle('wanted'));
  });
}

/** Null empties it. @param {SearchFields | null} answer */
export function showFields(answer) {
  shown = answer;
  const { fields = [], matches = 0, complete = true } = answer ?? {};
  // By name, since an order by frequency would change under the pointer.
  const sorted = fields
    .filter(({ name }) => name.toLowerCase().includes(wanted.value.toLowerCase()))
    .toSorted((one, other) => rankOf(one) - rankOf(other) || one.name.localeCompare(other.name, 'en'));
  fill(
    list,
    sorted.map((field) => fieldOf(field, matches)),
  );
  say(byId('fields-note'), complete ? '' : `Counted in the ${count(matches)} matches that were stored last.`);
}

/** @param {Field} field */
const rankOf = ({ name }) => (name === 'service' ? 0 : name === 'level' ? 1 : 2);

/** @param {Field} field @param {number} matches */
function fieldOf(field, matches) {
  const { name, type, distinct, exact, values } = field;
  const share = (100 * field.count) / matches;
  const summary = element(
    'summary',
    { title: `${inOrder(name)}: in ${share < 1 ? 'less than 1' : Math.floor(share)} % of the matches` },
    element('bdi', {}, inOrder(name)),
    element(
      'span',
      { className: 'quiet' },
      type === 'text' ? `${count(distinct)}${exact ? '' : '+'} ${distinct === 1 ? 'value' : 'values'}` : type,
    ),
  );
  const made = element(
    'details',
    { open: opened.has(name) },
    summary,
    element('ul', {}, ...values.map((value) => itemOf(field, value))),
    element('p', { className: 'uses' }, ...usesOf(field)),
  );
  summary.addEventListener('click', () => (made.open ? opened.delete(name) : opened.add(name)));
  return made;
}

/** @param {Field} field @param {Field['values'][number]} value */
function itemOf({ name, count: total }, { value, count: matches }) {
  const bar = element('i');
  bar.style.width = `${Math.min(100, Math.round((100 * matches) / total))}%`;
  const text = inOrder(value || '(empty)');
  const label = element(
    'span',
    { className: 'value' },
    bar,
    element('bdi', { title: text }, text),
    count(matches),
  );
  // The API cuts longer values, so a filter would not find them.
  return element('li', {}, label, ...(value.length < 256 ? filterSigns(name, value) : []));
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
