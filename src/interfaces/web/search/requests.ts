// The search routes of the API (docs/reference/search.md).
import { createParser } from 'eventsource-parser';
import type {
  ContextEnd,
  RankingEnd,
  SearchChanges,
  SearchCounts,
  SearchEnd,
  SearchFields,
  SearchHint,
  SearchPatterns,
  SearchProgress,
  SearchRow,
  SearchStats,
  SearchValues,
} from '../../../common/contract/search.ts';
import { STORED_UNTIL } from '../../../common/contract/search-terms.ts';
import type { SearchTrouble } from '../../../common/contract/trouble.ts';
import { continued, FIRST_STEP_MS } from '../../../common/display/continued.ts';
import {
  asDrawn,
  isPlainLine,
  withErasures,
  withoutCodes,
  withoutColours,
} from '../../../common/display/line.ts';
import { type Find, linesAround } from '../../../common/display/pod-lines.ts';
import { call, messageOf, type Place, Refused, sleep } from '../api.ts';
import type { View } from '../view.ts';
import { isCaveat } from './coverage.ts';

export interface Scope extends View {
  /** Makes several requests cover the same records. */
  readonly storedUntil?: string | undefined;
  /** With `storedUntil`: the moment at which an open period ends. */
  readonly listedUntil?: string;
}
/** Null omits one. */
export type Parameters = Record<string, string | number | boolean | readonly string[] | null>;
/**
 * A match without its value, which can have megabytes. `line` is the start of what the program wrote. In a line of plain text, the
 * fields only repeat parts of that text. `drawn` is the last state of a progress bar.
 */
export type Row = Pick<SearchRow, 'partition' | 'offset' | 'timestamp' | 'time' | 'message'> & {
  topic: string;
  line: string;
  isPlain: boolean;
  drawn?: string;
  repeats?: number;
} & { [Name in 'level' | 'service' | 'source' | 'highlights' | 'fields']: SearchRow[Name] };
export type ContextOptions = {
  before: number;
  after: number;
  q: string;
  isAnySource?: boolean;
  signal?: AbortSignal;
};
export type Field = NonNullable<SearchRow['fields']>[number];
export type RowForm = { fields?: boolean; highlight?: boolean; minimal?: boolean };
export type Ranked = RankingEnd & { rows: SearchRow[] };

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

function get(route: string, parameters: Parameters, options: RequestInit): Promise<Response> {
  const given = new URLSearchParams();
  for (const [name, values] of Object.entries(parameters))
    for (const value of [values ?? []].flat()) given.append(name, String(value));
  return call(`api/v1/${route}?${given}`, options, parameters).catch((error) => {
    // During a rolling upgrade, a logger of the last release may get the request.
    if (!given.has('storedUntil') || !messageOf(error).includes('parameter "storedUntil"')) throw error;
    return get(route, { ...parameters, storedUntil: null }, options);
  });
}

const bounded = (signal: AbortSignal) => AbortSignal.any([signal, AbortSignal.timeout(ANSWER_MS)]);

const scopeOf = ({ topic, q, since, until, storedUntil }: Scope): Parameters => ({
  topic,
  q,
  since: since === 'all' ? null : since,
  until: until || null,
  storedUntil: storedUntil ?? null,
});

async function eachPiece({ body }: Response, onText: (text: string) => void) {
  if (body === null) return;
  const reader = body.pipeThrough(new TextDecoderStream()).getReader();
  try {
    for (let read = await reader.read(); !read.done; read = await reader.read()) onText(read.value);
  } finally {
    reader.cancel().catch(() => {});
  }
}

/** Reads an NDJSON answer, and returns what its last line says. */
async function eachRow<End>(
  response: Response,
  onRow: (row: SearchRow) => void,
  onProgress?: (progress: SearchProgress) => void,
): Promise<End> {
  let rest = '';
  let end: End | undefined;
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

/** The line as the program wrote it. */
export const lineOf = ({ line, value, base64 }: SearchRow) => line ?? value ?? base64 ?? '';

/** One field or character more than is shown tells that there are more. */
export function slim(row: SearchRow): Row {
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

interface Finding {
  readonly limit: number;
  readonly signal: AbortSignal;
  /** Gets the header `STORED_UNTIL` of each response, as soon as that begins. */
  readonly onOpen?: (storedUntil: string | null) => void;
}

interface RowOptions extends Finding {
  readonly cursor: string | null;
  readonly timeout?: string | undefined;
  /** What the rows need, if that is less than the list shows. */
  readonly form?: RowForm;
  readonly onRow: (row: SearchRow) => void;
  readonly onProgress?: (progress: SearchProgress) => void;
}

/** The first matches in the view's order, or those after `cursor`. */
export async function findRows(
  view: Scope,
  { limit, cursor, timeout = TIMEOUT, form = SHOWN, signal, onOpen, onRow, onProgress }: RowOptions,
): Promise<SearchEnd> {
  const { topic, q, order, storedUntil = null } = view;
  // A cursor has the times and the order of its first request.
  const start =
    cursor === null ? { ...scopeOf(view), sort: 'time', order } : { topic, q, storedUntil, cursor };
  const { minimal, ...members } = form;
  const parameters = { ...start, ...members, limit, progress: true, timeout };
  const headers = minimal ? { prefer: 'return=minimal' } : {};
  const response = await get('search', parameters, { headers, signal: bounded(signal) });
  onOpen?.(response.headers.get(STORED_UNTIL));
  return eachRow(response, onRow, onProgress);
}

/** The matches with the highest or lowest values of the view's `sort`. `onPart` gets the best ones so far while a long search goes on. */
export function findRanked(
  view: Scope,
  { limit, signal, onOpen, onPart }: Finding & { onPart?: (part: Ranked) => void },
): Promise<Ranked> {
  let storedUntil = view.storedUntil ?? null;
  const ask = async ({ cursor, timeoutMs }: { cursor: string | undefined; timeoutMs: number }) => {
    const step = { storedUntil, cursor: cursor ?? null, timeout: `${timeoutMs}ms` };
    const parameters = { ...scopeOf(view), [view.order]: view.sort, ...SHOWN, limit, ...step };
    const rows: SearchRow[] = [];
    const response = await get('search', parameters, { signal: bounded(signal) });
    storedUntil ??= response.headers.get(STORED_UNTIL);
    onOpen?.(storedUntil);
    const end: RankingEnd = await eachRow(response, (row) => rows.push(row));
    return { ...end, rows };
  };
  return continued(ask, { firstMs: FIRST_STEP_MS, stepMaxMs: TIMEOUT_MAX_MS, onPart });
}

interface Following {
  readonly cursor: string;
  readonly signal: AbortSignal;
  readonly onOpen: () => void;
  readonly onGap: (detail: string) => void;
  readonly onRow: (row: Row, cursor: string) => void;
}

/** Passes on each match after `cursor`, with the cursor behind it, until the stream ends or falls silent. */
export async function followRows(
  { topic, q }: View,
  { cursor, signal, onOpen, onGap, onRow }: Following,
): Promise<void> {
  const headers = { accept: 'text/event-stream' };
  const parser = createParser({
    onEvent({ event, id = cursor, data }) {
      if (data === '') return;
      const parsed = JSON.parse(data);
      if (event === 'problem') throw new Refused(parsed.status, parsed);
      if (event === 'hints') onGap(parsed.hints.find((hint: SearchHint) => !isCaveat(hint))?.detail ?? '');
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

/** The lines around a record, from top to bottom. `q` only highlights. */
export async function findContext(
  { topic, partition, offset }: Place,
  { before, after, q, isAnySource, signal }: ContextOptions,
): Promise<{ rows: Row[]; end: ContextEnd }> {
  const same = isAnySource ? '' : null;
  const parameters = { topic, partition, offset, before, after, q, same, ...SHOWN, timeout: TIMEOUT };
  const rows: Row[] = [];
  const response = await get('search/context', parameters, { signal: signal ?? null });
  return { rows, end: await eachRow(response, (row) => rows.push(slim(row))) };
}

/** As `findContext`. The context of a pod is in the order of time, and counts only the program's lines. */
export async function findContextByTime(
  place: Place,
  options: ContextOptions,
): Promise<{ rows: Row[]; end: ContextEnd; lacksEvents?: boolean }> {
  const stored = await findContext(place, options);
  const middle = stored.rows.find(({ offset }) => offset === place.offset);
  if (options.isAnySource || middle?.source?.pod === undefined) return stored;
  // Only these rows have the highlights of the user's query.
  const marked = new Map(stored.rows.map((row) => [`${row.partition} ${row.offset}`, row]));
  const timeOf = (ms: number | undefined) => (ms === undefined ? null : new Date(ms).toISOString());
  let complete = true;
  const find: Find<Row> = async function* ({ query: q, order, since, until, limit, cursor = null }) {
    const search = { topic: place.topic, q, sort: 'time', order, since: timeOf(since), until: timeOf(until) };
    const parameters = { ...search, limit, cursor, fields: true, timeout: TIMEOUT };
    const response = await get('search', parameters, { signal: options.signal ?? null });
    const records: Row[] = [];
    const end: SearchEnd = await eachRow(response, (row) =>
      records.push(marked.get(`${row.partition} ${row.offset}`) ?? slim(row)),
    );
    if (end.error !== undefined) throw new Error(end.error.detail);
    if (end.reason === 'timeout') complete = false;
    yield { records, cursor: end.reason === 'limit' ? end.cursor : null };
  };
  const around = await linesAround(find, middle, { ...options, timeMs: middle.time });
  return { ...around, end: { source: stored.end.source, complete } };
}

export interface Loading {
  signal: AbortSignal;
  /** The page has whole numbers for this search, which a part must not replace. */
  isRenewed: boolean;
  /** Call it after a part was drawn. The count goes on when its promise resolves. */
  onPart: (part: SearchProgress) => unknown;
  /** Gets those of each answer. */
  onHints?: (hints?: readonly SearchHint[]) => void;
  /** Why the count waits for the logger. Empty once it goes on. */
  onBusy: (reason: string) => void;
}

type Answers = {
  counts: SearchCounts;
  stats: SearchStats;
  fields: SearchFields;
  values: SearchValues;
  patterns: SearchPatterns;
  changes: SearchChanges;
  trouble: SearchTrouble;
};

export const summaryOf = async <Route extends keyof Answers>(
  route: Route,
  view: Scope,
  more: Parameters,
  signal: AbortSignal,
): Promise<Answers[Route]> =>
  (await get(`search/${route}`, { ...scopeOf(view), ...more }, { signal: bounded(signal) })).json();

/** Asks again while the logger has no place for the request, so that a count keeps what it has. */
async function whenAdmitted<Answer>(ask: () => Promise<Answer>, onBusy: Loading['onBusy']): Promise<Answer> {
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

/** As `summaryOf`, but goes on until all records are counted. `draw` gets each answer before the last. */
export const wholeSummaryOf = <Route extends Exclude<keyof Answers, 'trouble'>>(
  route: Route,
  view: Scope,
  more: Parameters & { sample?: number },
  { signal, isRenewed, onPart, onHints, onBusy, limitMs }: Loading & { limitMs?: number | undefined },
  draw: (part: Answers[Route]) => void,
): Promise<Answers[Route]> =>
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
