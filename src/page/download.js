// Saves the matches as text, NDJSON or CSV, and the tables of patterns and statistics as NDJSON or CSV.

import { fieldsNamed } from '../display/line.js';
import { messageOf } from './api.js';
import { CSV_START, csvLine } from './csv.js';
import { byId, element, onClick, say } from './dom.js';
import { count } from './format.js';
import { patternsTable } from './patterns.js';
import { findRanked, findRows, lineOf } from './search.js';
import { listedUntilMs, shownPeriod } from './shown-period.js';
import { statisticsTable } from './statistics.js';
import { isRanked } from './view.js';

/** @import { SearchRow } from '../contract/search.ts' */
/** @import { RowForm } from './search.js' */
/** @import { View } from './view.js' */
/** @typedef {'text' | 'ndjson' | 'csv'} Format */

/** The file is built in this tab's memory. */
const LINES_MAX = 10_000;
/** The loggers' limit for lines that are sorted by a field. */
const RANKED_MAX = 1000;
const CHARACTERS_MAX = 50_000_000;
const TIMEOUT_MS = 120_000;
const POD_COLUMNS = ['namespace', 'pod'];
const TYPES = { text: 'text/plain', ndjson: 'application/x-ndjson', csv: 'text/csv' };
/** What each format needs of a row. */
const FORMS = { text: { minimal: true }, ndjson: {}, csv: { fields: true } };

let isRunning = false;

/** @param {() => View} shownView */
export function makeDownloads(shownView) {
  for (const format of /** @type {const} */ (['text', 'ndjson', 'csv']))
    onClick(`download-${format}`, async () => {
      if (isRunning) return;
      isRunning = true;
      const view = shownView();
      say(byId('download-note'), 'Downloading…');
      const saving = view.show === 'lines' ? saveLines(view, format) : saveTable(view.show, format);
      say(byId('download-note'), await saving.catch((error) => `The download failed: ${messageOf(error)}`));
      isRunning = false;
    });
}

/** @param {string} shown @param {Format} format */
async function saveTable(shown, format) {
  const [names = [], ...rows] = shown === 'patterns' ? patternsTable() : statisticsTable();
  const asJson = (/** @type {typeof names} */ row) =>
    `${JSON.stringify(Object.fromEntries(names.map((name, at) => [name, row[at]])))}\n`;
  save(shown, format, format === 'csv' ? [CSV_START, ...[names, ...rows].map(csvLine)] : rows.map(asJson));
  return `Saved ${count(rows.length)} ${shown === 'patterns' ? 'pattern' : 'group'}${rows.length === 1 ? '' : 's'}.`;
}

/** @param {View} view @param {Format} format */
async function saveLines(view, format) {
  /** @type {string[]} */
  const lines = [];
  let characters = 0;
  const storedUntilMs = listedUntilMs();
  const onRow = (/** @type {SearchRow} */ row) => {
    if (characters >= CHARACTERS_MAX || row.timestamp > storedUntilMs) return;
    const line = formatted(row, format, view.columns);
    lines.push(line);
    characters += line.length;
  };
  // A list from the oldest on may end with lines that are dated ahead, and not yet on the screen.
  const isOpen = view.order === 'oldest' && view.until === '';
  const shown = { ...view, ...shownPeriod(view), ...(isOpen && { until: '' }) };
  const isWhole = await (isRanked(view)
    ? findRankedLines(shown, onRow)
    : findLines(shown, FORMS[format], onRow));
  // A log file reads downwards, and so does a stack trace of many records.
  if (format === 'text' && view.order === 'newest') lines.reverse();
  const names = [
    'time',
    'level',
    'service',
    ...view.columns,
    'message',
    'topic',
    'partition',
    'offset',
    'line',
    ...podColumnsBeside(view.columns),
  ];
  save('logs', format, format === 'csv' ? [CSV_START, csvLine(names), ...lines] : lines);
  const saved = `Saved ${count(lines.length)} ${lines.length === 1 ? 'line' : 'lines'}`;
  return isWhole && characters < CHARACTERS_MAX
    ? `${saved}.`
    : `${saved}, but there may be more: use dlog search.`;
}

/** Resolves with whether these were all matches. @param {View} view @param {RowForm} form @param {(row: SearchRow) => void} take */
async function findLines(view, form, take) {
  const endMs = performance.now() + TIMEOUT_MS;
  let limit = LINES_MAX;
  /** @type {string | null} */
  let cursor = null;
  const onRow = (/** @type {SearchRow} */ row) => {
    limit -= 1;
    take(row);
  };
  try {
    do {
      const end = await findRows(view, {
        limit,
        cursor,
        form,
        signal: AbortSignal.timeout(TIMEOUT_MS),
        onRow,
      });
      if (end.error !== undefined) throw new Error(end.error.detail);
      if (end.complete || end.partial) return !end.partial;
      cursor = end.cursor;
    } while (limit > 0 && performance.now() < endMs);
  } catch (error) {
    // A failover or a busy logger must not cost the lines of earlier answers.
    if (cursor === null || limit === LINES_MAX) throw error;
  }
  return false;
}

/** As `findLines`. @param {View} view @param {(row: SearchRow) => void} take */
async function findRankedLines(view, take) {
  const found = await findRanked(view, { limit: RANKED_MAX, signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!found.complete) throw new Error(found.error?.detail ?? 'not all records were compared');
  for (const row of found.rows) take(row);
  return found.rows.length < RANKED_MAX;
}

/** @param {SearchRow} row @param {Format} format @param {readonly string[]} columns */
function formatted(row, format, columns) {
  if (format === 'csv') return csvLine(cellsOf(row, columns));
  if (format === 'text') return lineOf(row).replace(/\n?$/, '\n');
  const { fields: _fields, highlights: _highlights, ...plain } = row;
  return `${JSON.stringify(plain)}\n`;
}

/** @param {readonly string[]} columns */
const podColumnsBeside = (columns) => POD_COLUMNS.filter((name) => !columns.includes(name));

/** @param {SearchRow} row @param {readonly string[]} columns */
function cellsOf(row, columns) {
  const { time, level, service, message, topic, partition, offset } = row;
  const cellOf = (/** @type {string} */ name) =>
    fieldsNamed(row, name)
      .map((field) => field.value)
      .join(', ');
  return [
    new Date(time).toISOString(),
    level,
    service,
    ...columns.map(cellOf),
    message,
    topic,
    partition,
    offset,
    lineOf(row),
    ...podColumnsBeside(columns).map(cellOf),
  ];
}

/** @param {string} name @param {Format} format @param {string[]} lines */
function save(name, format, lines) {
  const href = URL.createObjectURL(new Blob(lines, { type: TYPES[format] }));
  const now = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  element('a', { href, download: `${name}-${now}.${format === 'text' ? 'txt' : format}` }).click();
  setTimeout(() => URL.revokeObjectURL(href), TIMEOUT_MS);
}
