// A record in a table, of the matches or of a context. It opens to its whole message, its stack trace and its fields.
import { element } from './dom.js';
import { exactMoment, momentMs, zone } from './format.js';
import { fieldsNamed, inOrder, otherFields, shortMessage, traceAtStart } from './line.js';
import { currentView, filterSigns, toggledColumn, viewButton } from './navigation.js';
import { addressOf } from './record.js';
import { FIELDS_MAX, findContext } from './search.js';

/** @import { Row } from './search.js' */
/** @typedef {{ hasTopic: boolean, hasLevel: boolean, hasService: boolean, columns: readonly string[] }} Layout */

const MESSAGE_CHARACTERS = 2000;
const VALUE_CHARACTERS = 200;
const OPENED_CHARACTERS = 10_000;
const ROW_FIELDS = 12;
const TRACE_LINES = 200;

/** Columns that would be empty are left out. @param {readonly Row[]} rows @returns {Layout} */
export function layoutOf(rows) {
  const { topic, columns } = currentView();
  return {
    hasTopic: /[,*]/.test(topic),
    hasLevel: rows.some(({ level }) => level !== undefined),
    hasService: rows.some(({ service }) => service !== undefined),
    columns,
  };
}

/** The heads of the columns after that of the time. @param {Layout} layout */
export function headsOf({ hasTopic, hasLevel, hasService, columns }) {
  const head = (/** @type {string} */ className, /** @type {(Node | string)[]} */ ...content) =>
    element('th', { scope: 'col', className }, ...content);
  const remove = (/** @type {string} */ name) =>
    viewButton(`Remove the column ${name}`, '×', 'sign', () => toggledColumn(name));
  return [
    ...(hasLevel ? [head('', 'Level')] : []),
    ...(hasTopic ? [head('', 'Topic')] : []),
    ...(hasService ? [head('', 'Service')] : []),
    ...columns.map((name) => head('column', element('bdi', {}, inOrder(name)), remove(name))),
    head('text', 'Message'),
  ];
}

/** @param {string} text @param {Row['highlights']} highlights @param {number} max @returns {(Node | string)[]} */
function marked(text, highlights = [], max) {
  const shown = text.slice(0, max);
  /** @type {(Node | string)[]} */
  const pieces = [];
  let at = 0;
  for (const [from = 0, to = 0] of highlights) {
    if (from >= shown.length || from === to) continue;
    pieces.push(inOrder(shown.slice(at, from)), element('mark', {}, inOrder(shown.slice(from, to))));
    at = to;
  }
  return [...pieces, inOrder(shown.slice(at)) + (text.length > max ? '…' : '')];
}

/** @param {Row} row @param {readonly string[]} columns */
function textOf(row, columns) {
  const { text, highlights } = shortMessage(row);
  const others = otherFields(row, columns);
  const pairs = others.slice(0, ROW_FIELDS).flatMap(({ name, value, highlights: found }) => [
    ' ',
    element(
      'bdi',
      { className: 'pair' },
      element('span', {}, `${inOrder(name)}=`),
      ...marked(
        value.replace(/\s+/g, (gap) => ' '.repeat(gap.length)),
        found,
        VALUE_CHARACTERS,
      ),
    ),
  ]);
  const message = element('bdi', { className: 'message' }, ...marked(text, highlights, MESSAGE_CHARACTERS));
  return element('div', {}, message, ...pairs, others.length > ROW_FIELDS ? ' …' : '');
}

/** @param {Row} row @param {Layout} layout */
export function rowOf(row, { hasTopic, hasLevel, hasService, columns }) {
  const { topic, level, service = '', time } = row;
  const inService = row.fields?.find(({ value, highlights }) => value === service && highlights)?.highlights;
  const cell = (/** @type {string} */ className, /** @type {(Node | string)[]} */ ...content) =>
    element('td', { className }, ...content);
  const columnOf = (/** @type {string} */ name) => {
    const values = fieldsNamed(row, name).flatMap(({ value, highlights }, at) => [
      at === 0 ? '' : ', ',
      ...marked(value, highlights, VALUE_CHARACTERS),
    ]);
    const made = cell('column', ...(values.length === 0 ? [] : [element('bdi', {}, ...values)]));
    made.dataset.name = inOrder(name);
    return made;
  };
  // The arrow keys reach it, so Tab passes the whole list in one step.
  const opener = element(
    'button',
    { type: 'button', className: 'opener', tabIndex: -1, ariaExpanded: 'false' },
    element('time', { title: exactMoment(time) }, momentMs(time)),
  );
  const line = element(
    'tr',
    { className: 'line' },
    cell('time', opener),
    ...(hasLevel ? [cell('level', level ?? '')] : []),
    ...(hasTopic ? [cell('source', element('bdi', { title: topic }, topic))] : []),
    ...(hasService
      ? [cell('source', element('bdi', { title: service }, ...marked(service, inService, VALUE_CHARACTERS)))]
      : []),
    ...columns.map(columnOf),
    cell('text', textOf(row, columns)),
  );
  const made = element('tbody', { className: `row ${level ?? 'none'}-level` }, line);
  made.dataset.offset = String(row.offset);
  line.addEventListener('click', ({ target }) => {
    // Selecting text ends with a click too.
    if (!(target instanceof Node && opener.contains(target)) && getSelection()?.isCollapsed === false) return;
    if (made.rows.length > 1) return closeRow(made);
    opener.ariaExpanded = 'true';
    const colSpan = line.cells.length;
    made.append(element('tr', { className: 'opened' }, element('td', { colSpan }, ...detailsOf(row))));
  });
  return made;
}

/** @param {Element} row */
export function closeRow(row) {
  row.querySelector('.opened')?.remove();
  row.querySelector('.opener')?.setAttribute('aria-expanded', 'false');
}

/** The arrow keys move between the rows in this element. @param {HTMLElement} scroll */
export function walkRows(scroll) {
  scroll.addEventListener('keydown', (event) => {
    const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
    if (step === undefined) return;
    event.preventDefault();
    const rows = [...scroll.querySelectorAll('.row')];
    const at = rows.findIndex((row) => row.contains(document.activeElement));
    rows[Math.max(0, at + step)]?.querySelector('button')?.focus();
  });
}

/** @param {Row} row */
function detailsOf(row) {
  const { topic, offset, partition, message, highlights, fields, time } = row;
  const shown = (fields ?? []).slice(0, FIELDS_MAX);
  const hasMessage = shortMessage(row).text === '' || shown.some(({ value }) => value === message);
  const isCut =
    fields === undefined ||
    fields.length > FIELDS_MAX ||
    shown.some(({ value }) => value.length > OPENED_CHARACTERS);
  const place = `Record ${offset}${partition === 0 ? '' : ` of partition ${partition}`}`;
  const trace = element('p', { className: 'lines trace', hidden: true });
  showTrace(row, trace);
  return [
    element(
      'p',
      { className: 'actions' },
      element('a', { href: `${addressOf(row)}&context` }, 'Lines around it'),
      element('a', { href: addressOf(row) }, place),
      element('span', { className: 'quiet' }, `${topic} · ${momentMs(time)} ${zone(time)}`),
      isCut ? 'The record has more than is shown here.' : '',
    ),
    ...(hasMessage
      ? []
      : [element('p', { className: 'lines' }, ...marked(message, highlights, OPENED_CHARACTERS))]),
    trace,
    element('dl', {}, ...shown.map(fieldOf)),
  ];
}

/** A stack trace that was stored as many records matches no query for its error. @param {Row} row @param {HTMLElement} node */
async function showTrace(row, node) {
  // The link to the lines around it reports errors.
  const found = await findContext(row, { before: 0, after: TRACE_LINES, q: '' }).catch(() => null);
  const trace = traceAtStart(found?.rows.filter(({ offset }) => offset > row.offset) ?? []);
  if (trace.length === 0) return;
  node.append(inOrder([row, ...trace].map(({ message }) => message).join('\n')));
  node.hidden = false;
}

/** @param {NonNullable<Row['fields']>[number]} field */
function fieldOf({ name, value, highlights }) {
  const signs = element('span', { className: 'signs' }, ...filterSigns(name, value));
  return element(
    'div',
    {},
    element('dt', {}, signs, element('bdi', {}, inOrder(name))),
    element('dd', { className: 'lines' }, ...marked(value, highlights, OPENED_CHARACTERS)),
  );
}
