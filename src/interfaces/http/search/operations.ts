// The search routes in the OpenAPI document. request.ts accepts exactly the parameters that are listed here.

import { EVENTS, linesOf, NDJSON } from '../../../common/contract/index.ts';
import {
  CONTEXT_LINE,
  PATTERN_SORTS,
  SEARCH_CHANGES,
  SEARCH_COUNTS,
  SEARCH_FIELDS,
  SEARCH_LINE,
  SEARCH_ORDERS,
  SEARCH_PARAMETERS,
  SEARCH_PATTERNS,
  SEARCH_SORTS,
  SEARCH_STATS,
  SEARCH_VALUES,
  STORED_UNTIL,
} from '../../../common/contract/search.ts';
import { SEARCH_TROUBLE, TROUBLE_PARAMETERS } from '../../../common/contract/trouble.ts';
import { json, type Operation, parameter, WAIT, whole } from '../openapi.ts';
import { CONSISTENCY_PARAMETER } from '../routes/read-operations.ts';
import { aroundOffset, searched } from './scope.ts';

const TEXT = { type: 'string' };
const FLAG = { type: 'boolean', default: false };
const numberOf = ({ default: usual, max }: { default: number; max: number }, min = 1) => ({
  ...whole(min, max),
  default: usual,
});

const LIST = { type: 'array', items: TEXT };
const ANY_OFFSET = whole(0, Number.MAX_SAFE_INTEGER);

const READING = {
  tags: ['log'],
  rule: { roles: ['read'], topics: searched },
  mayRedirect: true,
} as const;

const FORMAT = [
  parameter('query', 'fields', 'Add the fields of each record to its row', FLAG),
  parameter('query', 'highlight', 'Add the positions of the matching text to each row', FLAG),
];
const AGGREGATION_TIMEOUT = parameter(
  'query',
  'timeout',
  'After this time, respond with the aggregations of the newest records only',
  {
    ...WAIT,
    default: '30s',
  },
);
const AGGREGATION_CURSOR = parameter(
  'query',
  'cursor',
  'Continue after a timeout: the `cursor` of the last response to this request',
  TEXT,
);
const COMMON = [
  parameter(
    'query',
    'q',
    "A query in Lucene's syntax, such as `level:>=error AND service:checkout`. Without it, all records match",
    TEXT,
  ),
  parameter(
    'query',
    'since',
    'Only events from this time on: an age such as 10m, a date, or a time since 1970',
    TEXT,
  ),
  parameter('query', 'until', 'Only events before this time', TEXT),
  parameter(
    'query',
    'storedUntil',
    `Only records that were stored before this time. With the header \`${STORED_UNTIL}\` of a search for rows, a request covers the same records`,
    TEXT,
  ),
  parameter(
    'query',
    'topic',
    'Unless the path names one: topics, prefixes such as `app-*`, or `*` for all that the token may read. The default is `*` if the token can read pod logs. Otherwise, and for the context of a record, it is the default topic',
    LIST,
  ),
  CONSISTENCY_PARAMETER,
];
const ERRORS = [
  'unknown-topic',
  'too-many-topics',
  'invalid-query',
  'query-too-costly',
  'too-many-requests',
  'not-ready',
  'search-failed',
  'log-damaged',
  'bucket-unavailable',
  'bucket-damaged',
] as const;

export const SEARCH = {
  operationId: 'search',
  summary: 'Search or follow the records that match a query',
  description: 'From any logger, in all partitions. `Accept: text/event-stream` follows the matches live.',
  ...READING,
  parameters: [
    ...COMMON,
    parameter('query', 'limit', 'Maximum number of rows', numberOf(SEARCH_PARAMETERS.limit)),
    parameter('query', 'order', 'Which records come first', { enum: SEARCH_ORDERS, default: 'newest' }),
    parameter('query', 'sort', 'Order by when records were stored, or by the time of their events', {
      enum: SEARCH_SORTS,
      default: 'stored',
    }),
    parameter(
      'query',
      'highest',
      `Return only the rows with the highest values of this field, ${SEARCH_PARAMETERS.ranking.max} at most. Timeout and cursor then work as for statistics`,
      TEXT,
    ),
    parameter('query', 'lowest', 'As `highest`, for the lowest values', TEXT),
    parameter('query', 'cursor', 'Continue an earlier search, with its order, `since` and `until`', TEXT),
    parameter('query', 'timeout', 'After this time, such as 2s, end the response with a cursor', {
      ...WAIT,
      default: '30s',
    }),
    ...FORMAT,
    parameter('query', 'podStates', 'Also find the records of pod states, which searches hide', FLAG),
    parameter('query', 'progress', 'Report progress between the rows', FLAG),
    parameter(
      'header',
      'Prefer',
      'With `return=minimal`, rows may omit what repeats their source. With `leader`, a follower passes the search on',
      TEXT,
    ),
    parameter('header', 'Last-Event-ID', 'An event stream continues at this cursor', TEXT),
  ],
  responses: {
    '200': {
      description: 'The matches, and a last line that says whether there are more',
      content: { [NDJSON]: { schema: linesOf(SEARCH_LINE) }, [EVENTS]: { schema: TEXT } },
    },
  },
  errors: [...ERRORS, 'offset-out-of-range'],
} satisfies Operation;

export const COUNTS = {
  operationId: 'searchCounts',
  summary: 'Count the matches of a query over time, by level or another field',
  ...READING,
  parameters: [
    ...COMMON,
    parameter('query', 'buckets', 'Maximum number of buckets', numberOf(SEARCH_PARAMETERS.buckets)),
    parameter('query', 'by', 'Count by the values of this field instead of by level', TEXT),
    parameter(
      'query',
      'limit',
      'With `by`: maximum number of values',
      whole(1, SEARCH_PARAMETERS.series.max),
    ),
    AGGREGATION_TIMEOUT,
    AGGREGATION_CURSOR,
  ],
  responses: { '200': json('The counts', SEARCH_COUNTS) },
  errors: ERRORS,
} satisfies Operation;

export const VALUES = {
  operationId: 'searchValues',
  summary: 'Find the most frequent values of a field among the matches of a query',
  ...READING,
  parameters: [
    { ...parameter('query', 'field', 'The name of the field, such as service', TEXT), required: true },
    ...COMMON,
    parameter('query', 'limit', 'Maximum number of values', numberOf(SEARCH_PARAMETERS.values)),
    AGGREGATION_TIMEOUT,
    AGGREGATION_CURSOR,
  ],
  responses: { '200': json('The values', SEARCH_VALUES) },
  errors: ERRORS,
} satisfies Operation;

export const STATS = {
  operationId: 'searchStats',
  summary: 'Count the matches of a query by fields, and measure a number, duration or size',
  ...READING,
  parameters: [
    ...COMMON,
    parameter(
      'query',
      'storedSince',
      'Only records that were stored at this time or later. Written like `since`',
      TEXT,
    ),
    parameter('query', 'by', 'The fields to group by', { ...LIST, maxItems: 5 }),
    parameter('query', 'field', 'The field to measure, such as duration', TEXT),
    parameter('query', 'distinct', 'Count the different values of this field, such as user', TEXT),
    parameter('query', 'share', 'Find the share of matches that also match this query', TEXT),
    parameter('query', 'percentiles', 'With `field`: percents; 50, 95 and 99 by default', {
      type: 'array',
      items: { type: 'number', minimum: 0, maximum: 100 },
      maxItems: 10,
    }),
    parameter(
      'query',
      'sort',
      'count, bytes (as written, before compression), sum, avg, min, max, distinct, share, or a percentile such as p95',
      {
        ...TEXT,
        default: 'count',
      },
    ),
    parameter('query', 'limit', 'Maximum number of groups', numberOf(SEARCH_PARAMETERS.groups)),
    parameter(
      'query',
      'buckets',
      'Also divide each group into at most this many time buckets',
      whole(1, SEARCH_PARAMETERS.buckets.max),
    ),
    AGGREGATION_TIMEOUT,
    AGGREGATION_CURSOR,
  ],
  responses: { '200': json('The groups', SEARCH_STATS) },
  errors: ERRORS,
} satisfies Operation;

export const FIELDS = {
  operationId: 'searchFields',
  summary: 'List the fields of the matches of a query, with their most frequent values',
  ...READING,
  parameters: [
    ...COMMON,
    parameter('query', 'limit', 'Maximum number of fields', numberOf(SEARCH_PARAMETERS.fields)),
    parameter(
      'query',
      'values',
      'Maximum number of values of each',
      numberOf(SEARCH_PARAMETERS.fieldValues, 0),
    ),
    parameter(
      'query',
      'sample',
      'Look at only this many of the newest matches',
      whole(1, Number.MAX_SAFE_INTEGER),
    ),
    AGGREGATION_TIMEOUT,
    AGGREGATION_CURSOR,
  ],
  responses: { '200': json('The fields', SEARCH_FIELDS) },
  errors: ERRORS,
} satisfies Operation;

export const PATTERNS = {
  operationId: 'searchPatterns',
  summary: 'Group the matches of a query by their message without its varying parts',
  ...READING,
  parameters: [
    ...COMMON,
    parameter(
      'query',
      'sort',
      'bytes are those of the lines as written, before compression. Not with `compare`',
      { enum: PATTERN_SORTS, default: 'count' },
    ),
    parameter('query', 'limit', 'Maximum number of patterns', numberOf(SEARCH_PARAMETERS.patterns)),
    parameter('query', 'buckets', 'Maximum number of buckets of a trend', numberOf(SEARCH_PARAMETERS.trend)),
    parameter(
      'query',
      'compare',
      'Mark what is new or rising against the period that ends at `since`: `previous` for one of equal length, or a length such as 1h',
      TEXT,
    ),
    AGGREGATION_TIMEOUT,
    AGGREGATION_CURSOR,
  ],
  responses: { '200': json('The patterns', SEARCH_PATTERNS) },
  errors: ERRORS,
} satisfies Operation;

export const CHANGES = {
  ...PATTERNS,
  operationId: 'searchChanges',
  summary: 'Find what is new, rising or stopped, with workloads and causes; by default in the last hour',
  parameters: PATTERNS.parameters.filter(({ name }) => name !== 'buckets' && name !== 'sort'),
  responses: { '200': json('The changes, crashes and rollouts', SEARCH_CHANGES) },
} satisfies Operation;

export const TROUBLE = {
  operationId: 'searchTrouble',
  summary: 'List the workloads that are broken, the worst first, each with its cause',
  ...READING,
  parameters: [
    parameter('query', 'q', 'Terms on the source that select workloads, such as `namespace:=shop`', TEXT),
    parameter(
      'query',
      'since',
      'Trouble that began since is new, and trouble that ended since is still listed. By default an hour before `until`',
      TEXT,
    ),
    parameter('query', 'until', 'The moment to look at, instead of now', TEXT),
    ...COMMON.filter(({ name }) => name === 'topic' || name === 'consistency'),
    parameter('query', 'limit', 'Maximum number of workloads', numberOf(TROUBLE_PARAMETERS.limit)),
    parameter(
      'query',
      'maxAge',
      'Accept a cached response to an identical request up to this age, 30s at most',
      { ...WAIT, default: '0' },
    ),
    AGGREGATION_TIMEOUT,
  ],
  responses: { '200': json('The workloads in trouble, and what was checked', SEARCH_TROUBLE) },
  errors: ERRORS,
} satisfies Operation;

export const CONTEXT = {
  operationId: 'searchContext',
  summary: 'Read the lines before and after a record that come from its source',
  ...READING,
  rule: { ...READING.rule, topics: aroundOffset },
  parameters: [
    { ...parameter('query', 'offset', 'The offset of the record', ANY_OFFSET), required: true },
    parameter(
      'query',
      'partition',
      'The partition of the record. Required if the topic has several',
      whole(0, 2 ** 31 - 1),
    ),
    parameter('query', 'topic', 'The topic of the record, unless the path names it', TEXT),
    parameter('query', 'before', 'Lines before it', numberOf(SEARCH_PARAMETERS.context, 0)),
    parameter('query', 'after', 'Lines after it', numberOf(SEARCH_PARAMETERS.context, 0)),
    parameter(
      'query',
      'same',
      'The fields that make a source, instead of the recognized ones. Empty for all lines',
      { ...LIST, maxItems: 5 },
    ),
    parameter('query', 'timeout', 'After this time, respond with the lines found so far', {
      ...WAIT,
      default: '5s',
    }),
    parameter('query', 'q', 'The query for `highlight`', TEXT),
    CONSISTENCY_PARAMETER,
    ...FORMAT,
  ],
  responses: {
    '200': {
      description:
        'The lines in stored order, the record among them, and a last line that names their source',
      content: { [NDJSON]: { schema: linesOf(CONTEXT_LINE) } },
    },
  },
  errors: [
    ...ERRORS,
    'partition-required',
    'unknown-partition',
    'invalid-offset',
    'offset-gone',
    'offset-out-of-range',
  ],
} satisfies Operation;
