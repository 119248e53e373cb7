// Searches, in pages of a few seconds each. A page that fails is asked for again at the same cursor, of any logger, so no match is
// missed or repeated.
import { setTimeout as sleep } from 'node:timers/promises';
import { PREFER_MINIMAL } from '../common/contract/index.ts';
import {
  type ContextEnd,
  deletionIn,
  gapIn,
  type Level,
  type SearchEnd,
  type SearchHint,
  type SearchOrder,
  type SearchProgress,
  type SearchRow,
  type SearchSort,
} from '../common/contract/search.ts';
import { linesIn } from '../common/lib/lines.ts';
import { badField, flag, isObject, nullable, whole } from '../common/lib/shapes.ts';
import { AnswerError, MAX_ROW_BYTES, parsedJson, type ReadRecord, recordOf, tooLong } from './answers.ts';
import type { Call } from './attempt.ts';
import type { Connection } from './connection.ts';
import { ClientError } from './errors.ts';
import type { HttpResponse } from './http.ts';
import { pathOfTopic, ROOT } from './settings.ts';

/** Milliseconds since 1970, a date, or a text such as `10m` or `2026-01-31T12:00:00Z`. */
export type SearchTime = number | Date | string;

export interface MatchOptions {
  /** In Lucene's syntax. Without it, all records match. */
  readonly query?: string | undefined;
  readonly since?: SearchTime | undefined;
  readonly until?: SearchTime | undefined;
  /** Instead of the client's topic: names, prefixes such as `app-*`, or `*` for all that the token may read. */
  readonly topics?: readonly string[] | undefined;
  /** Asks the leader, and so sees all that was acknowledged before. A follower may hear of a record a moment later. */
  readonly linearizable?: boolean | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface FollowSearchOptions extends MatchOptions {
  /** The `cursor` of a page to continue after it, or for `followSearch` its `follow`. */
  readonly cursor?: string | undefined;
  /** Adds `fields` to each record. */
  readonly fields?: boolean | undefined;
  /** Adds `highlights` to each record, and to its fields. */
  readonly highlight?: boolean | undefined;
  /** A collected line may then lack its key, its headers and most fields of its envelope, which repeat its `source`. */
  readonly minimal?: boolean | undefined;
  /** Called with the hint when topics begin to be missing, and with null when they no longer are. */
  readonly onGap?: ((hint: SearchHint | null) => void) | undefined;
}

export interface SearchOptions extends Omit<FollowSearchOptions, 'onGap'> {
  /** Of all pages together. 100 by default; may be Infinity. */
  readonly limit?: number | undefined;
  /** Lets later pages have up to 5,000 records instead of 1,000 if they are short. Each page begins the search again. */
  readonly largePages?: boolean | undefined;
  readonly order?: SearchOrder | undefined;
  /** By when the records were stored, which is the default, or by the time of their events. */
  readonly sort?: SearchSort | undefined;
  /** Also finds the records of pod states, which searches hide. */
  readonly podStates?: boolean | undefined;
  /** Called with numbers of offsets, several times a second during a long search. */
  readonly onProgress?:
    | ((progress: { readonly searched: number; readonly total: number }) => void)
    | undefined;
}

/** Start and end of each part of a text that the query matches. */
type Highlights = NonNullable<SearchRow['highlights']>;

export interface FoundRecord extends ReadRecord {
  /** Only in a search with `topics`. */
  readonly topic?: string;
  readonly partition: number;
  /** The time of the event. */
  readonly timeMs: number;
  readonly level: Level | null;
  readonly service: string | null;
  readonly message: string;
  /** Who wrote the line, according to its shipper. */
  readonly source?: NonNullable<SearchRow['source']>;
  /** The line as it was written. Omitted if that is `value`. */
  readonly line?: string;
  /** Only from `searchTop`: the value of its field, in the `unit` of the result. */
  readonly measure?: number;
  readonly highlights?: Highlights;
  readonly fields?: readonly {
    readonly name: string;
    readonly value: string;
    readonly highlights?: Highlights;
    /** The field is not from the line itself. */
    readonly envelope?: boolean;
  }[];
}

export interface SearchPage {
  readonly records: readonly FoundRecord[];
  /** True if there are no further matches. */
  readonly complete: boolean;
  /** Continues after this page; null if it is complete. */
  readonly cursor: string | null;
  /** Lets `followSearch` begin with the records that are newer than this search. */
  readonly follow: string;
  /** Matches may be missing before and between these: a hint says which topics are, or a search by time ran out of time. */
  readonly partial?: true;
  /** The likely reasons if the whole search has no match and the query looks mistaken. `higher-level`, `longer-word`, `audit-topic`, `ignored-groups` and those about missing topics also come with matches. */
  readonly hints?: readonly SearchHint[];
}

export interface ContextOptions
  extends Pick<FollowSearchOptions, 'query' | 'fields' | 'highlight' | 'signal'> {
  /** Lines before and after the record; 10 by default. */
  readonly before?: number | undefined;
  readonly after?: number | undefined;
  /** The fields that make a source, instead of the recognized ones. Empty for all lines of the partition. */
  readonly same?: readonly string[] | undefined;
}

export interface SearchContext extends Omit<ContextEnd, 'error'> {
  /** In stored order, with the record among them. */
  readonly records: readonly FoundRecord[];
}

const DEFAULT_LIMIT = 100;
const PAGE_RECORDS = 1000;
/** About what a logger can sort in one pass. */
const LARGE_PAGE = { records: 5 * PAGE_RECORDS, bytes: 4 * 1024 * 1024 };
const CONTEXT_RECORDS_MAX = 1001;
/** Every logger would fail on the same record. */
const TOO_COSTLY = 'query-too-costly';
const PAGE_MS = 2000;
/** A page lasts until it has advanced, and a logger may have to start its search thread or read from a bucket first. */
export const OVERRUN_MS = 10_000;
/** The loggers' limit for one request. A page by time may take this long before it advances. */
export const SEARCH_MS = 30_000;
const FOLLOW_PAUSE_MS = 250;
/** After this many pauses without a match, another logger is asked: this one may be cut off from the others. */
const FOLLOW_PAUSES = 20;

const isString = (value: unknown): boolean => typeof value === 'string';
export const PROGRESS = { searched: whole, total: whole };
const END = { ...PROGRESS, complete: flag, cursor: nullable(isString), follow: isString };
const FOUND = { partition: whole, time: whole, message: isString };
const CONTEXT_END = { source: Array.isArray, complete: flag };

export const timeOf = (time?: SearchTime): string | undefined =>
  time === undefined || typeof time === 'string' ? time : new Date(time).toISOString();

/** A list in `more` is sent with commas. */
export function pathOf(
  topicPath: string,
  route: string,
  { query, since, until, topics, linearizable }: MatchOptions,
  more: object,
): string {
  const given = Object.entries({
    q: query,
    since: timeOf(since),
    until: timeOf(until),
    topic: topics,
    consistency: linearizable ? 'linearizable' : undefined,
    ...more,
  });
  const parameters = new URLSearchParams(
    given.flatMap(([name, value]) =>
      value === undefined ? [] : [[name, String(value)] as [string, string]],
    ),
  );
  return `${topics === undefined ? topicPath : ROOT}${route}?${parameters}`;
}

function checked<Value>(value: unknown, shape: Parameters<typeof badField>[1]): Value {
  const wrong = badField(value, shape);
  if (wrong !== null)
    throw new AnswerError(`the field ${wrong} of the search response is missing or invalid`);
  return value as Value;
}

interface Answer<End = SearchEnd> {
  readonly records: readonly FoundRecord[];
  readonly end: End;
  readonly sizeBytes: number;
}

function foundOf(text: string, line: unknown): FoundRecord {
  const {
    topic,
    partition,
    time,
    level = null,
    service = null,
    message,
    source,
    line: written,
    measure,
    highlights,
    fields,
  } = checked<SearchRow>(line, FOUND);
  // Spreading would take as long as to parse the row.
  const found = recordOf(text, line) as { -readonly [Name in keyof FoundRecord]: FoundRecord[Name] };
  if (topic !== undefined) found.topic = topic;
  found.partition = partition;
  found.timeMs = time;
  found.level = level;
  found.service = service;
  found.message = message;
  if (isObject(source)) found.source = source;
  if (typeof written === 'string') found.line = written;
  if (typeof measure === 'number') found.measure = measure;
  if (highlights) found.highlights = highlights;
  if (fields) found.fields = fields;
  return found;
}

export async function rowsAndEndOf<End>(
  response: HttpResponse,
  limit: number,
  endShape: Parameters<typeof badField>[1],
  onProgress: (progress: SearchProgress) => void = () => {},
): Promise<Answer<End>> {
  const records: FoundRecord[] = [];
  let end: End | null = null;
  let sizeBytes = 0;
  for await (const { bytes } of linesIn(response.body, MAX_ROW_BYTES, tooLong)) {
    sizeBytes += bytes.length;
    const text = bytes.toString('utf8');
    const line = parsedJson(text, 'a row is not JSON');
    if (isObject(line) && 'end' in line) end = checked<End>(line.end, endShape);
    else if (isObject(line) && 'progress' in line) onProgress(checked(line.progress, PROGRESS));
    else records.push(foundOf(text, line));
    if (records.length > limit) throw new AnswerError(`the response has more than ${limit} rows`);
  }
  if (end === null) throw new AnswerError('the response was cut off before its last line');
  return { records, end, sizeBytes };
}

async function answerOf(
  response: HttpResponse,
  limit: number,
  onProgress: (progress: SearchProgress) => void,
): Promise<Answer> {
  const answer = await rowsAndEndOf<SearchEnd>(response, limit, END, onProgress);
  const { records, end } = answer;
  if (end.complete !== (end.cursor === null))
    throw new AnswerError('the response was cut off before its last line');
  // As a failed attempt, it is reported and repeated after a pause.
  if (end.reason === 'error' && records.length === 0 && end.error?.code !== TOO_COSTLY)
    throw new AnswerError(`the search failed: ${end.error?.detail}`);
  return answer;
}

async function page(
  connection: Connection,
  options: SearchOptions & { readonly limit: number },
  timeoutMs: number,
  onProgress: (progress: SearchProgress) => void = () => {},
): Promise<{ readonly value: Answer; readonly url: string }> {
  const { limit, order, sort, cursor, fields, highlight, podStates, signal } = options;
  const call: Call<Answer> = {
    method: 'GET',
    path: pathOf(connection.settings.topicPath, '/search', options, {
      limit,
      order,
      sort,
      cursor,
      fields,
      highlight,
      podStates,
      progress: true,
      timeout: timeoutMs,
    }),
    ...(options.minimal && { headers: PREFER_MINIMAL }),
    timeoutMs: (sort === 'time' ? SEARCH_MS : timeoutMs) + OVERRUN_MS + connection.settings.requestTimeoutMs,
    consume: (response) => answerOf(response, limit, onProgress),
  };
  const leaderOnly = options.linearizable === true;
  const answered = await connection.exchange(call, { signal, leaderOnly, repeatable: true });
  const { records, end } = answered.value;
  if (records.length === 0 && end.error?.code === TOO_COSTLY)
    throw new ClientError(TOO_COSTLY, end.error.detail, { outcome: 'refused' });
  return answered;
}

/** For an empty page by time. Missing topics make every page partial, also one whose cursor has moved. */
function hasGivenUp(end: SearchEnd, formerCursor: string | undefined): boolean {
  const { partial, searched, total, cursor, hints = [] } = end;
  if (!partial || searched >= total) return false;
  return !gapIn(hints) || cursor === formerCursor || hints.some(({ code }) => code === 'time-limit');
}

/** For the page after this one: a multiple of PAGE_RECORDS. */
function largePageAfter({ records, sizeBytes }: Answer): number {
  const fitting = Math.min(LARGE_PAGE.records, (LARGE_PAGE.bytes * records.length) / sizeBytes);
  return PAGE_RECORDS * Math.max(1, Math.floor(fitting / PAGE_RECORDS));
}

export async function* searchPages(
  connection: Connection,
  options: SearchOptions,
): AsyncGenerator<SearchPage, void, void> {
  let { cursor, limit: left = DEFAULT_LIMIT } = options;
  let before = 0;
  let pageRecords = PAGE_RECORDS;
  let firstFollow: string | null = null;
  let hints: SearchPage['hints'];
  let gap: SearchHint | undefined;
  const report = ({ searched, total }: SearchProgress): void =>
    options.onProgress?.({ searched: before + searched, total: before + total });
  do {
    const { value } = await page(
      connection,
      { ...options, cursor, limit: Math.min(left, pageRecords) },
      PAGE_MS,
      report,
    );
    const { records, end } = value;
    report(end);
    if (options.largePages) pageRecords = largePageAfter(value);
    // By time, each page counts what the earlier ones have searched.
    if (options.sort !== 'time') before += end.searched;
    left -= records.length;
    // Only the first page explains why nothing matches, and a later one may still find a match.
    hints = records.length > 0 ? end.hints : (hints ?? end.hints);
    // A topic that joins later has no place in the cursor, so the gap stays.
    gap ??= gapIn(end.hints);
    if (gap && !gapIn(hints)) hints = [gap, ...(hints ?? [])];
    const deletion = deletionIn(end.hints);
    if (deletion && !deletionIn(hints)) hints = [...(hints ?? []), deletion];
    // Going backward, later pages do not cover what was committed after the first. Going forward, both cursors are the same.
    if (end.follow !== end.cursor) firstFollow ??= end.follow;
    const isEarly = end.hints?.every(({ code }) => code === 'index-behind' || code === 'deleted-period');
    yield {
      records,
      complete: end.complete,
      cursor: end.cursor,
      follow: firstFollow ?? end.follow,
      ...((end.partial || gap) && { partial: true }),
      ...((end.complete || records.length > 0 || gap || isEarly) && hints && { hints }),
    };
    if (records.length === 0 && options.sort === 'time' && hasGivenUp(end, cursor)) return;
    cursor = end.cursor ?? undefined;
  } while (cursor !== undefined && left > 0);
}

export async function* followMatches(
  connection: Connection,
  options: FollowSearchOptions,
): AsyncGenerator<FoundRecord, void, void> {
  const { signal, since } = options;
  try {
    let { cursor } = options;
    let gapCode: string | undefined;
    if (cursor === undefined && since === undefined)
      cursor = (await page(connection, { ...options, limit: 1 }, 0)).value.end.follow;
    for (let pauses = 0; !signal?.aborted;) {
      const { value, url } = await page(
        connection,
        { ...options, cursor, order: 'oldest', limit: PAGE_RECORDS },
        PAGE_MS,
      );
      cursor = value.end.follow;
      const gap = gapIn(value.end.hints);
      if (gap?.code !== gapCode) options.onGap?.(gap ?? null);
      gapCode = gap?.code;
      yield* value.records;
      pauses = value.records.length > 0 ? 0 : pauses + 1;
      if (pauses % FOLLOW_PAUSES === FOLLOW_PAUSES - 1) connection.nextReader(url);
      if (value.end.complete) await sleep(FOLLOW_PAUSE_MS, undefined, { signal });
    }
  } catch (error) {
    if (!signal?.aborted) throw error;
  }
}

export async function contextOf(
  connection: Connection,
  { topic, partition, offset }: Pick<FoundRecord, 'topic' | 'partition' | 'offset'>,
  { before, after, same, query, fields, highlight, signal }: ContextOptions,
): Promise<SearchContext> {
  const topicPath = topic === undefined ? connection.settings.topicPath : pathOfTopic(topic);
  const call: Call<SearchContext> = {
    method: 'GET',
    path: pathOf(
      topicPath,
      '/search/context',
      { query },
      { partition, offset, before, after, same, fields, highlight },
    ),
    timeoutMs: SEARCH_MS + connection.settings.requestTimeoutMs,
    async consume(response) {
      const { records, end } = await rowsAndEndOf<ContextEnd>(response, CONTEXT_RECORDS_MAX, CONTEXT_END);
      if (end.error !== undefined) throw new AnswerError(`the search failed: ${end.error.detail}`);
      // The route is that of one topic, so its rows name none.
      const named = topic === undefined ? records : records.map((record) => ({ ...record, topic }));
      return { records: named, source: end.source, complete: end.complete };
    },
  };
  return (await connection.exchange(call, { signal, leaderOnly: false, repeatable: true })).value;
}
