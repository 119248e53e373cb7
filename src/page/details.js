// An opened row: its text, fields and source, and on demand its envelope. A structured line is shown as its fields, with its text on demand.

import { inOrder } from '../display/line.js';
import { marked } from './cells.js';
import { element } from './dom.js';
import { momentMs, zone } from './format.js';
import { copyLink } from './link.js';
import { filterSigns, findButton, isFilterable } from './navigation.js';
import { FIELDS_MAX, findContext, LINE_CHARACTERS_MAX } from './search.js';
import { linesOf, traceAtStart } from './trace.js';
import { addressOf } from './view.js';

/** @import { Marked } from '../display/line.js' */
/** @import { Field, Row } from './search.js' */

const VALUE_CHARACTERS = 10_000;
const TRACE_LINES = 200;
/** A UUID, or a long hexadecimal number such as a trace's id. */
const ID = /\b(?:[\da-f]{8}(?:-[\da-f]{4}){3}-[\da-f]{12}|(?=\d*[a-f])(?=[a-f]*\d)[\da-f]{8,64})\b/gi;
const IDS_MAX = 3;

/** @param {Row} row */
export function detailsOf(row) {
  const { topic, offset, partition, line, message, highlights = [], fields, source = {}, time } = row;
  const shown = (fields ?? []).slice(0, FIELDS_MAX).filter((field) => !isRepeated(field, row));
  const isCut =
    fields === undefined ||
    fields.length > FIELDS_MAX ||
    line.length > LINE_CHARACTERS_MAX ||
    shown.some(({ value }) => value.length > VALUE_CHARACTERS);
  const place = `Record ${offset}${partition === 0 ? '' : ` of partition ${partition}`}`;
  const note = element('span', { role: 'status' });
  const onclick = () => copyLink(`${addressOf(row)}&context`, note);
  // An id in a sentence has no field, whose button would find it.
  const ids = [...new Set(line.match(ID))].filter((id) => !shown.some(({ value }) => value === id));
  const actions = element(
    'p',
    { className: 'actions' },
    element('a', { href: `${addressOf(row)}&context` }, 'Surrounding lines'),
    element('a', { href: addressOf(row) }, place),
    element('button', { type: 'button', className: 'link', onclick }, 'Copy link to it'),
    ...ids.slice(0, IDS_MAX).map((id) => findButton(id, `Find ${id}`, 'link')),
    element('span', { className: 'quiet' }, `${topic} · ${momentMs(time)} ${zone(time)}`),
    isCut ? 'Only part of this record is shown.' : '',
    note,
  );
  const written = element(
    'p',
    { className: 'lines written' },
    ...textOf({ text: line, highlights: line === message ? highlights : [] }, LINE_CHARACTERS_MAX),
  );
  const isOneLine = !line.trimEnd().includes('\n');
  if (isOneLine) addTrace(row, written);
  const labels = Object.entries(source).map(([name, value]) => ({ name, value }));
  const [own, wrapping] = [
    shown.filter(({ envelope }) => !envelope),
    shown.filter(({ envelope }) => envelope),
  ];
  const isStructured =
    !row.isPlain &&
    !isCut &&
    isOneLine &&
    own.length > 0 &&
    !fields.some((field) => isWholeLine(field, line));
  const signs = message === line && isFilterable('message', line) ? signsOf('message', line) : '';
  return [
    actions,
    isStructured ? '' : element('div', { className: 'whole' }, signs, written),
    ...listOf(own, ''),
    ...listOf(labels, 'labels'),
    isStructured ? folded('The line as written', written) : '',
    wrapping.length === 0 ? '' : folded(`Labels and envelope (${wrapping.length})`, ...listOf(wrapping, '')),
  ];
}

/** @param {string} title @param {Node[]} content */
const folded = (title, ...content) => element('details', {}, element('summary', {}, title), ...content);

/** The API cuts a long value. @param {Field} field @param {string} line */
const isWholeLine = ({ name, value }, line) =>
  value.trim() === line.trim() ||
  (name === 'message' && (value.includes('\n') || value.length > 500) && line.startsWith(value));

/** Whether the opened row shows this field already, as its line or its source. @param {Field} field @param {Row} row */
const isRepeated = (field, { line, source = {} }) =>
  isWholeLine(field, line) || (field.envelope && Object.hasOwn(source, field.name));

/** The frames of a stack trace are dimmed, so that its errors stand out. @param {Marked} whole @param {number} max */
function textOf({ text, highlights }, max) {
  const lines = linesOf({ text: text.slice(0, max) + (text.length > max ? '…' : ''), highlights });
  const hasFrames = lines.some(({ isFrame }) => isFrame);
  return lines.flatMap((line, at) => [
    at === 0 ? '' : '\n',
    element(
      'span',
      { className: line.isFrame ? 'frame' : hasFrames ? 'cause' : '' },
      ...marked(line.text, line.highlights, max + 1),
    ),
  ]);
}

/** A stack trace that was stored as many records matches no query for its error. @param {Row} row @param {HTMLElement} node */
async function addTrace(row, node) {
  // The link to the lines around it reports errors.
  const found = await findContext(row, { before: 0, after: TRACE_LINES, q: '' }).catch(() => null);
  const trace = traceAtStart(found?.rows.filter(({ offset }) => offset > row.offset) ?? []);
  if (trace.length === 0) return;
  const text = [row, ...trace].map(({ message }) => message).join('\n');
  node.replaceChildren(...textOf({ text, highlights: row.highlights ?? [] }, LINE_CHARACTERS_MAX));
  node.classList.add('trace');
  node.closest('details')?.setAttribute('open', '');
}

/** Nothing without fields. @param {readonly Field[]} fields @param {string} className */
const listOf = (fields, className) =>
  fields.length === 0 ? [] : [element('dl', { className }, ...fields.map(fieldOf))];

/** @param {string} name @param {string} value */
function signsOf(name, value) {
  const find = value.trim() !== '' && isFilterable(name, value) ? findButton(value, '', 'sign find') : '';
  return element('span', { className: 'signs' }, ...filterSigns(name, value), find);
}

/** @param {Field} field */
function fieldOf({ name, value, highlights = [] }) {
  return element(
    'div',
    {},
    element('dt', {}, signsOf(name, value), element('bdi', {}, inOrder(name))),
    element('dd', { className: 'lines' }, ...textOf({ text: value, highlights }, VALUE_CHARACTERS)),
  );
}
