// The search routes of the API (docs/reference/search.md).
import { createParser } from 'eventsource-parser';
import { continued, FIRST_STEP_MS } from '../display/continued.js';
import { asDrawn, isPlainLine, withErasures, withoutCodes, withoutColours } from '../display/line.js';
import { linesAround } from '../display/pod-lines.js';
import { call, Refused } from './api.js';
import { isCaveat } from './coverage.js';
import { sleep } from './dom.js';

/** @import { ContextEnd, RankingEnd, SearchChanges, SearchCounts, SearchEnd, SearchFields, SearchHint, SearchPatterns, SearchProgress, SearchRow, SearchStats, SearchValues } from '../contract/search.ts' */
/** @import { SearchTrouble } from '../contract/trouble.ts' */
/** @import { Place } from './api.js' */
/** @import { View } from './view.js' */
/** @typedef {Record<string, string | number | boolean | readonly string[] | null>} Parameters Null omits one. */
/**
 * A match without its value, which can have megabytes. `line` is the start of what the program wrote. In a line of plain text, the
 * fields only repeat parts of that text. `drawn` is the last state of a progress bar.
 * @typedef {Pick<SearchRow, 'partition' | 'offset' | 'timestamp' | 'time' | 'message'> & { topic: string, line: string, isPlain: boolean, drawn?: string, repeats?: number }
 *   & { [Name in 'level' | 'service' | 'source' | 'highlights' | 'fields']: SearchRow[Name] }} Row
 */
/** @typedef {{ before: number, after: number, q: string, isAnySource?: boolean, signal?: AbortSignal }} ContextOptions */
/** @typedef {NonNullable<SearchRow['fields']>[number]} Field */
/** @typedef {{ fields?: boolean, highlight?: boolean, minimal?: boolean }} RowForm */
/** @typedef {RankingEnd & { rows: SearchRow[] }} Ranked */

/** Of one request for rows. A failover repeats at most this much work. */
const TIMEOUT = '10s';
/** The loggers' limit for one request. */
export const TIMEOUT_MAX_MS = 30_000;
/** A logger that freezes or loses its node does not close the connection. */
const ANSWER_MS = 120_000;
/** A stream has a heartbeat every 15 s. */
const SILENCE_MS = 40_000;
const BUSY_PAUSE_MS = 2000;
export const FIELDS_MAX = 200;
export const LINE_CHARACTERS_MAX = 65_536;
const SHOWN = { fields: true, highlight: true };

/** @param {string} route @param {Parameters} parameters @param {RequestInit} options */
function get(route, parameters, options) {
  const given = new URLSearchParams();
  for (const [name, values] of Object.entries(parameters))
    for (const value of [values ?? []].flat()) given.append(name, String(value));
  return call(`api/v1/${route}?${given}`, options, parameters);
}

/** @param {AbortSignal} signal */
const bounded = (signal) => AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)]);

/** @param {View} view @returns {Parameters} */
const scopeOf = ({ topic, q, since, until }) => ({
  topic,
  q,
  since: since === 'all' ? null : since,
  until: until || null,
});

/** @param {Response} response @param {(text: string) => void} onText */
async function eachPiece({ body }, onText) {
  if (body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) onText(read.value);
  } finally {
    reader.cancel().catch(() => {});
  }
}

/**
 * Reads an NDJSON answer, and returns what its last line says.
 * @template End
 * @param {Response} response @param {(row: SearchRow) => void} onRow @param {(progress: SearchProgress) => void} [onProgress] @returns {Promise<End>}
 */
async function eachRow(response, onRow, onProgress) {
  let rest = '';
  /** @type {End | undefined} */
  let end;
  await eachPiece(response, (piece) => {
    const lines = piece.split('\n');
    lines[0] = rest + lines[0];
    rest = lines.pop() ?? '';
    for (const line of lines.map((text) => JSON.parse(text)))
      if (line.end) end = line.end;
      else if (line.progress) onProgress?.(line.progress);
      else onRow(line);
  });
  if (end === undefined) throw new Error('the answer was cut off');
  return end;
}

/** The line as the program wrote it. @param {SearchRow} row */
export const lineOf = ({ line, value, base64 }) => line ?? value ?? base64 ?? '';

/** One field or character more than is shown tells that there are more. @param {SearchRow} row @returns {Row} */
export function slim(row) {
  const { topic = '', partition, offset, timestamp, time, level, service, source, fields } = row;
  const { text: message, highlights } = withoutCodes(row.message, row.highlights);
  const line = withoutColours(lineOf(row)).slice(0, LINE_CHARACTERS_MAX + 1);
  const isPlain = isPlainLine(line);
  const drawn = asDrawn(withErasures(lineOf(row), row.value)).slice(0, LINE_CHARACTERS_MAX + 1);
  return {
    // The match may be in an earlier state.
    ...(isPlain && drawn !== line && !highlights?.length && { drawn }),
    ...{ topic, partition, offset, timestamp, time, level, service, source, highlights, line, isPlain },
    // The API cuts a long message, but the cause of an error is at the end of its stack trace.
    message: isPlain && line.startsWith(message) ? line : message,
    fields: fields?.slice(0, FIELDS_MAX + 1).map((field) => {
      const { text: value, highlights: found } = withoutCodes(field.value, field.highlights);
      return value === field.value ? field : { ...field, value, ...(found && { highlights: found }) };
    }),
  };
}

/**
 * The first matches in the view's order, or those after `cursor`. `form` says what the rows need, if that is less than the list shows.
 * @param {View} view
 * @param {{ limit: number, cursor: string | null, timeout?: string | undefined, form?: RowForm, signal: AbortSignal, onRow: (row: SearchRow) => void, onProgress?: (progress: SearchProgress) => void }} options
 * @returns {Promise<SearchEnd>}
 */
export async function findRows(
  view,
  { limit, cursor, timeout = TIMEOUT, form = SHOWN, signal, onRow, onProgress },
) {
  const { topic, q, order } = view;
  // A cursor has the times and the order of its first request.
  const start = cursor === null ? { ...scopeOf(view), sort: 'time', order } : { topic, q, cursor };
  const { minimal, ...members } = form;
  const parameters = { ...start, ...members, limit, progress: true, timeout };
  const headers = minimal ? { prefer: 'return=minimal' } : {};
  return eachRow(await get('search', parameters, { headers, signal: bounded(signal) }), onRow, onProgress);
}

/**
 * The matches with the highest or lowest values of the view's `sort`. `onPart` gets the best ones so far while a long search goes on.
 * @param {View} view @param {{ limit: number, signal: AbortSignal, onPart?: (part: Ranked) => void }} options
 * @returns {Promise<Ranked>}
 */
export function findRanked(view, { limit, signal, onPart }) {
  const ask = async (
    /** @type {{ cursor: string | undefined, timeoutMs: number }} */ { cursor, timeoutMs },
  ) => {
    const step = { cursor: cursor ?? null, timeout: `${timeoutMs}ms` };
    const parameters = { ...scopeOf(view), [view.order]: view.sort, ...SHOWN, limit, ...step };
    /** @type {SearchRow[]} */
    const rows = [];
    const response = await get('search', parameters, { signal: bounded(signal) });
    /** @type {RankingEnd} */
    const end = await eachRow(response, (row) => rows.push(row));
    return { ...end, rows };
  };
  return continued(ask, { firstMs: FIRST_STEP_MS, stepMaxMs: TIMEOUT_MAX_MS, onPart });
}

/**
 * Passes on each match after `cursor`, with the cursor behind it, until the stream ends or falls silent.
 * @param {View} view
 * @param {{ cursor: string, signal: AbortSignal, onOpen: () => void, onGap: (detail: string) => void, onRow: (row: Row, cursor: string) => void }} options
 */
export async function followRows({ topic, q }, { cursor, signal, onOpen, onGap, onRow }) {
  const headers = { accept: 'text/event-stream' };
  const parser = createParser({
    onEvent({ event, id = cursor, data }) {
      if (data === '') return;
      const parsed = JSON.parse(data);
      if (event === 'problem') throw new Refused(parsed.status, parsed);
      if (event === 'hints')
        onGap(parsed.hints.find((/** @type {SearchHint} */ hint) => !isCaveat(hint))?.detail ?? '');
      else onRow(slim(parsed), id);
    },
  });
  // A logger that freezes or loses its node does not close the connection.
  const silent = new AbortController();
  const watch = () => setTimeout(() => silent.abort(), SILENCE_MS);
  let timer = watch();
  try {
    const options = { headers, signal: AbortSignal.any([signal, silent.signal]) };
    const response = await get('search', { topic, q, cursor, ...SHOWN }, options);
    onOpen();
    await eachPiece(response, (piece) => {
      clearTimeout(timer);
      timer = watch();
      parser.feed(piece);
    });
  } finally {
    clearTimeout(timer);
  }
}

/**
 * The lines around a record, from top to bottom. `q` only highlights.
 * @param {Place} place
 * @param {ContextOptions} options
 * @returns {Promise<{ rows: Row[], end: ContextEnd }>}
 */
export async function findContext({ topic, partition, offset }, { before, after, q, isAnySource, signal }) {
  const same = isAnySource ? '' : null;
  const parameters = { topic, partition, offset, before, after, q, same, ...SHOWN, timeout: TIMEOUT };
  /** @type {Row[]} */
  const rows = [];
  const response = await get('search/context', parameters, { signal: signal ?? null });
  return { rows, end: await eachRow(response, (row) => rows.push(slim(row))) };
}

/**
 * As `findContext`. The context of a pod is in the order of time, and counts only the program's lines.
 * @param {Place} place @param {ContextOptions} options
 * @returns {Promise<{ rows: Row[], end: ContextEnd, lacksEvents?: boolean }>}
 */
export async function findContextByTime(place, options) {
  const stored = await findContext(place, options);
  const middle = stored.rows.find(({ offset }) => offset === place.offset);
  if (options.isAnySource || middle?.source?.pod === undefined) return stored;
  // Only these rows have the highlights of the user's query.
  const marked = new Map(stored.rows.map((row) => [`${row.partition} ${row.offset}`, row]));
  const timeOf = (/** @type {number | undefined} */ ms) =>
    ms === undefined ? null : new Date(ms).toISOString();
  let complete = true;
  /** @type {import('../display/pod-lines.js').Find<Row>} */
  const find = async function* ({ query: q, order, since, until, limit, cursor = null }) {
    const search = { topic: place.topic, q, sort: 'time', order, since: timeOf(since), until: timeOf(until) };
    const parameters = { ...search, limit, cursor, fields: true, timeout: TIMEOUT };
    const response = await get('search', parameters, { signal: options.signal ?? null });
    /** @type {Row[]} */
    const records = [];
    /** @type {SearchEnd} */
    const end = await eachRow(response, (row) =>
      records.push(marked.get(`${row.partition} ${row.offset}`) ?? slim(row)),
    );
    if (end.error !== undefined) throw new Error(end.error.detail);
    if (end.reason === 'timeout') complete = false;
    yield { records, cursor: end.reason === 'limit' ? end.cursor : null };
  };
  const around = await linesAround(find, middle, { ...options, timeMs: middle.time });
  return { ...around, end: { source: stored.end.source, complete } };
}

/**
 * @typedef {object} Loading
 * @property {AbortSignal} signal
 * @property {boolean} isRenewed The page has whole numbers for this search, which a part must not replace.
 * @property {(part: SearchProgress) => unknown} onPart Call it after a part was drawn. The count goes on when its promise resolves.
 * @property {(hints?: readonly SearchHint[]) => void} [onHints] Gets those of each answer.
 * @property {(reason: string) => void} onBusy Why the count waits for the logger. Empty once it goes on.
 */

/**
 * @typedef {{ counts: SearchCounts, stats: SearchStats, fields: SearchFields, values: SearchValues, patterns: SearchPatterns, changes: SearchChanges, trouble: SearchTrouble }} Summaries
 */

/**
 * @template {keyof Summaries} Route
 * @param {Route} route @param {View} view @param {Parameters} more @param {AbortSignal} signal @returns {Promise<Summaries[Route]>}
 */
export const summaryOf = async (route, view, more, signal) =>
  (await get(`search/${route}`, { ...scopeOf(view), ...more }, { signal: bounded(signal) })).json();

/**
 * Asks again while the logger has no place for the request, so that a count keeps what it has.
 * @template Answer
 * @param {() => Promise<Answer>} ask @param {Loading['onBusy']} onBusy @returns {Promise<Answer>}
 */
async function whenAdmitted(ask, onBusy) {
  for (let hasWaited = false; ; hasWaited = true) {
    try {
      const answer = await ask();
      if (hasWaited) onBusy('');
      return answer;
    } catch (error) {
      if (!(error instanceof Refused) || error.status !== 429) throw error;
      onBusy(`Waiting: ${error.message}`);
    }
    await sleep(BUSY_PAUSE_MS);
  }
}

/**
 * As `summaryOf`, but goes on until all records are counted. `draw` gets each answer before the last.
 * @template {Exclude<keyof Summaries, 'trouble'>} Route
 * @param {Route} route @param {View} view @param {Parameters & { sample?: number }} more
 * @param {Loading & { limitMs?: number | undefined }} loading
 * @param {(part: Summaries[Route]) => void} draw
 * @returns {Promise<Summaries[Route]>}
 */
export const wholeSummaryOf = (
  route,
  view,
  more,
  { signal, isRenewed, onPart, onHints, onBusy, limitMs },
  draw,
) =>
  continued(
    async ({ cursor = null, timeoutMs }) => {
      const answer = await whenAdmitted(
        () => summaryOf(route, view, { ...more, cursor, timeout: `${timeoutMs}ms` }, signal),
        onBusy,
      );
      onHints?.(answer.hints);
      return answer;
    },
    {
      // Patterns take a sample that fits their time.
      firstMs: route === 'patterns' ? TIMEOUT_MAX_MS : FIRST_STEP_MS,
      stepMaxMs: TIMEOUT_MAX_MS,
      limitMs,
      sample: more.sample,
      onPart(part) {
        if (!isRenewed) draw(part);
        return onPart(part);
      },
    },
  );
