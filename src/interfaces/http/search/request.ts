// The parameters of searches. All are checked before anything is read, except the query, which the search thread parses.
import type { FastifyRequest } from 'fastify';
import { prefersMinimal } from '../../../common/contract/index.ts';
import {
  PATTERN_SORTS,
  SEARCH_ORDERS,
  SEARCH_PARAMETERS,
  SEARCH_SORTS,
  STATISTICS,
} from '../../../common/contract/search.ts';
import { TROUBLE_PARAMETERS } from '../../../common/contract/trouble.ts';
import { parseDurationMs } from '../../../common/lib/duration.ts';
import { parseMoment } from '../../../common/lib/moments.ts';
import {
  type Cursor,
  type CursorScope,
  decodeCursor,
  HISTORY_MS,
  type Output,
  type OutputOf,
  type Period,
  type Positions,
} from '../../../pod-logs/search/index.ts';
import {
  choiceOf,
  duration,
  invalid,
  type Query,
  readQuery,
  wantsEvents,
  wholeNumber,
} from '../request/parameters.ts';
import { partitionIndexOf } from '../request/topics.ts';
import { CHANGES, CONTEXT, COUNTS, FIELDS, PATTERNS, SEARCH, STATS, TROUBLE, VALUES } from './operations.ts';
import { listOf } from './scope.ts';

export interface ParsedSearch extends Period {
  readonly query: string;
  readonly output: Output;
  readonly isBackward: boolean;
  /** Those of a cursor; null at the beginning. */
  readonly positions: Positions | null;
  /** The only partition to search. */
  readonly partition?: number | undefined;
  /** Leaves out the records with an earlier log time. */
  readonly storedSinceMs?: number | undefined;
  /** Leaves out the records with this log time or a later one. */
  readonly storedUntilMs?: number | undefined;
  readonly seesPodStates?: boolean;
  readonly timeoutMs: number;
  /** See deadlines.ts. */
  readonly indexWaitMs?: number;
  /** The request has a cursor. */
  readonly isContinued?: boolean;
  /** By `performance.now()`: see `SearchRequest.overtimeMs`. */
  readonly overtimeAtMs?: number | undefined;
  /** From its cursor. */
  readonly byTime?: Cursor['byTime'];
}

export interface RowsRequest extends ParsedSearch {
  readonly isLive: boolean;
  readonly hasSince: boolean;
  readonly withProgress: boolean;
}

export interface ContextRequest extends ParsedSearch {
  readonly output: OutputOf<'context'>;
}

export interface TroubleRequest extends ParsedSearch {
  readonly output: OutputOf<'trouble'>;
  /** The parameters that decide the answer, with ages as they were written. */
  readonly question: string;
  readonly isPresent: boolean;
  readonly maxAgeMs: number;
}

/** These may repeat. */
const LISTS = ['topic', 'by', 'percentiles', 'same'];
const FIELD_CHARS_MAX = 512;
const FIELDS_MAX = 5;
const PERCENTS_MAX = 10;
const DEFAULT_PERCENTS = '50,95,99';
/** In one answer: groups times buckets, or fields times values. */
const POINTS_MAX = 10_000;
/** The first line of a source has no lines before it, and only the whole log shows that. */
const CONTEXT_MS = 5000;

function msOf(name: string, text: string, nowMs: number): number {
  const moment = parseMoment(text, { nowMs, zone: 'utc' });
  if ('problem' in moment) throw invalid(`${name} is ${JSON.stringify(text)}: ${moment.problem}`);
  return moment.ms;
}

function periodOf({ since, until }: Query<'since' | 'until'>, nowMs: number): Period {
  const sinceMs = since === undefined ? 0 : msOf('since', since, nowMs);
  const untilMs = until === undefined ? Number.POSITIVE_INFINITY : msOf('until', until, nowMs);
  if (untilMs < sinceMs) throw invalid('the parameter "until" is before "since"');
  return { sinceMs, untilMs };
}

/** As `readQuery`. The values of a list that repeats are joined by commas. */
function parametersOf<Name extends string>(
  { query }: FastifyRequest,
  { parameters }: { parameters: readonly { name: Name; in: string }[] },
): Query<Name> {
  const given = Object.entries(query as Record<string, string | string[]>);
  return readQuery(
    Object.fromEntries(
      given.map(([name, value]) => [name, LISTS.includes(name) ? listOf(value).join() : value]),
    ),
    parameters.filter((one) => one.in === 'query').map(({ name }) => name),
  );
}

const numberOf = (
  name: string,
  text: string | undefined,
  bounds: { default: number; max: number },
  min = 1,
): number => (text === undefined ? bounds.default : wholeNumber(name, text, [min, bounds.max]));

const flagOf = (name: string, text = 'false'): boolean => choiceOf(name, text, ['true', 'false']) === 'true';

const formatOf = ({ fields, highlight }: Query<'fields' | 'highlight'>) => ({
  withFields: flagOf('fields', fields),
  withHighlights: flagOf('highlight', highlight),
});

function fieldOf(name: string, text = ''): string {
  if (text === '' || text.length > FIELD_CHARS_MAX)
    throw invalid(`${name} must be the name of a field, such as service`);
  return text;
}

function fieldsOf(name: string, text = ''): string[] {
  const fields = text === '' ? [] : listOf(text).map((one) => fieldOf(name, one.trim()));
  if (fields.length > FIELDS_MAX) throw invalid(`${name} has more than ${FIELDS_MAX} fields`);
  return fields;
}

function requireFewPoints(limit: number, name: string, each: number): void {
  if (limit * each > POINTS_MAX)
    throw invalid(`limit (${limit}) times ${name} (${each}) is more than ${POINTS_MAX}: lower one of them`);
}

/** A search of the whole period, the newest records first. */
const commonOf = (
  query: Query<'q' | 'since' | 'until' | 'storedUntil' | 'timeout' | 'cursor'>,
  maxMs: number,
): Omit<ParsedSearch, 'output'> => ({
  query: query.q ?? '',
  ...periodOf(query, Date.now()),
  storedUntilMs:
    query.storedUntil === undefined ? undefined : msOf('storedUntil', query.storedUntil, Date.now()),
  isBackward: true,
  positions: null,
  isContinued: query.cursor !== undefined,
  timeoutMs: query.timeout === undefined ? maxMs : duration('timeout', query.timeout, maxMs),
});

export function rowsRequestOf(request: FastifyRequest, scope: CursorScope, maxMs: number): RowsRequest {
  const { headers } = request;
  const query = parametersOf(request, SEARCH);
  const isLive = wantsEvents(headers.accept);
  const order = query.order === undefined ? null : choiceOf('order', query.order, SEARCH_ORDERS);
  const sort = query.sort === undefined ? null : choiceOf('sort', query.sort, SEARCH_SORTS);
  if (isLive && ((query.limit ?? query.progress ?? query.timeout) !== undefined || order === 'newest'))
    throw invalid(
      'an event stream does not support the parameters "limit", "progress" and "timeout", or order=newest',
    );
  if (isLive && query.storedUntil !== undefined)
    throw invalid('an event stream follows new records: omit "storedUntil"');
  if (isLive && sort === 'time') throw invalid('an event stream is in stored order: omit sort');
  // A browser that reconnects repeats its URL, and adds the last id that it received.
  const text = (isLive && String(headers['last-event-id'] ?? '')) || query.cursor;
  const cursor: Cursor | null = text === undefined ? null : decodeCursor(scope, text);
  const isByTime = cursor === null ? sort === 'time' : cursor.byTime !== undefined;
  if (isLive && (cursor?.isBackward || isByTime))
    throw invalid(
      'an event stream cannot continue at this cursor: use the one in the field "follow" of the search response',
    );
  if (cursor !== null && order !== null && cursor.isBackward !== (order === 'newest'))
    throw invalid('the cursor is from a search in the other order');
  if (sort !== null && isByTime !== (sort === 'time'))
    throw invalid('the cursor is from a search with another sort');
  const limit = isLive ? Number.POSITIVE_INFINITY : numberOf('limit', query.limit, SEARCH_PARAMETERS.limit);
  const rows = { limit, ...formatOf(query), isMinimal: prefersMinimal(headers.prefer) };
  return {
    ...commonOf(query, maxMs),
    output: isByTime
      ? { kind: 'rows-by-time', after: cursor?.byTime?.after ?? null, ...rows }
      : { kind: 'rows', ...rows },
    isLive,
    hasSince: query.since !== undefined,
    seesPodStates: flagOf('podStates', query.podStates),
    withProgress: flagOf('progress', query.progress),
    ...(cursor ?? { isBackward: !isLive && order !== 'oldest' }),
  };
}

/** Null if the request for rows has neither `highest` nor `lowest`. */
export function rankingRequestOf(request: FastifyRequest, maxMs: number): ParsedSearch | null {
  const query = parametersOf(request, SEARCH);
  const name = query.lowest === undefined ? 'highest' : 'lowest';
  if (query[name] === undefined) return null;
  const others = ['highest', 'order', 'sort', 'progress', 'podStates'] as const;
  const other = others.find((one) => one !== name && query[one] !== undefined);
  if (other !== undefined) throw invalid(`${name} cannot be combined with ${other}`);
  if (wantsEvents(request.headers.accept)) throw invalid(`an event stream is in stored order: omit ${name}`);
  return {
    ...commonOf(query, maxMs),
    output: {
      kind: 'ranking',
      field: fieldOf(name, query[name]),
      isLowest: name === 'lowest',
      limit: numberOf('limit', query.limit, SEARCH_PARAMETERS.ranking),
      ...formatOf(query),
    },
  };
}

export function contextRequestOf(request: FastifyRequest, maxMs: number): ContextRequest {
  const query = parametersOf(request, CONTEXT);
  if (query.offset === undefined)
    throw invalid('the parameter "offset" is required: the offset of the record');
  return {
    ...commonOf(query, maxMs),
    ...(query.timeout === undefined && { timeoutMs: Math.min(maxMs, CONTEXT_MS) }),
    partition: partitionIndexOf(request),
    output: {
      kind: 'context',
      offset: wholeNumber('offset', query.offset, [0, Number.MAX_SAFE_INTEGER - 1], 'invalid-offset'),
      before: numberOf('before', query.before, SEARCH_PARAMETERS.context, 0),
      after: numberOf('after', query.after, SEARCH_PARAMETERS.context, 0),
      same: query.same === undefined ? null : fieldsOf('same', query.same),
      ...formatOf(query),
    },
  };
}

function timingOf(query: Query<'since' | 'until' | 'buckets'>, { sinceMs, untilMs }: Period) {
  const ends = [
    ...(query.since === undefined ? [] : [sinceMs]),
    ...(query.until !== undefined ? [untilMs - 1] : query.since === undefined ? [] : [Date.now()]),
  ];
  const span = ends.map((ms) => Math.max(ms, sinceMs));
  return { buckets: numberOf('buckets', query.buckets, SEARCH_PARAMETERS.buckets), span };
}

export function countsRequestOf(request: FastifyRequest, maxMs: number): ParsedSearch {
  const query = parametersOf(request, COUNTS);
  const common = commonOf(query, maxMs);
  const timing = timingOf(query, common);
  if (query.by === undefined && query.limit === undefined)
    return { ...common, output: { kind: 'counts', ...timing } };
  const [field, other] = fieldsOf('by', query.by);
  if (field === undefined || other !== undefined)
    throw invalid('the parameter "by" must be the name of one field, such as service');
  const limit = numberOf('limit', query.limit, SEARCH_PARAMETERS.series);
  requireFewPoints(limit, 'buckets', timing.buckets);
  return { ...common, output: { kind: 'counts', by: { field, limit }, ...timing } };
}

export function valuesRequestOf(request: FastifyRequest, maxMs: number): ParsedSearch {
  const query = parametersOf(request, VALUES);
  const field = fieldOf('field', query.field);
  const limit = numberOf('limit', query.limit, SEARCH_PARAMETERS.values);
  return { ...commonOf(query, maxMs), output: { kind: 'values', field, limit } };
}

export function fieldsRequestOf(request: FastifyRequest, maxMs: number): ParsedSearch {
  const query = parametersOf(request, FIELDS);
  const limit = numberOf('limit', query.limit, SEARCH_PARAMETERS.fields);
  const values = numberOf('values', query.values, SEARCH_PARAMETERS.fieldValues, 0);
  requireFewPoints(limit, 'values', values);
  const sample = numberOf('sample', query.sample, {
    default: Number.POSITIVE_INFINITY,
    max: Number.MAX_SAFE_INTEGER,
  });
  return { ...commonOf(query, maxMs), output: { kind: 'fields', limit, values, sample } };
}

/** The period that ends where the searched one begins. */
function comparedOf(compare: string, { sinceMs, untilMs }: Period): OutputOf<'changes'>['compared'] {
  const lengthMs = Math.min(untilMs, Date.now()) - sinceMs;
  if (sinceMs === 0 || lengthMs <= 0)
    throw invalid('the parameter "compare" requires a "since" in the past, such as 15m');
  const earlierMs = Math.round((compare === 'previous' ? lengthMs : parseDurationMs(compare)) ?? 0);
  if (earlierMs <= 0)
    throw invalid(`compare is ${JSON.stringify(compare)}: expected previous, or a duration such as 1h`);
  const fromMs = Math.max(0, sinceMs - earlierMs);
  return { sinceMs: fromMs, untilMs: sinceMs, lengthRatio: lengthMs / (sinceMs - fromMs) };
}

export function patternsRequestOf(request: FastifyRequest, maxMs: number): ParsedSearch {
  const query = parametersOf(request, PATTERNS);
  const common = commonOf(query, maxMs);
  const limit = numberOf('limit', query.limit, SEARCH_PARAMETERS.patterns);
  // Without `buckets`, any limit is allowed: the trends get coarser.
  const usual = Math.min(SEARCH_PARAMETERS.trend.default, Math.floor(POINTS_MAX / limit));
  const timing = timingOf({ buckets: String(usual), ...query }, common);
  requireFewPoints(limit, 'buckets', timing.buckets);
  const compared = query.compare === undefined ? null : comparedOf(query.compare, common);
  const sort = PATTERN_SORTS.find((one) => one === (query.sort ?? 'count'));
  if (sort === undefined) throw invalid(`sort is ${JSON.stringify(query.sort)}: expected count or bytes`);
  if (sort === 'bytes' && compared !== null) throw invalid('sort=bytes cannot be combined with compare');
  // A client that follows the cursor waits for the whole scan, so no sample has to fit the timeout of one request.
  const timeoutMs = common.isContinued ? undefined : common.timeoutMs;
  return {
    ...common,
    sinceMs: compared?.sinceMs ?? common.sinceMs,
    output: { kind: 'patterns', limit, timing, compared, sort, timeoutMs },
  };
}

export function changesRequestOf(request: FastifyRequest, maxMs: number): ParsedSearch {
  const query = { since: SEARCH_PARAMETERS.changesSince.default, ...parametersOf(request, CHANGES) };
  const common = commonOf(query, maxMs);
  const compared = comparedOf(query.compare ?? 'previous', common);
  const limit = numberOf('limit', query.limit, SEARCH_PARAMETERS.patterns);
  const lengthMs = compared.lengthRatio * (compared.untilMs - compared.sinceMs);
  const stepMs = Math.ceil(lengthMs / SEARCH_PARAMETERS.trend.default);
  return { ...common, sinceMs: compared.sinceMs, output: { kind: 'changes', limit, stepMs, compared } };
}

/** A client that gives its own time as `until` means the present. */
const PRESENT_MS = 5000;

export function troubleRequestOf(request: FastifyRequest, maxMs: number): TroubleRequest {
  const query = parametersOf(request, TROUBLE);
  const common = commonOf(query, maxMs);
  const { timeoutMs } = common;
  const untilMs = Math.min(common.untilMs, Date.now() + 1);
  const sinceMs = query.since === undefined ? untilMs - TROUBLE_PARAMETERS.periodMs : common.sinceMs;
  if (sinceMs > untilMs) throw invalid('the parameter "since" is in the future');
  const limit = numberOf('limit', query.limit, TROUBLE_PARAMETERS.limit);
  return {
    ...common,
    sinceMs: Math.max(0, Math.min(sinceMs, untilMs - HISTORY_MS)),
    output: { kind: 'trouble', limit, period: { sinceMs, untilMs }, timeoutMs },
    isPresent: untilMs > Date.now() - PRESENT_MS,
    question: JSON.stringify([common.query, query.since, query.until, limit, timeoutMs]),
    maxAgeMs: duration('maxAge', query.maxAge ?? '0', TROUBLE_PARAMETERS.maxAgeMs),
  };
}

const percentIn = (text: string): number | null =>
  /^\d{1,3}(?:\.\d{1,4})?$/.test(text) && Number(text) <= 100 ? Number(text) : null;

function percentsOf(text = DEFAULT_PERCENTS): number[] {
  const percents = text === '' ? [] : listOf(text).map(percentIn);
  if (percents.length <= PERCENTS_MAX && percents.every((one) => one !== null)) return percents;
  throw invalid(
    `percentiles is ${JSON.stringify(text)}: expected up to ${PERCENTS_MAX} numbers from 0 to 100, such as 50,99.9`,
  );
}

function sortOf(text = 'count'): OutputOf<'stats'>['sort'] {
  if (text === 'distinct' || text === 'share' || text === 'bytes') return text;
  const sort = STATISTICS.find((one) => one === text) ?? (text[0] === 'p' ? percentIn(text.slice(1)) : null);
  if (sort !== null) return sort;
  throw invalid(
    `sort is ${JSON.stringify(text)}: expected ${STATISTICS.join(', ')}, bytes, distinct, share or a percentile such as p95`,
  );
}

export function statsRequestOf(request: FastifyRequest, maxMs: number): ParsedSearch {
  const query = parametersOf(request, STATS);
  const common = commonOf(query, maxMs);
  const field = query.field === undefined ? null : fieldOf('field', query.field);
  const [sort, percents] = [sortOf(query.sort), percentsOf(query.percentiles)];
  const distinct = query.distinct === undefined ? undefined : fieldOf('distinct', query.distinct);
  const { share } = query;
  if (share?.trim() === '') throw invalid('the parameter "share" must be a query, such as status:>=500');
  const isCounted = sort === 'distinct' || sort === 'share';
  if (isCounted && query[sort] === undefined) throw invalid(`sort=${sort} needs the parameter ${sort}`);
  if (
    field === null &&
    ((sort !== 'count' && sort !== 'bytes' && !isCounted) || query.percentiles !== undefined)
  )
    throw invalid(
      'percentiles, and sorting by a statistic, require the parameter "field", the field to measure',
    );
  const limit = numberOf('limit', query.limit, SEARCH_PARAMETERS.groups);
  const by = fieldsOf('by', query.by);
  const timing = query.buckets === undefined ? null : timingOf(query, common);
  requireFewPoints(by.length === 0 ? 1 : limit, 'buckets', timing?.buckets ?? 1);
  const { storedSince } = query;
  return {
    ...common,
    storedSinceMs: storedSince === undefined ? undefined : msOf('storedSince', storedSince, Date.now()),
    output: { kind: 'stats', by, field, distinct, share, percents, sort, limit, timing },
  };
}
