// A record in a table, of the matches or of a context: its time, level and source, and what the program wrote.

import {
  fieldsNamed,
  inOrder,
  otherFields,
  repeatsText,
  shortMessage,
  writtenName,
} from '../display/line.js';
import { marked, podOf, shortened } from './cells.js';
import { hasSeveralClusters, isAllPods } from './clusters.js';
import { detailsOf } from './details.js';
import { element } from './dom.js';
import { count, exactMoment, momentMs } from './format.js';
import { withoutHeader } from './headers.js';
import { currentView, toggledColumn, viewButton } from './navigation.js';
import { failedStatusOf } from './requests.js';
import { cutsOfIds, cutsOfMessage } from './shortening.js';
import { foldFrames } from './trace.js';

/** @import { Row } from './search.js' */
/**
 * @typedef {object} Layout
 * @property {boolean} hasTopic
 * @property {boolean} hasLevel
 * @property {'Pod' | 'Service' | 'Source' | null} source The head of that column, or null without one.
 * @property {boolean} hasCluster
 * @property {boolean} hasNamespace Whether equal names occur in several namespaces. Rows then name the namespace.
 * @property {string[]} sharedPods Those with lines of several containers. Their rows name the container.
 * @property {readonly string[]} columns
 */

const MESSAGE_CHARACTERS = 2000;
/** As many as the style sheet lets a row show. */
const MESSAGE_LINES = 12;
const VALUE_CHARACTERS = 200;
const ROW_FIELDS = 12;

/** Columns that would be empty are left out. @param {readonly Row[]} rows @returns {Layout} */
export function layoutOf(rows) {
  const { topic, columns } = currentView();
  const sources = rows.flatMap(({ source }) => (source?.pod === undefined ? [] : [source]));
  const hasService = rows.some(({ source, service }) => source?.pod === undefined && service !== undefined);
  const ambiguous = (/** @type {'workload' | 'pod'} */ name, /** @type {'namespace' | 'container'} */ part) =>
    [...Map.groupBy(sources, (source) => source[name] ?? source.pod ?? '')]
      .filter(([, all]) => new Set(all.map((source) => source[part])).size > 1)
      .map(([value]) => value);
  return {
    hasTopic: !isAllPods(topic) && /[,*]/.test(topic),
    hasLevel: rows.some((row) => (row.level ?? failedStatusOf(row)) !== undefined),
    source: sources.length > 0 ? (hasService ? 'Source' : 'Pod') : hasService ? 'Service' : null,
    hasCluster: hasSeveralClusters() || new Set(sources.flatMap(({ cluster }) => cluster ?? [])).size > 1,
    hasNamespace: ambiguous('workload', 'namespace').length > 0,
    sharedPods: ambiguous('pod', 'container').sort(),
    columns,
  };
}

/** The heads of the columns after that of the time. A table that can be sorted has `titleOf`. @param {Layout} layout @param {(column: string) => Node | null} [titleOf] */
export function headsOf({ hasTopic, hasLevel, source, columns }, titleOf) {
  const head = (/** @type {string} */ className, /** @type {(Node | string)[]} */ ...content) =>
    element('th', { scope: 'col', className }, ...content);
  const remove = (/** @type {string} */ name) =>
    viewButton(`Remove the column ${name}`, '×', 'sign', () => toggledColumn(name));
  const { order, sort } = currentView();
  const columnHead = (/** @type {string} */ name) => {
    const made = head('column', titleOf?.(name) ?? element('bdi', {}, inOrder(name)), remove(name));
    if (titleOf && name === sort) made.ariaSort = order === 'highest' ? 'descending' : 'ascending';
    return made;
  };
  return [
    ...(hasLevel ? [head('', 'Level')] : []),
    ...(hasTopic ? [head('', 'Topic')] : []),
    ...(source === null ? [] : [head('', source)]),
    ...columns.map(columnHead),
    head('text', 'Message'),
  ];
}

/** @param {import('../display/line.js').Row} row */
function messageOf(row) {
  const lines = foldFrames(shortMessage(row)).slice(0, MESSAGE_LINES + 1);
  const pieces = lines.flatMap(({ folded, ...line }, at) => [
    at === 0 ? '' : element('span', { className: 'break' }, '\n'),
    ...shortened(line, at === 0 ? cutsOfMessage(line) : cutsOfIds(line), MESSAGE_CHARACTERS),
    folded === 0
      ? ''
      : element('span', { className: 'folded' }, `+${count(folded)} ${folded === 1 ? 'line' : 'lines'}`),
  ]);
  // In a row of one line, the style sheet shortens the text before the first match, so that the match is in sight.
  const matchAt = pieces.findIndex((piece) => piece instanceof Element && piece.localName === 'mark');
  const lead = matchAt < 0 ? '' : element('span', { className: 'lead' }, ...pieces.splice(0, matchAt));
  return element('bdi', { className: 'message' }, lead, ...pieces);
}

/** @param {string} text @param {Row['highlights']} highlights */
const fieldValueOf = (text, highlights = []) =>
  shortened({ text, highlights }, cutsOfIds({ text, highlights }), VALUE_CHARACTERS);

/** @param {Row} row @param {Layout} layout */
function sourceOf({ source, service = '', fields }, { hasCluster, hasNamespace, sharedPods }) {
  if (source?.pod !== undefined)
    return podOf(source, { hasCluster, hasNamespace, hasContainer: sharedPods.includes(source.pod) });
  const found = fields?.find(({ value, highlights }) => value === service && highlights)?.highlights;
  return element('bdi', { title: service }, ...marked(service, found, VALUE_CHARACTERS));
}

/** @param {Row} row @param {readonly string[]} columns */
function textOf(row, columns) {
  const short = withoutHeader(row);
  const others = otherFields(short, columns);
  const pairs = others.slice(0, ROW_FIELDS).flatMap(({ name, value, highlights: found }) => [
    ' ',
    element(
      'bdi',
      { className: 'pair' },
      element('span', {}, `${inOrder(writtenName(name))}=`),
      ...fieldValueOf(
        value.replace(/\s+/g, (gap) => ' '.repeat(gap.length)),
        found,
      ),
    ),
  ]);
  return element(
    'div',
    {},
    messageOf({ ...short, message: row.drawn ?? short.message }),
    ...pairs,
    others.length > ROW_FIELDS ? ' …' : '',
    repeatsText(row),
  );
}

/** @param {Row} row @param {Layout} layout */
export function rowOf(row, layout) {
  const { hasTopic, hasLevel, source, columns } = layout;
  const { topic, level, time } = row;
  const status = level === 'error' || level === 'fatal' ? undefined : failedStatusOf(row);
  const colour = status === undefined ? (level ?? 'none') : 'failed';
  const cell = (/** @type {string} */ className, /** @type {(Node | string)[]} */ ...content) =>
    element('td', { className }, ...content);
  const columnOf = (/** @type {string} */ name) => {
    const values = fieldsNamed(row, name).flatMap(({ value, highlights }, at) => [
      at === 0 ? '' : ', ',
      ...fieldValueOf(value, highlights),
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
    ...(hasLevel ? [cell('level', [level, status].filter(Boolean).join(' '))] : []),
    ...(hasTopic ? [cell('source', element('bdi', { title: topic }, topic))] : []),
    ...(source === null ? [] : [cell('source', sourceOf(row, layout))]),
    ...columns.map(columnOf),
    cell('text', textOf(row, columns)),
  );
  const made = element('tbody', { className: `row ${colour}-level` }, line);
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
