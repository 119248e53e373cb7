// Makes the files of the Download menu: the matches as text, NDJSON or CSV, and the tables of patterns and statistics as NDJSON or CSV.
import type { SearchRow } from '../../../common/contract/search.ts';
import { SEARCH_PARAMETERS } from '../../../common/contract/search-terms.ts';
import { fieldsNamed } from '../../../common/display/line.ts';
import { counted } from '../format.ts';
import { CSV_START, csvLine, type Table } from '../text/csv.ts';
import { isRanked } from '../view.ts';
import { patternsTable } from './patterns.ts';
import { findRanked, findRows, lineOf, type RowForm, type Scope } from './requests.ts';
import type { SearchState, Summaries } from './state.ts';
import { statisticsTable } from './statistics.ts';

export type Format = 'text' | 'ndjson' | 'csv';

export interface Download {
  readonly file: File;
  /** What it contains, as a sentence. */
  readonly note: string;
}

/** The file is built in this tab's memory. */
const LINES_MAX = 10_000;
const CHARACTERS_MAX = 50_000_000;
const TIMEOUT_MS = 120_000;
const POD_COLUMNS = ['namespace', 'pod'];
const TYPES = { text: 'text/plain', ndjson: 'application/x-ndjson', csv: 'text/csv' };
/** What each format needs of a row. */
const FORMS = { text: { minimal: true }, ndjson: {}, csv: { fields: true } };

function fileOf(name: string, format: Format, lines: string[]): File {
  const now = new Date().toISOString().replace(/[-:]|\.\d+/g, '');
  return new File(lines, `${name}-${now}.${format === 'text' ? 'txt' : format}`, { type: TYPES[format] });
}

/** Null while the tab has no table of this search. */
function tableIn({ view, outdated, table, patterns, changes }: Summaries): (() => Table) | null {
  const [stats, found, changed] = [table.value, patterns.value, changes.value];
  if (view.show === 'statistics')
    return stats === null || outdated.value.includes('table')
      ? null
      : () => statisticsTable(stats.answer, stats.view);
  if (found === null || outdated.value.includes('patterns')) return null;
  return () => patternsTable(found, typeof changed === 'string' ? [] : (changed?.changes ?? []));
}

export const canDownload = ({ refusal, summaries }: SearchState): boolean =>
  refusal.value === null && (summaries.value.view.show === 'lines' || tableIn(summaries.value) !== null);

export async function downloadOf(search: SearchState, format: Format): Promise<Download> {
  const summaries = search.summaries.peek();
  const { show } = summaries.view;
  if (show === 'lines') return linesOf(search.listedScope(), format);
  const [names = [], ...rows] = tableIn(summaries)?.() ?? [];
  const asJson = (row: typeof names): string =>
    `${JSON.stringify(Object.fromEntries(names.map((name, at) => [name, row[at]])))}\n`;
  return {
    file: fileOf(
      show,
      format,
      format === 'csv' ? [CSV_START, ...[names, ...rows].map(csvLine)] : rows.map(asJson),
    ),
    note: `Saved ${counted(rows.length, show === 'patterns' ? 'pattern' : 'group')}.`,
  };
}

async function linesOf(scope: Scope, format: Format): Promise<Download> {
  const { columns, order } = scope;
  const lines: string[] = [];
  let characters = 0;
  const onRow = (row: SearchRow): void => {
    if (characters >= CHARACTERS_MAX) return;
    const line = formatted(row, format, columns);
    lines.push(line);
    characters += line.length;
  };
  const isWhole = await (isRanked(scope)
    ? findRankedLines(scope, onRow)
    : findLines(scope, FORMS[format], onRow));
  // A log file reads downwards, and so does a stack trace of many records.
  if (format === 'text' && order === 'newest') lines.reverse();
  const names = [
    'time',
    'level',
    'service',
    ...columns,
    'message',
    'topic',
    'partition',
    'offset',
    'line',
    ...podColumnsBeside(columns),
  ];
  const rest = isWhole && characters < CHARACTERS_MAX ? '' : ', but there may be more: use dlog search';
  return {
    file: fileOf('logs', format, format === 'csv' ? [CSV_START, csvLine(names), ...lines] : lines),
    note: `Saved ${counted(lines.length, 'line')}${rest}.`,
  };
}

/** Resolves with whether these were all matches. */
async function findLines(scope: Scope, form: RowForm, take: (row: SearchRow) => void): Promise<boolean> {
  const endMs = performance.now() + TIMEOUT_MS;
  let limit = LINES_MAX;
  let cursor: string | null = null;
  const onRow = (row: SearchRow): void => {
    limit -= 1;
    take(row);
  };
  try {
    do {
      const end = await findRows(scope, {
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
    // A failover or a busy logger must not cost the lines of earlier responses.
    if (cursor === null || limit === LINES_MAX) throw error;
  }
  return false;
}

/** As `findLines`. */
async function findRankedLines(scope: Scope, take: (row: SearchRow) => void): Promise<boolean> {
  const limit = SEARCH_PARAMETERS.ranking.max;
  const found = await findRanked(scope, { limit, signal: AbortSignal.timeout(TIMEOUT_MS) });
  if (!found.complete) throw new Error(found.error?.detail ?? 'not all records were compared');
  for (const row of found.rows) take(row);
  return found.rows.length < limit;
}

function formatted(row: SearchRow, format: Format, columns: readonly string[]): string {
  if (format === 'csv') return csvLine(cellsOf(row, columns));
  if (format === 'text') return lineOf(row).replace(/\n?$/, '\n');
  const { fields: _fields, highlights: _highlights, ...plain } = row;
  return `${JSON.stringify(plain)}\n`;
}

const podColumnsBeside = (columns: readonly string[]): string[] =>
  POD_COLUMNS.filter((name) => !columns.includes(name));

function cellsOf(row: SearchRow, columns: readonly string[]): Table[number] {
  const { time, level, service, message, topic, partition, offset } = row;
  const cellOf = (name: string): string =>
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
